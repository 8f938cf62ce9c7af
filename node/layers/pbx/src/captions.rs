//! Names of audio that say what it is. The emulated switch of `fipple demo` has no audio, and gets
//! these in place of speech and downloads, so that it can write a transcript.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

/// The `tts_engine` of a switch that wants captions.
pub const CAPTIONS: &str = "fipple_captions";

const SPEECH: &str = "caption://speech/";
const URL: &str = "caption://url/";

/// What a caller would hear.
#[derive(Debug, PartialEq, Eq)]
pub enum Caption {
    /// This text.
    Speech(String),
    /// The audio at this URL.
    Url(String),
}

impl Caption {
    /// Whether a switch with this speaker wants captions. A router has no demo.
    pub(crate) fn is_wanted_by(speaker: &str) -> bool {
        cfg!(feature = "server") && speaker.starts_with(CAPTIONS)
    }

    /// It has no character that means something in a playlist or an application's argument.
    pub(crate) fn path(&self) -> String {
        match self {
            Self::Speech(text) => SPEECH.to_owned() + &URL_SAFE_NO_PAD.encode(text),
            Self::Url(url) => URL.to_owned() + &URL_SAFE_NO_PAD.encode(url),
        }
    }

    /// None for any other file.
    pub fn of_path(path: &str) -> Option<Self> {
        let after = |prefix| {
            String::from_utf8(URL_SAFE_NO_PAD.decode(path.strip_prefix(prefix)?).ok()?).ok()
        };
        after(SPEECH).map(Self::Speech).or_else(|| after(URL).map(Self::Url))
    }
}
