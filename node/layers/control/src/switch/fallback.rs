//! The fallback: where a switch sends calls that no node controls, and how soon.

use serde::{Deserialize, Serialize};

use super::commands;

/// How often the attached node renews the leases, in seconds. A lease may be this much shorter in
/// effect. A renewal is one command of a millisecond, whatever the number of calls.
pub const LEASE_RENEWAL_SECONDS: u64 = 1;

/// The longest name of a node, a zone or a switch, in bytes. People often use host names, whose
/// labels have at most 63 (RFC 1035, section 2.3.4).
pub const NAME_MAX_BYTES: usize = 63;

/// How often the switch checks whether a lease has expired, in seconds, as scheduled by
/// `fipple_watchdog.lua renew`.
pub const LEASE_WATCHDOG_SECONDS: u64 = 5;

/// The time for rounding to whole seconds, for the scheduler, which runs every half second, and for
/// the transfer of 1,000 calls, which takes 0.72 s, in seconds.
pub const LEASE_GRANULARITY_SECONDS: u64 = 2;

/// The longest takeover of a healthy switch, in milliseconds.
///
/// In the worst case the attached node's connection goes silent. The node notices that after
/// `GATE_UNREAD_MS`, and gossip spreads it within 2 s. The other nodes then wait `GATE_PATIENCE_MS`
/// for the node to come back, and `GATE_ANSWER_MS` for its answer over the switch. Raising the
/// epochs of 1,000 calls and reading the calls takes 0.5 s. If the node dies instead, the others
/// know it after 2 s and need not wait.
pub const TAKEOVER_WORST_MS: u64 = fipple_protocol::limits::GATE_UNREAD_MS
    + 2_000
    + fipple_protocol::limits::GATE_PATIENCE_MS
    + fipple_protocol::limits::GATE_ANSWER_MS
    + 500;

/// The default for [`Fallback::seconds`]: about as long as people wait in silence.
pub const FALLBACK_SECONDS_DEFAULT: u64 = 40;

/// The lowest value for [`Fallback::seconds`]. It lets a lease that is about to be renewed outlast
/// two takeovers, even in the worst case.
pub const FALLBACK_SECONDS_MIN: u64 = (2 * TAKEOVER_WORST_MS).div_ceil(1_000)
    + 2 * LEASE_RENEWAL_SECONDS
    + LEASE_WATCHDOG_SECONDS
    + LEASE_GRANULARITY_SECONDS;

/// The highest value for [`Fallback::seconds`]: an hour.
pub const FALLBACK_SECONDS_MAX: u64 = 3_600;

const _: () = assert!(FALLBACK_SECONDS_MIN <= FALLBACK_SECONDS_DEFAULT);

/// The extension to which a switch sends calls that no node controls.
///
/// Calls that are bridged or dialling go there when that ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Fallback {
    /// The extension.
    pub extension: String,
    /// The dialplan of the extension.
    pub dialplan: String,
    /// The context of the extension.
    pub context: String,
    /// The longest time from the last node's death until a waiting caller reaches the extension, in
    /// seconds.
    pub seconds: u64,
}

impl Default for Fallback {
    /// The extension in `deploy/freeswitch/fipple.xml`.
    fn default() -> Self {
        Self {
            extension: "fipple_fallback".to_owned(),
            dialplan: "XML".to_owned(),
            context: "default".to_owned(),
            seconds: FALLBACK_SECONDS_DEFAULT,
        }
    }
}

impl Fallback {
    /// Checks that the texts fit into commands, and that a lease lasts longer than a takeover.
    ///
    /// # Errors
    /// Returns the name of the wrong setting, and the problem.
    pub fn check(&self) -> Result<(), (&'static str, String)> {
        let dialled = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.+*#".contains(&byte);
        if self.extension.starts_with('-')
            || !fits(&self.extension)
            || !self.extension.bytes().all(dialled)
        {
            let detail = format!(
                "{:?} is not a valid extension: use 1 to {NAME_MAX_BYTES} letters, digits and any \
                 of -_.+*#, with no - at the beginning",
                self.extension
            );
            return Err(("fallback_extension", detail));
        }
        for (key, name) in
            [("fallback_dialplan", &self.dialplan), ("fallback_context", &self.context)]
        {
            if !fits(name) || commands::name(key, name).is_err() {
                let detail = format!(
                    "{name:?} is not a valid name: use 1 to {NAME_MAX_BYTES} letters, digits, \
                     '-', '_' and '.', with no - at the beginning"
                );
                return Err((key, detail));
            }
        }
        if !(FALLBACK_SECONDS_MIN..=FALLBACK_SECONDS_MAX).contains(&self.seconds) {
            let takeover = TAKEOVER_WORST_MS.div_ceil(1_000);
            let detail = format!(
                "{} is out of range: use {FALLBACK_SECONDS_MIN} to {FALLBACK_SECONDS_MAX}. Another \
                 node may need {takeover} s to take over the switch, and the time has to be long \
                 enough for two such takeovers",
                self.seconds
            );
            return Err(("fallback_seconds", detail));
        }
        Ok(())
    }

    /// The age at which a lease expires, in seconds: [`Fallback::seconds`] without the time that
    /// the switch may need to notice it and to transfer the calls.
    pub fn lease_seconds(&self) -> u64 {
        self.seconds.saturating_sub(
            LEASE_WATCHDOG_SECONDS + LEASE_RENEWAL_SECONDS + LEASE_GRANULARITY_SECONDS,
        )
    }
}

fn fits(name: &str) -> bool {
    (1..=NAME_MAX_BYTES).contains(&name.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_outlasts_two_takeovers() {
        for seconds in [FALLBACK_SECONDS_MIN, FALLBACK_SECONDS_DEFAULT, FALLBACK_SECONDS_MAX] {
            let fallback = Fallback { seconds, ..Fallback::default() };
            assert_eq!(fallback.check(), Ok(()));
            // The last renewal before a node's death may be a whole interval old.
            let left_ms = (fallback.lease_seconds() - LEASE_RENEWAL_SECONDS) * 1_000;
            assert!(left_ms >= 2 * TAKEOVER_WORST_MS, "{seconds}: {left_ms}");
        }
        let (key, said) = Fallback { seconds: FALLBACK_SECONDS_MIN - 1, ..Fallback::default() }
            .check()
            .unwrap_err();
        assert_eq!(key, "fallback_seconds");
        assert!(said.contains(&format!("use {FALLBACK_SECONDS_MIN} to")), "{said}");
    }

    #[test]
    fn a_text_that_would_break_a_command_is_refused() {
        let extension =
            |extension: &str| Fallback { extension: extension.to_owned(), ..Fallback::default() };
        for good in ["+4930", "*98", "queue#1", "a.b_c-d"] {
            assert_eq!(extension(good).check(), Ok(()), "{good}");
        }
        for bad in
            ["", "-bleg", "a b", "a;b", "a/b", "a|b", "${x}", "a'b", "a\nb", "é", &"x".repeat(64)]
        {
            assert_eq!(extension(bad).check().unwrap_err().0, "fallback_extension", "{bad}");
            let other = || bad.to_owned();
            let context = Fallback { context: other(), ..Fallback::default() };
            assert_eq!(context.check().unwrap_err().0, "fallback_context", "{bad}");
            let dialplan = Fallback { dialplan: other(), ..Fallback::default() };
            assert_eq!(dialplan.check().unwrap_err().0, "fallback_dialplan", "{bad}");
        }
    }
}
