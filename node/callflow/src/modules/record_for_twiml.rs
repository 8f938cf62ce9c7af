//! `record_call` as TwiML uses it: for a whole call or for one verb, with a callback for each file.
//!
//! A call that is being recorded already gets no second file. The application hears about the one
//! that there is, and does not stop it.

use fipple_model::{Fields, RecordingRule, view};

use super::pivot::server;
use crate::application::recordings::{self, FOR_APPLICATION, LENGTH, OF_VERB};
use crate::application::{Callback, Occasion, results};
use crate::engine::{Application, Move, Turn, states};
use crate::recording::{RULE, script};

/// The setting with the [`Terms`].
pub(super) const SETTING: &str = "pvt_twiml";

/// The channel variable that says that the verb has begun the recording.
const IS_OWN: &str = "fipple_verb_records";

/// With it, the switch writes no audio until a bridge begins.
const NEEDS_BRIDGE: &str = "RECORD_BRIDGE_REQ";

view! {
    struct Terms {
        /// What Twilio calls the verb or request that has asked for it.
        source: &'a str = "pvt_twiml.source";
        /// Whether a step stops it after the next one.
        is_for_verb: bool = "pvt_twiml.for_verb";
        needs_bridge: bool = "pvt_twiml.from_answer";
        /// The settings of a pivot for the callback.
        callback: Option<&'a Fields> = "pvt_twiml.callback";
    }
}

states! {
    /// What the step has done last. The time tells this recording's files from the call's others.
    enum State {
        Arrived = "",
        /// The folder exists.
        Ready(time_ms: u64) = "ready ",
        Stopped = "stopped",
        Done = "done",
    }
}

pub(super) fn is_wanted(data: &Fields) -> bool {
    data.contains_key(SETTING)
}

/// What the paths of a recording begin with. The script replaces the number at the end of `path`.
fn prefix_of(path: &str) -> &str {
    path.trim_end_matches(|letter: char| letter.is_ascii_digit())
}

pub(super) fn start(turn: &Turn<'_>, folder: String) -> Move {
    let terms = Terms(turn.data);
    let running = turn.facts.variable(RULE).strip_prefix("call ");
    match (turn.state(), running.and_then(|rule| rule.split(' ').next())) {
        (Some(State::Arrived), Some(path)) => {
            note_files(turn, prefix_of(path));
            Move::next()
        }
        (Some(State::Arrived), None) => {
            Move::run(Application::new("mkdir", folder), State::Ready(turn.facts.now_ms))
        }
        (Some(State::Ready(time_ms)), _) => {
            let path = format!("{folder}/{}-{time_ms}{FOR_APPLICATION}0", turn.facts.call);
            note_files(turn, prefix_of(&path));
            let flag = |is_on: bool| if is_on { "true" } else { "" };
            let start = Application::new("lua", script(&path, RecordingRule::default(), "- -"))
                .with(NEEDS_BRIDGE, flag(terms.needs_bridge()))
                .with(IS_OWN, flag(terms.is_for_verb()));
            Move::run(start, State::Done)
        }
        _ => Move::next(),
    }
}

/// Has the leg's CDR report these files.
fn note_files(turn: &Turn<'_>, prefix: &str) {
    let terms = Terms(turn.data);
    if terms.is_for_verb() {
        turn.leave((OF_VERB.to_owned(), prefix.to_owned()));
    }
    let Some(callback) = terms.callback() else { return };
    let mut request = server(callback).request(turn);
    request.fields.insert("Recording-Source".to_owned(), terms.source().into());
    let callback = Callback::new(request, &[Occasion::Recording]).for_files(prefix);
    turn.leave(callback.variable(&turn.facts.call));
}

pub(super) fn stop(turn: &Turn<'_>) -> Move {
    let facts = turn.facts;
    if !facts.variable(IS_OWN).is_empty() {
        let stop = Application::new("stop_record_session", "all");
        let cleared = [IS_OWN, NEEDS_BRIDGE, RULE].map(|name| (name.to_owned(), String::new()));
        return Move::run(stop.with_all(cleared), State::Stopped);
    }
    let variables = facts.channel.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let last = recordings::files(&facts.call, variables, facts.variable(OF_VERB)).pop();
    turn.leave((OF_VERB.to_owned(), String::new()));
    let Some(file) = last else { return Move::next() };
    let length_ms = match turn.is_in(State::Stopped) {
        true => file.length_ms,
        false => facts.now_ms.saturating_sub(file.number),
    };
    if turn.is_in(State::Stopped) {
        turn.leave((format!("{LENGTH}{}", file.number), length_ms.to_string()));
    }
    if length_ms > 0 {
        turn.report(results::RECORDING, results::recording(&file.id, length_ms / 1_000, ""));
    }
    Move::next()
}
