//! The node's admin key, which gives full access to its REST API.

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::Remedy;
use fipple_cluster::net::Host;
use ring::digest::{SHA256, digest};
use ring::hmac;

/// The file in the data directory with the key: 64 hexadecimal digits and a line break.
const ADMIN_KEY_FILE: &str = "admin.key";

/// The header with the admin key or a session token.
pub const TOKEN_HEADER: &str = "x-auth-token";

/// The header of `GET /health` with which a command asks for a proof that the node answers, and not
/// another program that has taken its port and would get the key.
pub const CHALLENGE_HEADER: &str = "fipple-challenge";

/// The field of the answer with the proof.
pub const PROOF: &str = "proof";

/// The length of a key: nobody guesses 256 random bits.
const KEY_BYTES: usize = 32;

/// The digest of a key: enough to recognize the key, but not to use it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct KeyDigest([u8; 32]);

impl KeyDigest {
    /// The digest of `key`.
    pub fn of(key: &[u8]) -> Self {
        let mut bytes = [0; 32];
        bytes.copy_from_slice(digest(&SHA256, key).as_ref());
        Self(bytes)
    }

    /// Proves that this program has the key, without revealing it: it answers a random challenge.
    pub fn proof(&self, challenge: &[u8]) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.0);
        let code = hmac::sign(&key, &[b"fipple node\n", challenge].concat());
        to_hex(code.as_ref())
    }
}

/// Prints no digest, because it would end up in logs.
impl std::fmt::Debug for KeyDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("KeyDigest")
    }
}

/// The admin key of this node.
pub struct AdminKey {
    digest: KeyDigest,
}

impl AdminKey {
    /// Reads the node's key, or creates one if there is none.
    pub fn load_or_create(host: &Host) -> Result<Self, Error> {
        let text = match read_admin_key(host)? {
            Some(text) => text,
            None => create(host)?,
        };
        Ok(Self { digest: KeyDigest::of(text.as_bytes()) })
    }

    /// The answer to a challenge: see [`KeyDigest::proof`].
    pub fn proof(&self, challenge: &[u8]) -> String {
        self.digest.proof(challenge)
    }

    /// Whether `token` is the key.
    ///
    /// Compares digests, because the time that comparing keys takes would reveal how many of the
    /// first bytes are right.
    pub fn matches(&self, token: &[u8]) -> bool {
        KeyDigest::of(token) == self.digest
    }
}

/// Reads the node's admin key. Returns `None` if the node has not been set up.
///
/// # Errors
/// If the file cannot be read or does not contain a key.
pub fn read_admin_key(host: &Host) -> Result<Option<String>, Error> {
    let Some(bytes) =
        host.disk.read(ADMIN_KEY_FILE).map_err(Error::file("read", &ADMIN_KEY_FILE))?
    else {
        return Ok(None);
    };
    let text = String::from_utf8_lossy(&bytes).trim().to_owned();
    if text.len() != 2 * KEY_BYTES || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        let cause = format!("it must contain {} hexadecimal digits", 2 * KEY_BYTES);
        let remedy = Remedy::Discard("restart the node, which creates a new key");
        return Err(Error::damaged(ADMIN_KEY_FILE, &cause, remedy));
    }
    Ok(Some(text))
}

fn create(host: &Host) -> Result<String, Error> {
    let mut bytes = [0; KEY_BYTES];
    host.random.fill(&mut bytes).map_err(Error::io("create an admin key"))?;
    let text = to_hex(&bytes);
    host.disk
        .replace(ADMIN_KEY_FILE, format!("{text}\n").as_bytes())
        .map_err(Error::file("write", &ADMIN_KEY_FILE))?;
    Ok(text)
}

/// Creates the node's admin key if there is none.
///
/// # Errors
/// If the key cannot be read, created or written.
pub fn ensure_admin_key(host: &Host) -> Result<(), Error> {
    AdminKey::load_or_create(host).map(drop)
}
