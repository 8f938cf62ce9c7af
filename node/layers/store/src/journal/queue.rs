//! What is to be sent, such as events for webhooks, until its receivers have it.
//!
//! All nodes agree on the order in which the members would send for an account. The first one that
//! lives stores what the others hand to it, and sends it. The second one keeps a copy. If the
//! first one dies, its entries become `orphans`.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::duty::Duty;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use tokio::sync::watch;

use super::Log;
use super::copies::{Fields, account_of, parts, read_fields, stored_by};
use super::entry::Entry;
use super::head::Head;
use super::index::{EVERYBODY, scope_of};
use super::nodes::{Answer, Question};
use super::orphans::Wanted;
use super::search::{ANSWER_BYTES, PAGE_MAX};
use super::series::Series;
use super::terms::{RECEIVING_ACCOUNT, of_sender};

/// Up to which number of each node a receiver has everything.
pub type Position = BTreeMap<String, u64>;

/// How many nodes are asked to send something before this node keeps it for later. Each can take
/// four seconds to fail.
const HAND_OVER_ATTEMPTS: usize = 2;

impl Log {
    /// The members that can send for an account and live: the first one does.
    pub(super) fn senders(&self, account: &str) -> Vec<NodeId> {
        let Some(others) = self.others() else { return vec![self.inner.node] };
        let replicas = self.custody().and_then(|custody| custody.replicas(account));
        others.ranking(Duty::Delivery { account }, replicas.as_ref())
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
    pub async fn send(&self, entries: &[Entry]) -> Result<(), Error> {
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
                if sender == self.inner.node && self.is_closed() {
                    continue;
                }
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
    #[boxed]
    async fn let_send(&self, node: NodeId, entries: &[Fields]) -> bool {
        if self.inner.rpc.is_silent(node) {
            return false;
        }
        let line = |fields: &Fields| serde_json::Value::Object(fields.clone()).to_string();
        let lines: Vec<_> = entries.iter().map(line).collect();
        for part in parts(&lines) {
            let question = Question::Take(part.to_vec());
            if self.ask(node, question).await != PeerResult::Found(Answer::Kept) {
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
        self.wake_senders(accounts);
        Ok(())
    }

    pub(super) fn wake_senders(&self, accounts: impl IntoIterator<Item = String>) {
        self.inner.waiting.locked().extend(accounts);
        self.inner.queued.send_replace(());
    }

    /// The member that gets the copies of what this node queues for an account.
    pub(super) fn next_sender(&self, account: &str) -> Option<NodeId> {
        self.senders(account).into_iter().find(|node| *node != self.inner.node)
    }

    /// Whether this node has only held an entry until a member that can send it took it over.
    pub(super) fn is_for_others_to_send(&self, head: &Head) -> bool {
        let replicas = || self.custody().and_then(|custody| custody.replicas(&head.account));
        head.node == self.inner.node.to_string()
            && (self.others().is_some_and(|others| !others.is_sender())
                || replicas().is_some_and(|replicas| !replicas.contains(&self.inner.node)))
    }

    /// How many such entries are still waiting, at least.
    pub(super) async fn untaken(&self) -> u64 {
        let uncopied = self.on_disk(Series::Queue, |days| days.uncopied()).await.ok().flatten();
        let heads = uncopied.iter().flat_map(|it| &it.lines).filter_map(|line| Head::read(line));
        heads.filter(|head| self.is_for_others_to_send(head)).count() as u64
    }

    /// Copies entries of this node to those that would send them next. If this node cannot send
    /// them itself, others take them over. Returns whether they are safe.
    #[boxed]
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
        self.note_arrival(Series::Queue, &mut entries);
        self.queue(entries).await
    }

    /// Tells whenever something new is to be sent by this node.
    pub fn queued(&self) -> watch::Receiver<()> {
        self.inner.queued.subscribe()
    }

    /// The accounts that got something to send since this was called last.
    pub fn newly_waiting(&self) -> BTreeSet<String> {
        std::mem::take(&mut *self.inner.waiting.locked())
    }

    /// All accounts that had something to send within the last days.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn all_waiting(&self) -> Result<BTreeSet<String>, Error> {
        let mut accounts = BTreeSet::new();
        for day in self.on_disk(Series::Queue, |days| days.all()).await? {
            while !self.on_disk(Series::Queue, move |days| days.learn(day)).await? {}
            let found = self.on_disk(Series::Queue, move |days| {
                days.with_rebuilt_index(day, |index| index.terms((EVERYBODY, RECEIVING_ACCOUNT)))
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
    pub async fn pending(
        &self,
        account: &str,
        after: &Position,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        let mut found = self.pending_orphans(account, after, limit).await;
        let own = self.inner.node.to_string();
        let sent = after.get(&own).copied().unwrap_or_default();
        let (account, limit) = (account.to_owned(), limit - found.len());
        let wanted = Wanted { account, after: Position::from([(own, sent)]), limit };
        found.extend(self.queued_on(self.inner.node, wanted).await?);
        Ok(found)
    }

    /// Reads entries from a member's queue, by rising number.
    pub(super) async fn queued_on(
        &self,
        node: NodeId,
        mut wanted: Wanted,
    ) -> Result<Vec<Entry>, Error> {
        let mut found = Vec::new();
        while wanted.limit > 0 {
            let answer = if node == self.inner.node {
                PeerResult::Found(self.own_queued(wanted.clone()).await?)
            } else {
                self.ask(node, Question::Queued(wanted.clone())).await
            };
            let PeerResult::Found(Answer::Queued(lines, next)) = answer else {
                return Err(Error::StoreBusy);
            };
            for entry in
                self.sift_all(lines).iter().filter_map(|line| Entry::read(line)).take(wanted.limit)
            {
                found.push(entry);
                wanted.limit -= 1;
            }
            let Some(next) = next else { break };
            wanted.after = next;
        }
        Ok(found)
    }

    pub(super) async fn own_queued(&self, wanted: Wanted) -> Result<Answer, Error> {
        let Wanted { account, after, limit } = wanted;
        let (scope, limit) = (scope_of(&account), limit.clamp(1, PAGE_MAX as usize));
        self.on_disk(Series::Queue, move |days| {
            let mut spots = BTreeSet::new();
            for day in days.all()? {
                // Skipping a day whose index is being rebuilt would move positions past it.
                days.with_rebuilt_index(day, |index| {
                    for (node, sent) in &after {
                        let start = (*sent, u64::MAX - 1);
                        let found = index.after((scope, &of_sender(node)), start, limit)?;
                        spots.extend(found.into_iter().map(|spot| (spot, day, node)));
                    }
                    Ok(())
                })?;
            }
            let (mut lines, mut bytes, mut next) = (Vec::new(), 0, after.clone());
            for ((number, place), day, node) in spots {
                let file = days.open(day)?;
                // Later entries would move positions past this one before its copy is back.
                let Some((_, line)) = days.indexed_line(day, &file, place)? else {
                    return Ok(Answer::Failed);
                };
                bytes += line.len();
                lines.push(line);
                next.insert(node.clone(), number);
                if lines.len() >= limit || bytes > ANSWER_BYTES {
                    return Ok(Answer::Queued(lines, Some(next)));
                }
            }
            Ok(Answer::Queued(lines, None))
        })
        .await
    }
}
