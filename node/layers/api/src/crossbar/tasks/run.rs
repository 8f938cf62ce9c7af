//! Carries out a task.

use std::sync::Arc;

use fipple_base::message::Message;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{Document, Fields, Task, TaskStatus};
use fipple_pbx::accounts::contacts::PhoneBook;
use fipple_pbx::accounts::types::{Naming, Type};
use fipple_pbx::accounts::{Place, Requester, Rights};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
use serde_json::{Map, Value, json};

use super::failures::{Reasons, reason};
use super::people::People;
use super::sheet::Row;
use super::{CONTACTS, CREATE, DELETE, columns, contacts, content, csv_file, kind, lines, read};

/// The most characters of an error: what became of all lines has to fit into one document.
const ERROR_MAX_CHARACTERS: usize = 100;

/// So many errors can be longer, and keep their advice. People read only the first ones.
const LONG_ERRORS: u64 = 50;
const LONG_ERROR_MAX_CHARACTERS: usize = 300;

/// After how many lines a task notes its progress. If its node dies, so many may be tried again.
const NOTED_ROWS: usize = 50;

/// What became of a line: the ID of its document, or why there is none.
pub(super) struct Line {
    pub(super) row: String,
    pub(super) outcome: Result<String, Message>,
}

/// The lines of a task.
enum Work {
    Documents { kind: &'static Type, fields: Vec<String>, rows: Vec<Row>, book: Option<PhoneBook> },
    People(People),
}

impl Work {
    async fn of(run: &Run, task: Task<'_>, input: &[u8]) -> Result<Self, Failure> {
        if task.category() == super::PEOPLE {
            return People::of(run, input).await.map(Self::People);
        }
        let kind = kind(task.category())?;
        let (fields, rows) = read(input, kind, task.action())?;
        let book = match (task.category(), task.action()) {
            (CONTACTS, CREATE) => Some(contacts::phone_book(run).await?),
            _ => None,
        };
        Ok(Self::Documents { kind, fields, rows, book })
    }

    fn count(&self) -> usize {
        match self {
            Self::Documents { rows, .. } => rows.len(),
            Self::People(people) => people.count(),
        }
    }

    async fn line(&mut self, run: &Run, task: Task<'_>, index: usize) -> Line {
        match self {
            Self::Documents { kind, fields, rows, book } => {
                let document = columns::document(kind, fields, &rows[index].cells);
                let outcome = match book {
                    Some(book) => contacts::add(run, book, document).await,
                    None => run.change(task, kind, document).await,
                };
                Line { row: rows[index].number.to_string(), outcome }
            }
            Self::People(people) => people.add(run, index).await,
        }
    }
}

/// A task that this node carries out.
pub(super) struct Run {
    pub(super) state: Arc<ApiState>,
    pub(super) requester: Requester,
    pub(super) account: String,
    pub(super) id: String,
}

impl Run {
    fn place(&self) -> Result<Place<'_>, Failure> {
        Ok(Place { account: &self.account, kind: kind("tasks")?, id: &self.id })
    }

    /// Lets somebody start the task again. If this fails, too, that is possible a minute later.
    pub(super) async fn stop(&self) {
        let stopped = Map::from_iter([("status".to_owned(), "stopped".into())]);
        if let Ok(place) = self.place() {
            let _ = self.state.accounts.remember(place, stopped).await;
        }
    }

    pub(super) async fn work(&self, task: Task<'_>) -> Result<(), Failure> {
        let accounts = &self.state.accounts;
        let input = accounts.attachment(self.place()?, "input").await?;
        let input = content(&input.data)?;
        let mut work = Work::of(self, task, &input).await?;
        let (mut succeeded, mut failed) = (task.succeeded(), task.failed());
        let done = usize::try_from(succeeded + failed).unwrap_or_default();
        let mut output = match accounts.attachment(self.place()?, "output").await {
            Ok(file) if done > 0 => content(&file.data)?,
            _ => lines(vec![vec!["row".to_owned(), "id".to_owned(), "error".to_owned()]])?,
        };
        let mut reasons = Reasons::of(task);
        for place in done..work.count() {
            let Line { row: number, outcome } = work.line(self, task, place).await;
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
                    let short = problem.chars().take(most).collect();
                    reasons.add(&number, problem);
                    vec![number, String::new(), short]
                }
            };
            output.extend(lines(vec![line])?);
            let is_last = place + 1 == work.count();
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
            reasons.store_in(&mut progress);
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

    /// They can end while the task runs.
    pub(super) async fn rights(&self) -> Result<Rights, Message> {
        let rights = self.state.accounts.rights(&self.requester.caller, &self.account).await;
        rights.map_err(reason)
    }

    /// Makes the change of one line. Returns the ID of the document.
    async fn change(
        &self,
        task: Task<'_>,
        kind: &'static Type,
        mut fields: Fields,
    ) -> Result<String, Message> {
        let (accounts, account) = (&self.state.accounts, self.account.as_str());
        let rights = self.rights().await?;
        let id = match fields.remove("id") {
            Some(Value::String(id)) => id,
            _ => String::new(),
        };
        let changed = if task.action() == DELETE {
            let place = Place { account, kind, id: &id };
            if self.requester.scrutiny.is_strict {
                accounts.judge_deletion(&self.requester.scrutiny, place).await.map_err(reason)?;
            }
            accounts.delete(&self.requester, &rights, place, None).await
        } else {
            let id = (kind.naming == Naming::Number).then_some(id.as_str());
            accounts.create(&self.requester, &rights, account, kind, id, fields).await
        };
        let changed = changed.map_err(reason)?;
        Ok(Document::of(&changed.data).id().to_owned())
    }
}
