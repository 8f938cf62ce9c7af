//! The tokens of sessions.
//!
//! A token has the form of a JSON Web Token, because Monster UI reads from it whose session it is.
//! Only nodes can check its signature: besides the token, it covers the password and a salt.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_base::hex::from_hex;
use serde::Deserialize;
use serde_json::json;

use super::sessions::SEPARATOR;

/// What is signed and the signature.
pub(super) struct Token {
    /// The account, the user or API key, the end in Unix seconds, and the ID. An operator has no
    /// account.
    pub(super) head: String,
    pub(super) code: Vec<u8>,
}

#[derive(Deserialize)]
struct Claims {
    account_id: String,
    owner_id: String,
    exp: u64,
    jti: String,
}

/// Writes a token for a session with this ID.
pub(super) fn write(account: &str, subject: &str, expires_s: u64, id: &str, code: &[u8]) -> String {
    let header = json!({ "alg": "HS256", "typ": "JWT" });
    let claims = json!({
        "iss": "fipple",
        "account_id": account,
        "owner_id": subject,
        "exp": expires_s,
        "jti": id,
    });
    let [header, claims] = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
    format!("{header}.{claims}.{}", URL_SAFE_NO_PAD.encode(code))
}

impl Token {
    /// Reads a token; none if it is malformed.
    pub(super) fn read(token: &str) -> Option<Self> {
        let parts: Vec<&str> = token.split('.').collect();
        let [_, claims, code] = parts[..] else {
            // Nodes of previous releases write it like this.
            let (head, code) = token.rsplit_once(SEPARATOR)?;
            return Some(Self { head: head.to_owned(), code: from_hex(code)? });
        };
        let claims = URL_SAFE_NO_PAD.decode(claims).ok()?;
        let Claims { account_id, owner_id, exp, jti } = serde_json::from_slice(&claims).ok()?;
        let head = [account_id, owner_id, exp.to_string(), jti].join(&SEPARATOR.to_string());
        Some(Self { head, code: URL_SAFE_NO_PAD.decode(code).ok()? })
    }
}

/// The operator that a token names, for the audit log. It does not check the token.
pub fn operator_in(token: &str) -> Option<String> {
    let head = Token::read(token)?.head;
    Some(head.strip_prefix(SEPARATOR)?.split(SEPARATOR).next()?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_as_it_was_written() {
        let written = write("a", "u", 1_800_000_000, "1f", &[1, 2, 3]);
        let read = Token::read(&written).unwrap();
        assert_eq!((read.head.as_str(), &read.code[..]), ("a~u~1800000000~1f", &[1, 2, 3][..]));
        let earlier = Token::read("a~u~1800000000~1f~010203").unwrap();
        assert_eq!((earlier.head, earlier.code), (read.head, read.code));
        for malformed in ["", "a.b", "a.b.c", "a.b.c.d", "~~~~"] {
            assert!(
                Token::read(malformed).is_none_or(|token| token.code.is_empty()),
                "{malformed}"
            );
        }
    }
}
