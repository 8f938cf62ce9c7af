//! The routes for what a backup has besides documents.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use fipple_base::Error;
use fipple_pbx::media::{SOUND_MAX_BYTES, SoundId};
use fipple_rest::administration::RestoreLog;
use fipple_rest::operator::{RestoreDestination, WantedAudio};
use fipple_store::journal::Series;
use futures_util::{StreamExt, stream};

use super::restore::Origin;
use crate::backup::{Encoder, Engine, Source, hash_of, retrying};
use crate::runtime::http::body::{Data, RequestData, read_file};
use crate::runtime::http::idempotency::NoKey;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::path::Names;
use crate::runtime::http::query::Parameters;
use crate::runtime::http::route::{Content, Route, route};
use crate::runtime::state::ApiState;

/// How many bytes of lines are sent at a time.
const FRAME_BYTES: usize = 64 * 1024;

/// How long an upload may go without progress.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(150);

pub(crate) fn routes() -> Vec<Route> {
    const SAVED: &str = "/v2/backup/audio/{database}/{hash}";
    const RESTORED: &str = "/v2/restore/audio/{database}/{hash}";
    vec![
        route(Method::GET, SAVED, audio, "Get an audio or fax file by its SHA-256")
            .returns(Content::Other)
            .errors(&[404, 429, 503]),
        route(Method::GET, "/v2/restore", destination, "Find out what this node can restore")
            .parameters(&["BackupOrigin"])
            .returns(Content::Data("RestoreDestination")),
        route(Method::POST, "/v2/restore/log", restore_log, "Restore CDRs and log entries")
            .takes("RestoreLog")
            .returns(Content::Data("RestoredLog"))
            .errors(&[409, 429, 503]),
        route(Method::GET, RESTORED, wants_audio, "Find out whether a document lacks this file")
            .returns(Content::Data("WantedAudio"))
            .errors(&[429, 503]),
        route(Method::POST, RESTORED, restore_audio, "Restore an audio or fax file")
            .describe("The body is the file. Restore its document first.")
            .returns(Content::Data("WantedAudio"))
            .errors(&[429, 503]),
    ]
}

/// All lines of a backup but the audio.
pub(crate) async fn lines(state: &ApiState) -> Result<Body, Error> {
    let source = state.service::<Engine>()?.gather().await?;
    let (encoder, first) = Encoder::begin(source.head());
    let rest = stream::try_unfold(Some((source, encoder)), |rest| async move {
        let Some((mut source, mut encoder)) = rest else { return Ok(None) };
        let mut frame = Vec::new();
        while frame.len() < FRAME_BYTES {
            let next = source.next().await;
            match next.inspect_err(|error| tracing::error!(%error, "a backup has failed"))? {
                Some(item) => frame.extend(encoder.item(&item)),
                None => return Ok(Some(([frame, encoder.end()].concat(), None))),
            }
        }
        Ok::<_, Error>(Some((frame, Some((source, encoder)))))
    });
    Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
}

/// `GET /v2/backup/audio/{database}/{hash}`
async fn audio(
    State(state): State<Arc<ApiState>>,
    Names((database, hash)): Names<(String, String)>,
) -> Result<Vec<u8>, Failure> {
    let unknown = || Failure::new(StatusCode::NOT_FOUND, "unknown_audio", "No node has this file.");
    let sound = SoundId::new(&database, &hash).ok_or_else(unknown)?;
    retrying(|| state.sounds.download(&sound)).await?.ok_or_else(unknown)
}

/// `GET /v2/restore`
async fn destination(
    State(state): State<Arc<ApiState>>,
    Parameters(origin): Parameters<Origin>,
) -> Result<Success, Failure> {
    Success::ok(&RestoreDestination {
        takes_everything: state.cluster.is_full(state.cluster.local()),
        is_same_cluster: origin.is_same_cluster(&state),
        record_days: Some(state.retention.rules().record_days),
        is_alone: state.cluster.registry().borrow().members().count() == 1,
    })
}

impl RequestData for RestoreLog {
    const EXAMPLE: &'static str = r#"{"data":{"records":[]}}"#;
}

/// `POST /v2/restore/log`
async fn restore_log(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(batch): Data<RestoreLog>,
) -> Result<Success, Failure> {
    if !state.cluster.is_full(state.cluster.local()) {
        let message = "An edge can restore only documents. Use a full member.";
        return Err(Failure::new(StatusCode::CONFLICT, "not_kept", message));
    }
    let (series, lines) = match batch {
        RestoreLog::Records(lines) => (Series::Calls, lines),
        RestoreLog::Entries(lines) => (Series::Log, lines),
    };
    let lines = lines.iter().map(|line| line.get().replace('\n', "")).collect();
    Success::ok(&state.service::<Engine>()?.restore_log(series, lines).await?)
}

/// `GET /v2/restore/audio/{database}/{hash}`
async fn wants_audio(
    State(state): State<Arc<ApiState>>,
    Names((database, hash)): Names<(String, String)>,
) -> Result<Success, Failure> {
    Success::ok(&WantedAudio {
        wanted: state.service::<Engine>()?.wants_audio(&database, &hash).await?,
    })
}

/// `POST /v2/restore/audio/{database}/{hash}`
async fn restore_audio(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Names((database, hash)): Names<(String, String)>,
    request: Request,
) -> Result<Success, Failure> {
    let content = read_file(UPLOAD_TIMEOUT, SOUND_MAX_BYTES, request, || false).await?;
    if hash_of(&content) != hash {
        let message = "The file does not have this SHA-256.";
        return Err(Failure::new(StatusCode::BAD_REQUEST, "invalid_argument", message));
    }
    let wanted = state.service::<Engine>()?.is_named(&database, &hash).await?;
    if wanted {
        state.sounds.keep(&database, &content).await?;
    }
    Success::ok(&WantedAudio { wanted })
}
