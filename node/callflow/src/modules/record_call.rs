//! `record_call`: records a call from here on, or stops that.

use fipple_model::{RecordingRule, words};

use super::answer::answer;
use super::{Module, Refers};
use crate::engine::{Application, Move, Node, Turn, states};
use crate::recording::script;
use crate::sound::{folder, playlist, prompt};
use crate::text::is_plain;

/// A channel variable for each recording: this name and the step, with the path of the file. The
/// record of the call has it.
pub const RECORDING: &str = "fipple_recording_";

words! {
    enum Action {
        Start = "start",
        Stop = "stop",
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        Announced = "announced",
        /// The folder exists. The step names the file.
        Ready(step: u64) = "ready ",
        Done = "done",
    }
}

pub(super) struct RecordCall;

impl Module for RecordCall {
    fn name(&self) -> &'static str {
        "record_call"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["action", "announce", "time_limit"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let path = folder(turn).filter(|_| is_plain(&turn.facts.call, "-"));
        let Some(folder) = path.map(|path| format!("{path}/recordings")) else {
            return Move::next();
        };
        let rule = RecordingRule(turn.data);
        match turn.state().unwrap_or(State::Done) {
            State::Arrived if Action::of(turn.node.action()) == Some(Action::Stop) => {
                let stop = Application::new("stop_record_session", "all");
                // So that the call can be recorded again.
                let stop = stop.with("fipple_recorded", "");
                Move::run(stop.with("execute_on_pre_bridge_fipple_follow", ""), State::Done)
            }
            State::Arrived if rule.is_announced() => {
                answer(turn, State::Answered).unwrap_or_else(|| announce(turn))
            }
            State::Answered => announce(turn),
            State::Arrived | State::Announced => {
                // The folder's step comes first.
                let step = turn.facts.step + 1;
                Move::run(Application::new("mkdir", folder), State::Ready(step.into()))
            }
            State::Ready(step) => {
                let path = format!("{folder}/{}-{step}", turn.facts.call);
                Move::run(Application::new("lua", script(&path, rule, "- -")), State::Done)
            }
            State::Done => Move::next(),
        }
    }

    fn refers(&self, _: &Node) -> Refers {
        Refers::default()
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = node.action().is_empty() || Action::of(node.action()).is_some();
        (!is_valid).then(|| "set `action` to start or stop".to_owned())
    }
}

/// No digit stops it: the caller may still be typing for the menu before it.
fn announce(turn: &Turn<'_>) -> Move {
    let playback = Application::new("playback", playlist(&prompt(turn, "call-recorded")));
    Move::run(playback.with("playback_terminators", "none"), State::Announced)
}
