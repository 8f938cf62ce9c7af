//! Text to speech. The switch speaks a text as if it played a file.

use crate::engine::{Turn, Wanted};
use crate::text::is_plain;

/// The longest text, in characters: a minute of speech. The switch computes all of it at once.
pub const SPEECH_MAX: usize = 1_000;

/// What the switch has to play; none if there is nothing to say. Kazoo's voices are `female` and
/// `male`, often with a language after them.
pub(crate) fn speech(turn: &Turn<'_>, text: &str, voice: &str) -> Option<String> {
    let words = words(text)?;
    let own = turn.look(Wanted::Speaker).first().map(|(speaker, _)| speaker.as_str());
    let flite = if voice.starts_with("male") { "flite|rms" } else { "flite|slt" };
    let speaker = own.filter(|speaker| is_plain(speaker, "|:_.-")).unwrap_or(flite);
    Some(format!("tts://{speaker}|{words}"))
}

/// The text as one word of an argument, without the signs that mean something to the switch.
fn words(text: &str) -> Option<String> {
    let mut plain = String::new();
    for sign in text.chars().take(SPEECH_MAX) {
        match sign {
            '!' => plain.push('.'),
            '@' => plain.push_str(" at "),
            '\'' | '’' => {}
            _ if sign.is_alphanumeric() || ".,:;?+-*#%&/$€£".contains(sign) => plain.push(sign),
            _ => plain.push(' '),
        }
    }
    let words: Vec<_> = plain.split_whitespace().collect();
    (!words.is_empty()).then(|| words.join(r"\s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_cannot_name_a_variable_a_file_or_a_voice() {
        let text = "It's $5!\n${global_getvar()}|a \"b\" \\ x@@1";
        let expected = r"Its\s$5.\s$\sglobal\sgetvar\sa\sb\sx\sat\sat\s1";
        assert_eq!(words(text).as_deref(), Some(expected));
        assert_eq!(words(" {} "), None);
    }
}
