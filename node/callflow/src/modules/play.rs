//! `play`: plays a media of the account, a tone or silence.

use super::answer::answer;
use super::{Module, Refers, needs_id};
use crate::engine::{Application, Fields, Move, Node, Turn, flag, number, text, texts};
use crate::sound::{is_stored, sound};

/// The most repetitions. Nobody listens to more.
const LOOPS_MAX: u64 = 1_000;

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
        if turn.memory == "played" {
            return Move::next();
        }
        let Some(file) = sound(turn, text(data, "id")) else { return Move::next() };
        // A call that is not answered may hear nothing: some carriers cut early sound.
        if flag(data, "answer") != Some(false)
            && let Some(answer) = answer(turn, "answered")
        {
            return answer;
        }
        play(data, file)
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live(Some(text(&node.data, "id")).filter(|id| is_stored(id)))
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "media")
    }
}

/// Plays a sound as the settings of a step say, and remembers `played`.
pub(super) fn play(data: &Fields, file: String) -> Move {
    let keys: String = texts(data, "terminators").filter(|key| is_key(key)).collect();
    let keys = match keys.as_str() {
        "" if data.contains_key("terminators") => "none",
        "" => "any",
        keys => keys,
    };
    let application = match number(data, "loop_count").unwrap_or(1).clamp(1, LOOPS_MAX) {
        _ if flag(data, "endless_playback") == Some(true) => {
            Application::new("endless_playback", file)
        }
        1 => Application::new("playback", file),
        loops => Application::new("loop_playback", format!("+{loops} {file}")),
    };
    Move::run(application.with("playback_terminators", keys), "played")
}

/// Whether this is one key of a phone.
pub(super) fn is_key(key: &str) -> bool {
    key.len() == 1 && key.bytes().all(|byte| byte.is_ascii_digit() || b"*#".contains(&byte))
}
