//! Joins the pieces of messages. Up to 1.13.17, Sofia-SIP captures TCP and TLS as it reads them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::Instant;

use super::message::Message;

/// A piece cannot be masked yet, so it waits no longer than a TCP retransmission takes.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// Sofia-SIP cuts a message off here, so no more of it would come.
const PIECE_MAX_BYTES: usize = 16_000;

/// The connections that can be in the middle of a message at once: 4 MB at most.
const WAITING_MAX: usize = 256;

/// The unfinished message of each connection, by source and destination.
#[derive(Default)]
pub(super) struct Streams(BTreeMap<[SocketAddr; 2], (Instant, String)>);

impl Streams {
    /// Returns the messages that this piece completes.
    pub(super) fn add(&mut self, ends: [SocketAddr; 2], piece: &str, now: Instant) -> String {
        self.expire(now);
        let (since, mut text) = self.0.remove(&ends).unwrap_or((now, String::new()));
        text += piece;
        let rest = unfinished(&text).len();
        if (1..PIECE_MAX_BYTES).contains(&rest) && self.0.len() < WAITING_MAX {
            let since = if rest == text.len() { since } else { now };
            self.0.insert(ends, (since, text.split_off(text.len() - rest)));
        }
        text
    }

    pub(super) fn expire(&mut self, now: Instant) {
        self.0.retain(|_, (since, _)| now.duration_since(*since) < WAIT_MAX);
    }
}

/// What follows the last whole message, if it can be the beginning of another.
fn unfinished(mut text: &str) -> &str {
    loop {
        let rest = text.trim_start();
        let Some(message) = Message::take(&mut text) else {
            return if rest.contains('\n') { "" } else { rest };
        };
        let has_head = message.head.ends_with("\n\r\n") || message.head.ends_with("\n\n");
        if !has_head || message.body.len() < message.header("content-length").parse().unwrap_or(0) {
            return rest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_come_out_whole_wherever_they_were_split() {
        let one = "INFO sip:a SIP/2.0\r\ni: 1\r\nContent-Length: 10\r\n\r\nSignal=5\r\n";
        let (ends, both) = ([SocketAddr::from(([127, 0, 0, 1], 5061)); 2], one.repeat(2));
        for at in 0..both.len() {
            let mut streams = Streams::default();
            let [first, second] =
                [&both[..at], &both[at..]].map(|it| streams.add(ends, it, Instant::now()));
            assert_eq!(first, one.repeat(at / one.len()));
            assert_eq!(first + &second, both);
        }
    }
}
