//! `tts`: speaks a text.

use fipple_model::view;

use super::Module;
use super::answer::answer;
use super::collect_dtmf::{CollectDtmf, collect};
use super::play::{self, ENDLESS, LOOPS, TERMINATORS, play};
use crate::engine::{Last, Move, Node, Turn};
use crate::schema::{Category, Preset, StepType, THEN, ignored, text, text_of};
use crate::sound::question;
use crate::speech::{SPEECH_MAX, speech};

static TTS_STEP: StepType = StepType {
    name: "tts",
    label: "Text to speech",
    about: "Speaks a text until it ends or a digit is pressed",
    category: Category::Talk,
    settings: &[
        text_of("text", "Text", "What to say", 1, SPEECH_MAX).required(),
        text("voice", "Voice", "`female` or `male`")
            .suggests(&["female", "male"])
            .labeled(&["Female", "Male"])
            .assumes(Preset::Word("female")),
        LOOPS,
        ENDLESS,
        TERMINATORS,
        ignored("engine"),
        ignored("language"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        text: &'a str = "text";
        voice: &'a str = "voice";
    }
}

pub(super) struct Tts;

impl Module for Tts {
    fn declaration(&self) -> &'static StepType {
        &TTS_STEP
    }

    /// The last state is `Played`, or `Asked` if the text was the question of a
    /// `collect_dtmf`.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let collection = collection_after(turn);
        match turn.state() {
            Some(Last::Played) => return Move::next(),
            Some(Last::Asked) => {
                let after = collection.and_then(|collection| collection.child("_"));
                return after.map_or_else(|| Move::HangUp("NORMAL_CLEARING".into()), Move::Jump);
            }
            _ => {}
        }
        let Some(speech) = speech(turn, Settings(turn.data).text(), Settings(turn.data).voice())
        else {
            return Move::next();
        };
        answer(turn, Last::Answered).unwrap_or_else(|| match collection {
            Some(collection) => collect(&collection.data, &question(vec![speech])),
            None => play(turn.data, speech),
        })
    }
}

/// The `collect_dtmf` that follows. As in Kazoo, it gets the key that interrupts the text. The
/// engine does that for all prompts, but this pair has a stored state of its own.
fn collection_after<'a>(turn: &Turn<'a>) -> Option<&'a Node> {
    let next = turn.program.nodes.get(turn.node.child("_")? as usize)?;
    let playing = play::Settings(turn.data);
    let is_plain =
        !playing.is_endless() && playing.terminators().is_none_or(|keys| !keys.is_blank());
    let collects = next.module == CollectDtmf.name() && !next.settings().is_skipped();
    (is_plain && collects).then_some(next)
}
