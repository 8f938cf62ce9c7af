//! The recovery key, and the encryption of objects with it.

use fipple_base::Error;
use fipple_base::hex::{from_hex, to_hex};
use fipple_cluster::net::Host;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce};
use ring::{hkdf, hmac};

const PREFIX: &str = "fipple-recovery-";

/// What encryption adds to an object: the tag and the nonce.
pub(super) const OVERHEAD_BYTES: usize = 16 + NONCE_LEN;

/// All that is needed to read a repository.
#[derive(Clone, PartialEq, Eq)]
pub struct RecoveryKey([u8; 32]);

impl RecoveryKey {
    pub fn generate(host: &Host) -> Result<Self, Error> {
        random(host).map(Self)
    }

    /// Reads a key file, which may have comments. None if the key has a typo.
    pub fn parse(text: &str) -> Option<Self> {
        let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let text = lines.flat_map(str::split_whitespace).collect::<String>().to_ascii_lowercase();
        let bytes = from_hex(&text.strip_prefix(PREFIX)?.replace('-', ""))?;
        let (key, id) = bytes.split_first_chunk()?;
        Some(Self(*key)).filter(|key| key.id() == to_hex(id))
    }

    /// In groups, for typing it from paper. The last one is its ID.
    pub fn text(&self) -> String {
        let groups: Vec<_> = self.0.chunks(4).map(to_hex).collect();
        format!("{PREFIX}{}-{}", groups.join("-"), self.id())
    }

    /// A name that reveals nothing about it.
    pub fn id(&self) -> String {
        self.fingerprint("id", b"")[..8].to_owned()
    }

    /// A keyed hash, so that object names do not confirm a guess about their content.
    pub(super) fn fingerprint(&self, purpose: &str, content: &[u8]) -> String {
        let key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), purpose.as_bytes());
        to_hex(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_ref()), content).as_ref())
    }

    /// Each name has a key of its own, so objects cannot be swapped.
    fn cipher(&self, name: &str) -> Option<LessSafeKey> {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, b"fipple backup").extract(&self.0);
        Some(LessSafeKey::new(secret.expand(&[name.as_bytes()], &CHACHA20_POLY1305).ok()?.into()))
    }

    pub(super) fn encrypt(
        &self,
        host: &Host,
        name: &str,
        mut bytes: Vec<u8>,
    ) -> Result<Vec<u8>, Error> {
        let nonce = random(host)?;
        bytes.reserve_exact(OVERHEAD_BYTES);
        let sealed = self.cipher(name).and_then(|cipher| {
            let nonce = Nonce::assume_unique_for_key(nonce);
            cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut bytes).ok()
        });
        sealed.ok_or_else(|| Error::Certificate {
            what: "the recovery key".into(),
            detail: "encryption failed".into(),
        })?;
        bytes.extend(nonce);
        Ok(bytes)
    }

    /// None if the object is damaged.
    pub(super) fn decrypt(&self, name: &str, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let (sealed, nonce) = bytes.split_last_chunk_mut()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let length = self.cipher(name)?.open_in_place(nonce, Aad::empty(), sealed).ok()?.len();
        bytes.truncate(length);
        Some(bytes)
    }
}

pub(super) fn random<const N: usize>(host: &Host) -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    host.random.fill(&mut bytes).map_err(Error::io("generate a random number"))?;
    Ok(bytes)
}
