//! `tts`: speaks a text. One that is not rendered yet plays in parts, so that the caller waits only
//! for its first sentence.

use fipple_model::{Fields, view};

use super::Module;
use super::answer::answer;
use super::collect_dtmf::{CollectDtmf, branch, collect};
use super::play::{self, ENDLESS, LOOPS, OR_FAILED, TERMINATORS, fail, play, playback};
use crate::engine::{
    Application, Interruption, Last, Move, Node, Stored, Turn, after_prompts, states,
};
use crate::schema::{Category, Preset, StepType, advice, ignored, text, text_of};
use crate::sound::{playlist, question};
use crate::speech::{Pace, SPEECH_MAX, Speech, Utterance, speech};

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
        text(
            "language",
            "Language",
            "The text's language, such as de-de. By default the account's",
        )
        .advised(advice::language),
        LOOPS,
        ENDLESS,
        TERMINATORS,
        ignored("engine"),
    ],
    branches: OR_FAILED,
    keys: None,
};

view! {
    pub(super) struct Settings {
        text: &'a str = "text";
        voice: &'a str = "voice";
        language: Option<&'a str> = "language";
    }
}

states! {
    /// Its other states are [`Last`]: `Played`, or `Asked` if the text was the question of a
    /// `collect_dtmf`.
    enum State {
        /// The text has played up to this byte.
        Partly(offset: usize) = "from ",
    }
}

pub(super) struct Tts;

impl Module for Tts {
    fn declaration(&self) -> &'static StepType {
        &TTS_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let collection = collection_after(turn);
        match turn.state() {
            Some(Last::Played) => return Move::next(),
            Some(Last::Asked) => {
                let after = collection.and_then(|it| it.child(branch(turn, &it.data)));
                return after.map_or_else(|| Move::HangUp("NORMAL_CLEARING".into()), Move::Jump);
            }
            _ => {}
        }
        let offset = turn.state().map_or(0, |State::Partly(offset)| offset);
        if let Some(skipped) = skip(turn, offset) {
            return skipped;
        }
        let usual = turn.program.account.view().settings().language();
        let Some(mut utterance) = of_settings(turn.data, usual) else { return Move::next() };
        let Some(rest) = utterance.text.get(offset..) else { return Move::next() };
        utterance.text = rest.to_owned();
        let pace = if play::Settings(turn.data).repeats() { Pace::Whole } else { Pace::Start };
        let Some(Speech { files, rest }) = speech(turn, &utterance, pace) else {
            return fail(turn);
        };
        answer(turn, Last::Answered).unwrap_or_else(|| match (rest, collection) {
            (Some(rest), _) => {
                let part = playback(turn.data, playlist(&files));
                Move::run(marked(part, offset), State::Partly(offset + rest))
            }
            (None, Some(collection)) => collect(turn, &collection.data, &question(files)),
            (None, None) if offset > 0 => {
                Move::run(marked(playback(turn.data, playlist(&files)), offset), Last::Played)
            }
            (None, None) => play(turn.data, playlist(&files)),
        })
    }
}

/// A digit between two parts stops the text like one during a part: see `fipple_step.lua`.
fn marked(part: Application, offset: usize) -> Application {
    match offset {
        0 => part.with("playback_terminator_used", ""),
        _ => part.with("fipple_continued", "true"),
    }
}

/// Where a caller goes who has already pressed a digit. Rendering would delay their next ones.
fn skip(turn: &Turn<'_>, offset: usize) -> Option<Move> {
    let after = || after_prompts(turn.program, turn.node);
    match turn.facts.interruption {
        Interruption::None => None,
        Interruption::Answering if offset == 0 => {
            after().filter(|(_, collects)| *collects).map(|(node, _)| Move::Jump(node))
        }
        Interruption::Answering => Some(after().map_or_else(Move::next, |it| Move::Jump(it.0))),
        Interruption::Stopped => (offset > 0).then(Move::next),
    }
}

/// Whether a step has stored that the rest of its text is still to come.
pub(crate) fn is_partly_spoken(node: &Node, memory: &str) -> bool {
    node.module == TTS_STEP.name && State::parse(memory).is_some()
}

/// A step's text, in an account with the `usual` language.
pub(super) fn of_settings(data: &Fields, usual: Option<&str>) -> Option<Utterance> {
    let settings = Settings(data);
    Utterance::new(settings.text(), settings.voice(), settings.language(), usual)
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
