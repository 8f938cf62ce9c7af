//! Sends each request to the handler that the table in `routes` names.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use fipple_model::Role;
use fipple_pbx::accounts::{Caller, Rejection, Rights};
use fipple_services::runtime::accounts::request::{AccountRequest, malformed};
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::idempotency::refuse_key;
use fipple_services::runtime::http::lists::{self, Fetch, List};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::refusal::missing;
use fipple_services::runtime::http::route::{Access, AccountHandler, Handler, Route};
use fipple_services::runtime::http::{
    admission, authentication, cors, envelope, proxies, scrutiny,
};
use fipple_services::runtime::state::ApiState;

#[cfg(feature = "server")]
use crate::{applications::twilio, calls::websocket};

/// Builds the router for all routes.
pub(crate) fn router(state: Arc<ApiState>, routes: Vec<Route>) -> Router {
    let (mut open, mut locked, mut accounts) = (Router::new(), Router::new(), Vec::new());
    for route in routes {
        let list = route.list();
        let Route { method, path, access, roles, action, handler, has_dry_run, parameters, .. } =
            route;
        match handler {
            Handler::Axum(handler) => {
                let handler = match list {
                    Some(list) => handler.route_layer(from_fn_with_state(list, lists::apply)),
                    None => *handler,
                };
                if access == Access::Open {
                    open = open.route(&path, handler);
                } else {
                    locked = locked.route(&path, handler);
                }
            }
            Handler::Account(handler) => {
                accounts.push(AccountRoute {
                    method,
                    path: path.into(),
                    list,
                    access,
                    roles,
                    action,
                    handler,
                    has_dry_run,
                    takes_key: parameters.contains(&"IdempotencyKey"),
                });
            }
        }
    }
    let require_admin_key = from_fn_with_state(state.clone(), authentication::require_admin_key);
    open.merge(locked.route_layer(from_fn(scrutiny::apply)).route_layer(require_admin_key))
        .merge(account_router(accounts))
        .fallback(without_route)
        .method_not_allowed_fallback(wrong_method)
        .layer(from_fn_with_state(state.clone(), admission::admit))
        .layer(from_fn_with_state(state.clone(), envelope::wrap))
        .layer(from_fn_with_state(state.clone(), cors::allow))
        .layer(from_fn_with_state(state.clone(), proxies::look_behind))
        .with_state(state)
}

/// What comes after `/v2/` in the paths that Kazoo does not have.
const OWN_PATHS: [&str; 12] = [
    "backup",
    "calls",
    "channels",
    "cluster",
    "databases",
    "events",
    "notices",
    "phones",
    "records",
    "restore",
    "sip_traces",
    "support",
];

/// Answers with a WebSocket, with a file of the console, or with an error.
async fn without_route(
    State(state): State<Arc<ApiState>>,
    request: Request,
) -> Result<Response, Failure> {
    #[cfg(feature = "server")]
    if websocket::is_wanted(&request) {
        return Ok(websocket::open(state, request).await);
    }
    let path = request.uri().path();
    #[cfg(feature = "server")]
    if let Some(file) = crate::console::files::serve(request.method(), path, request.headers()) {
        return Ok(file);
    }
    #[cfg(feature = "server")]
    if twilio::has_path(path) {
        let message = format!("fipple does not have {path}. See docs/developer/twilio.md.");
        let failure = Failure::new(StatusCode::NOT_FOUND, "unknown_path", message);
        return Ok(twilio::errors::response(failure));
    }
    let mut failure = unknown_path(path);
    if path == "/" && !cfg!(feature = "server") {
        let names = state.full_members().join(", ");
        failure.message = format!("This build has no console. Open it at a full member: {names}.");
    }
    Err(failure)
}

fn no_route(code: &'static str, path: &str) -> Failure {
    missing(code, &format!("route {path}"), Some("GET /v2 lists all routes"))
}

fn unknown_path(path: &str) -> Failure {
    let failure = no_route("unknown_path", path);
    // Clients of Kazoo ask for features that fipple does not have.
    let first = path.strip_prefix("/v2/").and_then(|rest| rest.split('/').next());
    let is_crossbar = first.is_some_and(|first| !OWN_PATHS.contains(&first));
    Failure { is_crossbar, ..failure }
}

async fn wrong_method(request: Request) -> Response {
    let (method, path) = (request.method(), request.uri().path());
    let message = format!("{path} does not support {method}.");
    let failure = Failure::new(StatusCode::METHOD_NOT_ALLOWED, "wrong_method", message);
    #[cfg(feature = "server")]
    if twilio::has_path(path) {
        return twilio::errors::response(failure);
    }
    failure.rest_hint("GET /v2 lists all routes.").into_response()
}

struct AccountRoute {
    method: Method,
    path: Arc<str>,
    list: Option<Arc<List>>,
    access: Access,
    roles: &'static [Role],
    action: Action,
    handler: AccountHandler,
    has_dry_run: bool,
    takes_key: bool,
}

/// Takes over everything under `/v2/accounts` and its siblings from axum, which cannot do what
/// clients of Kazoo's Crossbar expect: they may send the method and the token in the body.
fn account_router(routes: Vec<AccountRoute>) -> Router<Arc<ApiState>> {
    let first_parts: BTreeSet<String> =
        routes.iter().filter_map(|route| route.path.split('/').nth(2)).map(str::to_owned).collect();
    let routes: Arc<[AccountRoute]> = routes.into();
    let handler = move |State(state): State<Arc<ApiState>>,
                        parameters: Result<RawPathParams, RawPathParamsRejection>,
                        request: Request| {
        let routes = routes.clone();
        async move {
            #[cfg(feature = "server")]
            if websocket::is_wanted(&request) {
                return Ok(websocket::open(state, request).await);
            }
            let answer = async {
                let parameters = parameters.map_err(|error| malformed(&error.body_text()))?;
                let request = AccountRequest::read(state.clone(), &parameters, request).await?;
                // People paste responses into tickets, and the admin key never expires.
                let token = request.token().filter(|it| !state.admin_key.matches(it.as_bytes()));
                let token = token.map(str::to_owned);
                let response = dispatch(&routes, request).await?;
                Ok(envelope::as_in_crossbar(&state, token, response))
            };
            answer.await.map_err(|failure: Failure| Failure { is_crossbar: true, ..failure })
        }
    };
    first_parts.into_iter().fold(Router::new(), |router, first| {
        let (all, below) = (format!("/v2/{first}"), format!("/v2/{first}/{{*rest}}"));
        router.route(&all, any(handler.clone())).route(&below, any(handler.clone()))
    })
}

/// Finds the route, checks who sends the request, and calls the handler.
async fn dispatch(
    routes: &[AccountRoute],
    mut request: AccountRequest,
) -> Result<Response, Failure> {
    let route = find(routes, &request)?;
    if !route.takes_key {
        refuse_key(&request.headers)?;
    }
    request.enter(route.path.clone(), route.action);
    if route.access != Access::Open {
        request.authenticate().await?;
    }
    let is_allowed = match route.access {
        Access::Open | Access::LoggedIn => true,
        Access::Operator => *request.caller()? == Caller::Operator,
        Access::AccountUser | Access::AccountAdmin => {
            request.authorize(route.roles).await?;
            route.access == Access::AccountUser || *request.rights()? == Rights::All
        }
    };
    if !is_allowed {
        return Err(Rejection::Forbidden.into());
    }
    let wanted = request.scrutiny.clone();
    if wanted.is_dry_run && !route.has_dry_run {
        return Err(scrutiny::unsupported("dry_run"));
    }
    let response = match route.list.clone() {
        Some(list) => {
            let headers = request.headers.clone();
            let pairs = request.pairs().to_vec();
            let handler = route.handler.clone();
            let fetch: Fetch = Box::new(move |pairs| handler(request.with_query(pairs)));
            list.respond(&headers, pairs, fetch).await?
        }
        None => (route.handler)(request).await?,
    };
    Ok(scrutiny::report(&wanted, response))
}

fn find<'a>(
    routes: &'a [AccountRoute],
    request: &AccountRequest,
) -> Result<&'a AccountRoute, Failure> {
    let method = &request.method;
    let at_path: Vec<_> = routes.iter().filter(|route| request.fits(&route.path)).collect();
    let path_exists = !at_path.is_empty();
    let fitting = at_path.into_iter().filter(|route| route.method == *method);
    // `users/me` comes before `users/{id}`.
    fitting.min_by_key(|route| route.path.matches('{').count()).ok_or_else(|| {
        let path = request.path_text();
        if path_exists {
            let message = format!("/v2/{path} does not support {method}.");
            Failure::new(StatusCode::METHOD_NOT_ALLOWED, "invalid_method", message)
                .rest_hint("GET /v2 lists all routes.")
        } else {
            no_route("faulty_request", &format!("/v2/{path}"))
        }
    })
}
