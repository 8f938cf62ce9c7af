//! `/v2/https`: the name and certificate of the cluster.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::Coded;
use fipple_rest::console::HttpsStatus;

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
    let Coded { value: certificate, codes } = request.state.service::<Https>()?.shown();
    let value = HttpsStatus {
        certificate,
        url: listener::url(&request.state),
        listen: request.state.https_address.to_string(),
    };
    Ok(Success::coded(Coded { value, codes })?.into_response())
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
