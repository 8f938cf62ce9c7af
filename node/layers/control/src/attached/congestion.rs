//! Remembers that a switch has refused calls, because it was full or overloaded.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::time::Instant;

use crate::switch::connection::Connection;
use crate::switch::sessions::Sessions;

/// A peak can be over in seconds. This keeps one notice open through a busy hour.
const REMEMBERED: Duration = Duration::from_secs(15 * 60);

#[derive(Default)]
pub(crate) struct Congestion {
    /// The limit that the switch has reached, and when.
    full: Mutex<Option<(u32, Instant)>>,
    has_shed: AtomicBool,
}

impl Congestion {
    /// `status` is the switch's reply to that command.
    pub(super) async fn check(&self, connection: &Connection, status: &str) {
        if let Some(sessions) = Sessions::ask(connection, status).await {
            let mut last = self.full.locked();
            *last = match sessions.was_full() {
                true => Some((sessions.limit, Instant::now())),
                false => last.filter(|(limit, _)| sessions.limit <= *limit),
            };
        }
        if let Some(has_shed) = has_shed_lately(connection).await {
            self.has_shed.store(has_shed, Ordering::Relaxed);
        }
    }

    pub(crate) fn limit_reached(&self) -> Option<u32> {
        self.full.locked().filter(|(_, at)| at.elapsed() < REMEMBERED).map(|(limit, _)| limit)
    }

    pub(crate) fn has_shed(&self) -> bool {
        self.has_shed.load(Ordering::Relaxed)
    }
}

/// `fipple_overload.lua` notes the tenth of a second of its last refusal, by the switch's clock.
async fn has_shed_lately(connection: &Connection) -> Option<bool> {
    let noted = connection.api("global_getvar fipple_sheds_at").await.ok()?;
    let Ok(tenths) = noted.trim().parse::<u64>() else { return Some(false) };
    let now: u64 = connection.api("strepoch").await.ok()?.trim().parse().ok()?;
    Some(now.abs_diff(tenths / 10) < REMEMBERED.as_secs())
}
