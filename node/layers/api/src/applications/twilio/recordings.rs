//! The Recordings and Transcriptions resources.

use std::time::Duration;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Audio, Fields, Recording, view};
use fipple_pbx::accounts::types::{Type, type_of_collection};
use fipple_pbx::accounts::{Place, Query, Rejection, Rights};
use fipple_services::delivery::applications::BaseUrl;
use fipple_services::runtime::audio::respond_with;
use fipple_services::runtime::http::outcome::Failure;
use fipple_store::documents::database_of;
use fipple_twiml::{API_VERSION, date, recording_path, sid};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::Asked;
use super::errors::wrong;

/// How long a request waits for a new recording. Applications fetch it as soon as they learn its
/// URL, while it is still on its way from the switch.
const ARRIVAL: Duration = Duration::from_secs(8);
const LOOK_PAUSE: Duration = Duration::from_millis(100);

view! {
    struct Stored {
        id: &'a str = "id";
        call: &'a str = "call";
        time_s: u64 = "timestamp";
        seconds: Option<u64> = "duration";
    }
}

impl Stored<'_> {
    /// The time so many seconds before its end.
    fn date(self, seconds: u64) -> String {
        let unix_s = self.time_s().saturating_sub(GREGORIAN_1970_S).saturating_sub(seconds);
        date(unix_s.saturating_mul(1_000))
    }
}

fn unknown() -> Failure {
    Rejection::Unknown("such recording".to_owned()).into()
}

fn kind() -> Result<&'static Type, Failure> {
    type_of_collection("recordings").ok_or_else(unknown)
}

fn shown(asked: &Asked, recording: &Fields) -> Value {
    let stored = Stored(recording);
    let time = stored.date(0);
    let path = recording_path(&asked.account, stored.id());
    let base_url = asked.state.service::<BaseUrl>().map(BaseUrl::now).unwrap_or_default();
    json!({
        "sid": sid::of_recording(stored.id()),
        "account_sid": sid::of_account(&asked.account),
        "api_version": API_VERSION,
        "call_sid": sid::of_call(stored.call()),
        "status": if Audio(recording).hash().is_some() { "completed" } else { "processing" },
        "date_created": time,
        "date_updated": time,
        "start_time": stored.date(stored.seconds().unwrap_or_default()),
        "duration": stored.seconds().map(|seconds| seconds.to_string()),
        "channels": 1,
        "media_url": format!("{base_url}{path}"),
        "uri": format!("{path}.json"),
    })
}

pub(super) async fn list(asked: Asked) -> Result<Response, Failure> {
    let form = &asked.form;
    let in_path = Some(asked.sid.as_str()).filter(|sid| !sid.is_empty());
    let call = in_path.or(form.one("CallSid")).map(|sid| sid::call_of(sid).ok_or_else(unknown));
    let created_ms = form.times("DateCreated")?;
    let gregorian = |unix_ms: u64| Some((unix_ms / 1_000 + GREGORIAN_1970_S).to_string());
    let pairs = [
        ("created_from", gregorian(created_ms.start)),
        ("created_to", gregorian(created_ms.end - 1)),
        ("full_docs", Some("true".to_owned())),
        ("page_size", Some(form.page_size()?.to_string())),
        ("start_key", form.one("PageToken").map(str::to_owned)),
        ("filter_call", call.transpose()?),
    ];
    form.finish()?;
    let pairs = pairs.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    let (query, place) = (Query::read(&Vec::from_iter(pairs))?, (&*asked.account, kind()?));
    let page = asked.state.accounts.list_recordings(&Rights::All, place, &query, &|_| true).await?;
    let entries = page.entries.iter().filter_map(Value::as_object).map(|it| shown(&asked, it));
    let path = in_path.map(|sid| format!("Calls/{sid}/")).unwrap_or_default() + "Recordings.json";
    Ok(asked.page(("recordings", &path), entries.collect(), page.next_start_key))
}

pub(super) async fn fetch(asked: Asked) -> Result<Response, Failure> {
    if !["", "wav", "json"].contains(&&*asked.extension) {
        return Err(wrong("fipple has recordings only as WAV: ask for .wav.".into()));
    }
    let id = sid::recording_of(&asked.sid).ok_or_else(unknown)?;
    let (state, until) = (&asked.state, Instant::now() + ARRIVAL);
    let place = Place { account: &asked.account, kind: kind()?, id: &id };
    let is_metadata = asked.extension == "json";
    let recording = loop {
        let found = state.accounts.read(&Rights::All, place).await.map(|shown| shown.data);
        let is_due = match &found {
            Ok(data) => !is_metadata && Audio::of(data).hash().is_none(),
            // Another node may have written it a moment ago.
            Err(_) => {
                !state.documents.is_deleted(&database_of(place.account), &id).await.unwrap_or(true)
            }
        };
        if !is_due || Instant::now() >= until {
            break found?;
        }
        sleep(LOOK_PAUSE).await;
    };
    let recording = recording.as_object().ok_or_else(unknown)?;
    match is_metadata {
        true => Ok(Json(shown(&asked, recording)).into_response()),
        false => respond_with(state, (place.account, &id), Audio(recording), &asked.headers).await,
    }
}

pub(super) async fn delete(asked: Asked) -> Result<Response, Failure> {
    asked.form.finish()?;
    let id = sid::recording_of(&asked.sid).ok_or_else(unknown)?;
    let place = Place { account: &asked.account, kind: kind()?, id: &id };
    asked.state.accounts.delete(&asked.requester, &Rights::All, place, None).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn transcript(asked: Asked) -> Result<Response, Failure> {
    asked.form.finish()?;
    let unknown = || Rejection::Unknown("such transcription".to_owned());
    let id = sid::transcribed_by(&asked.sid).ok_or_else(unknown)?;
    let place = Place { account: &asked.account, kind: kind()?, id: &id };
    let recording = asked.state.accounts.read(&Rights::All, place).await?.data;
    let text = Recording::of(&recording).transcript().ok_or_else(unknown)?;
    if asked.extension == "txt" {
        return Ok(text.to_owned().into_response());
    }
    let stored = Stored::of(&recording);
    let content = json!({
        "sid": asked.sid,
        "account_sid": sid::of_account(&asked.account),
        "api_version": API_VERSION,
        "recording_sid": sid::of_recording(&id),
        "status": "completed",
        "transcription_text": text,
        "type": "fast",
        "date_created": stored.date(0),
        "date_updated": stored.date(0),
        "duration": stored.seconds().map(|seconds| seconds.to_string()),
        "uri": asked.path(&format!("Transcriptions/{}.json", asked.sid)),
    });
    Ok(Json(content).into_response())
}
