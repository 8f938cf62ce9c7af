//! Sends what is in the log's queue: events to webhooks, and emails.
//!
//! Accounts take turns, and each turn is one request. `line` has what waits for one receiver, in
//! order; `servers` pauses those that fail. Nothing has to be remembered over a restart but how far
//! each receiver is.

pub mod applications;
mod feature;
mod line;
pub mod mail;
#[cfg(feature = "planted")]
mod planted;
mod receivers;
mod routes;
mod servers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

pub(crate) use feature::DeliveryFeature;
use fipple_base::duty::can_deliver;
use fipple_base::external::Problem;
use fipple_base::message::{CODES, Message};
use fipple_cluster::Member;
use fipple_cluster::planted::Planted;
use fipple_model::QueuedEvent;
use fipple_pbx::webhook_events::failure_word;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use fipple_store::journal::{Entry, Kind, receiver_of};
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, OptionFuture};
use futures_util::stream::FuturesUnordered;
pub(crate) use receivers::Couriers;
use receivers::{Next, Receivers};
use serde_json::json;
use servers::{Server, Servers};
use tokio::time::{Instant, interval, sleep_until};

use crate::runtime::outbox::Outbox;

/// How many requests are under way at a time, of all accounts together, at some 40 KB each. A
/// server that has just begun to hang keeps its places for ten seconds, and hundreds can begin at
/// once.
const PLACES: usize = if cfg!(target_pointer_width = "64") { 1_024 } else { 64 };

/// How often it is written down how far the receivers are. What was sent since then is sent again
/// if the node dies.
const SETTLE_INTERVAL: Duration = Duration::from_secs(2);

/// How long a receiver can fail before it is disabled.
const FAILING_MAX_MS: u64 = 3 * 86_400_000;

/// The shortest time between two entries in the log about failures of a receiver.
const ATTEMPT_INTERVAL_MS: u64 = 60_000;

/// The pause after the log or the documents could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Sends what waits.
pub(crate) struct Deliveries {
    outbox: Outbox,
    couriers: Couriers,
    /// Accounts of which something may be in memory.
    accounts: BTreeMap<String, Receivers>,
    /// Accounts that may have something to send. The first one is next.
    turns: VecDeque<String>,
    /// Accounts whose servers are paused, and until when.
    paused: BTreeSet<(Instant, String)>,
    /// Accounts whose servers have failed, and wait until others have been tried.
    stalled: VecDeque<String>,
    servers: Servers,
    sending: FuturesUnordered<BoxFuture<'static, Sent>>,
    /// Entries about failures that are being stored, and positions.
    noting: FuturesUnordered<BoxFuture<'static, ()>>,
    unsettled: BTreeSet<(String, String)>,
    /// Whether the disk has refused the positions. Until it takes them, a restart repeats events.
    is_unsaved: Arc<AtomicBool>,
}

/// What became of a request.
struct Sent {
    account: String,
    receiver: String,
    entry: Entry,
    server: Server,
    outcome: Result<(), Problem>,
}

impl Deliveries {
    fn new(outbox: Outbox, couriers: Couriers) -> Self {
        Self {
            outbox,
            couriers,
            accounts: BTreeMap::new(),
            turns: VecDeque::new(),
            paused: BTreeSet::new(),
            stalled: VecDeque::new(),
            servers: Servers::default(),
            sending: FuturesUnordered::new(),
            noting: FuturesUnordered::new(),
            unsettled: BTreeSet::new(),
            is_unsaved: Arc::default(),
        }
    }

    /// Sends, except while this node cannot store and others can. They then send its queue,
    /// as if it were down.
    pub(crate) async fn run_unless_relieved(outbox: Outbox, couriers: Couriers) {
        let (cluster, mut members) = (&outbox.cluster, outbox.cluster.members());
        let keeps_all = |node| {
            outbox.documents.replicas(ACCOUNT_DATABASE).is_some_and(|all| all.contains(&node))
        };
        let is_able = |member: &Member| {
            can_deliver(member) && cluster.storage(member.id).is_some() && keeps_all(member.id)
        };
        let mut sending = None;
        loop {
            if !cluster.relief(is_able).is_empty() {
                sending = None;
            } else if sending.is_none() {
                sending = Some(Box::pin(Self::new(outbox.clone(), couriers.clone()).run()));
            }
            tokio::select! {
                biased;
                Ok(()) = members.changed() => {}
                Some(()) = OptionFuture::from(sending.as_mut()) => return,
                else => return,
            }
        }
    }

    /// Sends until it is canceled.
    async fn run(mut self) {
        let log = self.outbox.log.clone();
        // Another node may have sent some of it while this one was away.
        if let Err(error) = log.catch_up().await {
            tracing::warn!(%error, "some events may be sent again");
        }
        let mut queued = log.queued();
        let (mut changed, mut count) = (self.outbox.documents.changed(), None);
        let mut settling = interval(SETTLE_INTERVAL);
        let mut is_complete = false;
        loop {
            queued.borrow_and_update();
            changed.borrow_and_update();
            let (next, places) = self.outbox.documents.changed_since(count);
            count = Some(next);
            match places {
                Some(places) => self.forget_changed(&places),
                None => self.accounts.values_mut().for_each(Receivers::outdated),
            }
            if !is_complete {
                match log.all_waiting().await {
                    Ok(accounts) => {
                        accounts.into_iter().for_each(|account| self.line_up(account));
                        is_complete = true;
                    }
                    Err(error) => tracing::warn!(%error, "cannot list waiting emails and webhooks"),
                }
            }
            for account in log.newly_waiting() {
                if let Some(receivers) = self.accounts.get_mut(&account) {
                    receivers.got_more();
                }
                self.line_up(account);
            }
            self.take_turns().await;
            let next = self.paused.first().map(|(until, _)| *until);
            tokio::select! {
                biased;
                Some(sent) = self.sending.next() => self.take_note(sent),
                Some(()) = self.noting.next() => {}
                _ = settling.tick() => self.settle(),
                Ok(()) = queued.changed() => {}
                changed = changed.changed() => {
                    if changed.is_err() {
                        return;
                    }
                }
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
            }
        }
    }

    /// Gives an account a turn.
    fn line_up(&mut self, account: String) {
        if !self.turns.contains(&account) {
            self.turns.push_back(account);
        }
    }

    /// Reads the webhooks again that somebody has changed.
    fn forget_changed(&mut self, places: &[(String, String)]) {
        for (database, document) in places {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else {
                // The operator may have allowed an address, or set up a server for emails.
                continue;
            };
            if let Some(receivers) = self.accounts.get_mut(account)
                && receivers.heed(document)
            {
                self.line_up(account.to_owned());
            }
        }
    }

    /// Starts requests while there are places. An account gets another one while it has fewer than
    /// are free.
    async fn take_turns(&mut self) {
        let now = Instant::now();
        while let Some((until, account)) = self.paused.first().cloned() {
            if until > now {
                break;
            }
            self.paused.pop_first();
            self.line_up(account);
        }
        let mut left = self.turns.len();
        while self.sending.len() < PLACES && left > 0 {
            if self.outbox.host.bugs().has(Planted::OneOrder) && !self.sending.is_empty() {
                return self.turns.make_contiguous().sort();
            }
            left -= 1;
            let Some(account) = self.turns.pop_front() else { return };
            let mut receivers = self.accounts.remove(&account).unwrap_or_default();
            if receivers.under_way >= PLACES - self.sending.len() {
                self.accounts.insert(account.clone(), receivers);
                self.turns.push_back(account);
                continue;
            }
            let next = receivers.next(&self.outbox, &account, &self.servers, now).await;
            match next {
                Ok(Next::Send(receiver, entry, server)) => {
                    self.servers.begin(&server);
                    receivers.under_way += 1;
                    let courier = self.couriers.clone();
                    let of = account.clone();
                    self.sending.push(Box::pin(async move {
                        let account = of;
                        let outcome = courier.send(&account, &receiver, &entry).await;
                        Sent { account, receiver: receiver.id, entry: *entry, server, outcome }
                    }));
                    self.turns.push_back(account.clone());
                    left = self.turns.len();
                }
                Ok(Next::Nothing) => {}
                Ok(Next::Paused(until)) => drop(self.paused.insert((until, account.clone()))),
                Ok(Next::Stalled) => self.stalled.push_back(account.clone()),
                Err(error) => {
                    tracing::warn!(account, %error, "cannot read what is to be sent");
                    self.paused.insert((now + RETRY_PAUSE, account.clone()));
                }
            }
            let unsettled = receivers.take_unsettled().into_iter();
            self.unsettled.extend(unsettled.map(|id| (account.clone(), id)));
            self.accounts.insert(account, receivers);
        }
    }

    /// Notes what became of a request.
    fn take_note(&mut self, sent: Sent) {
        let Sent { account, receiver, entry, server, outcome } = sent;
        let outcome =
            if self.outbox.host.bugs().has(Planted::SettlesEarly) { Ok(()) } else { outcome };
        let now = Instant::now();
        let now_ms = self.outbox.log.now_ms();
        match &outcome {
            // Only the entry is wrong, not the server.
            Ok(()) | Err(Problem::Final(_)) => self.servers.succeeded(&server, now),
            Err(Problem::Answered(_, pause)) => self.servers.failed(&server, *pause, now),
            Err(_) => self.servers.failed(&server, None, now),
        }
        // One server may be tried now instead of this one.
        if let Some(next) = self.stalled.pop_front() {
            self.line_up(next);
        }
        self.line_up(account.clone());
        let Some(receivers) = self.accounts.get_mut(&account) else { return };
        receivers.under_way -= 1;
        let Some(to) = receivers.get_mut(&receiver) else { return };
        self.unsettled.insert((account.clone(), receiver.clone()));
        let Err(problem) = outcome else {
            to.line.done(&entry.id, true);
            to.recovered();
            return;
        };
        let is_given_up = matches!(problem, Problem::Final(_)) || to.line.failed(&entry.id, now);
        if is_given_up {
            to.line.done(&entry.id, false);
        }
        let status = if let Problem::Answered(status, _) = problem { status.as_u16() } else { 0 };
        let (message, problem) = (problem.message(), problem.to_string());
        let is_noted = to.fails(&problem, now_ms, ATTEMPT_INTERVAL_MS);
        if is_noted && server == servers::mail_server() {
            tracing::warn!(account, problem, "cannot send an email");
        } else {
            tracing::debug!(account, receiver, problem, "something could not be delivered");
        }
        if is_noted || is_given_up {
            let attempt =
                attempt(&account, to.id(), &entry, (&message, status), is_given_up, now_ms);
            let log = self.outbox.log.clone();
            self.noting.push(Box::pin(async move {
                if let Err(error) = log.append(&[attempt]).await {
                    tracing::warn!(%error, "cannot save why a delivery failed");
                }
            }));
        }
        let confirmed_ms = self.outbox.cluster.confirmed_ms();
        if confirmed_ms.is_some_and(|now_ms| to.is_hopeless(now_ms, FAILING_MAX_MS)) {
            let (outbox, id) = (self.outbox.clone(), to.id().to_owned());
            let seen = to.webhook();
            self.noting.push(Box::pin(async move {
                let problem = format!("nothing has arrived for three days: {problem}");
                let change = json!({ "enabled": false, "last_problem": problem });
                // Somebody may just have corrected it.
                let disable = |current: &fipple_model::Fields| {
                    (seen.as_deref() == Some(current)).then(|| change.clone())
                };
                let database = database_of(&account);
                if let Err(error) = outbox.documents.amend(&database, &id, &disable).await {
                    tracing::warn!(account, webhook = id, %error, "cannot disable a webhook");
                }
            }));
        }
    }

    /// Writes down how far the receivers are, and forgets those that have everything.
    fn settle(&mut self) {
        let was_unsaved = self.is_unsaved.load(Relaxed);
        if self.unsettled.is_empty() && !was_unsaved || !self.noting.is_empty() {
            return;
        }
        let now_ms = self.outbox.log.now_ms();
        let mut report = Vec::new();
        for (account, id) in std::mem::take(&mut self.unsettled) {
            if let Some(receiver) = self.accounts.get_mut(&account).and_then(|all| all.get_mut(&id))
            {
                report.push((receiver_of(&account, &id), receiver.progress(now_ms)));
            }
        }
        self.accounts.retain(|_, receivers| !receivers.is_idle());
        let (log, is_unsaved) = (self.outbox.log.clone(), self.is_unsaved.clone());
        self.noting.push(Box::pin(async move {
            let saved = log.settle(report).await;
            is_unsaved.store(saved.is_err(), Relaxed);
            if let (Err(error), false) = (saved, was_unsaved) {
                tracing::warn!(%error, "cannot note what has been sent: it may be sent again");
            }
        }));
    }
}

/// What people can look up about a failure.
fn attempt(
    account: &str,
    receiver: &str,
    entry: &Entry,
    (problem, status): (&Message, u16),
    is_given_up: bool,
    now_ms: u64,
) -> Entry {
    let content = json!({
        "receiver": receiver,
        "hook_event": QueuedEvent(&entry.content).event().map(|event| event.hook()),
        "event_id": entry.id,
        "reason": problem.value,
        CODES: problem.codes,
        "status": status,
        "given_up": is_given_up,
    });
    let content = content.as_object().cloned().unwrap_or_default();
    let id = format!("{receiver}-{}-{now_ms}", entry.id);
    let mut attempt = Entry::new(account, Kind::Attempt, id, now_ms, content);
    attempt.terms = vec![failure_word(receiver)];
    attempt
}
