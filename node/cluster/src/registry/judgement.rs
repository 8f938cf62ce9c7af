//! Derives the registry from a set of statements. It is a pure function, so nodes with the same
//! statements agree.

use std::collections::BTreeMap;

use fipple_protocol::NodeId;

use super::statement::{Exclusion, PublicKey, Signed, Statement, StatementId};
use super::{Enrolled, Registry, Role, Voice};
use crate::identity::node_id;

/// The statements, by what they are about and by who made them.
struct Said<'a> {
    founder: NodeId,
    /// Who lets whom in.
    admissions: BTreeMap<NodeId, Vec<&'a Signed>>,
    /// The nodes whose operators have this key, or had it.
    operators: BTreeMap<PublicKey, BTreeMap<NodeId, KeyState<'a>>>,
    exclusions: Vec<&'a Signed>,
    authorities: Vec<&'a Signed>,
    /// Who confirms a statement.
    confirmations: BTreeMap<StatementId, Vec<&'a Signed>>,
}

/// Whether an operator still has a key.
#[derive(Clone, Copy)]
enum KeyState<'a> {
    Present,
    /// The key was replaced. Only these of its statements stay valid.
    Replaced(&'a [StatementId]),
}

/// The valid exclusions by excluded node: the reason, and which of its statements stay valid.
type Exclusions<'a> = BTreeMap<NodeId, Vec<(Exclusion, &'a [StatementId])>>;

/// Current and former members with their admissions, in order of admission: the founder, then the
/// nodes it admitted, and so on.
struct Family<'a> {
    order: Vec<NodeId>,
    admissions: BTreeMap<NodeId, &'a Signed>,
}

/// Judges who belongs.
///
/// Only an operator can exclude another node. An exclusion counts if its author's node was ever
/// admitted. An excluded member's other statements count only if its exclusion lists them, or a
/// member confirms that it knew them earlier. Confirmed exclusions are applied first, so a node
/// excluded by one cannot retaliate. If two nodes exclude each other without confirmation, the one
/// admitted earlier wins.
pub(super) fn judge(founder: NodeId, statements: &[&Signed]) -> Registry {
    let said = Said::new(founder, statements);
    let mut exclusions = Exclusions::new();
    let speakers = said.family(&Exclusions::new()).order;
    for is_witnessed in [true, false] {
        for speaker in &speakers {
            said.hear_exclusions(*speaker, is_witnessed, &mut exclusions);
        }
    }
    let family = said.family(&exclusions);
    let (authorities, voices) =
        (said.authorities(&family, &exclusions), said.voices(&family, &exclusions));
    let enrolled = family.admissions.iter().filter(|(node, _)| !exclusions.contains_key(node));
    let members =
        enrolled.filter_map(|(node, signed)| Some((*node, enrolled_by(signed)?))).collect();
    let known = exclusions.into_iter().filter(|(node, _)| family.admissions.contains_key(node));
    let excluded = known.filter_map(|(node, why)| Some((node, why.first()?.0))).collect();
    Registry { members, excluded, authorities, voices }
}

impl<'a> Said<'a> {
    fn new(founder: NodeId, statements: &[&'a Signed]) -> Self {
        let mut said = Self {
            founder,
            admissions: BTreeMap::new(),
            operators: BTreeMap::new(),
            exclusions: Vec::new(),
            authorities: Vec::new(),
            confirmations: BTreeMap::new(),
        };
        let mut admin_keys = BTreeMap::<NodeId, Vec<(u32, PublicKey, &'a [StatementId])>>::new();
        for signed in statements {
            match &signed.statement {
                Statement::Admission { .. } => {
                    said.admissions.entry(signed.author_id()).or_default().push(signed);
                }
                Statement::AdminKey { key, replaces } => {
                    let number = replaces.as_ref().map_or(0, |replaced| replaced.number);
                    let keys = admin_keys.entry(signed.author_id()).or_default();
                    keys.push((number, *key, signed.vouches_for()));
                }
                Statement::Exclusion { .. } => said.exclusions.push(signed),
                Statement::Authority { .. } => said.authorities.push(signed),
                Statement::Confirmation { of } => {
                    said.confirmations.entry(*of).or_default().push(signed)
                }
                Statement::Later => {}
            }
        }
        for (node, mut keys) in admin_keys {
            // The newest come last, and prevail where a key was given again.
            keys.sort_unstable();
            let Some((newest, _, keeps)) = keys.last().copied() else { continue };
            for (number, key, _) in keys {
                let state =
                    if number == newest { KeyState::Present } else { KeyState::Replaced(keeps) };
                said.operators.entry(key).or_default().insert(node, state);
            }
        }
        said
    }

    /// Adds the exclusions by this node and its operator that count, if those before them do.
    fn hear_exclusions(
        &self,
        speaker: NodeId,
        is_witnessed: bool,
        exclusions: &mut Exclusions<'a>,
    ) {
        let spoken: Vec<_> =
            self.exclusions.iter().filter(|signed| self.speaks_for(signed, speaker)).collect();
        if spoken.is_empty() {
            return;
        }
        let family = self.family(exclusions);
        for signed in spoken {
            if let Statement::Exclusion { node, reason, keeps, .. } = &signed.statement
                && self.is_witnessed(signed, speaker, &family, exclusions) == is_witnessed
                && (*node == speaker || family.is_full(speaker) && signed.author_id() != speaker)
                && self.stands(signed, speaker, &family, exclusions)
            {
                exclusions.entry(*node).or_default().push((*reason, keeps));
            }
        }
    }

    /// Whether the author is this node or its operator.
    fn speaks_for(&self, signed: &Signed, node: NodeId) -> bool {
        let state = self.operators.get(&signed.author).and_then(|nodes| nodes.get(&node));
        signed.author_id() == node
            || match state {
                Some(KeyState::Present) => true,
                Some(KeyState::Replaced(keeps)) => keeps.contains(&signed.id),
                None => false,
            }
    }

    /// Whether a statement by this node is valid, even if the node was excluded.
    fn stands(
        &self,
        signed: &Signed,
        by: NodeId,
        family: &Family<'_>,
        exclusions: &Exclusions<'_>,
    ) -> bool {
        is_kept(by, signed.id, exclusions) || self.is_witnessed(signed, by, family, exclusions)
    }

    /// Whether another full member confirms a statement of this node.
    fn is_witnessed(
        &self,
        signed: &Signed,
        by: NodeId,
        family: &Family<'_>,
        exclusions: &Exclusions<'_>,
    ) -> bool {
        self.confirmations.get(&signed.id).into_iter().flatten().any(|one| {
            let witness = one.author_id();
            witness != by && family.is_full(witness) && is_kept(witness, one.id, exclusions)
        })
    }

    /// Who was let in, if these exclusions count.
    fn family(&self, exclusions: &Exclusions<'_>) -> Family<'a> {
        let mut family = Family { order: Vec::new(), admissions: BTreeMap::new() };
        let founding = self.admissions.get(&self.founder).into_iter().flatten();
        let founding = founding.into_iter().find(|signed| admitted(signed) == Some(self.founder));
        let Some(founding) = founding else { return family };
        let mut generation = BTreeMap::from([(self.founder, *founding)]);
        // A confirmation may come from a member found later than the statement it confirms, so
        // repeat until no more members are found.
        while !generation.is_empty() {
            family.order.extend(generation.keys());
            family.admissions.append(&mut generation);
            for host in family.order.iter().filter(|node| family.is_full(**node)) {
                for signed in self.admissions.get(host).into_iter().flatten() {
                    if let Some(node) = admitted(signed)
                        && !family.admissions.contains_key(&node)
                        && self.stands(signed, *host, &family, exclusions)
                    {
                        generation.entry(node).or_insert(signed);
                    }
                }
            }
        }
        family
    }

    /// The keys of the certificate authorities, the newest last, each with its number and the time
    /// at which it came.
    fn authorities(
        &self,
        family: &Family<'_>,
        exclusions: &Exclusions<'_>,
    ) -> Vec<super::AuthorityKey> {
        let mut authorities: Vec<_> = self
            .authorities
            .iter()
            .filter_map(|signed| {
                let Statement::Authority { key, number, at_ms } = &signed.statement else {
                    return None;
                };
                let mut speakers =
                    family.order.iter().filter(|node| self.speaks_for(signed, **node));
                let counts = speakers.any(|node| {
                    family.is_full(*node) && self.stands(signed, *node, family, exclusions)
                });
                counts.then_some(super::AuthorityKey {
                    number: *number,
                    key: *key,
                    since_ms: *at_ms,
                })
            })
            .collect();
        authorities.sort();
        authorities.dedup();
        authorities
    }

    /// The keys of all full members that there are or were, and of their operators.
    fn voices(
        &self,
        family: &Family<'_>,
        exclusions: &Exclusions<'_>,
    ) -> BTreeMap<PublicKey, Voice> {
        let mut voices = BTreeMap::new();
        let mut hear = |key: PublicKey, node: &NodeId, is_present: bool| {
            let is_member = is_present && !exclusions.contains_key(node);
            let voice = if is_member { Voice::Member } else { Voice::Former };
            let heard = voices.entry(key).or_insert(voice);
            *heard = voice.max(*heard);
        };
        for (node, signed) in family.admissions.iter().filter(|(node, _)| family.is_full(**node)) {
            enrolled_by(signed).into_iter().for_each(|enrolled| hear(enrolled.key, node, true));
        }
        for (key, nodes) in &self.operators {
            for (node, state) in nodes.iter().filter(|(node, _)| family.is_full(**node)) {
                hear(*key, node, matches!(state, KeyState::Present));
            }
        }
        voices
    }
}

/// Whether every exclusion of a node keeps this statement of it.
fn is_kept(node: NodeId, id: StatementId, exclusions: &Exclusions<'_>) -> bool {
    exclusions.get(&node).is_none_or(|all| all.iter().all(|(_, keeps)| keeps.contains(&id)))
}

impl Family<'_> {
    fn is_full(&self, node: NodeId) -> bool {
        let role = self.admissions.get(&node).and_then(|signed| enrolled_by(signed));
        role.is_some_and(|enrolled| enrolled.role == Role::Full)
    }
}

fn admitted(signed: &Signed) -> Option<NodeId> {
    match &signed.statement {
        Statement::Admission { node, .. } => Some(node_id(node)),
        _ => None,
    }
}

fn enrolled_by(signed: &Signed) -> Option<Enrolled> {
    let Statement::Admission { node, role, zone, name, at_ms } = &signed.statement else {
        return None;
    };
    let by = signed.author_id();
    let (role, zone, name) = (*role, zone.clone(), name.clone());
    Some(Enrolled { key: *node, role, zone, name, enrolled_at_ms: *at_ms, enrolled_by: by })
}
