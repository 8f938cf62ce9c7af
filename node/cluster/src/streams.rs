//! The long-lived streams of a connection: one of each kind in each direction, opened at its first
//! frame.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use fipple_protocol::peer::{FrameDecoder, FrameError, Received, Refusal, StreamKind};
use minicbor::Decode;
use quinn::{ReadError, RecvStream, WriteError};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::metrics::Metrics;
use crate::net::Locked;
use crate::transfers::{SMALL_MESSAGE_MAX_BYTES, Transfers};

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

/// How many frames can wait for the documents' stream when a large one joins them, and how many
/// transfers for the bulk stream. Members can ask for answers of up to 1 MB.
const LARGE_FRAMES: usize = 64;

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
    /// A second queue of the bulk stream, so that transfers never crowd out requests and answers.
    transfer_queue: mpsc::Sender<Bytes>,
    /// Its other end, until the bulk stream is opened.
    transfer_backlog: Mutex<Option<mpsc::Receiver<Bytes>>>,
    pub(super) transfers: Arc<Transfers>,
    metrics: Arc<Metrics>,
}

impl Outgoing {
    pub(super) fn new(quic: quinn::Connection, metrics: Arc<Metrics>) -> Self {
        let (transfer_queue, backlog) = mpsc::channel(LARGE_FRAMES);
        Self {
            quic,
            queues: Mutex::default(),
            transfer_queue,
            transfer_backlog: Mutex::new(Some(backlog)),
            transfers: Arc::new(Transfers::new(metrics.clone())),
            metrics,
        }
    }

    /// Queues a frame without waiting.
    pub(super) fn try_send(
        &self,
        kind: StreamKind,
        shard: u8,
        frame: Bytes,
    ) -> Result<(), Refusal> {
        let refused = |detail| Err(Refusal::Overloaded { detail });
        check_size(kind, &frame)?;
        let queue = self.queue((kind, shard));
        let waiting = queue.max_capacity() - queue.capacity();
        let is_large = kind == StreamKind::Documents && is_transfer(kind, frame.len());
        let has_room = !is_large || waiting < LARGE_FRAMES;
        match has_room && queue.try_send(frame).is_ok() {
            true => Ok(()),
            false => refused(format!(
                "the queue of the {kind:?} stream is full ({} messages)",
                queue_frames(kind)
            )),
        }
    }

    /// Queues a message of the documents for the bulk stream, without waiting.
    pub(super) fn try_send_transfer(&self, frame: Bytes) -> Result<(), Refusal> {
        check_size(StreamKind::Documents, &frame)?;
        let _opens_the_stream = self.queue((StreamKind::Bulk, 0));
        self.transfer_queue.try_send(frame).map_err(|_| Refusal::Overloaded {
            detail: format!("the queue of transfers is full ({LARGE_FRAMES} messages)"),
        })
    }

    /// Queues a frame once there is room. A connection that ends meanwhile swallows it.
    pub(super) async fn send(&self, kind: StreamKind, shard: u8, frame: Bytes) {
        let queue = self.queue((kind, shard));
        let _connection_ended = queue.send(frame).await;
    }

    fn queue(&self, slot: Slot) -> mpsc::Sender<Bytes> {
        let mut queues = self.queues.locked();
        let start = || {
            let (kind, _shard) = slot;
            let (sender, queue) = mpsc::channel(queue_frames(kind));
            let writer = Writer {
                quic: self.quic.clone(),
                kind,
                queue,
                backlog: self.transfer_backlog.locked().take_if(|_| kind == StreamKind::Bulk),
                transfers: self.transfers.clone(),
                metrics: self.metrics.clone(),
            };
            crate::spawn(async move {
                // The connection has ended, which its reader notices too.
                let _connection_ended = writer.run().await;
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

fn check_size(kind: StreamKind, frame: &Bytes) -> Result<(), Refusal> {
    if frame.len() - 4 > kind.frame_max_bytes() {
        let bytes = frame.len();
        let detail = format!("a message of {bytes} bytes is too large for the {kind:?} stream");
        return Err(Refusal::Overloaded { detail });
    }
    Ok(())
}

/// Whether a frame of this size yields to calls.
fn is_transfer(kind: StreamKind, bytes: usize) -> bool {
    match kind {
        StreamKind::Control | StreamKind::CallEvents => false,
        StreamKind::Documents => bytes > SMALL_MESSAGE_MAX_BYTES,
        StreamKind::Bulk => true,
    }
}

/// The task that writes one stream.
struct Writer {
    quic: quinn::Connection,
    kind: StreamKind,
    queue: mpsc::Receiver<Bytes>,
    /// Frames that are written one at a time, while `queue` is empty.
    backlog: Option<mpsc::Receiver<Bytes>>,
    transfers: Arc<Transfers>,
    metrics: Arc<Metrics>,
}

impl Writer {
    /// Writes whatever has gathered whenever the stream is free: no timer delays a lone frame, and
    /// frames that come fast share packets.
    async fn run(mut self) -> Result<(), WriteError> {
        let kind = self.kind;
        let mut stream = self.quic.open_uni().await?;
        // Lower kinds are more urgent, and QUIC sends higher priorities first. Only a closed stream
        // refuses.
        let _open = stream.set_priority(-i32::from(kind as u8));
        stream.write_all(&[kind as u8]).await?;
        let mut frames = Vec::with_capacity(WRITE_BATCH_FRAMES);
        while self.gather(&mut frames).await {
            self.metrics.sent(kind, frames.len(), frames.iter().map(Bytes::len).sum());
            let mut rest = frames.as_mut_slice();
            while let Some(index) = rest.iter().position(|frame| is_transfer(kind, frame.len())) {
                stream.write_all_chunks(&mut rest[..index]).await?;
                let large = std::mem::take(&mut rest[index]);
                self.transfers.write(&self.quic, &mut stream, large).await?;
                rest = &mut rest[index + 1..];
            }
            stream.write_all_chunks(rest).await?;
            frames.clear();
        }
        Ok(())
    }

    /// Waits for the next frames. Returns false once the connection is gone.
    async fn gather(&mut self, frames: &mut Vec<Bytes>) -> bool {
        let backlog = &mut self.backlog;
        tokio::select! {
            biased;
            _count = self.queue.recv_many(frames, WRITE_BATCH_FRAMES) => {}
            Some(frame) = async { backlog.as_mut()?.recv().await } => frames.push(frame),
        }
        !frames.is_empty()
    }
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
    transfers: &Transfers,
    mut take: impl FnMut(Received<M>),
) -> Result<(), ReadFailure> {
    let mut decoder = FrameDecoder::new(kind);
    let may_have_transfers = is_transfer(kind, usize::MAX);
    // How much has arrived of an unfinished frame, and when it last grew.
    let mut unfinished: Option<(usize, Instant)> = None;
    while let Some(chunk) = stream.read_chunk(READ_CHUNK_BYTES, true).await? {
        decoder.feed(&chunk.bytes);
        let mut frames = 0;
        while let Some(message) = decoder.next_message()? {
            take(message);
            frames += 1;
        }
        metrics.received(kind, frames, chunk.bytes.len());
        if !may_have_transfers {
            continue;
        }
        let mut arrived_bytes = 0;
        if let Some((bytes, since)) = unfinished {
            transfers.note_progress(since);
            arrived_bytes = bytes;
        }
        if is_transfer(kind, arrived_bytes) {
            metrics.transfer_bytes_received.inc_by(chunk.bytes.len() as u64);
        }
        unfinished = (frames == 0).then(|| (arrived_bytes + chunk.bytes.len(), Instant::now()));
    }
    Ok(())
}
