//! The sound files of messages and media.

use std::ops::Range;

use axum::http::header::{ACCEPT_RANGES, CONTENT_DISPOSITION, CONTENT_RANGE, CONTENT_TYPE, RANGE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_model::Audio;
use fipple_pbx::accounts::types::{Type, type_of_collection};
use fipple_pbx::accounts::{Edit, Rejection};
use fipple_pbx::media::{Refused, SoundId};
use fipple_store::documents::database_of;
use serde_json::Map;

use super::accounts::request::AccountRequest;
use super::http::action::Action;
use super::http::outcome::Failure;
use super::http::route::Access::{AccountAdmin, AccountUser};
use super::http::route::Content::{Data, Other};
use super::http::route::{Route, account_route};
use super::state::ApiState;

pub fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/media/{id}/raw",
            AccountUser,
            download_media,
            "Download a media file",
        )
        .does(Action::ReadSettings)
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/recordings/{id}/raw",
            AccountUser,
            download_recording,
            "Download the recording of a call",
        )
        .does(Action::FetchRecording)
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/media/{id}/raw",
            AccountAdmin,
            upload_media,
            "Upload a media file",
        )
        .describe("The body is a WAV, MP3, Ogg Vorbis or M4A file of up to 32 MB.")
        .returns(Data("media"))
        .errors(&[400, 409, 413]),
    ]
}

/// The longest file that can be uploaded, in bytes: three minutes of WAV in the quality of a CD, or
/// 17 of MP3.
const UPLOAD_MAX_BYTES: usize = 32 * 1024 * 1024;

/// Responds with a document's audio.
pub async fn download(
    request: &AccountRequest,
    document: &str,
    audio: Audio<'_>,
) -> Result<Response, Failure> {
    respond_with(&request.state, (request.account(), document), audio, &request.headers).await
}

pub async fn respond_with(
    state: &ApiState,
    (account, document): (&str, &str),
    audio: Audio<'_>,
    headers: &HeaderMap,
) -> Result<Response, Failure> {
    let database = database_of(account);
    let sound = match audio.hash().and_then(|hash| SoundId::new(&database, hash)) {
        Some(sound) => state.sounds.download(&sound).await?,
        None => None,
    };
    let sound = sound.ok_or_else(|| {
        let message = format!(
            "No reachable node has the audio of {document:?}. A new recording is available \
             within a few seconds."
        );
        Failure::new(StatusCode::NOT_FOUND, "no_sound", message)
    })?;
    let name = document.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    let name = [(CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.wav\""))];
    Ok((name, part(headers, sound)).into_response())
}

fn kind(collection: &str) -> Result<&'static Type, Failure> {
    let unknown = || Rejection::Unknown(collection.to_owned());
    Ok(type_of_collection(collection).ok_or_else(unknown)?)
}

/// `GET /v2/accounts/{account_id}/media/{id}/raw`
async fn download_media(request: AccountRequest) -> Result<Response, Failure> {
    download_of(&request, "media").await
}

/// `GET /v2/accounts/{account_id}/recordings/{id}/raw`
async fn download_recording(request: AccountRequest) -> Result<Response, Failure> {
    download_of(&request, "recordings").await
}

async fn download_of(request: &AccountRequest, collection: &str) -> Result<Response, Failure> {
    let place = request.place(kind(collection)?);
    let shown = request.state.accounts.read(request.rights()?, place).await?;
    download(request, place.id, Audio::of(&shown.data)).await
}

/// `POST /v2/accounts/{account_id}/media/{id}/raw`
async fn upload_media(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, sounds) = (&request.state.accounts, &request.state.sounds);
    let (place, rights) = (request.place(kind("media")?), request.rights()?);
    let requester = request.requester()?;
    accounts.read(rights, place).await?;
    accounts.check_room(&requester.caller)?;
    let file = request.upload(UPLOAD_MAX_BYTES).await?;
    let sound = sounds.upload(place.account, file).await.map_err(|refused| match refused {
        Refused::Unreadable(problem) => {
            let message = message!("the node cannot use the sound file: {0}", problem);
            Failure::coded(StatusCode::BAD_REQUEST, "unknown_format", message)
        }
        Refused::Full(limit) => {
            let message = format!(
                "The account is limited to {limit} MB of sound. Delete some, or ask the operator \
                 for more."
            );
            Failure::new(StatusCode::CONFLICT, "quota_exceeded", message)
        }
        Refused::Failed(error) => error.into(),
    })?;
    let change = Map::from_iter([("sound".to_owned(), sound)]);
    let shown = accounts.change(&requester, rights, place, Edit::Patch, change, None).await?;
    request.document(shown)
}

/// The part of a file that the client wants, or all of it.
fn part(headers: &HeaderMap, file: Vec<u8>) -> Response {
    let plain = [(CONTENT_TYPE, "audio/wav"), (ACCEPT_RANGES, "bytes")];
    let wanted = headers.get(RANGE).and_then(|range| range.to_str().ok());
    let Some(range) = wanted.and_then(|text| range(text, file.len())) else {
        return (plain, file).into_response();
    };
    let length = file.len();
    match file.get(range.clone()).filter(|part| !part.is_empty()) {
        Some(part) => {
            let place = format!("bytes {}-{}/{length}", range.start, range.end - 1);
            (StatusCode::PARTIAL_CONTENT, plain, [(CONTENT_RANGE, place)], part.to_vec())
                .into_response()
        }
        None => {
            let place = [(CONTENT_RANGE, format!("bytes */{length}"))];
            (StatusCode::RANGE_NOT_SATISFIABLE, place).into_response()
        }
    }
}

/// Reads `bytes=0-499`, `bytes=500-` or `bytes=-500`. Several ranges at once get the whole file.
fn range(text: &str, length: usize) -> Option<Range<usize>> {
    let (first, last) = text.strip_prefix("bytes=")?.split_once('-')?;
    if first.is_empty() {
        return Some(length.saturating_sub(last.parse().ok()?)..length);
    }
    let first = first.parse().ok()?;
    let end = if last.is_empty() { length } else { last.parse::<usize>().ok()?.saturating_add(1) };
    Some(first..end.min(length).max(first))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_the_part_that_they_ask_for() {
        for (text, found) in [
            ("bytes=0-499", Some(0..500)),
            ("bytes=900-", Some(900..1_000)),
            ("bytes=-100", Some(900..1_000)),
            ("bytes=0-5000", Some(0..1_000)),
            ("bytes=2000-", Some(2_000..2_000)),
            ("bytes=0-1,5-6", None),
            ("lines=1-2", None),
        ] {
            assert_eq!(range(text, 1_000), found, "{text}");
        }
    }
}
