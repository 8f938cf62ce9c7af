//! The connection between the keepers, and what they say on it.

use std::collections::{BTreeMap, VecDeque};

use fipple_determinism::Stream;
use fipple_protocol::pair::{Claim, Taken};

use super::pot::Pot;
use super::switch::Leg;

/// A connection survives a shorter outage, and then delivers late.
const TIMEOUT_MS: u64 = 3_000;

/// A busy keeper reads this much later.
const DELAY_MAX_MS: u64 = 150;

/// What a switch needs to continue another's calls, apart from the pot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Calls {
    pub(super) legs: BTreeMap<String, Leg>,
    /// The keys of `fipple_ended`: the seconds of legs whose bookings wait.
    pub(super) ended: BTreeMap<String, u64>,
}

/// The whole copy. A real batch has only the changes.
#[derive(Clone, Debug)]
pub(super) struct Batch {
    pub(super) claim: Claim,
    /// With the time at which a switch last had them.
    pub(super) calls: Option<(Calls, u64)>,
    pub(super) pot: Pot,
    /// The follower's pots that `pot` includes.
    pub(super) wound_up: Vec<Pot>,
    pub(super) sent_ms: u64,
}

#[derive(Debug)]
pub(super) enum Message {
    Claim(Claim),
    Taken(Claim, Taken),
    Told(u64),
    Batch(Batch),
    /// With the pots that the follower has set aside.
    Applied(Vec<Pot>),
    Refused,
}

/// Ordered and reliable while it lasts, like TCP.
#[derive(Debug, Default)]
pub(super) struct Wire {
    /// None without a connection.
    worked_ms: Option<u64>,
    has_path: bool,
    /// By receiver, with the time of arrival.
    queues: [VecDeque<(u64, Message)>; 2],
}

impl Wire {
    /// Returns whether a new connection begins.
    pub(super) fn step(&mut self, now_ms: u64, has_path: bool) -> bool {
        if self.worked_ms.is_some_and(|worked_ms| now_ms > worked_ms + TIMEOUT_MS) {
            *self = Self::default();
        }
        self.has_path = has_path;
        has_path && self.worked_ms.replace(now_ms).is_none()
    }

    /// Whether messages get through at this moment.
    pub(super) fn has_path(&self) -> bool {
        self.has_path
    }

    pub(super) fn is_connected(&self) -> bool {
        self.worked_ms.is_some()
    }

    pub(super) fn send(&mut self, to: usize, now_ms: u64, message: Message, dice: &mut Stream) {
        if self.is_connected() {
            self.queues[to].push_back((now_ms + dice.in_range(0..=DELAY_MAX_MS), message));
        }
    }

    pub(super) fn receive(&mut self, at: usize, now_ms: u64) -> Option<Message> {
        let is_due = self.has_path && self.queues[at].front()?.0 <= now_ms;
        is_due.then(|| self.queues[at].pop_front())?.map(|(_, message)| message)
    }
}
