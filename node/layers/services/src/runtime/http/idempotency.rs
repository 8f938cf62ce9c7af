//! The `Idempotency-Key` header, with which a client can repeat a request without running it twice.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use fipple_protocol::peer::IdempotencyKey;

use super::outcome::Failure;

/// The header's name, from the IETF draft draft-ietf-httpapi-idempotency-key-header.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// Extracts the key of a request, if it has one.
pub struct Key(pub Option<IdempotencyKey>);

/// Rejects requests with a key, for routes that do not support it: the client would rely on it.
pub struct NoKey;

impl<S: Send + Sync> FromRequestParts<S> for Key {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Failure> {
        key_in(&parts.headers).map(Self)
    }
}

pub fn key_in(headers: &HeaderMap) -> Result<Option<IdempotencyKey>, Failure> {
    let mut values = headers.get_all(IDEMPOTENCY_KEY).iter();
    let Some(value) = values.next() else { return Ok(None) };
    if values.next().is_some() {
        return Err(invalid("the request has more than one"));
    }
    let text = value
        .to_str()
        .map_err(|_| invalid("it must be 1 to 255 visible ASCII characters, without spaces"))?;
    text.parse().map(Some).map_err(|error| invalid(&format!("{error}")))
}

pub fn refuse_key(headers: &HeaderMap) -> Result<(), Failure> {
    match headers.contains_key(IDEMPOTENCY_KEY) {
        true => Err(invalid("this route does not support it, and would run the request again")),
        false => Ok(()),
    }
}

impl<S: Send + Sync> FromRequestParts<S> for NoKey {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Failure> {
        refuse_key(&parts.headers).map(|()| Self)
    }
}

fn invalid(why: &str) -> Failure {
    let message = format!("Invalid Idempotency-Key: {why}.");
    Failure::new(StatusCode::BAD_REQUEST, "invalid_idempotency_key", message)
        .for_commands(&format!("Invalid --key: {why}."))
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderValue, Request};

    use super::*;

    async fn key(values: &[&[u8]]) -> Result<Option<IdempotencyKey>, Failure> {
        let mut request = Request::new(());
        for value in values {
            request.headers_mut().append(IDEMPOTENCY_KEY, HeaderValue::from_bytes(value).unwrap());
        }
        let (mut parts, ()) = request.into_parts();
        assert_eq!(NoKey::from_request_parts(&mut parts, &()).await.is_ok(), values.is_empty());
        Key::from_request_parts(&mut parts, &()).await.map(|Key(key)| key)
    }

    #[tokio::test]
    async fn a_key_is_one_word_in_one_header() {
        assert_eq!(key(&[]).await, Ok(None));
        assert_eq!(key(&[b"order-7"]).await, Ok("order-7".parse().ok()));
        for values in [
            &[b"" as &[u8]] as &[&[u8]],
            &[b"a b"],
            &[b"a\tb"],
            &[b"\xe9"],
            &[&[b'x'; 256]],
            &[b"a", b"a"],
        ] {
            let failure = key(values).await.unwrap_err();
            assert_eq!(
                (failure.status, failure.code),
                (StatusCode::BAD_REQUEST, "invalid_idempotency_key")
            );
            assert!(failure.message.contains("Idempotency-Key"), "{}", failure.message);
        }
    }
}
