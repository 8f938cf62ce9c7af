//! What the scripts of an attached switch can do beyond their version.

use std::sync::Mutex;

use fipple_cluster::net::Locked;

/// The features that owners ask for during calls.
const ASKED_BY_CALLS: [&str; 2] = ["credit", "stream"];

/// The scripts' latest answer. The attached node asks again whenever it reconciles its channels.
#[derive(Default)]
pub(super) struct Features(Mutex<String>);

impl Features {
    pub(super) const QUESTION: &str = "lua fipple_step.lua features";

    pub(super) fn note(&self, answer: &str) {
        answer.clone_into(&mut self.0.locked());
    }

    pub(super) fn has(&self, feature: &str) -> bool {
        self.0.locked().split_whitespace().any(|word| word == feature)
    }

    /// Spares a busy switch a Lua run for each prepaid call. Scripts that lack a feature are still
    /// asked each time, so that an upgrade counts from the next call on.
    pub(super) fn answer_to(&self, command: &str) -> Option<String> {
        let is_known = command == Self::QUESTION && ASKED_BY_CALLS.iter().all(|it| self.has(it));
        is_known.then(|| self.0.locked().clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_that_refuses_no_call_is_reused() {
        let features = Features::default();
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
