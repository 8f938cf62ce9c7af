//! `/v2/https`: the name and certificate of the cluster.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use serde_json::json;

use super::{Https, listener};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::Operator;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};

const PATH: &str = "/v2/https";

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(Method::GET, PATH, Operator, get, "Get the state of HTTPS")
            .returns(Data("Https")),
        account_route(Method::PUT, PATH, Operator, turn_on, "Serve HTTPS on all full members")
            .describe("Without two files, a node orders a certificate by ACME and renews it.")
            .takes("HttpsSettings")
            .returns(Data("Https")),
        account_route(Method::DELETE, PATH, Operator, turn_off, "Stop serving HTTPS")
            .returns(Data("Https")),
    ]
}

/// `GET /v2/https`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    request.state.documents.check_complete().await?;
    let mut shown = request.state.service::<Https>()?.shown();
    shown.value["url"] = json!(listener::url(&request.state));
    shown.value["listen"] = json!(request.state.https_address);
    Ok(Success::coded(shown)?.into_response())
}

/// `PUT /v2/https`
async fn turn_on(request: AccountRequest) -> Result<Response, Failure> {
    request.state.service::<Https>()?.turn_on(request.data()?).await?;
    get(request).await
}

/// `DELETE /v2/https`
async fn turn_off(request: AccountRequest) -> Result<Response, Failure> {
    request.state.service::<Https>()?.turn_off().await?;
    get(request).await
}
