//! Asks the web servers of accounts what calls do next.

use std::sync::OnceLock;

use async_trait::async_trait;
use fipple_base::address::without_credentials;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::{Kind, Outages};
use fipple_callflow::application::{ARRIVED, Request, Warning, request_id};
use fipple_callflow::engine::{Facts, Fields};
use fipple_rest::events::PivotFailedEvent;
use serde_json::json;
use tokio::time::Instant;

use super::Router;
use super::recent::Recent;
use super::relay::Relay;
use crate::records::steps::Step as Remark;

/// The channel variable with the ID of the call's last request, and the name of the steps that its
/// server has sent. A node that takes the call over before they have begun does not ask again.
pub(super) const ANSWERED: &str = "fipple_answered";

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
    /// Where the steps have a mistake, and which. A feature that is left out has no place.
    pub warnings: Vec<(String, Message)>,
}

/// The first step of a server's answer, unless the request has failed, and what the timeline says.
type Answer = (Option<Fields>, Vec<Remark>);

#[derive(Default)]
pub(super) struct Pivots {
    /// None until the node has joined its cluster, and on a router.
    client: OnceLock<Box<dyn PivotClient>>,
    relay: Relay,
    recent: Recent<Answer>,
    outages: Outages,
}

/// The ID of the request in a decision with these facts.
pub(super) fn id_in(facts: &Facts) -> String {
    request_id(&facts.call, facts.step.saturating_sub(1), facts.variable(ARRIVED))
}

impl Pivots {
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
        let id = id_in(facts);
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
                    self.pivots.recent.note_length(&id, bytes);
                    let warnings = warnings.into_iter().map(|(path, why)| Warning::new(path, why));
                    let warnings = self.warn(account, warnings.collect());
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
        self.pivots.recent.answer(&id).get_or_init(ask).await.clone()
    }
}
