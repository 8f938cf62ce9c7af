//! Whether SIP and RTP reach a switch's machine from another one. A backup or standby has no phones
//! until it is needed, so nobody would notice a firewall in front of it.
//!
//! The node beside a managed switch has other members send test `packets` to its `own` ports. The
//! `finding` feeds notices, what-if and planned moves. No automatic failover reads it.

#![cfg_attr(not(unix), allow(dead_code, reason = "only Unix has managed switches"))]

mod feature;
mod finding;
#[cfg(unix)]
mod own;
mod packets;

use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub(crate) use feature::ReachabilityFeature;
pub use finding::Finding;
use finding::{Port, Traffic};
use fipple_base::peer_requests::{ANSWER_TIMEOUT, Questions, ask};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_cluster::net::{Host, Locked};
use fipple_pbx::catalog::{Catalog, Listed, Switches};
use fipple_protocol::NodeId;
use futures_util::{StreamExt, stream};
#[cfg(unix)]
pub(crate) use own::OwnSwitch;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, timeout};

/// Marks these messages within [`Topic::Managed`]. Older members would warn of a new topic.
const MARK: &str = "P";

/// How many questions wait, and how many are answered at a time. Each open Machines page asks one.
const QUESTIONS_MAX: usize = 32;

/// More than a switch has to test.
const PORTS_MAX: usize = 8;

/// Older members never answer, and `fipple status` waits for this.
const LATEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Enough for the check in progress, and another one.
const FRESH_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Serialize, Deserialize)]
enum Message {
    Question(u64, Question),
    Answer(u64, Option<Finding>),
}

#[derive(Serialize, Deserialize)]
enum Question {
    /// The receiver is to send packets with this token.
    Try { address: IpAddr, ports: Vec<Port>, token: u64 },
    /// What it knows about its own ports.
    Latest,
    /// The same after another check.
    Fresh,
}

type Asked = (NodeId, u64, Question);

/// Takes the messages of peers. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct Inbox {
    questions: Arc<Mutex<Questions<Option<Finding>>>>,
    asked: Arc<Mutex<Option<mpsc::Sender<Asked>>>>,
}

impl Inbox {
    /// False if the message is for somebody else.
    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) -> bool {
        let Some(bytes) = bytes.strip_prefix(MARK.as_bytes()) else { return false };
        match serde_json::from_slice(bytes) {
            Ok(Message::Question(number, question)) => {
                if let Some(asked) = &*self.asked.locked() {
                    let _dropped = asked.try_send((from, number, question));
                }
            }
            Ok(Message::Answer(number, finding)) => {
                self.questions.locked().answered(from, number, finding);
            }
            Err(error) => tracing::debug!(%from, %error, "cannot read a message about ports"),
        }
        true
    }
}

/// The last check of this machine.
#[derive(Default)]
struct Latest {
    began: Option<Instant>,
    finding: Option<Finding>,
    /// Whether the check before it found a fault too.
    follows_fault: bool,
    /// Why no check can be made.
    failure: Option<String>,
}

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct Reachability {
    host: Host,
    cluster: Cluster,
    catalog: Catalog,
    inbox: Inbox,
    latest: watch::Sender<Latest>,
    wanted: Arc<Notify>,
}

impl Reachability {
    pub(crate) fn new(host: Host, cluster: Cluster, catalog: Catalog, inbox: Inbox) -> Self {
        inbox.questions.locked().timeout = FRESH_TIMEOUT;
        let (latest, wanted) = Default::default();
        Self { host, cluster, catalog, inbox, latest, wanted }
    }

    /// The last check of a member's machine; none if it could not be checked.
    pub(crate) async fn latest(&self, member: NodeId) -> Option<Finding> {
        self.ask(member, Question::Latest, LATEST_TIMEOUT).await
    }

    /// Checks a member's machine now; none if that cannot be done.
    pub async fn fresh(&self, member: NodeId) -> Option<Finding> {
        self.ask(member, Question::Fresh, FRESH_TIMEOUT).await
    }

    /// Has a member try the phones' port of a switch whose machine does not check itself.
    pub(crate) async fn try_sip(&self, witness: NodeId, switch: &Listed) -> Option<Finding> {
        let address = address_of(switch, switch_on(&self.catalog.now(), witness))?;
        let ports = vec![Port { traffic: Traffic::Sip, number: switch.sip.phones?.port() }];
        let question = Question::Try { address, ports, token: self.token()? };
        self.ask(witness, question, ANSWER_TIMEOUT).await
    }

    /// Answers other members until it is canceled.
    pub(crate) async fn serve(self) {
        let (sender, mut asked) = mpsc::channel(QUESTIONS_MAX);
        *self.inbox.asked.locked() = Some(sender);
        let asked = stream::poll_fn(move |context| asked.poll_recv(context));
        asked.for_each_concurrent(QUESTIONS_MAX, |asked| self.answer(asked)).await;
    }

    async fn answer(&self, (from, number, question): Asked) {
        let finding = match question {
            Question::Latest => self.latest.borrow().finding.clone(),
            // An edge must not make headquarters send packets for it.
            _ if !self.cluster.is_full(from) && !self.is_neighbor(from) => None,
            Question::Try { ports, .. } if ports.len() > PORTS_MAX => None,
            Question::Try { address, ports, token } => self.try_ports(address, ports, token).await,
            Question::Fresh => self.check_again().await,
        };
        self.send(from, &Message::Answer(number, finding));
    }

    async fn try_ports(&self, address: IpAddr, ports: Vec<Port>, token: u64) -> Option<Finding> {
        let local = self.cluster.local();
        let witness = self.cluster.members().borrow().all.get(&local)?.name.clone();
        let id = format!("{token}-{local}");
        let blocked = packets::unanswered(&self.host, address, ports, &id).await;
        Some(Finding { witness, address, blocked, is_one_way: false, is_from_site: false })
    }

    async fn check_again(&self) -> Option<Finding> {
        let (now, mut latest) = (Some(Instant::now()), self.latest.subscribe());
        self.wanted.notify_one();
        let checked = timeout(FRESH_TIMEOUT, latest.wait_for(|it| it.began >= now)).await;
        checked.ok()?.ok()?.finding.clone()
    }

    /// Whether a member's switch is at the same site as this node's.
    fn is_neighbor(&self, member: NodeId) -> bool {
        let all = self.catalog.now();
        let both = switch_on(&all, self.cluster.local()).zip(switch_on(&all, member));
        both.is_some_and(|(own, other)| own.shares_site(other))
    }

    fn token(&self) -> Option<u64> {
        let mut random = [0; 8];
        self.host.random.fill(&mut random).ok().map(|()| u64::from_be_bytes(random))
    }

    async fn ask(&self, to: NodeId, question: Question, patience: Duration) -> Option<Finding> {
        let send = |number| self.send(to, &Message::Question(number, question));
        timeout(patience, ask(&self.inbox.questions, to, send)).await.ok()??
    }

    fn send(&self, to: NodeId, message: &Message) -> bool {
        let text = format!("{}{MARK}{}", char::from(Topic::Managed as u8), json!(message));
        self.cluster.send_document(to, text.as_bytes()).is_ok()
    }
}

fn switch_on(all: &Switches, member: NodeId) -> Option<&Listed> {
    all.iter().find(|switch| switch.machines().any(|it| it == member))
}

/// Where phones beside another switch reach this one. Behind one NAT, that is its local address.
fn address_of(Listed { sip, .. }: &Listed, from: Option<&Listed>) -> Option<IpAddr> {
    let local = sip.phones?.ip();
    let is_public = sip.phone_host.as_ref().is_some_and(|host| *host != local.to_string())
        && from.is_none_or(|other| other.sip.public != sip.public);
    Some(sip.public.filter(|_| is_public).unwrap_or(local))
}
