//! fipple's own prompts, in the listener's language.
//!
//! Each is the account's recording, or else the switch's sound pack, the language's text as speech,
//! or English. The node decides between the pack and speech. The switch finds stock files in the
//! pack, and `fipple_prompts.lua` replaces those that it lacks.

use fipple_model::{Fields, Media, Party};

use crate::engine::{Account, Facts, Turn, Wanted, without_call};
use crate::language::{DEFAULT_LANGUAGE, Language, Sentence, language_tag};
use crate::sound::{content, has_recording};
use crate::speech::{Pace, SpeechRequest, Utterance, rendered};

/// Callers farther back in a queue hear `queue-far_back`, unless stock files say their position.
const POSITIONS_MAX: u64 = 20;

/// What scripts and modules of the switch play by themselves.
const PLAYED_BY_SWITCH: [&str; 6] =
    ["call-recorded", "conf-alone", "conf-kicked", "conf-locked", "conf-muted", "conf-unmuted"];

/// Finds prompts for one listener.
pub(crate) struct Prompter<'t, 'a> {
    turn: &'t Turn<'a>,
    language: String,
    pace: Pace,
}

/// A fixed prompt for the caller.
pub(crate) fn prompt(turn: &Turn<'_>, name: &str) -> Vec<String> {
    sentence(turn, Sentence::Prompt(name))
}

/// Any sentence for the caller.
pub(crate) fn sentence(turn: &Turn<'_>, sentence: Sentence<'_>) -> Vec<String> {
    Prompter::for_caller(turn).files(sentence)
}

/// A number digit by digit. Each digit is a fixed prompt, so this needs no engine during the call.
pub(crate) fn digits(turn: &Turn<'_>, number: &str) -> Vec<String> {
    let prompter = Prompter::for_caller(turn);
    let digits = number.matches(|it: char| it.is_ascii_digit());
    digits.flat_map(|digit| prompter.files(Sentence::Characters(digit))).collect()
}

/// What an engine is to say in a language, if stock files do not do as well.
pub(crate) fn utterance(sentence: Sentence<'_>, tag: &str) -> Option<Utterance> {
    let language = Language::of(tag)?;
    let text = match sentence {
        _ if !language.is_english() => language.text(sentence),
        Sentence::Prompt(name) => language.text(Sentence::Prompt(&format!("{name}.engine"))),
        Sentence::Name(name, _) => name.to_owned(),
        _ => return None,
    };
    Utterance::new(&text, "", Some(tag), None)
}

/// A short prompt with which to try an engine; none if the language needs none, or is unknown.
pub fn sample_utterance(tag: &str) -> Option<Utterance> {
    utterance(Sentence::Prompt("vm-goodbye"), tag)
}

impl<'t, 'a> Prompter<'t, 'a> {
    pub(crate) fn for_caller(turn: &'t Turn<'a>) -> Self {
        Self { pace: Pace::Whole, ..Self::without_delay(turn, turn.calling_party()) }
    }

    /// For what is named before phones ring. It uses only speech that was rendered before the call.
    pub(crate) fn without_delay(turn: &'t Turn<'a>, listener: Party<'_>) -> Self {
        let language = listener.language().and_then(language_tag);
        let language = language.unwrap_or_else(|| DEFAULT_LANGUAGE.to_owned());
        Self { turn, language, pace: Pace::Stored }
    }

    pub(crate) fn files(&self, sentence: Sentence<'_>) -> Vec<String> {
        let stock = Language::english().phrase(sentence, &|name| self.recording(name));
        if stock.has_recording { stock.files } else { self.spoken(sentence, stock.files) }
    }

    /// The same without the account's recordings.
    pub(crate) fn built_in(&self, name: &str) -> Vec<String> {
        let sentence = Sentence::Prompt(name);
        self.spoken(sentence, Language::english().phrase(sentence, &|_| None).files)
    }

    fn spoken(&self, sentence: Sentence<'_>, stock: Vec<String>) -> Vec<String> {
        let Some(utterance) = utterance(sentence, &self.language) else { return stock };
        let is_english = Language::or_english(Some(&self.language)).is_english();
        // A pack has the English order of words, so it is only as good for what has no values.
        let (files, pace) = match sentence {
            Sentence::Prompt(_) if is_english => (Vec::new(), Pace::Stored),
            Sentence::Prompt(_) => (stock.clone(), self.pace),
            Sentence::Characters(one) if one.len() == 1 => (stock.clone(), self.pace),
            _ => (Vec::new(), self.pace),
        };
        let request = SpeechRequest { utterance, stock_files: Some(files), pace };
        rendered(self.turn, request).map_or(stock, |speech| speech.files)
    }

    /// The account's media for a prompt: in the listener's language, or else in none or in any.
    fn recording(&self, name: &str) -> Option<String> {
        let distance = |media: &&Fields| match Media(media).language().and_then(language_tag) {
            Some(tag) if tag == self.language => 0,
            Some(tag) if tag.split('-').next() == self.language.split('-').next() => 1,
            None => 2,
            Some(_) => 3,
        };
        let all = self.turn.look(Wanted::Prompt(name.to_owned())).iter().map(|(_, media)| media);
        let usable = all.filter(|media| has_recording(self.turn, media) || Media(media).is_typed());
        content(self.turn, usable.min_by_key(distance)?, self.pace)
    }
}

/// What the switch plays without a node, by name. A queue's positions are named by their numbers,
/// and a parking slot's digits like `digit-7`.
fn switch_sentences(has_queues: bool) -> Vec<(String, Sentence<'static>)> {
    let named = |name: &'static str| (name.to_owned(), Sentence::Prompt(name));
    let mut all = Vec::from_iter(PLAYED_BY_SWITCH.map(named));
    if has_queues {
        let position = |it: u64| (it.to_string(), Sentence::Position(it));
        all.extend((1..=POSITIONS_MAX).map(position).chain([named("queue-far_back")]));
        all.extend(["breakout-offer", "breakout-registered", "breakout-calling"].map(named));
    }
    let digit = |it: &'static str| (format!("digit-{it}"), Sentence::Characters(it));
    all.extend("0123456789".split_inclusive(|_| true).map(digit));
    all
}

/// Their texts in an account's language. A switch cannot fetch them during a call, so they are
/// rendered and copied before other prompts.
pub fn switch_texts(language: Option<&str>, has_queues: bool) -> Vec<Utterance> {
    let tag = language.and_then(language_tag).unwrap_or_default();
    let all = switch_sentences(has_queues).into_iter();
    all.filter_map(|(_, sentence)| utterance(sentence, &tag)).collect()
}

/// Their names and files, in the account's language.
///
/// # Errors
/// What to add to [`Facts::live`] before asking again.
pub fn switch_prompts(
    account: &Account,
    has_queues: bool,
    facts: &Facts,
) -> Result<Vec<(String, Vec<String>)>, Vec<Wanted>> {
    without_call(account, facts, |turn| {
        let prompter = Prompter::without_delay(turn, turn.party(None));
        let all = switch_sentences(has_queues).into_iter();
        all.map(|(name, sentence)| (name, prompter.files(sentence))).collect()
    })
}
