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
use std::sync::Arc;
use std::time::Duration;

pub(crate) use feature::ReachabilityFeature;
pub use finding::Finding;
use finding::{Port, Traffic};
use fipple_base::peer_requests::{ANSWER_TIMEOUT, Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_cluster::net::{Host, address_towards};
use fipple_pbx::catalog::{Catalog, Listed, Switches};
use fipple_protocol::NodeId;
#[cfg(unix)]
pub(crate) use own::OwnSwitch;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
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

/// A finding is absent if the member makes no such check.
static PROTOCOL: Protocol<Question, Option<Finding>, Finding> = Protocol {
    options: Options {
        mark: MARK,
        waiting_max: QUESTIONS_MAX,
        ..Options::new(Topic::Managed, QUESTIONS_MAX)
    },
    request: Envelope::json("Question"),
    response: Envelope::json("Answer"),
    meaning: PeerResult::from_answer,
};

#[derive(Serialize, Deserialize)]
enum Question {
    /// The receiver is to send packets with this token.
    Try { address: IpAddr, ports: Vec<Port>, token: u64 },
    /// What it knows about its own ports.
    Latest,
    /// The same after another check.
    Fresh,
}

/// Takes the messages of peers. Clones share their state.
#[derive(Clone)]
pub(crate) struct Inbox(Rpc<Question, Option<Finding>, Finding>);

impl Default for Inbox {
    fn default() -> Self {
        Self(Rpc::new(&PROTOCOL))
    }
}

impl Inbox {
    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) {
        self.0.receive(from, bytes);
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
        let service = &self;
        let serving = self.inbox.0.serve(&self.cluster, |from, question| {
            Box::pin(async move { Some(service.answer(from, question).await) })
        });
        serving.await;
    }

    async fn answer(&self, from: NodeId, question: Question) -> Option<Finding> {
        match question {
            Question::Latest => self.latest.borrow().finding.clone(),
            // An edge must not make headquarters send packets for it.
            _ if !self.cluster.is_full(from) && !self.is_neighbor(from) => None,
            Question::Try { ports, .. } if ports.len() > PORTS_MAX => None,
            Question::Try { address, ports, token } => self.try_ports(address, ports, token).await,
            Question::Fresh => self.check_again().await,
        }
    }

    async fn try_ports(&self, address: IpAddr, ports: Vec<Port>, token: u64) -> Option<Finding> {
        let local = self.cluster.local();
        // Without the address family, this machine would find every port blocked.
        let own = switch_on(&self.catalog.now(), local).and_then(|switch| switch.sip.phones);
        let lacks_family = match address {
            IpAddr::V4(_) => own.is_some_and(|own| own.is_ipv6()),
            IpAddr::V6(_) => address_towards(&format!("[{address}]:9")).is_err(),
        };
        if lacks_family {
            return None;
        }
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

    /// None if the ports stay untested. A finding is needed to call them open, as well as blocked.
    async fn ask(&self, to: NodeId, question: Question, patience: Duration) -> Option<Finding> {
        match self.inbox.0.ask_within(&self.cluster, to, &question, Some(patience)).await {
            PeerResult::Found(finding) => Some(finding),
            PeerResult::Absent | PeerResult::Unknown => None,
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        PROTOCOL.assert_request_bytes(&Question::Latest, br#"MP{"Question":[7,"Latest"]}"#);
        let address = IpAddr::from([192, 0, 2, 1]);
        PROTOCOL.assert_request_bytes(
            &Question::Try { address, ports: Vec::new(), token: 9 },
            br#"MP{"Question":[7,{"Try":{"address":"192.0.2.1","ports":[],"token":9}}]}"#,
        );
        PROTOCOL.assert_response_bytes(&None, br#"MP{"Answer":[7,null]}"#);
    }
}
