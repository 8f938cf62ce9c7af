//! Tracks the steps and commands in a channel's own queue.
//!
//! The queue holds 256. The 257th closes the connection that carried it, which would briefly cut
//! off all commands to the switch. A client that sends commands faster than a busy channel can run
//! them gets a refusal instead.

use std::time::Duration;

use fipple_protocol::peer::Refusal;
use tokio::time::Instant;

use super::channel::Channel;
use super::table::Table;

/// Steps and commands that may wait in one channel's own queue. FreeSWITCH holds 256 there and
/// closes the connection that sends one more (`tests/fixtures/freeswitch/README.md`, "Takeover").
/// Entries that are queued when their node dies still run, or are refused, before anything that the
/// next node sends.
pub const COMMANDS_UNSTARTED_MAX: usize = 2;

/// How long an entry may wait in the queue of an idle channel, in milliseconds. A parked channel
/// starts the next one within 20 ms; an older entry was dropped by another client's `uuid_break
/// all`.
pub const UNSTARTED_FORGOTTEN_MS: u64 = 5_000;

impl Table {
    /// Notes that an execution is about to be queued on a channel.
    ///
    /// # Errors
    /// If too many wait there already.
    pub(super) fn enqueue(&mut self, channel: &str, event_uuid: &str) -> Result<(), Refusal> {
        let Some(channel) = self.channels.get_mut(channel) else { return Ok(()) };
        if channel.unstarted.len() >= COMMANDS_UNSTARTED_MAX {
            channel.forget_unstarted();
        }
        if channel.unstarted.len() >= COMMANDS_UNSTARTED_MAX {
            let detail = format!(
                "{COMMANDS_UNSTARTED_MAX} commands already wait for the channel to finish what it \
                 is doing: let it finish, or stop it with `break`"
            );
            return Err(Refusal::Overloaded { detail });
        }
        channel.unstarted.push((event_uuid.to_owned(), Instant::now()));
        Ok(())
    }

    /// Notes that an execution has started, or was not queued after all.
    pub(super) fn dequeue(&mut self, channel: &str, event_uuid: &str) {
        if let Some(channel) = self.channels.get_mut(channel) {
            channel.has_begun(event_uuid);
        }
    }
}

impl Channel {
    /// Notes that an entry of the channel's queue has started.
    pub(super) fn has_begun(&mut self, event_uuid: &str) {
        self.unstarted.retain(|(uuid, _)| uuid != event_uuid);
    }

    /// Whether this execution waits in the channel's queue.
    pub(super) fn is_queued(&self, event_uuid: &str) -> bool {
        self.unstarted.iter().any(|(uuid, _)| uuid == event_uuid)
    }

    pub(super) fn has_queued_command(&self) -> bool {
        self.unstarted.iter().any(|(uuid, _)| uuid.starts_with("command-"))
    }

    /// Forgets entries that an idle channel would have started long ago: its queue was emptied, for
    /// example by `uuid_break all`.
    pub(super) fn forget_unstarted(&mut self) {
        if self.info.parked && self.application_uuid.is_none() {
            let longest = Duration::from_millis(UNSTARTED_FORGOTTEN_MS);
            self.unstarted.retain(|(_, queued_at)| queued_at.elapsed() < longest);
        }
    }
}
