//! Chooses the member from which this node fetches missed changes: one at a time, because the
//! others would all send the same data.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::progress::Deadline;
use fipple_protocol::NodeId;
use tokio::time::Instant;

/// How long to wait for a page of documents before asking any member again, besides its time on a
/// slow link. A page that is lost with its connection costs the same delay.
pub const FETCH_TIMEOUT: Duration = Duration::from_secs(15);

/// How long one member may keep others waiting while it sends page after page: 10,000 documents
/// take 2 s, and a malicious member could continue forever.
pub const FETCH_TURN: Duration = Duration::from_secs(60);

/// The member that is sending documents, and those that wait for their turn.
#[derive(Default)]
pub(super) struct Fetching {
    /// The member that was asked for documents, and when its next page is due.
    from: Option<(NodeId, Deadline)>,
    /// When others stop waiting for it, however much it sends.
    turn_ends: Option<Instant>,
    /// Members whose documents differ from this node's, to be compared again.
    postponed: BTreeSet<NodeId>,
}

impl Fetching {
    /// Whether a member may be asked for a first page of documents. If not, it is postponed. That
    /// includes the member that is already sending, because both sides start a comparison when they
    /// connect.
    pub(super) fn begin(&mut self, member: NodeId, now: Instant) -> bool {
        // Even after its turn: asked twice, a member would send every page twice.
        if self.is_awaited(now) || self.sender(now) == Some(member) {
            self.postponed.insert(member);
            return false;
        }
        self.postponed.remove(&member);
        self.from = Some((member, Deadline::new(now, FETCH_TIMEOUT)));
        self.turn_ends = Some(now + FETCH_TURN);
        true
    }

    /// Whether a member that has sent a page may be asked for the next: not if another was asked
    /// meanwhile.
    pub(super) fn go_on(&mut self, member: NodeId, now: Instant) -> bool {
        let is_its_turn = self.from.is_some_and(|(from, _)| from == member);
        if is_its_turn {
            self.from = Some((member, Deadline::new(now, FETCH_TIMEOUT)));
        }
        is_its_turn
    }

    /// Keeps waiting for a page that is still arriving. Call it every few seconds.
    pub(super) fn note_progress(&mut self, now: Instant, of: impl Fn(NodeId) -> Duration) {
        if let Some((member, deadline)) = &mut self.from {
            deadline.note_progress(now, of(*member));
        }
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
        self.sender(now).is_some() && self.turn_ends.is_some_and(|ends| now < ends)
    }

    /// The member whose next page is not overdue.
    fn sender(&self, now: Instant) -> Option<NodeId> {
        self.from.filter(|(_, deadline)| !deadline.has_passed(now)).map(|(member, _)| member)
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

    #[test]
    fn a_page_that_is_still_arriving_is_not_asked_for_again() {
        let member = NodeId::from_bytes([1; 16]);
        let begun = Instant::now();
        let mut fetching = Fetching::default();
        assert!(fetching.begin(member, begun));
        for elapsed in (5..=120).step_by(5).map(Duration::from_secs) {
            fetching.note_progress(begun + elapsed, |_| elapsed);
            assert!(!fetching.begin(member, begun + elapsed), "{elapsed:?}");
        }
        assert!(fetching.begin(member, begun + 2 * FETCH_TURN + FETCH_TIMEOUT), "it has stalled");
    }
}
