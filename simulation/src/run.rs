//! One run: a scenario, played under one seed and watched by all checkers.

use std::time::Duration;

use fipple::cluster::Members;
use fipple::config::Config as NodeConfig;
use fipple::planted::Planted;
use fipple::switch::{Fallback, SwitchConfig};
use fipple_emulator::config::Destination;
use fipple_emulator::{Binding, Config, Disorder, Time};
use serde::{Deserialize, Serialize};

use crate::agenda::Agenda;
use crate::applications::{self, Application};
use crate::archive::{self, Archivist, Tally};
use crate::cases::{self, Cases};
use crate::checkers::{Checks, Rest, Sample, Violation};
use crate::copies::Contents;
use crate::ending::{self, Ending};
use crate::engine::{API_PORT, EVENT_SOCKET_PORT, NodeState, Place, World};
use crate::error::Error;
use crate::experience::{self, Experience};
use crate::explain::Explanation;
use crate::faults::Faults;
use crate::filing::Filing;
use crate::flows;
use crate::groups::Groups;
use crate::history::{self, Beliefs, Event, Kind};
use crate::log;
use crate::long_history::LongHistory;
use crate::neighbours::Neighbours;
use crate::office::texts::{self, Texts};
use crate::office::{self, People, ties};
use crate::outsiders::Outsiders;
use crate::panics;
use crate::planted;
use crate::prepaid::{self, Customer};
use crate::replacements;
use crate::rules::{Broken, Rules};
use crate::scenario::{Fault, Scenario};
use crate::streams::{self, Callers, STREAM_PORT};
use crate::trace::Trace;
use crate::trunks::{self, Agency};
use crate::workload::{Outcomes, Workload};

/// What came of a run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// SHA-256 of the trace: the same for the same seed, scenario and program.
    pub trace_sha256: String,
    /// Lines of the trace.
    pub trace_lines: u64,
    /// How long it was, in simulated seconds.
    pub simulated_s: f64,
    /// The first thing that did not hold, where the run ended.
    pub violation: Option<Violation>,
    /// What callers experienced.
    #[serde(default)]
    pub callers: Experience,
    /// What led to the violation: lines, each with its label.
    #[serde(default)]
    pub story: Vec<(String, String)>,
    /// The [`situations`](crate::situations()) that the run has reached.
    #[serde(default)]
    pub situations: Vec<String>,
    /// The Lua scripts that have run on a switch.
    #[serde(default)]
    pub scripts: Vec<String>,
    /// How many cases each rule has judged and excused.
    #[serde(default)]
    pub rules: Cases,
    /// Faults that happened.
    pub faults: usize,
    /// Calls that came in.
    pub calls: u64,
    /// Applications that ran at the switches.
    pub applications: u64,
    /// Commands by REST.
    pub commands: Outcomes,
    /// Listings by REST.
    pub listings: Outcomes,
    /// Writes to documents.
    pub writes: Outcomes,
    /// What the rules about stored data have judged, if the scenario has an `archive`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<Tally>,
}

/// The rule that no task of a node panics. Each run is one case.
const NO_PANICS: &str = "no panics";

/// How long a prompt takes: shorter than real ones, so that more happens in a run.
const PROMPT: Duration = Duration::from_millis(200);

/// How often nodes are looked at.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// How long replicas may take to converge: a push that was lost is made good by the comparison of
/// one pair of members every five seconds, of which the swarm's five nodes need four to have met
/// all.
const CONVERGENCE: Duration = Duration::from_secs(20);

/// Plays a scenario under a seed. On a fresh thread: see [`simulate`](crate::simulate).
///
/// # Errors
/// [`Error`], if it could not be played; what does not hold in it is part of the report.
pub fn run(seed: u64, scenario: &Scenario, trace: Trace) -> Result<Report, Error> {
    let (mut report, explain) = play(seed, scenario, trace)?;
    if report.violation.is_some() {
        report.story = explain().story();
    }
    Ok(report)
}

/// The same, with the whole history of the run.
///
/// # Errors
/// As for [`run`].
pub fn explain(seed: u64, scenario: &Scenario) -> Result<(Report, Explanation), Error> {
    let (report, explain) = play(seed, scenario, Trace::default())?;
    let explanation = explain();
    Ok((Report { story: explanation.story(), ..report }, explanation))
}

/// Returns the report, and a function that explains it. That takes time, and few runs need it.
fn play(
    seed: u64,
    scenario: &Scenario,
    trace: Trace,
) -> Result<(Report, impl FnOnce() -> Explanation), Error> {
    scenario.check()?;
    let mut rules = Rules::new(&scenario.rules)?;
    log::subscribe(None);
    let rules_of_actors = [texts::RULE, replacements::RULE, streams::RULE, ties::RULE];
    rules_of_actors
        .into_iter()
        .chain(prepaid::RULES)
        .chain(archive::RULES)
        .chain(applications::RULES)
        .chain(trunks::RULES)
        .for_each(cases::declare);
    cases::judged(NO_PANICS);
    panics::watch();
    let mut world = build(seed, scenario, trace)?;
    history::start(world.node_ids());
    experience::start();
    let (mut checks, mut beliefs) = (Checks::new(scenario), Beliefs::default());
    let mut workload = Workload::new(&scenario.workload, scenario.planted, seed);
    let mut outsiders = Outsiders::new(&scenario.workload, seed, &world);
    let mut played = Played::plan(scenario);
    let end = scenario.workload_end();
    let last_write = Time(end.0.saturating_sub(CONVERGENCE.as_micros() as u64));
    workload.stop_writing_at(last_write);
    workload.stop_calling_at(end);
    let full_members = world.full_members();
    let mut filing = Filing::new(seed, full_members.clone(), last_write, scenario.planted);
    let mut people = People::new(seed, full_members.clone(), last_write, scenario);
    let last_fault = Time(scenario.disturbed_s * 1_000_000);
    let mut neighbours =
        Neighbours::new(scenario.neighbours, seed, full_members.clone(), last_fault);
    let mut edits = LongHistory::new(scenario.neighbours.edits_of_one_document, &full_members);
    let mut customer = Customer::of(scenario, seed, &full_members);
    let mut callers = Callers::of(scenario, seed, &mut world);
    let mut application = Application::of(scenario, seed, &mut world);
    let mut agency = Agency::of(scenario, seed);
    let mut texts = Texts::new(scenario, seed, full_members.clone());
    let mut archivist = Archivist::of(scenario, seed);
    let mut next_sample = Time(0);
    let mut ending = Ending::new(scenario);
    let mut is_decided = false;
    let mut damaged = None;
    while !is_decided && checks.violation().is_none() {
        played.play(&mut world, &mut checks, |world, fault, is_permanent| {
            // A node finds flipped bits at its next start, and then loses its later writes too.
            let wiped = fault.wipes().or(damaged.take_if(|it| fault.stops(Place::Node(*it))));
            if let Fault::FlippedBits { place: Place::Node(node) } = fault {
                damaged = Some(*node);
            }
            if is_permanent || wiped.is_some() {
                filing.count_copies(world);
            }
            if let Some(node) = wiped {
                filing.forget_copies(node);
                workload.forget_writes(node);
                people.episodes.iter_mut().for_each(office::Episodes::forget_logins);
            }
        })?;
        for node in played.faults.ongoing.iter().filter_map(Fault::replaced) {
            workload.forget_writes(node);
        }
        workload.act(&mut world, &mut people);
        if let Err(what) = texts.act(&mut world, people.is_set_up()) {
            checks.violated(texts::RULE, world.now(), what);
        }
        if let Some(Err((rule, what))) = people.episodes.as_mut().map(|it| it.act(&mut world)) {
            checks.violated(rule, world.now(), what);
        }
        if let Some(Err(what)) = people.ties.as_mut().map(|it| it.act(&mut world)) {
            checks.violated(ties::RULE, world.now(), what);
        }
        if world.now() < end {
            outsiders.act(&mut world);
        }
        filing.act(&mut world);
        neighbours.act(&mut world);
        edits.act(&mut world);
        if let Some(Err((rule, what))) = customer.as_mut().map(|it| it.act(&mut world)) {
            checks.violated(rule, world.now(), what);
        }
        let faults = &played.faults.ongoing;
        if let Some(Err((rule, what))) = callers.as_mut().map(|it| it.act(&mut world, faults)) {
            checks.violated(rule, world.now(), what);
        }
        if let Some(Err((rule, what))) = application.as_mut().map(|it| it.act(&mut world, faults)) {
            checks.violated(rule, world.now(), what);
        }
        if let Some(agency) = &mut agency
            && let Err((rule, what)) = agency.act(&mut world, !played.faults.ongoing.is_empty())
        {
            checks.violated(rule, world.now(), what);
        }
        if let Some(archivist) = &mut archivist
            && let Err((rule, what)) = archivist.act(&mut world, &played.faults)
        {
            checks.violated(rule, world.now(), what);
        }
        while let Some(answer) = world.next_answer() {
            archivist.iter_mut().for_each(|archivist| archivist.answered(&answer));
            workload.answered(&answer);
            people.answered(&answer);
            texts.answered(&answer);
            customer.iter_mut().for_each(|customer| customer.answered(&answer));
            application.iter_mut().for_each(|application| application.answered(&answer));
            checks.answered(&answer);
        }
        if world.now() >= next_sample {
            next_sample = world.now() + SAMPLE_INTERVAL;
            sample(&mut world, &mut checks);
            beliefs.sample(&mut world);
            note_broken(rules.each_second(world.now())?, &world, &mut checks);
        }
        world.step(&mut checks);
        customer.iter_mut().for_each(|customer| customer.follow_disks(&mut world));
        note_panics(&world, &played.faults, &mut checks);
        note_broken(rules.follow()?, &world, &mut checks);
        let is_reading = archivist.as_ref().is_some_and(Archivist::is_reading);
        if !ending.is_due(world.now()) || is_reading || checks.violation().is_some() {
            continue;
        }
        let groups = Groups::of(&world, faults);
        let replicas = ending.look(&mut world, &groups);
        let stranded = (0..scenario.nodes).filter(|it| groups.with(Place::Node(*it)).is_none());
        let undecided = checks.at_rest(&Rest {
            world: &world,
            quiet_since: played.last_change,
            groups: &groups,
            replicas,
            stranded: stranded.map(|node| (node, Contents::of(&world, node))).collect(),
            losses: &played.faults.replacements.losses,
            acknowledged: workload.acknowledged(),
            writes: filing.writes().chain(edits.expected()).collect(),
            far: &scenario.far,
            changes: neighbours.changes(),
        });
        let undecided = undecided
            .or(texts.is_waiting(world.now(), played.last_change).then_some(texts::RULE))
            .or(people.episodes.as_ref().and_then(office::Episodes::undecided))
            .or(people.ties.as_ref().and_then(ties::Ties::undecided))
            .or(agency.as_ref().and_then(Agency::undecided));
        is_decided = undecided.is_none();
        if let Some(rule) = undecided.filter(|_| ending.is_overdue(world.now())) {
            checks.violated(rule, world.now(), "a case has never been decided".to_owned());
        }
    }
    let faults = &played.faults.ongoing;
    let groups = Groups::of(&world, faults);
    if checks.violation().is_none() {
        note_broken(rules.at_end(world.now())?, &world, &mut checks);
    }
    let feature_calls = people.episodes.take().map_or(0, office::Episodes::finish);
    if checks.violation().is_none()
        && let Err(what) = played.faults.replacements.at_rest(faults)
    {
        checks.violated(replacements::RULE, world.now(), what);
    }
    if let Some(archivist) = archivist.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = archivist.at_rest(&world, &played.faults)
    {
        checks.violated(rule, world.now(), what);
    }
    if checks.violation().is_none()
        && let Err(what) = texts.at_rest(&world, &groups, &played.faults.replacements.losses)
    {
        checks.violated(texts::RULE, world.now(), what);
    }
    if let Some(customer) = customer.as_mut().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = customer.at_rest(&mut world, &groups)
    {
        checks.violated(rule, world.now(), what);
    }
    if let Some(callers) = callers.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = callers.at_rest()
    {
        checks.violated(rule, world.now(), what);
    }
    if let Some(application) = application.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = application.at_rest(&world, &groups)
    {
        checks.violated(rule, world.now(), what);
    }
    if checks.violation().is_none() {
        for (node, listing) in ending::list_channels(&mut world, &mut checks, &groups, faults) {
            checks.listed(&world, &groups, node, &listing);
        }
        note_panics(&world, &played.faults, &mut checks);
    }
    checks.conclude();
    let mut report = report(seed, &world, &checks, &workload, played.begun)?;
    report.calls += customer.map_or(0, |it| it.calls) + callers.map_or(0, |it| it.calls);
    report.calls += feature_calls + people.ties.take().map_or(0, ties::Ties::finish);
    report.calls += archivist.as_ref().map_or(0, Archivist::calls);
    report.calls += application.as_ref().map_or(0, Application::calls);
    report.calls += agency.as_ref().map_or(0, Agency::calls);
    report.archive = archivist.map(|archivist| archivist.tally(&played.faults));
    report.rules = cases::take();
    beliefs.sample(&mut world);
    let (events, violation) = (history::finish(), report.violation.clone());
    let (node_ids, nodes) = (world.node_ids().clone(), world.node_count());
    let (switches, end_us) = (world.switch_count(), world.now().0);
    Ok((report, move || {
        Explanation::new(events, (&node_ids, nodes, switches), violation.as_ref(), end_us)
    }))
}

fn note_broken(broken: Option<Broken>, world: &World, checks: &mut Checks) {
    if let Some((rule, what)) = broken {
        checks.violated(&rule, world.now(), what);
    }
}

pub(crate) fn build(seed: u64, scenario: &Scenario, trace: Trace) -> Result<World, Error> {
    let mut world = World::new(seed, scenario.network, trace)?;
    let mut switches = Vec::new();
    let (busy, answered) = office::behaviour();
    let xml_dialplan = flows::dialplan()?;
    let scripts: Vec<_> = flows::phones().into_iter().chain([answered]).collect();
    let destinations: Vec<_> = Destination::well_known().into_iter().chain([busy]).collect();
    for number in 0..scenario.switches {
        let (late_per_million, repeated_sequence_per_million) =
            (scenario.disorder_ppm, scenario.disorder_ppm);
        let disorder = Disorder { late_per_million, repeated_sequence_per_million };
        let mut config = Config {
            disorder,
            lua_pause_ms: 0..=scenario.script_pause_ms,
            xml_dialplan: xml_dialplan.clone(),
            scripts: scripts.clone(),
            habits: [office::habits(), prepaid::habits(), streams::habits()].concat(),
            destinations: destinations.clone(),
            default_playback: PROMPT,
            // A checker reports it, with the story of the run.
            panics_on_lua_error: false,
            ..Config::with_phones(bindings(scenario, number))
        };
        if scenario.old_scripts.contains(&(number + 1)) {
            planted::make_older(&mut config.lua_scripts)?;
        }
        if let Some(bug) = scenario.planted {
            planted::plant_in_scripts(&mut config.lua_scripts, bug)?;
        }
        let number = world.add_switch(trunks::configure(config, scenario))?;
        let name = Place::Switch(number).to_string();
        let address = format!("{name}:{EVENT_SOCKET_PORT}");
        let (zone, password) = ("default".into(), "ClueCon".into());
        switches.push(SwitchConfig {
            name,
            zone,
            address,
            password,
            fence: None,
            fallback: Fallback::default(),
        });
    }
    let mut config = NodeConfig { flows: flows::configured(), ..NodeConfig::default() };
    if scenario.workload.tie_calls_per_100_s > 0 {
        let address = |it| (Place::Switch(it).to_string(), ties::address_of(it));
        config.sip_addresses = (0..scenario.switches).map(address).collect();
    }
    for number in 1..=scenario.nodes {
        let is_own = |switch: &usize| *switch == number || !scenario.managed.contains(switch);
        let own = (1..=scenario.switches).filter(is_own).map(|it| switches[it - 1].clone());
        let mut config = NodeConfig { switches: own.collect(), ..config.clone() };
        if scenario.edges.contains(&number) {
            world.add_edge(config)?;
        } else {
            if scenario.far.contains(&number) {
                config.zone = "far".to_owned();
            }
            let has_streams = scenario.streams.calls_per_100_s > 0;
            config.streams = has_streams.then(|| ([10, 0, 0, number as u8], STREAM_PORT).into());
            world.add_node(config)?;
        }
    }
    scenario.managed.iter().for_each(|it| world.add_keeper(it - 1, switches[it - 1].clone()));
    for clock in &scenario.clocks {
        world.set_clock_offset_ms(clock.node - 1, clock.offset_ms);
        world.set_clock_drift_ppm(clock.node - 1, clock.drift_ppm);
    }
    scenario.upgraded.iter().for_each(|node| world.upgrade_node(node - 1));
    if let Some(edge) = scenario.stolen_edge() {
        // Its thief removes its own checks.
        world.plant_in_node(edge, Planted::TrustsEdges);
    }
    if let Some(bug) = scenario.planted {
        planted::plant(&mut world, bug);
    }
    for node in 0..world.node_count() {
        world.start_node(node)?;
    }
    Ok(world)
}

/// Where a switch asks about phones.
fn bindings(scenario: &Scenario, switch: usize) -> Vec<Binding> {
    let name = Place::Switch(switch).to_string();
    let binding = |host: String| Binding::new(format!("{host}:{API_PORT}"), &name, "ClueCon");
    let nodes = scenario.directory_nodes(switch).into_iter().map(|it| Place::Node(it).to_string());
    let keeper = scenario.managed.contains(&(switch + 1)).then(|| format!("keeper{}", switch + 1));
    nodes.chain(keeper).map(binding).collect()
}

/// The faults of a scenario, as they come.
struct Played {
    faults: Faults,
    agenda: Agenda<(Fault, Turn)>,
    begun: usize,
    /// When a fault last began or ended.
    last_change: Time,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Turn {
    Begins,
    BeginsForGood,
    Ends,
}

impl Played {
    fn plan(scenario: &Scenario) -> Self {
        let mut agenda = Agenda::default();
        for timed in &scenario.faults {
            if scenario.is_permanent(timed) {
                agenda.add(timed.start(), (timed.fault.clone(), Turn::BeginsForGood));
            } else {
                agenda.add(timed.start(), (timed.fault.clone(), Turn::Begins));
                agenda.add(timed.end(), (timed.fault.clone(), Turn::Ends));
            }
        }
        Self { faults: Faults::new(scenario), agenda, begun: 0, last_change: Time(0) }
    }

    /// Calls `before` with each fault that is about to begin, and whether it is permanent.
    fn play(
        &mut self,
        world: &mut World,
        checks: &mut Checks,
        mut before: impl FnMut(&mut World, &Fault, bool),
    ) -> Result<(), Error> {
        while let Some((fault, turn)) = self.agenda.next_due(world.now()) {
            let begins = turn != Turn::Ends;
            // A replacement lasts until the new machine runs.
            if !begins && fault.replaced().is_some_and(|it| !self.faults.replacements.finish(it)) {
                self.agenda.add(world.now() + SAMPLE_INTERVAL, (fault, turn));
                continue;
            }
            let word = if begins { "begins" } else { "ends" };
            world.record(format_args!("fault {word}: {fault:?}"));
            history::note(event_of(&fault, begins));
            self.last_change = world.now();
            if begins {
                self.begun += 1;
                before(world, &fault, turn == Turn::BeginsForGood);
                self.faults.begin(world, &fault);
            } else {
                self.faults.end(world, &fault)?;
            }
            checks.faulted(world, &fault, begins);
        }
        self.faults.replacements.act(world, &self.faults.ongoing)
    }
}

fn event_of(fault: &Fault, begins: bool) -> Event {
    let settings = serde_json::to_value(fault).unwrap_or_default();
    let name = settings["kind"].as_str().unwrap_or_default();
    let machine = fault.places().first().copied().unwrap_or(Place::Client);
    if begins {
        Event::new(Kind::Fault, machine, name, fault.to_string())
    } else {
        Event::new(Kind::Repair, machine, name, format!("fault cleared: {fault}"))
    }
}

/// A panic of a node's task ends that task and nothing else, and would be seen by nobody.
fn note_panics(world: &World, faults: &Faults, checks: &mut Checks) {
    let Some(panic) = panics::take() else { return };
    // That is how redb reports some damage. The stores catch it, and replace the file.
    if faults.flipped_at.is_some() && panic.contains("/redb-") {
        cases::excused(NO_PANICS, "flipped bits");
    } else {
        checks.violated(NO_PANICS, world.now(), panic);
    }
}

fn sample(world: &mut World, checks: &mut Checks) {
    let starting =
        (0..world.node_count()).filter(|it| world.node_state(*it) == NodeState::Starting);
    let starting: Vec<_> = starting.map(|node| Place::Node(node).to_string()).collect();
    for node in 0..world.node_count() {
        let requests_in_flight =
            world.ask(node, async |node| node.cluster().metrics().requests_in_flight.get());
        let members = world.ask(node, async |node| names(&node.cluster().members().borrow()));
        let heard = world.ask(node, async |node| node.inspector().heard());
        let state = world.node_state(node);
        let peers = world.node_count() - 1;
        checks.sampled(&Sample {
            at: world.now(),
            node,
            state,
            peers,
            requests_in_flight,
            members: members.unwrap_or_default(),
            node_ids: world.node_ids().clone(),
            starting: starting.clone(),
            heard: heard.unwrap_or_default(),
        });
    }
    checks.looked(world);
}

fn names(members: &Members) -> Vec<(String, String)> {
    members.all.values().map(|member| (member.id.to_string(), member.name.clone())).collect()
}

fn report(
    seed: u64,
    world: &World,
    checks: &Checks,
    workload: &Workload,
    faults: usize,
) -> Result<Report, Error> {
    let trace = world.take_trace();
    let trace_lines = trace.lines();
    let applications = (0..world.switch_count())
        .filter_map(|switch| Some(world.switch(switch)?.counts().executions))
        .sum();
    let trace_sha256 =
        trace.finish().map_err(|source| Error::File { path: "the trace".into(), source })?;
    Ok(Report {
        seed,
        trace_sha256,
        trace_lines,
        simulated_s: world.now().0 as f64 / 1e6,
        violation: checks.violation().cloned(),
        callers: experience::finish(world.now()).experience(|it| Place::Switch(it).to_string()),
        story: Vec::new(),
        situations: checks.reached.names(),
        scripts: checks.reached.scripts.iter().cloned().collect(),
        rules: Cases::default(),
        faults,
        calls: workload.calls(),
        applications,
        commands: workload.commands(),
        listings: workload.listings(),
        writes: workload.writes(),
        archive: None,
    })
}

/// Whether a node works; for benchmarks that wait until all do.
pub(crate) fn all_up(world: &World) -> bool {
    (0..world.node_count()).all(|node| world.node_state(node) == NodeState::Up)
}
