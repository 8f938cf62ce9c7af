//! Tells FreeSWITCH's mod_xml_curl which phones may register.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::header::{CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::directory::{FETCH_MAX_BYTES, NOT_FOUND};
use fipple_services::runtime::http::body;
use fipple_services::runtime::http::route::Content::Other;
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use futures_util::TryStreamExt;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::POST, "/fetch", fetch, "Answer FreeSWITCH's mod_xml_curl about a phone")
            .describe("Needs the name of a switch and the password of its Event Socket.")
            .open()
            .returns(Other)
            .errors(&[401]),
    ]
}

/// `POST /fetch`
async fn fetch(State(state): State<Arc<ApiState>>, request: Request) -> Response {
    let Some(switch) = state.phones.switch(request.headers()) else {
        let challenge = [(WWW_AUTHENTICATE, "Basic realm=\"fipple\"")];
        return (StatusCode::UNAUTHORIZED, challenge).into_response();
    };
    // The start of an oversized form is enough to reject its login.
    let mut room = FETCH_MAX_BYTES + 1;
    let truncate = move |mut bytes: Bytes| {
        bytes.truncate(room);
        room -= bytes.len();
        bytes
    };
    let start = Body::from_stream(request.into_body().into_data_stream().map_ok(truncate));
    let answer = match body::read_up_to(FETCH_MAX_BYTES + 1, Request::new(start)).await {
        Ok(form) => state.phones.lookups.answer(&switch, &form).await,
        Err(_) => None,
    };
    let answer = answer.unwrap_or_else(|| NOT_FOUND.to_owned());
    ([(CONTENT_TYPE, "text/xml")], answer).into_response()
}
