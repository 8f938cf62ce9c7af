//! `record_call`: records a call from here on, or stops that.

use fipple_model::{RecordingRule, words};

use super::answer::answer;
use super::{Module, record_for_twiml};
use crate::engine::{Application, Move, Turn, states};
use crate::prompts::prompt;
use crate::recording::{RULE, script};
use crate::schema::{Category, Preset, StepType, THEN, Unit, flag, ignored, integer, word};
use crate::sound::{folder, playlist};
use crate::text::is_plain;

/// A channel variable for each recording: this name and the step, with the path of the file. The
/// record of the call has it.
pub const RECORDING: &str = "fipple_recording_";

static RECORD_CALL_STEP: StepType = StepType {
    name: "record_call",
    label: "Record the call",
    about: "Records the call from here on, or stops recording",
    category: Category::Talk,
    settings: &[
        word("action", "Action", "Whether recording starts or stops", &Action::WORDS)
            .labeled(&["Start", "Stop"])
            .assumes(Preset::Word("start")),
        flag("announce", "Tell the caller", "Whether to announce the recording"),
        integer(
            "time_limit",
            "Maximum length",
            "When the recording stops; 0 sets no limit of its own",
            0,
            crate::RECORD_MAX_SECONDS as i64,
        )
        .unit(Unit::Seconds),
        ignored("format"),
        ignored("label"),
        ignored("method"),
        ignored("record_min_sec"),
        ignored("record_on_answer"),
        ignored("record_on_bridge"),
        ignored("record_sample_rate"),
        ignored("url"),
    ],
    branches: THEN,
    keys: None,
};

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
    fn declaration(&self) -> &'static StepType {
        &RECORD_CALL_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let path = folder(turn).filter(|_| is_plain(&turn.facts.call, "-"));
        let Some(folder) = path.map(|path| format!("{path}/recordings")) else {
            return Move::next();
        };
        if record_for_twiml::is_wanted(turn.data) {
            let stops = Action::of(turn.node.action()) == Some(Action::Stop);
            return if stops {
                record_for_twiml::stop(turn)
            } else {
                record_for_twiml::start(turn, folder)
            };
        }
        let rule = RecordingRule(turn.data);
        match turn.state().unwrap_or(State::Done) {
            State::Arrived if Action::of(turn.node.action()) == Some(Action::Stop) => {
                let stop = Application::new("stop_record_session", "all");
                // So that the call can be recorded again.
                let stop = stop.with("fipple_recorded", "").with(RULE, "");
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
}

/// No digit stops it: the caller may still be typing for the menu before it.
fn announce(turn: &Turn<'_>) -> Move {
    let playback = Application::new("playback", playlist(&prompt(turn, "call-recorded")));
    Move::run(playback.with("playback_terminators", "none"), State::Announced)
}
