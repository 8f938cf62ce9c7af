//! One run: a scenario, played under one seed and watched by all checkers.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple::cluster::Members;
use fipple::config::Config as NodeConfig;
use fipple::documents::CLUSTER_DATABASE;
use fipple::planted::Planted;
use fipple::switch::{Fallback, SwitchConfig};
use fipple_emulator::config::Destination;
use fipple_emulator::{Binding, Config, Disorder, Time};
use serde::{Deserialize, Serialize};

use crate::agenda::Agenda;
use crate::applications::{self, Application};
use crate::archive::{self, Archivist, Tally};
use crate::cases::{self, Cases};
use crate::checkers::{Checks, Listed, Listing, Recorded, Rest, Sample, Violation};
use crate::clock;
use crate::engine::{API_PORT, EVENT_SOCKET_PORT, NodeState, Place, Purpose, RestRequest, World};
use crate::error::Error;
use crate::experience::{self, Experience};
use crate::explain::Explanation;
use crate::faults::Faults;
use crate::filing::{FILED_DATABASE, Filing};
use crate::flows;
use crate::history::{self, Beliefs, Event, Kind};
use crate::log;
use crate::long_history::LongHistory;
use crate::neighbours::Neighbours;
use crate::office::texts::{self, Texts};
use crate::office::{self, OFFICE_DATABASE, People, ties};
use crate::outsiders::Outsiders;
use crate::panics;
use crate::planted;
use crate::prepaid::{self, Customer};
use crate::replacements;
use crate::rules::{Broken, Rules};
use crate::scenario::{Fault, Scenario};
use crate::streams::{self, Callers, STREAM_PORT};
use crate::trace::Trace;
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

/// How long the nodes may take for their listings at the end.
const LISTING_LIMIT: Duration = Duration::from_secs(20);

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
    let end = Time(0) + Duration::from_secs(scenario.disturbed_s + scenario.quiet_s);
    let last_write = Time(end.0.saturating_sub(CONVERGENCE.as_micros() as u64));
    workload.stop_writing_at(last_write);
    let full_members = world.full_members();
    // Only the archive's rule can tell whether a destroyed disk had the last copy of a document.
    let loses_disks = scenario.faults.iter().any(|timed| matches!(timed.fault, Fault::Die { .. }));
    let last_filing = if loses_disks { Time(0) } else { last_write };
    let mut filing = Filing::new(seed, full_members.clone(), last_filing, scenario.planted);
    let mut people = People::new(seed, full_members.clone(), last_write, scenario);
    let last_fault = Time(scenario.disturbed_s * 1_000_000);
    let mut neighbours =
        Neighbours::new(scenario.neighbours, seed, full_members.clone(), last_fault);
    let mut edits = LongHistory::new(scenario.neighbours.edits_of_one_document, &full_members);
    let mut customer = Customer::of(scenario, seed, &full_members);
    let mut callers = Callers::of(scenario, seed, &mut world);
    let mut application = Application::of(scenario, seed, &mut world);
    let mut texts = Texts::new(scenario, seed, full_members.clone());
    let mut archivist = Archivist::of(scenario, seed);
    let mut next_sample = Time(0);
    while (world.now() < end || archivist.as_ref().is_some_and(Archivist::is_reading))
        && checks.violation().is_none()
    {
        played.play(&mut world, &mut checks)?;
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
        outsiders.act(&mut world);
        filing.act(&mut world);
        neighbours.act(&mut world);
        edits.act(&mut world);
        if let Some(Err((rule, what))) = customer.as_mut().map(|it| it.act(&mut world)) {
            checks.violated(rule, world.now(), what);
        }
        if let Some(Err((rule, what))) = callers.as_mut().map(|it| it.act(&mut world)) {
            checks.violated(rule, world.now(), what);
        }
        if let Some(Err((rule, what))) = application.as_mut().map(|it| it.act(&mut world)) {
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
        note_panics(&world, &mut checks);
        note_broken(rules.follow()?, &world, &mut checks);
    }
    if checks.violation().is_none() {
        note_broken(rules.at_end(world.now())?, &world, &mut checks);
    }
    let feature_calls = people.episodes.take().map_or(0, office::Episodes::finish);
    if let Some(what) = played.faults.replacements.unfinished() {
        checks.violated(replacements::RULE, world.now(), what);
    }
    if let Some(archivist) = archivist.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = archivist.at_rest(&world, &played.faults)
    {
        checks.violated(rule, world.now(), what);
    }
    if let Err(what) = texts.at_rest(world.now()) {
        checks.violated(texts::RULE, world.now(), what);
    }
    if let Some(customer) = customer.as_mut().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = customer.at_rest(&mut world)
    {
        checks.violated(rule, world.now(), what);
    }
    if let Some(callers) = callers.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = callers.at_rest()
    {
        checks.violated(rule, world.now(), what);
    }
    if let Some(application) = application.as_ref().filter(|_| checks.violation().is_none())
        && let Err((rule, what)) = application.at_rest(&world)
    {
        checks.violated(rule, world.now(), what);
    }
    if checks.violation().is_none() {
        let acknowledged = workload.acknowledged().clone();
        let quiet_since = played.last_ended;
        let listings = list(&mut world, &mut checks);
        let office = documents(&mut world, full_members.clone(), OFFICE_DATABASE);
        let filed = documents(&mut world, full_members, FILED_DATABASE);
        let documents = documents(&mut world, 0..scenario.nodes, CLUSTER_DATABASE);
        let recorded = recorded(&mut world);
        let indexed = indexed(&mut world);
        let mut expected = filing.filed().clone();
        expected.extend(edits.expected());
        let rest = Rest {
            world: &world,
            quiet_since,
            listings,
            documents,
            acknowledged: &acknowledged,
            filed,
            expected: &expected,
            listed: filing.listed().collect(),
            office,
            recorded,
            indexed,
            far: &scenario.far,
            changes: neighbours.changes(),
        };
        checks.at_rest(&rest);
    }
    let mut report = report(seed, &world, &checks, &workload, played.begun)?;
    report.calls += customer.map_or(0, |it| it.calls) + callers.map_or(0, |it| it.calls);
    report.calls += feature_calls + people.ties.take().map_or(0, ties::Ties::finish);
    report.calls += archivist.as_ref().map_or(0, Archivist::calls);
    report.calls += application.as_ref().map_or(0, Application::calls);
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

/// The records of the office's legs, as each node has them.
fn recorded(world: &mut World) -> Vec<(usize, Vec<Recorded>)> {
    let account = OFFICE_DATABASE.trim_start_matches("account.");
    let (count, started_ms) = (world.node_count(), clock::EPOCH.as_millis() as u64);
    let read = |node: usize| {
        let found = world.ask(node, async |node| node.inspector().recorded(account).await)?;
        // A node's own clock may be off.
        let at = |at_ms: u64| Time(at_ms.saturating_sub(started_ms) * 1_000);
        let legs = found.into_iter().map(|(uuid, at_ms)| Recorded { uuid, at: at(at_ms) });
        Some((node, legs.collect()))
    };
    (0..count).filter_map(read).collect()
}

/// The same legs as each node's search finds them.
fn indexed(world: &mut World) -> BTreeMap<usize, Vec<String>> {
    let (account, count) = (OFFICE_DATABASE.trim_start_matches("account."), world.node_count());
    let search = |node| {
        Some((node, world.ask(node, async |node| node.inspector().indexed(account).await)??))
    };
    (0..count).filter_map(search).collect()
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
        let number = world.add_switch(config)?;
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
    if scenario.prepaid.calls_per_100_s > 0 {
        // The thief of an edge removes its own checks.
        scenario.edges.iter().for_each(|edge| world.plant_in_node(edge - 1, Planted::TrustsEdges));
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
    agenda: Agenda<(Fault, bool)>,
    begun: usize,
    last_ended: Time,
}

impl Played {
    fn plan(scenario: &Scenario) -> Self {
        let mut agenda = Agenda::default();
        for timed in &scenario.faults {
            let begin = timed.at_ms.min(scenario.disturbed_s * 1_000);
            let end = timed.at_ms.saturating_add(timed.for_ms).min(scenario.disturbed_s * 1_000);
            agenda.add(Time(begin * 1_000), (timed.fault.clone(), true));
            agenda.add(Time(end * 1_000), (timed.fault.clone(), false));
        }
        Self { faults: Faults::new(scenario), agenda, begun: 0, last_ended: Time(0) }
    }

    fn play(&mut self, world: &mut World, checks: &mut Checks) -> Result<(), Error> {
        while let Some((fault, begins)) = self.agenda.next_due(world.now()) {
            // A replacement lasts until the new machine runs.
            if !begins && fault.replaced().is_some_and(|it| !self.faults.replacements.finish(it)) {
                self.agenda.add(world.now() + SAMPLE_INTERVAL, (fault, false));
                continue;
            }
            let word = if begins { "begins" } else { "ends" };
            world.record(format_args!("fault {word}: {fault:?}"));
            history::note(event_of(&fault, begins));
            if begins {
                self.begun += 1;
                self.faults.begin(world, &fault);
            } else {
                self.last_ended = world.now();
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
fn note_panics(world: &World, checks: &mut Checks) {
    if let Some(panic) = panics::take() {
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

/// What every node lists, asked by REST.
fn list(world: &mut World, checks: &mut Checks) -> Vec<(usize, Listing)> {
    // Answers to what people asked come first; theirs are listings of another moment.
    let end = world.now() + LISTING_LIMIT;
    let asked = world.now();
    for node in 0..world.node_count() {
        let request = RestRequest {
            method: "GET",
            path: "/v2/channels".into(),
            body: None,
            purpose: Purpose::List,
        };
        world.send_rest(node, request);
    }
    let mut listings: BTreeMap<usize, Listing> = BTreeMap::new();
    while listings.len() < world.node_count() && world.now() < end {
        world.step(checks);
        note_panics(world, checks);
        while let Some(answer) = world.next_answer() {
            checks.answered(&answer);
            if answer.asked >= asked && answer.purpose == Purpose::List {
                let channels = answer.outcome.and_then(|(status, body)| read_list(status, &body));
                listings.insert(answer.node, Listing { asked, at: answer.at, channels });
            }
        }
    }
    let missing = || Listing { asked, at: end, channels: Err("no answer in time".to_owned()) };
    (0..world.node_count())
        .map(|node| (node, listings.remove(&node).unwrap_or_else(missing)))
        .collect()
}

fn read_list(status: u16, body: &[u8]) -> Result<BTreeMap<String, Listed>, String> {
    /// REST's envelope, as far as it is looked at.
    #[derive(Deserialize)]
    struct Envelope {
        data: Vec<Listed>,
        #[serde(default)]
        unanswered: Vec<serde_json::Value>,
    }
    let text = || String::from_utf8_lossy(body).into_owned();
    if status != 200 {
        return Err(format!("status {status}: {}", text()));
    }
    let envelope: Envelope =
        serde_json::from_slice(body).map_err(|error| format!("{error}: {}", text()))?;
    if !envelope.unanswered.is_empty() {
        return Err(format!("some nodes did not answer: {:?}", envelope.unanswered));
    }
    Ok(envelope.data.into_iter().map(|listed| (listed.uuid.clone(), listed)).collect())
}

/// What these nodes have of a database.
fn documents(
    world: &mut World,
    nodes: impl IntoIterator<Item = usize>,
    database: &str,
) -> Vec<(usize, Option<Vec<fipple_crdt::Entry>>)> {
    let read =
        async |node: &fipple::Node| node.documents().list(database, None, usize::MAX).await.ok();
    nodes.into_iter().map(|number| (number, world.ask(number, read).flatten())).collect()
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
