//! The machines by which members watch each other, alone, on a network that loses messages.
//!
//! It leaves out what else a member hears of others (gossip, calls) and so is stricter than whole
//! nodes are.

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_protocol::NodeId;
use fipple_protocol::peer::ProbeMessage;
use fipple_protocol::probe::{Effect, Input, Prober, Verdict};
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_128;

use super::{KnownEverywhere, links};
use crate::network::LinkQuality;

/// What is measured.
#[derive(Debug, Clone, Copy)]
pub struct ProberPlan {
    /// Members.
    pub members: usize,
    /// How long they live undisturbed.
    pub quiet: Duration,
    /// How many of them die after that, one after the other.
    pub deaths: usize,
    /// How many of a million messages are lost.
    pub loss_ppm: u32,
    /// What decides everything else.
    pub seed: u64,
}

/// What came of it.
#[derive(Debug, Clone, Serialize)]
pub struct ProberFigures {
    /// Members.
    pub members: usize,
    /// The seed.
    pub seed: u64,
    /// How often a member took a living one for dead.
    pub false_deaths: u64,
    /// Deaths of members.
    pub deaths: KnownEverywhere,
    /// Messages that a member sent in a quiet second.
    pub messages_per_s: f64,
}

/// How long the members go on after one is back, until the next one dies.
const BETWEEN_DEATHS_MS: u64 = 5_000;

/// How long a death may take to be known: far beyond what is aimed at.
const KNOWN_MAX_MS: u64 = 60_000;

/// Plays and measures.
pub fn measure_probers(plan: &ProberPlan) -> ProberFigures {
    let mut network = Network::new(plan);
    let sent_before = network.sent;
    network.run(plan.quiet.as_millis() as u64);
    let sent = network.sent - sent_before;
    let mut times = Vec::new();
    for _ in 0..plan.deaths {
        // At any moment between two probes.
        let pause_ms = BETWEEN_DEATHS_MS + network.chance.in_range(0..=999);
        network.run(pause_ms);
        let victim = network.chance.in_range(0..=plan.members as u64 - 1) as usize;
        times.push(network.die(victim));
        network.join(victim);
    }
    ProberFigures {
        members: plan.members,
        seed: plan.seed,
        false_deaths: network.false_deaths,
        deaths: KnownEverywhere::of(times),
        messages_per_s: sent as f64 / plan.quiet.as_secs_f64() / plan.members as f64,
    }
}

/// Members, and messages on their way between them.
struct Network {
    now_ms: u64,
    ids: Vec<NodeId>,
    /// None for those that are dead.
    probers: Vec<Option<Prober>>,
    /// Their incarnations, which a joining member learns through gossip.
    incarnations: Vec<u64>,
    /// What arrives in each of the next milliseconds, from the present one on, in a ring.
    under_way: Vec<Vec<Arrival>>,
    quality: LinkQuality,
    chance: Stream,
    sent: u64,
    false_deaths: u64,
}

struct Arrival {
    to: usize,
    from: NodeId,
    message: ProbeMessage,
}

impl Network {
    fn new(plan: &ProberPlan) -> Self {
        let quality = links(plan.loss_ppm);
        let id = |member: usize| NodeId::from_bytes(xxh3_128(&member.to_le_bytes()).to_le_bytes());
        let mut network = Self {
            now_ms: 0,
            ids: (0..plan.members).map(id).collect(),
            probers: (0..plan.members).map(|_| None).collect(),
            incarnations: vec![0; plan.members],
            under_way: (0..=quality.latency_max_ms).map(|_| Vec::new()).collect(),
            quality,
            chance: Stream::new(plan.seed, "probers"),
            sent: 0,
            false_deaths: 0,
        };
        (0..plan.members).for_each(|member| network.join(member));
        // A member that has just joined may not have reached all others yet: do not count that.
        network.run(BETWEEN_DEATHS_MS);
        network.false_deaths = 0;
        network
    }

    /// A member comes, or comes back, and everybody hears of it.
    fn join(&mut self, member: usize) {
        self.incarnations[member] += 1_000;
        let (node, incarnation) = (self.ids[member], self.incarnations[member]);
        self.probers[member] = Some(Prober::new(node, incarnation));
        for other in (0..self.ids.len()).filter(|other| *other != member) {
            self.input(other, Input::Joined { node, incarnation, is_full: true });
            if self.probers[other].is_some() {
                let (node, incarnation) = (self.ids[other], self.incarnations[other]);
                self.input(member, Input::Joined { node, incarnation, is_full: true });
            }
        }
    }

    /// A member dies; how long it takes until all others know.
    fn die(&mut self, victim: usize) -> Duration {
        self.probers[victim] = None;
        let (died_ms, dead) = (self.now_ms, self.ids[victim]);
        let is_unaware = |prober: &Prober| prober.verdict(dead) != Some(Verdict::Down);
        while self.probers.iter().flatten().any(is_unaware) && self.now_ms < died_ms + KNOWN_MAX_MS
        {
            self.run(1);
        }
        Duration::from_millis(self.now_ms - died_ms)
    }

    fn run(&mut self, duration_ms: u64) {
        let slots = self.under_way.len() as u64;
        for _ in 0..duration_ms {
            self.now_ms += 1;
            let slot = (self.now_ms % slots) as usize;
            let mut arrivals = std::mem::take(&mut self.under_way[slot]);
            for Arrival { to, from, message } in arrivals.drain(..) {
                self.input(to, Input::Received { from, message });
            }
            // Its room is used again.
            self.under_way[slot] = arrivals;
            let now_ms = self.now_ms;
            let is_due = |prober: &Prober| prober.next_tick_ms() <= now_ms;
            for member in 0..self.probers.len() {
                if self.probers[member].as_ref().is_some_and(is_due) {
                    self.input(member, Input::Tick);
                }
            }
        }
    }

    fn input(&mut self, member: usize, input: Input) {
        let Some(prober) = &mut self.probers[member] else { return };
        for effect in prober.handle(self.now_ms, input) {
            match effect {
                Effect::Send { to, message } => self.send(self.ids[member], to, message),
                Effect::Changed { node, verdict: Verdict::Down } => {
                    let is_alive =
                        |(id, prober): (&NodeId, &Option<Prober>)| *id == node && prober.is_some();
                    self.false_deaths +=
                        u64::from(self.ids.iter().zip(&self.probers).any(is_alive));
                }
                Effect::Refuted { incarnation } => self.incarnations[member] = incarnation,
                Effect::Changed { .. } => {}
            }
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: ProbeMessage) {
        self.sent += 1;
        let latency_ms =
            self.chance.in_range(self.quality.latency_min_ms..=self.quality.latency_max_ms);
        if self.chance.happens(self.quality.loss_ppm) {
            return;
        }
        let Some(to) = self.ids.iter().position(|id| *id == to) else { return };
        let slot = (self.now_ms + latency_ms) % self.under_way.len() as u64;
        self.under_way[slot as usize].push(Arrival { to, from, message });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_death_is_known_everywhere_in_time_and_loss_kills_nobody() {
        for (members, aim_ms) in [(10, 1_000), (100, 2_500)] {
            let plan =
                ProberPlan { members, quiet: Duration::ZERO, deaths: 50, loss_ppm: 0, seed: 1 };
            let figures = measure_probers(&plan);
            assert!(figures.deaths.p99_ms < aim_ms, "{figures:?}");
        }
        let quiet = Duration::from_secs(300);
        let figures = measure_probers(&ProberPlan {
            members: 30,
            quiet,
            deaths: 5,
            loss_ppm: 50_000,
            seed: 1,
        });
        assert_eq!(figures.false_deaths, 0, "{figures:?}");
    }
}
