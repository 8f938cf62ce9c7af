//! `tts`: speaks a text.

use super::Module;
use super::answer::answer;
use super::collect_dtmf::{CollectDtmf, collect};
use super::play::play;
use crate::engine::{Move, Node, Turn, flag, text};
use crate::sound::question;
use crate::speech::{SPEECH_MAX, speech};

pub(super) struct Tts;

impl Module for Tts {
    fn name(&self) -> &'static str {
        "tts"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["endless_playback", "terminators", "text", "voice"]
    }

    /// The memory is `played` at the end, or `asked` if the text was the question of a
    /// `collect_dtmf`.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let collection = collection_after(turn);
        match turn.memory {
            "played" => return Move::next(),
            "asked" => {
                let after = collection.and_then(|collection| collection.child("_"));
                return after.map_or_else(|| Move::HangUp("NORMAL_CLEARING".into()), Move::Jump);
            }
            _ => {}
        }
        let Some(speech) = speech(turn, text(turn.data, "text"), text(turn.data, "voice")) else {
            return Move::next();
        };
        answer(turn, "answered").unwrap_or_else(|| match collection {
            Some(collection) => collect(&collection.data, &question(vec![speech])),
            None => play(turn.data, speech),
        })
    }

    fn problem(&self, node: &Node) -> Option<String> {
        match text(&node.data, "text").chars().count() {
            0 => Some("it says nothing: set `text`".to_owned()),
            1..=SPEECH_MAX => None,
            _ => Some(format!("it stops after {SPEECH_MAX} characters: split `text` into steps")),
        }
    }
}

/// The `collect_dtmf` that follows. As in Kazoo, it gets the key that interrupts the text.
fn collection_after<'a>(turn: &Turn<'a>) -> Option<&'a Node> {
    let next = turn.program.nodes.get(turn.node.child("_")? as usize)?;
    let is_plain = flag(turn.data, "endless_playback") != Some(true)
        && turn.data.get("terminators").and_then(|keys| keys.as_array()) != Some(&Vec::new());
    let collects =
        next.module == CollectDtmf.name() && flag(&next.data, "skip_module") != Some(true);
    (is_plain && collects).then_some(next)
}
