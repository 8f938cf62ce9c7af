//! Groups legs into calls.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use super::call::Call;
use super::segments::segments;
use crate::records::{Facts, LegKind, Record};

/// The calls of these legs, the latest first. It reads no configuration and no clock, and neither
/// the order of the legs nor duplicates matter.
pub fn assemble(mut legs: Vec<Record>) -> Vec<Call> {
    legs.sort_by(|one, other| order(one).cmp(&order(other)));
    legs.dedup_by(|one, other| one.uuid == other.uuid && one.created_at_ms == other.created_at_ms);
    let groups = groups(&legs);
    let mut calls: BTreeMap<usize, Vec<Record>> = BTreeMap::new();
    for (group, leg) in groups.into_iter().zip(legs) {
        calls.entry(group).or_default().push(leg);
    }
    calls.into_values().rev().map(call).collect()
}

fn order(leg: &Record) -> (u64, &str, u64) {
    (leg.created_at_ms, &leg.uuid, leg.ended_at_ms)
}

/// For each leg, the index of the oldest leg in its call.
fn groups(legs: &[Record]) -> Vec<usize> {
    let mut by_uuid: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, leg) in legs.iter().enumerate() {
        by_uuid.entry(&leg.uuid).or_default().push(index);
    }
    let mut older: Vec<usize> = (0..legs.len()).collect();
    // Legs that name the same leg belong together, even if that one has no record.
    let mut first_to_name: BTreeMap<&str, usize> = BTreeMap::new();
    for (index, leg) in legs.iter().enumerate() {
        for uuid in leg.relatives() {
            let relative = match by_uuid.get(uuid) {
                // An application can use a UUID again for a later call.
                Some(all) => {
                    let existed = |one: &&usize| legs[**one].created_at_ms <= leg.ended_at_ms;
                    *all.iter().rfind(existed).unwrap_or(&all[0])
                }
                None => *first_to_name.entry(uuid).or_insert(index),
            };
            let (one, other) = (oldest(&mut older, index), oldest(&mut older, relative));
            older[one.max(other)] = one.min(other);
        }
    }
    (0..legs.len()).map(|index| oldest(&mut older, index)).collect()
}

/// The `find` of a union-find.
fn oldest(older: &mut [usize], mut index: usize) -> usize {
    while older[index] != index {
        older[index] = older[older[index]];
        index = older[index];
    }
    index
}

fn call(mut legs: Vec<Record>) -> Call {
    let root = root(&legs);
    legs[..=root].rotate_right(1);
    name_remote_phones(&mut legs);
    let by_uuid: BTreeMap<&str, usize> =
        legs.iter().enumerate().map(|(index, leg)| (&*leg.uuid, index)).collect();
    let named = legs.iter().flat_map(Record::relatives);
    let missing: BTreeSet<_> = named.filter(|leg| !by_uuid.contains_key(leg)).collect();
    let missing = missing.into_iter().map(str::to_owned).collect();
    Call { segments: segments(&legs, &by_uuid), legs, missing }
}

fn parent_of(legs: &[Record], leg: usize) -> Option<usize> {
    let parent = legs[leg].parent()?;
    legs.iter().position(|leg| leg.uuid == parent)
}

/// The leg that began the call.
fn root(legs: &[Record]) -> usize {
    // A leg and the one that it dials can start within one tick of the switch's clock.
    let is_root = |leg: &Record| leg.call == leg.uuid && leg.parent().is_none();
    let mut oldest = legs.iter().take_while(|leg| leg.created_at_ms == legs[0].created_at_ms);
    // A leg is older than its parent if its switch's clock is behind.
    let ancestors = successors(oldest.position(is_root).or(Some(0)), |leg| parent_of(legs, *leg));
    ancestors.take(legs.len()).last().unwrap_or(0)
}

/// A phone at another switch has three legs. The first knows whom it calls, but outlasts the last
/// if the phone transfers the call. So the last one gets that identity.
fn name_remote_phones(legs: &mut [Record]) {
    for phone in 0..legs.len() {
        if legs[phone].kind() != LegKind::Phone || !legs[phone].device.is_empty() {
            continue;
        }
        let first = parent_of(legs, phone).and_then(|second| parent_of(legs, second));
        let Some(first) = first else { continue };
        let Record { device, callee_id_name, callee_id_number, destination_number, .. } =
            legs[first].clone();
        let Some(facts) = &mut legs[first].facts else { continue };
        facts.kind = LegKind::Link;
        let Facts { user, names, .. } = facts.clone();
        let own = legs[phone].clone();
        let facts = own.facts.clone().map(|facts| Facts { user, names, ..facts });
        legs[phone] =
            Record { device, callee_id_name, callee_id_number, destination_number, facts, ..own };
    }
}
