//! How far the clocks of the members are apart.

use std::collections::BTreeMap;

use fipple_protocol::NodeId;
use tokio::time::Instant;

use super::peers::Peers;
use crate::authority::CERTIFICATE_BACKDATE;
use crate::net::Locked;
use crate::{Role, Standing};

/// The furthest that another member's clock is believed to be from ours, in milliseconds: a
/// century. Beyond lie years that no certificate can name.
pub const CLOCK_SKEW_MAX_MS: i64 = 100 * 365 * 86_400_000;

/// How far an edge's clock may be off before the full members' replaces it. Opening hours go by the
/// minute.
pub const CLOCK_TOLERANCE_MS: u64 = 60_000;

/// The clocks of connected peers, each by how far it is ahead of this machine's, in milliseconds.
#[derive(Default)]
pub(super) struct Clocks {
    ahead_ms: BTreeMap<NodeId, i64>,
    /// What each has last said, and when. Unlike `ahead_ms`, this holds if our clock jumps.
    readings: BTreeMap<NodeId, (u64, Instant)>,
    /// Whether this clock was found to be too far from the others', which is said once.
    is_off: bool,
    /// On an edge: what the full members last agreed on.
    last_agreed: Option<Agreement>,
}

/// How far the members' clock was ahead of this machine's at one moment.
#[derive(Clone, Copy)]
struct Agreement {
    ahead_ms: i64,
    own_ms: u64,
    at: Instant,
}

impl Agreement {
    /// None if this machine's clock has been set since.
    fn ahead_ms(self, own_ms: u64) -> Option<i64> {
        let expected_ms = self.own_ms.saturating_add(self.at.elapsed().as_millis() as u64);
        (own_ms.abs_diff(expected_ms) <= CLOCK_TOLERANCE_MS).then_some(self.ahead_ms)
    }
}

impl Clocks {
    /// A peer's clock, if it has told.
    pub(super) fn ahead_ms(&self, node: NodeId) -> Option<i64> {
        self.ahead_ms.get(&node).copied()
    }

    /// What a peer's clock says now.
    pub(super) fn reading_ms(&self, node: NodeId) -> Option<u64> {
        let (unix_ms, heard) = self.readings.get(&node)?;
        Some(unix_ms.saturating_add(heard.elapsed().as_millis() as u64))
    }

    /// Forgets a peer that is connected no longer.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.ahead_ms.remove(&node);
        self.readings.remove(&node);
    }

    /// Takes note of a peer's clock. The one in the middle of all, ours among them, is returned:
    /// any may be wrong. Where halves disagree nobody can tell which is right, and it is the
    /// others' that is returned.
    fn hear(&mut self, node: NodeId, ahead_ms: i64) -> i64 {
        self.ahead_ms.insert(node, ahead_ms);
        let mut all: Vec<_> = self.ahead_ms.values().copied().chain([0]).collect();
        all.sort_unstable();
        let middle = [all[(all.len() - 1) / 2], all[all.len() / 2]];
        middle.into_iter().max_by_key(|ahead_ms| ahead_ms.unsigned_abs()).unwrap_or_default()
    }

    /// How far the clock that all members go by is ahead of this machine's: the one in the middle,
    /// or the slower of two, so that all choose the same. None if no other clock counts.
    fn agreed(&self, own_counts: bool, counts: impl Fn(NodeId, i64) -> bool) -> Option<i64> {
        let others = self.ahead_ms.iter().filter(|(node, ahead_ms)| counts(**node, **ahead_ms));
        let mut all: Vec<i64> = others.map(|(_, ahead_ms)| *ahead_ms).collect();
        if all.is_empty() {
            return None;
        }
        all.extend(own_counts.then_some(0));
        all.sort_unstable();
        all.get((all.len() - 1) / 2).copied()
    }

    /// Whether it is news that this clock is too far from the others', or is so no more.
    fn turns(&mut self, others_ahead_ms: i64) -> bool {
        let is_off = is_off(others_ahead_ms);
        std::mem::replace(&mut self.is_off, is_off) != is_off
    }
}

/// Whether clocks that are so far apart need somebody who sets them: certificates bear no more.
pub fn is_off(skew_ms: i64) -> bool {
    skew_ms.unsigned_abs() > CERTIFICATE_BACKDATE.as_millis() as u64
}

impl Peers {
    /// How far the clock that all members go by is ahead of this machine's, in milliseconds. Edges
    /// have no say, because others can walk away with them, nor has a clock that cannot be right.
    ///
    /// An edge that is cut off remembers it, because routers have no battery for their clocks.
    pub(super) fn agreed_ahead_ms(&self) -> Option<i64> {
        let (clock_ms, trust) = (self.endpoint().time().clock_ms(), self.trust());
        let earliest_ms = self.confirmation.locked().earliest_ms();
        let counts = |node, ahead_ms| {
            clock_ms.saturating_add_signed(ahead_ms) >= earliest_ms
                && trust.standing(node) == Standing::Enrolled(Role::Full)
        };
        let own_counts = counts(self.local(), 0);
        let is_edge = trust.standing(self.local()) == Standing::Enrolled(Role::Edge);
        let clocks = &mut self.lock().clocks;
        let Some(ahead_ms) = clocks.agreed(own_counts, counts) else {
            return clocks.last_agreed?.ahead_ms(clock_ms);
        };
        if is_edge {
            clocks.last_agreed = Some(Agreement { ahead_ms, own_ms: clock_ms, at: Instant::now() });
        }
        Some(ahead_ms)
    }

    /// Takes note of what a peer's clock said when it sent this.
    pub(super) fn hear_clock(&self, node: NodeId, unix_ms: u64) {
        let Some(connection) = self.connection(node) else { return };
        let sent_ms = unix_ms.saturating_add(connection.round_trip().as_millis() as u64 / 2);
        let ahead_ms = sent_ms.wrapping_sub(self.endpoint().time().clock_ms()) as i64;
        let ahead_ms = ahead_ms.clamp(-CLOCK_SKEW_MAX_MS, CLOCK_SKEW_MAX_MS);
        let mut table = self.lock();
        table.clocks.readings.insert(node, (sent_ms, Instant::now()));
        let is_first = table.clocks.ahead_ms(node).is_none();
        let others_ahead_ms = table.clocks.hear(node, ahead_ms);
        let turns = table.clocks.turns(others_ahead_ms);
        drop(table);
        self.endpoint().time().compare(others_ahead_ms);
        if is_first {
            self.count();
        }
        let minutes = others_ahead_ms.unsigned_abs() / 60_000;
        let way = if others_ahead_ms > 0 { "behind" } else { "ahead of" };
        match turns {
            true if is_off(others_ahead_ms) => tracing::warn!(
                "this machine's clock is {minutes} minutes {way} the other members' clocks: set \
                 it, and run NTP to keep it right"
            ),
            true => {
                tracing::info!("this machine's clock agrees with the other members' clocks again")
            }
            false => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_members_go_by_the_same_clock() {
        let node = |number| NodeId::from_bytes([number; 16]);
        // By node, how far each clock is ahead of the true time.
        let agreed = |errors_ms: &[i64]| {
            let errors = errors_ms.iter().enumerate();
            let seen_by = |(own, own_ms): (usize, &i64)| {
                let others = errors.clone().filter(|(other, _)| *other != own);
                let ahead = others.map(|(other, ms)| (node(other as u8), ms - own_ms)).collect();
                let clocks = Clocks { ahead_ms: ahead, ..Clocks::default() };
                clocks.agreed(true, |_, _| true).map(|ahead_ms| own_ms + ahead_ms)
            };
            errors.clone().map(seen_by).collect::<Vec<_>>()
        };
        let month_ms = 30 * 86_400_000;
        assert_eq!(agreed(&[0]), [None]);
        assert_eq!(agreed(&[0, month_ms]), [Some(0); 2]);
        assert_eq!(agreed(&[month_ms, 5, 0]), [Some(5); 3]);
        let clocks = Clocks { ahead_ms: [(node(1), month_ms)].into(), ..Clocks::default() };
        assert_eq!(clocks.agreed(false, |_, _| true), Some(month_ms), "ours cannot be right");
        assert_eq!(clocks.agreed(true, |_, _| false), None, "an edge has no say");
    }

    #[test]
    fn an_agreement_holds_until_the_clock_is_set() {
        let day_ms = 86_400_000;
        let agreement = Agreement { ahead_ms: day_ms as i64, own_ms: day_ms, at: Instant::now() };
        assert_eq!(agreement.ahead_ms(day_ms + 1_000), Some(day_ms as i64));
        assert_eq!(agreement.ahead_ms(2 * day_ms), None);
    }

    #[test]
    fn one_wrong_clock_among_several_says_nothing_of_ours() {
        let mut clocks = Clocks::default();
        let node = |number| NodeId::from_bytes([number; 16]);
        let month_ms = 30 * 86_400_000;
        assert_eq!(clocks.hear(node(1), month_ms), month_ms);
        assert!(clocks.turns(month_ms) && !clocks.turns(month_ms));
        assert_eq!(clocks.hear(node(2), 5), 5);
        assert!(clocks.turns(5));
        assert_eq!(clocks.hear(node(3), -3), 5);
        clocks.forget(node(3));
        assert_eq!((clocks.ahead_ms(node(3)), clocks.ahead_ms(node(1))), (None, Some(month_ms)));
        let mut clocks = Clocks::default();
        clocks.hear(node(1), -month_ms);
        assert_eq!(clocks.hear(node(2), 0), 0, "one of three is behind, and it is not ours");
    }
}
