//! `/v2/erasures` and an account's `erasures`: erases a caller or an account on all nodes.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::number::account_country;
use fipple_pbx::accounts::Rejection;
use fipple_rest::account::ErasurePreview;
use fipple_rest::administration::NewErasure;
use fipple_store::documents::{OPERATORS_DATABASE, database_of};
use fipple_store::journal::Search;
use fipple_store::retention::{Caller, Order, Subject};

use super::erasure_status::{OUT_OF_REACH, list};
use crate::retention::purge::Purge;
use crate::runtime::accounts::reach::check_above;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::body::{Data, RequestData};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::invalid;
use crate::runtime::http::refusal::{conflict, try_again};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::{Content, Route, account_route, route};
use crate::runtime::state::ApiState;

/// How many orders an account's own admins may give. Every member keeps all of them forever.
const ORDERS_MAX: usize = 1_000;

pub(crate) fn routes() -> Vec<Route> {
    let (all, own) = ("/v2/erasures", "/v2/accounts/{account_id}/erasures");
    let (listing, erasing) = ("List erasures and their progress", "Erase a caller or an account");
    let lists = [
        route(Method::GET, all, list_all, listing),
        account_route(Method::GET, own, AccountAdmin, list_own, listing),
    ];
    let orders = [
        route(Method::POST, all, erase_any, erasing),
        account_route(Method::POST, own, AccountAdmin, erase_own, erasing),
    ];
    let described = |route: Route| {
        route
            .describe("Without `confirm`, it only returns a preview. An erasure cannot be undone.")
            .takes("NewErasure")
            .returns(Content::Data("ErasurePreview"))
            .accepts("ErasurePreview")
            .errors(&[400, 404, 409, 503])
    };
    let lists = lists.into_iter().map(|route| route.returns(Content::List("Erasure")));
    lists.chain(orders.map(described)).collect()
}

impl RequestData for NewErasure {
    const EXAMPLE: &'static str = r#"{"data": {"number": "+12025550143"}}"#;
}

async fn erase_any(
    State(state): State<Arc<ApiState>>,
    Data(wanted): Data<NewErasure>,
) -> Result<Success, Failure> {
    erase(&state, wanted).await
}

async fn erase_own(request: AccountRequest) -> Result<Response, Failure> {
    let (wanted, account): (NewErasure, _) = (request.data()?, request.account());
    if wanted.account_id.as_ref().is_some_and(|other| other != account) {
        return Err(invalid("account_id", "must be that of the path"));
    }
    let rules = request.state.retention.rules();
    let given =
        rules.orders().values().filter(|it| it.account == account && !it.is_audio()).count();
    if wanted.whole_account || given >= ORDERS_MAX {
        check_above(&request)?;
    }
    let wanted = NewErasure { account_id: Some(account.to_owned()), ..wanted };
    Ok(erase(&request.state, wanted).await?.into_response())
}

async fn erase(state: &ApiState, wanted: NewErasure) -> Result<Success, Failure> {
    state.documents.check_kept(OPERATORS_DATABASE)?;
    let country = match &wanted.account_id {
        Some(account) => country(state, account).await?,
        None => String::new(),
    };
    let account = wanted.account_id.unwrap_or_default();
    let subject = match (&wanted.number, wanted.whole_account) {
        (Some(number), false) => {
            let short = || invalid("number", "must be a whole phone number, such as +12025550143");
            Subject::Caller(Caller::new(number, &account, &country).ok_or_else(short)?)
        }
        (None, true) if !account.is_empty() => {
            if !state.accounts.descendants(&account).await?.is_empty() {
                let message = "The account has sub-accounts: erase those first.";
                return Err(conflict("account_has_descendants", message.to_owned()));
            }
            Subject::Account
        }
        _ => return Err(invalid("number", "give either this, or an account and `whole_account`")),
    };
    // An order from the future would erase the caller's later calls too.
    let at_ms =
        state.cluster.confirmed_ms().map(|_| state.cluster.agreed_ms()).ok_or_else(|| {
            let message = "This node's clock is not confirmed: see `fipple clock`.";
            try_again("clock_unconfirmed", message.to_owned())
        })?;
    let mut order = Order { at_ms, account, subject };
    let preview =
        state.service::<Purge>()?.preview(&mut order, &wanted.number.unwrap_or_default()).await?;
    let answer = ErasurePreview { out_of_reach: OUT_OF_REACH.map(str::to_owned).into(), ..preview };
    if !wanted.confirm {
        return Success::ok(&answer);
    }
    let id = state.accounts.new_id()?;
    state.retention.publish(&id, &order).await?;
    state.retention.refresh().await?;
    tracing::info!(id, account = order.account, "an erasure was ordered");
    Ok(Success::ok(&ErasurePreview { id: Some(id), ..answer })?.status(StatusCode::ACCEPTED))
}

/// An account's country; empty if it was deleted. Fails if there is no trace of it.
async fn country(state: &ApiState, account: &str) -> Result<String, Failure> {
    let database = database_of(account);
    if account.is_empty() {
        return Err(invalid("account_id", "must not be empty"));
    }
    if let Some(entry) = state.documents.get(&database, account).await? {
        return Ok(account_country(&entry.fields()));
    }
    let search = Search { limit: 1, ..Search::all(Some(account.to_owned())) };
    let is_known = !state.documents.changes(&database, 0, 1).await?.is_empty()
        || !state.log.page(search).await?.lines.is_empty()
        || !state.sounds.hashes_of(account).await?.is_empty();
    is_known.then(String::new).ok_or_else(|| Rejection::Unknown("such account".into()).into())
}

async fn list_all(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    list(&state, None).await
}

async fn list_own(request: AccountRequest) -> Result<Response, Failure> {
    Ok(list(&request.state, Some(request.account())).await?.into_response())
}
