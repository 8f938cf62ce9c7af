//! The second factor of a login: TOTP (RFC 6238), or a recovery code.
//!
//! It is part of the user's or operator's document, so a site that is cut off can check it. Such a
//! site accepts a code once that was used elsewhere meanwhile.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::hex::{from_hex, to_hex};
use fipple_crdt::{Edit, Write};
use fipple_model::Principal;
use ring::digest::{SHA256, digest};
use ring::hmac;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{Accounts, Rejection};

pub(super) const SECOND_FACTOR: &str = "pvt_second_factor";

const STEP_MS: u64 = 30_000;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Factor {
    /// Sealed, in hexadecimal.
    secret: Value,
    /// The time step of the last code that was accepted.
    step: u64,
    /// The digests of the unused recovery codes are the keys.
    pub(super) recovery: BTreeMap<String, bool>,
}

/// The document of a user or an operator.
pub(crate) struct Holder {
    pub(super) database: String,
    pub(super) document: String,
}

fn totp(secret: &[u8], step: u64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret);
    let tag = hmac::sign(&key, &step.to_be_bytes());
    let offset = tag.as_ref().last().map_or(0, |last| usize::from(last & 0xf));
    let number = tag.as_ref()[offset..].first_chunk().map_or(0, |four| u32::from_be_bytes(*four));
    format!("{:06}", (number & 0x7fff_ffff) % 1_000_000)
}

/// People type codes with spaces and dashes, and in either case.
fn plain(code: &str) -> String {
    code.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase()
}

pub(super) fn digest_of(recovery_code: &str) -> String {
    to_hex(digest(&SHA256, plain(recovery_code).as_bytes()).as_ref())
}

/// The time step of a code. The clocks may differ by one step.
pub(super) fn step_of(code: &str, secret: &[u8], now_ms: u64) -> Option<u64> {
    let (now, code) = (now_ms / STEP_MS, plain(code));
    (now.saturating_sub(1)..=now + 1).rev().find(|step| totp(secret, *step) == code)
}

impl Accounts {
    /// Uses up a code, if the login needs one.
    ///
    /// # Errors
    /// [`Rejection::CodeNeeded`], [`Rejection::WrongCode`], or [`Rejection::TooManyRequests`].
    pub(super) async fn check_code(&self, holder: &Holder, code: &str) -> Result<(), Error> {
        let (Holder { database, document }, documents) = (holder, self.documents());
        let Some(entry) = documents.get(database, document).await? else { return Ok(()) };
        let fields = entry.fields();
        let Some(factor) = Principal(&fields).second_factor() else { return Ok(()) };
        if code.trim().is_empty() {
            return Err(Rejection::CodeNeeded.into());
        }
        let who = format!("code {database} {document}");
        let attempt = self.guess(&who)?;
        let Factor { secret, step, recovery } = Factor::deserialize(factor).unwrap_or_default();
        let used = if recovery.contains_key(&digest_of(code)) {
            json!({ "recovery": { digest_of(code): null } })
        } else {
            let secret = documents.open_secret(database, &secret).await?;
            let (secret, now_ms) = (secret.and_then(|it| from_hex(it.as_str()?)), self.now_ms()?);
            let new = secret.and_then(|secret| step_of(code, &secret, now_ms));
            json!({ "step": new.filter(|new| *new > step).ok_or(Rejection::WrongCode)? })
        };
        let change = Edit::Patch(Map::from_iter([(SECOND_FACTOR.to_owned(), used)]));
        let write = Write::new(database.as_str(), document, change);
        match documents.write(Write { expected: Some(entry.revision), ..write }).await {
            // Another login may have used the same code.
            Err(Error::Documents(fipple_crdt::Error::Changed { .. })) => {
                Err(Rejection::WrongCode.into())
            }
            written => written.map(|_| attempt.forgive()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_rfc_6238() {
        let secret = b"12345678901234567890";
        for (seconds, code) in
            [(59, "287082"), (1_111_111_109, "081804"), (20_000_000_000, "353130")]
        {
            assert_eq!(totp(secret, seconds / 30), code);
        }
        let step = |seconds: u64| step_of("081 804", secret, seconds * 1_000);
        assert_eq!([step(1_111_111_079), step(1_111_111_139)], [Some(37_037_036); 2]);
        assert_eq!([step(1_111_111_049), step(1_111_111_140)], [None; 2]);
    }
}
