//! Whether this node's replica is complete. A new store, or one that replaces a damaged file, is
//! not until it has all that a full member has. Meanwhile it serves only replication: any read or
//! write fails with [`Error::CatchingUp`], so that no caller can take "not here yet" for "absent".

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, Registry, Role, read_registry};
use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::replication::others_alive;
use super::{Documents, Kept, OPERATORS_DATABASE, STORE_FILE, Scope};

/// Exists while the replica is incomplete, so that a restart does not end that. An operator who
/// deletes it accepts the loss of what has not arrived.
pub(super) const INCOMPLETE_FILE: &str = "documents.incomplete";

/// For this long after its start, a new member's reads wait instead of failing. It typically has
/// its documents within a second, and no phone depends on it yet.
const FIRST_FETCH: Duration = Duration::from_secs(5);

/// Why a replica is incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub(super) enum Cause {
    /// Its node has just joined, or had no store.
    #[n(0)]
    New,
    /// Its file was damaged, so it may have had documents that no other member has.
    #[n(1)]
    Damaged,
}

impl Cause {
    fn word(self) -> &'static str {
        match self {
            Self::New => "new\n",
            Self::Damaged => "damaged\n",
        }
    }
}

/// A page of another member's databases, from its `SyncMessage::Compare`.
pub(super) struct Listing {
    pub(super) after: Option<String>,
    /// Each with its digest, in the order of their names.
    pub(super) databases: Vec<(String, u64)>,
    pub(super) is_last: bool,
    /// Set if that member's own replica is incomplete.
    pub(super) cause: Option<Cause>,
}

/// How far an incomplete replica has come.
pub(super) struct Progress {
    cause: Cause,
    since: Instant,
    /// Whether [`INCOMPLETE_FILE`] was written. The disk may have been full.
    is_saved: bool,
    /// For each member, the database up to which this node has had all that the member has.
    reached: BTreeMap<NodeId, String>,
    /// The members with a complete replica, of which this node has everything.
    sources: BTreeSet<NodeId>,
    /// The same for members that are new themselves.
    newcomers: BTreeSet<NodeId>,
}

impl Progress {
    pub(super) fn new(cause: Cause, is_saved: bool) -> Self {
        Self {
            cause,
            since: Instant::now(),
            is_saved,
            reached: BTreeMap::new(),
            sources: BTreeSet::new(),
            newcomers: BTreeSet::new(),
        }
    }

    /// A database has to be equal only once, so writes to others do not delay the end.
    pub(super) fn note(&mut self, member: NodeId, listing: &Listing, equal: &[(String, u64)]) {
        if listing.cause.is_some() {
            // What it lists later may include databases before that one.
            self.reached.remove(&member);
        }
        let reached = self.reached.entry(member).or_default();
        if listing.after.as_ref().is_some_and(|after| *after > *reached) {
            return;
        }
        for (database, digest) in &listing.databases {
            if *database <= *reached {
                continue;
            }
            if *digest != 0 && !equal.iter().any(|(name, _)| name == database) {
                return;
            }
            reached.clone_from(database);
        }
        match listing.cause {
            None if listing.is_last => drop(self.sources.insert(member)),
            None => {}
            Some(cause) => {
                self.reached.remove(&member);
                if cause == Cause::New && listing.is_last {
                    self.newcomers.insert(member);
                }
            }
        }
    }

    pub(super) fn start_over(&mut self, member: NodeId) {
        self.reached.remove(&member);
    }

    pub(super) fn is_done(&self, own: NodeId, scope: &Scope) -> bool {
        let is_fetched = |database: &str| {
            !scope.keeps(own, database)
                || self.sources.iter().any(|source| scope.keeps_all(*source, database))
        };
        let has_full_source = self.sources.iter().any(|id| *scope.kept_by(*id) == Kept::All);
        let has_own_share = scope.bounded_databases(own).is_some_and(|mut databases| {
            !self.sources.is_empty() && is_fetched(OPERATORS_DATABASE) && databases.all(is_fetched)
        });
        let is_drained = |id: NodeId| self.sources.contains(&id) || self.newcomers.contains(&id);
        let mut others = other_full_members(scope.registry(), own).peekable();
        let has_drained_all = others.peek().is_some() && others.all(is_drained);
        has_full_source || has_own_share || self.cause == Cause::New && has_drained_all
    }
}

pub(super) fn other_full_members(registry: &Registry, own: NodeId) -> impl Iterator<Item = NodeId> {
    let full = registry.members().filter(|(_, member)| member.role == Role::Full);
    full.map(|(id, _)| id).filter(move |id| *id != own)
}

/// The state of this node's replica. None is complete.
pub(super) struct Completeness(watch::Sender<Option<Progress>>);

impl Completeness {
    /// Call it before the store is opened, which creates its file.
    pub(super) fn load(host: &Host, own: NodeId) -> Result<Self, Error> {
        let saved =
            host.disk.read(INCOMPLETE_FILE).map_err(Error::file("read", &INCOMPLETE_FILE))?;
        let progress = saved.map(|word| {
            let is_new = word == Cause::New.word().as_bytes();
            Progress::new(if is_new { Cause::New } else { Cause::Damaged }, true)
        });
        let completeness = Self(watch::Sender::new(progress));
        let file = host.disk.info(STORE_FILE).map_err(Error::file("read", &STORE_FILE))?;
        if file.is_none_or(|file| file.bytes == 0) && completeness.cause().is_none() {
            let registry = read_registry(host)?;
            let is_founder = registry.member(own).is_some_and(|member| member.enrolled_by == own);
            if !is_founder || other_full_members(&registry, own).next().is_some() {
                completeness.lose(host, Cause::New);
            }
        }
        Ok(completeness)
    }

    /// Call it before the store is emptied.
    pub(super) fn lose(&self, host: &Host, cause: Cause) {
        let is_saved = host.disk.replace(INCOMPLETE_FILE, cause.word().as_bytes()).is_ok();
        self.0.send_replace(Some(Progress::new(cause, is_saved)));
    }

    /// Whether the operator has deleted [`INCOMPLETE_FILE`]. Writes it if that has failed so far.
    fn is_waived(&self, host: &Host) -> io::Result<bool> {
        let state = self.0.borrow().as_ref().map(|progress| (progress.cause, progress.is_saved));
        let Some((cause, is_saved)) = state else { return Ok(false) };
        if is_saved {
            return Ok(host.disk.info(INCOMPLETE_FILE)?.is_none());
        }
        host.disk.replace(INCOMPLETE_FILE, cause.word().as_bytes())?;
        self.0.send_modify(|progress| progress.iter_mut().for_each(|now| now.is_saved = true));
        Ok(false)
    }

    pub(super) fn cause(&self) -> Option<Cause> {
        self.0.borrow().as_ref().map(|progress| progress.cause)
    }

    pub(super) fn check(&self) -> Result<(), Error> {
        self.cause().map_or(Ok(()), |_| Err(Error::CatchingUp))
    }

    /// [`Completeness::check`], after the first moments of a new member.
    pub(super) async fn check_soon(&self) -> Result<(), Error> {
        let deadline = match &*self.0.borrow() {
            None => return Ok(()),
            Some(Progress { cause: Cause::Damaged, .. }) => return Err(Error::CatchingUp),
            Some(Progress { since, .. }) => *since + FIRST_FETCH,
        };
        let mut progress = self.0.subscribe();
        let _is_late = timeout_at(deadline, progress.wait_for(Option::is_none)).await.is_err();
        self.check()
    }
}

impl Documents {
    pub(super) fn is_complete(&self) -> bool {
        self.inner.completeness.cause().is_none()
    }

    /// For answers from what was derived from documents earlier. Reads and writes need no check.
    ///
    /// # Errors
    /// If this node is still fetching its documents.
    pub async fn check_complete(&self) -> Result<(), Error> {
        self.inner.completeness.check_soon().await
    }

    /// Whether this node has been without its documents for longer than a new member takes.
    pub fn is_overdue(&self) -> bool {
        let progress = self.inner.completeness.0.borrow();
        progress.as_ref().is_some_and(|progress| progress.since.elapsed() >= FIRST_FETCH)
    }

    /// Prepares for a restore: stops waiting for documents if no full member could send them.
    pub fn give_up_if_alone(&self) {
        let Some(cluster) = self.cluster() else { return };
        let registry = cluster.registry().borrow().clone();
        if !self.is_complete() && other_full_members(&registry, cluster.local()).next().is_none() {
            self.finish("a backup replaces the lost documents");
        }
    }

    /// The live full members that may have documents which this node still lacks.
    pub(super) fn possible_sources(&self, cluster: &Cluster) -> BTreeSet<NodeId> {
        let mut members = others_alive(&cluster.members().borrow(), cluster.local());
        let progress = self.inner.completeness.0.borrow();
        let assignments = self.inner.assignments.locked();
        let progress = progress.as_ref().or(assignments.as_ref().map(|pending| &pending.progress));
        let is_open = |id| progress.is_some_and(|now| !now.sources.contains(&id));
        members.retain(|member| cluster.is_full(*member) && is_open(*member));
        members
    }

    /// Notes which of a member's databases are `equal` here.
    pub(super) fn note_listing(
        &self,
        cluster: &Cluster,
        member: NodeId,
        listing: &Listing,
        equal: &[(String, u64)],
    ) {
        // An edge has too little, and can be stolen.
        if !cluster.is_full(member) {
            return;
        }
        if self.is_complete() {
            return self.confirm_assignments(cluster, member, listing, equal);
        }
        let scope = self.scope(cluster);
        let mut is_done = false;
        self.inner.completeness.0.send_if_modified(|progress| {
            if let Some(progress) = progress {
                progress.note(member, listing, equal);
                is_done = progress.is_done(cluster.local(), &scope);
            }
            false
        });
        if is_done {
            self.finish("this node has fetched its documents");
        }
    }

    /// Stops waiting for documents if the operator has deleted [`INCOMPLETE_FILE`].
    pub(super) async fn watch_incomplete_file(&self) -> Result<(), Error> {
        let inner = self.inner.clone();
        let is_deleted = self.on_replica(move |_| Ok(inner.completeness.is_waived(&inner.host)?));
        if is_deleted.await? {
            self.finish("the operator has accepted the loss of the missing documents");
        }
        Ok(())
    }

    fn finish(&self, reason: &str) {
        tracing::info!("{reason}");
        self.inner.completeness.0.send_replace(None);
        if let Err(error) = self.inner.host.disk.remove(INCOMPLETE_FILE) {
            tracing::warn!(%error, "cannot delete {INCOMPLETE_FILE}");
        }
        // Whatever follows the documents has missed them so far.
        self.inner.lately().forget();
        self.tell_change();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: NodeId = NodeId::from_bytes([1; 16]);

    fn listing(after: Option<&str>, databases: &[(&str, u64)], is_last: bool) -> Listing {
        let databases = databases.iter().map(|(name, digest)| ((*name).to_owned(), *digest));
        let after = after.map(str::to_owned);
        Listing { after, databases: databases.collect(), is_last, cause: None }
    }

    fn equal(names: &[&str]) -> Vec<(String, u64)> {
        names.iter().map(|name| ((*name).to_owned(), 1)).collect()
    }

    #[test]
    fn each_database_of_a_source_has_to_be_equal_once() {
        let mut progress = Progress::new(Cause::Damaged, true);
        let first = listing(None, &[("a", 7), ("b", 7), ("emptied", 0)], false);
        let second = listing(Some("emptied"), &[("f", 7)], true);
        progress.note(MEMBER, &first, &equal(&["a"]));
        progress.note(MEMBER, &second, &equal(&["f"]));
        assert!(progress.sources.is_empty(), "b is missing");
        progress.note(MEMBER, &first, &equal(&["b"]));
        assert!(progress.sources.is_empty(), "there is another page");
        progress.note(MEMBER, &second, &equal(&["f"]));
        assert!(progress.sources.contains(&MEMBER));
    }

    #[test]
    fn an_incomplete_member_is_no_source() {
        let mut progress = Progress::new(Cause::Damaged, true);
        for cause in [Cause::Damaged, Cause::New] {
            let partial = Listing { cause: Some(cause), ..listing(None, &[("b", 7)], true) };
            progress.note(MEMBER, &partial, &equal(&["b"]));
        }
        progress.note(MEMBER, &listing(None, &[("a", 7), ("b", 7)], true), &equal(&["b"]));
        assert!(progress.sources.is_empty());
    }
}
