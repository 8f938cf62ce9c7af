//! `/v2/databases`: direct access to the cluster's documents.

use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use fipple_base::fair_share::Who;
use fipple_crdt::{Contested, Edit, Entry, PastChange, Revision, Write};
use fipple_pbx::accounts::Scrutiny;
use fipple_pbx::accounts::filters::API_PAGE_ROWS_MAX;
use fipple_rest::Fields;
use fipple_rest::administration::{DatabaseName, Deleted};
use fipple_rest::operator::{
    ChangedDocument, ContestedDocument, ContestedField, DatabaseCopy, Document, DocumentChange,
    FieldWrite,
};
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::headers::expected;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::query::Parameters;
use fipple_services::runtime::http::route::Content::{self, List};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::http::slot::Slot;
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::{Pulled, redact};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use tokio::time::{Instant, timeout_at};

pub(crate) fn routes() -> Vec<Route> {
    const DOCUMENT: &str = "/v2/databases/{database}/documents/{document}";
    vec![
        route(Method::GET, "/v2/databases", databases, "List the databases")
            .paged_by(Paging::After)
            .returns(List("DatabaseName"))
            .errors(&[400, 429, 503]),
        route(
            Method::GET,
            "/v2/databases/{database}/documents",
            list,
            "List the documents of a database",
        )
        .paged_by(Paging::After)
        .returns(List("Document"))
        .errors(&[400, 429, 503]),
        route(Method::GET, DOCUMENT, get, "Get a document")
            .returns(Content::Data("Fields"))
            .errors(&[400, 404, 429, 503]),
        route(Method::PUT, DOCUMENT, create, "Create a document")
            .parameters(&["Strict"])
            .takes("Fields")
            .creates("Fields")
            .errors(&[409, 429, 503]),
        route(Method::POST, DOCUMENT, replace, "Replace all fields of a document")
            .describe(
                "Writes only the fields that differ. If another node changes other fields at the \
                 same time, those changes stay.",
            )
            .parameters(&["IfMatch", "Strict"])
            .takes("Fields")
            .returns(Content::Data("Fields"))
            .errors(&[404, 409, 429, 503]),
        route(Method::PATCH, DOCUMENT, patch, "Change some fields of a document")
            .describe(
                "Follows JSON merge patch (RFC 7396): null removes a field, objects are merged, \
                 and any other value replaces the old one.",
            )
            .parameters(&["IfMatch", "Strict"])
            .takes("Fields")
            .returns(Content::Data("Fields"))
            .errors(&[404, 409, 429, 503]),
        route(Method::DELETE, DOCUMENT, delete, "Delete a document")
            .parameters(&["IfMatch", "Strict"])
            .returns(Content::Data("Deleted"))
            .errors(&[400, 404, 409, 429, 503]),
        route(
            Method::GET,
            "/v2/databases/{database}/documents/{document}/history",
            history,
            "List who changed a document, when, and what",
        )
        .describe(
            "Contains all changes that still show in the document, and the last sixteen that this \
             node has seen overwritten. If automerge merges the document, it contains all changes \
             since its history began. The latest change is the last.",
        )
        .returns(List("DocumentChange"))
        .errors(&[400, 404, 429, 503]),
        route(
            Method::GET,
            "/v2/databases/{database}/documents/{document}/history/{change}",
            earlier,
            "Show an earlier version of a document",
        )
        .returns(Content::Data("Fields"))
        .errors(&[400, 404, 429, 503]),
        route(
            Method::POST,
            "/v2/databases/{database}/documents/{document}/history/{change}",
            restore,
            "Restore an earlier version of a document",
        )
        .parameters(&["Strict"])
        .returns(Content::Data("Fields"))
        .errors(&[400, 404, 409, 429, 503]),
        route(
            Method::GET,
            "/v2/databases/{database}/changes",
            changes,
            "List the documents that have changed, and wait for changes if there are none",
        )
        .describe(
            "Lists each document once, at its latest change. `sequence` is valid on this node \
             only.",
        )
        .parameters(&["Since", "Limit", "WaitSeconds"])
        .returns(List("ChangedDocument"))
        .paged_by(Paging::Feed)
        .errors(&[400, 429, 503]),
        route(
            Method::POST,
            "/v2/databases/{database}/copy",
            copy,
            "Copy a database that this node does not keep from another node",
        )
        .describe("The copy is read-only, is not kept up to date, and replaces any earlier copy.")
        .returns(Content::Data("Copy"))
        .errors(&[404, 409, 429, 503]),
        route(
            Method::GET,
            "/v2/cluster/contested-fields",
            contested,
            "List fields with conflicting edits",
        )
        .returns(List("ContestedDocument"))
        .errors(&[429, 503]),
    ]
}

/// How many entries a page has by default.
pub const API_PAGE_ROWS_DEFAULT: usize = 100;

/// How long a request may wait for a change, in seconds: proxies close connections that are silent
/// for a minute.
pub const API_CHANGES_WAIT_MAX_SECONDS: u64 = 50;

/// Selects a page of a list.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Page {
    /// The last name of the previous page.
    after: Option<String>,
    #[serde(default = "default_rows")]
    limit: usize,
}

const fn default_rows() -> usize {
    API_PAGE_ROWS_DEFAULT
}

impl Page {
    fn limit(&self) -> usize {
        self.limit.clamp(1, API_PAGE_ROWS_MAX)
    }
}

/// `GET /v2/databases`
async fn databases(
    State(state): State<Arc<ApiState>>,
    Parameters(page): Parameters<Page>,
) -> Result<Success, Failure> {
    let limit = page.limit();
    let names = state.documents.databases(page.after, limit).await?;
    let next = names.last().filter(|_| names.len() == limit).cloned();
    let names: Vec<_> = names.into_iter().map(DatabaseName).collect();
    Ok(Success::ok(&names)?.next(next))
}

fn listed(entry: &Entry) -> Result<Document<Box<RawValue>>, Failure> {
    Ok(Document {
        id: entry.document.clone(),
        revision: entry.revision.to_string(),
        fields: shown(entry)?,
    })
}

/// The fields of a document, with `(secret)` in place of secrets.
fn shown(entry: &Entry) -> Result<Box<RawValue>, Failure> {
    RawValue::from_string(redact(&entry.json)).map_err(|error| {
        let message = format!("Document {} is not valid JSON: {error}.", entry.document);
        Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message)
    })
}

/// `GET /v2/databases/{database}/documents`
pub(crate) async fn list(
    State(state): State<Arc<ApiState>>,
    Names(database): Names<String>,
    Parameters(page): Parameters<Page>,
) -> Result<Success, Failure> {
    let limit = page.limit();
    let entries = state.documents.list(&database, page.after, limit).await?;
    // A page with large documents has fewer than `limit`, so there may always be another page.
    let next = entries.last().map(|last| last.document.clone());
    let entries = entries.iter().map(listed).collect::<Result<Vec<_>, _>>()?;
    Ok(Success::ok(&entries)?.next(next))
}

/// `GET /v2/databases/{database}/documents/{document}`
async fn get(
    State(state): State<Arc<ApiState>>,
    Names((database, document)): DocumentNames,
) -> Result<Success, Failure> {
    let Some(entry) = state.documents.get(&database, &document).await? else {
        return Err(fipple_crdt::Error::NotFound { database, document }.into());
    };
    Ok(Success::ok(&shown(&entry)?)?.revision(entry.revision.to_string()))
}

/// The names of a database and a document.
type DocumentNames = Names<(String, String)>;

/// Extracts the revision that the document must have, from the header `If-Match`.
pub(crate) struct Expected(Option<Revision>);

impl<S: Send + Sync> FromRequestParts<S> for Expected {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Failure> {
        let Some(revision) = expected(&parts.headers) else { return Ok(Self(None)) };
        revision.map(|revision| Self(Some(revision))).ok_or_else(|| {
            let message = "Invalid If-Match header. Send the `revision` from an earlier response.";
            Failure::new(StatusCode::BAD_REQUEST, "invalid_argument", message)
                .for_commands("Invalid --revision. Send the `revision` from an earlier response.")
        })
    }
}

/// `PUT /v2/databases/{database}/documents/{document}`
pub(crate) async fn create(
    state: State<Arc<ApiState>>,
    scrutiny: Extension<Scrutiny>,
    names: DocumentNames,
    _: NoKey,
    Data(Fields(fields)): Data<Fields>,
) -> Result<Success, Failure> {
    let success = write(state, scrutiny, names, Expected(None), Edit::Create(fields)).await?;
    Ok(success.status(StatusCode::CREATED))
}

/// `POST /v2/databases/{database}/documents/{document}`
pub(crate) async fn replace(
    state: State<Arc<ApiState>>,
    scrutiny: Extension<Scrutiny>,
    names: DocumentNames,
    expected: Expected,
    _: NoKey,
    Data(Fields(fields)): Data<Fields>,
) -> Result<Success, Failure> {
    write(state, scrutiny, names, expected, Edit::Replace(fields)).await
}

/// `PATCH /v2/databases/{database}/documents/{document}`
pub(crate) async fn patch(
    state: State<Arc<ApiState>>,
    scrutiny: Extension<Scrutiny>,
    names: DocumentNames,
    expected: Expected,
    _: NoKey,
    Data(Fields(fields)): Data<Fields>,
) -> Result<Success, Failure> {
    write(state, scrutiny, names, expected, Edit::Patch(fields)).await
}

/// `DELETE /v2/databases/{database}/documents/{document}`
pub(crate) async fn delete(
    state: State<Arc<ApiState>>,
    scrutiny: Extension<Scrutiny>,
    names: DocumentNames,
    expected: Expected,
    _: NoKey,
) -> Result<Success, Failure> {
    write(state, scrutiny, names, expected, Edit::Delete).await
}

/// Who writes documents here, for those who are told of the change.
fn operator() -> Map<String, Value> {
    Map::from_iter([("by".to_owned(), json!({ "name": "admin key" }))])
}

async fn write(
    State(state): State<Arc<ApiState>>,
    Extension(scrutiny): Extension<Scrutiny>,
    Names((database, document)): DocumentNames,
    Expected(expected): Expected,
    edit: Edit,
) -> Result<Success, Failure> {
    if let Edit::Create(fields) | Edit::Replace(fields) | Edit::Patch(fields) = &edit {
        state.accounts.check_written_numbers(&database, &document, fields).await?;
    }
    state.accounts.judge_edit(&scrutiny, (&database, &document), &edit).await?;
    let write = Write::new(database.clone(), document.clone(), edit);
    let write = Write { expected, requester: Some(operator()), ..write };
    let revision = state.documents.write(write).await?.revision;
    let success = match state.documents.get(&database, &document).await? {
        Some(entry) => Success::ok(&shown(&entry)?)?,
        None => Success::ok(&Deleted)?,
    };
    Ok(success.revision(revision.to_string()))
}

/// `GET /v2/databases/{database}/documents/{document}/history`
async fn history(
    State(state): State<Arc<ApiState>>,
    Names((database, document)): DocumentNames,
) -> Result<Success, Failure> {
    let changes = state.documents.history(&database, &document).await?;
    if changes.is_empty() {
        return Err(fipple_crdt::Error::NotFound { database, document }.into());
    }
    let members = state.cluster.members().borrow().clone();
    let entries = changes.into_iter().map(|PastChange { id, author, time_ms, counts, writes }| {
        DocumentChange {
            id: id.to_string(),
            author: author.to_string(),
            author_name: members.all.get(&author).map(|member| member.name.clone()),
            time_ms,
            counts,
            deleted: writes.iter().any(|(path, _)| path.is_empty()),
            writes: writes
                .into_iter()
                .filter(|(path, _)| !path.is_empty())
                .map(|(path, value)| FieldWrite {
                    removed: value.is_none(),
                    path,
                    value: value.map(fipple_store::documents::redacted).unwrap_or_default(),
                })
                .collect(),
        }
    });
    Success::ok(&entries.collect::<Vec<_>>())
}

/// The names of a database, a document and one of its changes.
type ChangeNames = Names<(String, String, String)>;

fn unknown_change(document: &str, change: &str) -> Failure {
    let message = format!(
        "{document} has no saved version for change {change}. It is too old, or was made before \
         `fipple docs upgrade`."
    );
    Failure::new(StatusCode::NOT_FOUND, "unknown_change", message)
}

/// `GET /v2/databases/{database}/documents/{document}/history/{change}`
async fn earlier(
    State(state): State<Arc<ApiState>>,
    Names((database, document, change)): ChangeNames,
) -> Result<Success, Failure> {
    let unknown = || unknown_change(&document, &change);
    let id = change.parse().map_err(|_| unknown())?;
    let fields = state.documents.fields_after(&database, &document, id).await?;
    Success::ok(&fipple_store::documents::redacted(Value::Object(fields.ok_or_else(unknown)?)))
}

/// `POST /v2/databases/{database}/documents/{document}/history/{change}`
async fn restore(
    Extension(scrutiny): Extension<Scrutiny>,
    State(state): State<Arc<ApiState>>,
    Names((database, document, change)): ChangeNames,
    _: NoKey,
) -> Result<Success, Failure> {
    let unknown = || unknown_change(&document, &change);
    let id = change.parse().map_err(|_| unknown())?;
    let fields = state.documents.fields_after(&database, &document, id).await?;
    let edit = Edit::Replace(fields.ok_or_else(unknown)?);
    state.accounts.judge_edit(&scrutiny, (&database, &document), &edit).await?;
    if !state.documents.restore_fields(&database, &document, id).await? {
        return Err(unknown());
    }
    get(State(state), Names((database, document))).await
}

/// `GET /v2/cluster/contested-fields`
async fn contested(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let contested = state.documents.contested().await?.into_iter();
    let contested = contested.map(|Contested { database, document, fields }| ContestedDocument {
        database,
        document,
        fields: fields.into_iter().map(|(path, values)| ContestedField { path, values }).collect(),
    });
    Success::ok(&contested.collect::<Vec<_>>())
}

/// `POST /v2/databases/{database}/copy`
async fn copy(
    State(state): State<Arc<ApiState>>,
    Names(database): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    let Pulled { from, documents } = state.documents.pull(&database).await?;
    let members = state.cluster.members().borrow().clone();
    let from =
        members.all.get(&from).map_or_else(|| from.to_string(), |member| member.name.clone());
    Success::ok(&DatabaseCopy { from, documents })
}

/// Selects changes of a database.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Since {
    #[serde(default)]
    since: u64,
    #[serde(default = "default_rows")]
    limit: usize,
    /// How long to wait for a change if there is none.
    #[serde(default)]
    wait_seconds: u64,
}

/// `GET /v2/databases/{database}/changes`
async fn changes(
    State(state): State<Arc<ApiState>>,
    Names(database): Names<String>,
    Extension(slot): Extension<Slot>,
    Parameters(Since { since, limit, wait_seconds }): Parameters<Since>,
) -> Result<Success, Failure> {
    if wait_seconds > 0 {
        slot.hold(state.places.waiting.take(Who::Operator)?);
    }
    let (limit, mut changed) = (limit.clamp(1, API_PAGE_ROWS_MAX), state.documents.changed());
    let end = Instant::now() + Duration::from_secs(wait_seconds.min(API_CHANGES_WAIT_MAX_SECONDS));
    let found = loop {
        let found = state.documents.changes(&database, since, limit).await?;
        let ended =
            !found.is_empty() || !matches!(timeout_at(end, changed.changed()).await, Ok(Ok(())));
        if ended {
            break found;
        }
    };
    let entries = found.into_iter().map(|entry| ChangedDocument {
        sequence: entry.sequence,
        id: entry.document,
        deleted: entry.deleted,
    });
    Success::ok(&entries.collect::<Vec<_>>())
}
