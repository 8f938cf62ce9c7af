//! The ticket of a stream: everything that a node has to know, sealed with a key of the account.
//!
//! So any node can continue a stream on its own, and an attacker who reaches its port cannot make
//! it call an address. A ticket is `ACCOUNT.SEALED`, with `-` for a call without an account.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, database_of};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use serde_json::{Map, Value};

const NO_ACCOUNT: &str = "-";

const DAY_MS: u64 = 86_400_000;

fn cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
    let key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), b"cipher");
    UnboundKey::new(&CHACHA20_POLY1305, key.as_ref()).ok().map(LessSafeKey::new)
}

async fn keys(documents: &Documents, account: &str) -> Result<Vec<[u8; 32]>, Error> {
    let database = match account {
        "" => CLUSTER_DATABASE.to_owned(),
        account => database_of(account),
    };
    documents.derived_keys(&database, "stream ticket").await
}

/// Seals a wish for a stream of a call. It is valid today and tomorrow. The same `occasion` gives
/// the same ticket, so that a repeated request is the same command.
///
/// # Errors
/// If this node has no key of the account.
pub async fn seal(
    documents: &Documents,
    (account, call): (&str, &str),
    mut wish: Map<String, Value>,
    (occasion, now_ms): (&str, u64),
) -> Result<String, Error> {
    let key = keys(documents, account).await?.into_iter().next().ok_or(Error::SecretsLocked)?;
    wish.insert("call".to_owned(), call.into());
    wish.insert("last_day".to_owned(), (now_ms / DAY_MS + 1).into());
    let mut content = Value::from(wish.clone()).to_string();
    content.push_str(occasion);
    // The ID is enough to take the stream at a relay, so the nonce must not reveal it.
    let secret = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), content.as_bytes());
    let (id, rest) = secret.as_ref().split_at(16);
    wish.insert("stream".to_owned(), to_hex(id).into());
    let (mut sealed, nonce) = (Value::from(wish).to_string().into_bytes(), &rest[..NONCE_LEN]);
    let cipher = cipher(&key).zip(Nonce::try_assume_unique_for_key(nonce).ok());
    cipher
        .and_then(|(key, nonce)| {
            key.seal_in_place_append_tag(nonce, Aad::empty(), &mut sealed).ok()
        })
        .ok_or(Error::SecretsLocked)?;
    let account = if account.is_empty() { NO_ACCOUNT } else { account };
    Ok(format!("{account}.{}", URL_SAFE_NO_PAD.encode([nonce, &sealed].concat())))
}

pub use opened::Ticket;

mod opened {
    use std::collections::BTreeMap;

    use serde::Deserialize;

    use super::*;

    /// What a ticket says.
    #[derive(Debug, Default, Deserialize)]
    #[serde(default)]
    pub struct Ticket {
        /// Empty for a call without an account.
        #[serde(skip)]
        pub account: String,
        pub call: String,
        pub stream: String,
        pub url: String,
        pub parameters: BTreeMap<String, String>,
        /// The API key that signs the request, if any.
        pub api_key_id: String,
        /// What the program hears if it only listens: `inbound`, `outbound` or `both`.
        pub track: Option<String>,
        /// Where the program can hand the caller over to.
        pub branches: Vec<String>,
        /// Whether every dropped connection is a failure.
        pub reconnect: bool,
        last_day: u64,
    }

    impl Ticket {
        /// Everybody who answers after a hand-over gets a stream of his own with the same ticket.
        /// `person` tells them apart, and is empty for other streams.
        pub fn for_person(mut self, person: &str) -> Self {
            if !person.is_empty() {
                let key = hmac::Key::new(hmac::HMAC_SHA256, self.stream.as_bytes());
                self.stream = to_hex(&hmac::sign(&key, person.as_bytes()).as_ref()[..16]);
            }
            self
        }

        /// None if no member has sealed it, it has expired, or this node lacks the key.
        pub async fn open(documents: &Documents, text: &str, now_ms: u64) -> Option<Self> {
            let (account, sealed) = text.rsplit_once('.')?;
            let account = if account == NO_ACCOUNT { "" } else { account };
            let sealed = URL_SAFE_NO_PAD.decode(sealed).ok()?;
            let (nonce, sealed) = sealed.split_first_chunk()?;
            let ticket = keys(documents, account).await.ok()?.iter().find_map(|key| {
                let (nonce, mut sealed) = (Nonce::assume_unique_for_key(*nonce), sealed.to_vec());
                let plain = cipher(key)?.open_in_place(nonce, Aad::empty(), &mut sealed).ok()?;
                serde_json::from_slice::<Self>(plain).ok()
            })?;
            let is_valid = now_ms / DAY_MS <= ticket.last_day;
            is_valid.then(|| Self { account: account.to_owned(), ..ticket })
        }
    }
}
