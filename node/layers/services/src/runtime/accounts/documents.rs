//! Reads the documents that handlers of several features need.

use std::collections::BTreeMap;

use fipple_model::Account;
use fipple_pbx::accounts::types::{Type, type_of_collection};
use fipple_pbx::accounts::{Place, Rejection, Rights};
use serde_json::{Map, Value};

use super::request::AccountRequest;
use crate::runtime::http::outcome::Failure;

/// The kind of document in a collection.
pub fn kind(collection: &str) -> Result<&'static Type, Failure> {
    let unknown = || Rejection::Unknown(collection.to_owned());
    Ok(type_of_collection(collection).ok_or_else(unknown)?)
}

/// All documents of a collection in the request's account, by their IDs, for any user.
pub async fn all_of(
    request: &AccountRequest,
    collection: &str,
) -> Result<BTreeMap<String, Map<String, Value>>, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind(collection)?).await?)
}

/// The time zone of the request's account.
pub async fn timezone(request: &AccountRequest) -> Result<String, Failure> {
    let place = Place::of_account(request.account());
    let account = request.state.accounts.stored(&Rights::All, place).await?;
    Ok(Account::new(request.account(), &account).timezone().to_owned())
}
