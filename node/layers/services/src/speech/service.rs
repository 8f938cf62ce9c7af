//! An account's speech and transcription services, and the requests of OpenAI's API that they get.

use fipple_base::address::without_credentials;
use fipple_base::external::Problem;
use fipple_base::hex::to_hex;
use fipple_base::http_client::Body;
use fipple_base::outages::{self, Kind};
use fipple_base::{Error, message};
use fipple_callflow::Utterance;
use fipple_model::{Fields, Limits, SpeechService, Voices, view};
use fipple_pbx::media::wav;
use fipple_store::documents::{CLUSTER_DATABASE, SPEECH_SERVICE, database_of};
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_LANGUAGE, CONTENT_TYPE};
use hyper::{Method, StatusCode};
use ring::digest::{SHA256, digest};
use serde::Deserialize;
use serde_json::{Value, json};

use super::allowance::{Allowance, Quota, Resource};
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::request::{head, target};
use crate::runtime::web_client::{ServerResponse, WebClient};

const SPEECH: &str = "/audio/speech";
const TRANSCRIPTIONS: &str = "/audio/transcriptions";

/// Two minutes at 48 kHz: twice the longest text.
pub(super) const SPEECH_MAX_BYTES: usize = 12 << 20;

/// An hour of speech, with the timestamps that some services add.
const TRANSCRIPT_MAX_BYTES: usize = 1 << 20;

/// How much of a service's own explanation is passed on, in characters.
const EXPLANATION_MAX: usize = 200;

/// The account that has named a service, unless the operator has, and its URL.
pub(super) type ServiceId = (Option<String>, String);

#[derive(Deserialize)]
struct Transcript {
    text: String,
}

view! {
    /// Why a service refuses a request.
    struct Reply {
        error: Option<&'a str> = "error.message";
        /// Where servers that are built with FastAPI put it.
        detail: Option<&'a str> = "detail";
    }
}

/// What a service transcribes.
#[derive(Clone, Copy, Default)]
pub(super) struct Speech<'a> {
    /// A WAV file.
    pub(super) audio: &'a [u8],
    /// Empty unless it is certain: Whisper would translate any other into it.
    pub(super) language: &'a str,
    /// Words that it is likely to have.
    pub(super) hints: &'a str,
}

impl<'a> Speech<'a> {
    pub(super) fn of(audio: &'a [u8]) -> Self {
        Self { audio, ..Self::default() }
    }
}

/// Why a recording has no transcript.
pub(super) struct NoTranscript {
    pub(super) problem: Problem,
    /// Whether the service was not asked, because the account has used up its allowance.
    pub(super) is_over_allowance: bool,
}

impl From<Problem> for NoTranscript {
    fn from(problem: Problem) -> Self {
        Self { problem, is_over_allowance: false }
    }
}

/// Finds one service's URL and sealed key in a document.
type Locator = fn(SpeechService<'_>) -> Option<(&str, Option<&Value>)>;

/// The service that an account's texts go to, or the one for its messages.
#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    pub(super) id: ServiceId,
    /// Sealed. It goes to no other URL.
    key: Option<Value>,
    /// The document that names it.
    settings: Fields,
    /// The account's own, if it uses the operator's service.
    preferences: Fields,
}

impl Service {
    pub(super) async fn for_speech(outbox: &Outbox, account: &str) -> Result<Option<Self>, Error> {
        Self::find(outbox, account, |settings| Some((settings.url()?, settings.api_key()))).await
    }

    pub(super) async fn for_transcription(
        outbox: &Outbox,
        account: &str,
    ) -> Result<Option<Self>, Error> {
        Self::find(outbox, account, |settings| settings.transcriber()).await
    }

    /// The account's own service, or else the cluster's. Without an account, the cluster's.
    async fn find(outbox: &Outbox, account: &str, locate: Locator) -> Result<Option<Self>, Error> {
        let own = match account {
            "" => None,
            _ => outbox.fields(&database_of(account), SPEECH_SERVICE).await?,
        };
        let (owner, settings, preferences) = match own.unwrap_or_default() {
            own if locate(SpeechService(&own)).is_some() => (Some(account), own, Fields::new()),
            own => {
                let settings = outbox.fields(CLUSTER_DATABASE, SPEECH_SERVICE).await?;
                (None, settings.unwrap_or_default(), own)
            }
        };
        let Some((url, key)) = locate(SpeechService(&settings)) else { return Ok(None) };
        let id = (owner.map(Into::into), url.into());
        Ok(Some(Self { id, key: key.cloned(), settings, preferences }))
    }

    /// One that a mailbox names. It gets no key.
    pub(super) fn at(account: &str, url: &str) -> Self {
        Self { id: (Some(account.to_owned()), url.to_owned()), ..Self::default() }
    }

    pub(super) fn is_operators(&self) -> bool {
        self.id.0.is_none()
    }

    pub(super) fn settings(&self) -> SpeechService<'_> {
        SpeechService(&self.settings)
    }

    /// Whether it gets the messages of mailboxes that do not say.
    pub(super) fn transcribes(&self) -> bool {
        let chosen = SpeechService(&self.preferences).transcribes();
        chosen.or(self.settings().transcribes()).unwrap_or(false)
    }

    /// What notices call it. It can fail for one language alone.
    pub(super) fn outage(&self, kind: Kind, language: Option<&str>) -> outages::Service {
        let (owner, url) = &self.id;
        let language = language.map(|tag| format!(" ({tag})")).unwrap_or_default();
        kind.of(owner.as_deref().unwrap_or_default(), &(without_credentials(url) + &language))
    }

    /// The model and the voice for a text.
    fn voice(&self, Utterance { language, is_male, .. }: &Utterance) -> (&str, &str) {
        let own = self.settings().voices(language);
        let model = own.iter().find_map(|it| it.model()).unwrap_or("tts-1");
        let all = [SpeechService(&self.preferences).voices(language), own].concat();
        let voice = all
            .into_iter()
            .find_map(|it: Voices<'_>| it.male_voice().filter(|_| *is_male).or(it.voice()));
        (model, voice.unwrap_or(if *is_male { "onyx" } else { "alloy" }))
    }

    /// Changes whenever the text would sound different.
    pub(super) fn fingerprint(&self, utterance: &Utterance) -> String {
        let all = json!([self.id.1, self.voice(utterance)]).to_string();
        to_hex(&digest(&SHA256, all.as_bytes()).as_ref()[..8])
    }

    /// Renders a text. The caller limits the time.
    pub(super) async fn speak(
        &self,
        web: &WebClient,
        utterance: &Utterance,
    ) -> Result<Bytes, Problem> {
        let (model, voice) = self.voice(utterance);
        let body = json!({
            "model": model, "voice": voice, "input": utterance.text, "response_format": "wav",
        });
        // The API has no field for it, and strict services refuse unknown ones.
        let headers = [(CONTENT_TYPE, "application/json"), (CONTENT_LANGUAGE, &utterance.language)];
        self.post(web, SPEECH, &headers, body.to_string().into(), SPEECH_MAX_BYTES).await
    }

    /// Transcribes an account's WAV file. At the operator's service, that counts against the
    /// account's allowance. The caller limits the time.
    pub(super) async fn transcribe_within(
        &self,
        allowance: &Allowance,
        web: &WebClient,
        account: &str,
        speech: Speech<'_>,
    ) -> Result<String, NoTranscript> {
        if !self.is_operators() {
            return Ok(self.transcribe(web, speech).await?);
        }
        let default = self.settings().transcription_minutes_per_hour();
        let own = |limits: Limits<'_>| limits.transcription_minutes_per_hour();
        let quotas = Quota::of_tree(web.outbox(), account, default, own).await;
        let mut quotas = quotas.map_err(Problem::from)?;
        for quota in &mut quotas {
            quota.limit = quota.limit.saturating_mul(60);
        }
        // Other formats count as G.711.
        let seconds = wav::seconds(speech.audio).unwrap_or(speech.audio.len() / 8_000).max(1);
        if let Err(limit_s) = allowance.take(&quotas, Resource::Seconds, seconds) {
            let why = message!(
                "the transcription allowance is used up (minutes per hour: {0})",
                limit_s / 60
            );
            let can_fit = seconds as u64 <= limit_s;
            let problem = if can_fit { Problem::Later(why) } else { Problem::Final(why) };
            return Err(NoTranscript { problem, is_over_allowance: true });
        }
        let transcript = self.transcribe(web, speech).await;
        // Otherwise the retries during an outage would use up the allowance.
        if transcript.is_err() {
            allowance.refund(&quotas, Resource::Seconds, seconds);
        }
        Ok(transcript?)
    }

    async fn transcribe(&self, web: &WebClient, speech: Speech<'_>) -> Result<String, Problem> {
        let Speech { audio, language, hints } = speech;
        // A request cannot contain its own hash.
        let boundary = to_hex(digest(&SHA256, &[audio, hints.as_bytes()].concat()).as_ref());
        let part = format!("--{boundary}\r\nContent-Disposition: form-data; name=");
        let model = self.settings().transcription_model_at(&self.id.1);
        // The API takes a language without its region.
        let language = language.split(|it: char| !it.is_ascii_alphabetic()).next();
        let language = language.unwrap_or_default().to_ascii_lowercase();
        let fields = [
            ("model", model),
            ("response_format", "json"),
            ("language", &language),
            ("prompt", hints),
        ];
        let fields = fields
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{part}\"{name}\"\r\n\r\n{value}\r\n"));
        let start = String::from_iter(fields)
            + &format!("{part}\"file\"; filename=\"message.wav\"\r\n")
            + "Content-Type: audio/wav\r\n\r\n";
        let body = [start.as_bytes(), audio, format!("\r\n--{boundary}--\r\n").as_bytes()].concat();
        let headers = [(CONTENT_TYPE, &*format!("multipart/form-data; boundary={boundary}"))];
        let reply = self.post(web, TRANSCRIPTIONS, &headers, body.into(), TRANSCRIPT_MAX_BYTES);
        let reply = serde_json::from_slice(&reply.await?);
        let Transcript { text } =
            reply.map_err(|_| Problem::Later("the response has no transcript".into()))?;
        Ok(text.replace("[BLANK_AUDIO]", "").trim().to_owned())
    }

    async fn post(
        &self,
        web: &WebClient,
        route: &str,
        headers: &[(hyper::header::HeaderName, &str)],
        body: Bytes,
        max_bytes: usize,
    ) -> Result<Bytes, Problem> {
        let owner = self.id.0.as_deref();
        let database = owner.map_or_else(|| CLUSTER_DATABASE.to_owned(), database_of);
        let key = web.outbox().secret(&database, self.key.as_ref()).await?;
        let (target, uri) = target(&endpoint(&self.id.1, route))?;
        let send = async || {
            let mut request = head(Method::POST, &uri);
            for (name, value) in headers {
                request = request.header(name, *value);
            }
            if let Some(key) = &key {
                request = request.header(AUTHORIZATION, format!("Bearer {}", key.trim()));
            }
            let request = request.body(Body::from(body.clone()));
            let request = request.map_err(|_| Problem::Later("the API key is malformed".into()))?;
            web.exchange((self.id.0.clone(), target.clone()), request, max_bytes).await
        };
        // A kept connection may have closed just now, and both requests are safe to repeat.
        let response = match send().await {
            Err(Problem::Later(_)) => send().await,
            response => response,
        };
        body_of(response?, max_bytes)
    }
}

fn body_of(response: ServerResponse, max_bytes: usize) -> Result<Bytes, Problem> {
    let ServerResponse { status, body, .. } = response;
    if status.is_success() {
        let why = message!("the response is truncated, or exceeds {0} bytes", max_bytes);
        return body.ok_or(Problem::Later(why));
    }
    let reply = serde_json::from_slice(&body.unwrap_or_default()).unwrap_or_default();
    let why = match Reply(&reply).error().or(Reply(&reply).detail()) {
        // Such an explanation can quote the operator's key, and tenants read it.
        _ if [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&status) => {
            message!("the server answers {0}: check the API key", status)
        }
        Some(own) => {
            let own = String::from_iter(own.chars().take(EXPLANATION_MAX));
            message!("the server answers {0}: {1}", status, own)
        }
        None => message!("the server answers {0}", status),
    };
    let is_about_input = [400, 413, 415, 422].contains(&status.as_u16());
    Err(if is_about_input { Problem::Final(why) } else { Problem::Later(why) })
}

/// The URL of a route. People paste the server alone, or the URL of either route.
fn endpoint(url: &str, route: &str) -> String {
    let (base, query) = url.split_at(url.find('?').unwrap_or(url.len()));
    let base = base.trim_end_matches('/').trim_end_matches(SPEECH).trim_end_matches(TRANSCRIPTIONS);
    let version = if base.matches('/').count() > 2 { "" } else { "/v1" };
    format!("{base}{version}{route}{query}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_can_be_pasted_in_any_of_its_forms() {
        for url in ["", "/", "/v1", "/v1/", "/v1/audio/speech", "/v1/audio/transcriptions"] {
            let found = endpoint(&format!("http://a.example:81{url}"), SPEECH);
            assert_eq!(found, "http://a.example:81/v1/audio/speech");
        }
        assert_eq!(endpoint("https://a/x?v=1/2", SPEECH), "https://a/x/audio/speech?v=1/2");
    }

    #[test]
    fn an_account_chooses_its_voice_but_not_the_operators_model() {
        let fields = |value: serde_json::Value| value.as_object().cloned().unwrap();
        let settings = fields(json!({
            "voice": "all", "languages": { "DE": { "model": "piper", "voice": "de" } },
        }));
        let preferences = fields(json!({ "languages": {
            "de_at": { "model": "expensive", "male_voice": "at" },
        } }));
        let service = Service { settings, preferences, ..Service::default() };
        let voice = |language, voice| {
            service.voice(&Utterance::new("a", voice, Some(language), None).unwrap())
        };
        assert_eq!(voice("de-at", "male"), ("piper", "at"));
        assert_eq!(voice("de-at", "female"), ("piper", "de"));
        assert_eq!(voice("fr", "male"), ("tts-1", "all"));
    }
}
