//! `/v2/accounts/{account_id}/conflicts`: the undone deletions that an account's admins decide.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::accounts::undone_deletions::UndoneDeletion;
use fipple_rest::administration::Resolution;
use fipple_rest::operator::Conflict;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::database_of;

use crate::cluster::conflicts::{as_conflict, decide};

const PATH: &str = "/v2/accounts/{account_id}/conflicts";

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::GET, PATH, AccountAdmin, list, "List undone deletions")
            .describe("One site has deleted each of them while another has edited it.")
            .returns(List("Conflict")),
        account_route(Method::POST, PATH, AccountAdmin, resolve, "Decide an undone deletion")
            .describe("`index` is `deletion`, and `value` is `keep` or `delete`.")
            .takes("Resolution")
            .returns(Data("ResolvedConflict")),
    ]
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let database = database_of(request.account());
    let all = UndoneDeletion::list(&request.state.documents, Some(&database)).await?;
    let own = all.iter().filter(|undone| undone.is_for_admins()).map(as_conflict);
    Ok(Success::ok(&own.collect::<Vec<_>>())?.into_response())
}

async fn resolve(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let Resolution { index, value, database, document } = request.data()?;
        if index != Conflict::DELETION || database != database_of(request.account()) {
            return Err(Rejection::Forbidden.into());
        }
        let undone = request.state.accounts.undone_deletion(&database, &document).await?;
        if !undone.is_for_admins() {
            return Err(Rejection::Forbidden.into());
        }
        Ok(decide(&request.state, &request.requester()?, &undone, &value).await?.into_response())
    })
    .await
}
