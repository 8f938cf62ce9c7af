//! Previews texts, tests speech services, and says how far an account's texts are.

pub mod greetings;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use fipple_base::message;
use fipple_base::message::{Coded, Codes};
use fipple_callflow::language::language_tag;
use fipple_callflow::{SPEECH_MAX, Utterance, sample_utterance};
use fipple_model::{Account, Engine};
use fipple_pbx::accounts::{Place, Problems, Rejection, Rights};
use fipple_pbx::media::wav;
use fipple_rest::speech::{SpeechPreview, SpeechStatus, SpeechTestResult, SpeechTranscript};
use serde::Deserialize;

use super::service::Speech;
use super::trying::TRANSCRIPTION_WAIT;
use super::{Audio, Progress, Synthesizer, TranscriptionTrial};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::{AccountAdmin, Operator};
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};

/// English has no prompt that needs an engine.
const SAMPLE: &str = "Thank you for calling.";

/// What a test can be limited to.
const SERVICES: [&str; 2] = ["speech", "transcription"];

pub(super) fn routes() -> Vec<Route> {
    let below = |name: &str| format!("/v2/accounts/{{account_id}}/speech/{name}");
    let test_route = |path: &str, access, summary| {
        account_route(Method::POST, path, access, test, summary)
            .describe(
                "The speech service renders a sentence, and the transcription service transcribes \
                 one. Each is tested even if the other fails.",
            )
            .parameters(&["SpeechTestOnly"])
            .returns(Data("SpeechTestResult"))
            .errors(&[400, 409])
    };
    vec![
        account_route(Method::POST, &below("preview"), AccountAdmin, preview, "Render a text")
            .describe("Nothing is stored.")
            .takes("SpeechText")
            .returns(Data("SpeechPreview"))
            .errors(&[400, 409]),
        account_route(
            Method::POST,
            &below("transcript"),
            AccountAdmin,
            transcript,
            "Transcribe audio",
        )
        .describe("By the account's transcription service. Nothing is stored.")
        .takes("SpeechAudio")
        .returns(Data("SpeechTranscript"))
        .errors(&[400, 409]),
        account_route(Method::GET, &below("status"), AccountAdmin, status, "Count rendered texts")
            .returns(Data("SpeechStatus")),
        test_route(&below("test"), AccountAdmin, "Test the account's speech service"),
        test_route("/v2/speech/test", Operator, "Test the cluster's speech service"),
    ]
}

/// The language of the request's account.
async fn language_of(request: &AccountRequest) -> Result<Option<String>, Failure> {
    let id = request.account();
    let fields = request.state.accounts.stored(&Rights::All, Place::of_account(id)).await?;
    Ok(Account::new(id, &fields).settings().language().and_then(language_tag))
}

/// A text to render.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct SpeechText {
    #[cfg_attr(test, schemars(length(min = 1, max = SPEECH_MAX)))]
    text: String,
    /// `female` or `male`.
    voice: Option<String>,
    /// Such as de-de. By default the account's.
    language: Option<String>,
}

/// `POST /v2/accounts/{account_id}/speech/preview`
async fn preview(request: AccountRequest) -> Result<Response, Failure> {
    let SpeechText { text, voice, language } = request.data()?;
    let invalid = |field, why| Rejection::Invalid(Problems::coded(field, "invalid", why));
    let language = language.filter(|it| !it.is_empty());
    if let Some(why) = language.as_deref().and_then(fipple_callflow::schema::advice::language) {
        return Err(invalid("language", why).into());
    }
    let (voice, usual) = (voice.unwrap_or_default(), language_of(&request).await?);
    let utterance = Utterance::new(&text, &voice, language.as_deref(), usual.as_deref());
    let utterance = utterance.filter(|_| text.chars().count() <= SPEECH_MAX).ok_or_else(|| {
        invalid("text", message!("must have words, and at most {0} characters", SPEECH_MAX))
    })?;
    let audio =
        Box::pin(request.state.service::<Synthesizer>()?.audio(request.account(), &utterance))
            .await;
    let Audio { wav, engine, problem, .. } = audio.map_err(|why| {
        let message = message!("The text cannot be rendered: {0}", why);
        Failure::coded(StatusCode::CONFLICT, "no_speech", message)
    })?;
    let mut codes = Codes::default();
    let problem = problem.map(|it| it.into_part(&mut codes));
    let value = SpeechPreview { audio: STANDARD.encode(wav), engine: engine.word(), problem };
    Ok(Success::coded(Coded { value, codes })?.into_response())
}

/// Speech to transcribe.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct SpeechAudio {
    /// A WAV file in Base64.
    audio: String,
}

/// `POST /v2/accounts/{account_id}/speech/transcript`
async fn transcript(request: AccountRequest) -> Result<Response, Failure> {
    let SpeechAudio { audio } = request.data()?;
    let audio = STANDARD.decode(audio).ok().filter(|file| wav::seconds(file).is_some());
    let why = || Problems::coded("audio", "invalid", message!("must be a WAV file in Base64"));
    let audio = audio.ok_or_else(|| Rejection::Invalid(why()))?;
    let engines = request.state.service::<Synthesizer>()?;
    let text = engines.transcript(request.account(), Speech::of(&audio), TRANSCRIPTION_WAIT);
    let text = Box::pin(text).await;
    let text =
        text.map_err(|why| Failure::coded(StatusCode::CONFLICT, "no_speech", why.message()))?;
    Ok(Success::ok(&SpeechTranscript { text })?.into_response())
}

/// `GET /v2/accounts/{account_id}/speech/status`
async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (speech, account) = (request.state.service::<Synthesizer>()?, request.account());
    let transcribes = speech.transcribes(account).await? == Some(true);
    let progress = Box::pin(speech.progress(account)).await?;
    let (Progress { engine, texts, rendered, problem }, mut codes) = (progress, Codes::default());
    let (engine, problem) = (engine.map(Engine::word), problem.map(|it| it.into_part(&mut codes)));
    let value = SpeechStatus { engine, texts, rendered, problem, transcribes };
    Ok(Success::coded(Coded { value, codes })?.into_response())
}

/// `POST /v2/speech/test`, and the same below an account.
async fn test(request: AccountRequest) -> Result<Response, Failure> {
    let is_clusters = request.optional_param("account_id").is_none();
    let (account, language) =
        if is_clusters { ("", None) } else { (request.account(), language_of(&request).await?) };
    let text = language.as_deref().and_then(sample_utterance);
    let text = text.or_else(|| Utterance::new(SAMPLE, "", None, None)).unwrap_or_default();
    let only = request.parameter("only");
    if only.is_some_and(|only| !SERVICES.contains(&only)) {
        let why = message!("must be one of {0}", SERVICES.join(", "));
        return Err(Rejection::Invalid(Problems::coded("only", "enum", why)).into());
    }
    let engines = request.state.service::<Synthesizer>()?;
    let speech = match only {
        Some("transcription") => None,
        _ => Box::pin(engines.try_speech(account, &text)).await?,
    };
    let transcription = match only {
        Some("speech") => None,
        _ => Box::pin(engines.try_transcription(account, &text)).await?,
    };
    if speech.is_none() && transcription.is_none() {
        let why = match only {
            Some("transcription") => message!("no transcription service is named"),
            _ => message!("no speech service is named"),
        };
        return Err(Failure::coded(StatusCode::CONFLICT, "no_speech", why));
    }
    let was_silent = transcription.as_ref().is_some_and(|trial| trial.was_silent);
    let transcript = transcription.map(|TranscriptionTrial { transcript, .. }| transcript);
    let mut codes = Codes::default();
    let speech = speech.map(|took| took.map_err(|why| why.into_part(&mut codes)));
    let transcript = transcript.map(|it| it.map_err(|it| it.into_part(&mut codes)));
    let value = SpeechTestResult {
        text: text.text,
        speech_ms: speech.clone().and_then(Result::ok).map(|took| took.as_millis() as u64),
        speech_problem: speech.and_then(Result::err),
        transcript: transcript.clone().and_then(Result::ok),
        transcription_problem: transcript.and_then(Result::err),
        was_silent,
    };
    Ok(Success::coded(Coded { value, codes })?.into_response())
}

#[cfg(test)]
fipple_schemas::generate!("speech_text", reads: [SpeechAudio, SpeechText]);
