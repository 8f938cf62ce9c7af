//! `play`: plays a media of the account, a tone or silence.

use fipple_model::{List, is_media_id, view};

use super::answer::answer;
use super::{Module, Refers, needs_id};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::sound::sound;

/// The most repetitions. Nobody listens to more.
const LOOPS_MAX: u64 = 1_000;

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
    fn name(&self) -> &'static str {
        "play"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["answer", "endless_playback", "id", "loop_count", "terminators"]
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

    fn refers(&self, node: &Node) -> Refers {
        Refers::live(Some(node.id()).filter(|id| is_media_id(id)))
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "media")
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
    key.len() == 1 && key.bytes().all(|byte| byte.is_ascii_digit() || b"*#".contains(&byte))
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
