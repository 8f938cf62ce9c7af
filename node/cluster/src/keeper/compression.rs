//! Compresses what a switch sends through a tunnel.
//!
//! Each event repeats all variables of its channel, about 170 KB for a call. Uncompressed, one call
//! a second would fill a branch's uplink, or what QUIC gets through a link that loses packets.

use std::io::{self, Write};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{
    AsyncBufRead, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadBuf,
};
use tokio::time::timeout;
use zstd::stream::raw::{DParameter, Decoder, Operation};
use zstd::stream::write::Encoder;

/// 128 KB of history, which covers the last dozen events. A router has to hold it too.
const WINDOW_LOG: u32 = 17;

/// The fastest regular level.
const LEVEL: i32 = 1;

/// Two or three events.
const CHUNK_BYTES: usize = 16 * 1024;

/// How long a member may take nothing once it is a megabyte behind. A reader that stalls freezes
/// the switch.
const STALL_MAX: Duration = Duration::from_secs(3);

/// Copies until `from` ends, and holds nothing back.
///
/// # Errors
/// If either side fails, or the reader of `to` stalls.
pub async fn copy_compressed(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let (mut encoder, mut chunk) = (Encoder::new(Vec::new(), LEVEL)?, vec![0; CHUNK_BYTES]);
    encoder.window_log(WINDOW_LOG)?;
    while let length @ 1.. = from.read(&mut chunk).await? {
        Write::write_all(&mut encoder, &chunk[..length])?;
        Write::flush(&mut encoder)?;
        timeout(STALL_MAX, to.write_all(&std::mem::take(encoder.get_mut()))).await??;
    }
    Ok(())
}

/// Reads what [`copy_compressed`] has written.
pub struct Decompressed<R> {
    source: BufReader<R>,
    decoder: Decoder<'static>,
    /// Whether the decoder may have output without further input.
    has_more: bool,
}

impl<R: AsyncRead> Decompressed<R> {
    /// Begins at the first compressed byte.
    ///
    /// # Errors
    /// If there is no memory for the decoder.
    pub fn new(source: R) -> io::Result<Self> {
        let mut decoder = Decoder::new()?;
        decoder.set_parameter(DParameter::WindowLogMax(WINDOW_LOG))?;
        Ok(Self { source: BufReader::new(source), decoder, has_more: false })
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for Decompressed<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { source, decoder, has_more } = self.get_mut();
        // A few bytes can expand without end, and other tasks need their turn.
        let turn = ready!(tokio::task::coop::poll_proceed(context));
        while out.remaining() > 0 {
            if !*has_more && ready!(Pin::new(&mut *source).poll_fill_buf(context))?.is_empty() {
                break;
            }
            let done = decoder.run_on_buffers(source.buffer(), out.initialize_unfilled())?;
            Pin::new(&mut *source).consume(done.bytes_read);
            out.advance(done.bytes_written);
            *has_more = out.remaining() == 0;
            if done.bytes_written > 0 {
                break;
            }
        }
        turn.made_progress();
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_message_arrives_before_the_next_is_written() {
        let ((mut switch, events), (to_node, node)) = (duplex(1 << 20), duplex(7));
        tokio::spawn(copy_compressed(events, to_node));
        let mut node = Decompressed::new(node).unwrap();
        for length in [1, 100, 300_000, 200] {
            let message: Vec<u8> = (0..=250).cycle().take(length).collect();
            switch.write_all(&message).await.unwrap();
            let mut received = vec![0; length];
            for piece in received.chunks_mut(100) {
                timeout(STALL_MAX, node.read_exact(piece)).await.unwrap().unwrap();
            }
            assert_eq!(received, message);
        }
        drop(switch);
        assert_eq!(node.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_stops_reading_is_cut_off() {
        let (to_node, _frozen) = duplex(100);
        let ended = copy_compressed(tokio::io::repeat(b'e'), to_node).await;
        assert_eq!(ended.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}
