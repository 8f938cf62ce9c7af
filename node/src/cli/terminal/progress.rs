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
    tokio::select! {
        biased;
        never = Box::pin(report(client)) => match never {},
        done = command => done,
    }
}

async fn report(client: &Client) -> Infallible {
    let began = Instant::now();
    let at_start = client.peer_transfer_bytes().await;
    let mut pause = FIRST_PAUSE;
    loop {
        sleep(pause).await;
        pause = PAUSE_MAX.min(2 * pause);
        let totals = client.peer_transfer_bytes().await.zip(at_start);
        let with_peers = totals.map_or(0, |(now, before)| now.saturating_sub(before));
        eprintln!("{}", line(began.elapsed(), client.copied_bytes(), with_peers));
    }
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
    format!("{}:{:02} {}", seconds / 60, seconds % 60, parts.join(", "))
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
