//! One call through the trunks, and what the rules require of it.

use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Heard;
use fipple_emulator::ledger::CallRecord;
use fipple_emulator::pstn::{Carrier, Invite, address_of};
use fipple_emulator::{Time, Uuid};

use super::account::{ALLOWED_HEADER, APPROVED_SERVER, BUSY, EMERGENCY, PRIVATE_HEADER, TRUNKS};
use super::outages::describe;
use crate::engine::{Place, World};
use crate::flows::has_fallen_back;

/// How long a call may take to connect. Two carriers that stall hold an emergency call for 32 s,
/// and a pinned trunk looks for another address for up to 15 s.
const DEADLINE: Duration = Duration::from_secs(60);

/// How long a switch may take to accept a phone's INVITE, if its nodes do not answer.
const INVITE_DEADLINE: Duration = Duration::from_secs(10);

pub(super) struct Call {
    pub(super) switch: usize,
    /// What the caller has dialed.
    dialed: String,
    /// The number that a carrier has to ring.
    pub(super) number: String,
    pub(super) began: Time,
    /// The Core-UUID of each switch at that time; `None` if it was down.
    runs: Vec<Option<String>>,
    /// Whether the switch had the phone's credentials, and the gateway that never fails.
    pub(super) was_prepared: bool,
    /// Whether it came from a carrier, with headers.
    has_headers: bool,
    caller: Option<Uuid>,
    /// Each with its switch.
    invites: Vec<(usize, Invite)>,
}

/// How a call has failed.
pub(super) enum Failure {
    /// The switch has not accepted the phone's INVITE.
    Refused,
    /// Its switch has died, or the one through whose trunk it went.
    Crashed,
    FellBack,
    /// Anything else, in words.
    Other(String),
}

impl Call {
    pub(super) fn new(world: &World, switch: usize, dialed: &str, number: &str) -> Self {
        Self {
            switch,
            dialed: dialed.to_owned(),
            number: number.to_owned(),
            began: world.now(),
            runs: (0..world.switch_count()).map(|it| run_of(world, it).map(Into::into)).collect(),
            was_prepared: false,
            has_headers: false,
            caller: None,
            invites: Vec::new(),
        }
    }

    pub(super) fn with_headers(self) -> Self {
        Self { has_headers: true, ..self }
    }

    pub(super) fn is_emergency(&self) -> bool {
        self.number == EMERGENCY
    }

    /// Takes an INVITE that a switch has sent for this call. Fails if it must not have.
    pub(super) fn note(&mut self, switch: usize, invite: Invite) -> Result<(), String> {
        let has = |header| invite.headers.iter().any(|(name, _)| name == header);
        let is_approved = invite.server == address_of(APPROVED_SERVER);
        let is_allowed = match TRUNKS.iter().find(|trunk| trunk.gateway() == invite.gateway) {
            Some(trunk) if *trunk == TRUNKS[0] && is_approved => true,
            Some(trunk) => invite.server == address_of(&trunk.server()),
            // The switch's own gateway for emergency calls.
            None => self.is_emergency(),
        };
        let problem = if !is_allowed {
            format!("is sent to {}, which is no server of {}", invite.server, invite.gateway)
        } else if has(PRIVATE_HEADER) {
            format!("takes the header {PRIVATE_HEADER} to {}", invite.gateway)
        } else if self.has_headers && !has(ALLOWED_HEADER) {
            format!("reaches {} without the header {ALLOWED_HEADER}", invite.gateway)
        } else if self.number.starts_with(BUSY) && self.rung().next().is_some() {
            format!("tries {} although the number is busy", invite.gateway)
        } else {
            self.invites.push((switch, invite));
            return Ok(());
        };
        Err(format!("{self} {problem}"))
    }

    /// The INVITEs that a carrier has passed on to the called party.
    fn rung(&self) -> impl Iterator<Item = &(usize, Invite)> {
        self.invites.iter().filter(|(_, invite)| invite.carrier == Carrier::Up)
    }

    /// Whether the first carrier that it tried has failed it.
    pub(super) fn has_failed_over(&self) -> bool {
        self.invites.first().is_some_and(|(_, invite)| invite.carrier != Carrier::Up)
    }

    /// The outcome, once there is one.
    pub(super) fn outcome(&mut self, world: &World) -> Option<Result<(), Failure>> {
        let has_crashed =
            |at: usize| self.runs[at].as_deref().is_some_and(|run| run_of(world, at) != Some(run));
        let is_same_run = self.runs[self.switch].is_some() && !has_crashed(self.switch);
        let Some(switch) = world.switch(self.switch).filter(|_| is_same_run) else {
            return Some(Err(Failure::Crashed));
        };
        let ledger = switch.ledger();
        if self.caller.is_none() {
            let started = world.switch_started(self.switch).unwrap_or_default();
            let since = Time(self.began.micros_since(started));
            let is_caller = |leg: &&CallRecord| {
                !leg.outbound && leg.destination == self.dialed && leg.created >= since
            };
            self.caller = ledger.calls().find(is_caller).map(|leg| leg.uuid.clone());
        }
        let Some(caller) = self.caller.as_ref().and_then(|uuid| ledger.call(uuid)) else {
            return (world.now() > self.began + INVITE_DEADLINE).then_some(Err(Failure::Refused));
        };
        let is_answered = |(at, invite): &(usize, Invite)| {
            let leg = world.switch(*at).and_then(|switch| switch.ledger().call(&invite.leg));
            leg.is_some_and(|leg| leg.answered.is_some())
        };
        let is_talking =
            caller.answered.is_some() && matches!(switch.hears(&caller.uuid), Heard::Leg(_));
        let is_busy = self.number.starts_with(BUSY) && self.rung().next().is_some();
        if is_talking && self.rung().any(is_answered) || is_busy && caller.cause == "USER_BUSY" {
            Some(Ok(()))
        } else if has_fallen_back(caller) {
            Some(Err(Failure::FellBack))
        } else if caller.hung_up_by.is_none() && world.now() <= self.began + DEADLINE {
            None
        } else if is_relayed(caller) && (0..world.switch_count()).any(has_crashed) {
            Some(Err(Failure::Crashed))
        } else if caller.hung_up_by.is_some() {
            Some(Err(Failure::Other(format!("ended with {}", caller.cause))))
        } else {
            Some(Err(Failure::Other("is not connected".into())))
        }
    }

    pub(super) fn hang_up(&self, world: &mut World) {
        if let Some(caller) = &self.caller {
            // It may have ended.
            world.act(self.switch, |switch, now| {
                switch.far_end_does(now, caller, Act::HangsUp).ok()
            });
        }
    }

    /// The carriers that it has tried, in words.
    pub(super) fn attempts(&self) -> String {
        let attempt = |(_, invite): &(usize, Invite)| {
            format!("{} (which {})", invite.gateway, describe(&invite.carrier))
        };
        let all: Vec<_> = self.invites.iter().map(attempt).collect();
        if all.is_empty() { "no trunk".into() } else { all.join(", then ") }
    }
}

fn run_of(world: &World, switch: usize) -> Option<&str> {
    Some(world.switch(switch)?.core_uuid())
}

/// Whether a caller was last sent to another switch's trunk.
fn is_relayed(caller: &CallRecord) -> bool {
    let mut bridges = caller.executions.iter().filter(|it| it.application == "bridge");
    bridges.next_back().is_some_and(|bridge| bridge.argument.contains("sofia/fipple_ties/"))
}

impl std::fmt::Display for Call {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let caller = self.caller.as_ref().map(|uuid| format!(" {uuid}")).unwrap_or_default();
        write!(f, "call{caller} to {} on {}", self.number, Place::Switch(self.switch))
    }
}
