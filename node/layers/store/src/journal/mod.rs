//! The log: what machines write, and nobody edits.
//!
//! A node stores each entry on its disk and on another node's, and lists are merged from all nodes.
//! There are three series of files (`series`), each with a file of lines for every day (`days`,
//! `day_file`). Full members also keep an index of each (`index`), which follows from the lines.
//! `copies` looks after copies and deletes what is old, `search`, `follow` and `feed` read,
//! `queue` holds what is to be sent, and `positions` how far its receivers are. `repair`
//! replaces lost copies, `census` counts them, and `losses` remembers what was lost for good.
//! `spooled` serves the switches, which keep a copy of what only one node has.
//! `trailer`, `lookup` and `audit` detect damage.

mod arrival;
mod audit;
mod calendar;
mod census;
mod copies;
#[cfg(test)]
mod damage_tests;
mod day_file;
mod days;
mod entry;
mod feed;
mod follow;
mod head;
mod index;
mod listing;
mod lookup;
mod losses;
mod nodes;
mod orphans;
mod placement;
mod positions;
mod provenance;
mod purging;
mod queue;
mod repair;
#[cfg(test)]
mod repair_tests;
mod search;
mod series;
mod sieve;
mod spooled;
mod stamps;
mod terms;
pub mod testing;
#[cfg(test)]
mod tests;
mod trailer;
mod transfer;

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub use calendar::{day_of, read_time, start_of, time_text};
pub use census::{CopyReport, Counts};
use days::Days;
pub use entry::{Entry, Kind};
pub use feed::FeedPosition;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::fair_share::{Shares, Who};
use fipple_base::peer_requests::{PeerResult, Rpc};
use fipple_base::repair::Scheduler;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, Shared};
use fipple_protocol::NodeId;
pub use follow::News;
use follow::{Heard, Listening};
use futures_util::future::{join, join_all};
pub use head::DAMAGED;
pub(crate) use nodes::Custody;
use nodes::{Answer, Others, Question};
pub use nodes::{Holder, Leg, examples};
use positions::Positions;
pub use positions::{MAIL, Progress, receiver_of};
pub use purging::OwnDay;
pub use queue::Position;
use search::{Found, Scan, merge};
pub use search::{Key, PAGE_MAX, Search};
pub use series::Series;
pub use sieve::Sieve;
pub use stamps::Stamp;
pub(crate) use terms::CallTerms;
pub use terms::Term;
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::AbortHandle;
pub(crate) use trailer::read_file;

/// Searches that run at a time, one of them for the operator alone. They share one thread with
/// what is stored, so more would only make that wait.
const SEARCHES_MAX: usize = 4;

/// How long a search waits for a member that keeps failing to answer. Its path may work again, but
/// otherwise every list waits this long.
const SILENT_PATIENCE: Duration = Duration::from_secs(1);

/// The log of the cluster. Cloning is cheap: clones are the same log.
#[derive(Clone)]
pub struct Log {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    node: NodeId,
    sieve: Mutex<Option<Arc<dyn Sieve>>>,
    adopted_at: Mutex<Option<tokio::time::Instant>>,
    queue_damaged_at: Mutex<Option<tokio::time::Instant>>,
    call_terms: CallTerms,
    calls: Mutex<Days>,
    entries: Mutex<Days>,
    queue: Mutex<Days>,
    positions: Mutex<Positions>,
    /// None until the node has joined its cluster.
    others: Mutex<Option<Arc<dyn Others>>>,
    custody: Mutex<Option<Arc<dyn Custody>>>,
    /// Accounts that got something to send since somebody asked last.
    waiting: Mutex<BTreeSet<String>>,
    queued: watch::Sender<()>,
    orphans: Mutex<orphans::Orphans>,
    orphans_due: Notify,
    census: Mutex<census::Census>,
    repair: tokio::sync::Mutex<repair::Repair>,
    repair_scheduler: Scheduler,
    /// See [`Log::set_closed`].
    is_closed: AtomicBool,
    rpc: Rpc<Question, Answer>,
    searching: Shares,
    tasks: Mutex<Vec<AbortHandle>>,
}

/// A page of a list.
#[derive(Debug)]
pub struct Page {
    /// The entries as lines of JSON. What happened last comes first.
    pub lines: Vec<String>,
    /// Where the next page starts; none if there is none.
    pub next: Option<Key>,
    /// Nodes whose entries may be missing: they did not answer, or are down with the only copies.
    pub unanswered: Vec<NodeId>,
}

impl Page {
    /// The entries that this release can read.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        self.lines.iter().filter_map(|line| Entry::read(line))
    }
}

impl Log {
    /// The log in the host's data directory. Call records are found by these words.
    pub(crate) fn new(host: Host, node: NodeId, call_terms: CallTerms) -> Self {
        let days = |series| Mutex::new(Days::new(&host, series, call_terms));
        let inner = Inner {
            node,
            sieve: Mutex::default(),
            adopted_at: Mutex::default(),
            queue_damaged_at: Mutex::default(),
            call_terms,
            calls: days(Series::Calls),
            entries: days(Series::Log),
            queue: days(Series::Queue),
            positions: Mutex::default(),
            others: Mutex::default(),
            custody: Mutex::default(),
            waiting: Mutex::default(),
            queued: watch::Sender::default(),
            orphans: Mutex::default(),
            orphans_due: Notify::new(),
            census: Mutex::default(),
            repair: tokio::sync::Mutex::default(),
            repair_scheduler: Scheduler::default(),
            is_closed: AtomicBool::new(false),
            rpc: Rpc::new(&nodes::PROTOCOL),
            searching: Shares::new("searches", SEARCHES_MAX, 1),
            tasks: Mutex::default(),
            host,
        };
        Self { inner: Shared::new(inner) }
    }

    /// Exchanges entries with the other nodes and deletes old ones, until [`Log::shutdown`].
    pub(crate) fn run(&self, cluster: Cluster, custody: Arc<dyn Custody>) {
        *self.inner.custody.locked() = Some(custody);
        let watchdog = cluster.watchdog();
        let others: Arc<dyn Others> = Arc::new(cluster.clone());
        if others.is_full(self.inner.node) {
            self.keep_indexes();
        }
        *self.inner.others.locked() = Some(others);
        let log = self.clone();
        let keeping_up =
            fipple_cluster::spawn(watchdog.restarting("log", move || log.clone().keep_up()));
        self.inner.tasks.locked().push(keeping_up.abort_handle());
        let log = self.clone();
        let repairing = cluster.watchdog().restarting("log repair", move || {
            let (log, cluster) = (log.clone(), cluster.clone());
            async move {
                let find_orphans = || log.inner.orphans_due.notify_one();
                let prompting = log.inner.repair_scheduler.watch(&cluster, &find_orphans);
                let orphans = log.clone().keep_finding_orphans();
                join(prompting, join(orphans, log.clone().keep_repairing())).await;
            }
        });
        self.inner.tasks.locked().push(fipple_cluster::spawn(repairing).abort_handle());
    }

    fn keep_indexes(&self) {
        for days in [&self.inner.calls, &self.inner.entries, &self.inner.queue] {
            days.locked().keep_indexes();
        }
    }

    /// Stops. Everything that was stored stays on the disk.
    pub(crate) fn shutdown(&self) {
        self.inner.tasks.locked().drain(..).for_each(|task| task.abort());
        *self.inner.others.locked() = None;
    }

    fn others(&self) -> Option<Arc<dyn Others>> {
        self.inner.others.locked().clone()
    }

    fn custody(&self) -> Option<Arc<dyn Custody>> {
        self.inner.custody.locked().clone()
    }

    /// Replaces a small file beside the log.
    ///
    /// # Errors
    /// If the disk does not take it.
    pub async fn save(&self, name: impl Into<String>, bytes: Vec<u8>) -> Result<(), Error> {
        let (name, disk) = (name.into(), self.inner.host.disk.clone());
        self.on_disk(Series::Calls, move |_| trailer::replace_file(&*disk, &name, &bytes)).await
    }

    /// Reads a small file beside the log; none if it is missing or damaged.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn load(&self, name: impl Into<String>) -> Result<Option<Vec<u8>>, Error> {
        let (name, disk) = (name.into(), self.inner.host.disk.clone());
        self.on_disk(Series::Calls, move |_| read_file(&*disk, &name)).await
    }

    /// Deletes some of those files.
    ///
    /// # Errors
    /// If the disk fails.
    pub async fn discard(
        &self,
        is_old: impl Fn(&str) -> bool + Send + 'static,
    ) -> Result<(), Error> {
        let disk = self.inner.host.disk.clone();
        self.on_disk(Series::Calls, move |_| {
            disk.list("")?.iter().filter(|name| is_old(name)).try_for_each(|it| disk.remove(it))
        })
        .await
    }

    pub fn is_on_full_member(&self) -> bool {
        self.others().is_some_and(|others| others.is_full(self.inner.node))
    }

    pub fn is_on_edge(&self) -> bool {
        self.others().is_some_and(|others| !others.is_full(self.inner.node))
    }

    /// What time it is for most members, in Unix milliseconds. A clock that runs years ahead must
    /// not make files that never expire.
    pub fn now_ms(&self) -> u64 {
        let ahead_ms = self.others().map_or(0, |others| others.ahead_ms());
        self.inner.host.clock.unix_ms().saturating_add_signed(ahead_ms)
    }

    /// A page of the entries of all nodes.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn page(&self, search: Search) -> Result<Page, Error> {
        let asked = self.ask_all(Question::Find(search.clone()));
        let (own, (answers, unanswered)) = join(self.find(search.clone()), asked).await;
        let mut parts = vec![own?];
        parts.extend(answers.into_iter().filter_map(|answer| match answer {
            Answer::Found(found) => Some(found),
            _ => None,
        }));
        for part in &mut parts {
            part.lines = self.sift_all(std::mem::take(&mut part.lines));
        }
        let (lines, next) = merge(&search, parts, self.inner.call_terms);
        let unanswered = [self.with_missing(&search, unanswered), self.lost_to(&search)].concat();
        Ok(Page { lines, next, unanswered })
    }

    /// The latest revision of an entry, from whatever node has it. It is absent if no running node
    /// has it, and all running full members have said so.
    ///
    /// # Errors
    /// As for [`Log::page`].
    pub async fn get(
        &self,
        account: &str,
        kind: Kind,
        id: &str,
    ) -> Result<PeerResult<Entry>, Error> {
        let search = Search {
            kind: Some(kind.name().to_owned()),
            terms: vec![vec![Term::of_id(id)]],
            limit: 1,
            ..Search::all(Some(account.to_owned()))
        };
        let page = self.page(search).await?;
        let is_silent = |member: &Holder| member.is_up && page.unanswered.contains(&member.node);
        let entry = page.entries().next();
        Ok(match entry {
            None if self.other_full_members().iter().any(is_silent) => PeerResult::Unknown,
            entry => PeerResult::from_answer(entry),
        })
    }

    /// The call records that any node has stored after a time: begin with the present, or with the
    /// time from which on you want them, and go on with the time in the result. Late copies of
    /// what was stored by `seen_ms` are left out. Also returns whether more is waiting.
    ///
    /// # Errors
    /// As for [`Log::page`].
    pub async fn follow(
        &self,
        news: News,
        seen_ms: u64,
    ) -> Result<(Vec<String>, u64, bool), Error> {
        let asked = self.ask_all(Question::Hear(news.clone()));
        let (own, (answers, _)) = join(self.hear(news), asked).await;
        let mut parts = vec![own?];
        parts.extend(answers.into_iter().filter_map(|answer| match answer {
            Answer::Heard(heard) => Some(heard),
            _ => None,
        }));
        let after_ms = parts.iter().map(|part| part.until_ms).min().unwrap_or_default();
        let has_more = parts.iter().any(Heard::is_full);
        let is_new = |line: &String| {
            let provenance = provenance::Provenance::of(line);
            // Only this node is sure to have been heard all the time.
            let position = |node| if node == self.inner.node { seen_ms } else { 0 };
            !provenance.was_listed_by(seen_ms) && !provenance.was_read(position)
        };
        let lines = parts.into_iter().flat_map(|part| part.lines).filter(is_new);
        Ok((self.sift_all(lines), after_ms, has_more))
    }

    /// Which of these legs have records at any node that answers.
    ///
    /// # Errors
    /// As for [`Log::page`].
    pub async fn known_legs(&self, legs: Vec<Leg>) -> Result<BTreeSet<String>, Error> {
        let mut known: BTreeSet<_> = self.known(legs.clone()).await?.into_iter().collect();
        for answer in self.ask_all(Question::Know(legs)).await.0 {
            if let Answer::Known(uuids) = answer {
                known.extend(uuids);
            }
        }
        Ok(known)
    }

    async fn ask(&self, node: NodeId, question: Question) -> PeerResult<Answer> {
        self.ask_within(node, question, None).await
    }

    #[boxed]
    async fn ask_within(
        &self,
        node: NodeId,
        question: Question,
        patience: Option<Duration>,
    ) -> PeerResult<Answer> {
        let Some(others) = self.others() else { return PeerResult::Unknown };
        self.inner.rpc.ask_within(&*others, node, &question, patience).await
    }

    /// Asks all other nodes that can answer. Returns their answers, and who did not answer.
    async fn ask_all(&self, question: Question) -> (Vec<Answer>, Vec<NodeId>) {
        // Older releases would answer with call records.
        let needs_log = matches!(&question, Question::Find(search) if search.kind.is_some());
        let (answers, unanswered) = self.ask_each(needs_log, |_| question.clone()).await;
        (answers.into_iter().map(|(_, answer)| answer).collect(), unanswered)
    }

    /// The same, with a question of its own for each node.
    async fn ask_each(
        &self,
        needs_log: bool,
        question: impl Fn(NodeId) -> Question,
    ) -> (Vec<(NodeId, Answer)>, Vec<NodeId>) {
        let Some(others) = self.others() else { return Default::default() };
        // A member that has only just been met has not stated its format yet.
        let (able, unable): (Vec<_>, Vec<_>) =
            others.alive().into_iter().partition(|other| other.has_log || !needs_log);
        let questions = able.into_iter().map(|other| (question(other.node), other));
        let wanted =
            questions.filter(|(question, other)| other.is_full || !question.is_for_full_members());
        let asked = wanted.map(|(question, other)| async move {
            let patience = self.inner.rpc.is_silent(other.node).then_some(SILENT_PATIENCE);
            (other.node, self.ask_within(other.node, question, patience).await)
        });
        let mut answers = Vec::new();
        let mut unanswered = Vec::from_iter(unable.iter().map(|other| other.node));
        for (node, answer) in join_all(asked).await {
            match answer {
                PeerResult::Found(answer) => answers.push((node, answer)),
                PeerResult::Absent => {}
                PeerResult::Unknown => unanswered.push(node),
            }
        }
        (answers, unanswered)
    }

    /// Takes a message of another node without waiting.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        let Some((ticket, question)) = self.inner.rpc.accept(from, message) else { return };
        let log = self.clone();
        fipple_cluster::spawn(async move {
            let answer = log.answer(from, question).await;
            if let Some(others) = log.others() {
                log.inner.rpc.respond(&*others, ticket, &answer);
            }
        });
    }

    async fn answer(&self, from: NodeId, question: Question) -> Answer {
        // An edge may only see the calls of its own zone, and it has their records itself.
        let is_full = self.others().is_some_and(|others| others.is_full(from));
        if self.is_closed() && question.entrusts() {
            return Answer::Failed;
        }
        let answer = match question {
            Question::Keep(lines) => {
                self.keep_copies(from, Series::Calls, lines).await.map(|()| Answer::Kept)
            }
            // Copies of the queue come from nodes that send, and edges do not.
            Question::Store(Series::Queue, _) if !is_full => Ok(Answer::Kept),
            Question::Store(series, lines) => {
                self.keep_copies(from, series, lines).await.map(|()| Answer::Kept)
            }
            Question::Take(lines) => self.take_over(from, lines).await.map(|()| Answer::Kept),
            // A stolen edge could claim that everything has been sent.
            Question::Settle(_) if !is_full => Ok(Answer::Kept),
            Question::Settle(report) => self.join(report).await.map(|()| Answer::Kept),
            Question::Report(_) if !is_full => Ok(Answer::Progress(Vec::new())),
            Question::Report(after) => self.report(after).await.map(Answer::Progress),
            Question::Find(_) if !is_full => Ok(Answer::Found(Found::default())),
            Question::Find(search) => self.find(search).await.map(Answer::Found),
            Question::Hear(_) if !is_full => {
                Ok(Answer::Heard(Heard { until_ms: u64::MAX, ..Heard::default() }))
            }
            Question::Hear(news) => self.hear(news).await.map(Answer::Heard),
            Question::Know(_) if !is_full => Ok(Answer::Known(Vec::new())),
            Question::Know(legs) => self.known(legs).await.map(Answer::Known),
            Question::Survey(survey) => self.surveyed(from, survey).await,
            Question::Have(series, day, entries) => self.held(series, day, entries).await,
            Question::Adopt(Series::Queue, ..) if !is_full => Ok(Answer::Failed),
            Question::Adopt(series, day, lines) => {
                self.adopt_from(from, (series, day), lines).await
            }
            Question::Lost(node, loss) => Ok(self.hear_loss(from, node, loss).await),
            _ if !is_full => Ok(Answer::Failed),
            Question::Orphans(among, first) => self.list_orphans(&among, &first).await,
            Question::Queued(wanted) => self.own_queued(wanted).await,
        };
        answer.unwrap_or_else(|error| {
            tracing::warn!(%from, %error, "cannot answer another node about the log");
            Answer::Failed
        })
    }

    pub async fn find(&self, search: Search) -> Result<Found, Error> {
        let who =
            search.account.clone().or(search.asker.clone()).map_or(Who::Operator, Who::Account);
        let _turn = self.inner.searching.turn(who).await;
        let series = search.series();
        let mut scan = Scan::new(search, self.inner.call_terms);
        loop {
            let step = self.on_disk(series, move |days| Ok((scan.step(days)?, scan))).await?;
            match step {
                (Some(found), _) => return Ok(found),
                (None, rest) => scan = rest,
            }
        }
    }

    pub async fn hear(&self, news: News) -> Result<Heard, Error> {
        let mut listening = Listening::new(news);
        loop {
            let step = move |days: &mut Days| Ok((listening.step(days)?, listening));
            match self.on_disk(Series::Calls, step).await? {
                (Some(heard), _) => return Ok(heard),
                (None, rest) => listening = rest,
            }
        }
    }

    /// The legs that this node has records of.
    async fn known(&self, legs: Vec<Leg>) -> Result<Vec<String>, Error> {
        self.on_disk(Series::Calls, move |days| {
            let mut known = Vec::new();
            for Leg { uuid, created_at_ms, ended_at_ms } in legs {
                if days.knows_leg(&uuid, created_at_ms, ended_at_ms)? {
                    known.push(uuid);
                }
            }
            Ok(known)
        })
        .await
    }

    /// Runs a job on the log's thread.
    async fn on_disk<T: Send + 'static>(
        &self,
        series: Series,
        job: impl FnOnce(&mut Days) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, result) = oneshot::channel();
        let inner = self.inner.clone();
        let job = Box::new(move || {
            let days = match series {
                Series::Calls => &inner.calls,
                Series::Log => &inner.entries,
                Series::Queue => &inner.queue,
            };
            let result = job(&mut days.locked());
            let is_damaged = std::mem::take(&mut days.locked().has_new_damage);
            // The caller may close the log next, and expect its files to be free.
            drop(inner);
            // The caller may have stopped waiting.
            let _ = sender.send((result, is_damaged));
        });
        self.inner.host.store_thread.log(job).map_err(|_| Error::StoreBusy)?;
        let (result, is_damaged) = result.await.map_err(|_| Error::StoreBusy)?;
        if is_damaged {
            self.repair_soon();
            if series == Series::Queue {
                *self.inner.queue_damaged_at.locked() = Some(tokio::time::Instant::now());
            }
        }
        result.map_err(Error::io("use the files of the log"))
    }
}
