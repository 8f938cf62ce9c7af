//! The terms of an attempt: how long it may take, what counts as an answer, and whose refusal ends
//! it for everybody.

use crate::cause::Cause;
use crate::channel::Channel;
use crate::dial_string::DialString;
use crate::variables::is_true;

/// Variables that a leg inherits from its originator, unless the dial string sets them.
const INHERITED: [&str; 20] = [
    "group_confirm_key",
    "group_confirm_file",
    "group_confirm_read_timeout",
    "group_confirm_cancel_timeout",
    "group_confirm_timeout",
    "forked_dial",
    "fail_on_single_reject",
    "hangup_on_single_reject",
    "ignore_early_media",
    "bridge_early_media",
    "originate_continue_on_timeout",
    "ignore_ring_ready",
    "monitor_early_media_ring",
    "monitor_early_media_ring_total",
    "monitor_early_media_fail",
    "return_ring_ready",
    "ring_ready",
    "instant_ringback",
    "progress_timeout",
    "language",
];

/// What sound is that a leg sends before its answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlySound {
    /// An answer: the two are bridged.
    Answer,
    /// Something for the caller to hear, until the leg also rings.
    Heard,
    /// Nothing.
    Ignored,
}

/// What the variables of an attempt say about it.
#[derive(Debug)]
pub(super) struct Terms {
    /// For how many seconds a group may ring. The next group is not tried when they are over.
    pub(super) seconds: Option<u64>,
    /// After how many seconds a group is given up of which nobody rings or sends sound.
    pub(super) progress_seconds: Option<u64>,
    pub(super) early_sound: EarlySound,
    /// `fail_on_single_reject`: true, or the causes that it names.
    fatal: Option<String>,
}

impl Terms {
    /// The terms of a dial string. What it leaves open, `originator` says.
    pub(super) fn of(dial_string: &DialString, originator: Option<&Channel>) -> Self {
        let own = |name| dial_string.variable(name).filter(|value| !value.is_empty());
        let of_originator = |name| originator.and_then(|channel| channel.variables.get(name));
        let seconds = own("originate_timeout")
            .or_else(|| of_originator("call_timeout"))
            .or_else(|| own("call_timeout"));
        let number = |value: Option<&str>| {
            value.and_then(|value| value.trim().parse().ok()).filter(|seconds| *seconds > 0)
        };
        let is_ignored = |value| is_true(value) || value == "consume" || value == "ring_ready";
        let early_sound = if own("ignore_early_media").is_some_and(is_ignored) {
            EarlySound::Ignored
        } else if own("bridge_early_media").is_some_and(is_true) {
            EarlySound::Heard
        } else {
            EarlySound::Answer
        };
        Self {
            seconds: number(seconds),
            progress_seconds: number(own("progress_timeout")),
            early_sound,
            fatal: own("fail_on_single_reject").map(str::to_owned),
        }
    }

    /// Whether a leg that fails for this cause ends the attempt for all.
    pub(super) fn is_fatal(&self, cause: Cause) -> bool {
        let Some(fatal) = &self.fatal else { return false };
        let is_named = fatal.to_ascii_uppercase().contains(cause.name());
        is_true(fatal) || is_named != fatal.starts_with('!')
    }
}

/// Adds the variables that legs inherit from their originator.
pub(super) fn inherit(dial_string: &mut DialString, originator: &Channel) {
    for name in INHERITED {
        let value = originator.variables.get(name);
        if let Some(value) = value.filter(|_| dial_string.variable(name).is_none()) {
            dial_string.variables.push((name.to_owned(), value.to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terms(dial_string: &str) -> Terms {
        Terms::of(&DialString::parse(dial_string), None)
    }

    #[test]
    fn a_refusal_ends_the_attempt_for_all_if_it_is_named() {
        let ends = |fatal: &str, cause| {
            terms(&format!("{{fail_on_single_reject='{fatal}'}}null/a"))
                .is_fatal(Cause::named(cause))
        };
        assert!(ends("true", "USER_BUSY") && ends("user_busy,CALL_REJECTED", "CALL_REJECTED"));
        assert!(!ends("USER_BUSY,CALL_REJECTED", "NO_USER_RESPONSE") && !ends("", "USER_BUSY"));
        assert!(ends("!USER_BUSY", "NO_ANSWER") && !ends("!USER_BUSY", "USER_BUSY"));
    }

    #[test]
    fn early_sound_is_an_answer_unless_a_variable_says_otherwise() {
        let sound = |variables: &str| terms(&format!("{{{variables}}}null/a")).early_sound;
        assert_eq!(sound("a=b"), EarlySound::Answer);
        assert_eq!(sound("bridge_early_media=true"), EarlySound::Heard);
        assert_eq!(sound("bridge_early_media=true,ignore_early_media=true"), EarlySound::Ignored);
        assert_eq!(sound("ignore_early_media=false"), EarlySound::Answer);
    }

    #[test]
    fn only_whole_seconds_count() {
        let terms = terms("{originate_timeout=7,progress_timeout=0}null/a");
        assert_eq!((terms.seconds, terms.progress_seconds), (Some(7), None));
    }
}
