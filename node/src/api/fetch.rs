//! Tells FreeSWITCH's mod_xml_curl which phones may register.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};

use super::body;
use super::route::Content::Other;
use super::route::{Route, route};
use super::state::ApiState;
use crate::directory::{FETCH_MAX_BYTES, NOT_FOUND};

pub(super) fn routes() -> Vec<Route> {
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
    let answer = match body::read_up_to(FETCH_MAX_BYTES, request).await {
        Ok(form) => state.phones.directory.fetch(switch, &form).await,
        Err(_) => None,
    };
    let answer = answer.unwrap_or_else(|| NOT_FOUND.to_owned());
    ([(CONTENT_TYPE, "text/xml")], answer).into_response()
}
