//! Lets a caller answer `collect_dtmf` in words. `fipple_speech.lua` records them, and the
//! account's transcription service reads them.

use fipple_model::{Fields, view, words};

use crate::application::results;
use crate::engine::{Ability, SpokenInput, Turn, Wanted};
use crate::schema::{Field, Preset, Unit, advice, integer, text, text_of, word};

/// The channel variable that makes a `read` listen too: `also|only PAUSE`.
const LISTENS: &str = "fipple_speech";

/// The one in which the script names its recording, if the caller has spoken.
const HEARD: &str = "fipple_heard";

/// The silence that ends speech, in seconds. The switch counts whole ones.
const PAUSE_S: u64 = 1;
const PAUSE_MAX_S: u64 = 60;

/// A minute of speech has about 900 characters. The text has to fit into a step.
const TEXT_MAX_BYTES: usize = 2_000;

/// Whisper reads about this much of a prompt.
const HINTS_MAX: usize = 800;

pub(super) const SPEECH: Field = word(
    "speech",
    "Speech",
    "Whether the caller can speak. The next pivot gets the text",
    &Speech::WORDS,
)
.labeled(&["Speech or digits", "Speech only"]);
pub(super) const PAUSE: Field =
    integer("speech_timeout", "Pause", "How much silence ends the speech", 1, PAUSE_MAX_S as i64)
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(PAUSE_S as i64));
pub(super) const LANGUAGE: Field =
    text("language", "Language", "The caller's language, such as de-de. By default any")
        .advised(advice::language);
pub(super) const HINTS: Field =
    text_of("hints", "Likely words", "Names and terms that the caller may say", 1, HINTS_MAX);

words! {
    pub(super) enum Speech {
        Also = "also",
        Only = "only",
    }
}

view! {
    pub(super) struct Settings {
        speech: Option<Speech> = "speech";
        pause_seconds: u64 = "speech_timeout" or PAUSE_S;
        language: &'a str = "language";
        hints: &'a str = "hints";
    }
}

/// A question takes only speech, and nothing can transcribe that.
pub(super) struct CannotListen;

/// The channel variables for a question with these settings.
pub(super) fn variables(
    turn: &Turn<'_>,
    data: &Fields,
) -> Result<Vec<(String, String)>, CannotListen> {
    let settings = Settings(data);
    let Some(speech) = settings.speech() else { return Ok(Vec::new()) };
    let mut variables = vec![(HEARD.to_owned(), String::new())];
    if turn.is_able(Ability::SpeechInput) {
        let pause_seconds = settings.pause_seconds().clamp(1, PAUSE_MAX_S);
        variables.push((LISTENS.to_owned(), format!("{} {pause_seconds}", speech.word())));
    } else if speech == Speech::Only {
        return Err(CannotListen);
    }
    Ok(variables)
}

/// Whether the caller has answered in words. If so, the next pivot reports them.
pub(super) fn has_spoken(turn: &Turn<'_>, data: &Fields) -> bool {
    let settings = Settings(data);
    let file = turn.facts.variable(HEARD);
    if settings.speech().is_none() || file.is_empty() {
        return false;
    }
    let input = SpokenInput {
        file: file.to_owned(),
        language: settings.language().to_owned(),
        hints: settings.hints().chars().take(HINTS_MAX).collect(),
    };
    let Some((text, _)) = turn.look(Wanted::Transcript(input)).first() else { return false };
    // Whisper breaks lines, and a channel variable has none.
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let fitting = text.char_indices().take_while(|(offset, _)| *offset < TEXT_MAX_BYTES);
    turn.report(results::SPEECH, fitting.map(|(_, letter)| letter).collect());
    true
}
