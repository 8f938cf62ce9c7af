//! QUIC's congestion controller: CUBIC, which also tells transfers how much they may send.

use std::any::Any;
use std::sync::{Arc, Mutex};

use quinn::congestion::{Controller, ControllerFactory, Cubic};
use quinn_proto::RttEstimator;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::window::{PACKET_BYTES, Window};
use crate::net::Locked;

/// What QUIC may have in flight beyond CUBIC's window, and transfers may not. Packet loss shrinks
/// that window to two packets, and a probe must not wait until they have been retransmitted.
const RESERVE_BYTES: u64 = 4 * PACKET_BYTES;

/// Gives each path of a connection its controller.
pub(crate) struct Factory;

impl ControllerFactory for Factory {
    fn build(self: Arc<Self>, now: std::time::Instant, mtu: u16) -> Box<dyn Controller> {
        let cubic = Cubic::new(Arc::default(), now, mtu);
        Box::new(Congestion { cubic, path: Path::new(now.into()) })
    }
}

#[derive(Clone)]
struct Congestion {
    cubic: Cubic,
    path: Arc<Path>,
}

/// What a controller shares with the writers of transfers.
pub(super) struct Path {
    state: Mutex<State>,
    has_room: Notify,
}

struct State {
    window: Window,
    /// What transfers may send until the next acknowledgment.
    room_bytes: u64,
    /// Whether a transfer waits for more room.
    is_backlogged: bool,
    acked_at: Option<Instant>,
}

impl Path {
    fn new(now: Instant) -> Arc<Self> {
        let window = Window::new(now);
        let room_bytes = window.bytes();
        let state = State { window, room_bytes, is_backlogged: false, acked_at: None };
        Arc::new(Self { state: Mutex::new(state), has_room: Notify::new() })
    }

    /// The path that a connection uses now.
    pub(super) fn of(quic: &quinn::Connection) -> Arc<Self> {
        // Every connection gets its controller from `Factory`.
        let congestion = quic.congestion_state().into_any().downcast::<Congestion>();
        congestion.map_or_else(|_| Self::new(Instant::now()), |congestion| congestion.path)
    }

    /// Waits for room, and returns for how many of the wanted packets. One task may wait at a time.
    pub(super) async fn reserve(&self, wanted: usize) -> usize {
        loop {
            let packets = self.state.locked().reserve(wanted as u64);
            if packets > 0 {
                return packets as usize;
            }
            self.has_room.notified().await;
        }
    }

    pub(super) fn has_ack_since(&self, since: Instant) -> bool {
        self.state.locked().acked_at >= Some(since)
    }
}

impl State {
    fn reserve(&mut self, wanted: u64) -> u64 {
        self.window.on_use(Instant::now());
        let room_bytes = self.room_bytes.min(self.window.bytes());
        // Rounds to the nearest, or a probe in flight would cost a whole packet.
        let packets = wanted.min((room_bytes + PACKET_BYTES / 2) / PACKET_BYTES);
        self.room_bytes = room_bytes.saturating_sub(packets * PACKET_BYTES);
        self.is_backlogged = packets < wanted;
        if self.is_backlogged {
            self.window.on_full();
        }
        packets
    }
}

impl Controller for Congestion {
    fn on_ack(
        &mut self,
        now: std::time::Instant,
        sent: std::time::Instant,
        bytes: u64,
        app_limited: bool,
        rtt: &RttEstimator,
    ) {
        let mut state = self.path.state.locked();
        state.window.on_ack(now.into(), sent.into(), self.cubic.window());
        // QUIC cannot see a transfer that waits for CUBIC, which would then never grow.
        let is_waiting = state.is_backlogged && self.cubic.window() <= state.window.bytes();
        self.cubic.on_ack(now, sent, bytes, app_limited && !is_waiting, rtt);
    }

    fn on_end_acks(
        &mut self,
        now: std::time::Instant,
        in_flight: u64,
        app_limited: bool,
        _largest_acked: Option<u64>,
    ) {
        let mut state = self.path.state.locked();
        let window = state.window.bytes().min(self.cubic.window());
        // Unless it is limited by the application, QUIC has yet to send what it was given.
        state.room_bytes = if app_limited { window.saturating_sub(in_flight) } else { 0 };
        state.acked_at = Some(now.into());
        if state.is_backlogged {
            self.path.has_room.notify_one();
        }
    }

    fn on_congestion_event(
        &mut self,
        now: std::time::Instant,
        sent: std::time::Instant,
        is_persistent: bool,
        lost_bytes: u64,
    ) {
        self.cubic.on_congestion_event(now, sent, is_persistent, lost_bytes);
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.cubic.on_mtu_update(mtu);
    }

    fn window(&self) -> u64 {
        self.cubic.window() + RESERVE_BYTES
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn initial_window(&self) -> u64 {
        self.cubic.initial_window() + RESERVE_BYTES
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
