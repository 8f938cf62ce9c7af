//! The statements that this node knows, on its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use ring::digest::{Context, SHA256};
use ring::signature::{Ed25519KeyPair, KeyPair};

use super::judgement::judge;
use super::statement::{PublicKey, Replaced, Signed, Statement, StatementId, Unverified};
use super::{Registry, Standing, Voice};
use crate::identity::node_id;
use crate::net::Host;
use crate::{Error, Remedy, encode};

/// Statements about who belongs that a node keeps: some three a member, for ten generations of the
/// largest cluster.
pub const REGISTRY_STATEMENTS_MAX: usize = 4_096;

/// Extra room for exclusions and confirmations by one key: ten generations of the largest cluster.
pub const REGISTRY_EXCLUSIONS_MAX: usize = 1_280;

/// Statements of a member that its exclusion keeps: as many as fit into `STATEMENT_MAX_BYTES`, at
/// 17 bytes each.
pub const REGISTRY_KEPT_MAX: usize = 900;

/// Statements of an excluded member that the others confirm at most: it may have let in all of the
/// largest cluster.
pub const REGISTRY_CONFIRMED_MAX: usize = 128;

/// Holds the cluster's name, its first node, and all statements.
pub(crate) const REGISTRY_FILE: &str = "registry";

/// Why a statement is refused that would otherwise count.
pub(crate) const NO_ROOM: &str = "there is no room for more";

/// The statements, and the registry derived from them.
pub(crate) struct Book {
    cluster_name: String,
    founder: NodeId,
    statements: BTreeMap<StatementId, Recorded>,
    registry: Arc<Registry>,
    /// Statements that full members keep or confirm. They are valid even if their author is
    /// excluded.
    vouched: BTreeSet<StatementId>,
    /// Tells whether two books hold the same.
    digest: u64,
}

struct Recorded {
    signed: Signed,
    /// When this node received it, by the members' clocks. This decides whether the node confirms
    /// it if the author is excluded later.
    received_at_ms: u64,
    /// Whether it is valid, and so sent to peers. A statement voided by an exclusion is kept only
    /// in case this node confirms it.
    stands: bool,
}

/// The file.
#[derive(Encode, Decode)]
struct Kept {
    #[n(0)]
    cluster_name: String,
    #[n(1)]
    founder: NodeId,
    #[n(2)]
    statements: Vec<KeptStatement>,
}

#[derive(Encode, Decode)]
struct KeptStatement {
    #[n(0)]
    received_at_ms: u64,
    #[n(1)]
    signed: ByteVec,
}

/// The result of merging received statements.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Merged {
    /// The new statements, to be forwarded.
    pub(crate) news: Vec<Vec<u8>>,
    /// Why some were refused.
    pub(crate) refused: Vec<&'static str>,
}

impl Book {
    /// A cluster's book with nothing in it.
    pub(crate) fn new(cluster_name: &str, founder: NodeId) -> Self {
        Self {
            cluster_name: cluster_name.to_owned(),
            founder,
            statements: BTreeMap::new(),
            registry: Arc::default(),
            vouched: BTreeSet::new(),
            digest: 0,
        }
    }

    /// The book of the data directory, or none where there is none.
    pub(crate) fn load(host: &Host) -> Result<Option<Self>, Error> {
        let bytes = host.disk.read(REGISTRY_FILE).map_err(Error::file("read", &REGISTRY_FILE))?;
        let Some(bytes) = bytes else { return Ok(None) };
        let damaged = |cause: String| Error::damaged(REGISTRY_FILE, &cause, Remedy::CopyFromMember);
        let kept: Kept = minicbor::decode(&bytes).map_err(|error| damaged(error.to_string()))?;
        let mut book = Self::new(&kept.cluster_name, kept.founder);
        for KeptStatement { received_at_ms, signed } in kept.statements {
            let signed = Signed::read(&signed).map_err(|why| damaged(why.into()))?;
            book.statements.insert(signed.id, Recorded { signed, received_at_ms, stands: true });
        }
        book.judge();
        Ok(Some(book))
    }

    /// Writes all of it to the disk.
    pub(crate) fn save(&self, host: &Host) -> Result<(), Error> {
        host.disk
            .replace(REGISTRY_FILE, &self.to_bytes())
            .map_err(Error::file("write", &REGISTRY_FILE))
    }

    /// What the file holds.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let statements = self.statements.values().map(|recorded| KeptStatement {
            received_at_ms: recorded.received_at_ms,
            signed: recorded.signed.bytes.clone().into(),
        });
        let (cluster_name, founder) = (self.cluster_name.clone(), self.founder);
        encode(&Kept { cluster_name, founder, statements: statements.collect() })
    }

    /// What the operator called the cluster.
    pub(crate) fn cluster_name(&self) -> &str {
        &self.cluster_name
    }

    /// The cluster's first node, the root of all admissions.
    pub(crate) fn founder(&self) -> NodeId {
        self.founder
    }

    /// Who belongs.
    pub(crate) fn registry(&self) -> &Arc<Registry> {
        &self.registry
    }

    /// Tells whether two books hold the same.
    pub(crate) fn digest(&self) -> u64 {
        self.digest
    }

    /// All statements, as they are sent.
    pub(crate) fn all(&self) -> impl Iterator<Item = &[u8]> {
        self.statements
            .values()
            .filter(|recorded| recorded.stands)
            .map(|recorded| &*recorded.signed.bytes)
    }

    /// The statements that prove to an out-of-date node that a node was admitted or excluded, and
    /// which authorities exist.
    pub(crate) fn credentials(&self, node: NodeId) -> Vec<Vec<u8>> {
        let is_about = |signed: &Signed| match &signed.statement {
            Statement::Admission { node: key, .. } => node_id(key) == node,
            Statement::Exclusion { node: excluded, .. } => *excluded == node,
            Statement::Authority { .. } => true,
            Statement::AdminKey { .. } | Statement::Confirmation { .. } | Statement::Later => false,
        };
        let all = || self.statements.values().map(|recorded| &recorded.signed);
        let mut chosen: BTreeMap<_, _> =
            all().filter(|signed| is_about(signed)).map(|signed| (signed.id, signed)).collect();
        // Each chosen statement needs the ones that make its author a member.
        loop {
            let introduces = |signed: &Signed| {
                chosen.values().any(|one| match &signed.statement {
                    Statement::Admission { node, .. } => *node == one.author,
                    Statement::AdminKey { key, .. } => *key == one.author,
                    Statement::Confirmation { of } => *of == one.id,
                    Statement::Exclusion { .. }
                    | Statement::Authority { .. }
                    | Statement::Later => false,
                })
            };
            let more: Vec<_> = all()
                .filter(|signed| !chosen.contains_key(&signed.id) && introduces(signed))
                .collect();
            if more.is_empty() {
                return chosen.into_values().map(|signed| signed.bytes.clone()).collect();
            }
            chosen.extend(more.into_iter().map(|signed| (signed.id, signed)));
        }
    }

    /// The statements by this node and its operator that its exclusion keeps valid: the oldest, if
    /// there are too many. Only a stolen key produces that many.
    pub(crate) fn kept_of(&self, node: NodeId) -> Vec<StatementId> {
        let mut kept = self.stated_by(node);
        kept.truncate(REGISTRY_KEPT_MAX);
        kept
    }

    /// The statement that makes this key the only one of the node's operator; none if it already
    /// is.
    pub(crate) fn operator_statement(&self, node: NodeId, key: PublicKey) -> Option<Statement> {
        let own = self.statements.values().map(|recorded| &recorded.signed);
        let stated: Vec<_> = own
            .filter(|signed| signed.author_id() == node)
            .filter_map(|signed| match &signed.statement {
                Statement::AdminKey { key, replaces } => {
                    Some((replaces.as_ref().map_or(0, |replaced| replaced.number), *key))
                }
                _ => None,
            })
            .collect();
        let Some(newest) = stated.iter().map(|(number, _)| *number).max() else {
            return Some(Statement::AdminKey { key, replaces: None });
        };
        let mut present = stated.iter().filter(|(number, _)| *number == newest);
        if present.all(|(_, present)| *present == key) {
            return None;
        }
        let by_operator = |id: &StatementId| {
            self.statements.get(id).is_some_and(|one| one.signed.author_id() != node)
        };
        let mut keeps = self.stated_by(node);
        keeps.retain(by_operator);
        keeps.truncate(REGISTRY_KEPT_MAX);
        let replaces = Some(Replaced { number: newest.saturating_add(1), keeps });
        Some(Statement::AdminKey { key, replaces })
    }

    /// Of all members the one that has stated the most, counting what its operator has.
    pub(crate) fn most_talkative(&self) -> Option<NodeId> {
        let mut counts = BTreeMap::<_, usize>::new();
        self.statements.values().for_each(|one| *counts.entry(one.signed.author).or_default() += 1);
        let (author, _) = counts.into_iter().max_by_key(|(_, count)| *count)?;
        let names_it = |one: &&Recorded| one.signed.admin_key() == Some(author);
        let member =
            self.statements.values().find(names_it).map_or(author, |one| one.signed.author);
        Some(node_id(&member))
    }

    /// What a node and its operator have stated, the oldest first.
    fn stated_by(&self, node: NodeId) -> Vec<StatementId> {
        let operators: Vec<_> = self
            .statements
            .values()
            .filter(|recorded| recorded.signed.author_id() == node)
            .filter_map(|recorded| recorded.signed.admin_key())
            .collect();
        let is_its =
            |signed: &Signed| signed.author_id() == node || operators.contains(&signed.author);
        let mut stated: Vec<_> =
            self.statements.values().filter(|one| is_its(&one.signed)).collect();
        stated.sort_by_key(|one| one.received_at_ms);
        stated.into_iter().map(|one| one.signed.id).collect()
    }

    /// Merges statements from any source, keeping those by members and their operators.
    pub(crate) fn merge(
        &mut self,
        now_ms: u64,
        statements: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> Merged {
        if self.statements.len() >= REGISTRY_STATEMENTS_MAX {
            // A farewell counts before anybody confirms it.
            self.statements.retain(|_, one| one.stands || one.signed.is_farewell());
        }
        let mut merged = Merged::default();
        let (mut waiting, mut seen) = (Vec::new(), BTreeSet::new());
        // A full book holds some exclusions besides.
        for bytes in statements.into_iter().take(2 * REGISTRY_STATEMENTS_MAX) {
            match Unverified::read(bytes.as_ref()) {
                Ok(one) if self.statements.contains_key(&one.claimed.id) => {}
                Ok(one) if !seen.insert(one.claimed.id) => {}
                Ok(one) => waiting.push(one),
                Err(why) => merged.refused.push(why),
            }
        }
        // An admission may come before that of its author: those whose author is known by now are
        // taken until none is left.
        loop {
            // If one batch has two farewells from a node, it has left after the first.
            let mut leaving = BTreeSet::new();
            let mut is_first =
                |signed: &Signed| !signed.is_farewell() || leaving.insert(signed.author);
            let (known, unknown): (Vec<_>, Vec<_>) = waiting
                .into_iter()
                .partition(|one| self.is_worth_keeping(&one.claimed) && is_first(&one.claimed));
            waiting = unknown;
            if known.is_empty() {
                break;
            }
            for one in known {
                if !self.has_room_for(&one.claimed) {
                    merged.refused.push(NO_ROOM);
                    continue;
                }
                match one.verify() {
                    Ok(signed) => {
                        merged.news.push(signed.bytes.clone());
                        let recorded = Recorded { signed, received_at_ms: now_ms, stands: true };
                        self.statements.insert(recorded.signed.id, recorded);
                    }
                    Err(why) => {
                        // Each check costs as much as a handshake, so one forgery ends the batch.
                        merged.refused.push(why);
                        self.judge();
                        return merged;
                    }
                }
            }
            self.judge();
        }
        merged.refused.extend(waiting.iter().map(|_| "no member vouches for it"));
        merged
    }

    /// The confirmations that this node must sign to keep statements valid.
    ///
    /// It confirms statements that it had before their author was excluded and that the exclusion
    /// omits, perhaps because the operator's site was cut off. It also confirms exclusions that no
    /// member has confirmed yet. That keeps the excluded node from excluding their author in return
    /// and claiming to have been first, and keeps nodes enrolled that were admitted by a member
    /// that has left.
    pub(crate) fn to_confirm(&self, key: &Ed25519KeyPair) -> Vec<Signed> {
        let mut confirmations = self.unwitnessed(key);
        for exclusion in self.statements.values() {
            let Statement::Exclusion { node, keeps, at_ms, .. } = &exclusion.signed.statement
            else {
                continue;
            };
            if self.registry.standing(*node) == Standing::Unknown {
                continue;
            }
            let is_older = |id: &StatementId| {
                !keeps.contains(id)
                    && self.statements.get(id).is_some_and(|one| one.received_at_ms < *at_ms)
            };
            let forgotten =
                self.stated_by(*node).into_iter().filter(is_older).take(REGISTRY_CONFIRMED_MAX);
            for id in forgotten.filter(|id| !self.is_confirmed(*id)) {
                let confirmation = Signed::new(key, Statement::Confirmation { of: id });
                let is_news = !self.statements.contains_key(&confirmation.id);
                if is_news && !confirmations.contains(&confirmation) {
                    confirmations.push(confirmation);
                }
            }
        }
        confirmations
    }

    fn unwitnessed(&self, key: &Ed25519KeyPair) -> Vec<Signed> {
        let own = self.stated_by(node_id(key.public_key().as_ref()));
        let counts = |signed: &Signed| match signed.statement {
            Statement::Exclusion { node, .. } => {
                matches!(self.registry.standing(node), Standing::Excluded(_))
            }
            _ => false,
        };
        let may_stand = |one: &&Recorded| one.stands || one.signed.is_farewell();
        let exclusions =
            self.statements.values().filter(may_stand).filter(|one| counts(&one.signed));
        let ids = exclusions
            .map(|one| one.signed.id)
            .filter(|id| !own.contains(id) && !self.is_confirmed(*id));
        ids.map(|of| Signed::new(key, Statement::Confirmation { of })).collect()
    }

    fn is_confirmed(&self, id: StatementId) -> bool {
        let confirms = |one: &Recorded| one.signed.statement == Statement::Confirmation { of: id };
        self.statements.values().any(confirms)
    }

    /// Whether there is room for a statement. A member whose keys were used to fill the book can
    /// still be excluded.
    fn has_room_for(&self, signed: &Signed) -> bool {
        let excludes = |one: &Signed| {
            matches!(one.statement, Statement::Exclusion { .. } | Statement::Confirmation { .. })
        };
        let alike = |one: &&Recorded| one.signed.author == signed.author && excludes(&one.signed);
        self.statements.len() < REGISTRY_STATEMENTS_MAX
            || excludes(signed)
                && self.statements.values().filter(alike).count() < REGISTRY_EXCLUSIONS_MAX
    }

    /// Whether a statement can count, if its author has signed it.
    ///
    /// Full members may state anything. An edge may only announce that it leaves, and a former
    /// member's statements count only if a full member vouches for them. So their stolen keys
    /// cannot fill the book.
    fn is_worth_keeping(&self, signed: &Signed) -> bool {
        let author = signed.author_id();
        let founds = signed.admits(author) && author == self.founder;
        let leaves =
            signed.is_farewell() && matches!(self.registry.standing(author), Standing::Enrolled(_));
        let is_member = self.registry.voices.get(&signed.author) == Some(&Voice::Member);
        founds || leaves || is_member || self.vouched.contains(&signed.id)
    }

    fn judge(&mut self) {
        let all: Vec<_> = self.statements.values().map(|recorded| &recorded.signed).collect();
        self.registry = Arc::new(judge(self.founder, &all));
        // A former member's endorsement counts only if it is vouched for in turn.
        let mut vouched = BTreeSet::new();
        let standing = loop {
            self.vouched = vouched;
            let all = self.statements.values().map(|recorded| &recorded.signed);
            let standing: Vec<_> = all.filter(|signed| self.is_worth_keeping(signed)).collect();
            let full =
                standing.iter().filter(|signed| self.registry.voices.contains_key(&signed.author));
            vouched = full.flat_map(|signed| signed.vouches_for()).copied().collect();
            if vouched == self.vouched {
                break standing.into_iter().map(|signed| signed.id).collect::<BTreeSet<_>>();
            }
        };
        let mut context = Context::new(&SHA256);
        standing.iter().for_each(|id| context.update(&id.0));
        let digest = context.finish();
        self.digest =
            digest.as_ref().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
        for (id, recorded) in &mut self.statements {
            recorded.stands = standing.contains(id);
        }
    }
}
