//! Notices that the network to the switch is cut, so that speech can wait instead of getting lost.
//!
//! A gap in the switch's sound proves nothing: the caller's line may be slow, or his phone may send
//! no silence. So the node pings the switch, and only a missing answer counts.

use std::ops::Range;

/// The gap in the switch's sound during which the node pings it. Some phones send every 40 ms.
/// Later, the switch may have moved the stream, and its 481 would look like the end of the call.
const GAP_MS: Range<u64> = 50..250;

/// When an unanswered ping means an outage: from the second frame after it. By the end, a switch
/// that does not hear the node has called another one (`media_timeout` in `fipple_stream.lua`).
const UNANSWERED_MS: Range<u64> = 30..400;

/// The least time between two pings, so that a bad line does not keep the switch busy.
const PING_PAUSE_MS: u64 = 500;

/// The way to the switch of one leg. Times are milliseconds of any monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    /// When the last packet came, unless there has been a ping since.
    packet_ms: Option<u64>,
    ping_ms: Option<u64>,
    awaits_answer: bool,
    /// Whether the switch has answered late. Its next answers would interrupt speech too.
    is_slow: bool,
}

impl Outage {
    pub(crate) fn on_packet(&mut self, now_ms: u64) {
        self.packet_ms = Some(now_ms);
    }

    pub(crate) fn on_answer(&mut self, now_ms: u64) {
        self.is_slow |= self.is_overdue(now_ms);
        self.awaits_answer = false;
    }

    /// Whether to send a ping now. Each gap gets one.
    pub(crate) fn pings(&mut self, now_ms: u64) -> bool {
        let is_due = !self.is_slow
            && self.packet_ms.is_some_and(|at_ms| GAP_MS.contains(&now_ms.saturating_sub(at_ms)))
            && self.ping_ms.is_none_or(|ping_ms| now_ms >= ping_ms + PING_PAUSE_MS);
        if is_due {
            (self.packet_ms, self.ping_ms, self.awaits_answer) = (None, Some(now_ms), true);
        }
        is_due
    }

    pub(crate) fn is_on(&self, now_ms: u64) -> bool {
        self.packet_ms.is_none() && self.is_overdue(now_ms)
    }

    /// Whether neither sound nor an answer has come since the last ping.
    pub(crate) fn is_suspected(&self) -> bool {
        self.packet_ms.is_none() && self.awaits_answer
    }

    fn is_overdue(&self, now_ms: u64) -> bool {
        let waited_ms = self.ping_ms.map(|ping_ms| now_ms.saturating_sub(ping_ms));
        self.awaits_answer && waited_ms.is_some_and(|ms| UNANSWERED_MS.contains(&ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays three seconds. Returns the times of the pings, and how many frames waited.
    fn play(has_sound: fn(u64) -> bool, answers_after_ms: Option<u64>) -> (Vec<u64>, usize) {
        let (mut outage, mut pings, mut waited) = (Outage::default(), Vec::new(), 0);
        for now_ms in (0..3_000).step_by(20) {
            if has_sound(now_ms) {
                outage.on_packet(now_ms);
            }
            if pings.last().zip(answers_after_ms).is_some_and(|(at, after)| at + after == now_ms) {
                outage.on_answer(now_ms);
            }
            pings.extend(outage.pings(now_ms).then_some(now_ms));
            waited += usize::from(outage.is_on(now_ms));
        }
        (pings, waited)
    }

    #[test]
    fn speech_waits_until_the_network_is_back() {
        assert_eq!(play(|ms| !(1_000..1_280).contains(&ms), None), (vec![1_040], 10));
    }

    #[test]
    fn speech_goes_on_if_only_the_way_back_stays_cut() {
        assert_eq!(play(|ms| ms < 1_000, None), (vec![1_040], 18));
    }

    #[test]
    fn gaps_in_the_callers_sound_interrupt_nothing() {
        assert_eq!(play(|ms| ms % 40 == 0, Some(20)), (vec![], 0));
        assert_eq!(play(|ms| ms < 1_000, Some(20)), (vec![1_040], 0));
        let (pings, waited) = play(|ms| ms % 100 == 0, Some(20));
        assert_eq!((pings.len(), waited), (6, 0));
    }

    #[test]
    fn a_switch_that_may_have_moved_the_stream_gets_no_ping() {
        let mut outage = Outage::default();
        outage.on_packet(0);
        assert!(!outage.pings(300));
    }

    #[test]
    fn a_distant_switch_interrupts_speech_once() {
        assert_eq!(play(|ms| ms % 1_000 == 0, Some(80)), (vec![60], 2));
    }
}
