//! Tasks: the same change for each line of a CSV file.
//!
//! The node that starts a task carries it out. If that node dies, somebody can start the task
//! again, at any node: it continues where it was.

mod columns;
mod contacts;
mod failures;
mod people;
mod run;
mod sheet;

use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use csv::Writer;
use fipple_base::message::{Coded, Message};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Document, Fields, Task, TaskStatus};
use fipple_pbx::accounts::checker::discarded;
use fipple_pbx::accounts::types::{Naming, TYPES, Type};
use fipple_pbx::accounts::{Attachment, Place, Problems, Rejection, Rights, checked};
use fipple_rest::crossbar::TaskCatalogue;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, LoggedIn};
use fipple_services::runtime::http::route::Content::{Data, Other};
use fipple_services::runtime::http::route::{Route, account_route};
use run::Run;
use serde_json::{Map, Value, json};
use sheet::{Row, Sheet};

use super::below;
use crate::accounts::handlers;

/// The largest file, in bytes: all nodes of the account store it.
const INPUT_MAX_BYTES: usize = 128 * 1024;

/// The most lines of a file: what became of all of them has to fit into one document.
const ROWS_MAX: usize = 1_000;

/// The most cells of a file that is made from records, in which each has the fields of all.
const CELLS_MAX: usize = 250 * ROWS_MAX;

/// How long a task may be silent before somebody can start it again, in seconds.
const SILENT_S: u64 = 60;

/// What a task does with each line.
const CREATE: &str = "create";
const DELETE: &str = "delete";

/// The category that creates people, each with a phone, a mailbox and an extension.
const PEOPLE: &str = "people";

const CONTACTS: &str = "contacts";

fn too_long() -> String {
    format!("has more than {ROWS_MAX} lines: split the file")
}

pub(super) fn routes() -> Vec<Route> {
    let one = below("tasks/{id}");
    let file_route = |name: &'static str, summary: &str| {
        let path = below(&format!("tasks/{{id}}/{name}"));
        let handler = move |request| file(request, name);
        account_route(Method::GET, &path, AccountAdmin, handler, summary).returns(Other)
    };
    vec![
        account_route(Method::GET, "/v2/tasks", LoggedIn, catalogue, "List what tasks can do")
            .returns(Data("TaskCatalogue")),
        account_route(
            Method::PUT,
            &below("tasks"),
            AccountAdmin,
            add,
            "Add a task for the lines of a CSV file",
        )
        .describe(
            "The body is the file, with `Content-Type: text/csv`, or has `records` in `data`. The \
             first line names the fields, such as `first_name` or `sip.username`.",
        )
        .parameters(&["TaskCategory", "TaskAction"])
        .creates("tasks"),
        account_route(Method::PATCH, &one, AccountAdmin, start, "Start a task")
            .returns(Data("tasks"))
            .errors(&[409]),
        account_route(
            Method::PATCH,
            &below("tasks/{id}/stop"),
            AccountAdmin,
            stop,
            "Stop a task. It can be started again",
        )
        .returns(Data("tasks")),
        account_route(Method::DELETE, &one, AccountAdmin, remove, "Delete a task")
            .returns(Data("tasks")),
        people::route(),
        contacts::route(),
        failures::route(),
        file_route("input", "Get the CSV file of a task"),
        file_route("output", "Get what became of each line of a task"),
    ]
}

/// The kinds of documents that a task can change.
fn kinds() -> impl Iterator<Item = &'static Type> {
    TYPES.iter().filter(|kind| {
        matches!(kind.naming, Naming::Random | Naming::Number) && kind.collection != "accounts"
    })
}

/// `GET /v2/tasks`
async fn catalogue(_: AccountRequest) -> Result<Response, Failure> {
    let actions = |kind: &Type| {
        let fields: Vec<_> = kind.fields.iter().map(|field| field.name).collect();
        let needed = kind.fields.iter().filter(|field| field.is_required);
        let mut needed: Vec<_> = needed.map(|field| field.name).collect();
        if kind.naming == Naming::Number {
            needed.push("id");
        }
        json!({
            CREATE: {
                "description": format!("Create {}", kind.many),
                "expected_content": "text/csv",
                "mandatory": needed,
                "optional": fields,
            },
            DELETE: {
                "description": format!("Delete {}", kind.many),
                "expected_content": "text/csv",
                "mandatory": ["id"],
            },
        })
    };
    let tasks = kinds().map(|kind| (kind.collection.to_owned(), actions(kind)));
    let tasks = tasks.chain([(
        PEOPLE.to_owned(),
        json!({ CREATE: {
            "description": "Create people, each with a phone, a mailbox and an extension",
            "expected_content": "text/csv",
            "mandatory": [],
            "optional": people::columns(),
        } }),
    )]);
    Ok(Success::ok(&TaskCatalogue { tasks: tasks.collect() })?.into_response())
}

fn invalid(path: &str, why: impl Into<Message>) -> Failure {
    Rejection::Invalid(Problems::coded(path, "invalid", why.into())).into()
}

/// The field of each column of a file, and its rows.
fn read(file: &[u8], kind: &Type, action: &str) -> Result<(Vec<String>, Vec<Row>), Failure> {
    let Sheet { mut headings, rows } = Sheet::read(file).map_err(|why| invalid("csv", why))?;
    if rows.len() > ROWS_MAX {
        return Err(invalid("csv", too_long()));
    }
    // People delete with the list that they have exported.
    for heading in headings.iter_mut().filter(|_| action == DELETE) {
        *heading = if heading.eq_ignore_ascii_case("id") { "id" } else { "" }.to_owned();
    }
    Ok((columns::fields_of(kind, &headings).map_err(|why| invalid("csv", why))?, rows))
}

/// Writes records as a CSV file.
fn written(records: &[Fields]) -> Result<Vec<u8>, Failure> {
    let mut names: Vec<&String> = records.iter().flat_map(Map::keys).collect();
    names.sort();
    names.dedup();
    if names.len().saturating_mul(records.len()) > CELLS_MAX {
        return Err(invalid("records", "has too many different fields: split the list"));
    }
    let plain = |value: Option<&Value>| match value {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
    };
    let mut rows = vec![names.iter().map(|name| (*name).clone()).collect::<Vec<_>>()];
    rows.extend(records.iter().map(|one| names.iter().map(|name| plain(one.get(*name))).collect()));
    lines(rows)
}

fn lines(rows: Vec<Vec<String>>) -> Result<Vec<u8>, Failure> {
    let mut writer = Writer::from_writer(Vec::new());
    for row in rows {
        writer.write_record(row).map_err(|error| invalid("csv", error.to_string()))?;
    }
    writer.into_inner().map_err(|error| invalid("csv", error.to_string()))
}

/// The bytes of a task's stored input or output.
fn content(base64: &str) -> Result<Vec<u8>, Failure> {
    STANDARD.decode(base64).map_err(damaged)
}

fn damaged(error: impl std::fmt::Display) -> Failure {
    let message = format!("The task's stored file is damaged: {error}");
    Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message)
}

/// The file of a new task.
struct Input {
    file: Vec<u8>,
    rows: usize,
    has_secrets: bool,
}

/// `PUT /v2/accounts/{account_id}/tasks`
async fn add(request: AccountRequest) -> Result<Response, Failure> {
    let [category, action] = ["category", "action"].map(|name| request.parameter(name));
    let category = category.unwrap_or_default();
    if category == PEOPLE && action == Some(CREATE) {
        let file = sent(&request, fipple_sheet::FILE_MAX_BYTES).await?;
        let (shown, entries) = people::read(&request, file).await?;
        let input = people::input(&entries?)?;
        return add_import(&request, PEOPLE, input, shown.map(|it| json!(it))).await;
    }
    let unknown = || Rejection::Unknown(format!("task category {category:?}: see GET /v2/tasks"));
    let kind = kinds().find(|kind| kind.collection == category).ok_or_else(unknown)?;
    let action = action.filter(|action| [CREATE, DELETE].contains(action));
    let action = action.ok_or_else(|| invalid("action", "must be create or delete"))?;
    let adds_contacts = (category, action) == (CONTACTS, CREATE);
    let max_bytes = if adds_contacts { fipple_sheet::FILE_MAX_BYTES } else { INPUT_MAX_BYTES };
    let file = sent(&request, max_bytes).await?;
    // A file that names the fields can set any of them, such as `flags`.
    let names_fields = || {
        file.len() <= INPUT_MAX_BYTES
            && request.parameter("columns").is_none()
            && read(&file, kind, action).is_ok_and(|it| it.0.iter().any(|name| name == "number"))
    };
    if adds_contacts && !names_fields() {
        let (shown, input) = contacts::input(&request, file).await?;
        return add_import(&request, CONTACTS, input, shown.map(|it| json!(it))).await;
    }
    let (fields, rows) = read(&file, kind, action)?;
    judge(&request, (kind, action), &fields, &rows).await?;
    let input = Input { rows: rows.len(), file, has_secrets: false };
    let task = create(&request, (category, action), input).await?;
    Ok(Success::ok(&task)?.status(StatusCode::CREATED).into_response())
}

/// Adds the task for a file that an importer has read, and says how it was read.
async fn add_import(
    request: &AccountRequest,
    category: &str,
    input: Input,
    Coded { value: shown, codes }: Coded<Value>,
) -> Result<Response, Failure> {
    let mut task = create(request, (category, CREATE), input).await?;
    task["import"] = shown;
    Ok(Success::coded(Coded { value: task, codes })?.status(StatusCode::CREATED).into_response())
}

/// Warns of the faults in a file's rows, before anybody starts its task.
async fn judge(
    request: &AccountRequest,
    (kind, action): (&'static Type, &str),
    fields: &[String],
    rows: &[Row],
) -> Result<(), Failure> {
    let (accounts, mut found) = (&request.state.accounts, Vec::new());
    if action == DELETE {
        let id = |row: &Row| Document(&columns::document(kind, fields, &row.cells)).id().to_owned();
        let ids: Vec<_> = rows.iter().map(id).collect();
        return Ok(accounts
            .judge_deletions(&request.scrutiny, request.account(), kind, &ids)
            .await?);
    }
    for row in rows {
        let sent = columns::document(kind, fields, &row.cells);
        let place = Place { account: request.account(), kind, id: Document(&sent).id() };
        let document = checked(kind.fields, sent.clone()).unwrap_or_else(|_| sent.clone());
        let mut own = discarded(&sent, if kind.naming == Naming::Number { place.id } else { "" });
        own.extend(accounts.findings(place, &document).await?);
        found.extend(own.into_iter().map(|it| it.below(&format!("rows.{}", row.number))));
    }
    Ok(request.scrutiny.judge(found, &[])?)
}

/// The file that a client has sent, or its records as one.
async fn sent(request: &AccountRequest, max_bytes: usize) -> Result<Vec<u8>, Failure> {
    if request.is_upload() {
        return request.upload(max_bytes).await;
    }
    let records = request.fields()?.remove("records");
    let records: Option<Vec<_>> = records.and_then(|all| serde_json::from_value(all).ok());
    written(&records.ok_or_else(|| invalid("records", "must be a list of objects"))?)
}

/// Stores a task with its file, and returns it as clients see it.
async fn create(
    request: &AccountRequest,
    (category, action): (&str, &str),
    input: Input,
) -> Result<Value, Failure> {
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    let task = json!({
        "category": category,
        "action": action,
        "file_name": request.parameter("file_name"),
        "status": "pending",
        "total_count": input.rows,
        "submit_timestamp": now_s,
    });
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let file = csv_file(&input.file);
    accounts.count_file(&requester, &file)?;
    let id = accounts.new_id()?;
    let place = Place { account: request.account(), kind: kind("tasks")?, id: &id };
    let task = task.as_object().cloned().unwrap_or_default();
    let shown = accounts.create_at(&requester, place, task, json!({})).await?;
    if input.has_secrets {
        let text = String::from_utf8_lossy(&input.file);
        accounts.attach_sealed(&requester, place, "input", &text).await?;
        return Ok(shown.data);
    }
    accounts.attach(&requester, place, "input", Some(file)).await?;
    Ok(shown.data)
}

fn csv_file(file: &[u8]) -> Attachment {
    Attachment { content_type: "text/csv".to_owned(), data: STANDARD.encode(file) }
}

/// `GET` on `input` and `output`.
async fn file(request: AccountRequest, name: &str) -> Result<Response, Failure> {
    let place = request.place(kind("tasks")?);
    request.state.accounts.read(request.rights()?, place).await?;
    let found = request.state.accounts.attachment(place, name).await?;
    let headers = [(CONTENT_TYPE, "text/csv; charset=utf-8")];
    Ok((headers, content(&found.data)?).into_response())
}

/// `PATCH /v2/accounts/{account_id}/tasks/{id}`
async fn start(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("tasks")?);
    begin(&request, place.id).await?;
    let shown = request.state.accounts.read(request.rights()?, place).await?;
    Ok(Success::ok(&shown.data)?.into_response())
}

async fn begin(request: &AccountRequest, id: &str) -> Result<(), Failure> {
    let place = Place { account: request.account(), kind: kind("tasks")?, id };
    let accounts = &request.state.accounts;
    let task = accounts.stored(request.rights()?, place).await?;
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    let is_running = |task: Task<'_>| {
        task.status() == TaskStatus::Executing && task.progressed_at() + SILENT_S > now_s
    };
    let tasks = accounts.all_of(&Rights::All, place.account, place.kind).await?;
    if tasks.values().map(Task).any(is_running) || Task(&task).ended_at() > 0 {
        let message = "The task is done, or a task of the account is running. Wait for its end.";
        return Err(Failure::new(StatusCode::CONFLICT, "already_started", message));
    }
    let begun = json!({
        "status": "executing", "start_timestamp": now_s, "progress_timestamp": now_s,
    });
    accounts.remember(place, begun.as_object().cloned().unwrap_or_default()).await?;
    let run = Run {
        state: request.state.clone(),
        requester: request.requester()?,
        account: place.account.to_owned(),
        id: place.id.to_owned(),
    };
    fipple_cluster::spawn(async move {
        let (account, id) = (run.account.clone(), run.id.clone());
        if let Err(failure) = run.work(Task(&task)).await {
            tracing::warn!(account, id, error = failure.message, "a task has stopped");
            run.stop().await;
        }
    });
    Ok(())
}

/// `PATCH /v2/accounts/{account_id}/tasks/{id}/stop`
async fn stop(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("tasks")?);
    let accounts = &request.state.accounts;
    let task = accounts.stored(request.rights()?, place).await?;
    if Task(&task).status() == TaskStatus::Executing {
        let stopped = Map::from_iter([("status".to_owned(), "stopped".into())]);
        accounts.remember(place, stopped).await?;
    }
    Ok(Success::ok(&accounts.read(request.rights()?, place).await?.data)?.into_response())
}

/// `DELETE /v2/accounts/{account_id}/tasks/{id}`
async fn remove(request: AccountRequest) -> Result<Response, Failure> {
    handlers::delete(request, kind("tasks")?).await
}
