//! `/v2/backup` and `/v2/restore`.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::body::{Data, RequestData};
use super::idempotency::NoKey;
use super::outcome::{Failure, Success};
use super::route::Content::{Lines, List};
use super::route::{Route, route};
use super::state::ApiState;
use crate::Error;
use crate::documents::{BACKUP_FORMAT, Backup, Restored, SavedDocument};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/backup", documents, "Back up all documents")
            .describe(
                "Sends lines of JSON: one about the backup, one for each document, and one with \
                 the number of documents. Secrets are encrypted.",
            )
            .returns(Lines)
            .errors(&[429, 503]),
        route(
            Method::GET,
            "/v2/backup/keys",
            keys,
            "Get the keys that decrypt the secrets in a backup",
        )
        .returns(List("BackupKey"))
        .errors(&[429, 503]),
        route(
            Method::POST,
            "/v2/restore",
            restore,
            "Restore documents from a backup, or report what that would change",
        )
        .takes("Restore")
        .returns(List("RestoredDocument"))
        .errors(&[409, 429, 503]),
    ]
}

/// `GET /v2/backup`: one line about the backup, one line for each document, and one line with the
/// number of documents. If the last line is missing, the backup is incomplete.
async fn documents(State(state): State<Arc<ApiState>>) -> Result<Response, Failure> {
    let backup = state.documents.back_up().await?;
    let mut first = json!({
        "fipple_backup": BACKUP_FORMAT,
        "taken_at_ms": state.host.clock.unix_ms(),
        "node": state.cluster.local().to_string(),
    });
    if !state.documents.keeps_everything() {
        first["partial"] = true.into();
    }
    let first = stream::once(async move { Ok::<_, Error>(Bytes::from(format!("{first}\n"))) });
    let pages = stream::try_unfold((Some(backup), 0_usize), next_lines);
    let lines = futures_util::StreamExt::chain(first, pages);
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], Body::from_stream(lines)).into_response())
}

/// The rest of a backup, and how many documents have been sent.
type Rest = (Option<Backup>, usize);

async fn next_lines((backup, count): Rest) -> Result<Option<(Bytes, Rest)>, Error> {
    let Some(backup) = backup else { return Ok(None) };
    let page = backup.next_page().await?;
    if page.is_empty() {
        let last = format!("{}\n", json!({ "documents": count }));
        return Ok(Some((Bytes::from(last), (None, count))));
    }
    let count = count + page.len();
    let lines = page.into_iter().map(|(database, entry)| {
        let (document, fields) = (entry.document.clone(), entry.fields());
        // Names and JSON values always serialize.
        serde_json::to_string(&SavedDocument { database, document, fields }).unwrap_or_default()
            + "\n"
    });
    Ok(Some((Bytes::from(lines.collect::<String>()), (Some(backup), count))))
}

/// `GET /v2/backup/keys`
async fn keys(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let keys: Vec<String> = state.documents.export_keys().await?.into_values().collect();
    Success::ok(&keys)
}

/// A part of a backup.
#[derive(Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Restore {
    documents: Vec<SavedDocument>,
    /// The keys that decrypt the secrets in them.
    keys: Vec<String>,
    /// Whether to only report what would change. On by default, for safety.
    trial: bool,
}

impl Default for Restore {
    fn default() -> Self {
        Self { documents: Vec::new(), keys: Vec::new(), trial: true }
    }
}

impl RequestData for Restore {
    const EXAMPLE: &'static str = concat!(
        r#"{"data":{"documents":[{"database":"account.1","document":"desk","fields":{}}],"#,
        r#""trial":true}}"#
    );
}

/// What happened to a document, or would happen.
#[derive(Serialize)]
struct RestoredEntry {
    database: String,
    document: String,
    outcome: Option<Restored>,
    /// Why it could not be restored.
    error: Option<String>,
}

/// `POST /v2/restore`
async fn restore(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(Restore { documents, keys, trial }): Data<Restore>,
) -> Result<Success, Failure> {
    if !trial {
        state.documents.import_keys(&keys).await?;
    }
    let names: Vec<_> =
        documents.iter().map(|saved| (saved.database.clone(), saved.document.clone())).collect();
    let outcomes = state.documents.restore(documents, trial).await?;
    let entries = names.into_iter().zip(outcomes).map(|((database, document), outcome)| {
        let (outcome, error) = match outcome {
            Ok(outcome) => (Some(outcome), None),
            Err(error) => (None, Some(error.to_string())),
        };
        RestoredEntry { database, document, outcome, error }
    });
    Success::ok(&entries.collect::<Vec<_>>())
}
