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
        /// The base URL of another service for that. Without one, `url` does both.
        transcription_url: Option<&'a str> = "transcription_service.url";
        /// That service's key, sealed.
        transcription_key: Option<&'a Value> = "transcription_service.api_key";
        /// The model for that, if one is chosen.
        transcription_model: Option<&'a str> = "transcription_model";
        /// How much a top-level account and its sub-accounts may have each node render.
        characters_per_hour: u64 = "characters_per_hour" or 200_000;
        /// How much they may have each node transcribe.
        transcription_minutes_per_hour: u64 = "transcription_minutes_per_hour" or 600;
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

/// Whether a URL names OpenAI's own API, or one of its regional hosts.
pub fn is_openai(url: &str) -> bool {
    let authority = url.split(['/', '?']).nth(2).unwrap_or_default();
    let server = authority.rsplit('@').next().unwrap_or_default();
    let host = server.split(':').next().unwrap_or_default().to_ascii_lowercase();
    let host = host.trim_end_matches('.');
    host == "api.openai.com" || host.ends_with(".api.openai.com")
}

impl<'a> SpeechService<'a> {
    /// The URL that gets voicemail, and the key that belongs to it.
    pub fn transcriber(self) -> Option<(&'a str, Option<&'a Value>)> {
        let separate = self.transcription_url().map(|url| (url, self.transcription_key()));
        separate.or(self.url().map(|url| (url, self.api_key())))
    }

    /// The model that transcribes at this URL. OpenAI shuts `whisper-1` down on February 26, 2027,
    /// while compatible servers still go by that name.
    pub fn transcription_model_at(self, url: &str) -> &'a str {
        let default = if is_openai(url) { "gpt-transcribe" } else { "whisper-1" };
        self.transcription_model().unwrap_or(default)
    }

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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_default_transcription_model_depends_on_the_host() {
        let model = |url| SpeechService::default().transcription_model_at(url);
        for url in ["https://api.openai.com", "https://EU.api.openai.com.:443/v1?a=b"] {
            assert_eq!(model(url), "gpt-transcribe", "{url}");
        }
        for url in [
            "http://127.0.0.1:8880/v1",
            "https://api.openai.com.example/v1",
            "https://proxy.example/api.openai.com",
            "https://api.openai.com:x@proxy.example",
        ] {
            assert_eq!(model(url), "whisper-1", "{url}");
        }
        let chosen = json!({ "transcription_model": "own" });
        let model = SpeechService::of(&chosen).transcription_model_at("https://api.openai.com");
        assert_eq!(model, "own");
    }
}
