//! The receivers of an account: its webhooks, its calls' callbacks, and people who get emails.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::external::Problem;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_cluster::is_dated;
use fipple_model::{Document, Fields, QueuedEvent, Webhook, is_enabled};
use fipple_pbx::webhook_events::{CALLBACKS, request_in};
use fipple_store::documents::{TYPE_INDEX, database_of};
use fipple_store::journal::{Entry, Kind, MAIL, Position, Progress, receiver_of};
use tokio::time::Instant;

use super::applications::Applications;
use super::line::Line;
use super::mail::Mailer;
use super::servers::{Permission, Server, Servers, mail_server};
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::WebClient;

/// What sends to each kind of receiver.
#[derive(Clone)]
pub(crate) struct Couriers {
    pub(crate) applications: Arc<Applications>,
    pub(crate) web: Arc<WebClient>,
    pub(crate) mail: Arc<Mailer>,
}

impl Couriers {
    pub(super) async fn send(
        &self,
        account: &str,
        to: &Addressee,
        entry: &Entry,
    ) -> Result<(), Problem> {
        if to.id == MAIL {
            return self.mail.send(account, entry).await;
        }
        let event = QueuedEvent(&entry.content).event();
        let event = event.ok_or_else(|| Problem::Final("it has no content".into()))?;
        match &to.webhook {
            Some(webhook) => self.web.send(account, (&to.id, webhook), &entry.id, event.0).await,
            None => self.applications.call_back(account, &entry.id, &request_in(event.0)).await,
        }
    }
}

/// Who gets something.
#[derive(Clone, Debug)]
pub(super) struct Addressee {
    pub(super) id: String,
    /// The webhook; none for emails, and for the callbacks of calls.
    webhook: Option<Arc<Fields>>,
}

impl Addressee {
    /// The group of an entry whose order counts. None if this receiver does not want the entry.
    fn group(&self, entry: &Entry) -> Option<String> {
        let queued = QueuedEvent(&entry.content);
        let Some(webhook) = &self.webhook else {
            return match self.id.as_str() {
                MAIL => (entry.kind == Kind::Mail).then(|| entry.id.clone()),
                id => queued.group().filter(|_| queued.webhook_id() == Some(id)).map(str::to_owned),
            };
        };
        let event = queued.event()?;
        let created_s = Document(webhook).created().unwrap_or_default();
        let is_wanted = entry.kind == Kind::Event
            && queued
                .webhook_id()
                .map_or_else(|| Webhook(webhook).wants(event), |id| id == self.id)
            && entry.at_ms / 1_000 + GREGORIAN_1970_S >= created_s;
        let group = queued.group().unwrap_or(&entry.id);
        is_wanted.then(|| group.to_owned())
    }

    /// The server that may be paused. All emails go to the same one.
    fn server(&self, account: &str) -> Server {
        match &self.webhook {
            Some(webhook) => {
                let uri: Option<hyper::Uri> = Webhook(webhook).uri().parse().ok();
                let authority = uri.as_ref().and_then(|uri| uri.authority());
                let server = authority.map_or_else(|| self.id.clone(), ToString::to_string);
                (account.to_owned(), server)
            }
            None if self.id == MAIL => mail_server(),
            None => (account.to_owned(), self.id.clone()),
        }
    }

    fn is_enabled(&self) -> bool {
        self.webhook.as_ref().is_none_or(|webhook| is_enabled(webhook))
    }
}

/// How soon an account is tried again while the log holds everything back.
const HOLD_PAUSE: Duration = Duration::from_millis(200);

/// A receiver and what waits for it.
#[derive(Debug)]
pub(super) struct Receiver {
    to: Addressee,
    pub(super) line: Line,
    /// Whether the log had nothing more.
    is_at_end: bool,
    /// Whether its position is not noted yet.
    is_unsettled: bool,
    failing_since_ms: Option<u64>,
    problem: Option<String>,
    noted_ms: u64,
}

impl Receiver {
    fn new(to: Addressee, progress: Option<Progress>) -> Self {
        let progress = progress.unwrap_or_default();
        Self {
            to,
            line: Line::new(progress.position),
            is_at_end: false,
            is_unsettled: false,
            failing_since_ms: progress.failing_since_ms,
            problem: progress.problem,
            noted_ms: 0,
        }
    }

    pub(super) fn id(&self) -> &str {
        &self.to.id
    }

    /// The webhook's document, as it was read.
    pub(super) fn webhook(&self) -> Option<Arc<Fields>> {
        self.to.webhook.clone()
    }

    /// How far it is.
    pub(super) fn progress(&self, now_ms: u64) -> Progress {
        let position: Position = self.line.position();
        let (failing_since_ms, problem) = (self.failing_since_ms, self.problem.clone());
        Progress { position, failing_since_ms, at_ms: now_ms, problem }
    }

    /// Notes that something has arrived.
    pub(super) fn recovered(&mut self) {
        (self.failing_since_ms, self.problem) = (None, None);
    }

    /// Notes a failure. Returns whether people should be able to look it up: not each one of a
    /// server that is down.
    pub(super) fn fails(&mut self, problem: &str, now_ms: u64, interval_ms: u64) -> bool {
        self.failing_since_ms.get_or_insert(now_ms);
        self.problem = Some(problem.to_owned());
        let is_noted = now_ms >= self.noted_ms.saturating_add(interval_ms);
        if is_noted {
            self.noted_ms = now_ms;
        }
        is_noted
    }

    /// Whether a webhook has failed for so long that it has to be disabled.
    pub(super) fn is_hopeless(&self, now_ms: u64, failing_max_ms: u64) -> bool {
        let since_ms = self.failing_since_ms.filter(|_| self.to.webhook.is_some());
        since_ms.is_some_and(|since_ms| {
            is_dated(since_ms) && now_ms.saturating_sub(since_ms) > failing_max_ms
        })
    }

    /// Reads from the log what comes next.
    async fn read(&mut self, outbox: &Outbox, account: &str) -> Result<(), Error> {
        self.line.release(|node| outbox.log.sends_for(account, node));
        while self.line.next().is_none() && !self.is_at_end {
            let room = self.line.room();
            if room == 0 {
                return Ok(());
            }
            if let Some(mut noted) = outbox.log.progress(&receiver_of(account, self.id())).await? {
                // This node knows best which of its own entries have been sent.
                noted.position.remove(&outbox.cluster.local().to_string());
                self.line.skip_to(noted.position);
            }
            let found = outbox.log.pending(account, self.line.read(), room).await?;
            self.is_at_end = found.len() < room;
            self.is_unsettled |= !found.is_empty();
            for entry in found {
                let group = self.to.group(&entry);
                self.line.add(entry, group.as_deref());
            }
        }
        Ok(())
    }
}

/// The receivers of an account.
#[derive(Debug, Default)]
pub(super) struct Receivers {
    all: BTreeMap<String, Receiver>,
    is_current: bool,
    /// How many requests are under way.
    pub(super) under_way: usize,
    /// The receiver that got something last.
    last: String,
}

/// What an account does with its turn.
pub(super) enum Next {
    Send(Addressee, Box<Entry>, Server),
    Nothing,
    /// Its servers are paused until this time.
    Paused(Instant),
    /// Its servers have failed, and others are tried first.
    Stalled,
}

impl Receivers {
    pub(super) fn get_mut(&mut self, id: &str) -> Option<&mut Receiver> {
        self.all.get_mut(id)
    }

    /// Notes that the webhooks may have changed.
    pub(super) fn outdated(&mut self) {
        self.is_current = false;
    }

    /// Notes that a document has changed. Returns whether that concerns a receiver.
    pub(super) fn heed(&mut self, document: &str) -> bool {
        // A new document may be a webhook. Reading them again costs less than looking.
        self.is_current = false;
        self.all.contains_key(document)
    }

    /// Notes that there is more to send.
    pub(super) fn got_more(&mut self) {
        self.all.values_mut().for_each(|receiver| receiver.is_at_end = false);
    }

    /// Whether nothing is in memory that would have to be read again.
    pub(super) fn is_idle(&self) -> bool {
        let is_idle = |receiver: &Receiver| {
            receiver.line.is_empty() && (receiver.is_at_end || !receiver.to.is_enabled())
        };
        self.under_way == 0 && self.all.values().all(is_idle)
    }

    /// The receivers whose positions have changed without a request.
    pub(super) fn take_unsettled(&mut self) -> Vec<String> {
        let unsettled =
            |one: &mut Receiver| std::mem::take(&mut one.is_unsettled).then(|| one.to.id.clone());
        self.all.values_mut().filter_map(unsettled).collect()
    }

    /// Reads which receivers there are.
    async fn load(&mut self, outbox: &Outbox, account: &str) -> Result<(), Error> {
        let (database, documents) = (database_of(account), &outbox.documents);
        let mut all =
            Vec::from([MAIL, CALLBACKS].map(|id| Addressee { id: id.to_owned(), webhook: None }));
        let webhooks = documents.find_all(&database, TYPE_INDEX, "webhook").await?;
        all.extend(webhooks.iter().map(|entry| Addressee {
            id: entry.document.clone(),
            webhook: Some(Arc::new(entry.fields())),
        }));
        let mut known = std::mem::take(&mut self.all);
        for to in all {
            let receiver = match known.remove(&to.id) {
                Some(receiver) => Receiver { to, ..receiver },
                None => {
                    let progress = outbox.log.progress(&receiver_of(account, &to.id)).await?;
                    #[cfg(feature = "planted")]
                    let progress = super::planted::progress(outbox, progress);
                    Receiver::new(to, progress)
                }
            };
            self.all.insert(receiver.to.id.clone(), receiver);
        }
        self.is_current = true;
        Ok(())
    }

    /// Decides what the account does with its turn. Its receivers take turns too.
    pub(super) async fn next(
        &mut self,
        outbox: &Outbox,
        account: &str,
        servers: &Servers,
        now: Instant,
    ) -> Result<Next, Error> {
        if outbox.log.holds_back() {
            return Ok(Next::Paused(now + HOLD_PAUSE));
        }
        if !self.is_current {
            self.load(outbox, account).await?;
        }
        let (mut paused, mut is_stalled): (Option<Instant>, _) = (None, false);
        let ids: Vec<_> = self.all.keys().cloned().collect();
        let first = ids.partition_point(|id| *id <= self.last);
        for id in ids.iter().cycle().skip(first).take(ids.len()) {
            let Some(receiver) = self.all.get_mut(id).filter(|one| one.to.is_enabled()) else {
                continue;
            };
            let server = receiver.to.server(account);
            match servers.ask(&server, now) {
                Permission::Now => {}
                Permission::At(until) => {
                    paused = Some(paused.map_or(until, |paused| paused.min(until)));
                    continue;
                }
                Permission::AfterTrial => {
                    is_stalled = true;
                    continue;
                }
            }
            receiver.read(outbox, account).await?;
            let Some(entry) = receiver.line.next().cloned() else { continue };
            receiver.line.sent(&entry.id);
            self.last.clone_from(id);
            return Ok(Next::Send(receiver.to.clone(), Box::new(entry), server));
        }
        Ok(match paused {
            _ if is_stalled => Next::Stalled,
            Some(until) => Next::Paused(until),
            None => Next::Nothing,
        })
    }
}
