//! What the scripts of a switch can do beyond their version.

use std::sync::Mutex;

use fipple_cluster::net::Locked;

/// A word in the reply to [`Features::QUESTION`].
#[derive(Clone, Copy, Debug)]
pub struct Feature(&'static str);

impl Feature {
    pub const ALERT: Self = Self("alert");
    pub const BREAKOUT: Self = Self("breakout");
    pub const CALLFLOW: Self = Self("callflow");
    pub const COMFORT: Self = Self("comfort");
    pub const COPIES: Self = Self("copies");
    pub const COPY_BATCHES: Self = Self("copy_batches");
    pub const CREDIT: Self = Self("credit");
    pub const DIGITS: Self = Self("digits");
    pub const EAVESDROP: Self = Self("eavesdrop");
    pub const ERASE: Self = Self("erase");
    pub const EXIT: Self = Self("exit");
    pub const HOMES: Self = Self("homes");
    pub const INERT: Self = Self("inert");
    pub const KEYS: Self = Self("keys");
    pub const LEGS: Self = Self("legs");
    pub const PAUSES: Self = Self("pauses");
    pub const PLAN: Self = Self("plan");
    pub const QUIET: Self = Self("quiet");
    pub const RUN: Self = Self("run");
    pub const SCREENING: Self = Self("screening");
    pub const SELFTEST: Self = Self("selftest");
    pub const SPEECH: Self = Self("speech");
    pub const STREAM: Self = Self("stream");
    pub const TIES: Self = Self("ties");
    pub const TIE_TLS: Self = Self("tie_tls");
}

/// The features that owners ask for during calls.
const ASKED_BY_CALLS: [Feature; 2] = [Feature::CREDIT, Feature::STREAM];

/// The reply to [`Self::QUESTION`]. Missing or broken scripts have no feature.
#[derive(Clone, Debug, Default)]
pub struct Features(pub String);

impl Features {
    pub const QUESTION: &str = "lua fipple_step.lua features";

    pub fn has(&self, feature: Feature) -> bool {
        self.0.split_whitespace().any(|word| word == feature.0)
    }
}

/// The scripts' latest answer. The attached node asks again whenever it reconciles its channels.
#[derive(Default)]
pub(crate) struct LatestFeatures(Mutex<Features>);

impl LatestFeatures {
    pub(crate) fn note(&self, answer: &str) {
        answer.clone_into(&mut self.0.locked().0);
    }

    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.0.locked().has(feature)
    }

    /// Spares a busy switch a Lua run for each prepaid call. Scripts that lack a feature are still
    /// asked each time, so that an upgrade counts from the next call on.
    pub(crate) fn answer_to(&self, command: &str) -> Option<String> {
        let is_known =
            command == Features::QUESTION && ASKED_BY_CALLS.iter().all(|it| self.has(*it));
        is_known.then(|| self.0.locked().0.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_that_refuses_no_call_is_reused() {
        let features = LatestFeatures::default();
        for (answer, is_reused) in [
            ("+OK callflow credit\n", false),
            ("+OK callflow credit stream\n", true),
            ("-ERR no reply\n", false),
        ] {
            features.note(answer);
            let reused = features.answer_to(Features::QUESTION);
            assert_eq!(reused.as_deref(), is_reused.then_some(answer));
            assert_eq!(features.answer_to("status"), None);
        }
    }
}
