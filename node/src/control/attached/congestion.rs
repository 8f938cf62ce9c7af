//! Remembers that a switch has been full.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

use crate::control::switch::sessions::Sessions;
use crate::net::Locked;

/// A peak can be over in seconds. This keeps one notice open through a busy hour.
const REMEMBERED: Duration = Duration::from_secs(15 * 60);

/// The limit that the switch has reached, and when.
#[derive(Default)]
pub(crate) struct Congestion(Mutex<Option<(u32, Instant)>>);

impl Congestion {
    pub(super) fn note(&self, sessions: Sessions) {
        let mut last = self.0.locked();
        *last = match sessions.was_full() {
            true => Some((sessions.limit, Instant::now())),
            false => last.filter(|(limit, _)| sessions.limit <= *limit),
        };
    }

    pub(crate) fn limit_reached(&self) -> Option<u32> {
        self.0.locked().filter(|(_, at)| at.elapsed() < REMEMBERED).map(|(limit, _)| limit)
    }
}
