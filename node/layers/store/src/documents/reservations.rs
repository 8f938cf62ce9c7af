//! Reservations for unique values: before writing one, a node asks the value's home node.
//!
//! All nodes with the same view of the members pick the same home, so if two people want a number
//! at once, only one gets it. If the home is unreachable, the write proceeds: two partitioned sites
//! may both assign a number, which is listed as a conflict when they reconnect.
//!
//! The home can lag behind the node that asks, which therefore overrules a refusal that it knows to
//! be outdated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::duty::Duty;
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol};
use fipple_cluster::Cluster;
use fipple_crdt::{Edit, Revision, Store, Write};
use fipple_protocol::NodeId;
use fipple_protocol::ownership::{Candidate, owner};
use minicbor::{Decode, Encode};
use serde_json::json;
use tokio::time::Instant;

use super::schema::{SCHEMA, TYPE_INDEX};
use super::{Documents, Kept, REPLICATION_QUEUE_MESSAGES, Scope};

/// How long a unique value stays reserved for a document. The write reaches all other members
/// sooner.
pub const RESERVATION: Duration = Duration::from_secs(10);

/// How long to wait for a value's home node: a round trip around the world, plus its disk.
pub const RESERVATION_TIMEOUT: Duration = Duration::from_millis(700);

/// The most reservations at a time. Further values may end in a conflict that has to be resolved.
pub const RESERVATIONS_MAX: usize = 4_096;

/// How many of a document's changes a home is expected to lack. Each costs a read of its history.
const LAGGING_CHANGES: usize = 4;

/// The longest message about values, in bytes: some hundred numbers that are written at once.
pub const RESERVATION_MESSAGE_BYTES: usize = 64 * 1024;

/// Asks whether unique values are free, and finds the holder of one that is not. The requests wait
/// in the queue of replication, behind the changes that were sent before them.
pub(super) static PROTOCOL: Protocol<Vec<Claim>, Option<Claim>, Claim> = Protocol {
    options: Options {
        timeout: RESERVATION_TIMEOUT,
        request_max_bytes: RESERVATION_MESSAGE_BYTES,
        response_max_bytes: RESERVATION_MESSAGE_BYTES,
        ..Options::without_topic(REPLICATION_QUEUE_MESSAGES)
    },
    request: Envelope::cbor(1),
    response: Envelope::cbor(2),
    meaning: PeerResult::from_answer,
};

/// A document that wants a value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) struct Claim {
    /// The name of the index by which the value is unique.
    #[n(0)]
    index: String,
    #[n(1)]
    value: String,
    #[n(2)]
    database: String,
    #[n(3)]
    document: String,
}

/// Reservations that were granted.
#[derive(Default)]
pub(super) struct Reservations {
    /// Values that were promised lately, by index and value.
    promised: BTreeMap<(String, String), Promise>,
    /// What this node has asked for lately, and until when a home may hold it.
    own: BTreeMap<Claim, Instant>,
}

#[derive(Clone, PartialEq, Eq)]
struct Promise {
    claim: Claim,
    /// The revision that the document had then; none if it was new.
    revision: Option<Revision>,
    /// The count of [`Documents::changed_since`] at that time.
    count: u64,
    until: Instant,
}

impl Promise {
    /// A promise ends when its document is written or deleted. From then on, the index says who has
    /// the value.
    fn is_void(&self, store: &Store) -> bool {
        let Claim { database, document, .. } = &self.claim;
        store.is_deleted(database, document).unwrap_or(false)
            || self.claim.revision(store) != self.revision
    }

    /// Whether the document has been created since. The store cannot tell: it may forget a deleted
    /// document before the reservation ends.
    fn was_created(&self, documents: &Documents) -> bool {
        let place = (self.claim.database.clone(), self.claim.document.clone());
        self.revision.is_none()
            && documents.changed_since(Some(self.count)).1.is_some_and(|all| all.contains(&place))
    }
}

impl Reservations {
    fn note_own(&mut self, claims: &[Claim], now: Instant) {
        self.own.retain(|_, until| *until > now);
        // A slow home begins to count later.
        let until = now + 2 * RESERVATION;
        let room = RESERVATIONS_MAX - self.own.len();
        self.own.extend(claims.iter().take(room).map(|claim| (claim.clone(), until)));
    }

    /// Reserves these values, unless another document has one; that document's claim is returned.
    /// Each claim is paired with the value's current holder.
    fn promise(
        &mut self,
        claims: Vec<(Claim, Option<Claim>)>,
        revision: Option<Revision>,
        count: u64,
        now: Instant,
    ) -> Option<Claim> {
        self.promised.retain(|_, promise| promise.until > now);
        for (claim, owner) in &claims {
            let promised = self.promised.get(&claim.key()).map(|promise| &promise.claim);
            if let Some(other) = owner.as_ref().or(promised).filter(|other| *other != claim) {
                return Some(other.clone());
            }
        }
        if self.promised.len() + claims.len() <= RESERVATIONS_MAX {
            let until = now + RESERVATION;
            let promised = claims
                .into_iter()
                .map(|(claim, _)| (claim.key(), Promise { claim, revision, count, until }));
            self.promised.extend(promised);
        }
        None
    }
}

impl Claim {
    /// With the document that has the value already, if one does.
    fn with_owner(self, store: &Store) -> Result<(Self, Option<Self>), fipple_crdt::Error> {
        let owner = store.claimants(&self.index, &self.database, &self.value)?.into_iter().next();
        let owner = owner.map(|owner| Self {
            database: owner.database,
            document: owner.document,
            ..self.clone()
        });
        Ok((self, owner))
    }

    /// Whether this store has seen the document give the value up.
    fn is_released(&self, store: &Store) -> Result<bool, fipple_crdt::Error> {
        let Self { index, value, database, document } = self;
        let Some(present) = store.get(database, document)? else {
            return store.was_deleted(database, document);
        };
        let has_it =
            |fields: &_| SCHEMA.unique_values(fields).any(|it| it.0 == index && it.1 == *value);
        if has_it(&present.fields()) {
            return Ok(false);
        }
        let history = store.history(database, document)?;
        // A compacted history no longer has the write that added the value.
        for change in history.iter().rev().take(LAGGING_CHANGES) {
            if store.fields_after(database, document, change.id)?.as_ref().is_some_and(has_it) {
                return Ok(true);
            }
        }
        let mut writes = history.into_iter().flat_map(|it| it.writes);
        Ok(writes.any(|(path, written)| {
            let fields = path.iter().rfold(json!(written), |inner, name| json!({ name: inner }));
            fields.as_object().is_some_and(has_it)
        }))
    }

    fn revision(&self, store: &Store) -> Option<Revision> {
        store.get(&self.database, &self.document).ok().flatten().map(|entry| entry.revision)
    }

    /// Whether a member may write the document that wants the value.
    pub(super) fn may_come_from(&self, member: NodeId, scope: &Scope) -> bool {
        scope.permits(member, &self.database, &self.document)
    }

    /// The key that conflicting claims share.
    fn key(&self) -> (String, String) {
        let database = if self.is_everywhere() { "" } else { &self.database };
        (self.index.clone(), format!("{database}\0{}", self.value))
    }

    /// Whether the value is unique across all databases.
    fn is_everywhere(&self) -> bool {
        let indexes = SCHEMA.indexes.iter();
        let unique =
            indexes.filter(|index| index.name == self.index).find_map(|index| index.unique);
        unique.is_some_and(fipple_crdt::Scope::is_everywhere)
    }
}

impl Documents {
    /// Reserves the unique values that a write adds to its document.
    ///
    /// # Errors
    /// [`fipple_crdt::Error::Taken`].
    pub(super) async fn reserve(&self, write: &Write) -> Result<(), Error> {
        let (Edit::Create(fields) | Edit::Replace(fields) | Edit::Patch(fields)) = &write.edit
        else {
            return Ok(());
        };
        let mut values: BTreeSet<_> = SCHEMA.unique_values(fields).collect();
        let Some(cluster) = self.running().as_ref().map(|running| running.cluster.clone()) else {
            return Ok(());
        };
        if values.is_empty() {
            return Ok(());
        }
        if let Some(present) = self.get(&write.database, &write.document).await? {
            let present = present.fields();
            // A patch leaves the type as it is.
            if let Some(kind) = present.get(TYPE_INDEX).filter(|_| !fields.contains_key(TYPE_INDEX))
            {
                let mut typed = fields.clone();
                typed.insert(TYPE_INDEX.to_owned(), kind.clone());
                values = SCHEMA.unique_values(&typed).collect();
            }
            let present: BTreeSet<_> = SCHEMA.unique_values(&present).collect();
            values.retain(|value| !present.contains(value));
        }
        let (mut homes, scope): (BTreeMap<NodeId, Vec<Claim>>, _) =
            (BTreeMap::new(), self.scope(&cluster));
        for (index, value) in values {
            let (database, document) = (write.database.clone(), write.document.clone());
            let claim = Claim { index: index.to_owned(), value, database, document };
            homes.entry(home_of(&cluster, &scope, &claim)).or_default().push(claim);
        }
        for (home, claims) in homes {
            self.reserve_at(claims, |claims| self.ask(&cluster, home, claims)).await?;
        }
        Ok(())
    }

    /// Reserves values at their home, which `ask` asks.
    async fn reserve_at<F>(
        &self,
        mut claims: Vec<Claim>,
        ask: impl Fn(Vec<Claim>) -> F,
    ) -> Result<(), Error>
    where
        F: Future<Output = Result<Option<Claim>, Error>>,
    {
        self.reservations().note_own(&claims, Instant::now());
        let mut is_repeated = false;
        while !claims.is_empty()
            && let Some(holder) = ask(claims.clone()).await?
        {
            let refused = claims.iter().position(|claim| claim.key() == holder.key());
            // Between this node's own writes, its store decides. The other one may have failed.
            let is_own = self.reservations().own.contains_key(&holder);
            let other = holder.clone();
            let is_outdated =
                is_own || self.on_read_thread(move |store| other.is_released(store)).await?;
            let Some(refused) = refused.filter(|_| is_outdated) else {
                let Claim { index, value, database, document } = holder;
                return Err(fipple_crdt::Error::Taken { index, value, database, document }.into());
            };
            // The home has usually caught up by the second time, and can then reserve the value.
            if std::mem::replace(&mut is_repeated, true) {
                claims.swap_remove(refused);
            }
        }
        Ok(())
    }

    /// Asks a node whether these values are free. No answer counts as yes.
    async fn ask(
        &self,
        cluster: &Cluster,
        home: NodeId,
        claims: Vec<Claim>,
    ) -> Result<Option<Claim>, Error> {
        if home == cluster.local() {
            return self.promise(claims).await;
        }
        match self.inner.reserving.ask(cluster, home, &claims).await {
            PeerResult::Found(holder) => Ok(Some(holder)),
            // No write waits for another node. If the value is taken, that becomes a conflict.
            PeerResult::Absent | PeerResult::Unknown => Ok(None),
        }
    }

    /// Reserves values whose home is this node, unless one is taken, which is returned.
    pub(super) async fn promise(&self, claims: Vec<Claim>) -> Result<Option<Claim>, Error> {
        let earlier: Vec<_> = {
            let promised = &self.reservations().promised;
            claims.iter().filter_map(|claim| promised.get(&claim.key()).cloned()).collect()
        };
        let (count, _) = self.changed_since(None);
        let (created, others): (Vec<_>, Vec<_>) =
            earlier.into_iter().partition(|one| one.was_created(self));
        let look = move |store: &Store| {
            let void = others.iter().filter(|one| one.is_void(store));
            let void: Vec<_> = void.chain(&created).cloned().collect();
            let revision = claims.first().and_then(|claim| claim.revision(store));
            let claims = claims.iter().cloned().map(|claim| claim.with_owner(store));
            Ok((claims.collect::<Result<_, _>>()?, revision, void))
        };
        let (claims, revision, void) = self.on_replica(look).await?;
        if !void.is_empty() {
            self.reservations().promised.retain(|_, promise| !void.contains(promise));
        }
        Ok(self.reservations().promise(claims, revision, count, Instant::now()))
    }
}

/// The home of a value: a full member that keeps all databases across which the value is unique.
fn home_of(cluster: &Cluster, scope: &Scope, claim: &Claim) -> NodeId {
    let members = cluster.members().borrow().clone();
    let knows = |member: NodeId| match claim.is_everywhere() {
        true => *scope.kept_by(member) == Kept::All,
        false => scope.keeps_all(member, &claim.database),
    };
    let replicas = members.all.keys().copied().filter(|member| knows(*member)).collect();
    let able = Duty::UniqueValues.ranking(cluster, Some(&replicas));
    let candidates = able.into_iter().map(|node| Candidate { node, weight: 1, in_zone: true });
    let (index, value) = claim.key();
    owner(format!("{index}\0{value}").as_bytes(), candidates).unwrap_or_else(|| cluster.local())
}

#[cfg(test)]
#[path = "reservations_tests.rs"]
mod tests;
