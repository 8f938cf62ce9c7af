//! How long a recording is that is still on its switch.

use fipple_control::switch::scripts::Link;
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;

use super::script::{self, Read};
use super::{Sounds, wav};

/// How long a recording is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Length {
    /// In milliseconds.
    Ms(u64),
    /// There is no such file.
    Gone,
    /// The file has another format, or the switch cannot say it.
    Unknown,
}

impl Length {
    /// The command that reads the beginning of a file; none if the path cannot be part of one.
    pub(crate) fn question(path: &str) -> Option<Inert> {
        // The beginning is enough, and the slow way sends less of it.
        script::name_of(path).map(|name| script::read(&name, 0, true))
    }

    /// The command that removes a file in which nobody speaks: it becomes a copy that the switch
    /// deletes within days.
    pub(crate) fn removal(path: &str) -> Option<Inert> {
        let name = script::name_of(path)?;
        Some(script::take(&name, &script::copy_of("empty")))
    }

    /// Reads the answer.
    pub(crate) fn read(answer: &str) -> Self {
        match script::piece(answer) {
            Ok(Read::Piece(beginning, bytes)) => {
                wav::length_ms(&beginning, bytes).map_or(Self::Unknown, Self::Ms)
            }
            Ok(Read::Gone) => Self::Gone,
            Err(_) => Self::Unknown,
        }
    }
}

impl Sounds {
    /// Whether a file of this account is still where its switch has recorded it.
    pub async fn is_waiting_on(
        link: &dyn Link,
        account: &str,
        path: &str,
    ) -> Result<bool, Refusal> {
        let is_own = path.rsplit('/').nth(2) == Some(account);
        let Some(question) = Length::question(path).filter(|_| is_own) else { return Ok(false) };
        Ok(Length::read(&link.api(question).await?) != Length::Gone)
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    #[test]
    fn the_beginning_of_a_file_and_its_size_tell_its_length() {
        let wav = wav::pcm(8_000, std::iter::repeat_n(0, 12_000));
        let answer = |size: usize| format!("+OK {size} {}\n", STANDARD.encode(&wav[..100]));
        assert_eq!(Length::read(&answer(wav.len())), Length::Ms(1_500));
        assert_eq!(Length::read(&answer(0)), Length::Ms(0));
        assert_eq!(Length::read("-ERR gone\n"), Length::Gone);
        assert_eq!(Length::read("-ERR Cannot execute script\n"), Length::Unknown);
        assert_eq!(Length::read("+OK 5 aGVsbG8=\n"), Length::Unknown);
        assert_eq!(Length::question("/a/b c/d.wav"), None);
    }
}
