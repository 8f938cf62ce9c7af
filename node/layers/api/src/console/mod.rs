//! The web console: its `files`, the port for HTTPS (`listener`), and the routes that it needs
//! beside the others. Programs can use them too. The pages themselves are in `node/console`.

mod blocked_callers;
mod browsers;
mod calls;
mod carriers;
mod certificate;
mod code_sheet;
mod colleagues;
mod customers;
mod did_blocks;
mod eavesdrop;
mod email;
mod example;
pub(super) mod files;
mod hours;
mod legs;
pub(super) mod listener;
mod logins;
mod number_formats;
mod operators;
mod people;
pub(super) mod period;
mod phone_setup;
mod phones;
mod queue_calls;
mod queue_figures;
mod queue_report;
mod queues;
mod session;
pub(super) mod spreadsheet;
mod trunk_test;
mod webhooks;

use std::collections::BTreeMap;

use fipple_model::Account;
use fipple_pbx::accounts::{Place, Rights};
use serde_json::{Map, Value};

use super::accounts::request::AccountRequest;
use super::crossbar::kind;
use super::http::outcome::Failure;
use super::http::route::Route;

pub(super) fn routes() -> Vec<Route> {
    let all = [
        session::routes(),
        logins::routes(),
        operators::routes(),
        certificate::routes(),
        people::routes(),
        colleagues::routes(),
        blocked_callers::routes(),
        customers::routes(),
        phone_setup::routes(),
        browsers::routes(),
        calls::routes(),
        number_formats::routes(),
        phones::routes(),
        hours::routes(),
        queues::routes(),
        queue_report::routes(),
        eavesdrop::routes(),
        carriers::routes(),
        trunk_test::routes(),
        email::routes(),
        webhooks::routes(),
        example::routes(),
        did_blocks::routes(),
        code_sheet::routes(),
    ];
    all.into_iter().flatten().collect()
}

/// All documents of a collection in the request's account, by their IDs, for any user.
async fn all_of(
    request: &AccountRequest,
    collection: &str,
) -> Result<BTreeMap<String, Map<String, Value>>, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind(collection)?).await?)
}

/// The time zone of the request's account.
async fn timezone(request: &AccountRequest) -> Result<String, Failure> {
    let place = Place::of_account(request.account());
    let account = request.state.accounts.stored(&Rights::All, place).await?;
    Ok(Account::new(request.account(), &account).timezone().to_owned())
}
