//! Text to speech. The node renders a text to a file on the call's switch. If it cannot, the
//! switch's own engine may speak it.

use fipple_model::{Media, view};

use crate::engine::{Turn, Wanted};
use crate::language::{DEFAULT_LANGUAGE, language_tag};
use crate::text::is_plain;

/// The longest text, in characters: a minute of speech.
pub const SPEECH_MAX: usize = 1_000;

/// The answer to [`Wanted::Speaker`] on a switch that only has mod_flite.
pub const FLITE: &str = "flite";

/// A shorter sentence is rendered with the next one, which could not be ready by its end.
const SENTENCE_MIN_BYTES: usize = 20;

/// A longer one is split at a comma, so that the caller does not wait for all of it.
const SENTENCE_MAX_BYTES: usize = 160;

/// A text, and how it is to sound.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Utterance {
    /// Its words, on one line.
    pub text: String,
    /// A tag such as `de-at`.
    pub language: String,
    /// Whether it asks for a male voice.
    pub is_male: bool,
}

/// See [`Wanted::Speech`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpeechRequest {
    /// What to say.
    pub utterance: Utterance,
    /// None for an account's own text. One of fipple's prompts has the stock files in whose place
    /// it plays, unless the switch has them in that language.
    pub stock_files: Option<Vec<String>>,
    /// What the caller waits for.
    pub pace: Pace,
}

/// What a caller waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pace {
    /// All of the text.
    Whole,
    /// Its first sentence. Give the next ones too if they are ready, and begin the others.
    Start,
    /// Nothing: begin as for `Start`. If the first sentence is not ready, give an empty ID.
    Ahead,
    /// Nothing: give only what was rendered before the call.
    Stored,
}

view! {
    /// A file in the answer to [`Wanted::Speech`].
    struct Part {
        /// The byte of the text at which it ends, unless it says all the rest.
        end: Option<u64> = "end";
    }
}

impl Utterance {
    /// None if there is nothing to say. Kazoo's voices are `female` and `male`, often with a
    /// language after a slash. `language` overrides that, and both override `usual`.
    pub fn new(
        text: &str,
        voice: &str,
        language: Option<&str>,
        usual: Option<&str>,
    ) -> Option<Self> {
        let text: String = text.chars().take(SPEECH_MAX).collect();
        let words = text.split(|it: char| it.is_whitespace() || it.is_control());
        let text = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
        let tags = [language, voice.split_once('/').map(|(_, tag)| tag), usual];
        let language = tags.into_iter().flatten().find_map(language_tag);
        let language = language.unwrap_or_else(|| DEFAULT_LANGUAGE.to_owned());
        let is_male = voice.starts_with("male");
        text.contains(char::is_alphanumeric).then_some(Self { text, language, is_male })
    }

    /// The text of a typed greeting, in an account with the `usual` language.
    pub fn of_media(media: Media<'_>, usual: Option<&str>) -> Option<Self> {
        Self::new(media.text(), media.voice(), media.language(), usual).filter(|_| media.is_typed())
    }

    /// Its sentences, each with the byte at which it ends.
    pub fn sentences(&self) -> Vec<(Self, usize)> {
        let (mut all, mut start, mut end) = (Vec::new(), 0, 0);
        for word in self.text.split_inclusive(' ') {
            end += word.len();
            let (length, word) = (end - start, word.trim_end());
            let is_end = length >= SENTENCE_MIN_BYTES && ends_sentence(word)
                || length >= SENTENCE_MAX_BYTES && word.ends_with([',', ';', ':'])
                || length >= 2 * SENTENCE_MAX_BYTES;
            // An engine has no audio for punctuation alone.
            let rest = &self.text[end..];
            if rest.is_empty() || is_end && rest.contains(char::is_alphanumeric) {
                let text = self.text[start..end].trim_end().to_owned();
                all.push((Self { text, language: self.language.clone(), ..*self }, end));
                start = end;
            }
        }
        all
    }
}

/// A period after a short word may mark an abbreviation or an ordinal: "Mrs.", "z.B.", "3.".
fn ends_sentence(word: &str) -> bool {
    let is_whole = |word: &str| word.chars().rev().take_while(|it| *it != '.').count() > 3;
    word.ends_with(['!', '?', '\u{3002}']) || word.strip_suffix('.').is_some_and(is_whole)
}

/// Audio for a text, or for its beginning.
pub(crate) struct Speech {
    pub(crate) files: Vec<String>,
    /// The byte at which the rest begins, if there is any.
    pub(crate) rest: Option<usize>,
}

/// What the node renders; none if it cannot.
pub(crate) fn rendered(turn: &Turn<'_>, request: SpeechRequest) -> Option<Speech> {
    let parts = turn.look(Wanted::Speech(request));
    let rest = Part(&parts.last()?.1).end().map(|end| end as usize);
    Some(Speech { files: parts.iter().map(|(file, _)| file.clone()).collect(), rest })
}

/// An account's own text; none if nothing can speak it.
pub(crate) fn speech(turn: &Turn<'_>, utterance: &Utterance, pace: Pace) -> Option<Speech> {
    let request = SpeechRequest { utterance: utterance.clone(), stock_files: None, pace };
    let is_asked = turn.facts.live.contains_key(&Wanted::Speech(request.clone()));
    rendered(turn, request).or_else(|| {
        // Such a text goes into a dial string, which its punctuation would end.
        let file = (is_asked && pace != Pace::Stored).then(|| by_switch(turn, utterance))??;
        Some(Speech { files: vec![file], rest: None })
    })
}

/// The switch speaks a text as if it played a file.
fn by_switch(turn: &Turn<'_>, utterance: &Utterance) -> Option<String> {
    let speaker = match turn.look(Wanted::Speaker).first()?.0.as_str() {
        own if own != FLITE && is_plain(own, "|:_.-") => own,
        _ if utterance.is_male => "flite|rms",
        _ => "flite|slt",
    };
    Some(format!("tts://{speaker}|{}", words(&utterance.text)))
}

/// The text as one word of an argument, without the signs that mean something to the switch.
fn words(text: &str) -> String {
    let mut plain = String::new();
    for sign in text.chars() {
        match sign {
            '!' => plain.push('.'),
            '@' => plain.push_str(" at "),
            '\'' | '’' => {}
            _ if sign.is_alphanumeric() || ".,:;?+-*#%&/$€£".contains(sign) => plain.push(sign),
            _ => plain.push(' '),
        }
    }
    Vec::from_iter(plain.split_whitespace()).join(r"\s")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn sentences(text: &str) -> Vec<String> {
        let utterance = Utterance::new(text, "", None, None).unwrap();
        utterance.sentences().into_iter().map(|(one, _)| one.text).collect()
    }

    #[test]
    fn a_text_cannot_name_a_variable_a_file_or_a_voice() {
        let text = "It's $5!\n${global_getvar()}|a \"b\" \\ x@@1";
        assert_eq!(words(text), r"Its\s$5.\s$\sglobal\sgetvar\sa\sb\sx\sat\sat\s1");
        assert_eq!(Utterance::new(" {} ", "", None, None), None);
    }

    #[test]
    fn a_text_is_split_where_its_sentences_end() {
        let text =
            "Hello! We'll see you on the 3. Mai, Mrs. Lee.\nYour order is 4711. Goodbye. ...";
        let first = "Hello! We'll see you on the 3. Mai, Mrs. Lee. Your order is 4711.";
        assert_eq!(sentences(text), [first, "Goodbye. ..."]);
        assert_eq!(sentences(&"and so on, ".repeat(40)).len(), 3);
    }

    #[test]
    fn the_most_specific_language_counts() {
        let language =
            |voice, own| Utterance::new("a", voice, own, Some("fr_CA")).unwrap().language;
        assert_eq!(language("male/en-GB", Some("de")), "de");
        assert_eq!(language("male/en-GB", Some("inherit")), "en-gb");
        assert_eq!(language("female", None), "fr-ca");
    }

    proptest! {
        #[test]
        fn the_sentences_have_every_word(text in "a[a-cü .,!\n]{0,600}") {
            let whole = Utterance::new(&text, "", None, None).unwrap().text;
            prop_assert_eq!(sentences(&text).join(" "), whole);
        }
    }
}
