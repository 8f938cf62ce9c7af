//! `play`: plays a media of the account, a tone or silence.

use fipple_model::{List, view};

use super::Module;
use super::answer::answer;
use crate::engine::{Application, Fields, Last, Move, Turn};
use crate::schema::{Category, Field, Kind, Preset, StepType, THEN, flag, integer, list, text};
use crate::sound::sound;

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

static PLAY_STEP: StepType = StepType {
    name: "play",
    label: "Play a greeting",
    about: "Plays audio until it ends or a digit is pressed",
    category: Category::Talk,
    settings: &[
        text("id", "Greeting", "A media document, or a tone such as `tone_stream://%(500,0,440)`")
            .refers_to("media")
            .required(),
        LOOPS,
        ENDLESS,
        TERMINATORS,
        flag("answer", "Answer first", "Otherwise it plays as early media")
            .assumes(Preset::Flag(true)),
    ],
    branches: THEN,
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
        let Some(file) = sound(turn, turn.node.id()) else { return Move::next() };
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

/// Plays a sound as the settings of a step say, and remembers `played`.
pub(super) fn play(data: &Fields, file: String) -> Move {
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
    Move::run(application.with("playback_terminators", keys), Last::Played)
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
