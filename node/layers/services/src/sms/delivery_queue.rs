//! One node delivers all messages, so that each phone gets one at a time and each SMSC has one
//! connection. It keeps the open messages in memory, and a successor finds them in the log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_base::topic::Topic;
use fipple_cluster::net::Locked;
use fipple_cluster::{MemberState, is_dated};
use fipple_model::{Account, Document};
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, TYPE_INDEX};
use fipple_store::journal::{Kind, Search};
use futures_util::StreamExt;
use futures_util::future::{AbortHandle, abortable, join3};
use futures_util::stream::FuturesUnordered;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use super::carriers::{Carrier, Connection};
use super::link::WINDOW;
use super::message::{Direction, State};
use super::{Message, Sms};

/// The name of the work for which one node is chosen.
const DELIVERY_DUTY: &str = "text messages";

/// How many messages are in memory, at about 1 KB each. The others wait in the log.
const OPEN_MAX: usize = 50_000;

/// How many messages are on their way at a time.
const SENDING_MAX: usize = 200;

/// How long a message waits for a phone, in milliseconds. No message is open for longer.
const PHONE_WAITS_MS: u64 = 7 * 86_400_000;

/// By an unconfirmed clock, a message gets old enough for slower retries, but is never given up.
const UNCONFIRMED_AGE_MAX_MS: u64 = 3_600_000;

/// How often the log is searched for messages that no node has handed over, and how far back.
const SEARCH_INTERVAL: Duration = Duration::from_secs(15);
const SEARCHED_BACK_MS: u64 = 120_000;

/// Every so many searches go through all days, for messages that had no room.
const WHOLE_SEARCH_EVERY: u32 = 240;

/// How long a node waits before it begins. If it has just started, it has to reach the others, or
/// it would send again what they have sent meanwhile.
const SETTLES: Duration = Duration::from_secs(2);

/// The shortest and the longest pause before a message is tried again.
const RETRY_MIN: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Where new messages arrive at the node that delivers them. Cloning is cheap.
#[derive(Clone, Default)]
pub(crate) struct Inbox(Arc<Arrivals>);

#[derive(Default)]
struct Arrivals {
    /// With the node that each is from.
    messages: Mutex<Vec<(NodeId, Message)>>,
    bell: Notify,
    /// Why SMSCs are not connected, by account and carrier. Each has the carrier's name.
    problems: Mutex<BTreeMap<(String, String), (String, String)>>,
}

impl Inbox {
    /// Takes a message of another node without waiting.
    pub(crate) fn receive(&self, from: NodeId, json: &[u8]) {
        serde_json::from_slice(json).into_iter().for_each(|message| self.add(from, message));
    }

    fn add(&self, from: NodeId, message: Message) {
        let mut messages = self.0.messages.locked();
        // The next search finds the others.
        if messages.len() < SENDING_MAX {
            messages.push((from, message));
        }
        self.0.bell.notify_one();
    }

    pub(super) fn note_problem(&self, carrier: &Carrier, problem: Option<String>) {
        let (mut all, key) =
            (self.0.problems.locked(), (carrier.account.clone(), carrier.id.clone()));
        match problem {
            Some(problem) => all.insert(key, (carrier.label.clone(), problem)),
            None => all.remove(&key),
        };
    }

    /// Why this node's SMSCs are not connected, by account and carrier.
    pub(crate) fn problems(&self) -> BTreeMap<(String, String), (String, String)> {
        self.0.problems.locked().clone()
    }
}

/// A message to which something is still to happen.
pub(super) struct Open {
    pub(super) message: Message,
    due: Instant,
}

/// The open messages, on the node that delivers.
pub(super) struct DeliveryQueue<'a> {
    pub(super) sms: &'a Sms,
    /// By time and ID, so the oldest comes first.
    pub(super) open: Mutex<BTreeMap<Key, Open>>,
    pub(super) connections: Mutex<BTreeMap<String, Connection>>,
}

pub(super) type Key = (u64, String);

pub(super) fn key_of(message: &Message) -> Key {
    (message.at_ms, message.id.clone())
}

/// Messages to one number or phone go out in order. Whether it is an SMS, its account, and to whom.
type Lane = (bool, String, String);

impl Sms {
    /// Tells the node that delivers about a stored message. It also finds it without this.
    pub(super) fn hand_over(&self, message: &Message) {
        let cluster = &self.stewards.cluster;
        match self.stewards.chosen_for(DELIVERY_DUTY) {
            Some(node) if node == cluster.local() => self.inbox.add(node, message.clone()),
            Some(node) => {
                let json = serde_json::to_vec(message).unwrap_or_default();
                let _ = cluster.send_document(node, &[&[Topic::Texts as u8], &json[..]].concat());
            }
            None => {}
        }
    }

    /// Delivers messages whenever this node is chosen for that, until it is canceled.
    pub(super) async fn run_delivery_queue(&self) {
        loop {
            self.stewards.wait_until(|| self.stewards.is_chosen_for(DELIVERY_DUTY)).await;
            let (open, connections) = Default::default();
            let queue = DeliveryQueue { sms: self, open, connections };
            tokio::select! {
                biased;
                () = self.stewards.wait_until(|| !self.stewards.is_chosen_for(DELIVERY_DUTY)) => {}
                () = queue.run() => {}
            }
            self.inbox.0.problems.locked().clear();
        }
    }
}

impl DeliveryQueue<'_> {
    async fn run(&self) {
        sleep(SETTLES).await;
        // A receipt must find its message, so nothing is bound before that.
        while self.search(PHONE_WAITS_MS * 2).await.is_err() {
            sleep(RETRY_MIN).await;
        }
        join3(self.keep_searching(), self.keep_connections(), self.keep_sending()).await;
    }

    pub(super) fn add(&self, message: Message) {
        let mut open = self.open.locked();
        let key = key_of(&message);
        if open.get(&key).is_some_and(|known| known.message.revision >= message.revision) {
            return;
        }
        if !message.is_open() {
            open.remove(&key);
        } else if open.len() < OPEN_MAX {
            open.insert(key, Open { message, due: Instant::now() });
            self.sms.inbox.0.bell.notify_one();
        }
    }

    /// Tries all SMS again at once, because a connection is bound.
    pub(super) fn hurry(&self) {
        let now = Instant::now();
        let mut open = self.open.locked();
        let waiting = open.values_mut().filter(|it| it.message.direction == Direction::Outbound);
        waiting.for_each(|open| open.due = now);
        self.sms.inbox.0.bell.notify_one();
    }

    /// Changes an open message and stores it.
    ///
    /// # Errors
    /// If the log takes nothing. The change stays in memory unless it has ended the message.
    pub(super) async fn update(
        &self,
        key: &Key,
        change: impl FnOnce(&mut Message),
    ) -> Result<(), Error> {
        let (message, is_news) = {
            let mut open = self.open.locked();
            let Some(Open { message, .. }) = open.get_mut(key) else { return Ok(()) };
            let before = message.clone();
            change(message);
            if *message == before {
                return Ok(());
            }
            message.revision += 1;
            (message.clone(), message.state != before.state)
        };
        let stored = self.sms.store(&message, is_news).await;
        let mut open = self.open.locked();
        if !message.is_open() {
            open.remove(key);
        } else if let Some(known) = open.get_mut(key).filter(|_| is_news) {
            known.due = Instant::now();
            self.sms.inbox.0.bell.notify_one();
        }
        stored
    }

    /// Reads the messages of the last so many milliseconds.
    async fn search(&self, back_ms: u64) -> Result<(), Error> {
        let log = &self.sms.outbox.log;
        let mut search = Search {
            kind: Some(Kind::Sms.name().to_owned()),
            since_ms: log.now_ms().saturating_sub(back_ms),
            ..Search::all(None)
        };
        loop {
            let page = log.page(search.clone()).await?;
            page.entries().filter_map(Message::read).for_each(|message| self.add(message));
            let Some(next) = page.next else { return Ok(()) };
            search.before = next;
        }
    }

    /// A node that comes back may bring messages of any age.
    async fn keep_searching(&self) {
        let alive = || {
            let members = self.sms.stewards.members();
            let alive = members.all.values().filter(|member| member.state != MemberState::Down);
            alive.map(|member| member.id).collect::<BTreeSet<_>>()
        };
        // The log leaves a node out for a minute that has failed to answer.
        const SEARCHES_AFTER_RETURN: u32 = 5;
        let (mut known, mut until_whole) = (alive(), SEARCHES_AFTER_RETURN);
        loop {
            sleep(SEARCH_INTERVAL).await;
            let before = std::mem::replace(&mut known, alive());
            let has_returned = !known.is_subset(&before);
            until_whole = if has_returned { SEARCHES_AFTER_RETURN } else { until_whole - 1 };
            let is_whole = has_returned || until_whole == 0;
            until_whole = if until_whole == 0 { WHOLE_SEARCH_EVERY } else { until_whole };
            let back_ms = if is_whole { PHONE_WAITS_MS * 2 } else { SEARCHED_BACK_MS };
            if let Err(error) = self.search(back_ms).await {
                tracing::warn!(%error, "cannot look for text messages, retrying");
            }
        }
    }

    /// Has a connection to each carrier with an SMSC.
    async fn keep_connections(&self) {
        let documents = &self.sms.outbox.documents;
        let (mut changed, mut count) = (documents.changed(), None);
        let mut handles: BTreeMap<String, AbortHandle> = BTreeMap::new();
        let mut bound = FuturesUnordered::new();
        loop {
            changed.mark_unchanged();
            let (next, places) = documents.changed_since(count);
            let places = match places {
                Some(places) => Ok(places),
                None => documents.find_everywhere(TYPE_INDEX, "resource").await,
            };
            count = places.is_ok().then_some(next);
            for (database, id) in places.into_iter().flatten() {
                let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
                let Ok(fields) = self.sms.fields(account, &id).await else {
                    count = None;
                    continue;
                };
                let is_carrier = Document(&fields).kind() == "resource";
                let wanted = Carrier::of(account, &id, &fields).filter(|_| is_carrier);
                let (mut all, name) = (self.connections.locked(), format!("{account}/{id}"));
                if all.get(&name).map(|known| &known.carrier) == wanted.as_ref() {
                    continue;
                }
                handles.remove(&name).inspect(|handle| handle.abort());
                all.remove(&name).inspect(|old| self.sms.inbox.note_problem(&old.carrier, None));
                if let Some(connection) = wanted.map(Connection::new) {
                    let (work, handle) = abortable(self.stay_bound(connection.clone()));
                    bound.push(work);
                    handles.insert(name.clone(), handle);
                    all.insert(name, connection);
                }
            }
            tokio::select! {
                biased;
                Some(_) = bound.next() => {}
                Ok(()) = changed.changed() => {}
                () = sleep(SEARCH_INTERVAL) => {}
            }
        }
    }

    async fn keep_sending(&self) {
        let (mut sending, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
        let arrivals = &self.sms.inbox.0;
        loop {
            for (from, message) in std::mem::take(&mut *arrivals.messages.locked()) {
                if self.sms.stewards.cluster.is_full(from) {
                    self.add(message);
                }
            }
            let (due, next) = self.due(&mut busy);
            for (lane, message) in due {
                sending.push(async move {
                    self.attempt(message).await;
                    lane
                });
            }
            tokio::select! {
                biased;
                Some(lane) = sending.next() => drop(busy.remove(&lane)),
                _ = timeout(next, arrivals.bell.notified()) => {}
            }
        }
    }

    /// The messages to try now, and how long it is until the next one. `busy` gets their lanes.
    fn due(&self, busy: &mut BTreeSet<Lane>) -> (Vec<(Lane, Message)>, Duration) {
        let (now, mut next) = (Instant::now(), RETRY_MAX);
        let (mut due, mut blocked) = (Vec::new(), BTreeSet::new());
        for Open { message, due: at } in self.open.locked().values() {
            let is_sms = message.direction == Direction::Outbound;
            // One that only waits for something holds nobody up.
            let to = if message.state == State::Queued { &message.to } else { &message.id };
            if message.state == State::Queued && !blocked.insert((is_sms, &message.account, to)) {
                continue;
            }
            if *at > now {
                next = next.min(*at - now);
                continue;
            }
            let lane = (is_sms, message.account.clone(), to.clone());
            let own = busy.iter().filter(|(_, account, _)| *account == message.account).count();
            if busy.len() < SENDING_MAX && own < WINDOW && busy.insert(lane.clone()) {
                due.push((lane, message.clone()));
            }
        }
        (due, next)
    }

    /// Does what is next for a message, and says when to look at it again.
    async fn attempt(&self, message: Message) {
        let key = key_of(&message);
        let outbox = &self.sms.outbox;
        let age_ms = match outbox.cluster.confirmed_ms().filter(|_| is_dated(message.at_ms)) {
            Some(now_ms) => now_ms.saturating_sub(message.at_ms),
            None => outbox.log.now_ms().saturating_sub(message.at_ms).min(UNCONFIRMED_AGE_MAX_MS),
        };
        let done = match (message.state, message.direction) {
            (State::Receiving, _) => self.stop_waiting_for_parts(&key, age_ms).await,
            (State::Sent, _) => self.stop_waiting_for_receipts(&key, age_ms).await,
            (_, Direction::Outbound) => self.submit(&message, age_ms).await,
            _ => self.deliver(&message, age_ms).await,
        };
        if let Err(error) = done {
            tracing::warn!(account = message.account, %error, "a text message has to wait");
        }
        let pause = match message.state {
            State::Sent => RETRY_MAX * 20,
            _ => Duration::from_millis(age_ms / 10).clamp(RETRY_MIN, RETRY_MAX),
        };
        let mut open = self.open.locked();
        if let Some(known) = open.get_mut(&key).filter(|it| it.message.state == message.state) {
            known.due = Instant::now() + pause;
        }
    }

    /// Whether nothing has happened to a message that this node has missed. It may have been
    /// found by a search that began before it was sent, or another node may have sent it.
    pub(super) async fn is_current(&self, message: &Message) -> Result<bool, Error> {
        let latest = self.sms.get(&message.account, &message.id).await?;
        // Two nodes can have accepted it, each with its own time.
        let is_later = |it: &Message| (it.at_ms, it.revision) > (message.at_ms, message.revision);
        let later = match latest {
            PeerResult::Found(latest) if is_later(&latest) => latest,
            // One silent member must not stop all messages, although one may be sent twice.
            PeerResult::Found(_) | PeerResult::Absent | PeerResult::Unknown => return Ok(true),
        };
        if later.at_ms != message.at_ms {
            self.open.locked().remove(&key_of(message));
        }
        self.add(later);
        Ok(false)
    }

    /// Sends a message to the phones that are registered. It is delivered if one takes it.
    async fn deliver(&self, message: &Message, age_ms: u64) -> Result<(), Error> {
        let (sms, key, account) = (self.sms, key_of(message), &message.account);
        let devices = sms.devices_for(message).await?;
        let phones = sms.registered(account, &devices).await;
        let is_over = devices.is_empty() || age_ms > PHONE_WAITS_MS;
        if phones.is_empty() && !is_over || !self.is_current(message).await? {
            return Ok(());
        }
        let own = sms.fields(account, account).await?;
        let realm = match Account::new(account, &own).realm() {
            "" => "invalid",
            realm => realm,
        };
        let sent = phones.iter().map(|phone| sms.send_to(phone, message, realm));
        let statuses = futures_util::future::join_all(sent).await;
        let is_for_programs = message.to.starts_with('+')
            || sms.application_at(account, &message.to).await?.is_some();
        let refuses = |status: &u16| matches!(status, 400..=407 | 413 | 415 | 488 | 501 | 603);
        let (state, reason) = match statuses.first() {
            _ if statuses.iter().any(|status| (200..300).contains(status)) => {
                (State::Delivered, String::new())
            }
            // Webhooks and the console have it.
            _ if devices.is_empty() && is_for_programs => (State::Delivered, String::new()),
            _ if devices.is_empty() => (State::Failed, "nobody there has a phone".to_owned()),
            Some(status) if statuses.len() == devices.len() && statuses.iter().all(refuses) => {
                (State::Failed, format!("the phone takes no messages (SIP {status})"))
            }
            _ if is_over => (State::Failed, "no phone has taken it within seven days".to_owned()),
            _ => return Ok(()),
        };
        self.update(&key, |message| message.end(state, reason)).await
    }
}
