//! Prompts, greetings and music.

use crate::{view, words};

/// Whether this names a media document, rather than a file, a tone or a stream.
pub fn is_media_id(id: &str) -> bool {
    !id.is_empty() && !id.contains(['/', ':'])
}

view! {
    /// A prompt, a greeting or music.
    pub struct Media {
        /// Where its audio comes from.
        source: MediaSource = "media_source" or MediaSource::Upload;
        /// Its language.
        language: Option<&'a str> = "language";
        /// The built-in prompt that it replaces.
        prompt_id: Option<&'a str> = "prompt_id";
        /// The text to speak.
        text: &'a str = "tts.text";
        /// The voice, such as `female/en-US`.
        voice: &'a str = "tts.voice";
    }
}

impl Media<'_> {
    /// Whether callers are to hear its text. A recording that was made afterward overrides that.
    pub fn is_typed(self) -> bool {
        let audio = Audio(self.0);
        self.source() == MediaSource::Tts
            && audio.path().is_empty()
            && audio.hash().is_none_or(|hash| audio.replaceable() == Some(hash))
    }
}

words! {
    /// Where a media document's audio comes from.
    pub enum MediaSource {
        Upload = "upload",
        Recording = "recording",
        Tts = "tts",
    }
}

view! {
    /// Where the audio of a media document, a voicemail message or a recording is.
    pub struct Audio {
        /// The switch that recorded it.
        switch: Option<&'a str> = "switch";
        /// The file on that switch.
        path: &'a str = "path";
        /// Its SHA-256, once the nodes have it.
        hash: Option<&'a str> = "sound.hash";
        /// The size of the stored file; 0 until a node has it.
        bytes: u64 = "sound.bytes";
        /// The SHA-256 of audio that a rendering of the document's text may replace.
        replaceable: Option<&'a str> = "sound.spoken";
        /// The switch that holds the file until enough nodes have a copy.
        uncollected_on: Option<&'a str> = "uncollected";
    }
}
