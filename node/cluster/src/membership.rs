//! The task that maintains the member list from the members' facts and the prober's verdicts.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use fipple_protocol::peer::{FactsAge, Hello};
use fipple_protocol::probe::{Effect, Input, Prober, Verdict};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use super::allowance::{Allowance, Rate};
use super::connection::Connection;
use super::facts::{FactBook, Facts, Heard, annex, digest_of_ages, split_annex};
use super::gossip::{Gossip, Outgoing};
use super::identity::Identity;
use super::inbox::Signal;
use super::metrics::Metrics;
use super::paths::{Path, PathWatch};
use super::peers::Peers;
use super::registry::{Registry, Role, Standing};
use super::relay::Reach;
use super::relay::fallback::Fallback;
use super::{Load, Members, Storage, SwitchFact, view};

/// How often a node looks after its connections and its list of members.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(1);

/// The shortest sustained interval between updates of a node's own facts. Changes in between are
/// batched.
pub const FACTS_INTERVAL: Duration = Duration::from_secs(1);

/// How many updates may be sent back to back: a starting node learns its address, finds its relays,
/// and attaches to its switches, all within a second.
pub const FACTS_BURST: u32 = 5;

/// How often an annex is sent again. Comparisons do not notice that one was lost.
const ANNEX_INTERVAL: Duration = Duration::from_secs(30);

/// How long a member that went down is listed.
pub const DOWN_MEMBER_MEMORY: Duration = Duration::from_secs(24 * 3600);

/// Members that are known, with those that are down: twice the largest cluster.
pub const MEMBERS: usize = 256;

/// The sustained rate of membership messages allowed from an edge, per second. It compares facts
/// once a second, and sends updates about as often.
pub const EDGE_MESSAGES_PER_SECOND: u64 = 50;

/// An edge's burst allowance: after an outage it may have news of every member.
pub const EDGE_MESSAGES_BURST: u64 = 2 * MEMBERS as u64;

const EDGE_RATE: Rate = Rate { per_second: EDGE_MESSAGES_PER_SECOND, burst: EDGE_MESSAGES_BURST };

/// What the rest of the node wants others to know.
#[derive(Clone, Default)]
pub(super) struct Publication {
    pub(super) switches: Vec<SwitchFact>,
    pub(super) leaving: bool,
    pub(super) load: Load,
    pub(super) storage: Storage,
    /// The advertised address, if its name was resolved only after the start.
    pub(super) advertised: Option<SocketAddr>,
}

/// The members' task.
pub(super) struct Membership {
    identity: Arc<Identity>,
    peers: Arc<Peers>,
    metrics: Arc<Metrics>,
    prober: Prober,
    gossip: Gossip,
    book: FactBook,
    down_since: BTreeMap<NodeId, Instant>,
    fallback: Fallback,
    path_watch: PathWatch,
    own: Facts,
    /// Whether peers tell it where it is, rather than its operator.
    learns_address: bool,
    /// Whether only an edge has told so far, which may lie.
    is_address_hearsay: bool,
    /// The machine's last address on the network of its default route.
    default_address: Option<IpAddr>,
    /// The same, signed; none before the node knows where it is.
    signed: Option<Vec<u8>>,
    /// The switches that do not fit into those, and when all peers were last sent them.
    annex: (Vec<u8>, Instant),
    /// When the updates sent so far would have ended at one per [`FACTS_INTERVAL`].
    told_until: Instant,
    /// Whether the facts have changed since the last update.
    has_news: bool,
    publication: watch::Receiver<Publication>,
    registry: watch::Receiver<Arc<Registry>>,
    members: watch::Sender<Arc<Members>>,
    /// Whether the list of members may be another one now.
    members_changed: bool,
    /// What edges may still say.
    allowances: BTreeMap<NodeId, Allowance>,
    /// The origin of the prober's time.
    epoch: Instant,
}

/// What the task is made of.
pub(super) struct Parts {
    pub(super) identity: Arc<Identity>,
    pub(super) peers: Arc<Peers>,
    pub(super) metrics: Arc<Metrics>,
    /// What the node says about itself; without an address if it does not know that yet.
    pub(super) own: Facts,
    pub(super) publication: watch::Receiver<Publication>,
    pub(super) members: watch::Sender<Arc<Members>>,
    pub(super) gossip: Gossip,
}

impl Membership {
    pub(super) fn new(parts: Parts) -> Self {
        let book = FactBook::new(parts.peers.endpoint().host().bugs());
        Self {
            prober: Prober::new(parts.identity.id(), parts.own.incarnation),
            identity: parts.identity,
            metrics: parts.metrics,
            gossip: parts.gossip,
            book,
            down_since: BTreeMap::new(),
            fallback: Fallback::default(),
            path_watch: PathWatch::default(),
            learns_address: parts.own.address.is_empty(),
            is_address_hearsay: false,
            default_address: None,
            own: parts.own,
            signed: None,
            annex: (Vec::new(), Instant::now()),
            told_until: Instant::now(),
            has_news: false,
            publication: parts.publication,
            registry: parts.peers.trust().registry(),
            members: parts.members,
            members_changed: true,
            peers: parts.peers,
            allowances: BTreeMap::new(),
            epoch: Instant::now(),
        }
    }

    /// Runs until the node stops.
    pub(super) async fn run(
        mut self,
        mut probes: mpsc::Receiver<Signal>,
        mut signals: mpsc::Receiver<Signal>,
    ) {
        self.introduce();
        let mut upkeep = interval(UPKEEP_INTERVAL);
        upkeep.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut tick = pin!(sleep_until(self.next_tick()));
        loop {
            self.show_members();
            self.gossip.update().await;
            if tick.deadline() != self.next_tick() {
                tick.as_mut().reset(self.next_tick());
            }
            tokio::select! {
                // Peers control how many signals arrive, so the work that they could starve goes
                // first.
                biased;
                () = &mut tick => {
                    self.probe(Input::Tick);
                    self.tell_news();
                    if !self.peers.are_connected(&self.own.relays) {
                        self.keep_within_reach();
                    }
                }
                _ = upkeep.tick() => {
                    self.keep_within_reach();
                    self.keep_paths();
                    self.follow_machine();
                    self.forget_the_long_gone();
                    self.tell_of_new_certificate();
                    let (annex, sent) = &self.annex;
                    self.has_news |= !annex.is_empty() && sent.elapsed() > ANNEX_INTERVAL;
                }
                Ok(()) = self.publication.changed() => self.publish(),
                outgoing = self.gossip.next() => self.say(outgoing),
                Some(probe) = probes.recv() => {
                    self.take(probe);
                    // However many probes come, the others get their turn.
                    if let Ok(signal) = signals.try_recv() {
                        self.take(signal);
                    }
                }
                signal = signals.recv() => match signal {
                    Some(signal) => self.take(signal),
                    None => return,
                },
            }
        }
    }

    /// When there is something to do again though nothing comes in.
    fn next_tick(&self) -> Instant {
        let of_prober = self.epoch + Duration::from_millis(self.prober.next_tick_ms());
        self.news_due().map_or(of_prober, |news| news.min(of_prober))
    }

    fn take(&mut self, signal: Signal) {
        match signal {
            Signal::Probe { from, message } => self.probe(Input::Received { from, message }),
            Signal::Stopped(node) => self.probe(Input::Stopped(node)),
            Signal::Connected(peer) => {
                self.probe(Input::Heard(peer));
                self.tell([peer]);
                if let Some(connection) = self.peers.connection(peer) {
                    self.compare_with(&connection);
                }
            }
            Signal::Greeted { peer, hello } if self.may_say(peer) => self.greeted(peer, hello),
            Signal::Told { peer, facts } if self.may_say(peer) => self.hear(peer, &facts),
            Signal::Compared { peer, digest } if self.may_say(peer) => self.compared(peer, digest),
            Signal::Known { peer, mut ages } if self.may_say(peer) => {
                self.find_copy(peer, &ages);
                // chitchat would allocate state for every node id it sees.
                ages.retain(|age| {
                    age.node == self.identity.id() || self.book.get(age.node).is_some()
                });
                self.gossip.answer(peer, &ages);
            }
            // It finds out by comparing again.
            _ => {}
        }
    }

    /// Detects another machine that started later under this node's identity. An edge may lie.
    fn find_copy(&self, peer: NodeId, ages: &[FactsAge]) {
        if !self.is_full(peer) {
            return;
        }
        let own = self.own.age(self.identity.id());
        let is_later =
            |age: &FactsAge| age.node == own.node && age.started_at_ms > own.started_at_ms;
        if ages.iter().any(is_later) && !self.peers.found_copy() {
            tracing::error!(
                "another machine runs with a copy of this node's data directory, and both fail: \
                 stop one of them, delete its data directory, and let it join as a new node"
            );
        }
    }

    /// Whether a peer is within the rate limit for edges. Each message can cost this node a copy of
    /// all members' facts.
    fn may_say(&mut self, peer: NodeId) -> bool {
        if self.is_full(peer) {
            return true;
        }
        let now = Instant::now();
        let allowance = self.allowances.entry(peer);
        allowance.or_insert_with(|| Allowance::new(EDGE_RATE, now)).take(now, 1)
    }

    /// Learns from a peer where this node is, if it does not know.
    fn greeted(&mut self, peer: NodeId, hello: Hello) {
        tracing::debug!(%peer, version = hello.version, "received a hello from a peer");
        let is_full = self.is_full(peer);
        let observed = hello.observed.and_then(|observed| observed.parse::<SocketAddr>().ok());
        if let Some(observed) = observed.filter(|observed| self.is_now_at(*observed, is_full)) {
            tracing::info!(%observed, %peer, "learned this node's own address from a peer");
            self.own.address = observed.to_string();
            self.is_address_hearsay = true;
            self.introduce();
        }
        self.is_address_hearsay &= !is_full;
    }

    /// Follows a new DHCP lease. Connections migrate, so no peer's hello would report it.
    fn follow_machine(&mut self) {
        let network = &self.peers.endpoint().host().network;
        let Some(new) = network.default_address() else { return };
        let old = *self.default_address.get_or_insert(new);
        // With two uplinks, the default route changes while both addresses stay.
        if old == new || network.bind_udp(SocketAddr::new(old, 0)).is_ok() {
            return;
        }
        self.default_address = Some(new);
        let learned = self.learns_address.then_some(&mut self.own.address);
        for text in learned.into_iter().chain(&mut self.own.site_address) {
            if let Some(known) = text.parse::<SocketAddr>().ok().filter(|it| it.ip() == old) {
                *text = SocketAddr::new(new, known.port()).to_string();
            }
        }
        self.introduce();
    }

    fn is_now_at(&self, observed: SocketAddr, is_believed: bool) -> bool {
        let network = &self.peers.endpoint().host().network;
        let is_ours = |ip: IpAddr| network.bind_udp(SocketAddr::new(ip, 0)).is_ok();
        match self.own.address.parse::<SocketAddr>() {
            Ok(_) if !self.learns_address => false,
            Ok(known) if is_believed && self.is_address_hearsay && !observed.ip().is_loopback() => {
                known != observed
            }
            Ok(known) => {
                (is_believed || is_ours(observed.ip()))
                    && has_moved(known.ip(), observed.ip(), is_ours)
            }
            Err(_) => true,
        }
    }

    // --- What members say about themselves ---

    /// Tells others of this node, once it knows where they reach it.
    fn introduce(&mut self) {
        if let Ok(address) = self.own.address.parse() {
            self.peers.set_own_address(address);
            self.tell_what_changed();
        }
    }

    /// Sends a message from chitchat to a peer.
    fn say(&mut self, outgoing: Outgoing) {
        match outgoing {
            // One that is not connected is dialled: it may have been taken for dead, or have died
            // without a word.
            Outgoing::Comparison(node) => match self.peers.connected(node) {
                Ok(connection) => self.compare_with(&connection),
                Err(_) if self.peers.is_out_of_reach(node) && self.may_be_alive(node) => {
                    self.probe(Input::Unreached(node));
                }
                Err(_) => {}
            },
            Outgoing::Facts(peer, facts) => {
                let local = self.identity.id();
                for (node, signed) in facts {
                    let signed = self.peers.endpoint().host().bugs().passed_on(signed);
                    if node == local || node != peer && self.is_alive(node) {
                        self.send_facts(peer, &signed);
                    }
                }
            }
        }
    }

    fn compare_with(&self, connection: &Connection) {
        let _next_time = connection.send_comparison(self.digest());
    }

    /// Asks a peer for what is newer there, if it does not know the same.
    fn compared(&mut self, peer: NodeId, digest: u64) {
        // What was said on a connection that has ended says nothing of the peer any more.
        let Some(connection) = self.peers.connection(peer) else { return };
        self.probe(Input::Heard(peer));
        if digest != self.digest() {
            let known = self.book.iter().map(|(node, facts)| facts.age(node));
            let _next_time = connection.send_known(known.chain(self.own_age()).collect());
        }
    }

    /// A digest that is equal on members with the same facts about all live nodes.
    fn digest(&self) -> u64 {
        let others = self.living().map(|(node, facts)| facts.age(node));
        let mut ages: Vec<_> = others.chain(self.own_age()).collect();
        ages.sort_unstable();
        digest_of_ages(&ages)
    }

    /// How new this node's own facts are; none before it has any.
    fn own_age(&self) -> Option<FactsAge> {
        self.signed.is_some().then(|| self.own.age(self.identity.id()))
    }

    /// The other live members and their facts. Dead ones are eventually forgotten, and gossip must
    /// not bring them back.
    fn living(&self) -> impl Iterator<Item = (NodeId, &Facts)> {
        self.book.iter().filter(|(node, _)| self.is_alive(*node))
    }

    fn is_alive(&self, node: NodeId) -> bool {
        self.prober.verdict(node) == Some(Verdict::Alive)
    }

    /// Whether a member is alive for this node, or a full member still has a path to it.
    fn may_be_alive(&self, node: NodeId) -> bool {
        let reaches = |(other, facts): (NodeId, &Facts)| {
            facts.paths.as_ref().is_some_and(|paths| paths.to(node) != Path::Blocked)
                && self.is_full(other)
        };
        self.is_alive(node) || self.living().any(reaches)
    }

    fn is_full(&self, node: NodeId) -> bool {
        self.peers.trust().standing(node) == Standing::Enrolled(Role::Full)
    }

    /// Handles a member's facts, received from the peer `by`.
    fn hear(&mut self, by: NodeId, message: &[u8]) {
        let (facts, annex) = split_annex(message);
        let (local, trust) = (self.identity.id(), self.peers.trust());
        let belongs = |node| node != local && matches!(trust.standing(node), Standing::Enrolled(_));
        match self.book.hear(facts, belongs) {
            Heard::News(node) => {
                let was_known = self.peers.takes_annexes(node);
                self.learn(node, facts);
                // It has had this node's facts without their annex so far.
                if !self.annex.0.is_empty() && !was_known && self.peers.takes_annexes(node) {
                    self.tell([node]);
                }
            }
            Heard::Nothing => {}
            Heard::Refused(why) => {
                self.metrics.facts_refused.inc();
                self.peers.accuse(by, &format!("facts about a member, because {why}"));
            }
        }
        self.members_changed |= self.book.hear_annex(by, facts, annex);
    }

    fn learn(&mut self, node: NodeId, signed: &[u8]) {
        let Some(facts) = self.book.get(node) else { return };
        self.gossip.keep(facts.age(node), signed);
        if let Ok(address) = facts.address.parse() {
            self.peers.learn_address(node, address);
        }
        self.peers.learn_reach(node, Reach::of(facts, &self.own));
        let incarnation = facts.incarnation;
        let is_full = self.is_full(node);
        self.members_changed = true;
        self.probe(Input::Joined { node, incarnation, is_full });
    }

    fn publish(&mut self) {
        let publication = self.publication.borrow_and_update().clone();
        self.own.switches = publication.switches;
        self.own.leaving = publication.leaving;
        self.own.load = publication.load;
        self.own.storage = Some(publication.storage as u8);
        if let Some(address) = publication.advertised {
            self.own.address = address.to_string();
            self.learns_address = false;
            self.peers.set_own_address(address);
        }
        self.tell_what_changed();
    }

    fn tell_of_new_certificate(&mut self) {
        let expires_at_ms = self.peers.endpoint().certificate_expires_at_ms();
        if std::mem::replace(&mut self.own.certificate_expires_at_ms, expires_at_ms)
            != expires_at_ms
        {
            self.tell_what_changed();
        }
    }

    /// Says through whom this node is reached, if that has changed.
    fn keep_within_reach(&mut self) {
        let relays = self.peers.keep_within_reach();
        if relays != self.own.relays {
            self.own.relays = relays;
            self.tell_what_changed();
        }
    }

    /// Looks after the path to each member, and publishes those that have changed.
    fn keep_paths(&mut self) {
        let is_full = self.is_full(self.identity.id());
        let mut seen = Vec::new();
        for (node, _) in self.book.iter() {
            let is_alive = self.is_alive(node);
            let path = self.fallback.check(&self.peers, node, is_alive);
            // Nobody dials through an edge, so an outage need not make all edges speak up.
            if is_full || is_alive {
                seen.push((node, path));
            }
        }
        self.fallback.return_to_direct(&self.peers);
        let published = self.own.paths.get_or_insert_default();
        if let Some(paths) = self.path_watch.update(Instant::now(), seen, published) {
            *published = paths;
            self.tell_what_changed();
        }
    }

    fn tell_what_changed(&mut self) {
        self.has_news = true;
        self.members_changed = true;
        self.tell_news();
    }

    /// When the next update of this node's facts may be sent; none if nothing has changed, or the
    /// node does not know its address.
    fn news_due(&self) -> Option<Instant> {
        let is_told = self.has_news && !self.own.address.is_empty();
        is_told.then(|| {
            self.told_until.checked_sub(FACTS_INTERVAL * (FACTS_BURST - 1)).unwrap_or(self.epoch)
        })
    }

    /// Sends this node's changed facts to all peers, subject to the rate limit. They pass them on
    /// to nodes that are not connected.
    fn tell_news(&mut self) {
        let now = Instant::now();
        if self.news_due().is_none_or(|due| due > now) {
            return;
        }
        self.told_until = self.told_until.max(now) + FACTS_INTERVAL;
        self.has_news = false;
        self.own.revision += 1;
        self.sign();
        self.tell(self.peers.connected_peers().into_iter().map(|(peer, _)| peer));
    }

    /// Tells these peers what this node says about itself.
    fn tell(&self, peers: impl IntoIterator<Item = NodeId>) {
        let Some(facts) = &self.signed else { return };
        let whole = [&facts[..], &self.annex.0].concat();
        for peer in peers {
            // An earlier release ends the connection over a long message.
            self.send_facts(peer, if self.peers.takes_annexes(peer) { &whole } else { facts });
        }
    }

    fn send_facts(&self, peer: NodeId, signed: &[u8]) {
        if let Some(connection) = self.peers.connection(peer) {
            // If the queue is full, the next comparison delivers them.
            let _next_time = connection.send_facts(signed.to_vec());
        }
    }

    fn sign(&mut self) {
        match self.own.sign(&self.identity) {
            Ok((facts, rest)) => {
                let (annex, left_out) = annex(&rest);
                self.annex = (annex, Instant::now());
                if left_out > 0 {
                    tracing::warn!(
                        left_out,
                        "this node has too many switches to announce: other nodes will not see \
                         all of them"
                    );
                }
                self.gossip.keep(self.own.age(self.identity.id()), &facts);
                self.signed = Some(facts);
            }
            Err(error) => tracing::error!(%error, "cannot sign the facts about this node"),
        }
    }

    // --- Probes ---

    fn probe(&mut self, input: Input) {
        let now_ms = self.epoch.elapsed().as_millis() as u64;
        for effect in self.prober.handle(now_ms, input) {
            match effect {
                Effect::Send { to, message } => self.peers.send_probe(to, &message),
                Effect::Changed { node, verdict } => self.judged(node, verdict),
                Effect::Refuted { incarnation } => {
                    tracing::info!(
                        incarnation,
                        "other nodes thought this node was down; it has told them that it is alive"
                    );
                    self.own.incarnation = incarnation;
                    self.has_news = true;
                }
            }
        }
    }

    fn judged(&mut self, node: NodeId, verdict: Verdict) {
        self.members_changed = true;
        let name = self.book.get(node).map(|facts| facts.name.as_str()).unwrap_or_default();
        match verdict {
            Verdict::Down => {
                tracing::warn!(%node, name, "a member is down");
                self.metrics.members_lost.inc();
                self.peers.disconnect(node);
                self.down_since.insert(node, Instant::now());
            }
            Verdict::Alive | Verdict::Unheard => {
                tracing::info!(%node, name, "a member is alive");
                self.down_since.remove(&node);
            }
        }
    }

    /// Forgets excluded nodes, members that went down long ago, and the longest gone if there are
    /// too many.
    fn forget_the_long_gone(&mut self) {
        let belongs =
            |node: &NodeId| matches!(self.peers.trust().standing(*node), Standing::Enrolled(_));
        let former: Vec<_> =
            self.book.iter().map(|(node, _)| node).filter(|node| !belongs(node)).collect();
        for node in former {
            self.forget(node);
        }
        let longest_gone = self.down_since.iter().min_by_key(|(_, since)| **since);
        let Some((node, since)) = longest_gone.map(|(node, since)| (*node, *since)) else { return };
        if since.elapsed() > DOWN_MEMBER_MEMORY || self.book.iter().count() >= MEMBERS {
            self.forget(node);
        }
    }

    fn forget(&mut self, node: NodeId) {
        self.down_since.remove(&node);
        self.allowances.remove(&node);
        self.fallback.forget(node);
        self.book.forget(node);
        self.gossip.forget(node);
        self.members_changed = true;
        self.peers.forget_address(node);
        self.probe(Input::Forgotten(node));
    }

    /// Publishes the list of members, if it may be another one now.
    fn show_members(&mut self) {
        let registry_changed = self.registry.has_changed().unwrap_or_default();
        if !std::mem::take(&mut self.members_changed) && !registry_changed {
            return;
        }
        let registry = self.registry.borrow_and_update();
        let members = view::members(self.identity.id(), &self.own, &self.book, &registry, |node| {
            self.prober.verdict(node)
        });
        self.metrics.count_members(&members, registry.members().count());
        drop(registry);
        let all = self.book.iter().chain([(self.identity.id(), &self.own)]);
        let storage: BTreeMap<_, _> =
            all.filter_map(|(node, it)| Some((node, Storage::from_code(it.storage?)))).collect();
        let before = std::mem::replace(&mut self.peers.lock().storage, storage.clone());
        self.members.send_if_modified(|shown| {
            let changed = shown.all != members.all || before != storage;
            if changed {
                *shown = Arc::new(members);
            }
            changed
        });
    }
}

/// Whether a node that learnt its address from peers has moved, given that a peer sees it
/// elsewhere. It has if the known address is loopback, or if the machine has the new address and
/// not the old one. Behind a NAT peers may see several addresses, none of them the machine's; the
/// first is kept.
fn has_moved(known: IpAddr, observed: IpAddr, is_ours: impl Fn(IpAddr) -> bool) -> bool {
    match (known.is_loopback(), observed.is_loopback()) {
        (true, false) => true,
        (false, true) => false,
        _ => known != observed && is_ours(observed) && !is_ours(known),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_moves_with_its_machine_and_never_to_where_only_that_reaches_it() {
        let moved = |known: &str, observed: &str, ours: &[&str]| {
            has_moved(known.parse().unwrap(), observed.parse().unwrap(), |ip| {
                ip.is_loopback() || ours.contains(&ip.to_string().as_str())
            })
        };
        assert!(
            moved("127.0.0.1", "192.0.2.1", &["192.0.2.1"]),
            "its first peer was on the same machine"
        );
        assert!(moved("::1", "192.0.2.1", &[]), "and it is behind a NAT");
        assert!(!moved("192.0.2.1", "127.0.0.1", &["192.0.2.1"]));
        assert!(!moved("192.0.2.1", "127.0.0.1", &[]));
        assert!(
            moved("192.0.2.1", "192.0.2.2", &["192.0.2.2"]),
            "its machine has another address now"
        );
        assert!(!moved("192.0.2.1", "192.0.2.2", &["192.0.2.1", "192.0.2.2"]), "it has both");
        assert!(!moved("192.0.2.1", "198.51.100.1", &[]), "a NAT with two addresses");
    }
}
