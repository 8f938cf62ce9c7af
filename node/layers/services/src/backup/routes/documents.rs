//! `/v2/backup`

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_rest::administration::BackupKey;
use fipple_store::documents::{BACKUP_FORMAT, Backup, SavedDocument};
use futures_util::stream;
use serde::Deserialize;
use serde_json::json;

use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::query::Parameters;
use crate::runtime::http::route::Content::{Lines, List};
use crate::runtime::http::route::{Route, route};
use crate::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/backup", documents, "Back up all documents")
            .describe(
                "Sends lines of JSON: one about the backup, one for each document, and one with \
                 the number of documents. Secrets are encrypted.",
            )
            .parameters(&["ExtendedBackup"])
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
    ]
}

#[derive(Deserialize)]
struct Wanted {
    #[serde(default)]
    extended: bool,
}

/// `GET /v2/backup`: one line about the backup, one line for each document, and one line with the
/// number of documents. If the last line is missing, the backup is incomplete.
async fn documents(
    State(state): State<Arc<ApiState>>,
    Parameters(Wanted { extended }): Parameters<Wanted>,
) -> Result<Response, Failure> {
    let body = match extended {
        #[cfg(feature = "server")]
        true => super::contents::lines(&state).await?,
        _ => document_lines(&state).await?,
    };
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], body).into_response())
}

async fn document_lines(state: &ApiState) -> Result<Body, Error> {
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
    Ok(Body::from_stream(lines))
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
    let keys: Vec<_> = state.documents.export_keys().await?.into_values().map(BackupKey).collect();
    Success::ok(&keys)
}
