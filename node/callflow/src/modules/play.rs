//! `play`: plays a media of the account, a URL, a tone or silence.

use fipple_model::{List, Media, view};

use super::Module;
use super::answer::answer;
use super::record_caller::RECORDING_ID;
use crate::engine::{Application, Fields, Last, Move, Node, Turn, Wanted};
use crate::prompts::prompt;
use crate::schema::{
    Branch, Category, Field, Kind, Preset, StepType, advice, flag, integer, list, text,
};
use crate::sound::{is_url, playlist, recording, sound};

/// The most repetitions. Nobody listens to more.
const LOOPS_MAX: u64 = 1_000;

pub(super) const KEYS: &[&str] = &["0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "*", "#"];
pub(super) const LOOPS: Field =
    integer("loop_count", "Times to play", "How many times it plays", 1, LOOPS_MAX as i64)
        .assumes(Preset::Integer(1));
pub(super) const ENDLESS: Field =
    flag("endless_playback", "Repeat endlessly", "Whether it plays in a loop");
pub(super) const TERMINATORS: Field = list(
    "terminators",
    "Digits that stop it",
    "By default any digit stops it. With an empty list, callers hear it in full",
    &Kind::Word(KEYS),
);

/// The branches of a step whose audio may be unavailable.
pub(super) const OR_FAILED: &[Branch] =
    &[Branch { key: "_", label: "Then" }, Branch { key: FAILED, label: "It cannot be played" }];
pub(super) const FAILED: &str = "failed";

static PLAY_STEP: StepType = StepType {
    name: "play",
    label: "Play a greeting",
    about: "Plays audio until it ends or a digit is pressed",
    category: Category::Talk,
    settings: &[
        text(
            "id",
            "Greeting",
            "Media, an HTTP URL, or a tone such as `tone_stream://%(500,0,440)`",
        )
        .refers_to("media")
        .advised(advice::media_or_url)
        .required(),
        LOOPS,
        ENDLESS,
        TERMINATORS,
        flag("answer", "Answer first", "Otherwise it plays as early media")
            .assumes(Preset::Flag(true)),
    ],
    branches: OR_FAILED,
    keys: None,
};

view! {
    pub(super) struct Settings {
        answers: bool = "answer" or true;
        is_endless: bool = "endless_playback";
        loops: u64 = "loop_count" or 1;
        /// The keys that stop it; any key if unset.
        terminators: Option<List<'a, &'a str>> = "terminators";
        written_terminators: Option<&'a serde_json::Value> = "terminators";
    }
}

impl Settings<'_> {
    pub(super) fn repeats(self) -> bool {
        self.is_endless() || self.loops() > 1
    }
}

pub(super) struct Play;

impl Module for Play {
    fn declaration(&self) -> &'static StepType {
        &PLAY_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let data = turn.data;
        if turn.is_in(Last::Played) {
            return Move::next();
        }
        let id = turn.node.id();
        let recorded = || recording(turn, turn.document_of("recording", id)?);
        let file = match id {
            _ if is_url(id) => download(turn, id),
            _ if id.starts_with(RECORDING_ID) => recorded(),
            _ => sound(turn, id),
        };
        let Some(file) = file else {
            let is_typed = || turn.media(id, None).is_some_and(|media| Media(media).is_typed());
            let has_failed = is_url(id) || turn.node.children.contains_key(FAILED) || is_typed();
            return if has_failed { fail(turn) } else { Move::next() };
        };
        // A call that is not answered may hear nothing: some carriers cut early sound.
        if Settings(data).answers()
            && let Some(answer) = answer(turn, Last::Answered)
        {
            return answer;
        }
        play(data, file)
    }

    fn is_predictable(&self) -> bool {
        true
    }
}

pub(super) fn download(turn: &Turn<'_>, url: &str) -> Option<String> {
    let files = turn.look(Wanted::Download(url.to_owned())).iter().map(|(file, _)| file.clone());
    Some(Vec::from_iter(files)).filter(|files| !files.is_empty()).map(|files| playlist(&files))
}

/// Takes the branch `failed`. Without one, the caller hears an apology instead of nothing.
pub(super) fn fail(turn: &Turn<'_>) -> Move {
    if turn.lacks_facts() || turn.node.children.contains_key(FAILED) {
        return Move::Child(FAILED.to_owned());
    }
    let apology = playlist(&prompt(turn, "play-failed"));
    let answer = answer(turn, Last::Answered).filter(|_| Settings(turn.data).answers());
    answer.unwrap_or_else(|| play(fipple_model::no_fields(), apology))
}

/// Ends an answered call that its application cannot continue.
pub(super) fn apologize(turn: &Turn<'_>) -> Move {
    let apology = Application::new("playback", playlist(&prompt(turn, "application-failed")));
    Move::run_last(apology.with("playback_terminators", "none"))
}

/// Whether a prompt has the default `terminators`.
pub(crate) fn stops_at_any_digit(step: &Node) -> bool {
    Settings(&step.data).written_terminators().is_none()
}

/// Plays a sound as the settings of a step say, and remembers `played`.
pub(super) fn play(data: &Fields, file: String) -> Move {
    Move::run(playback(data, file), Last::Played)
}

pub(super) fn playback(data: &Fields, file: String) -> Application {
    let terminators = Settings(data).terminators();
    let keys: String = terminators.unwrap_or_default().filter(|key| is_key(key)).collect();
    let keys = match keys.as_str() {
        "" if Settings(data).written_terminators().is_some() => "none",
        "" => "any",
        keys => keys,
    };
    let application = match Settings(data).loops().clamp(1, LOOPS_MAX) {
        _ if Settings(data).is_endless() => Application::new("endless_playback", file),
        1 => Application::new("playback", file),
        loops => Application::new("loop_playback", format!("+{loops} {file}")),
    };
    application.with("playback_terminators", keys)
}

/// Whether this is one key of a phone.
pub(super) fn is_key(key: &str) -> bool {
    KEYS.contains(&key)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::play;

    #[test]
    fn malformed_terminators_let_no_digit_stop_playback() {
        let played = |data: Value| play(data.as_object().unwrap(), "notice.wav".to_owned());
        assert_eq!(played(json!({ "terminators": "none" })), played(json!({ "terminators": [] })));
    }
}
