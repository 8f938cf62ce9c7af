//! Texts that the switch has already.
//!
//! Each call of an account stores its callflow on the switch before it starts. Most calls start the
//! same few. FreeSWITCH reads commands byte by byte, so to store one again costs it several
//! milliseconds of CPU time.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::peer::Refusal;
use tokio::time::Instant;

/// The realm of the switch's hash in which it keeps callflows.
pub(crate) const CALLFLOWS_REALM: &str = "fipple_callflow";

/// How many names are remembered, of 32 characters each: the callflows that calls start within a
/// few minutes. Beyond that, all are stored again.
const NAMES_MAX: usize = 10_000;

/// How long a name is remembered: another client may have deleted the text on the switch.
const REMEMBERED: Duration = Duration::from_secs(600);

/// The names of texts that one run of the switch has, and when they were stored. Each name belongs
/// to one text only.
#[derive(Default)]
pub(super) struct StoredTexts(Mutex<BTreeMap<String, Instant>>);

impl StoredTexts {
    /// Whether a command stores what the switch has.
    pub(super) fn has(&self, command: &str) -> bool {
        let name = name_in(command, "insert").and_then(|rest| rest.split_once('/'));
        let names = self.names();
        let stored = name.and_then(|(name, _)| names.get(name));
        stored.is_some_and(|stored| stored.elapsed() < REMEMBERED)
    }

    /// Notes what a command has stored or deleted.
    pub(super) fn note(&self, command: &str, result: &Result<String, Refusal>) {
        if let Some(name) = name_in(command, "delete") {
            self.names().remove(name);
        }
        let is_stored = result.as_ref().is_ok_and(|reply| reply.starts_with("+OK"));
        let name = name_in(command, "insert").and_then(|rest| rest.split_once('/'));
        if let Some((name, _)) = name.filter(|_| is_stored) {
            let mut names = self.names();
            if names.len() >= NAMES_MAX {
                names.clear();
            }
            names.insert(name.to_owned(), Instant::now());
        }
    }

    fn names(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.0.locked()
    }
}

/// What follows the realm of callflows in a command for the switch's hash.
fn name_in<'a>(command: &'a str, verb: &str) -> Option<&'a str> {
    let key = command.strip_prefix("hash ")?.strip_prefix(verb)?.strip_prefix('/')?;
    key.strip_prefix(CALLFLOWS_REALM)?.strip_prefix('/')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_callflow_is_stored_again_only_after_it_was_deleted() {
        let (texts, ok) = (StoredTexts::default(), Ok("+OK\n".to_owned()));
        let insert = "hash insert/fipple_callflow/aa/text";
        texts.note(insert, &Ok("-ERR\n".to_owned()));
        texts.note(insert, &Err(Refusal::TimedOut { detail: String::new() }));
        assert!(!texts.has(insert), "the switch may not have it");
        texts.note(insert, &ok);
        assert!(texts.has(insert));
        for other in [
            "hash insert/fipple_callflow/bb/text",
            "hash select/fipple_callflow/aa",
            "hash insert/fipple_started/aa/1",
            "status",
        ] {
            texts.note("hash insert/fipple_started/aa/1", &ok);
            assert!(!texts.has(other), "{other}");
        }
        texts.note("hash delete/fipple_callflow/aa", &ok);
        assert!(!texts.has(insert));
    }
}
