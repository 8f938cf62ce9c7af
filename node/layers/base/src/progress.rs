//! Deadlines on progress: a transfer fails when it stalls, however long it takes in all.
//!
//! Progress is measured in the time that it has earned, and a deadline moves on by that much.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use fipple_cluster::counters::Counter;
use fipple_cluster::net::BoxStream;
use futures_util::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, sleep_until};

/// The slowest stream that counts as progress, 64 kbit/s. A trickle must not hold a slot forever.
const BYTES_PER_SECOND_MIN: u64 = 8_000;

/// A timeout that does not run while something makes progress.
#[derive(Clone, Copy)]
pub struct Deadline {
    timeout: Duration,
    due: Instant,
    /// The total that was last noted.
    progress: Option<Duration>,
}

impl Deadline {
    pub fn new(now: Instant, timeout: Duration) -> Self {
        Self { timeout, due: now + timeout, progress: None }
    }

    /// Takes a running total, such as `Cluster::transfer_time`. The first one is the baseline.
    pub fn note_progress(&mut self, now: Instant, total: Duration) {
        let before = self.progress.replace(total).unwrap_or(total);
        // Time cannot be saved up, so a stall is noticed after a fast start too.
        self.due = (self.due + total.saturating_sub(before)).min(now + self.timeout);
    }

    pub fn has_passed(&self, now: Instant) -> bool {
        now >= self.due
    }
}

/// Reads a running total for a [`Deadline`].
pub type Progress<'a> = &'a (dyn Fn() -> Duration + Sync);

/// Like `tokio::time::timeout`, with a [`Deadline`]. None if the work has stalled, which is noticed
/// within twice the timeout.
pub async fn unless_stalled<T>(
    timeout: Duration,
    progress: Progress<'_>,
    work: impl Future<Output = T>,
) -> Option<T> {
    let stalled = stalled(timeout, progress);
    tokio::select! {
        biased;
        done = work => Some(done),
        () = stalled => None,
    }
}

fn stalled(timeout: Duration, progress: Progress<'_>) -> BoxFuture<'_, ()> {
    let mut deadline = Deadline::new(Instant::now(), timeout);
    deadline.note_progress(Instant::now(), progress());
    Box::pin(async move {
        while !deadline.has_passed(Instant::now()) {
            sleep_until(deadline.due).await;
            deadline.note_progress(Instant::now(), progress());
        }
    })
}

/// Counts the bytes of a transfer over TCP.
#[derive(Default)]
pub struct Meter(Counter);

impl Meter {
    pub fn add(&self, bytes: usize) {
        self.0.inc_by(bytes as u64);
    }

    pub fn bytes(&self) -> u64 {
        self.0.get()
    }

    /// The running total for a [`Deadline`].
    pub fn progress(&self) -> Duration {
        Duration::from_millis(self.bytes() * 1_000 / BYTES_PER_SECOND_MIN)
    }

    /// Counts what is read from a stream, and written to it.
    pub fn watch(self: &Arc<Self>, stream: BoxStream) -> BoxStream {
        Box::new(Metered { stream, meter: self.clone() })
    }
}

struct Metered {
    stream: BoxStream,
    meter: Arc<Meter>,
}

impl AsyncRead for Metered {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        self.meter.add(buffer.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Metered {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(context, bytes))?;
        self.meter.add(written);
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::time::sleep;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const TIMEOUT: Duration = Duration::from_secs(10);

    /// Sends 1 MB to a reader that takes so much each second, for so many seconds. Returns whether
    /// all was sent, and when that was known.
    async fn upload(bytes_per_second: usize, seconds: u32) -> (bool, Duration) {
        let (near, mut far) = duplex(1_000);
        let meter = Arc::new(Meter::default());
        let mut near = meter.watch(Box::new(near));
        fipple_cluster::spawn(async move {
            for _ in 0..seconds {
                sleep(SECOND).await;
                let _ended = far.read_exact(&mut vec![0; bytes_per_second]).await;
            }
            std::future::pending::<()>().await;
        });
        let began = Instant::now();
        let file = vec![0; 1_000_000];
        let sent = unless_stalled(TIMEOUT, &|| meter.progress(), near.write_all(&file)).await;
        (matches!(sent, Some(Ok(()))), began.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_transfer_outlasts_its_timeout() {
        assert_eq!(upload(10_000, 1_000).await, (true, 100 * SECOND));
    }

    #[tokio::test(start_paused = true)]
    async fn a_stall_or_a_trickle_ends_it() {
        for (bytes_per_second, seconds) in [(0, 0), (900_000, 1), (1_000, 10_000)] {
            let (is_sent, time) = upload(bytes_per_second, seconds).await;
            assert!(!is_sent && (TIMEOUT..=2 * TIMEOUT).contains(&time), "{time:?}");
        }
    }

    #[test]
    fn a_total_that_starts_over_earns_nothing_until_it_rises() {
        let began = Instant::now();
        let mut deadline = Deadline::new(began, TIMEOUT);
        for (second, total) in [(0, 500), (4, 0), (8, 3)] {
            deadline.note_progress(began + second * SECOND, total * SECOND);
        }
        assert!(!deadline.has_passed(began + 12 * SECOND));
        assert!(deadline.has_passed(began + 13 * SECOND));
    }
}
