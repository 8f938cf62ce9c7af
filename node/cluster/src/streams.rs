//! The long-lived streams of a connection: one of each kind in each direction, opened at its first
//! frame.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use fipple_protocol::peer::{FrameDecoder, FrameError, Received, Refusal, StreamKind};
use minicbor::Decode;
use quinn::{ReadError, RecvStream, WriteError};
use tokio::sync::mpsc;

use super::metrics::Metrics;
use crate::net::Locked;

/// Streams over which call events to one peer are spread, so that one lost packet holds up a
/// quarter of the calls.
pub const EVENT_STREAMS: u8 = 4;

/// Frames that wait for the control stream: the requests of a busy second. Beyond, requests are
/// refused.
pub const CONTROL_QUEUE_FRAMES: usize = 1_024;

/// Frames that wait for each stream of call events. A call makes some 20 events in its life; this
/// is what 1,000 calls a second over four streams make in about a second.
pub const EVENT_QUEUE_FRAMES: usize = 4_096;

/// Frames that wait for the documents' stream: half a second of the live events of a busy switch,
/// which take 500 bytes to 5 KB each. Replication sends the next documents when some have been
/// acknowledged.
pub const DOCUMENT_QUEUE_FRAMES: usize = 4_096;

/// How many frames can wait for the documents' stream when one joins them that is larger than this.
/// Members can ask for answers of up to 1 MB.
const LARGE_DOCUMENT_FRAMES: usize = 64;
const LARGE_DOCUMENT_BYTES: usize = 8 * 1024;

/// Answers that wait for the bulk stream, each of at most a frame (16 MiB).
pub const BULK_QUEUE_FRAMES: usize = 4;

/// Frames that are handed to QUIC at a time.
pub const WRITE_BATCH_FRAMES: usize = 64;

/// Bytes that are read from a stream at a time.
pub const READ_CHUNK_BYTES: usize = 64 * 1024;

/// A stream that is written: its kind, and which of several of that kind.
type Slot = (StreamKind, u8);

/// The writing halves, with a bounded queue each.
pub(super) struct Outgoing {
    quic: quinn::Connection,
    queues: Mutex<BTreeMap<Slot, mpsc::Sender<Bytes>>>,
    metrics: Arc<Metrics>,
}

impl Outgoing {
    pub(super) fn new(quic: quinn::Connection, metrics: Arc<Metrics>) -> Self {
        Self { quic, queues: Mutex::default(), metrics }
    }

    /// Queues a frame without waiting.
    pub(super) fn try_send(
        &self,
        kind: StreamKind,
        shard: u8,
        frame: Bytes,
    ) -> Result<(), Refusal> {
        let refused = |detail| Err(Refusal::Overloaded { detail });
        if frame.len() - 4 > kind.frame_max_bytes() {
            return refused(format!(
                "a message of {} bytes is too large for the {kind:?} stream",
                frame.len()
            ));
        }
        let queue = self.queue((kind, shard));
        let waiting = queue.max_capacity() - queue.capacity();
        let is_large = kind == StreamKind::Documents && frame.len() > LARGE_DOCUMENT_BYTES;
        let has_room = !is_large || waiting < LARGE_DOCUMENT_FRAMES;
        match has_room && queue.try_send(frame).is_ok() {
            true => Ok(()),
            false => refused(format!(
                "the queue of the {kind:?} stream is full ({} messages)",
                queue_frames(kind)
            )),
        }
    }

    /// Queues a frame once there is room. A connection that ends meanwhile swallows it.
    pub(super) async fn send(&self, kind: StreamKind, shard: u8, frame: Bytes) {
        let queue = self.queue((kind, shard));
        let _connection_ended = queue.send(frame).await;
    }

    fn queue(&self, slot: Slot) -> mpsc::Sender<Bytes> {
        let mut queues = self.queues.locked();
        let start = || {
            let (sender, queue) = mpsc::channel(queue_frames(slot.0));
            let (quic, metrics) = (self.quic.clone(), self.metrics.clone());
            crate::spawn(async move {
                // The connection has ended, which its reader notices too.
                let _connection_ended = write(&quic, slot.0, queue, &metrics).await;
            });
            sender
        };
        queues.entry(slot).or_insert_with(start).clone()
    }
}

/// How many streams of a kind a node opens to another.
pub(super) fn streams(kind: StreamKind) -> u8 {
    match kind {
        StreamKind::CallEvents => EVENT_STREAMS,
        StreamKind::Control | StreamKind::Documents | StreamKind::Bulk => 1,
    }
}

fn queue_frames(kind: StreamKind) -> usize {
    match kind {
        StreamKind::Control => CONTROL_QUEUE_FRAMES,
        StreamKind::CallEvents => EVENT_QUEUE_FRAMES,
        StreamKind::Documents => DOCUMENT_QUEUE_FRAMES,
        StreamKind::Bulk => BULK_QUEUE_FRAMES,
    }
}

/// Writes whatever has gathered whenever the stream is free: no timer delays a lone frame, and
/// frames that come fast share packets.
async fn write(
    quic: &quinn::Connection,
    kind: StreamKind,
    mut queue: mpsc::Receiver<Bytes>,
    metrics: &Metrics,
) -> Result<(), WriteError> {
    let mut stream = quic.open_uni().await?;
    // Lower kinds are more urgent, and QUIC sends higher priorities first. Only a closed stream
    // refuses.
    let _open = stream.set_priority(-i32::from(kind as u8));
    stream.write_all(&[kind as u8]).await?;
    let mut frames = Vec::with_capacity(WRITE_BATCH_FRAMES);
    while queue.recv_many(&mut frames, WRITE_BATCH_FRAMES).await > 0 {
        metrics.sent(kind, frames.len(), frames.iter().map(Bytes::len).sum());
        stream.write_all_chunks(&mut frames).await?;
        frames.clear();
    }
    Ok(())
}

/// Why a stream is no longer read.
pub(super) enum ReadFailure {
    /// The connection or the stream has ended.
    Ended,
    /// The peer does not keep to the protocol.
    Malformed(FrameError),
}

impl From<ReadError> for ReadFailure {
    fn from(_: ReadError) -> Self {
        Self::Ended
    }
}

impl From<FrameError> for ReadFailure {
    fn from(error: FrameError) -> Self {
        Self::Malformed(error)
    }
}

/// Reads a stream to its end and hands over its messages one by one, those of later versions too.
pub(super) async fn read<M: for<'b> Decode<'b, ()>>(
    stream: &mut RecvStream,
    kind: StreamKind,
    metrics: &Metrics,
    mut take: impl FnMut(Received<M>),
) -> Result<(), ReadFailure> {
    let mut decoder = FrameDecoder::new(kind);
    while let Some(chunk) = stream.read_chunk(READ_CHUNK_BYTES, true).await? {
        decoder.feed(&chunk.bytes);
        let mut frames = 0;
        while let Some(message) = decoder.next_message()? {
            take(message);
            frames += 1;
        }
        metrics.received(kind, frames, chunk.bytes.len());
    }
    Ok(())
}
