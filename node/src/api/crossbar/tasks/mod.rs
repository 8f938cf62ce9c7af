//! Tasks: the same change for each line of a CSV file.
//!
//! The node that starts a task carries it out. If that node dies, somebody can start the task
//! again, at any node: it continues where it was.

mod columns;
#[cfg(feature = "console")]
mod people;
mod sheet;

use std::sync::Arc;

use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use csv::Writer;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Document, Fields, Task, TaskStatus};
use serde_json::{Map, Value, json};

use super::{below, kind};
use crate::api::accounts::handlers;
use crate::api::accounts::request::AccountRequest;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::route::Access::{AccountAdmin, LoggedIn};
use crate::api::http::route::Content::{Data, Other};
use crate::api::http::route::{Route, account_route};
use crate::api::state::ApiState;
use crate::pbx::accounts::types::{Naming, TYPES, Type};
use crate::pbx::accounts::{Attachment, Place, Problems, Rejection, Requester, Rights};
use sheet::{Row, Sheet};

/// The largest file, in bytes: all nodes of the account store it.
const INPUT_MAX_BYTES: usize = 128 * 1024;

/// The most lines of a file, and the most characters of an error: what became of all lines has to
/// fit into one document.
const ROWS_MAX: usize = 1_000;
const ERROR_MAX_CHARACTERS: usize = 100;

/// So many errors can be longer, and keep their advice. People read only the first ones.
const LONG_ERRORS: u64 = 50;
const LONG_ERROR_MAX_CHARACTERS: usize = 300;

/// After how many lines a task notes its progress. If its node dies, so many may be tried again.
const NOTED_ROWS: usize = 50;

/// How long a task may be silent before somebody can start it again, in seconds.
const SILENT_S: u64 = 60;

/// What a task does with each line.
const CREATE: &str = "create";
const DELETE: &str = "delete";

/// The category that creates people, each with a phone, a mailbox and an extension.
const PEOPLE: &str = "people";

fn too_long() -> String {
    format!("has more than {ROWS_MAX} lines: split the file")
}

pub(super) fn routes() -> Vec<Route> {
    let one = below("tasks/{id}");
    let file_route = |name: &str, summary: &str| {
        let path = below(&format!("tasks/{{id}}/{name}"));
        account_route(Method::GET, &path, AccountAdmin, file, summary).returns(Other)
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
    let people = json!({ CREATE: {
        "description": "Create people, each with a phone, a mailbox and an extension",
        "expected_content": "text/csv",
        "mandatory": [],
        "optional": columns::PEOPLE.map(|(name, _)| name),
    } });
    let people = cfg!(feature = "console").then(|| (PEOPLE.to_owned(), people));
    let tasks: Map<_, _> =
        kinds().map(|kind| (kind.collection.to_owned(), actions(kind))).chain(people).collect();
    Ok(Success::ok(&json!({ "tasks": tasks }))?.into_response())
}

fn invalid(path: &str, why: impl Into<String>) -> Failure {
    Rejection::Invalid(Problems::one(path, "invalid", why)).into()
}

/// The field of each column of a file, and its rows.
fn read(file: &[u8], category: &str, action: &str) -> Result<(Vec<String>, Vec<Row>), Failure> {
    let Sheet { mut headings, rows } = Sheet::read(file).map_err(|why| invalid("csv", why))?;
    if rows.len() > ROWS_MAX {
        return Err(invalid("csv", too_long()));
    }
    // People delete with the list that they have exported.
    for heading in headings.iter_mut().filter(|_| action == DELETE) {
        *heading = if heading.eq_ignore_ascii_case("id") { "id" } else { "" }.to_owned();
    }
    let kind = kinds().find(|kind| kind.collection == category);
    Ok((columns::fields_of(kind, &headings).map_err(|why| invalid("csv", why))?, rows))
}

/// Writes records as a CSV file.
fn written(records: &[Fields]) -> Result<Vec<u8>, Failure> {
    let mut names: Vec<&String> = records.iter().flat_map(Map::keys).collect();
    names.sort();
    names.dedup();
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

/// `PUT /v2/accounts/{account_id}/tasks`
async fn add(request: AccountRequest) -> Result<Response, Failure> {
    let [category, action] = ["category", "action"].map(|name| request.parameter(name));
    let category = category.unwrap_or_default();
    let unknown = || Rejection::Unknown(format!("task category {category:?}: see GET /v2/tasks"));
    if !(cfg!(feature = "console") && category == PEOPLE && action == Some(CREATE)) {
        kinds().find(|kind| kind.collection == category).ok_or_else(unknown)?;
    }
    let action = action.filter(|action| [CREATE, DELETE].contains(action));
    let action = action.ok_or_else(|| invalid("action", "must be create or delete"))?;
    let file = if request.is_upload() {
        request.upload(INPUT_MAX_BYTES).await?
    } else {
        let records = request.fields()?.remove("records");
        let records: Option<Vec<_>> = records.and_then(|all| serde_json::from_value(all).ok());
        written(&records.ok_or_else(|| invalid("records", "must be a list of objects"))?)?
    };
    let (_, rows) = read(&file, category, action)?;
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    let task = json!({
        "category": category,
        "action": action,
        "file_name": request.parameter("file_name"),
        "status": "pending",
        "total_count": rows.len(),
        "submit_timestamp": now_s,
    });
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let file = csv_file(&file);
    accounts.count_file(&requester, &file)?;
    let id = accounts.new_id()?;
    let place = Place { account: request.account(), kind: kind("tasks")?, id: &id };
    let task = task.as_object().cloned().unwrap_or_default();
    let shown = accounts.create_at(&requester, place, task, json!({})).await?;
    accounts.attach(&requester, place, "input", Some(file)).await?;
    Ok(Success::ok(&shown.data)?.status(StatusCode::CREATED).into_response())
}

fn csv_file(file: &[u8]) -> Attachment {
    Attachment { content_type: "text/csv".to_owned(), data: STANDARD.encode(file) }
}

/// `GET` on `input` and `output`.
async fn file(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("tasks")?);
    request.state.accounts.read(request.rights()?, place).await?;
    let name = request.path.get(4).map_or("", String::as_str);
    let found = request.state.accounts.attachment(place, name).await?;
    let headers = [(CONTENT_TYPE, "text/csv; charset=utf-8")];
    Ok((headers, STANDARD.decode(found.data).unwrap_or_default()).into_response())
}

/// `PATCH /v2/accounts/{account_id}/tasks/{id}`
async fn start(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("tasks")?);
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
    crate::spawn(async move {
        let (account, id) = (run.account.clone(), run.id.clone());
        if let Err(failure) = run.work(Task(&task)).await {
            tracing::warn!(account, id, error = failure.message, "a task has stopped");
            run.stop().await;
        }
    });
    let shown = accounts.read(request.rights()?, place).await?;
    Ok(Success::ok(&shown.data)?.into_response())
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

/// A task that this node carries out.
struct Run {
    state: Arc<ApiState>,
    requester: Requester,
    account: String,
    id: String,
}

impl Run {
    fn place(&self) -> Result<Place<'_>, Failure> {
        Ok(Place { account: &self.account, kind: kind("tasks")?, id: &self.id })
    }

    /// Lets somebody start the task again. If this fails, too, that is possible a minute later.
    async fn stop(&self) {
        let stopped = Map::from_iter([("status".to_owned(), "stopped".into())]);
        if let Ok(place) = self.place() {
            let _ = self.state.accounts.remember(place, stopped).await;
        }
    }

    async fn work(&self, task: Task<'_>) -> Result<(), Failure> {
        let accounts = &self.state.accounts;
        let input = accounts.attachment(self.place()?, "input").await?;
        let input = STANDARD.decode(input.data).unwrap_or_default();
        let category = task.category();
        let (fields, rows) = read(&input, category, task.action())?;
        let kind = kinds().find(|kind| kind.collection == category);
        let (mut succeeded, mut failed) = (task.succeeded(), task.failed());
        let done = usize::try_from(succeeded + failed).unwrap_or_default();
        let mut output = match accounts.attachment(self.place()?, "output").await {
            Ok(file) if done > 0 => STANDARD.decode(file.data).unwrap_or_default(),
            _ => lines(vec![vec!["row".to_owned(), "id".to_owned(), "error".to_owned()]])?,
        };
        for (place, row) in rows.iter().enumerate().skip(done) {
            let outcome = self.change(task, columns::document(kind, &fields, &row.cells)).await;
            let number = row.number.to_string();
            let line = match outcome {
                Ok(id) => {
                    succeeded += 1;
                    vec![number, id, String::new()]
                }
                Err(problem) => {
                    failed += 1;
                    let most = match failed <= LONG_ERRORS {
                        true => LONG_ERROR_MAX_CHARACTERS,
                        false => ERROR_MAX_CHARACTERS,
                    };
                    vec![number, String::new(), problem.chars().take(most).collect()]
                }
            };
            output.extend(lines(vec![line])?);
            let is_last = place + 1 == rows.len();
            if !is_last && (place + 1) % NOTED_ROWS != 0 {
                continue;
            }
            accounts
                .attach(&self.requester, self.place()?, "output", Some(csv_file(&output)))
                .await?;
            let now_s = self.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
            let mut progress = json!({
                "success_count": succeeded,
                "failure_count": failed,
                "progress_timestamp": now_s,
            });
            if is_last {
                progress["end_timestamp"] = now_s.into();
                progress["status"] = match (succeeded, failed) {
                    (_, 0) => TaskStatus::Success,
                    (0, _) => TaskStatus::Failure,
                    _ => TaskStatus::Partial,
                }
                .word()
                .into();
            }
            let progress = progress.as_object().cloned().unwrap_or_default();
            accounts.remember(self.place()?, progress).await?;
            let present = accounts.stored(&Rights::All, self.place()?).await?;
            if Task(&present).status() == TaskStatus::Stopped {
                break;
            }
        }
        Ok(())
    }

    /// Makes the change of one line. Returns the ID of the document.
    async fn change(&self, task: Task<'_>, mut fields: Fields) -> Result<String, String> {
        let (accounts, account) = (&self.state.accounts, self.account.as_str());
        let rights = accounts.rights(&self.requester.caller, account).await;
        let rights = rights.map_err(|error| Failure::from(error).message)?;
        #[cfg(feature = "console")]
        if task.category() == PEOPLE {
            let mut wanted = people::wanted(fields)?;
            wanted.zone = crate::api::phones::servers::default_zone(&self.state, account);
            let saved = accounts.save_person(&self.requester, account, None, wanted);
            return Ok(saved.await.map_err(|error| Failure::from(error).message)?.id);
        }
        let kind = kind(task.category()).map_err(|failure| failure.message)?;
        let id = match fields.remove("id") {
            Some(Value::String(id)) => id,
            _ => String::new(),
        };
        let changed = if task.action() == DELETE {
            let place = Place { account, kind, id: &id };
            accounts.delete(&self.requester, &rights, place, None).await
        } else {
            let id = (kind.naming == Naming::Number).then_some(id.as_str());
            accounts.create(&self.requester, &rights, account, kind, id, fields).await
        };
        let changed = changed.map_err(|error| Failure::from(error).message)?;
        Ok(Document::of(&changed.data).id().to_owned())
    }
}
