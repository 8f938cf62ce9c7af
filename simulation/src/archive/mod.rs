//! A tenant whose data must survive replaced machines, full disks and wrong clocks.
//!
//! `tenant` produces the `items`, `reading` fetches them through REST, and `audit` compares the
//! two. Only `excuse` can accept a loss.

mod audit;
mod excuse;
mod items;
mod reading;
mod stepping_back;
mod tally;
mod tenant;
mod timeline;

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde::Deserialize;

use crate::cases;
use crate::engine::{NodeState, Pending, Purpose, RestAnswer, World};
use crate::faults::Faults;
use crate::scenario::Scenario;
use audit::{Audit, NOTHING_LOST, WHOLE_SUMS, whole_sum};
use items::{Items, Kind};
use reading::{Reading, Row, read};
use stepping_back::{Probe, probe};
use tenant::{START, Tenant};
use timeline::{Second, Timeline};

pub use tally::Tally;

pub(crate) const RULES: [&str; 3] = [NOTHING_LOST, WHOLE_SUMS, stepping_back::RULE];

/// The name of a rule that was broken, and what was seen.
type Broken = (&'static str, String);

/// How long a node may take to restore a second copy while another member can take it: the operator
/// removes a dead member after 10 s, and a copy that was refused is made within 90 s.
pub(crate) const REPAIR: Duration = Duration::from_secs(100);

/// How long members may take to find each other and compare their documents after an outage.
const SETTLED: Duration = Duration::from_secs(30);

const TICK: Duration = Duration::from_secs(1);

/// How often the data is read. It is also read shortly after a member has come or gone.
const READ_INTERVAL: Duration = Duration::from_secs(20);
const READ_AFTER_CHANGE: Duration = Duration::from_secs(3);

/// How many known audio files such a reading fetches again. The last readings fetch all.
const AUDIO_SAMPLE: usize = 3;

/// How long before the end of the run everything is read through every member.
const LAST_READING: Duration = Duration::from_secs(15);

/// The tenant of one run, and the rules about its data.
pub(crate) struct Archivist {
    draw: Stream,
    tenant: Tenant,
    items: Items,
    timeline: Timeline,
    next_tick: Time,
    next_reading: Time,
    /// None once it has begun.
    last_reading: Option<Time>,
    readings: Vec<Pending<Reading>>,
    probes: Vec<Pending<Probe>>,
    tally: Tally,
}

impl Archivist {
    /// None if the scenario has no such tenant.
    pub(crate) fn of(scenario: &Scenario, seed: u64) -> Option<Self> {
        let length = Duration::from_micros(scenario.earliest_end().0);
        (!scenario.archive.is_off()).then(|| Self {
            draw: Stream::new(seed, "archive readings"),
            tenant: Tenant::new(scenario, seed),
            items: Items::default(),
            timeline: Timeline::default(),
            next_tick: Time(0),
            next_reading: START + READ_INTERVAL,
            last_reading: Some(Time(0) + length.saturating_sub(LAST_READING)),
            readings: Vec::new(),
            probes: Vec::new(),
            tally: Tally::default(),
        })
    }

    /// Does what is due, and checks the rules.
    pub(crate) fn act(&mut self, world: &mut World, faults: &Faults) -> Result<(), Broken> {
        let now = world.now();
        if now < self.next_tick {
            return Ok(());
        }
        self.next_tick = now + TICK;
        let second = Second::of(world, faults);
        if now > START && self.timeline.0.last().is_some_and(|it| it.connected != second.connected)
        {
            self.next_reading = self.next_reading.min(now + READ_AFTER_CHANGE);
        }
        self.timeline.0.push(second);
        self.tenant.act(world, &mut self.items);
        for reading in Pending::take_finished(&mut self.readings) {
            let losses = &faults.replacements.losses;
            Audit { world, timeline: &self.timeline, losses }.judge(&reading, &mut self.items)?;
            self.learn(reading, now);
        }
        for probe in Pending::take_finished(&mut self.probes) {
            let verdict = stepping_back::judge(&probe, world, &self.timeline);
            self.tally.steps_back += u64::from(verdict.map_err(|it| (stepping_back::RULE, it))?);
        }
        let is_last = self.last_reading.take_if(|at| *at <= now).is_some();
        if is_last || self.last_reading.is_some() && now >= self.next_reading {
            self.next_reading = now + READ_INTERVAL;
            self.begin_readings(world, is_last);
        }
        Ok(())
    }

    fn begin_readings(&mut self, world: &mut World, is_last: bool) {
        let mut nodes = world.full_members();
        nodes.retain(|node| world.node_state(*node) == NodeState::Up);
        for &node in &nodes {
            let is_full = |node: usize| world.disk(node).is_full();
            let healthy = nodes.iter().filter(|it| is_full(node) && !is_full(**it));
            let healthy = healthy.map(|it| world.api(*it)).collect();
            self.probes.push(world.spawn(probe(world.api(node), node, healthy)));
        }
        let audio = self.items.0.iter().filter(|(name, _)| name.0 == Kind::Audio);
        let (mut known, new): (Vec<_>, Vec<_>) = audio.partition(|(_, it)| it.audio.is_some());
        if !is_last {
            self.draw.shuffle(&mut nodes);
            nodes.truncate(1);
            self.draw.shuffle(&mut known);
            known.truncate(AUDIO_SAMPLE);
        }
        for (index, node) in nodes.iter().copied().enumerate() {
            let share = new.iter().chain(&known).skip(index).step_by(nodes.len());
            let ids = share.map(|(name, _)| name.1.clone()).collect();
            self.readings.push(world.spawn(read(world.api(node), node, ids)));
        }
    }

    /// Whatever REST has shown once counts as acknowledged.
    fn learn(&mut self, reading: Reading, now: Time) {
        let sum = whole_sum(&reading.charges);
        cases::count(WHOLE_SUMS, sum.is_none().then_some("marked as partial"));
        match sum {
            Some(_) => self.tally.whole_sums += 1,
            None => self.tally.partial_sums += 1,
        }
        for (kind, listing) in reading.listings {
            for row in listing.into_iter().flat_map(|listing| listing.rows) {
                self.items.acknowledge((kind, row.id.clone()), now, row.amount(), None);
                if kind == Kind::Recording {
                    self.items.expect((Kind::Audio, row.id), now);
                }
            }
        }
        for (id, file) in reading.audio {
            if let Ok(file) = file {
                self.items.acknowledge((Kind::Audio, id), now, 0, Some(file));
            }
        }
    }

    /// Notes the office's text messages that REST accepts.
    pub(crate) fn answered(&mut self, answer: &RestAnswer) {
        #[derive(Deserialize)]
        struct Envelope {
            data: Row,
        }
        if let (Purpose::Text(_), Ok((201, body))) = (&answer.purpose, &answer.outcome)
            && let Ok(Envelope { data }) = serde_json::from_slice(body)
        {
            self.items.acknowledge((Kind::Text, data.id.clone()), answer.at, data.amount(), None);
        }
    }

    /// Whether the run has to wait for answers.
    pub(crate) fn is_reading(&self) -> bool {
        !self.readings.is_empty()
    }

    /// Checks the rules for the end of a run.
    pub(crate) fn at_rest(&self, world: &World, faults: &Faults) -> Result<(), Broken> {
        let losses = &faults.replacements.losses;
        Audit { world, timeline: &self.timeline, losses }.count_copies(&self.items)
    }

    pub(crate) fn calls(&self) -> u64 {
        self.tenant.calls
    }

    pub(crate) fn tally(mut self, faults: &Faults) -> Tally {
        for ((kind, _), item) in &self.items.0 {
            if !item.is_judged {
                cases::excused(NOTHING_LOST, "cluster never whole");
                continue;
            }
            *self.tally.judged.entry(kind.name().to_owned()).or_default() += 1;
            cases::count(NOTHING_LOST, item.is_excused.then_some("all copies destroyed"));
            self.tally.excused += u64::from(item.is_excused);
        }
        let losses = &faults.replacements.losses;
        let leaves = losses.iter().filter(|loss| loss.has_left).count() as u64;
        Tally { leaves, deaths: losses.len() as u64 - leaves, ..self.tally }
    }
}
