//! What a handler returns: a [`Success`] or a [`Failure`]. `envelope` turns either into JSON.

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_base::message::{Coded, Codes, Message};
pub use fipple_rest::Gaps;
use fipple_rest::{SuccessFields, UnansweredNode};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::csv::CsvPage;

/// Continues if the client leaves, so that no half of a change remains.
pub async fn to_the_end(
    work: impl Future<Output = Result<Response, Failure>> + Send + 'static,
) -> Result<Response, Failure> {
    let message = "The request has failed. Look at the result before you repeat it.";
    let failed = |_| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message);
    fipple_cluster::spawn(work).await.map_err(failed)?
}

/// The response to a request that was carried out.
#[derive(Clone, Debug)]
pub struct Success {
    pub status: StatusCode,
    pub data: Box<RawValue>,
    pub gaps: Option<Gaps>,
    pub fields: SuccessFields,
    /// The fields next to `data` that only this route has.
    pub(crate) extra: Map<String, Value>,
    /// Whether the entries of a node that does not answer are missing from a list.
    pub(super) lacks_a_node: bool,
    /// Whether a list has more entries than it can show.
    pub(super) is_truncated: bool,
    pub codes: Codes,
    /// What a CSV file has in place of `data`.
    pub csv: Option<Box<CsvPage>>,
}

impl Success {
    /// 200 with `data`.
    pub fn ok(data: &impl Serialize) -> Result<Self, Failure> {
        let data = to_raw_value(data).map_err(|error| {
            let message = format!("The response cannot be written as JSON: {error}.");
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message)
        })?;
        let (status, extra) = (StatusCode::OK, Map::new());
        Ok(Self {
            status,
            data,
            lacks_a_node: false,
            is_truncated: false,
            gaps: None,
            fields: SuccessFields::default(),
            extra,
            codes: Codes::default(),
            csv: None,
        })
    }

    /// 200 with `data` that has sentences in it.
    pub fn coded(data: Coded<impl Serialize>) -> Result<Self, Failure> {
        Ok(Self { codes: data.codes, ..Self::ok(&data.value)? })
    }

    /// Replaces the status 200.
    pub fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Adds the revision of the document in `data`.
    pub fn revision(mut self, revision: String) -> Self {
        self.fields.revision = Some(revision);
        self
    }

    /// Adds the token of a session.
    pub fn auth_token(mut self, token: String) -> Self {
        self.fields.auth_token = Some(token);
        self
    }

    /// Adds the name after which the next page of a list starts, if there may be one.
    pub fn next(mut self, next: Option<String>) -> Self {
        self.fields.next = next;
        self
    }

    /// Adds a field next to `data`.
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.extra.insert(name.to_owned(), value.into());
        self
    }

    /// Adds the fields of an object next to `data`.
    pub fn beside(mut self, fields: Value) -> Self {
        if let Value::Object(fields) = fields {
            self.extra.extend(fields);
        }
        self
    }

    /// Says what is missing from a list.
    pub fn gaps(self, gaps: Gaps) -> Self {
        let lacks_a_node = !gaps.unanswered.is_empty();
        Self { lacks_a_node, is_truncated: gaps.truncated, gaps: Some(gaps), ..self }
    }

    /// Where the next page of a list starts.
    pub(super) fn cursor(&self) -> Option<&str> {
        self.fields.next.as_deref().or(self.fields.next_start_key.as_deref())
    }

    /// Names the nodes whose entries are missing from a list in Crossbar's form.
    pub(super) fn unanswered(self, nodes: Vec<UnansweredNode>) -> Self {
        Self { lacks_a_node: !nodes.is_empty(), ..self }.with("unanswered", json!(nodes))
    }

    /// Says whether a list has more entries than it can show.
    pub fn truncated(self, is_truncated: bool) -> Self {
        Self { is_truncated, ..self }.with("truncated", is_truncated)
    }
}

/// The response to a request that was not carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The HTTP status.
    pub status: StatusCode,
    /// A word for programs.
    pub code: &'static str,
    /// A sentence for people: what is wrong, and what to do about it.
    pub message: String,
    /// The same for the command line, if `message` names requests or headers.
    pub for_commands: Option<Box<str>>,
    /// How long to wait before trying again, if that can help.
    pub retry_after_seconds: Option<u32>,
    /// Details for programs.
    pub data: Option<Value>,
    /// Whether the JSON has the form that Kazoo's Crossbar gives errors.
    pub is_crossbar: bool,
    /// For the sentences in `message` and `data`.
    pub codes: Codes,
}

impl Failure {
    /// A failure that trying again does not fix.
    pub fn new(status: StatusCode, code: &'static str, message: impl Into<String>) -> Self {
        Self {
            status,
            code,
            message: message.into(),
            for_commands: None,
            retry_after_seconds: None,
            data: None,
            is_crossbar: false,
            codes: Codes::default(),
        }
    }

    /// The same for a message with arguments.
    pub fn coded(status: StatusCode, code: &'static str, message: Message) -> Self {
        let Message { value, codes } = message.sentence();
        Self { codes, ..Self::new(status, code, value) }
    }

    /// Words it for the command line.
    pub fn for_commands(self, message: &str) -> Self {
        Self { for_commands: Some(message.into()), ..self }
    }

    /// Adds a sentence that the command line leaves out.
    pub fn rest_hint(self, hint: &str) -> Self {
        let message = format!("{} {hint}", self.message);
        Self { for_commands: Some(self.message.into()), message, ..self }
    }

    /// Adds details for programs.
    pub fn with(self, data: Value) -> Self {
        Self { data: Some(data), ..self }
    }

    /// Tells the client to try again after this many seconds.
    pub fn retry_after(self, seconds: u32) -> Self {
        Self { retry_after_seconds: Some(seconds), ..self }
    }
}

/// Travels through axum as an extension of an empty response.
#[derive(Clone)]
pub enum Outcome {
    Success(Box<Success>),
    Failure(Failure),
}

impl IntoResponse for Success {
    fn into_response(self) -> Response {
        carry(Outcome::Success(Box::new(self)))
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        carry(Outcome::Failure(self))
    }
}

fn carry(outcome: Outcome) -> Response {
    let mut response = Response::new(Body::empty());
    response.extensions_mut().insert(outcome);
    response
}
