//! Groups legs into calls, and finds their conversations.

use std::collections::{BTreeMap, BTreeSet};

use super::call::{Call, Segment};
use crate::pbx::records::{LegKind, Record};

/// The calls of these legs, the latest first. It reads no configuration and no clock, and neither
/// the order of the legs nor duplicates matter.
pub(crate) fn assemble(mut legs: Vec<Record>) -> Vec<Call> {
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
    // A leg and the one that it dials can start within one tick of the switch's clock.
    let is_root = |leg: &Record| leg.call == leg.uuid && leg.parent().is_none();
    let mut oldest = legs.iter().take_while(|leg| leg.created_at_ms == legs[0].created_at_ms);
    let root = oldest.position(is_root).unwrap_or(0);
    legs[..=root].rotate_right(1);
    let by_uuid: BTreeMap<&str, usize> =
        legs.iter().enumerate().map(|(index, leg)| (&*leg.uuid, index)).collect();
    let named = legs.iter().flat_map(Record::relatives);
    let missing: BTreeSet<_> = named.filter(|leg| !by_uuid.contains_key(leg)).collect();
    let missing = missing.into_iter().map(str::to_owned).collect();
    Call { segments: segments(&legs, &by_uuid), legs, missing }
}

/// Early media is bridged without an answer, and a cell phone's voicemail answers without being
/// bridged. A conversation needs both.
fn segments(legs: &[Record], by_uuid: &BTreeMap<&str, usize>) -> Vec<Segment> {
    let peer = |index: usize| by_uuid.get(legs[index].bridge()?.0).copied();
    let twin = |link: usize| match legs[link].is_outbound() {
        true => legs
            .iter()
            .position(|leg| leg.kind() == LegKind::Link && leg.parent() == Some(&legs[link].uuid)),
        false => by_uuid.get(legs[link].parent()?).copied(),
    };
    let far_end = |index: usize| match legs[index].kind() {
        LegKind::Link => peer(twin(index)?).filter(|far| legs[*far].kind() != LegKind::Link),
        _ => Some(index),
    };
    let mut starts: BTreeMap<[usize; 2], u64> = BTreeMap::new();
    for (index, leg) in legs.iter().enumerate() {
        let Some((one, other)) = far_end(index).zip(peer(index).and_then(far_end)) else {
            continue;
        };
        let answers = legs[one].answered_at_ms.zip(legs[other].answered_at_ms);
        if let Some(((_, bridged_ms), (first_ms, second_ms))) = leg.bridge().zip(answers)
            && one != other
        {
            let start_ms = starts.entry([one.min(other), one.max(other)]).or_default();
            *start_ms = (*start_ms).max(bridged_ms).max(first_ms).max(second_ms);
        }
    }
    let segment = |(pair, started_at_ms): (&[usize; 2], &u64)| {
        // A phone that has transferred its party can take seconds to hang up.
        let later = starts.iter().filter(|(next, at_ms)| {
            *at_ms > started_at_ms && next.iter().any(|leg| pair.contains(leg))
        });
        let ends = later.map(|(_, at_ms)| *at_ms).chain(pair.map(|leg| legs[leg].ended_at_ms));
        let ended_at_ms = ends.min().unwrap_or_default().max(*started_at_ms);
        Segment { legs: *pair, started_at_ms: *started_at_ms, ended_at_ms }
    };
    let mut segments: Vec<_> = starts.iter().map(segment).collect();
    segments.sort_by_key(|segment| segment.started_at_ms);
    segments
}
