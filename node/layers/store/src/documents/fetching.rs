//! Chooses the member from which this node fetches missed changes: one at a time, because the
//! others would all send the same data.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_protocol::NodeId;
use tokio::time::Instant;

/// How long to wait for a page of documents before asking any member again: 1 MB takes 8 s at 1
/// Mbit/s. A page that is lost with its connection costs the same delay.
pub const FETCH_TIMEOUT: Duration = Duration::from_secs(15);

/// How long one member may keep others waiting while it sends page after page: 10,000 documents
/// take 2 s, and a malicious member could continue forever.
pub const FETCH_TURN: Duration = Duration::from_secs(60);

/// The member that is sending documents, and those that wait for their turn.
#[derive(Default)]
pub(super) struct Fetching {
    /// The member that was asked for documents, and until when others wait for it. The wait is
    /// limited, however much it sends.
    from: Option<(NodeId, Instant)>,
    /// When its turn is over.
    turn_ends: Option<Instant>,
    /// Members whose documents differ from this node's, to be compared again.
    postponed: BTreeSet<NodeId>,
}

impl Fetching {
    /// Whether a member may be asked for a first page of documents. If not, it is postponed. That
    /// includes the member that is already sending, because both sides start a comparison when they
    /// connect.
    pub(super) fn begin(&mut self, member: NodeId, now: Instant) -> bool {
        if self.is_awaited(now) {
            self.postponed.insert(member);
            return false;
        }
        self.postponed.remove(&member);
        self.from = Some((member, now + FETCH_TIMEOUT));
        self.turn_ends = Some(now + FETCH_TURN);
        true
    }

    /// Whether a member that has sent a page may be asked for the next: not if another was asked
    /// meanwhile.
    pub(super) fn go_on(&mut self, member: NodeId, now: Instant) -> bool {
        let is_its_turn = self.from.is_some_and(|(from, _)| from == member);
        if is_its_turn {
            let until = now + FETCH_TIMEOUT;
            self.from = Some((member, self.turn_ends.map_or(until, |ends| until.min(ends))));
        }
        is_its_turn
    }

    /// Notes that a member has sent everything. Returns the next member to compare with.
    pub(super) fn finish(&mut self, member: NodeId) -> Option<NodeId> {
        self.from = self.from.filter(|(from, _)| *from != member);
        if self.from.is_none() { self.postponed.pop_first() } else { None }
    }

    /// The next member to compare with, unless a page is still awaited. The one that was asked may
    /// be gone or silent.
    pub(super) fn next(&mut self, now: Instant) -> Option<NodeId> {
        if self.is_awaited(now) { None } else { self.postponed.pop_first() }
    }

    fn is_awaited(&self, now: Instant) -> bool {
        self.from.is_some_and(|(_, until)| now < until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_member_is_asked_after_the_other_and_a_silent_one_is_given_up() {
        let [one, two, three] = [1, 2, 3].map(|number| NodeId::from_bytes([number; 16]));
        let (mut fetching, begun) = (Fetching::default(), Instant::now());
        assert!(fetching.begin(one, begun));
        assert!(![one, two, three].into_iter().any(|member| fetching.begin(member, begun)));
        assert!(fetching.go_on(one, begun) && !fetching.go_on(two, begun));
        assert_eq!(fetching.finish(two), None, "it was not asked");
        assert_eq!(fetching.finish(one), Some(one), "to see whether there is more");
        assert!(fetching.begin(two, begun));
        assert_eq!(fetching.next(begun), None);
        let late = begun + FETCH_TIMEOUT;
        assert_eq!(fetching.next(late), Some(three));
        assert!(fetching.begin(three, late));
        assert!(!fetching.go_on(two, late), "it answers after all");
        let later = late + FETCH_TURN;
        assert!(fetching.go_on(three, later), "it goes on while nobody else wants to begin");
        assert!(fetching.begin(one, later), "it has had its turn, though it sends and sends");
    }
}
