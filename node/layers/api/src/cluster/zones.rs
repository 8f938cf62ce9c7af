//! `/v2/cluster/zones`: the accounts that the edges of each zone keep and serve.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_cluster::{Role, Terms, tokens};
use fipple_pbx::accounts::zones::ZoneChange;
use fipple_rest::operator::{Zone, ZoneAccount, ZoneAccounts};
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::refusal::missing;
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/cluster/zones", list, "List the zones and their accounts")
            .returns(Content::List("Zone")),
        route(Method::POST, "/v2/cluster/zones/{name}", change, "Add or remove a zone's accounts")
            .describe("Repeating the request changes nothing.")
            .takes("ZoneChange")
            .returns(Content::Data("Zone"))
            .errors(&[404, 409]),
    ]
}

/// The zones that have a member, an account, or a token from this node.
fn names(state: &ApiState) -> BTreeSet<String> {
    let mut names: BTreeSet<_> = state.documents.accounts_by_zone().into_keys().collect();
    names.extend(state.cluster.members().borrow().all.values().map(|it| it.zone.clone()));
    names.extend(tokens(&state.host).into_iter().flatten().filter_map(|it| it.terms.zone));
    names.remove("");
    names
}

async fn zone(state: &ApiState, name: String) -> Zone {
    let members = state.cluster.members().borrow().clone();
    let edges = members.all.values().filter(|it| it.role == Role::Edge && it.zone == name);
    let edges = edges.map(|edge| edge.name.clone()).collect();
    Zone { accounts: ZoneAccounts(state.accounts.in_zone(&name).await), edges, name }
}

/// `GET /v2/cluster/zones`
async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    state.documents.check_complete().await?;
    let mut zones = Vec::new();
    for name in names(&state) {
        zones.push(zone(&state, name).await);
    }
    Success::ok(&zones)
}

/// `POST /v2/cluster/zones/{name}`
async fn change(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
    Data(change): Data<ZoneChange>,
) -> Result<Success, Failure> {
    if !state.cluster.is_full(state.cluster.local()) {
        let others = state.full_members().join(", ");
        let message = format!("An edge cannot choose its accounts. Ask a full member: {others}.");
        return Err(Failure::new(StatusCode::CONFLICT, "not_a_full_member", message));
    }
    state.documents.check_complete().await?;
    if !names(&state).contains(&name) {
        return Err(missing(
            "unknown_zone",
            &format!("zone {name}. `fipple zones` lists them"),
            None,
        ));
    }
    state.accounts.change_zone(&name, &change, &state.catalog.now()).await?;
    Success::ok(&zone(&state, name).await)
}

/// Puts a new token's accounts in its zone. Returns all that its edges will serve; none for a full
/// member's token.
pub(crate) async fn prepare(
    state: &ApiState,
    terms: &Terms,
    named: Option<Vec<String>>,
) -> Result<Option<Vec<ZoneAccount>>, Failure> {
    let (Role::Edge, Some(zone)) = (terms.role, &terms.zone) else {
        if named.is_some_and(|named| !named.is_empty()) {
            let message = "Only a branch's token names accounts: give it the role edge and a zone.";
            return Err(Failure::new(StatusCode::BAD_REQUEST, "invalid_argument", message));
        }
        return Ok((terms.role == Role::Edge).then(Vec::new));
    };
    let add = match named {
        Some(named) => named,
        None if state.documents.is_zone_in_use(zone) => Vec::new(),
        None => Vec::from_iter(state.accounts.only_account().await),
    };
    if !add.is_empty() {
        let change = ZoneChange { add, ..ZoneChange::default() };
        state.accounts.change_zone(zone, &change, &state.catalog.now()).await?;
    }
    Ok(Some(state.accounts.in_zone(zone).await))
}
