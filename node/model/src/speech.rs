//! Speech services, and the audio that they have rendered.

use serde_json::Value;

use crate::{Entries, view, words};

view! {
    /// An OpenAI-compatible speech service: the cluster's, or an account's own settings.
    pub struct SpeechService {
        /// Its base URL. An account without one uses the cluster's service.
        url: Option<&'a str> = "url";
        /// Its key, sealed.
        api_key: Option<&'a Value> = "api_key";
        /// What differs for a language, by its tag.
        languages: Entries<'a, Voices<'a>> = "languages";
        /// How long a caller waits for a sentence.
        timeout_ms: u64 = "timeout_ms" or 2_000;
        /// Whether it transcribes the messages of mailboxes that do not say.
        transcribes: Option<bool> = "transcribe";
        /// The model for that.
        transcription_model: &'a str = "transcription_model" or "whisper-1";
        /// How much one account may have each node render.
        characters_per_hour: u64 = "characters_per_hour" or 200_000;
    }

    /// How a service speaks: all languages, or one.
    pub struct Voices {
        /// The model.
        model: Option<&'a str> = "model";
        /// The usual voice.
        voice: Option<&'a str> = "voice";
        /// The voice for texts that ask for a male one.
        male_voice: Option<&'a str> = "male_voice";
    }

    /// A text that was rendered ahead of calls. [`crate::Audio`] finds its audio.
    pub struct Spoken {
        /// What kind of engine has rendered it.
        engine: Option<Engine> = "engine";
        /// A digest of that engine's settings.
        settings: &'a str = "settings";
    }
}

words! {
    /// What renders a text.
    pub enum Engine {
        Service = "service",
        /// The operator's `speech_command`.
        Command = "command",
        /// Nobody has chosen it, so any other voice is preferred.
        Espeak = "espeak-ng",
    }
}

impl<'a> SpeechService<'a> {
    /// Its settings for a language such as `de-at`, the most specific first.
    pub fn voices(self, language: &str) -> Vec<Voices<'a>> {
        let of = |tag: &str| {
            let mut all = self.languages();
            all.find(|(own, _)| own.replace('_', "-").eq_ignore_ascii_case(tag)).map(|it| it.1)
        };
        let general = language.split_once('-').and_then(|(general, _)| of(general));
        of(language).into_iter().chain(general).chain([Voices(self.0)]).collect()
    }
}
