//! Finds who talked to whom, and when.

use std::collections::BTreeMap;

use super::call::Segment;
use crate::records::{LegKind, Record};

/// How many links are followed from one party. Real calls have a few, but damaged records could
/// make a loop.
const LINKS_MAX: usize = 64;

/// The conversations of a call, in order of their start. They lead through loopbacks and from
/// switch to switch.
pub(super) fn segments(legs: &[Record], by_uuid: &BTreeMap<&str, usize>) -> Vec<Segment> {
    let bridges = bridges(legs, by_uuid);
    let is_link = |leg: usize| legs[leg].kind() == LegKind::Link;
    let other_half = |link: usize| match legs[link].is_outbound() {
        true => (0..legs.len()).find(|leg| {
            let second = &legs[*leg];
            is_link(*leg) && !second.is_outbound() && second.parent() == Some(&legs[link].uuid)
        }),
        false => by_uuid.get(legs[link].parent()?).copied(),
    };
    let mut found: BTreeMap<[usize; 2], Segment> = BTreeMap::new();
    for party in (0..legs.len()).filter(|leg| !is_link(*leg)) {
        // The legs that the party's audio reaches, for how long, and how far their clock is ahead.
        let mut reached = vec![(party, 0, u64::MAX, 0_i64)];
        for _ in 0..LINKS_MAX {
            let Some((leg, from_ms, until_ms, ahead_ms)) = reached.pop() else { break };
            let own_ms = |at_ms: u64| at_ms.saturating_add_signed(ahead_ms.saturating_neg());
            for bridge in bridges.iter().filter(|bridge| bridge.legs.contains(&leg)) {
                let peer = bridge.legs[usize::from(bridge.legs[0] == leg)];
                let started_at_ms = own_ms(bridge.started_at_ms).max(from_ms);
                let ended_at_ms = own_ms(bridge.ended_at_ms).min(until_ms);
                if started_at_ms > ended_at_ms {
                    continue;
                } else if is_link(peer) {
                    reached.extend(other_half(peer).map(|half| {
                        // Both halves began at the same moment.
                        let created_ms = |leg: usize| legs[leg].created_at_ms;
                        let skew_ms = created_ms(half).wrapping_sub(created_ms(peer)).cast_signed();
                        (half, started_at_ms, ended_at_ms, ahead_ms.saturating_add(skew_ms))
                    }));
                } else if party < peer {
                    // A loopback leaves the call, and the conversation continues without it.
                    let new = Segment { legs: [party, peer], started_at_ms, ended_at_ms };
                    let segment = found.entry(new.legs).or_insert(new);
                    segment.started_at_ms = segment.started_at_ms.min(started_at_ms);
                    segment.ended_at_ms = segment.ended_at_ms.max(ended_at_ms);
                }
            }
        }
    }
    let mut segments: Vec<_> = found.into_values().collect();
    segments.sort_by_key(|segment| segment.started_at_ms);
    segments
}

/// The bridges between answered legs. Early media is bridged without an answer, and a cell phone's
/// voicemail answers without being bridged.
fn bridges(legs: &[Record], by_uuid: &BTreeMap<&str, usize>) -> Vec<Segment> {
    let mut starts: BTreeMap<[usize; 2], u64> = BTreeMap::new();
    for (one, leg) in legs.iter().enumerate() {
        if let Some((peer, bridged_ms)) = leg.bridge()
            && let Some(&other) = by_uuid.get(peer).filter(|other| **other != one)
            && let Some((own_ms, other_ms)) = leg.answered_at_ms.zip(legs[other].answered_at_ms)
        {
            let start_ms = starts.entry([one.min(other), one.max(other)]).or_default();
            *start_ms = (*start_ms).max(bridged_ms).max(own_ms).max(other_ms);
        }
    }
    let bridge = |(pair, started_at_ms): (&[usize; 2], &u64)| {
        // A phone that has transferred its party can take seconds to hang up.
        let later = starts.iter().filter(|(next, at_ms)| {
            *at_ms > started_at_ms && next.iter().any(|leg| pair.contains(leg))
        });
        let ends = later.map(|(_, at_ms)| *at_ms).chain(pair.map(|leg| legs[leg].ended_at_ms));
        let ended_at_ms = ends.min().unwrap_or_default().max(*started_at_ms);
        Segment { legs: *pair, started_at_ms: *started_at_ms, ended_at_ms }
    };
    starts.iter().map(bridge).collect()
}
