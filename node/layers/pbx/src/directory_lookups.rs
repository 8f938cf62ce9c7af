//! Answers a switch's directory lookups, however they arrive.
//!
//! A node that cannot store has stale phones, so it relays each lookup to a healthy member. It does
//! not just decline, because it may be the only node that the switch can ask.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::peer_requests::{Questions, ask};
use fipple_base::topic::Topic;
use fipple_cluster::net::Locked;
use fipple_cluster::{Cluster, Role, SwitchLink};
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::catalog::Catalog;
use crate::directory::{Directory, FETCH_MAX_BYTES};
use crate::sip_health::Health;

/// After this, a stale answer is better than none: an emergency call may be waiting.
const RELAY_TIMEOUT: Duration = Duration::from_millis(500);

/// Relayed lookups that may wait. A switch has 200 registration threads.
const QUEUE: usize = 256;

#[derive(Encode, Decode)]
struct Lookup {
    #[n(0)]
    number: u64,
    #[n(1)]
    switch: String,
    #[n(2)]
    form: ByteVec,
}

#[derive(Encode, Decode)]
enum Message {
    #[n(0)]
    Ask(#[n(0)] Lookup),
    #[n(1)]
    Answer(#[n(0)] u64, #[n(1)] Option<String>),
}

type Asked = mpsc::Sender<(NodeId, Lookup)>;

/// Takes other members' messages. Clones share their state.
#[derive(Clone, Default)]
pub struct LookupInbox {
    questions: Arc<Mutex<Questions<Option<String>>>>,
    asked: Arc<Mutex<Option<Asked>>>,
}

impl LookupInbox {
    pub fn receive(&self, from: NodeId, bytes: &[u8]) {
        match minicbor::decode(bytes) {
            // An oversized form arrives truncated, so twice the limit is ample.
            Ok(Message::Ask(lookup)) if bytes.len() <= 2 * FETCH_MAX_BYTES => {
                if let Some(asked) = &*self.asked.locked() {
                    let _dropped = asked.try_send((from, lookup));
                }
            }
            Ok(Message::Answer(number, xml)) => self.questions.locked().answered(from, number, xml),
            _ => tracing::debug!(%from, "cannot read a relayed directory lookup"),
        }
    }
}

#[derive(Clone)]
pub struct Lookups {
    pub(crate) cluster: Cluster,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub directory: Directory,
    pub health: Health,
    pub(crate) inbox: LookupInbox,
}

impl Lookups {
    /// None if the switch should ask the next node.
    pub async fn answer(&self, switch: &str, form: &[u8]) -> Option<String> {
        match self.relay(switch, form).await {
            Some(answer) => Some(answer),
            None => self.answer_locally(switch, form).await,
        }
    }

    async fn answer_locally(&self, switch: &str, form: &[u8]) -> Option<String> {
        if let Some(report) = self.health.last_report(switch) {
            self.directory.guard.configure(switch, report.logins);
        }
        self.directory.fetch(switch, form).await
    }

    async fn relay(&self, switch: &str, form: &[u8]) -> Option<String> {
        let to = self.deputy(switch)?;
        let question = |number| {
            let lookup = Lookup { number, switch: switch.to_owned(), form: form.to_vec().into() };
            self.send(to, &Message::Ask(lookup))
        };
        timeout(RELAY_TIMEOUT, ask(&self.inbox.questions, to, question)).await.ok()??
    }

    /// Always the same member, so that it counts all wrong passwords. The attached one is nearest.
    fn deputy(&self, switch: &str) -> Option<NodeId> {
        let cluster = &self.cluster;
        let able = cluster.relief(|it| it.role == Role::Full && cluster.storage(it.id).is_some());
        if able.is_empty() {
            return None;
        }
        let keepers = self.documents.keepers(ACCOUNT_DATABASE)?;
        let members = cluster.members().borrow().clone();
        let link = |node: &NodeId| -> Option<SwitchLink> {
            Some(members.all.get(node)?.switches.iter().find(|fact| fact.name == switch)?.link)
        };
        // One that keeps only its zone's accounts knows the phones of the switches that it serves.
        able.into_iter().filter(|it| keepers.contains(it) || link(it).is_some()).max_by_key(link)
    }

    /// Answers relayed lookups until it is canceled.
    pub(crate) async fn serve(self) {
        let (sender, mut asked) = mpsc::channel(QUEUE);
        *self.inbox.asked.locked() = Some(sender);
        while let Some((from, Lookup { number, switch, form })) = asked.recv().await {
            let answer = if self.may_ask(from, &switch) {
                self.answer_locally(&switch, &form).await
            } else {
                None
            };
            self.send(from, &Message::Answer(number, answer));
        }
    }

    /// Answers contain password hashes, so an edge may ask only for the switches of its own site.
    fn may_ask(&self, member: NodeId, switch: &str) -> bool {
        let edge = self.catalog.now().get(switch).and_then(|switch| switch.edge);
        self.cluster.is_full(member)
            || edge.is_some_and(|edge| edge == member || self.cluster.can_stand_by(member, edge))
    }

    fn send(&self, to: NodeId, message: &Message) -> bool {
        let mut bytes = vec![Topic::Lookups as u8];
        minicbor::encode(message, &mut bytes).is_ok() && self.cluster.send_urgent(to, bytes).is_ok()
    }
}
