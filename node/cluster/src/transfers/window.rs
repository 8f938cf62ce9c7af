//! How much of a transfer may be in flight. Like LEDBAT (RFC 6817), it takes any rise of the
//! round-trip time for a queue, and keeps that queue short.

use std::time::Duration;

use tokio::time::Instant;

use crate::endpoint::QUIC_STREAM_WINDOW_BYTES;
use crate::relay::halves::QUIC_PACKET_BYTES;

pub(super) const PACKET_BYTES: u64 = QUIC_PACKET_BYTES as u64;

/// The delay that transfers may add: two packets at 300 kbit/s, which a jitter buffer absorbs.
const QUEUE_TARGET: Duration = Duration::from_millis(60);

/// A receiver delays its acknowledgment until it has two packets.
const MIN_BYTES: u64 = 2 * PACKET_BYTES;

/// What is sent before anything is known about the path: 130 ms at 300 kbit/s.
const INITIAL_BYTES: u64 = 4 * PACKET_BYTES;

/// After a pause this long, the window starts over, as TCP's does: the path may have become
/// thinner. The pause between two pieces of a file is one round trip.
const IDLE: Duration = Duration::from_secs(1);

/// The window follows the shortest of this many round trips. A queue delays all of them, whereas
/// jitter and delayed acknowledgments do not.
const ROUND_SAMPLES: u8 = 4;

/// The most that one round changes the window. The first packet after a pause finds the queue
/// empty, so a round can look better than it is.
const GROW_MAX_PERCENT: u128 = 150;
const SHRINK_MIN_PERCENT: u128 = 50;

/// The round-trip time of the empty path is the shortest one in this period and the one before. So
/// a longer route, such as through another relay, is not taken for a queue forever.
const BASE_PERIOD: Duration = Duration::from_secs(120);

pub(super) struct Window {
    bytes: u64,
    used_at: Instant,
    /// The shortest round trips of the previous period and of this one.
    base: [Duration; 2],
    period_began: Instant,
    round: Round,
}

/// What the packets show that were sent since the window last changed.
struct Round {
    began: Instant,
    samples: u8,
    shortest: Duration,
    /// Otherwise the round says nothing about the window.
    was_full: bool,
}

impl Round {
    fn new(began: Instant) -> Self {
        Self { began, samples: 0, shortest: Duration::MAX, was_full: false }
    }
}

impl Window {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            bytes: INITIAL_BYTES,
            used_at: now,
            base: [Duration::MAX; 2],
            period_began: now,
            round: Round::new(now),
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A transfer is about to send.
    pub(super) fn on_use(&mut self, now: Instant) {
        if now - self.used_at > IDLE {
            self.bytes = INITIAL_BYTES;
            self.round = Round::new(now);
        }
        self.used_at = now;
    }

    /// A transfer has more to send than there is room for.
    pub(super) fn on_full(&mut self) {
        self.round.was_full = true;
    }

    /// Any packet is acknowledged. `allowed_bytes` is the window that packet loss allows.
    pub(super) fn on_ack(&mut self, now: Instant, sent: Instant, allowed_bytes: u64) {
        if now - self.period_began > BASE_PERIOD {
            self.begin_period(now);
        }
        let round_trip = now - sent;
        self.base[1] = self.base[1].min(round_trip);
        if sent < self.round.began {
            return;
        }
        self.round.shortest = self.round.shortest.min(round_trip);
        self.round.samples += 1;
        if self.round.samples == ROUND_SAMPLES {
            if self.round.was_full {
                self.resize(self.bytes.min(allowed_bytes));
            }
            self.round = Round::new(now);
        }
    }

    /// Drains the queue, which would otherwise count as part of the path from now on.
    fn begin_period(&mut self, now: Instant) {
        let base = self.base().min(BASE_PERIOD);
        let percent_on_wire = 100 * base.as_micros() / (base + QUEUE_TARGET).as_micros();
        self.bytes = MIN_BYTES.max(self.bytes * percent_on_wire as u64 / 100 / 2);
        self.base = [self.base[1], Duration::MAX];
        self.period_began = now;
        self.round = Round::new(now);
    }

    fn base(&self) -> Duration {
        self.base[0].min(self.base[1])
    }

    /// Behind a queue, the round-trip time is proportional to the bytes in flight.
    fn resize(&mut self, in_flight: u64) {
        let wanted = self.base() + QUEUE_TARGET;
        let percent = 100 * wanted.as_micros() / self.round.shortest.as_micros().max(1);
        let bytes = in_flight * percent.clamp(SHRINK_MIN_PERCENT, GROW_MAX_PERCENT) as u64 / 100;
        self.bytes = bytes.clamp(MIN_BYTES, QUIC_STREAM_WINDOW_BYTES.into());
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// A sender that always has more, behind a bottleneck with an endless buffer.
    struct Link {
        window: Window,
        now: Instant,
        free_at: Instant,
        /// When each packet in flight was sent, and when it is acknowledged.
        in_flight: VecDeque<(Instant, Instant)>,
    }

    impl Link {
        fn new() -> Self {
            let now = Instant::now();
            Self { window: Window::new(now), now, free_at: now, in_flight: VecDeque::new() }
        }

        /// Returns the percentage of the link that was used, and the longest wait in its buffer.
        fn run(&mut self, kbits: u64, round_trip_ms: u64, time: Duration) -> (u128, Duration) {
            let per_packet = Duration::from_micros(8_000 * PACKET_BYTES / kbits);
            let end = self.now + time;
            let mut busy = Duration::ZERO;
            let mut longest = Duration::ZERO;
            while self.now < end {
                self.window.on_use(self.now);
                while (self.in_flight.len() as u64) < self.window.bytes() / PACKET_BYTES {
                    longest = longest.max(self.free_at - self.now);
                    self.free_at = self.free_at.max(self.now) + per_packet;
                    busy += per_packet;
                    let acked = self.free_at + Duration::from_millis(round_trip_ms);
                    self.in_flight.push_back((self.now, acked));
                }
                self.window.on_full();
                let (sent, acked) = self.in_flight.pop_front().unwrap();
                self.now = self.now.max(acked);
                self.window.on_ack(self.now, sent, u64::MAX);
            }
            (100 * busy.as_millis() / time.as_millis(), longest)
        }
    }

    #[test]
    fn a_transfer_fills_the_link_but_not_its_buffer() {
        for (kbits, round_trip_ms) in [(300, 1), (300, 160), (2_000, 40), (50_000, 80), (300, 600)]
        {
            let (percent, longest) = Link::new().run(kbits, round_trip_ms, 10 * MINUTE);
            let is_good = percent >= 90 && longest <= Duration::from_millis(200);
            assert!(is_good, "{kbits} kbit/s, {round_trip_ms} ms: {percent} %, {longest:?}");
        }
    }

    #[test]
    fn it_backs_off_when_the_link_gets_thinner() {
        let mut link = Link::new();
        link.run(2_000, 40, MINUTE);
        link.run(300, 40, MINUTE / 6);
        let (_, longest) = link.run(300, 40, MINUTE);
        assert!(longest <= Duration::from_millis(200), "{longest:?}");
    }

    #[test]
    fn a_longer_route_is_not_taken_for_a_queue_forever() {
        let mut link = Link::new();
        link.run(2_000, 10, MINUTE);
        link.run(2_000, 300, 2 * BASE_PERIOD);
        let (percent, _) = link.run(2_000, 300, MINUTE);
        assert!(percent >= 80, "{percent} %");
    }

    #[test]
    fn it_starts_over_after_a_pause() {
        let mut link = Link::new();
        link.run(50_000, 80, MINUTE);
        assert!(link.window.bytes() > 100 * INITIAL_BYTES);
        link.window.on_use(link.now + 2 * IDLE);
        assert_eq!(link.window.bytes(), INITIAL_BYTES);
    }
}
