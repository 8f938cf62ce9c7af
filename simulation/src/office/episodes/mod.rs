//! Parking, pickup, queues, conferences and emergency callbacks in the office, and their rules.
//!
//! Each theme draws a [`Plot`]: what several people do, and where each of them must be
//! afterwards. An [`Episode`] plays it on one switch, and judges it.

mod callback;
mod conference;
mod episode;
mod parking;
mod party;
mod pickup;
mod plot;
mod queue;

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Reply, Switch, Time, Uuid};
use serde_json::{Value, json};

use super::customers::did;
use super::{device, device_of};
use crate::cases;
use crate::engine::{Place, World};
use crate::scenario::Scenario;
use episode::{Episode, Outcome};
use plot::Plot;

/// A theme has phones of its own, so that its episodes can overlap with those of the others.
struct Theme {
    rule: &'static str,
    phones: &'static [&'static str],
    /// Its index in [`queue::TEAMS`], if only one switch at a time can play it.
    team: Option<usize>,
    /// These replace the default devices of the same ID.
    documents: fn() -> Vec<(String, Value)>,
    plot: fn(&mut Plot, &mut Stream),
}

impl Theme {
    fn is_at(&self, switch: usize) -> bool {
        self.team.is_none_or(|team| team == switch % queue::TEAMS.len())
    }
}

const THEMES: [Theme; 7] = [
    parking::THEME,
    pickup::THEME,
    queue::theme::<0>(),
    queue::theme::<1>(),
    queue::theme::<2>(),
    conference::THEME,
    callback::THEME,
];

/// How often people react, and the rules are checked.
const TICK: Duration = Duration::from_millis(100);

/// Episodes still begin this long after the last fault. Later ones would add little but CPU time.
const AFTERMATH_S: u64 = 10;

/// How long people stay on a call that `sofia recover` has brought back: enough for a takeover.
const RECOVERED_STAY: Duration = Duration::from_secs(10);

/// How long phones ring, in seconds: longer than any episode, whatever it has to wait for.
const RING_S: u64 = 600;

pub(super) fn phones_at(switch: usize) -> impl Iterator<Item = &'static str> {
    THEMES.iter().filter(move |it| it.is_at(switch)).flat_map(|it| it.phones).copied()
}

fn phones() -> impl Iterator<Item = &'static str> {
    THEMES.iter().flat_map(|theme| theme.phones).copied()
}

/// What the themes add to the office's account, each with its ID.
pub(super) fn documents(switches: usize) -> BTreeMap<String, Value> {
    let played = THEMES.iter().filter(|it| (0..switches).any(|switch| it.is_at(switch)));
    played.flat_map(|it| it.phones.iter().copied().map(device).chain((it.documents)())).collect()
}

/// The phones ring until a plot answers them.
pub(super) fn habits() -> Vec<(String, Vec<Step>)> {
    let rings = Step::new(Duration::from_millis(50), Act::Rings);
    phones().map(|phone| (phone.to_owned(), vec![rings.clone()])).collect()
}

/// A callflow of one module, with an extension and a DID.
fn extension(number: &str, module: &str, data: &Value) -> (String, Value) {
    let (numbers, flow) = (json!([number, did(number)]), json!({ "module": module, "data": data }));
    (format!("flow{number}"), json!({ "pvt_type": "callflow", "numbers": numbers, "flow": flow }))
}

/// The extension that rings a phone.
pub(super) fn extension_of(phone: &str) -> (String, Value) {
    extension(phone, "device", &json!({ "id": device_of(phone), "timeout": RING_S }))
}

/// A callflow of one module, for a feature code and the digits after it.
fn feature_code(code: &str, module: &str, data: &Value) -> (String, Value) {
    let patterns = [format!(r"^{}(\d*)$", code.replace('*', r"\*"))];
    let flow = json!({ "module": module, "data": data });
    let id = format!("flow{}", code.replace('*', "star"));
    (id, json!({ "pvt_type": "callflow", "patterns": patterns, "flow": flow }))
}

/// One theme at one switch.
#[derive(Default)]
struct Stage {
    episode: Option<Episode>,
    /// The legs that died with the switch, and since when each has been back.
    crashed: BTreeMap<Uuid, Option<Time>>,
}

impl Stage {
    /// Returns the outcome of the episode when it ends.
    fn advance(&mut self, switch: &mut Switch, now: Time) -> Option<Outcome> {
        let mut has_intruders = false;
        for (leg, since) in &mut self.crashed {
            *since = party::is_up(switch, leg).then(|| since.unwrap_or(now));
            has_intruders |= since.is_some();
            if since.is_some_and(|since| now >= since + RECOVERED_STAY) {
                party::hang_up(switch, now, leg);
            }
        }
        let episode = self.episode.as_mut()?;
        if !episode.is_on(switch) {
            self.crashed.extend(episode.legs().map(|leg| (leg.clone(), None)));
            return Some(Outcome::Excused("switch crashed"));
        }
        if has_intruders {
            // They return to the slots and queues that the plot takes for empty.
            episode.abandon("calls recovered meanwhile");
        }
        episode.advance(switch, now)
    }

    fn is_free(&self) -> bool {
        self.episode.is_none() && self.crashed.values().all(Option::is_none)
    }
}

/// The episodes of one run.
pub(crate) struct Episodes {
    draw: Stream,
    mean_interval_us: u64,
    next_episode: Time,
    last_episode: Time,
    next_tick: Time,
    had_full_disk: bool,
    /// By switch and index in [`THEMES`].
    stages: BTreeMap<(usize, usize), Stage>,
    calls: u64,
}

impl Episodes {
    /// None if the scenario has none.
    pub(super) fn of(scenario: &Scenario, seed: u64) -> Option<Self> {
        let mean_interval_us = 100_000_000_u64.checked_div(scenario.workload.features_per_100_s)?;
        THEMES.iter().for_each(|theme| cases::declare(theme.rule));
        Some(Self {
            draw: Stream::new(seed, "features"),
            mean_interval_us,
            next_episode: Time(0),
            last_episode: Time(0)
                + Duration::from_secs(scenario.disturbed_s + AFTERMATH_S.min(scenario.quiet_s)),
            next_tick: Time(0),
            had_full_disk: false,
            stages: BTreeMap::new(),
            calls: 0,
        })
    }

    /// Begins an episode if one is due. Of the office's `switches`, the `ready` ones have all their
    /// phones registered.
    pub(super) fn begin(&mut self, world: &World, switches: &[usize], ready: &[usize]) {
        if !(self.next_episode..self.last_episode).contains(&world.now()) {
            return;
        }
        let all = switches.iter().flat_map(|switch| (0..THEMES.len()).map(|it| (*switch, it)));
        let free: Vec<_> = all.filter(|it| self.is_free(*it)).collect();
        let Some(&(number, theme)) = self.draw.choose(&free) else { return };
        let rule = THEMES[theme].rule;
        match world.switch(number) {
            None => cases::excused(rule, "switch crashed"),
            Some(_) if !ready.contains(&number) => cases::excused(rule, "phone not registered"),
            // With copies, phones must be able to call and ring whichever nodes fail.
            Some(switch) if !phones_at(number).all(|phone| switch.has_copy_of(phone)) => {
                cases::excused(rule, "phone not copied yet");
            }
            Some(switch) => {
                let mut plot = Plot::default();
                (THEMES[theme].plot)(&mut plot, &mut self.draw);
                let stage = self.stages.entry((number, theme)).or_default();
                stage.episode = Some(Episode::new(plot, switch));
            }
        }
        let pause = Duration::from_micros(self.draw.in_range(0..=2 * self.mean_interval_us));
        self.next_episode = world.now() + pause;
    }

    fn is_free(&self, (switch, theme): (usize, usize)) -> bool {
        let is_shared = THEMES[theme].team.is_some();
        let mut rivals = self.stages.iter().filter(|((_, it), _)| *it == theme);
        THEMES[theme].is_at(switch)
            && rivals.all(|((at, _), stage)| stage.is_free() || *at != switch && !is_shared)
    }

    /// Takes note of what a switch has told a phone.
    pub(super) fn hear(&mut self, switch: usize, reply: &Reply) {
        for (_, stage) in self.stages.range_mut((switch, 0)..(switch + 1, 0)) {
            stage.episode.iter_mut().for_each(|episode| episode.hear(reply));
        }
    }

    /// A node loses its documents, and may have had the only copy of an agent's login.
    pub(crate) fn forget_logins(&mut self) {
        let queues = self.stages.iter_mut().filter(|((_, theme), _)| THEMES[*theme].team.is_some());
        for episode in queues.filter_map(|(_, stage)| stage.episode.as_mut()) {
            episode.abandon("a node lost its documents");
        }
    }

    fn excuse_failed_logins(&mut self, world: &World) {
        self.had_full_disk |= (0..world.node_count()).any(|node| world.disk(node).is_full());
        for (&(number, _), stage) in self.stages.iter_mut().filter(|_| self.had_full_disk) {
            if let Some((episode, switch)) = stage.episode.as_mut().zip(world.switch(number))
                && episode.has_failed_login(switch)
            {
                episode.abandon("disk full");
            }
        }
    }

    /// Does what is due. The error is a broken rule, and what was seen.
    pub(crate) fn act(&mut self, world: &mut World) -> Result<(), (&'static str, String)> {
        if world.now() < self.next_tick {
            return Ok(());
        }
        self.next_tick = world.now() + TICK;
        self.excuse_failed_logins(world);
        for (&(number, theme), stage) in &mut self.stages {
            let outcome = world.act(number, |switch, now| stage.advance(switch, now));
            // The switch may never come back.
            let is_lost = outcome.is_none() && stage.episode.is_some();
            if is_lost {
                let legs = stage.episode.iter().flat_map(Episode::legs);
                stage.crashed.extend(legs.map(|leg| (leg.clone(), None)));
            }
            let crashed = is_lost.then_some(Outcome::Excused("switch crashed"));
            let Some(outcome) = outcome.flatten().or(crashed) else { continue };
            self.calls += stage.episode.take().map_or(0, |episode| episode.calls);
            let rule = THEMES[theme].rule;
            match outcome {
                Outcome::Passed => cases::judged(rule),
                Outcome::Excused(reason) => cases::excused(rule, reason),
                Outcome::Failed(what) => {
                    cases::judged(rule);
                    return Err((rule, format!("on {}, {what}", Place::Switch(number))));
                }
            }
        }
        Ok(())
    }

    /// The rule of an episode that is still being played.
    pub(crate) fn undecided(&self) -> Option<&'static str> {
        let playing = self.stages.iter().find(|(_, stage)| stage.episode.is_some());
        playing.map(|((_, theme), _)| THEMES[*theme].rule)
    }

    /// Ends the run, and returns how many calls were made.
    pub(crate) fn finish(self) -> u64 {
        let unfinished = self.stages.into_values().filter_map(|stage| stage.episode);
        self.calls + unfinished.map(|episode| episode.calls).sum::<u64>()
    }
}
