//! The query parameters of the operator's routes.

use axum::extract::rejection::QueryRejection;
use axum::extract::{FromRequestParts, Query};
use axum::http::StatusCode;
use axum::http::request::Parts;
use serde::de::DeserializeOwned;

use super::outcome::Failure;

/// Extracts the query parameters.
pub struct Parameters<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for Parameters<T> {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Failure> {
        let parameters = Query::from_request_parts(parts, state).await;
        let Query(parameters) = parameters.map_err(|error: QueryRejection| {
            let text = error.body_text();
            let problem = text.trim_start_matches("Failed to deserialize query string: ");
            let message = format!("Invalid query parameter: {problem}.");
            Failure::new(StatusCode::BAD_REQUEST, "invalid_argument", message)
        })?;
        Ok(Self(parameters))
    }
}
