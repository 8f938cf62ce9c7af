//! Queued entries whose node is down or gone.
//!
//! Their copies can be on any full member, each with a different part. A receiver's position is one
//! number for each node, so they have to be sent in order: one member reads them from all others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};
use tokio::time::{Instant, sleep, timeout};

use super::Log;
use super::entry::Entry;
use super::index::scope_of;
use super::nodes::{Answer, Question};
use super::queue::Position;
use super::series::Series;
use super::terms::of_sender;

/// Accounts in one answer: some 100 KB, which take a moment to look up.
const PAGE_ACCOUNTS: usize = 500;

/// How often a member is asked before orphans are sent without those that only it has.
const ATTEMPTS: usize = 10;
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Which member sends for an account also depends on who keeps its documents.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// How long newer entries wait for orphans to be found, so that a call's events stay in order.
const ORDER_WAIT: Duration = Duration::from_secs(3);

/// How long nothing is sent after the queue was found damaged. Repair takes two rounds of about a
/// second to bring an entry back, and one that returns after its successors is never sent.
const REPAIR_WAIT: Duration = Duration::from_secs(10);

/// The highest number of each absent node, by account.
pub(super) type Ends = BTreeMap<String, Position>;

/// Which members have orphans.
#[derive(Default)]
pub(super) struct Orphans {
    /// The full members that were up when they were asked.
    among: BTreeSet<String>,
    ends: BTreeMap<NodeId, Ends>,
    /// Since when other members have been up than those.
    outdated: Option<Instant>,
}

/// Asks for the next entries of an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Wanted {
    #[n(0)]
    pub(super) account: String,
    /// The nodes whose entries are wanted, and after which number.
    #[n(1)]
    pub(super) after: Position,
    #[n(2)]
    pub(super) limit: usize,
}

impl Log {
    /// The full members that are up, this node included, as entries name them. To a healthy
    /// node, one that cannot store is absent.
    fn running(&self) -> BTreeSet<String> {
        let mut alive = self.others().map(|others| others.alive()).unwrap_or_default();
        let can_relieve = self.others().is_some_and(|others| others.can_store(self.inner.node));
        alive.retain(|other| other.can_store || !can_relieve);
        let full = alive.iter().filter(|other| other.is_full).map(|other| other.node);
        full.chain([self.inner.node]).map(|node| node.to_string()).collect()
    }

    /// Looks for orphans whenever the members change, until the task is aborted.
    pub(super) async fn keep_finding_orphans(self) {
        loop {
            let pause = match self.find_orphans().await {
                Ok(()) => REFRESH_INTERVAL,
                Err(error) => {
                    tracing::warn!(%error, "cannot list what absent members had to send");
                    RETRY_PAUSE * ATTEMPTS as u32
                }
            };
            let _elapsed = timeout(pause, self.inner.orphans_due.notified()).await;
        }
    }

    pub(super) async fn find_orphans(&self) -> Result<(), Error> {
        if !self.others().is_some_and(|others| others.is_sender()) {
            return Ok(());
        }
        let among = self.running();
        {
            let mut orphans = self.inner.orphans.locked();
            if orphans.among != among {
                orphans.outdated.get_or_insert_with(Instant::now);
            }
        }
        if let Err(error) = self.catch_up().await {
            tracing::warn!(%error, "some events may be sent again");
        }
        let own = self.orphan_ends(&among, "", usize::MAX).await?.0;
        let mut ends = BTreeMap::from([(self.inner.node, own)]);
        for holder in self.other_full_members() {
            for _ in 0..ATTEMPTS {
                if !holder.is_up || !holder.can_transfer {
                    break;
                }
                if self.running() != among {
                    self.inner.orphans_due.notify_one();
                    return Ok(());
                }
                if let Some(theirs) = self.orphan_ends_of(holder.node, &among).await {
                    ends.insert(holder.node, theirs);
                    break;
                }
                sleep(RETRY_PAUSE).await;
            }
        }
        let accounts: BTreeSet<_> = ends.values().flat_map(Ends::keys).cloned().collect();
        *self.inner.orphans.locked() = Orphans { among, ends, outdated: None };
        self.wake_senders(accounts);
        Ok(())
    }

    async fn orphan_ends_of(&self, node: NodeId, among: &BTreeSet<String>) -> Option<Ends> {
        let (mut all, mut next) = (Ends::new(), Some(String::new()));
        while let Some(first) = next {
            let answer = self.ask(node, Question::Orphans(among.clone(), first)).await;
            let PeerResult::Found(Answer::Orphans(ends, rest)) = answer else { return None };
            all.extend(ends);
            next = rest;
        }
        Some(all)
    }

    pub(super) async fn list_orphans(
        &self,
        among: &BTreeSet<String>,
        first: &str,
    ) -> Result<Answer, Error> {
        let (ends, next) = self.orphan_ends(among, first, PAGE_ACCOUNTS).await?;
        Ok(Answer::Orphans(ends, next))
    }

    /// The orphans on this node, from an account on. Also returns the next account.
    async fn orphan_ends(
        &self,
        among: &BTreeSet<String>,
        first: &str,
        limit: usize,
    ) -> Result<(Ends, Option<String>), Error> {
        let mut accounts = self.all_waiting().await?.split_off(first).into_iter();
        let mut all = Ends::new();
        for account in accounts.by_ref().take(limit) {
            let scope = scope_of(&account);
            let ends = self.on_disk(Series::Queue, move |days| {
                let mut ends = Position::new();
                for day in days.all()? {
                    days.with_rebuilt_index(day, |index| {
                        for word in index.terms((scope, &of_sender("")))? {
                            let last = index.before((scope, &word), (u64::MAX, u64::MAX), 1)?;
                            let end = ends.entry(word[of_sender("").len()..].into()).or_default();
                            *end = last.first().map_or(0, |(number, _)| *number).max(*end);
                        }
                        Ok(())
                    })?;
                }
                Ok(ends)
            });
            let mut ends = ends.await?;
            ends.retain(|node, _| !among.contains(node));
            if !ends.is_empty() {
                all.insert(account, ends);
            }
        }
        Ok((all, accounts.next()))
    }

    /// The members that have orphans of an account beyond a position, and what to ask them for.
    /// None do until all that are up now have been heard.
    fn orphan_sources(&self, account: &str, after: &Position) -> Vec<(NodeId, Position)> {
        let orphans = self.inner.orphans.locked();
        let unsent = |(node, end): (&String, &u64)| {
            let sent = after.get(node).copied().unwrap_or_default();
            (sent < *end).then(|| (node.clone(), sent))
        };
        let sources = orphans.ends.iter().filter_map(|(holder, ends)| {
            let wanted: Position = ends.get(account)?.iter().filter_map(unsent).collect();
            (!wanted.is_empty()).then_some((*holder, wanted))
        });
        let sources: Vec<_> = sources.collect();
        if sources.is_empty() || !self.sends_orphans(account) {
            return Vec::new();
        }
        if orphans.among != self.running() {
            self.inner.orphans_due.notify_one();
            return Vec::new();
        }
        sources
    }

    /// The next orphans of an account, if this node is the one to send them.
    pub(super) async fn pending_orphans(
        &self,
        account: &str,
        after: &Position,
        limit: usize,
    ) -> Vec<Entry> {
        let mut found = BTreeMap::new();
        for (holder, after) in self.orphan_sources(account, after) {
            let wanted = Wanted { account: account.to_owned(), after, limit };
            let Ok(entries) = self.queued_on(holder, wanted).await else {
                // Sending the others would move the position past these.
                self.inner.orphans.locked().among.clear();
                self.inner.orphans_due.notify_one();
                return Vec::new();
            };
            found.extend(entries.into_iter().map(|it| ((it.number, it.node.clone()), it)));
        }
        found.into_values().take(limit).collect()
    }

    /// Whether nothing should be sent for a moment.
    pub fn holds_back(&self) -> bool {
        let outdated = self.inner.orphans.locked().outdated;
        let damaged = *self.inner.queue_damaged_at.locked();
        self.is_closed()
            || outdated.is_some_and(|since| since.elapsed() < ORDER_WAIT)
            || damaged.is_some_and(|since| since.elapsed() < REPAIR_WAIT)
    }

    /// Whether it is up to this node to send what a node has queued for an account.
    pub fn sends_for(&self, account: &str, node: &str) -> bool {
        node == self.inner.node.to_string()
            || !self.running().contains(node) && self.sends_orphans(account)
    }

    /// Whether this node is an account's first sender, leaving out older releases: those send only
    /// what they have themselves.
    fn sends_orphans(&self, account: &str) -> bool {
        let holders = self.holders();
        let is_able = |node: &NodeId| holders.iter().any(|it| it.node == *node && it.can_transfer);
        self.senders(account).into_iter().find(is_able) == Some(self.inner.node)
    }
}
