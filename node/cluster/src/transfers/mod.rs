//! Large messages, such as pieces of audio and pages of CDRs, yield to calls.
//!
//! Stream priorities only order what this node has yet to send. Left to itself, QUIC fills the
//! buffer of a thin link, and then probes, call control and RTP wait there for seconds. So a large
//! frame is handed to QUIC a few packets at a time, within a `window` that keeps that buffer almost
//! empty. `congestion` feeds the window with acknowledgments, and keeps some of QUIC's own window
//! free for everything else.

mod congestion;
mod window;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use fipple_protocol::NodeId;
use fipple_protocol::peer::Refusal;
use quinn::{SendStream, WriteError};
use tokio::time::{Instant, timeout};

pub(crate) use self::congestion::Factory;
use self::congestion::Path;
use crate::Cluster;
use crate::metrics::Metrics;
use crate::net::Locked;
use crate::relay::halves::QUIC_PACKET_BYTES;

/// A larger message is a transfer. One of this size takes 0.2 s at 300 kbit/s.
pub(crate) const SMALL_MESSAGE_MAX_BYTES: usize = 8 * 1024;

/// What a packet carries of a frame, besides headers and an acknowledgment.
const PAYLOAD_BYTES: usize = QUIC_PACKET_BYTES as usize - 52;

/// A transfer gets one packet in this time even if calls leave no room, so that it never starves.
const STARVATION: Duration = Duration::from_secs(1);

/// The transfers of one connection.
pub(crate) struct Transfers {
    /// Streams take turns at the window.
    turn: tokio::sync::Mutex<()>,
    progress: Mutex<Progress>,
    metrics: Arc<Metrics>,
}

/// See [`Cluster::transfer_time`].
struct Progress {
    total: Duration,
    /// Transfers overlap, and each moment counts once.
    counted_until: Instant,
}

impl Transfers {
    pub(crate) fn new(metrics: Arc<Metrics>) -> Self {
        let progress = Progress { total: Duration::ZERO, counted_until: Instant::now() };
        Self { turn: Default::default(), progress: Mutex::new(progress), metrics }
    }

    /// Writes a large frame as fast as the path carries it without delaying anything else.
    pub(crate) async fn write(
        &self,
        quic: &quinn::Connection,
        stream: &mut SendStream,
        mut frame: Bytes,
    ) -> Result<(), WriteError> {
        let mut path = Path::of(quic);
        while !frame.is_empty() {
            let since = Instant::now();
            let turn = self.turn.lock().await;
            let wanted = frame.len().div_ceil(PAYLOAD_BYTES);
            let packets = timeout(STARVATION, path.reserve(wanted)).await.unwrap_or_else(|_| {
                // The peer may have moved, which gives the connection a new path.
                path = Path::of(quic);
                1
            });
            drop(turn);
            let slice = frame.split_to(frame.len().min(packets * PAYLOAD_BYTES));
            self.metrics.transfer_bytes_sent.inc_by(slice.len() as u64);
            stream.write_chunk(slice).await?;
            if path.has_ack_since(since) {
                self.note_progress(since);
            }
        }
        Ok(())
    }

    /// Notes that a frame has advanced, which was under way at `since` already.
    pub(crate) fn note_progress(&self, since: Instant) {
        let now = Instant::now();
        let mut progress = self.progress.locked();
        let uncounted = now - since.max(progress.counted_until);
        progress.total += uncounted;
        progress.counted_until = now;
    }

    pub(crate) fn time(&self) -> Duration {
        self.progress.locked().total
    }

    /// Counts progress on the connection that this one replaces.
    pub(crate) fn add_time(&self, time: Duration) {
        self.progress.locked().total += time;
    }
}

impl Cluster {
    /// Like [`Cluster::send_document`], but a large message waits behind everything else, so later
    /// ones can overtake it.
    ///
    /// # Errors
    /// If it could not be queued.
    pub fn send_transfer(&self, to: NodeId, message: Vec<u8>) -> Result<(), Refusal> {
        // A release that does not publish its storage takes these only on the documents' stream.
        let is_bulk = message.len() > SMALL_MESSAGE_MAX_BYTES
            && to != self.local()
            && self.storage(to).is_some();
        match is_bulk {
            true => self.inner.peers.connected(to)?.send_transfer(message),
            false => self.send_document(to, &message),
        }
    }

    /// For how long large messages have been making progress to or from a peer. It stands still
    /// while none does, and starts over once the peer is disconnected. While it advances, a
    /// response that is late may just be on its way.
    pub fn transfer_time(&self, peer: NodeId) -> Duration {
        let connection = self.inner.peers.connection(peer);
        connection.map_or(Duration::ZERO, |connection| connection.outgoing.transfers.time())
    }
}
