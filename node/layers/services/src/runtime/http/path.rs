//! Reads the names in a path.

use axum::extract::{FromRequestParts, Path};
use axum::http::StatusCode;
use axum::http::request::Parts;
use serde::de::DeserializeOwned;

use super::outcome::Failure;

/// Extracts the names that the path has in braces: one `String`, or a tuple.
pub struct Names<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for Names<T> {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Failure> {
        match Path::from_request_parts(parts, state).await {
            Ok(Path(names)) => Ok(Self(names)),
            Err(error) => {
                let message =
                    format!("{}. Write names as percent-encoded UTF-8.", error.body_text());
                Err(Failure::new(StatusCode::BAD_REQUEST, "invalid_path", message))
            }
        }
    }
}
