//! What breaks, and when.

use fipple_determinism::Stream;
use fipple_protocol::pair::HOLD_MS;

use super::TICK_MS;

/// By then the pair has started and carries calls.
const FIRST_FAULT_MS: u64 = 40_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plug,
    Crash,
    Hang,
    Move,
    Freeze,
    KeeperRestart,
    /// The machine notices only if it loses the carrier.
    Cut {
        has_carrier: bool,
    },
    BothCut {
        has_carrier: bool,
    },
    /// Both see everybody but each other.
    Split,
    VrrpBlocked,
}

const KINDS: [Kind; 14] = [
    Kind::Plug,
    Kind::Crash,
    Kind::Hang,
    Kind::Move,
    Kind::Freeze,
    Kind::KeeperRestart,
    Kind::Cut { has_carrier: true },
    Kind::Cut { has_carrier: false },
    Kind::BothCut { has_carrier: true },
    Kind::BothCut { has_carrier: false },
    Kind::VrrpBlocked,
    // Twice, because these two leave two switches running.
    Kind::Cut { has_carrier: true },
    Kind::Split,
    Kind::Split,
];

#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    pub(super) kind: Kind,
    pub(super) from_ms: u64,
    pub(super) until_ms: u64,
    pub(super) hits_standby: bool,
    /// Known once it has begun.
    pub(super) machine: Option<usize>,
}

impl Fault {
    pub(super) fn is_active(&self, now_ms: u64) -> bool {
        (self.from_ms..self.until_ms).contains(&now_ms)
    }

    pub(super) fn hits(&self, machine: usize) -> bool {
        matches!(self.kind, Kind::BothCut { .. } | Kind::Split | Kind::VrrpBlocked)
            || self.machine == Some(machine)
    }
}

/// An even seed has one fault. An odd one has several, which often overlap.
pub(super) fn draw(seed: u64) -> Vec<Fault> {
    let mut dice = Stream::new(seed, "faults");
    let count = if seed.is_multiple_of(2) { 1 } else { dice.in_range(2..=6) };
    let mut from_ms = FIRST_FAULT_MS + span_ms(&mut dice, 30_000);
    let fault = |_| {
        let kind = *dice.choose(&KINDS).unwrap_or(&Kind::Plug);
        let lasts_ms = match (kind, dice.in_range(0..=7)) {
            (Kind::Crash | Kind::Hang | Kind::Move, _) => TICK_MS,
            (_, 0 | 1) => span_ms(&mut dice, 3_000),
            (_, 2..=4) => span_ms(&mut dice, 30_000),
            (_, 5 | 6) => span_ms(&mut dice, 300_000),
            _ => HOLD_MS + span_ms(&mut dice, 200_000),
        };
        let hits_standby = dice.happens(350_000);
        let fault =
            Fault { kind, from_ms, until_ms: from_ms + lasts_ms, hits_standby, machine: None };
        from_ms += match dice.in_range(0..=3) {
            0 => span_ms(&mut dice, 3_000),
            1 => span_ms(&mut dice, lasts_ms),
            2 => lasts_ms + span_ms(&mut dice, 3_000),
            _ => lasts_ms + span_ms(&mut dice, 30_000),
        };
        fault
    };
    (0..count).map(fault).collect()
}

/// In some seeds the router is off from the start. Calls must survive a single fault, which without
/// a router they can only if the machines stay in contact.
pub(super) fn has_router(seed: u64, faults: &[Fault]) -> bool {
    let keeps_contact = |fault: &Fault| {
        matches!(fault.kind, Kind::Crash | Kind::Hang | Kind::Move | Kind::VrrpBlocked)
    };
    let may_lack_it = faults.len() > 1 || faults.iter().all(keeps_contact);
    !(may_lack_it && Stream::new(seed, "router").happens(250_000))
}

fn span_ms(dice: &mut Stream, most_ms: u64) -> u64 {
    dice.in_range(1..=most_ms / TICK_MS) * TICK_MS
}
