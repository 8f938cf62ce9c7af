//! Slow hashes of operators' passwords. An attacker who steals a full member can decrypt the
//! hashes.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use fipple_base::hex::{from_hex, to_hex};
use fipple_base::{Error, message};
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use tokio::sync::oneshot;

use super::{Accounts, Problems, Rejection};

/// The shortest password of somebody who logs in to the console, in characters.
const PASSWORD_MIN: usize = 10;

/// What OWASP recommends for PBKDF2 with SHA-256.
const ROUNDS: u32 = 600_000;

/// A hash is this word, the rounds, the salt and the result, with spaces between them.
const METHOD: &str = "pbkdf2-sha256";

/// Refuses a new password that is too easy to guess.
pub(super) fn check_password(password: &str) -> Result<(), Rejection> {
    if password.chars().count() >= PASSWORD_MIN {
        return Ok(());
    }
    let why = message!("needs at least {0} characters", PASSWORD_MIN);
    Err(Rejection::Invalid(Problems::coded("password", "minLength", why)))
}

/// What people type in a row, in either direction.
const RUNS: [&str; 4] = [
    "01234567890123456789",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiopasdfghjkl",
    "qwertzuiopasdfghjkl",
];

/// The same for a password that somebody chooses for their own login.
pub(super) fn check_own_password(password: &str, username: &str) -> Result<(), Rejection> {
    check_password(password)?;
    let plain = password.to_lowercase();
    let (word, reversed) =
        (plain.trim_matches(|c: char| !c.is_alphabetic()), plain.chars().rev().collect::<String>());
    if RUNS.iter().any(|run| run.contains(&plain) || run.contains(&reversed))
        || BTreeSet::from_iter(plain.chars()).len() < 4
        || ["password", "passwort", "welcome", "fipple", &username.to_lowercase()].contains(&word)
        || plain == username.to_lowercase()
    {
        let why = "is too easy to guess";
        return Err(Rejection::Invalid(Problems::one("password", "invalid", why)));
    }
    Ok(())
}

fn hash(rounds: u32, salt: &str, password: &str) -> Option<String> {
    let (mut result, count) = ([0; 32], NonZeroU32::new(rounds)?);
    pbkdf2::derive(PBKDF2_HMAC_SHA256, count, salt.as_bytes(), password.as_bytes(), &mut result);
    Some(format!("{METHOD} {rounds} {salt} {}", to_hex(&result)))
}

fn verify(hash: &str, password: &str) -> Option<()> {
    let [METHOD, rounds, salt, result] = hash.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let (rounds, result) = (rounds.parse().ok()?, from_hex(result)?);
    pbkdf2::verify(PBKDF2_HMAC_SHA256, rounds, salt.as_bytes(), password.as_bytes(), &result).ok()
}

impl Accounts {
    pub(super) async fn hash_of(&self, password: &str) -> Result<String, Error> {
        let (salt, password) = (self.new_id()?, password.to_owned());
        self.slowly(move || hash(ROUNDS, &salt, &password).unwrap_or_default()).await
    }

    pub(super) async fn is_hash_of(&self, hash: &str, password: &str) -> Result<bool, Error> {
        let (hash, password) = (hash.to_owned(), password.to_owned());
        self.slowly(move || verify(&hash, &password).is_some()).await
    }

    /// Computes one hash at a time, on a thread that calls can interrupt.
    async fn slowly<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let turn = self.inner.hashing.clone().lock_owned().await;
        let (sender, result) = oneshot::channel();
        let job = move || {
            // It keeps its turn even if the client has left.
            let _turn = turn;
            let _nobody_waits = sender.send(work());
        };
        let thread = &self.inner.host.store_thread;
        thread.hash(Box::new(job)).map_err(|_| Rejection::TooManyRequests)?;
        Ok(result.await.map_err(|_| Rejection::TooManyRequests)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_guesses_are_refused() {
        for weak in [
            "1234567890",
            "9876543210",
            "qwertyuiop",
            "aaaaaaaaaaaa",
            "Password123!",
            "Ada2026!!!!",
        ] {
            assert!(check_own_password(weak, "ada").is_err(), "{weak}");
        }
        assert!(check_own_password("ada rings twice", "ada").is_ok());
    }

    #[test]
    fn a_hash_fits_its_password_only() {
        // The first test vector of RFC 7914, section 11.
        let stored = hash(1, "salt", "passwd").unwrap();
        assert!(stored.starts_with("pbkdf2-sha256 1 salt 55ac046e56e3089fec1691c22544b605"));
        assert_eq!(verify(&stored, "passwd"), Some(()));
        assert_eq!(verify(&stored, "Passwd"), None);
        assert_eq!(verify("", ""), None);
    }
}
