//! Asks the web servers of accounts what calls do next.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use fipple_base::address::without_credentials;
use fipple_base::external::Problem;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::{Kind, Outages};
use fipple_callflow::engine::Fields;
use fipple_callflow::schema::check::flow_findings;
use fipple_cluster::net::Locked;
use fipple_control::calls::AccountCall;
use fipple_model::{Step, view};
use serde_json::json;
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout};

use super::Router;
use crate::records::steps::Step as Remark;

/// How many warnings about an answer the timeline gets. They travel in a channel variable.
const WARNINGS_MAX: usize = 3;

/// How long an answer is kept after its request began: longer than any server may take.
const KEPT_FOR: Duration = Duration::from_secs(15);

/// As many answers as 500 calls a second need.
const KEPT_MAX: usize = 8_192;

/// How long they may be together, in bytes as received. Most have a few hundred, but each may have
/// 64 KB, and takes several times that in memory.
const KEPT_MAX_BYTES: usize = 4 * 1024 * 1024;

/// The epoch of a call's last transfer. Its steps count from the start again after each.
const ARRIVED_VARIABLE: &str = "fipple_arrived";

/// Reaches the web servers of accounts.
#[async_trait]
pub trait PivotClient: Send + Sync {
    /// Sends fields to a server of an account as if it were a webhook, and returns its answer. It
    /// has no time limit.
    async fn ask(
        &self,
        account: &str,
        server: &Fields,
        id: &str,
        fields: &Fields,
    ) -> Result<Bytes, Problem>;
}

/// The first step of a server's answer, unless the request has failed, and what the timeline says.
type Answer = (Option<Fields>, Vec<Remark>);
type FirstStep = Arc<OnceCell<Answer>>;

view! {
    /// What the module `pivot` wants to send.
    struct Request {
        fields: Option<&'a Fields> = "fields";
        timeout_ms: u64 = "timeout_ms";
        uri: &'a str = "uri";
    }
}

/// The requests of the last seconds. The owner of a call decides again if a step takes long, and
/// the server must not hear the same question twice.
#[derive(Default)]
pub(super) struct Pivots {
    /// None until the node has joined its cluster.
    client: OnceLock<Box<dyn PivotClient>>,
    recent: Mutex<Recent>,
    outages: Outages,
}

#[derive(Default)]
struct Recent {
    /// By the ID of the request, with the length of each.
    answers: BTreeMap<String, (FirstStep, usize)>,
    bytes: usize,
    /// The IDs, oldest first.
    order: VecDeque<(Instant, String)>,
}

impl Pivots {
    fn answer(&self, id: &str) -> FirstStep {
        let mut recent = self.recent.locked();
        let Recent { answers, bytes, order } = &mut *recent;
        while let Some((since, old)) = order.front()
            && (since.elapsed() >= KEPT_FOR || answers.len() >= KEPT_MAX || *bytes > KEPT_MAX_BYTES)
        {
            *bytes -= answers.remove(old).map_or(0, |(_, length)| length);
            order.pop_front();
        }
        let new = || {
            order.push_back((Instant::now(), id.to_owned()));
            Default::default()
        };
        answers.entry(id.to_owned()).or_insert_with(new).0.clone()
    }

    fn note_length(&self, id: &str, length: usize) {
        let Recent { answers, bytes, .. } = &mut *self.recent.locked();
        if let Some((_, known)) = answers.get_mut(id) {
            *known += length;
            *bytes += length;
        }
    }

    async fn ask(&self, account: &str, id: &str, request: &str) -> Result<Fields, Problem> {
        let client = self
            .client
            .get()
            .ok_or_else(|| Problem::Later(message!("the node is still starting")))?;
        let request: Fields = serde_json::from_str(request).unwrap_or_default();
        let fields = Request(&request).fields().cloned().unwrap_or_default();
        let limit = Request(&request).timeout_ms();
        let asked = client.ask(account, &request, id, &fields);
        let body = timeout(Duration::from_millis(limit), asked).await;
        let step = body.unwrap_or(Err(Problem::TimedOut)).and_then(|body| {
            self.note_length(id, body.len());
            first_step(&body).map_err(Problem::Final)
        });
        // A login in the URL is no part of a notice.
        let server = Request(&request).uri().rsplit('@').next().unwrap_or_default();
        self.outages.note(Kind::Pivot.of(account, server), step.as_ref().err().map(|it| it as _));
        step
    }
}

impl Router {
    /// Lets callflows ask web servers.
    pub fn ask_through(&self, client: Box<dyn PivotClient>) {
        let _ = self.pivots.client.set(client);
    }

    /// The servers that keep failing.
    pub fn outages(&self) -> &Outages {
        &self.pivots.outages
    }

    /// The first step with which a server answers. Programs of the account hear why there is none.
    pub(super) async fn pivot(
        &self,
        account: &str,
        request: &str,
        call: &AccountCall<'_>,
    ) -> Answer {
        let uuid = &call.channel.uuid;
        let transfer = call.switch.variable(ARRIVED_VARIABLE).await.ok().flatten();
        let transfer = transfer.map(|epoch| format!("-{epoch}")).unwrap_or_default();
        let id = format!("{uuid}-{}{transfer}", call.channel.done);
        let ask = async || {
            let answer = self.pivots.ask(account, &id, request).await;
            let report = |problem: &Problem| {
                tracing::warn!(account, call = uuid, %problem, "the server of a pivot has failed");
                let content = json!({ "call_id": uuid, "reason": problem.to_string() });
                self.events.publish("pivot_failed", account, uuid, content);
            };
            match answer.inspect_err(report) {
                Ok(step) => {
                    let warnings = warnings(&step);
                    (Some(step), warnings)
                }
                Err(problem) => {
                    let request: Fields = serde_json::from_str(request).unwrap_or_default();
                    let url = without_credentials(Request(&request).uri());
                    let Message { value: reason, codes } = problem.message();
                    (None, vec![Remark::PivotFailed { url, reason, codes }])
                }
            }
        };
        self.pivots.answer(&id).get_or_init(ask).await.clone()
    }
}

fn warnings(step: &Fields) -> Vec<Remark> {
    let found = if step.is_empty() { Vec::new() } else { flow_findings(step) };
    let first = found.into_iter().take(WARNINGS_MAX).map(|it| (it.path, it.message));
    first.map(|(path, it)| Remark::Warning { path, text: it.value, codes: it.codes }).collect()
}

/// Reads an answer. An empty one has no step, and ends the call.
fn first_step(body: &[u8]) -> Result<Fields, Message> {
    // PHP sends the byte order mark of a script that was saved on Windows.
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
    if body.is_empty() {
        return Ok(Fields::new());
    }
    if body.starts_with(b"<") {
        return Err(message!("the answer is HTML or TwiML, and not a callflow in JSON"));
    }
    let step: Fields = serde_json::from_slice(body)
        .map_err(|error| message!("the answer is not a callflow in JSON: {0}", error))?;
    if step.is_empty() || !Step(&step).module().is_empty() {
        return Ok(step);
    }
    Err(message!("the answer has no `module`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn long_answers_push_out_the_oldest() {
        let pivots = Pivots::default();
        for id in ["first", "second", "third"] {
            pivots.answer(id).set(Answer::default()).unwrap();
            pivots.note_length(id, KEPT_MAX_BYTES / 2);
        }
        assert!(pivots.answer("second").initialized());
        assert!(!pivots.answer("first").initialized());
    }

    #[test]
    fn an_answer_is_a_step_or_nothing() {
        let step = first_step("\u{feff}\n{\"module\":\"tts\"}".as_bytes()).unwrap();
        assert_eq!(step["module"], "tts");
        assert_eq!(first_step(b" \n"), Ok(Fields::new()));
        for (body, why) in [("<Response/>", "TwiML"), ("[]", "JSON"), (r#"{"a":1}"#, "module")] {
            assert!(first_step(body.as_bytes()).unwrap_err().contains(why), "{body}");
        }
    }
}
