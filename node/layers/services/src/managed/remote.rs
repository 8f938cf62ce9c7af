//! Asks other members about their managed switches, and answers them.

use std::sync::{Arc, Mutex};

use fipple_base::peer_requests::{Questions, ask};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::mpsc;

use super::LocalSwitch;
use super::report::Status;
use super::settings::Settings;

/// Questions that may wait for their answer: one for each open Switch page. More are dropped.
const QUEUE: usize = 32;

#[derive(Serialize, Deserialize)]
enum Message {
    Ask { number: u64, settings: Box<Settings> },
    Answer { number: u64, status: Status, is_applying: bool },
}

type Asked = (NodeId, u64, Box<Settings>);

/// Cloning is cheap: clones share their state.
#[derive(Clone, Default)]
pub struct RemoteSwitches {
    questions: Arc<Mutex<Questions<(Status, bool)>>>,
    /// None unless this node has a switch to answer for.
    asked: Arc<Mutex<Option<mpsc::Sender<Asked>>>>,
}

impl RemoteSwitches {
    /// The status of a member's switch, and whether it is still applying these settings. None if
    /// the member does not answer, as none does to an edge.
    pub async fn status(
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

    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) {
        match serde_json::from_slice(bytes) {
            Ok(Message::Ask { number, settings }) => {
                if let Some(asked) = &*self.asked.locked() {
                    let _dropped = asked.try_send((from, number, settings));
                }
            }
            Ok(Message::Answer { number, status, is_applying }) => {
                self.questions.locked().answered(from, number, (status, is_applying));
            }
            Err(error) => tracing::debug!(%from, %error, "cannot read a message about a switch"),
        }
    }

    /// Answers until it is canceled. It reads files, so it stays off the thread of the calls.
    pub(crate) async fn serve(self, cluster: Cluster, local: LocalSwitch) {
        let (sender, mut asked) = mpsc::channel(QUEUE);
        *self.asked.locked() = Some(sender);
        while let Some((from, number, settings)) = asked.recv().await {
            if cluster.is_full(from) {
                let (is_applying, status) = (local.is_applying(&settings), local.status());
                send(&cluster, from, &Message::Answer { number, status, is_applying });
            }
        }
    }
}

fn send(cluster: &Cluster, to: NodeId, message: &Message) -> bool {
    let text = format!("{}{}", char::from(Topic::Managed as u8), json!(message));
    cluster.send_document(to, text.as_bytes()).is_ok()
}
