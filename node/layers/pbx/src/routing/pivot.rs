//! Asks the web servers of accounts what calls do next.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::address::without_credentials;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::{Kind, Outages};
use fipple_callflow::application::{ARRIVED, Request, request_id};
use fipple_callflow::engine::{Facts, Fields};
use fipple_cluster::net::Locked;
use fipple_rest::events::PivotFailedEvent;
use serde_json::json;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::Router;
use super::relay::Relay;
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

/// Reaches the web servers of accounts.
#[async_trait]
pub trait PivotClient: Send + Sync {
    /// Sends a request with this ID to a server of an account, within its time limit.
    async fn ask(&self, account: &str, id: &str, request: &Request) -> Result<Reply, Message>;
}

/// What a server has answered.
#[derive(Debug, Default)]
pub struct Reply {
    pub status: u16,
    /// The length of the body.
    pub bytes: usize,
    /// The first step; empty if the call ends.
    pub step: Fields,
    /// Where the steps have a mistake, and which.
    pub warnings: Vec<(String, Message)>,
}

/// The first step of a server's answer, unless the request has failed, and what the timeline says.
type Answer = (Option<Fields>, Vec<Remark>);
type FirstStep = Arc<OnceCell<Answer>>;

/// The requests of the last seconds. The owner of a call decides again if a step takes long, and
/// the server must not hear the same question twice.
#[derive(Default)]
pub(super) struct Pivots {
    /// None until the node has joined its cluster, and on a router.
    client: OnceLock<Box<dyn PivotClient>>,
    relay: Relay,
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

    /// Sends a request from this node.
    pub(super) async fn ask(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<Reply, Message> {
        let client = self.client.get().ok_or_else(|| message!("the node is still starting"))?;
        let reply = client.ask(account, id, request).await;
        // A login or a token in the URL is no part of a notice.
        let outage = Kind::Pivot.of(account, &without_credentials(&request.uri));
        self.outages.note_coded(outage, reply.as_ref().err().cloned());
        reply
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

    /// What carries pivots between routers and full members.
    pub fn relay(&self) -> &Relay {
        &self.pivots.relay
    }

    /// The first step with which a server answers. Programs of the account hear why there is none.
    pub(super) async fn pivot(&self, account: &str, request: &Request, facts: &Facts) -> Answer {
        let id = request_id(&facts.call, facts.step.saturating_sub(1), facts.variable(ARRIVED));
        let ask = async || {
            let began = Instant::now();
            let reply = match cfg!(feature = "server") {
                true => self.pivots.ask(account, &id, request).await,
                false => self.ask_full_member(account, &id, request).await,
            };
            let (url, took_ms) = (without_credentials(&request.uri), began.elapsed().as_millis());
            let took_ms = u32::try_from(took_ms).unwrap_or(u32::MAX);
            match reply {
                Ok(Reply { status, bytes, step, warnings }) => {
                    self.pivots.note_length(&id, bytes);
                    let warnings = warnings.into_iter().take(WARNINGS_MAX).map(|(path, why)| {
                        Remark::Warning { path, text: why.value, codes: why.codes }
                    });
                    let asked = Remark::Pivot { url, status, took_ms };
                    (Some(step), [asked].into_iter().chain(warnings).collect())
                }
                Err(Message { value: reason, codes }) => {
                    let call = &facts.call;
                    tracing::warn!(account, call, reason, "the server of a pivot has failed");
                    let content = json!(PivotFailedEvent { call_id: call, reason: &reason });
                    self.events.publish("pivot_failed", account, call, content);
                    (None, vec![Remark::PivotFailed { url, reason, codes, took_ms: Some(took_ms) }])
                }
            }
        };
        self.pivots.answer(&id).get_or_init(ask).await.clone()
    }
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
}
