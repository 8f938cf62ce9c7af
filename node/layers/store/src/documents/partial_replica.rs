//! Which databases this node keeps, if not all of them; and copies of others, pulled on demand.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::MutexGuard;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::progress::unless_stalled;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, Role, Standing, read_registry};
use fipple_crdt::{Part, Selection, Store, SyncMessage};
use fipple_protocol::NodeId;
use tokio::sync::watch;

use super::replication::{self, Message};
use super::scope::{Extent, KEEPS_FIELD, Scope};
use super::trust::MemberVerifier;
use super::{ACCOUNT_DATABASE, CLUSTER_DATABASE, Documents, Inner, Kept};

/// How long a node that fetches a copy of a database waits for the next page from a disk that is
/// busy. Its time on a slow link does not count.
pub const PULL_TIMEOUT: Duration = Duration::from_secs(10);

/// A copy that is being fetched.
pub(super) struct Pull {
    /// The member that sends it.
    from: NodeId,
    /// Signals each page, and whether it was the last.
    is_whole: watch::Sender<bool>,
}

/// A copy of a database that was fetched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pulled {
    /// The member that it came from.
    pub from: NodeId,
    /// How many documents there are.
    pub documents: usize,
}

impl Documents {
    /// Sets the databases that this node keeps; for an edge, those that it keeps only in part. It
    /// keeps the others until another member has all their contents.
    pub fn keep(&self, kept: Kept) {
        *self.inner.kept.locked() = kept;
    }

    fn wanted(&self) -> Kept {
        self.inner.kept.locked().clone()
    }

    fn pulls(&self) -> MutexGuard<'_, BTreeMap<String, Pull>> {
        self.inner.pulls.locked()
    }

    /// Whether this node may write a document: it keeps the database, has fetched it, and other
    /// members would accept the change.
    #[boxed]
    pub(super) async fn check_place(&self, database: &str, document: &str) -> Result<(), Error> {
        self.inner.completeness.check_soon().await?;
        let Some(cluster) = self.cluster() else { return Ok(()) };
        let (own, scope) = (cluster.local(), self.scope(&cluster));
        let is_wanted = database == CLUSTER_DATABASE
            || scope.registry().standing(own) != Standing::Enrolled(Role::Full)
            || scope.extent_in(&self.wanted(), database) != Extent::Nothing;
        if !is_wanted || !scope.keeps(own, database) {
            return Err(self.elsewhere(&cluster, database));
        }
        if !scope.permits(own, database, document) {
            let (database, document) = (database.to_owned(), document.to_owned());
            return Err(
                fipple_crdt::Error::AuthorNotPermitted { author: own, database, document }.into()
            );
        }
        Ok(())
    }

    /// Fails if this node keeps nothing of a database.
    pub fn check_kept(&self, database: &str) -> Result<(), Error> {
        match self.cluster() {
            Some(cluster) if !self.scope(&cluster).keeps(cluster.local(), database) => {
                Err(self.elsewhere(&cluster, database))
            }
            _ => Ok(()),
        }
    }

    /// Fails if the document may exist although this node does not have it.
    #[boxed]
    pub(super) async fn check_known(&self, database: &str, document: &str) -> Result<(), Error> {
        let Some(cluster) = self.cluster() else { return Ok(()) };
        let is_known = match self.scope(&cluster).extent(cluster.local(), database) {
            Extent::Whole => true,
            Extent::Nothing => false,
            Extent::Part(part) if part.names(document) => true,
            Extent::Part(_) => {
                let [place, name] = [database, document].map(str::to_owned);
                self.on_store_thread(move |store| store.is_deleted(&place, &name)).await?
            }
        };
        if !is_known {
            return Err(self.elsewhere(&cluster, database));
        }
        self.check_arrived(database).await
    }

    /// Whether a document exists or was deleted. A node that has been offline may not know it at
    /// all.
    pub async fn has_heard_of(&self, database: &str, document: &str) -> Result<bool, Error> {
        let [place, name] = [database, document].map(str::to_owned);
        self.on_store_thread(move |store| {
            Ok(store.get(&place, &name)?.is_some() || store.was_deleted(&place, &name)?)
        })
        .await
    }

    /// Whether this node keeps some documents of a database, and does not know the others.
    pub fn keeps_part(&self, database: &str) -> bool {
        self.cluster().is_some_and(|cluster| {
            let scope = self.scope(&cluster);
            matches!(scope.extent(cluster.local(), database), Extent::Part(_))
        })
    }

    /// Whether this node keeps all of a database. Only then does an empty search prove anything.
    pub fn keeps_whole(&self, database: &str) -> bool {
        self.cluster()
            .is_none_or(|cluster| self.scope(&cluster).keeps_all(cluster.local(), database))
    }

    /// Whether this node keeps every document of the cluster.
    pub fn keeps_everything(&self) -> bool {
        self.cluster().is_none_or(|cluster| {
            cluster.is_full(cluster.local())
                && *self.scope(&cluster).kept_by(cluster.local()) == Kept::All
        })
    }

    /// A database of this node that no other living member keeps whole, if there is one.
    pub async fn kept_only_here(&self, cluster: &Cluster) -> Result<Option<String>, Error> {
        let (scope, members) = (self.scope(cluster), cluster.members().borrow().clone());
        let others =
            members.all.keys().filter(|it| **it != cluster.local() && members.is_alive(**it));
        let is_lone = |database: &String| {
            scope.keeps_all(cluster.local(), database)
                && !others.clone().any(|other| scope.keeps_all(*other, database))
        };
        Ok(self.databases(None, usize::MAX).await?.into_iter().find(is_lone))
    }

    /// The members that keep all of a database; none while this node has not joined its cluster.
    pub fn replicas(&self, database: &str) -> Option<BTreeSet<NodeId>> {
        let cluster = self.cluster()?;
        let (scope, members) = (self.scope(&cluster), cluster.members().borrow().clone());
        let nodes = members.all.keys().copied().chain([cluster.local()]);
        Some(nodes.filter(|node| scope.keeps_all(*node, database)).collect())
    }

    fn elsewhere(&self, cluster: &Cluster, database: &str) -> Error {
        let (scope, members) = (self.scope(cluster), cluster.members().borrow().clone());
        // A former member keeps nothing, but a client must not take its documents for deleted.
        if matches!(scope.registry().standing(cluster.local()), Standing::Excluded(_)) {
            return Error::Leaving;
        }
        let replicas = members.all.values().filter(|member| scope.keeps_all(member.id, database));
        let mut replicas: Vec<&str> = replicas.map(|member| member.name.as_str()).collect();
        replicas.sort_unstable();
        let replicas =
            if replicas.is_empty() { "no known node".to_owned() } else { replicas.join(", ") };
        let database = database.to_owned();
        match scope.extent(cluster.local(), &database) {
            Extent::Part(_) => Error::NotAllKept { database, keepers: replicas },
            Extent::Nothing | Extent::Whole => Error::NotKept { database, keepers: replicas },
        }
    }

    /// Fetches a snapshot of a database that this node does not keep, replacing any earlier copy.
    /// The copy is not kept up to date.
    ///
    /// # Errors
    /// [`Error::Usage`] if this node keeps it, or is an edge; [`Error::NotKept`] if no member that
    /// keeps it answers.
    pub async fn pull(&self, database: &str) -> Result<Pulled, Error> {
        let Some(cluster) = self.cluster() else { return Err(Error::StoreBusy) };
        let (own, scope) = (cluster.local(), self.scope(&cluster));
        if scope.keeps(own, database) {
            return Err(Error::Usage(format!(
                "this node keeps documents of {database} itself, so it fetches no copy"
            )));
        }
        if scope.registry().standing(own) != Standing::Enrolled(Role::Full) {
            let message = format!(
                "an edge has only the databases of its own zone, and {database} is not one of them"
            );
            return Err(Error::Usage(message));
        }
        if self.pulls().get(database).is_some_and(|pull| !pull.is_whole.is_closed()) {
            return Err(Error::Usage(format!("this node is already copying {database}")));
        }
        let replicas: Vec<NodeId> = {
            let members = cluster.members().borrow().clone();
            let keeps = |node: &NodeId| members.is_alive(*node) && scope.keeps_all(*node, database);
            members
                .all
                .values()
                .filter(|member| member.role == Role::Full)
                .map(|member| member.id)
                .filter(keeps)
                .collect()
        };
        for from in replicas {
            if self.pull_from(&cluster, from, database).await? {
                let documents = self.count(database).await?;
                return Ok(Pulled { from, documents });
            }
        }
        Err(self.elsewhere(&cluster, database))
    }

    /// Whether a member sent all that it has of a database.
    async fn pull_from(
        &self,
        cluster: &Cluster,
        from: NodeId,
        database: &str,
    ) -> Result<bool, Error> {
        let (verifier, name) = (self.pull_verifier(cluster, from, database), database.to_owned());
        let question = self.on_store_thread(move |store| {
            store.discard(&name)?;
            store.ask(&verifier)
        });
        let question = question.await?;
        let (is_whole, mut progress) = watch::channel(false);
        self.pulls().insert(database.to_owned(), Pull { from, is_whole });
        self.send_pull(cluster, from, database, Some(&question));
        let transfer_time = || cluster.transfer_time(from);
        while !*progress.borrow_and_update() {
            let page = unless_stalled(PULL_TIMEOUT, &transfer_time, progress.changed()).await;
            if !matches!(page, Some(Ok(()))) {
                self.pulls().remove(database);
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn count(&self, database: &str) -> Result<usize, Error> {
        let (mut count, mut since) = (0, 0);
        loop {
            let page = self.changes(database, since, usize::MAX).await?;
            let Some(last) = page.last() else { return Ok(count) };
            since = last.sequence;
            count += page.iter().filter(|entry| !entry.deleted).count();
        }
    }

    /// Handles a message about a copy that this node sends or receives.
    pub(super) async fn receive_pull(
        &self,
        cluster: &Cluster,
        from: NodeId,
        database: String,
        message: Option<SyncMessage>,
    ) -> Result<(), Error> {
        let is_asked =
            matches!(message, Some(SyncMessage::Compare { .. } | SyncMessage::Want { .. }));
        let is_entitled =
            cluster.is_full(from) && self.scope(cluster).keeps_all(cluster.local(), &database);
        let is_awaited = self.pulls().get(&database).is_some_and(|pull| pull.from == from);
        if !self.is_complete() || !(if is_asked { is_entitled } else { is_awaited }) {
            return Ok(());
        }
        let Some(message) = message else {
            if let Some(pull) = self.pulls().remove(&database) {
                pull.is_whole.send_replace(true);
            }
            return Ok(());
        };
        let verifier = self.pull_verifier(cluster, from, &database);
        let received =
            self.on_store_thread(move |store| store.receive(message.clone(), &verifier)).await?;
        if is_asked || received.reply.is_some() {
            self.send_pull(cluster, from, &database, received.reply.as_ref());
        }
        if let Some(pull) = self.pulls().get(&database).filter(|_| !is_asked) {
            pull.is_whole.send_replace(false);
        }
        Ok(())
    }

    fn pull_verifier(&self, cluster: &Cluster, peer: NodeId, database: &str) -> MemberVerifier {
        MemberVerifier { pulled: Some(database.to_owned()), ..self.verifier(cluster, peer) }
    }

    fn send_pull(
        &self,
        cluster: &Cluster,
        to: NodeId,
        database: &str,
        message: Option<&SyncMessage>,
    ) {
        let message = message.map(|message| message.to_bytes().into());
        replication::send(cluster, to, &Message::Pull { database: database.to_owned(), message });
    }

    /// Brings the databases that this node advertises in line with its configuration. It drops a
    /// database once another member has all of it. It refetches one that it takes on again, because
    /// its old copy lacks the deletions since then.
    pub(super) async fn settle_kept(&self, cluster: &Cluster) -> Result<(), Error> {
        let (own, scope, mut wanted) = (cluster.local(), self.scope(cluster), self.wanted());
        if !self.inner.said().merges() {
            wanted = wanted.without_parts();
        }
        let told = scope.kept_by(own);
        let is_edge = scope.registry().standing(own) == Standing::Enrolled(Role::Edge);
        if is_edge && !matches!(wanted, Kept::Parts { .. }) {
            // Its zone decides.
            wanted = Kept::All;
        }
        if *told == wanted || !scope.keeps(own, CLUSTER_DATABASE) {
            return Ok(());
        }
        // A new member says what it keeps at once, or it would be sent everything.
        if is_edge || !self.is_complete() && *told == Kept::All {
            return self.tell_kept(&wanted).await;
        }
        if !self.is_complete() {
            return Ok(());
        }
        let (mut given_up, mut stale) = (Vec::new(), Vec::new());
        let mut page = self.databases(None, usize::MAX).await?;
        while let Some(last) = page.last().cloned() {
            for database in page.into_iter().filter(|database| database != CLUSTER_DATABASE) {
                let extents = [told, &wanted].map(|kept| scope.extent_in(kept, &database));
                match extents.map(|extent| extent != Extent::Nothing) {
                    [true, false] => given_up.push(database),
                    [false, true] => stale.push(database),
                    _ => {}
                }
            }
            page = self.databases(Some(last), usize::MAX).await?;
        }
        for database in &given_up {
            if !self.is_elsewhere(cluster, database).await? {
                tracing::info!(
                    database,
                    "no other member has all of the database yet, so this node keeps it for now"
                );
                return Ok(());
            }
        }
        self.discard(stale).await?;
        self.tell_kept(&wanted).await?;
        self.discard(given_up).await
    }

    /// Writes what this node keeps into the document about it.
    async fn tell_kept(&self, wanted: &Kept) -> Result<(), Error> {
        self.write_own_field(KEEPS_FIELD, wanted.to_field()).await
    }

    pub async fn discard(&self, databases: Vec<String>) -> Result<(), Error> {
        self.on_store_thread(move |store| {
            databases.iter().try_for_each(|database| store.discard(database))
        })
        .await
    }

    /// Whether another member that keeps a database has all that is here.
    async fn is_elsewhere(&self, cluster: &Cluster, database: &str) -> Result<bool, Error> {
        let (own, scope) = (cluster.local(), self.scope(cluster));
        let heard = self.inner.acknowledged().get(database).cloned().unwrap_or_default();
        let has_as_much = |member| {
            let extent = scope.extent(member, database);
            extent == Extent::Whole || extent == scope.extent(own, database)
        };
        let others = heard.into_iter().filter(|(member, _)| *member != own && has_as_much(*member));
        let Some(heard) = others.map(|(_, sequence)| sequence).max() else { return Ok(false) };
        let database = database.to_owned();
        self.on_store_thread(move |store: &Store| {
            Ok(store.changes(&database, heard, 1)?.is_empty())
        })
        .await
    }
}

impl Inner {
    /// Discards the old copy of a database that this node keeps again, if it can fetch all of it
    /// from a member that kept it throughout: the copy lacks the deletions since then. Otherwise
    /// the copy may be the only one.
    pub(super) fn keep_again(
        &self,
        database: &str,
        before: &Scope,
        after: &Scope,
    ) -> Result<(), fipple_crdt::Error> {
        let own = self.signer.id();
        if before.keeps(own, database) || !after.keeps(own, database) {
            return Ok(());
        }
        let kept_throughout = |member: &NodeId| {
            let scopes = [before, after];
            *member != own && scopes.iter().all(|scope| scope.keeps_all(*member, database))
        };
        let replicas = after.registry().members().map(|(member, _)| member).filter(kept_throughout);
        let replicas: Vec<NodeId> = replicas.collect();
        // A member that has never acknowledged anything has not been asked since the last start.
        let heard = self.acknowledged().get(database).cloned().unwrap_or_default();
        let heard = replicas.iter().filter_map(|member| heard.get(member)).max().copied();
        let is_elsewhere = match heard {
            Some(heard) => self.store.changes(database, heard, 1)?.is_empty(),
            None => !replicas.is_empty() && !self.may_have_unsent(database)?,
        };
        if is_elsewhere { self.store.discard(database) } else { Ok(()) }
    }

    /// Whether this node has written changes to a database that, according to the disk, some member
    /// may still lack.
    pub(super) fn may_have_unsent(&self, database: &str) -> Result<bool, fipple_crdt::Error> {
        let mut since = self.store.heard_by_all(database)?;
        loop {
            let page = self.store.changes(database, since, usize::MAX)?;
            let Some(last) = page.last() else { return Ok(false) };
            since = last.sequence;
            for entry in &page {
                let history = self.store.history(database, &entry.document)?;
                if history.iter().any(|change| change.author == self.signer.id()) {
                    return Ok(true);
                }
            }
        }
    }
}

impl Kept {
    /// Refuses to keep only a part of an account on an edge that runs a switch.
    pub fn check_for_branch(&self, host: &Host, node: NodeId) -> Result<(), Error> {
        if let Self::Parts { parts, .. } = self
            && let Some(database) = parts.keys().find(|it| it.starts_with(ACCOUNT_DATABASE))
            && read_registry(host)?.standing(node) == Standing::Enrolled(Role::Edge)
        {
            let detail = format!(
                "a branch needs all of {database} to serve its phones: remove this setting"
            );
            return Err(Error::Configuration { origin: "keep".into(), detail });
        }
        Ok(())
    }

    /// Parses database names, or one of the words `all` and `zone`. A name may be followed by a
    /// space and the documents to keep: see [`Selection`].
    ///
    /// # Errors
    /// If `all` or `zone` is combined with anything else.
    pub fn of_names(names: Vec<String>, zone: &str) -> Result<Self, &'static str> {
        match names.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["all"] => Ok(Self::All),
            ["zone"] => Ok(Self::Zone(zone.to_owned())),
            _ if names.iter().any(|name| name == "all" || name == "zone") => {
                Err("use either `all`, or `zone`, or names of databases")
            }
            _ => {
                let (mut whole, mut parts) = (BTreeSet::new(), BTreeMap::<_, Part>::new());
                for name in names {
                    match name.split_once(' ') {
                        Some((database, documents)) => parts
                            .entry(database.to_owned())
                            .or_default()
                            .extend([Selection::from(documents)]),
                        None => drop(whole.insert(name)),
                    }
                }
                parts.retain(|database, _| !whole.contains(database));
                Ok(if parts.is_empty() { Self::Named(whole) } else { Self::Parts { whole, parts } })
            }
        }
    }
}
