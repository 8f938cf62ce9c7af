//! Asks other members about their managed switches, and answers them.

use std::sync::{Arc, Mutex};

use fipple_base::peer_requests::{Questions, ask};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_cluster::net::{Host, Locked};
use fipple_protocol::NodeId;
use fipple_rest::operator::SipGapReason;
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::mpsc;

use super::LocalSwitch;
use super::diagnostics::{Answer, Query};
use super::report::Status;
use super::settings::Settings;

/// Questions that may wait for their answer: one for each open Switch page. More are dropped.
const QUEUE: usize = 32;

#[derive(Serialize, Deserialize)]
enum Message {
    Ask { number: u64, settings: Box<Settings> },
    Answer { number: u64, status: Status, is_applying: bool },
    Query { number: u64, query: Query },
    Found { number: u64, answer: Answer },
}

type Asked = (NodeId, Message);

/// Cloning is cheap: clones share their state.
#[derive(Clone, Default)]
pub(crate) struct RemoteSwitches {
    questions: Arc<Mutex<Questions<(Status, bool)>>>,
    queries: Arc<Mutex<Questions<Answer>>>,
    /// None unless this node has a switch to answer for.
    asked: Arc<Mutex<Option<mpsc::Sender<Asked>>>>,
}

impl RemoteSwitches {
    /// The status of a member's switch, and whether it is still applying these settings. None if
    /// the member does not answer, as none does to an edge.
    pub(crate) async fn status(
        &self,
        cluster: &Cluster,
        home: NodeId,
        settings: &Settings,
    ) -> Option<(Status, bool)> {
        let settings = Box::new(settings.clone());
        let question = |number| {
            cluster.is_full(cluster.local())
                && send(cluster, home, &Message::Ask { number, settings })
        };
        ask(&self.questions, home, question).await
    }

    /// Has a member ask its keeper. None does that for an edge.
    pub(crate) async fn diagnose(&self, cluster: &Cluster, node: NodeId, query: Query) -> Answer {
        let question = |number| {
            cluster.is_full(cluster.local())
                && send(cluster, node, &Message::Query { number, query })
        };
        ask(&self.queries, node, question).await.unwrap_or(Err(SipGapReason::NoAnswer))
    }

    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) {
        match serde_json::from_slice(bytes) {
            Ok(question @ (Message::Ask { .. } | Message::Query { .. })) => {
                if let Some(asked) = &*self.asked.locked() {
                    let _dropped = asked.try_send((from, question));
                }
            }
            Ok(Message::Answer { number, status, is_applying }) => {
                self.questions.locked().answered(from, number, (status, is_applying));
            }
            Ok(Message::Found { number, answer }) => {
                self.queries.locked().answered(from, number, answer);
            }
            Err(error) => tracing::debug!(%from, %error, "cannot read a message about a switch"),
        }
    }

    /// Answers until it is canceled. It reads files, so it stays off the thread of the calls.
    pub(crate) async fn serve(self, host: Host, cluster: Cluster, local: LocalSwitch) {
        let (sender, mut asked) = mpsc::channel(QUEUE);
        *self.asked.locked() = Some(sender);
        let (host, cluster, local) = (&host, &cluster, &local);
        let answer = |(from, question)| async move {
            let answer = match question {
                _ if !cluster.is_full(from) => return,
                Message::Ask { number, settings } => {
                    let (is_applying, status) = (local.is_applying(&settings), local.status());
                    Message::Answer { number, status, is_applying }
                }
                Message::Query { number, query } => {
                    Message::Found { number, answer: local.ask(host, &query).await }
                }
                Message::Answer { .. } | Message::Found { .. } => return,
            };
            send(cluster, from, &answer);
        };
        stream::poll_fn(|context| asked.poll_recv(context))
            .for_each_concurrent(QUEUE, answer)
            .await;
    }
}

fn send(cluster: &Cluster, to: NodeId, message: &Message) -> bool {
    let text = format!("{}{}", char::from(Topic::Managed as u8), json!(message));
    cluster.send_document(to, text.as_bytes()).is_ok()
}
