//! The rules of prepaid credit.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use fipple::Node;
use fipple_emulator::ledger::CallRecord;
use fipple_emulator::{Switch, Time};
use serde_json::Value;

use super::TICK;
use super::bank::{Bank, millionths};
use super::losses::{self, Loss, STEP, is_out_of_reach};
use super::pots::{FILE, Pot};
use super::shop::{DATABASE, Price};
use crate::cases;
use crate::clock::EPOCH;
use crate::engine::{Place, World};
use crate::groups::{CUT_OFF, Groups};
use crate::scenario::{Fault, Scenario, TimedFault};

/// The name of a rule that was broken, and what was seen.
pub(super) type Broken = (&'static str, String);

const OVERSPENT: &str = "credit is not overspent";
const REFUSED: &str = "calls get the credit within reach";
const LOST: &str = "no credit is lost";
const PRICES: &str = "records have the booked prices";
const OUTLIVED: &str = "no leg outlives its credit";
pub(crate) const RULES: [&str; 5] = [OVERSPENT, REFUSED, LOST, PRICES, OUTLIVED];

const DISK_LOST: &str = "switch lost its disk";

/// What a switch dials instead of a carrier if the money has not come.
const REFUSAL: &str = "error/FACILITY_NOT_SUBSCRIBED";

/// For how long a new call looks for money, and a running one.
const NEW_CALL_LOOKS: Duration = Duration::from_secs(3);
const RUNNING_CALL_LOOKS: Duration = Duration::from_secs(15);

/// How long a switch may take to find a leg without a timer, or a hold without a leg.
const SWEEP_S: u64 = 12;

/// A leg to the carrier that was answered, as the carrier sees it.
struct Leg {
    switch: usize,
    price: &'static Price,
    /// Each second that has begun.
    seconds: u64,
    /// The most that its pot has ever reserved for it.
    paid_seconds: u64,
    /// How much of that it has given back for new calls while it was running.
    released_seconds: u64,
    /// When it was first and last seen alive.
    began: Time,
    seen: Time,
    /// When it came back after a crash, if it did.
    recovered: Option<Time>,
    /// Its seconds at the crash, if its pot had settled it when it came back.
    settled_seconds: Option<u64>,
    is_down: bool,
    /// Whether its pot has ever known that it was answered.
    is_noted: bool,
}

impl Leg {
    fn new(switch: usize, price: &'static Price, seen: Time) -> Self {
        Self {
            switch,
            price,
            seconds: 0,
            paid_seconds: 0,
            released_seconds: 0,
            began: seen,
            seen,
            recovered: None,
            settled_seconds: None,
            is_down: false,
            is_noted: false,
        }
    }

    /// Whether its switch has crashed before the script could note the answer.
    fn is_unnoted(&self) -> bool {
        self.is_down && !self.is_noted
    }
}

/// What one switch's file was, and since when.
#[derive(Default)]
struct Disk {
    versions: VecDeque<(Time, Option<String>)>,
    pot: Pot,
    /// What the file is when the switch runs again.
    after_power_cut: Option<Option<String>>,
}

/// Everything that was seen in one run.
pub(super) struct Audit {
    faults: Vec<TimedFault>,
    losses: Vec<Loss>,
    /// What the losses may cost the operator.
    allowance: u64,
    disks: Vec<Disk>,
    legs: BTreeMap<String, Leg>,
    /// The free money of each switch that is running, lately.
    free: VecDeque<(Time, Vec<(usize, u64)>)>,
    /// Calls that ended for lack of money, and were judged.
    judged: Vec<String>,
}

fn check(holds: bool, rule: &'static str, what: impl FnOnce() -> String) -> Result<(), Broken> {
    check_unless(None, holds, rule, what)
}

/// The same for a case that may have an excuse.
fn check_unless(
    excuse: Option<&'static str>,
    holds: bool,
    rule: &'static str,
    what: impl FnOnce() -> String,
) -> Result<(), Broken> {
    cases::count(rule, excuse.filter(|_| !holds));
    if holds || excuse.is_some() { Ok(()) } else { Err((rule, what())) }
}

impl Audit {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            faults: scenario.faults.clone(),
            losses: losses::all(scenario),
            allowance: 0,
            disks: (0..scenario.switches).map(|_| Disk::default()).collect(),
            legs: BTreeMap::new(),
            free: VecDeque::new(),
            judged: Vec::new(),
        }
    }

    /// Notes each change of a pot, and sets files back after a power cut.
    pub(super) fn follow_disks(&mut self, world: &mut World) {
        let now = world.now();
        for (number, disk) in self.disks.iter_mut().enumerate() {
            let losses = || self.losses.iter().filter(move |loss| loss.switch == number);
            let Some(switch) = world.switch(number) else {
                let cut =
                    losses().filter(|loss| loss.window.end <= now).max_by_key(|it| it.window.end);
                if let Some(Loss { lost_ms: Some(lost_ms), window, .. }) = cut
                    && now < window.end + Duration::from_millis(200)
                {
                    let back = Time(window.end.0.saturating_sub(lost_ms * 1_000));
                    let older = disk.versions.iter().rfind(|(since, _)| *since <= back);
                    disk.after_power_cut = Some(older.and_then(|(_, text)| text.clone()));
                }
                continue;
            };
            let text = switch.stored_file(FILE);
            if disk.versions.back().is_some_and(|(_, last)| last.as_deref() == text) {
                continue;
            }
            let pot = Pot::read(text.unwrap_or_default());
            let at_risk = losses().filter(|loss| loss.covers(&(now..=now)));
            self.allowance += at_risk.map(|loss| loss.risk(&disk.pot, &pot)).max().unwrap_or(0);
            disk.versions.push_back((now, text.map(str::to_owned)));
            let calls = switch.ledger();
            for (uuid, hold) in pot.holds.iter().filter(|(_, hold)| hold.answered > 0) {
                let call = calls.call(uuid).filter(|call| call.answered.is_some());
                if let Some(price) = call.and_then(|call| Price::of(&call.destination)) {
                    let leg = self.legs.entry(uuid.clone()).or_insert(Leg::new(number, price, now));
                    (leg.paid_seconds, leg.is_noted) = (leg.paid_seconds.max(hold.seconds), true);
                    if call.is_some_and(|call| call.ended.is_none()) {
                        leg.released_seconds = leg.paid_seconds - hold.seconds;
                    }
                }
            }
            disk.pot = pot;
        }
        for (number, disk) in self.disks.iter_mut().enumerate() {
            if let Some(text) = disk.after_power_cut.take() {
                world.set_file_of_crashed_switch(number, FILE, text);
            }
        }
    }

    /// Checks the rules that hold at every moment.
    pub(super) fn look(&mut self, world: &World, bank: &Bank) -> Result<(), Broken> {
        let now = world.now();
        let running = (0..self.disks.len()).filter_map(|at| Some((at, world.switch(at)?)));
        let running: Vec<_> = running.collect();
        let free = running.iter().map(|(at, _)| (*at, self.disks[*at].pot.free()));
        self.free.push_back((now, free.collect()));
        self.free.retain(|(at, _)| *at + 2 * RUNNING_CALL_LOOKS > now);
        for leg in self.legs.values_mut().filter(|leg| now < leg.seen + 2 * TICK) {
            leg.is_down |= world.switch(leg.switch).is_none();
        }
        for (number, switch) in running {
            for call in switch.ledger().calls() {
                let Some(price) = Price::of(&call.destination) else { continue };
                if call.outbound {
                    self.follow_leg((number, switch), call, price, now)?;
                }
                self.judge_refusal((number, switch), call, price, now)?;
            }
        }
        let (cost, debited) = (self.cost(), bank.debited());
        let excuse = (cost + debited <= bank.paid + self.allowance).then_some(DISK_LOST);
        check_unless(excuse, cost + debited <= bank.paid, OVERSPENT, || {
            format!(
                "call charges of {cost} and debits of {debited} exceed payments of {} plus an \
                 allowance of {} for disk failures",
                bank.paid, self.allowance
            )
        })
    }

    /// What the carrier charges. Time that a switch was down for too long is the operator's loss.
    fn cost(&self) -> u64 {
        let seconds = |leg: &Leg| match leg.is_down || leg.recovered.is_some() {
            true if leg.is_unnoted() => 0,
            true => {
                let paid_seconds = leg.paid_seconds - leg.released_seconds;
                leg.settled_seconds.unwrap_or(leg.seconds).min(paid_seconds)
            }
            false => leg.seconds,
        };
        self.legs.values().map(|leg| leg.price.of_seconds(seconds(leg))).sum()
    }

    fn follow_leg(
        &mut self,
        (number, switch): (usize, &Switch),
        call: &CallRecord,
        price: &'static Price,
        now: Time,
    ) -> Result<(), Broken> {
        let Some(answered) = call.answered else { return Ok(()) };
        let leg = self.legs.entry(call.uuid.to_string()).or_insert(Leg::new(number, price, now));
        let hold = self.disks[number].pot.holds.get(&*call.uuid);
        if let Some(hold) = hold {
            leg.paid_seconds = leg.paid_seconds.max(hold.seconds);
        }
        if leg.is_down && call.ended.is_none() && hold.is_none() {
            leg.settled_seconds.get_or_insert(leg.seconds);
        }
        let until = call.ended.unwrap_or(switch.now());
        leg.seconds = (until.micros_since(answered) / 1_000).div_ceil(1_000);
        if call.ended.is_some() {
            leg.is_down |= call.cause == "CRASH";
            return Ok(());
        }
        leg.seen = now;
        if std::mem::take(&mut leg.is_down) {
            leg.recovered = Some(now);
        }
        // A leg that comes back after its paid time has no timer until the switch finds it. That
        // time ends early if a power cut loses the renewal, and the pot then settles the hold.
        let back_s = leg.recovered.map(|since| now.micros_since(since) / 1_000_000);
        let was_over = |back_s| hold.is_none() || leg.seconds + 3 >= leg.paid_seconds + back_s;
        let is_excused = back_s.is_some_and(|it| it < SWEEP_S && was_over(it));
        let excuse = is_excused.then_some("recovered");
        check_unless(excuse, leg.seconds <= leg.paid_seconds, OUTLIVED, || {
            let (uuid, place) = (&call.uuid, Place::Switch(number));
            format!("leg {uuid} on {place} is in second {} of {}", leg.seconds, leg.paid_seconds)
        })
    }

    /// Checks a call that was refused or ended for lack of money.
    fn judge_refusal(
        &mut self,
        (number, switch): (usize, &Switch),
        call: &CallRecord,
        price: &Price,
        now: Time,
    ) -> Result<(), Broken> {
        let told = call.executions.iter().find(|run| run.argument == REFUSAL);
        let (at, looks, need) = match (told, self.legs.get(&*call.uuid)) {
            (Some(told), _) => (told.started, NEW_CALL_LOOKS, price.of_seconds(3)),
            (None, Some(leg)) if call.cause == "ALLOTTED_TIMEOUT" => {
                let paid = leg.paid_seconds;
                let need = price.of_seconds(paid + 1) - price.of_seconds(paid);
                (call.ended.unwrap_or(switch.now()), RUNNING_CALL_LOOKS, need)
            }
            _ => return Ok(()),
        };
        if self.judged.iter().any(|uuid| *uuid == *call.uuid) {
            return Ok(());
        }
        self.judged.push(call.uuid.to_string());
        let ago = switch.now().micros_since(at);
        let window = Time(now.0.saturating_sub(ago + looks.as_micros() as u64))..Time(now.0 - ago);
        let reaches = |pot| !is_out_of_reach(&self.faults, &window, pot, number);
        let in_reach = self.least_free(&window, reaches);
        let excuse = (in_reach < need).then_some("money out of reach");
        check_unless(excuse, self.least_free(&window, |_| true) < need, REFUSED, || {
            let (uuid, place) = (&call.uuid, Place::Switch(number));
            format!("call {uuid} on {place} needs {need}, and {in_reach} was within reach")
        })
    }

    /// The least that some switches had free together, at any moment of this time.
    fn least_free(&self, time: &Range<Time>, counts: impl Fn(usize) -> bool) -> u64 {
        let sum = |pots: &[(usize, u64)]| {
            pots.iter().filter(|(switch, _)| counts(*switch)).map(|(_, free)| free).sum()
        };
        let moments = self.free.iter().filter(|(at, _)| time.contains(at));
        moments.map(|(_, pots)| sum(pots)).min().unwrap_or(0)
    }

    /// Checks the rules for the end of a run.
    pub(super) fn at_rest(
        &self,
        world: &mut World,
        groups: &Groups,
        bank: &Bank,
    ) -> Result<(), Broken> {
        let now_s = EPOCH.as_secs() + world.now().0 / 1_000_000;
        let living = self.disks.iter().enumerate().filter(|(at, _)| world.switch(*at).is_some());
        let (switches, living): (Vec<_>, Vec<_>) = living.map(|(at, disk)| (at, &disk.pot)).unzip();
        for (switch, pot) in switches.iter().zip(&living) {
            // A switch that has restarted settles its holds when nodes have confirmed its balance.
            let excuse = (!groups.can_store(Place::Switch(*switch))).then_some(CUT_OFF);
            for (leg, hold) in &pot.holds {
                let may_return = now_s < hold.answered + hold.seconds + SWEEP_S;
                let what = || format!("leg {leg} is gone, and still holds money");
                check_unless(excuse, may_return, LOST, what)?;
            }
        }
        // The books balance only where money can reach every switch, and be written off.
        let mut staffed = groups.all.iter().filter(|group| !group.full_members.is_empty());
        let only = staffed.next().filter(|_| staffed.next().is_none());
        let Some(group) = only.filter(|group| {
            let mut switches = 0..self.disks.len();
            group.reaches_clients
                && switches.all(|it| group.switches.contains(&it) || self.was_destroyed(it))
        }) else {
            cases::excused(LOST, CUT_OFF);
            self.legs.values().for_each(|_| cases::excused(PRICES, CUT_OFF));
            return Ok(());
        };
        if let Some(path) = bank.unconfirmed() {
            return Err((LOST, format!("no node has confirmed the request to {path}")));
        }
        let list = async |node: &Node| node.documents().list(DATABASE, None, usize::MAX).await.ok();
        let documents = world.ask(group.full_members[0], list).flatten().unwrap_or_default();
        let fields = documents.iter().map(|document| document.fields());
        let lost = fields.filter(|fields| fields["pvt_type"] == "write_off");
        let lost: Vec<_> = lost.filter_map(|it| Some(Pot::read(it["pot"].as_str()?))).collect();
        let sum = |of: fn(&Pot) -> u64| living.iter().map(|pot| of(pot)).sum::<u64>();
        let came = sum(|pot| pot.paid + pot.taken) + lost.iter().map(Pot::used).sum::<u64>();
        let (has, paid) = (came as i64 - sum(|pot| pot.given) as i64, bank.paid);
        let is_excused = has > paid as i64 && has <= (paid + self.allowance) as i64;
        check_unless(is_excused.then_some(DISK_LOST), has == paid as i64, LOST, || {
            format!("the pots have {has} of {paid}")
        })?;
        let all = || living.iter().copied().chain(&lost);
        let (withdrawn, debited) = (all().map(|pot| pot.withdrawn).sum::<u64>(), bank.debited());
        let is_excused = withdrawn < debited && self.losses.iter().any(|loss| !loss.is_alone);
        check_unless(is_excused.then_some(DISK_LOST), withdrawn == debited, LOST, || {
            format!("the pots know of {withdrawn} in debits, and {debited} were paid out")
        })?;
        // A leg that dies with its switch pays what it has held.
        let most = |leg: &Leg| match self.is_near_fault(leg) {
            true => leg.price.of_seconds(leg.paid_seconds),
            false => leg.price.of_seconds(leg.seconds),
        };
        let (least, most) =
            (self.cost().saturating_sub(self.allowance), self.legs.values().map(most).sum());
        let spent: u64 = all().map(|pot| pot.spent + pot.held).sum();
        self.compare_records(bank)?;
        check((least..=most).contains(&spent), LOST, || {
            format!("the pots have booked {spent} for calls that cost {least} to {most}")
        })
    }

    fn was_destroyed(&self, switch: usize) -> bool {
        let destroyed = Fault::Destroy { place: Place::Switch(switch) };
        self.faults.iter().any(|timed| timed.fault == destroyed)
    }

    /// Whether a leg died with its switch, or its answer or its end may have been lost with it.
    fn is_near_fault(&self, leg: &Leg) -> bool {
        let (last, end) = (leg.seen, leg.seen + Duration::from_millis(300));
        let is_lost = |loss: &Loss| {
            let moments = [leg.began..=leg.began, last..=end];
            loss.switch == leg.switch && moments.iter().any(|time| loss.covers(time))
        };
        let has_crashed = |timed: &TimedFault| {
            timed.fault.places() == [Place::Switch(leg.switch)]
                && (last..end).contains(&(Time(timed.at_ms * 1_000) + STEP))
        };
        leg.is_unnoted() || self.losses.iter().any(is_lost) || self.faults.iter().any(has_crashed)
    }

    fn compare_records(&self, bank: &Bank) -> Result<(), Broken> {
        let [ledger, records] = bank.ledger_and_records();
        for (uuid, leg) in &self.legs {
            let entries = ledger.iter().filter(|entry| entry["id"] == **uuid);
            // Its pot books a leg that has died with its switch, which may recover it later still.
            let is_lost = |entry: &Value| entry["metadata"]["lost_with_switch"] == true;
            let was_given_up = leg.recovered.is_some() && entries.clone().any(is_lost);
            let booked: Vec<_> = entries.map(|entry| millionths(&entry["amount"])).collect();
            let record = records.iter().find(|record| record["uuid"] == **uuid);
            let price = record.and_then(|record| record.get("price")).map(millionths);
            let is_missing = booked.is_empty() || price.is_none();
            let excuse = match self.is_near_fault(leg) || was_given_up {
                true => Some("switch crashed"),
                false if bank.has_gaps && is_missing => Some("ledger incomplete"),
                false => (price.is_none() && self.was_destroyed(leg.switch)).then_some(DISK_LOST),
            };
            check_unless(
                excuse,
                matches!(booked[..], [amount] if price == Some(amount)),
                PRICES,
                || format!("the record of leg {uuid} has {price:?}, and the ledger {booked:?}"),
            )?;
        }
        Ok(())
    }
}
