//! `record_caller`: records what the caller says, as one of the account's recordings.

use fipple_model::{List, view};
use serde_json::json;
use xxhash_rust::xxh3::xxh3_128;

use super::Module;
use super::answer::answer;
use super::pivot::{after_hangup, server};
use super::play::{KEYS, is_key};
use super::record_call::RECORDING;
use super::voicemail::{folder_of, make_folder, record_until};
use crate::application::{Callback, Occasion, Server, results};
use crate::engine::{Ability, Move, Turn, states};
use crate::schema::{
    Branch, Category, Form, Kind, Preset, StepType, Unit, flag, formed, id_of, ignored, integer,
    list,
};
use crate::time::GREGORIAN_1970_S;

/// What the IDs of recordings begin with.
pub(crate) const RECORDING_ID: &str = "recording-";

/// The longest recording, in seconds. A longer one would be stored in parts.
const LONGEST_S: u64 = 1_800;

const SILENCE_S: u64 = 5;

const EMPTY: &str = "empty";

static RECORD_CALLER_STEP: StepType = StepType {
    name: "record_caller",
    label: "Record the caller",
    about: "Records the caller until a digit, silence or the hangup",
    category: Category::Talk,
    settings: &[
        integer("time_limit", "Maximum length", "When the recording stops", 1, LONGEST_S as i64)
            .unit(Unit::Seconds)
            .assumes(Preset::Integer(LONGEST_S as i64)),
        integer("silence", "Silence", "How much silence ends it; 0 for none", 0, 600)
            .unit(Unit::Seconds)
            .assumes(Preset::Integer(SILENCE_S as i64)),
        list("terminators", "Digits that stop it", "By default any digit", &Kind::Word(KEYS)),
        flag("beep", "Beep", "Whether a tone comes first").assumes(Preset::Flag(true)),
        formed(
            "status_url",
            "Status URL",
            "Gets a POST when the call has ended",
            8,
            2048,
            Form::Url,
        ),
        flag("transcribe", "Transcribe", "Whether to transcribe it when the call has ended"),
        formed(
            "transcription_url",
            "Transcript URL",
            "Gets a POST with the text",
            8,
            2048,
            Form::Url,
        ),
        id_of("api_key_id", "API key", "The key that signs the request", "api_key"),
        ignored("format"),
        ignored("method"),
        ignored("url"),
    ],
    branches: &[
        Branch { key: "_", label: "Then" },
        Branch { key: EMPTY, label: "Nothing is recorded" },
    ],
    keys: None,
};

view! {
    pub(super) struct Settings {
        longest_seconds: u64 = "time_limit" or LONGEST_S;
        silence_seconds: u64 = "silence" or SILENCE_S;
        terminators: Option<List<'a, &'a str>> = "terminators";
        beeps: bool = "beep" or true;
        status_url: Option<&'a str> = "status_url";
        transcribes: bool = "transcribe";
        transcription_url: Option<&'a str> = "transcription_url";
        api_key_id: &'a str = "api_key_id";
    }
}

states! {
    /// What the step has done last. The time names the recording, because a redirected call counts
    /// its steps from 1 again.
    enum State {
        Arrived = "",
        Answered = "answered",
        /// The folder exists.
        Ready(time_ms: u64) = "ready ",
        Spoken(time_ms: u64) = "spoken ",
    }
}

pub(super) struct RecordCaller;

impl Module for RecordCaller {
    fn declaration(&self) -> &'static StepType {
        &RECORD_CALLER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some((folder, state)) = folder_of(turn, "recordings").zip(turn.state()) else {
            return Move::Child(EMPTY.to_owned());
        };
        match state {
            State::Arrived | State::Answered => answer(turn, State::Answered)
                .unwrap_or_else(|| make_folder(folder, State::Ready(turn.facts.now_ms))),
            State::Ready(time_ms) => Take::new(turn, &folder, time_ms).record(turn),
            State::Spoken(time_ms) => Take::new(turn, &folder, time_ms).store(turn),
        }
    }
}

/// One recording.
struct Take {
    id: String,
    file: String,
    time_ms: u64,
}

impl Take {
    fn new(turn: &Turn<'_>, folder: &str, time_ms: u64) -> Self {
        let hash = xxh3_128(format!("{} {time_ms}", turn.facts.call).as_bytes());
        let id = format!("{RECORDING_ID}{hash:032x}");
        Self { file: format!("{folder}/{id}.wav"), id, time_ms }
    }

    /// With it, the CDR names the file if the caller hangs up.
    fn variable(&self) -> String {
        format!("{RECORDING}{}", self.time_ms)
    }

    /// What is due when the call has ended. A transcript without a URL is only stored.
    fn callbacks(turn: &Turn<'_>) -> Vec<Callback> {
        let settings = Settings(turn.data);
        let callback = |url, occasion| {
            let api_key_id = settings.api_key_id();
            let server = Server { url, api_key_id, is_post: true, ..server(turn.data) };
            Callback::new(server.request(turn), &[occasion])
        };
        let status = settings.status_url().map(|url| callback(url, Occasion::Recording));
        let url = settings.transcription_url().or(settings.transcribes().then_some(""));
        status.into_iter().chain(url.map(|url| callback(url, Occasion::Transcription))).collect()
    }

    fn record(self, turn: &Turn<'_>) -> Move {
        let settings = Settings(turn.data);
        let keys = settings.terminators().map(|keys| keys.filter(|key| is_key(key)).collect());
        let keys = keys.map(|keys: String| if keys.is_empty() { "none".to_owned() } else { keys });
        let longest = settings.longest_seconds().clamp(1, LONGEST_S);
        if settings.transcribes() || settings.transcription_url().is_some() {
            // Only for the timeline: the callback reports a failure itself.
            turn.is_able(Ability::Transcription);
        }
        let callbacks = after_hangup(turn).into_iter().chain(Self::callbacks(turn));
        let application = record_until(&self.file, longest, settings.silence_seconds())
            .with(&self.variable(), &*self.file)
            .with("playback_terminator_used", "")
            .with("record_ms", "")
            .with_all(keys.map(|keys| ("playback_terminators".to_owned(), keys)))
            .with_all((!settings.beeps()).then(|| ("record_indication".to_owned(), String::new())))
            .with_all(callbacks.map(|it| it.during_recording(&self.id).variable(&turn.facts.call)));
        Move::run(application, State::Spoken(self.time_ms))
    }

    /// The document is written at once, so that the application can fetch or play the recording.
    fn store(self, turn: &Turn<'_>) -> Move {
        let (facts, seconds) = (turn.facts, turn.outcome.seconds);
        let result =
            results::recording(&self.id, seconds, facts.variable("playback_terminator_used"));
        for callback in Self::callbacks(turn) {
            let (name, value) = callback.after_recording(&self.id, &result).variable(&facts.call);
            turn.leave((name, if seconds > 0 { value } else { String::new() }));
        }
        // Otherwise the CDR would bring back a recording that the application has deleted.
        turn.leave((self.variable(), String::new()));
        if seconds == 0 {
            turn.leave((Occasion::Action.variable(&facts.call), String::new()));
            return Move::Child(EMPTY.to_owned());
        }
        turn.report(results::RECORDING, result);
        let fields = json!({
            "pvt_type": "recording",
            "timestamp": self.time_ms / 1_000 + GREGORIAN_1970_S,
            "caller_name": facts.caller_name,
            "caller_number": facts.caller_number,
            "dialled_number": turn.route.number,
            "call": facts.call,
            "duration": seconds,
            "switch": facts.switch,
            "uncollected": facts.switch,
            "path": self.file,
        });
        Move::next().after_creating(&self.id, fields)
    }
}
