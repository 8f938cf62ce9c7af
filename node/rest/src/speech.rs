//! Previews of texts, and tests of speech services.

use serde::Serialize;

/// A rendered text.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SpeechPreview {
    /// A WAV file in Base64.
    pub audio: String,
    /// What has rendered it.
    #[cfg_attr(test, schemars(extend("enum" = ["service", "command", "espeak-ng"])))]
    pub engine: &'static str,
    /// Why the service has not rendered it.
    pub problem: Option<String>,
}

/// What was said in some audio.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SpeechTranscript {
    /// Empty if it has no words.
    pub text: String,
}

/// How many of an account's texts are rendered.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SpeechStatus {
    /// What this node tries first: `service`, `command` or `espeak-ng`.
    pub engine: Option<&'static str>,
    /// The account's fixed texts, with the prompts of its languages.
    pub texts: usize,
    /// How many of them have audio from that engine, or from a better one.
    pub rendered: usize,
    /// Why the next one is not rendered.
    pub problem: Option<String>,
    /// Whether the service gets the messages of mailboxes that do not say.
    pub transcribes: bool,
}

/// The outcome of a test of the speech and transcription services.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SpeechTestResult {
    /// The sentence that the service was given.
    pub text: String,
    /// How long it took, if it worked.
    pub speech_ms: Option<u64>,
    /// Why it did not work.
    pub speech_problem: Option<String>,
    /// What the transcription service understood.
    pub transcript: Option<String>,
    /// Whether it got silence, because no engine could say the sentence. Nodes of 0.3.0 leave it
    /// out.
    #[cfg_attr(test, schemars(skip_serializing_if = "std::ops::Not::not"))]
    pub was_silent: bool,
    /// Why there is no transcript.
    pub transcription_problem: Option<String>,
}

#[cfg(test)]
fipple_schemas::generate!(
    "speech",
    writes: [SpeechPreview, SpeechStatus, SpeechTestResult, SpeechTranscript]
);
