//! What is to be sent, such as events for webhooks, until its receivers have it.
//!
//! All nodes agree on the order in which the members would send for an account. The first one that
//! lives stores what the others hand to it, and sends it. The second one keeps a copy, and goes on
//! if the first one dies.

use std::collections::{BTreeMap, BTreeSet};

use fipple_protocol::NodeId;
use ring::digest::{SHA256, digest};
use tokio::sync::watch;

use super::copies::{Fields, account_of, parts, read_fields, stored_by};
use super::entry::Entry;
use super::head::Head;
use super::index::{EVERYBODY, Spot, scope_of};
use super::nodes::{Answer, Question, ask};
use super::series::Series;
use super::terms::{RECEIVING_ACCOUNT, of_sender};
use super::{Log, day_file};
use crate::Error;
use crate::net::Locked;

/// Up to which number of each node a receiver has everything.
pub(crate) type Position = BTreeMap<String, u64>;

/// How many nodes are asked to send something before this node keeps it for later. Each can take
/// four seconds to fail.
const HAND_OVER_ATTEMPTS: usize = 2;

impl Log {
    /// The members that can send for an account and live: the first one does.
    fn senders(&self, account: &str) -> Vec<NodeId> {
        let Some(others) = self.others() else { return vec![self.inner.node] };
        let keepers = self.custody().and_then(|custody| custody.keepers(account));
        let keeps = |node: &NodeId| keepers.as_ref().is_none_or(|keepers| keepers.contains(node));
        let able = others.alive().into_iter().filter(|other| other.is_sender);
        let own = Some(self.inner.node).filter(|_| others.is_sender());
        let mut able: Vec<_> = able.map(|other| other.node).chain(own).filter(keeps).collect();
        able.sort_by_cached_key(|node| {
            digest(&SHA256, &[account.as_bytes(), node.as_bytes()].concat()).as_ref().to_vec()
        });
        able
    }

    /// Whether this node sends for an account.
    #[cfg(test)]
    pub(crate) fn is_sender(&self, account: &str) -> bool {
        self.senders(account).first() == Some(&self.inner.node)
    }

    /// Stores entries until they have been sent. They are on two disks when this returns, if there
    /// are two nodes that could send them.
    ///
    /// # Errors
    /// If neither another node nor this one's disk takes them.
    pub(crate) async fn send(&self, entries: &[Entry]) -> Result<(), Error> {
        self.hand_over(entries.iter().map(Entry::fields).collect()).await
    }

    async fn hand_over(&self, entries: Vec<Fields>) -> Result<(), Error> {
        let mut by_senders: BTreeMap<Vec<NodeId>, Vec<Fields>> = BTreeMap::new();
        for fields in entries {
            let mut senders = self.senders(account_of(&fields));
            senders.truncate(HAND_OVER_ATTEMPTS);
            by_senders.entry(senders).or_default().push(fields);
        }
        for (senders, entries) in by_senders {
            let mut is_taken = false;
            for sender in senders {
                if sender == self.inner.node {
                    break;
                }
                is_taken = self.let_send(sender, &entries).await;
                if is_taken {
                    break;
                }
            }
            if !is_taken {
                self.queue(entries).await?;
            }
        }
        Ok(())
    }

    /// Asks another node to send entries. Returns whether it will.
    async fn let_send(&self, node: NodeId, entries: &[Fields]) -> bool {
        let Some(others) = self.others() else { return false };
        if self.inner.questions.locked().is_silent(node) {
            return false;
        }
        let line = |fields: &Fields| serde_json::Value::Object(fields.clone()).to_string();
        let lines: Vec<_> = entries.iter().map(line).collect();
        for part in parts(&lines) {
            let question = Question::Take(part.to_vec());
            let answer = ask(&*others, &self.inner.questions, node, question).await;
            if answer != Some(Answer::Kept) {
                return false;
            }
        }
        true
    }

    /// Stores entries here, as the first node that has them.
    async fn queue(&self, entries: Vec<Fields>) -> Result<(), Error> {
        let accounts: BTreeSet<_> =
            entries.iter().map(|fields| account_of(fields).to_owned()).collect();
        let own = |fields| {
            let mut fields = stored_by(self.inner.node, fields);
            fields.remove("number");
            fields
        };
        let stored = self.store(Series::Queue, entries.into_iter().map(own).collect()).await?;
        let lines: Vec<_> = stored.values().flat_map(|day| &day.lines).cloned().collect();
        if !self.copy_queued(&lines).await {
            self.mark_uncopied(Series::Queue, &stored).await?;
        }
        self.inner.waiting.locked().extend(accounts);
        self.inner.queued.send_replace(());
        Ok(())
    }

    /// Copies entries of this node to those that would send them next. If this node cannot send
    /// them itself, others take them over. Returns whether they are safe.
    pub(super) async fn copy_queued(&self, lines: &[String]) -> bool {
        let mut by_next: BTreeMap<(bool, NodeId), Vec<String>> = BTreeMap::new();
        for line in lines {
            let Some(head) = Head::read(line) else { continue };
            let senders = self.senders(&head.account);
            let is_able = senders.contains(&self.inner.node);
            match senders.into_iter().find(|node| *node != self.inner.node) {
                Some(next) => by_next.entry((is_able, next)).or_default().push(line.clone()),
                None => return false,
            }
        }
        for ((is_able, next), lines) in by_next {
            let is_safe = if is_able {
                self.copy_to(next, Series::Queue, &lines).await
            } else {
                self.let_send(next, &read_fields(&lines).collect::<Vec<_>>()).await
            };
            if !is_safe {
                return false;
            }
        }
        true
    }

    /// Takes entries from a node that does not send them itself.
    pub(super) async fn take_over(&self, from: NodeId, lines: Vec<String>) -> Result<(), Error> {
        let mut entries = self.believed(from, &lines);
        entries.retain(|fields| fields.contains_key("kind"));
        self.queue(entries).await
    }

    /// Tells whenever something new is to be sent by this node.
    pub(crate) fn queued(&self) -> watch::Receiver<()> {
        self.inner.queued.subscribe()
    }

    /// The accounts that got something to send since this was called last.
    pub(crate) fn newly_waiting(&self) -> BTreeSet<String> {
        std::mem::take(&mut *self.inner.waiting.locked())
    }

    /// All accounts that had something to send within the last days.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub(crate) async fn all_waiting(&self) -> Result<BTreeSet<String>, Error> {
        let mut accounts = BTreeSet::new();
        for day in self.on_disk(Series::Queue, |days| days.all()).await? {
            while !self.on_disk(Series::Queue, move |days| days.learn(day)).await? {}
            let found = self.on_disk(Series::Queue, move |days| {
                days.with_complete_index(day, |index| index.terms((EVERYBODY, RECEIVING_ACCOUNT)))
            });
            let found = found.await?.unwrap_or_default();
            accounts
                .extend(found.into_iter().map(|word| word[RECEIVING_ACCOUNT.len()..].to_owned()));
        }
        Ok(accounts)
    }

    /// The next entries of an account that this node has to send: its own, and those of nodes that
    /// are down. Those of each node are in the order in which it stored them.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub(crate) async fn pending(
        &self,
        account: &str,
        after: &Position,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        let alive = self.others().map(|others| others.alive()).unwrap_or_default();
        let alive: BTreeSet<_> = alive.iter().map(|other| other.node.to_string()).collect();
        let (scope, after) = (scope_of(account), after.clone());
        self.on_disk(Series::Queue, move |days| {
            let mut found = Vec::new();
            for day in days.all()? {
                let spots = days.with_complete_index(day, |index| {
                    let mut spots: Vec<Spot> = Vec::new();
                    for word in index.terms((scope, &of_sender("")))? {
                        let node = &word[of_sender("").len()..];
                        if !alive.contains(node) {
                            let start =
                                (after.get(node).copied().unwrap_or_default(), u64::MAX - 1);
                            spots.extend(index.after((scope, &word), start, limit)?);
                        }
                    }
                    spots.sort_unstable_by_key(|(_, place)| *place);
                    Ok(spots)
                })?;
                let file = days.open(day)?;
                for (_, place) in spots.into_iter().flatten() {
                    found.extend(Entry::read(&day_file::line_at(&file, place)?));
                    if found.len() >= limit {
                        return Ok(found);
                    }
                }
            }
            Ok(found)
        })
        .await
    }
}
