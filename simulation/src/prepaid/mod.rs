//! A customer with prepaid credit. `shop` has his account and calls, `bank` his payments. `audit`
//! checks the rules by what the switches really did and by their `pots`. `losses` says how much
//! money a fault may cost.

mod audit;
mod bank;
mod losses;
mod pots;
mod shop;

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;

use crate::engine::{RestAnswer, World};
use crate::groups::Groups;
use crate::scenario::Scenario;
use audit::{Audit, Broken};
use bank::Bank;

pub(crate) use audit::RULES;
pub(crate) use bank::millionths;
pub(crate) use shop::habits;

/// How often he acts, and how often the rules are checked.
const TICK: Duration = Duration::from_millis(100);

/// When his account is created, and when he begins to call.
const SET_UP: Time = Time(3_000_000);
const START: Time = Time(8_000_000);

/// One call comes before all faults, so that no run passes without any.
const FIRST_CALL: Time = Time(10_000_000);

/// The customer of one run.
pub(crate) struct Customer {
    draw: Stream,
    calls_per_100_s: u64,
    /// How many calls he has made.
    pub(crate) calls: u64,
    /// He begins no call after this, and ends those that run soon after.
    last_call: Time,
    next_tick: Time,
    bank: Bank,
    audit: Audit,
}

impl Customer {
    /// None if the scenario has no such customer.
    pub(crate) fn of(scenario: &Scenario, seed: u64, full_members: &[usize]) -> Option<Self> {
        (!scenario.prepaid.is_off()).then(|| Self {
            draw: Stream::new(seed, "prepaid calls"),
            calls_per_100_s: scenario.prepaid.calls_per_100_s,
            calls: 0,
            last_call: Time(scenario.disturbed_s * 1_000_000),
            next_tick: SET_UP,
            bank: Bank::new(scenario, seed, full_members),
            audit: Audit::new(scenario),
        })
    }

    /// Does what is due, and checks the rules.
    pub(crate) fn act(&mut self, world: &mut World) -> Result<(), Broken> {
        let now = world.now();
        if now < self.next_tick {
            return Ok(());
        }
        self.next_tick = now + TICK;
        self.bank.act(world);
        let is_due = self.calls_per_100_s > 0 && (FIRST_CALL..FIRST_CALL + TICK).contains(&now)
            || (START..self.last_call).contains(&now)
                && happens(&mut self.draw, self.calls_per_100_s);
        if is_due {
            self.calls += 1;
            shop::call(world, &mut self.draw, self.last_call);
        }
        shop::end_calls(world, self.last_call);
        self.audit.look(world, &self.bank)
    }

    /// Notes what the switches have written, before a fault can take it away.
    pub(crate) fn follow_disks(&mut self, world: &mut World) {
        self.audit.follow_disks(world);
    }

    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        self.bank.answered(answer);
    }

    /// Checks the rules for the end of a run.
    pub(crate) fn at_rest(&mut self, world: &mut World, groups: &Groups) -> Result<(), Broken> {
        self.audit.at_rest(world, groups, &self.bank)
    }
}

/// Whether something happens in this tick that happens so often in 100 seconds.
fn happens(draw: &mut Stream, per_100_s: u64) -> bool {
    draw.happens(per_100_s as u32 * 1_000)
}
