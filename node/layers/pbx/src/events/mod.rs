//! What happens to calls and phones, for programs that listen.
//!
//! The attached node makes an event of what its switch reports, and hands it to its own listeners
//! and to the nodes that have some for this account. Nobody else gets it. It remembers the events
//! of the last minute, so that a program can continue where it was, at any node.

mod groups;
mod leg_event;
mod listeners;
mod listening;
mod live_event;
mod message;
mod metrics;
mod recent;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::peer_requests::{PeerResult, Rpc, Ticket};
use fipple_cluster::net::{Clock, Host, Locked};
use fipple_cluster::planted::{Bugs, Planted};
use fipple_cluster::{Cluster, MemberState, Shared};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::NodeId;
use fipple_protocol::esl::Event;
use fipple_store::documents::Documents;
use futures_util::future::join_all;
use groups::Groups;
pub(crate) use leg_event::{Identity, LegEvent};
use listeners::Listeners;
pub use listening::Listening;
pub use live_event::{Filter, LiveEvent, MISSED};
pub use message::examples;
use message::{Details, Message, REPLAYS, Replay};
use metrics::Metrics;
pub use recent::EventId;
use recent::{Page, REMEMBERED_MS, Recent};
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

/// How often a node says whose events it needs, and how long the others remember it.
const ASK_INTERVAL: Duration = Duration::from_secs(5);
const ASKED_FOR: Duration = Duration::from_secs(16);

/// How long an event can be under way to another node, over a connection that is repaired.
const UNDER_WAY: Duration = Duration::from_secs(4);

/// How many messages with earlier events a node takes from another one: all that it remembers.
const PAGES_MAX: usize = 20;

/// The events of all calls and phones. Cloning is cheap: clones share their listeners.
#[derive(Clone)]
pub struct Events {
    inner: Shared<Inner>,
}

struct Inner {
    clock: Arc<dyn Clock>,
    listeners: Mutex<Listeners>,
    groups: Mutex<Groups>,
    /// What this node itself reports, and to whom.
    reported: Mutex<Reported>,
    /// The number of the last event from each node.
    numbers: Mutex<BTreeMap<NodeId, u64>>,
    replays: Rpc<Replay, Page>,
    asks: Notify,
    cluster: OnceLock<Cluster>,
    documents: Documents,
    metrics: Metrics,
    bugs: Bugs,
}

/// The events of this node's switches.
#[derive(Default)]
struct Reported {
    /// The nodes that need them.
    asked: BTreeMap<NodeId, Asked>,
    recent: Recent,
    /// How many events this node has published that no switch reports.
    own_count: u64,
    /// When to stop remembering them, unless somebody listens. In Unix milliseconds.
    until_ms: u64,
}

/// What another node needs.
struct Asked {
    /// Empty for the events of all accounts.
    accounts: BTreeSet<String>,
    has_headers: bool,
    until: Instant,
    /// How many events it was sent, or would have been.
    count: u64,
    /// How many those were some time ago, and when. They have arrived, or never will.
    before: (Instant, u64),
}

impl Asked {
    /// Whether events are lost that the node cannot miss yet, because none has followed them.
    /// `heard` is the number of the last one that has come.
    fn has_lost(&mut self, heard: Option<u64>) -> bool {
        let (since, count) = self.before;
        if since.elapsed() < UNDER_WAY {
            return false;
        }
        self.before = (Instant::now(), self.count);
        heard.is_some_and(|heard| heard < count)
    }
}

impl Events {
    pub(crate) fn new(host: &Host, documents: Documents) -> Self {
        let inner = Inner {
            clock: host.clock.clone(),
            listeners: Mutex::default(),
            groups: Mutex::default(),
            reported: Mutex::default(),
            numbers: Mutex::default(),
            replays: Rpc::new(&REPLAYS),
            asks: Notify::new(),
            cluster: OnceLock::new(),
            documents,
            metrics: Metrics::default(),
            bugs: host.bugs(),
        };
        Self { inner: Shared::new(inner) }
    }

    pub(crate) fn metrics(&self) -> &Metrics {
        &self.inner.metrics
    }

    /// Begins to listen. Events from other nodes come within a moment.
    pub fn listen(&self, filter: Filter) -> Listening {
        let listening = Listening::new(self.clone(), filter);
        self.inner.reported.locked().remember(self.inner.clock.unix_ms());
        self.inner.asks.notify_one();
        listening
    }

    /// Continues after the event with this ID, at whichever node it was received.
    pub async fn listen_after(&self, filter: Filter, last: &EventId) -> Listening {
        let account = filter.account.clone();
        let mut listening = self.listen(filter);
        let mut earlier = vec![self.inner.reported.locked().recent.after(last, account.as_deref())];
        if let Some(cluster) = self.inner.cluster.get()
            && cluster.is_full(cluster.local())
        {
            let asked = others(cluster);
            let asked = asked.iter().map(|node| self.ask(cluster, *node, last, account.clone()));
            earlier.extend(join_all(asked).await);
        }
        listening.continue_with(earlier);
        listening
    }

    /// Asks another node what came after an event.
    async fn ask(
        &self,
        cluster: &Cluster,
        node: NodeId,
        last: &EventId,
        account: Option<String>,
    ) -> Page {
        let mut all = Page::default();
        let mut replay = Replay { last: last.text.clone(), account };
        for _ in 0..PAGES_MAX {
            let PeerResult::Found(page) = self.inner.replays.ask(cluster, node, &replay).await
            else {
                all.has_gap = true;
                break;
            };
            all.has_gap |= page.has_gap;
            all.events.extend(page.events.into_iter().filter(|event| self.believes(node, event)));
            match all.events.last() {
                Some(event) if page.has_more => replay.last.clone_from(&event.id),
                _ => break,
            }
        }
        all
    }

    /// Asks the other nodes for events while somebody listens here, until it is canceled.
    pub(crate) async fn run(&self, cluster: Cluster) {
        let _ = self.inner.cluster.set(cluster.clone());
        let mut is_renewed = false;
        loop {
            if let Some((accounts, has_headers)) = self.wanted() {
                let groups = self.inner.group_message();
                for node in others(&cluster) {
                    let heard = self.inner.numbers.locked().get(&node).copied();
                    let heard = Some(heard.unwrap_or_default());
                    let details = Details { has_headers, is_renewed, heard };
                    let message = Message::Subscribe(accounts.clone(), Some(details)).to_bytes();
                    // It is asked again soon.
                    let _ = cluster.send_document(node, &message);
                    let told = groups.iter().map(|groups| cluster.send_document(node, groups));
                    told.for_each(drop);
                }
                is_renewed = true;
                tokio::select! {
                    biased;
                    () = sleep(ASK_INTERVAL) => {}
                    () = self.inner.asks.notified() => {}
                }
            } else {
                is_renewed = false;
                self.inner.numbers.locked().clear();
                self.inner.asks.notified().await;
            }
        }
    }

    /// The accounts whose events are needed here, and whether with headers. An empty list means
    /// all, and none no events.
    fn wanted(&self) -> Option<(Vec<String>, bool)> {
        let listeners = self.inner.listeners.locked();
        Some((listeners.accounts()?, listeners.want_headers()))
    }

    /// Takes a message of another node without waiting.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        // An edge may only see the calls of its own switches.
        let is_full = || self.inner.cluster.get().is_some_and(|cluster| cluster.is_full(from));
        if self.inner.replays.covers(message) {
            if let Some((ticket, replay)) = self.inner.replays.accept(from, message)
                && is_full()
            {
                self.answer(from, ticket, replay);
            }
            return;
        }
        let message = match minicbor::decode(message) {
            Ok(message) => message,
            Err(error) => {
                tracing::warn!(%from, %error, "received a malformed event");
                return;
            }
        };
        match message {
            Message::Subscribe(accounts, details) => {
                if is_full() {
                    let now_ms = self.inner.clock.unix_ms();
                    let mut reported = self.inner.reported.locked();
                    reported.remember(now_ms);
                    let is_first = details.is_some_and(|details| !details.is_renewed);
                    let Details { has_headers, is_renewed, heard } = details.unwrap_or_default();
                    let is_new = !reported.asked.contains_key(&from);
                    let asked = reported.asked_by(from);
                    asked.accounts = accounts.into_iter().collect();
                    asked.has_headers = has_headers;
                    if is_first {
                        // It counts from the beginning, too.
                        (asked.count, asked.before) = (0, (Instant::now(), 0));
                    } else if is_new {
                        // If the count restarted, the other node would not notice a lost `missed`.
                        asked.count = heard.unwrap_or_default();
                    }
                    if asked.has_lost(heard) || is_new && is_renewed {
                        self.send(from, asked, LiveEvent::missed(None));
                    }
                }
            }
            Message::Event(number, live_event) => {
                let last = self.inner.numbers.locked().insert(from, number).unwrap_or_default();
                let missed = number.saturating_sub(last.saturating_add(1));
                if missed > 0 {
                    self.tell_here(LiveEvent::missed(Some(missed)).into());
                } else if (2..=last).contains(&number) {
                    // The other node has restarted its count, and the first event is missing.
                    self.tell_here(LiveEvent::missed(None).into());
                }
                if self.believes(from, &live_event) {
                    self.tell_here(live_event.into());
                }
            }
            Message::Groups(sizes) => {
                if is_full() {
                    self.inner.groups.locked().hear(from, Instant::now() + ASKED_FOR, sizes);
                }
            }
        }
    }

    /// Whether an event of another node is well-formed, and about something that this node serves.
    fn believes(&self, from: NodeId, live_event: &LiveEvent) -> bool {
        let may_report =
            |switch: String| self.inner.documents.may_report(from, &live_event.account, &switch);
        let is_full = self.inner.cluster.get().is_some_and(|cluster| cluster.is_full(from));
        live_event.is_acceptable() && (is_full || live_event.switch().is_some_and(may_report))
    }

    /// Tells a node what came after an event. Everything else follows, so that nothing is missing
    /// in between.
    fn answer(&self, to: NodeId, ticket: Ticket, Replay { last, account }: Replay) {
        let Some(last) = EventId::read(&last) else { return };
        let Some(cluster) = self.inner.cluster.get() else { return };
        let mut reported = self.inner.reported.locked();
        let page = reported.recent.after(&last, account.as_deref());
        let is_new = !reported.asked.contains_key(&to);
        let asked = reported.asked_by(to);
        match account {
            None => asked.accounts.clear(),
            Some(account) if is_new || !asked.accounts.is_empty() => {
                asked.accounts.insert(account);
            }
            Some(_) => {}
        }
        // Before any other event is sent. If the connection is full, the node notices the gap.
        self.inner.replays.respond(cluster, ticket, &page);
    }

    /// Publishes something that no switch reports. Repeated calls publish it again.
    pub fn publish(&self, name: &str, account: &str, subject: &str, content: Value) {
        let now_ms = self.inner.clock.unix_ms();
        if self.is_needed(now_ms) {
            let number = {
                let mut reported = self.inner.reported.locked();
                reported.own_count += 1;
                reported.own_count
            };
            self.tell(now_ms, LiveEvent::own((now_ms, number), name, account, subject, content));
        }
    }

    /// Publishes what was read from a switch's `event`.
    pub(crate) fn tell_of_leg(&self, switch: &str, leg_event: &LegEvent, event: Event<'_>) {
        self.tell_of_switch(event, |now_ms| Some(LiveEvent::of_leg(now_ms, switch, leg_event)));
    }

    /// Publishes an event again for its account, which was not known when it happened.
    pub(crate) fn tell_account_late(&self, switch: &str, leg_event: &LegEvent) {
        let now_ms = self.inner.clock.unix_ms();
        if self.is_needed(now_ms) {
            // Clients resume by ID, which begins with this time. It must not be the original's.
            let late = LiveEvent::of_leg(now_ms + 1, switch, leg_event);
            self.tell(now_ms, LiveEvent { is_late: Some(true), ..late });
        }
    }

    fn tell_of_switch(&self, event: Event<'_>, read: impl FnOnce(u64) -> Option<LiveEvent>) {
        let now_ms = self.inner.clock.unix_ms();
        if self.is_needed(now_ms)
            && let Some(live_event) = read(now_ms)
        {
            let has_headers = self.needs_headers();
            let live_event = if has_headers { live_event.with_headers(event) } else { live_event };
            self.tell(now_ms, live_event);
        }
    }

    fn report_gap(&self) {
        let now_ms = self.inner.clock.unix_ms();
        if self.is_needed(now_ms) {
            self.tell(now_ms, LiveEvent::missed(None));
        }
    }

    fn tell_here(&self, live_event: Arc<LiveEvent>) {
        if live_event.name == MISSED && self.inner.bugs.has(Planted::HidesGaps) {
            return;
        }
        self.inner.listeners.locked().tell(live_event);
    }

    /// Whether somebody listens, or has listened a moment ago.
    fn is_needed(&self, now_ms: u64) -> bool {
        let mut reported = self.inner.reported.locked();
        if !reported.asked.is_empty() {
            let now = Instant::now();
            reported.asked.retain(|_, asked| asked.until > now);
        }
        if !reported.asked.is_empty() || self.inner.listeners.locked().count() > 0 {
            reported.remember(now_ms);
        } else if reported.until_ms < now_ms {
            reported.recent.end();
            return false;
        }
        true
    }

    /// Whether some program wants the headers of the switch.
    fn needs_headers(&self) -> bool {
        let is_wanted_here = self.inner.listeners.locked().want_headers();
        is_wanted_here || self.inner.reported.locked().asked.values().any(|asked| asked.has_headers)
    }

    /// Sends an event to another node, which notices the gap if the connection is full.
    fn send(&self, to: NodeId, asked: &mut Asked, live_event: LiveEvent) {
        asked.count += 1;
        let message = Message::Event(asked.count, live_event).to_bytes();
        let cluster = self.inner.cluster.get();
        if cluster.is_none_or(|cluster| cluster.send_document(to, &message).is_err()) {
            self.inner.metrics.unsent.inc();
        }
    }

    fn tell(&self, now_ms: u64, live_event: LiveEvent) {
        let live_event = Arc::new(live_event);
        let mut reported = self.inner.reported.locked();
        for (node, asked) in &mut reported.asked {
            let accounts = &asked.accounts;
            if accounts.is_empty() || accounts.iter().any(|account| live_event.is_for(account)) {
                let mut copy = live_event.without_headers();
                copy.headers = live_event.headers.clone().filter(|_| asked.has_headers);
                self.send(*node, asked, copy);
            }
        }
        // A listener that resumes here must get the event either live or from the recent ones.
        self.tell_here(live_event.clone());
        if live_event.name == MISSED {
            reported.recent.miss(now_ms);
        } else {
            let has_headers = live_event.headers.is_some();
            let short = if has_headers { live_event.without_headers().into() } else { live_event };
            reported.recent.note(now_ms, short);
        }
    }
}

impl Inner {
    /// What other nodes have to know of the groups here; none if there has never been one.
    fn group_message(&self) -> Option<Vec<u8>> {
        let groups = self.groups.locked();
        groups.is_used().then(|| Message::Groups(groups.sizes()).to_bytes())
    }

    /// Whether an event is for this listener, and not for another one of its group.
    fn is_for(&self, group: &str, listener: u64, live_event: &LiveEvent) -> bool {
        let Some(cluster) = self.cluster.get().filter(|_| live_event.name != MISSED) else {
            return true;
        };
        let members = cluster.members().borrow().clone();
        let member = (group, listener);
        self.groups
            .locked()
            .is_for(member, &live_event.id, cluster.local(), |node| members.is_alive(node))
    }
}

impl Reported {
    /// Remembers events for a while.
    fn remember(&mut self, now_ms: u64) {
        self.until_ms = now_ms + REMEMBERED_MS;
        self.recent.begin(now_ms);
    }

    /// Sends events to this node for a while.
    fn asked_by(&mut self, node: NodeId) -> &mut Asked {
        let until = Instant::now() + ASKED_FOR;
        let asked = self.asked.entry(node);
        let accounts = BTreeSet::new();
        let before = (Instant::now(), 0);
        let asked =
            asked.or_insert(Asked { accounts, has_headers: false, until, count: 0, before });
        asked.until = until;
        asked
    }
}

fn others(cluster: &Cluster) -> Vec<NodeId> {
    let members = cluster.members().borrow().clone();
    let local = cluster.local();
    let alive = members.all.values().filter(|member| member.state != MemberState::Down);
    alive.map(|member| member.id).filter(|id| *id != local).collect()
}

/// Publishes that this node is attached to a switch, and when it no longer is.
struct Attached<'a> {
    events: &'a Events,
    switch: &'a str,
}

impl<'a> Attached<'a> {
    fn new(events: &'a Events, switch: &'a str) -> Self {
        events.publish("switch_attached", "", switch, json!({ "switch": switch }));
        Self { events, switch }
    }
}

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        let content = json!({ "switch": self.switch });
        self.events.publish("switch_detached", "", self.switch, content);
        // The switch's last events may have been lost with it, and it may never come back.
        self.events.report_gap();
    }
}

#[async_trait]
impl SwitchService for Events {
    fn subclasses(&self) -> &'static [&'static str] {
        &live_event::SUBCLASSES
    }

    fn events(&self) -> &'static [&'static str] {
        // The heartbeat comes every 20 seconds.
        &["HEARTBEAT"]
    }

    fn witness(&self, switch: &str, event: Event<'_>) {
        self.tell_of_switch(event, |now_ms| LiveEvent::read(now_ms, switch, event));
    }

    async fn serve(&self, switch: &str, _api: SwitchApi) {
        // Another node may have had the switch until now, and nobody has heard of what happened
        // since.
        self.report_gap();
        let _attached = Attached::new(self, switch);
        std::future::pending().await
    }
}
