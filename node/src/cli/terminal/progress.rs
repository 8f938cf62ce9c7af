//! Shows that a long command is making progress.

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::client::Client;

/// Most commands are over before this.
const FIRST_PAUSE: Duration = Duration::from_secs(5);

/// The pause doubles up to this, so that a backup of several hours does not flood a log.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Runs a command that copies data, and reports on standard error how far it is.
pub(crate) async fn with_progress<T>(client: &Client, command: impl Future<Output = T>) -> T {
    let reports = async {
        let at_start = client.peer_transfer_bytes().await;
        let mut pace = Pace::new();
        loop {
            let elapsed = pace.next().await;
            let totals = client.peer_transfer_bytes().await.zip(at_start);
            let with_peers = totals.map_or(0, |(now, before)| now.saturating_sub(before));
            eprintln!("{}", line(elapsed, client.copied_bytes(), with_peers));
        }
    };
    beside(reports, command).await
}

/// The same for a command that counts what it has done.
#[cfg(feature = "server")]
pub(crate) async fn with_count<T>(
    count: impl Fn() -> String,
    command: impl Future<Output = T>,
) -> T {
    let reports = async {
        let mut pace = Pace::new();
        loop {
            let elapsed = pace.next().await;
            eprintln!("{} {}", minutes(elapsed), count());
        }
    };
    beside(reports, command).await
}

async fn beside<T>(
    reports: impl Future<Output = Infallible>,
    command: impl Future<Output = T>,
) -> T {
    tokio::select! {
        biased;
        never = Box::pin(reports) => match never {},
        done = command => done,
    }
}

/// When the next report is due.
struct Pace {
    began: Instant,
    pause: Duration,
}

impl Pace {
    fn new() -> Self {
        Self { began: Instant::now(), pause: FIRST_PAUSE }
    }

    /// Waits, and returns the time since the command began.
    async fn next(&mut self) -> Duration {
        sleep(self.pause).await;
        self.pause = PAUSE_MAX.min(2 * self.pause);
        self.began.elapsed()
    }
}

fn minutes(elapsed: Duration) -> String {
    format!("{}:{:02}", elapsed.as_secs() / 60, elapsed.as_secs() % 60)
}

fn line(elapsed: Duration, copied_bytes: u64, peer_bytes: u64) -> String {
    let megabytes = |bytes: u64| format!("{:.1} MB", bytes as f64 / 1e6);
    let seconds = elapsed.as_secs().max(1);
    let mut parts = Vec::new();
    // Less would read as 0.0 MB.
    if copied_bytes >= 50_000 {
        parts.push(format!("{} copied", megabytes(copied_bytes)));
    }
    if peer_bytes > 0 {
        let kbits = peer_bytes / 125 / seconds;
        parts.push(format!("{} to or from other nodes at {kbits} kbit/s", megabytes(peer_bytes)));
    }
    if parts.is_empty() {
        parts.push("still working".to_owned());
    }
    format!("{} {}", minutes(elapsed), parts.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_only_what_has_moved() {
        let line = |copied, peers| line(Duration::from_secs(65), copied, peers);
        let both = "1:05 2.1 MB copied, 2.3 MB to or from other nodes at 280 kbit/s";
        assert_eq!(line(2_100_000, 2_275_000), both);
        assert_eq!(line(2_100_000, 0), "1:05 2.1 MB copied");
        assert_eq!(line(300, 0), "1:05 still working");
    }
}
