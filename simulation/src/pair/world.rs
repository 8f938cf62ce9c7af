//! The clock: in each tick, faults strike, VRRP runs, people call, and the machines work.

use fipple_determinism::Stream;
use fipple_protocol::pair::Rank;

use super::checks::Checks;
use super::faults::{self, Fault, Kind};
use super::machine::{Machine, Outside};
use super::phones::Call;
use super::pot::Rules;
use super::switch::MEDIA_TIMEOUT_MS;
use super::{PairBug, PairPlan, PairReport, TICK_MS};

/// How long the pair has to recover from the last fault. Then everybody hangs up.
const HEALING_MS: u64 = 20_000;

/// By then the last leg has timed out, and its last reservation is swept.
const DRAINING_MS: u64 = MEDIA_TIMEOUT_MS + 90_000;

/// The chance of a new call in a tick, in millionths: one in two seconds while a fault begins or
/// ends, because that is where the races are, and otherwise one in twenty seconds.
const BUSY_PPM: u32 = 25_000;
const CALM_PPM: u32 = 2_500;
const BUSY_MS: u64 = 10_000;
const SPREE_MS: u64 = 120_000;

/// One top-up in about eight minutes.
const TOP_UP_PPM: u32 = 100;

/// How often nodes visit a machine. Bookings can wait this long.
const NODES_MS: u64 = 500;

/// How often each machine with the address claims it. Real ones pause at times.
const GARP_MS: u64 = 1_000;

pub(super) struct World {
    machines: [Machine; 2],
    outside: Outside,
    faults: Vec<Fault>,
    /// Apart from the other dice, so that a planted bug changes no call.
    callers: Stream,
    attempts: usize,
    /// When the last fault ends.
    fixed_ms: u64,
}

impl World {
    pub(super) fn new(plan: PairPlan) -> mlua::Result<Self> {
        let (faults, mut callers) = (faults::draw(plan.seed), Stream::new(plan.seed, "callers"));
        let mut outside = Outside {
            plan,
            now_ms: 0,
            dice: Stream::new(plan.seed, "delays"),
            rules: Rules::load()?,
            wire: Default::default(),
            has_router: faults::has_router(plan.seed, &faults),
            phones: Default::default(),
            books: Default::default(),
            takeovers: Vec::new(),
            contact_ms: 0,
            trace: Vec::new(),
        };
        // From a balance that the first calls use up to one that lasts.
        outside.books.paid = 200 << callers.in_range(0..=6);
        let machines = [0, 1].map(|index| Machine { index, ..Machine::default() });
        let fixed_ms = faults.iter().map(|fault| fault.until_ms).max().unwrap_or(0);
        Ok(Self { machines, outside, faults, callers, attempts: 0, fixed_ms })
    }

    pub(super) fn play(mut self) -> mlua::Result<PairReport> {
        let (mut checks, healed_ms) = (Checks::new(&self.faults), self.fixed_ms + HEALING_MS);
        while self.outside.now_ms < healed_ms + DRAINING_MS {
            self.outside.now_ms += TICK_MS;
            self.tick()?;
            checks.watch(&self.machines, &mut self.outside);
            checks.somebody_serves(&self.machines, &self.faults, self.outside.now_ms);
            if self.outside.now_ms == healed_ms {
                checks.one_switch(&self.machines);
            }
        }
        Ok(checks.finish(&self.machines, &self.faults, self.outside))
    }

    fn tick(&mut self) -> mlua::Result<()> {
        let now_ms = self.outside.now_ms;
        self.call()?;
        for machine in self.machines.iter_mut().filter(|it| it.is_running) {
            machine.run_switch(&mut self.outside)?;
        }
        self.strike();
        let has_path = !self.is_hit(0, Kind::Split)
            && self.machines.iter().all(|it| it.is_running && it.has_link);
        self.run_vrrp(has_path && !self.is_hit(0, Kind::VrrpBlocked));
        if self
            .outside
            .wire
            .step(now_ms, has_path && self.machines.iter().all(|it| it.keeper.is_running))
        {
            for machine in &mut self.machines {
                (machine.keeper.session, machine.keeper.heard) = Default::default();
            }
        }
        for index in 0..2 {
            let has_keeper = !self.is_hit(index, Kind::KeeperRestart);
            let machine = &mut self.machines[index];
            if machine.is_running && has_keeper {
                machine.run_keeper(&mut self.outside)?;
            }
            if machine.is_running && now_ms.is_multiple_of(NODES_MS) {
                machine.meet_nodes(&mut self.outside)?;
            }
        }
        Ok(())
    }

    fn is_hit(&self, machine: usize, kind: Kind) -> bool {
        let mut active = self.faults.iter().filter(|it| it.is_active(self.outside.now_ms));
        active.any(|fault| fault.kind == kind && fault.hits(machine))
    }

    fn is_cut(&self, machine: usize, has_carrier: bool) -> bool {
        self.is_hit(machine, Kind::Cut { has_carrier })
            || self.is_hit(machine, Kind::BothCut { has_carrier })
    }

    fn strike(&mut self) {
        let (now_ms, outside) = (self.outside.now_ms, &mut self.outside);
        for fault in self.faults.iter_mut().filter(|it| it.from_ms == now_ms) {
            let serving = usize::from(self.machines[1].switch.term > self.machines[0].switch.term);
            let machine = &mut self.machines[serving ^ usize::from(fault.hits_standby)];
            fault.machine = Some(machine.index);
            let until_s = fault.until_ms as f64 / 1_000.0;
            outside.note(machine.index, format_args!("FAULT {:?} until {until_s}", fault.kind));
            match fault.kind {
                Kind::Plug => machine.lose_power(outside),
                Kind::Crash => machine.kill_switch(outside),
                Kind::Hang => machine.switch.hangs_since_ms = Some(now_ms),
                Kind::Move => machine.keeper.wants_move = machine.keeper.pair.is_serving(),
                Kind::KeeperRestart => machine.stop_keeper(outside),
                _ => {}
            }
        }
        for index in 0..2 {
            self.machines[index].is_running =
                !self.is_hit(index, Kind::Plug) && !self.is_hit(index, Kind::Freeze);
            self.machines[index].has_link = !self.is_cut(index, true) && !self.is_cut(index, false);
        }
    }

    fn run_vrrp(&mut self, has_path: bool) {
        let (now_ms, before) =
            (self.outside.now_ms, self.machines.each_ref().map(|it| it.vrrp.is_master()));
        for (from, to) in [(0, 1), (1, 0)] {
            let has_carrier = !self.is_cut(from, false);
            let sender = &mut self.machines[from];
            let rank = if has_carrier { sender.vrrp_rank() } else { Rank::Unfit };
            if sender.is_running
                && let Some(advert) = sender.vrrp.step(now_ms, rank)
                && has_path
            {
                let receiver = &mut self.machines[to];
                receiver.vrrp.hear(now_ms, advert, receiver.vrrp_rank(), to == 0);
            }
        }
        let mut announces = now_ms.is_multiple_of(GARP_MS);
        for (machine, was_master) in self.machines.iter_mut().zip(before) {
            let is_master = machine.vrrp.is_master();
            if is_master != was_master {
                self.outside.note(machine.index, format_args!("holds the address: {is_master}"));
                announces |= is_master;
                // keepalived's hook, which works without the keeper.
                if !is_master && machine.switch.term.is_some() && !self.outside.has(PairBug::NoKill)
                {
                    machine.kill_switch(&mut self.outside);
                }
            }
        }
        if announces {
            let holds = |it: &Machine| it.is_running && it.has_link && it.vrrp.is_master();
            self.outside.phones.announce(self.machines.each_ref().map(holds));
        }
    }

    fn call(&mut self) -> mlua::Result<()> {
        let (now_ms, dice) = (self.outside.now_ms, &mut self.callers);
        if now_ms < self.fixed_ms && dice.happens(TOP_UP_PPM) {
            self.outside.books.paid += dice.in_range(100..=500);
        }
        let mut edges = self.faults.iter().flat_map(|fault| [fault.from_ms, fault.until_ms]);
        // Both sides of a split try to spend the balance.
        let is_spree = |fault: &Fault| {
            fault.kind == Kind::Split && (fault.from_ms..fault.from_ms + SPREE_MS).contains(&now_ms)
        };
        let is_busy = edges.any(|edge_ms| edge_ms.abs_diff(now_ms) < BUSY_MS)
            || self.faults.iter().any(is_spree);
        if now_ms > self.fixed_ms + BUSY_MS
            || !dice.happens(if is_busy { BUSY_PPM } else { CALM_PPM })
        {
            return Ok(());
        }
        let answered_ms = now_ms + dice.in_range(0..=3_000);
        let longest_ms =
            *dice.choose(&[5_000, 5_000, 20_000, 20_000, 100_000, 400_000]).unwrap_or(&0);
        let hangs_up_ms =
            (answered_ms + dice.in_range(100..=longest_ms)).min(self.fixed_ms + HEALING_MS);
        self.attempts += 1;
        let (phone, is_prepaid) = (self.attempts, dice.happens(600_000));
        let call = Call { phone, is_prepaid, answered_ms, hangs_up_ms, ..Call::default() };
        let machine = &mut self.machines[self.outside.phones.view(call.phone)];
        if machine.answers() {
            machine.ring(&self.outside, format!("leg-{}", self.attempts), call)
        } else {
            Ok(())
        }
    }
}
