//! Scenarios: the machines, the workload and the faults of a run, from a TOML file or a seed.

mod fault;
mod generator;
mod machines;
mod shapes;
mod swarm;
mod tenants;
mod timing;

use std::collections::BTreeSet;
use std::ops::{Not, RangeInclusive};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::engine::Place;
use crate::engine::{NODES_MAX, SWITCHES_MAX};
use crate::error::Error;
use crate::network::LinkQuality;
use crate::network::links::LATENCY_MAX_MS;
use crate::office::ties;
use crate::rules::{Rule, Rules};
use crate::trunks::Trunks;

pub use fault::{Fault, TimedFault};
pub use tenants::{Applications, Archive, Prepaid, Streams};

/// Faults of one scenario: more than a person can follow.
pub(crate) const FAULTS_MAX: usize = 10_000;

/// The longest scenario, in simulated seconds: a day, for soak tests.
pub(crate) const SECONDS_MAX: u64 = 86_400;

/// The highest rate of the workload, per 100 simulated seconds: a node has to handle 300 calls a
/// second.
pub(crate) const PER_100_S_MAX: u64 = 30_000;

/// How many of 100 calls come from phones, unless a scenario says otherwise.
pub(crate) const PHONE_CALLS_PERCENT: u64 = 70;

/// Commands for one call.
pub(crate) const COMMANDS_PER_CALL_MAX: u64 = 1_000;

/// How far a clock may be off, in milliseconds: back to 1970, or as far ahead.
pub(crate) const CLOCK_OFFSET_MAX_MS: u64 = 1_795_406_400_000;

/// The most that a clock may run fast or slow, in ppm: 10 %, far more than any real clock.
pub(crate) const DRIFT_MAX_PPM: u64 = 100_000;

/// The machines, workload and faults of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Scenario {
    /// The seed, if the command line has none.
    pub seed: Option<u64>,
    /// Whether the seed draws faults, beyond those in `faults`. It then also draws the machines,
    /// `script_pause_ms` and `disturbed_s`, as far as they are not in `given`.
    #[serde(skip_serializing_if = "Not::not")]
    pub draws_faults: bool,
    /// The names of the settings that the file or the command line has set.
    #[serde(skip)]
    pub given: BTreeSet<String>,
    /// The number of nodes: `node1` and so on. Each has all switches in its settings, except
    /// the managed ones of others.
    pub nodes: usize,
    /// The numbers of the nodes that are edges, from 2. Each is behind a router that lets in only
    /// replies.
    pub edges: Vec<usize>,
    /// Whether the edges keep the office's account. They need it to copy its phones to a switch.
    pub edges_keep_office: bool,
    /// The numbers of the nodes that speak a later protocol version.
    pub upgraded: Vec<usize>,
    /// The numbers of the nodes that speak it once a fault has restarted them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub upgraded_on_restart: Vec<usize>,
    /// The numbers of the full members that are in a second zone.
    pub far: Vec<usize>,
    /// The number of switches: `fs1` and so on.
    pub switches: usize,
    /// The numbers of the managed switches. Each belongs to the node with the same number, and
    /// other nodes reach it through its keeper.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub managed: Vec<usize>,
    /// The numbers of the switches, from 1, whose scripts are from the release before.
    pub old_scripts: Vec<usize>,
    /// How long faults can begin, in simulated seconds.
    pub disturbed_s: u64,
    /// How long calls keep coming after that. The run then lasts until every case is decided.
    pub quiet_s: u64,
    /// A planted bug, to test the checkers.
    pub planted: Option<PlantedBug>,
    /// The quality of links without a fault.
    pub network: LinkQuality,
    /// How many of a million events of a switch are overtaken by others. A busy real one had 60.
    pub disorder_ppm: u64,
    /// How long a script on a switch may be delayed at each command, in milliseconds. Other things
    /// happen in the meantime, as on a real switch, where scripts run in threads.
    pub script_pause_ms: u64,
    /// What callers and users do.
    pub workload: Workload,
    /// What other tenants do.
    pub neighbours: Neighbours,
    /// What a customer with prepaid credit does.
    pub prepaid: Prepaid,
    /// Calls that a program answers.
    pub streams: Streams,
    /// What an account's application does.
    #[serde(skip_serializing_if = "Applications::is_off")]
    pub applications: Applications,
    /// What an account with three trunks does.
    #[serde(skip_serializing_if = "Trunks::is_off")]
    pub trunks: Trunks,
    /// What a tenant stores and reads back.
    #[serde(skip_serializing_if = "Archive::is_off")]
    pub archive: Archive,
    /// Nodes whose clocks are off from the start.
    pub clocks: Vec<ClockSetting>,
    /// What breaks, and when.
    pub faults: Vec<TimedFault>,
    /// Further rules that must never be broken.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<Rule>,
}

/// What callers and users do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Workload {
    /// Calls to all switches together, in 100 seconds.
    pub calls_per_100_s: u64,
    /// How many of 100 calls come from phones of an account. Its callflows decide their steps. The
    /// others follow a `[[flow]]`.
    pub phone_calls_percent: u64,
    /// Calls that customers make through a carrier, in 100 seconds. The phones that they reach
    /// forward them, transfer them, or connect them with other phones.
    pub customers_per_100_s: u64,
    /// After this time a caller hangs up at the latest, in seconds. Most wait at least half of it.
    pub patience_s: u64,
    /// REST commands for each call that waits for them, on average.
    pub commands_per_call: u64,
    /// Writes to documents on all nodes together, in 100 seconds.
    pub writes_per_100_s: u64,
    /// REST requests that list all channels, in 100 seconds.
    pub listings_per_100_s: u64,
    /// Calls that programs start by REST, in 100 seconds.
    pub originated_per_100_s: u64,
    /// How often another program interrupts what a call plays, in 100 seconds.
    pub interruptions_per_100_s: u64,
    /// Text messages that phones and programs send to a phone of the office, in 100 seconds.
    pub texts_per_100_s: u64,
    /// Episodes of parking, pickup, queues, conferences and emergency callbacks in 100 seconds.
    /// Each has several calls, and a switch plays one episode of each feature at a time.
    pub features_per_100_s: u64,
    /// Calls to a phone at another switch, in 100 seconds. They need 2 to 4 switches, all managed,
    /// and no other traffic to the office's phones, whose rules follow a call on one switch only.
    pub tie_calls_per_100_s: u64,
}

/// What other tenants do. By default there are none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Neighbours {
    /// Documents that an account with a working webhook creates, in 100 seconds.
    pub changes_per_100_s: u64,
    /// Accounts that create a document every second, and whose web server never answers.
    pub hanging_accounts: u64,
    /// Connections that a program keeps open at each full member, with requests that never end.
    pub flooding_connections: u64,
    /// How often the first full member edits a document of which the last one edits another field.
    /// Then the first one deletes it.
    pub edits_of_one_document: u64,
}

/// The most accounts, connections and edits of neighbours: more than a node has places for.
const NEIGHBOURS_MAX: u64 = 10_000;

/// A node with a wrong clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClockSetting {
    /// Its number, from 1.
    pub node: usize,
    /// How far its clock is ahead, in milliseconds.
    #[serde(default)]
    pub offset_ms: i64,
    /// How much too fast its clock runs, in ppm.
    #[serde(default)]
    pub drift_ppm: i32,
}

/// Bugs that the simulator can plant. The comments are the help of `--plant`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum PlantedBug {
    /// Nodes control a switch although another node holds its gate, and the script on the switch
    /// does not check the gate
    IgnoredRefusal,
    /// Nodes do not learn that a call has ended
    MissedHangups,
    /// The disks of all nodes claim to have synced data that they have not written
    IgnoredSync,
    /// The script on the switch runs each step of a flow twice
    RepeatedSteps,
    /// Each command that plays something reaches the switch 300 times
    FloodedQueue,
    /// Steps that should play something reach the switch as a different step
    ChangedSteps,
    /// Nodes acknowledge writes that they have not made
    ForgottenWrites,
    /// The script on the switch runs each REST command twice
    RepeatedCommands,
    /// The script on the switch lowers epochs instead of raising them
    FallingEpochs,
    /// The script on the switch does not check the epoch of a step
    UncheckedEpoch,
    /// The script on the switch does not check the epoch of a command
    UnfencedQueue,
    /// A node that attaches to a switch reads the calls before it raises their epochs
    SnapshotBeforeEpoch,
    /// After a takeover the new owner waits for the running step, even if the switch rejects it
    FinalAdoption,
    /// A node still chooses owners after it has lost the gate, and the script on the switch does
    /// not check the gate
    AppointsAfterLoss,
    /// Nodes acknowledge writes before they are on disk
    EarlyAcknowledgement,
    /// Nodes forget deleted documents before all members know that they were deleted
    EarlyForgetting,
    /// A node merges a change of a document though one that it builds on is lost.
    LostBase,
    /// The history of a document is restarted before all members have seen the old one.
    EarlyGeneration,
    /// A node deletes the record of a call, but does not store the message that the caller left
    LostMessages,
    /// A node does not tell programs that events are missing.
    HiddenGaps,
    /// A node notes that an event for a webhook has arrived before the web server has answered
    SettledEarly,
    /// After a restart, a node sends webhooks only what is new
    BegunAtPresent,
    /// A node never copies a record that no other node took at once
    ForgetsUncopied,
    /// A node sends one event at a time, for the account with the lowest ID first
    OneOrder,
    /// A node notes that records are in the index before they are
    IndexAhead,
    /// A node serves requests first come, first served, and reserves no slots
    NoReserve,
    /// The delete of a very long history names only the changes that fit into one
    ShortDeletes,
    /// A node stores each message again, under a name of its own
    DoubledMessages,
    /// REST reports successful requests as failed
    FailingRest,
    /// Renewals of leases do not reach the switch
    ForgottenLeases,
    /// Leases are renewed for less time than a takeover takes
    ShortLeases,
    /// A node that takes over a call starts its callflow from the beginning
    LostCursor,
    /// Owners decide the second step of a callflow again when it has run
    DecidedTwice,
    /// The script on the switch does not take the position of a recovered call from its owner
    ForgottenPosition,
    /// Each time that an owner decides to switch do not disturb on, it switches it over
    ToggledTwice,
    /// A node that takes over a switch gives up after 2 seconds, and the next one starts from zero
    ImpatientTakeover,
    /// A node answers that a call is gone before it has read all calls of the switch
    HastyAnswer,
    /// Nodes never check whether they can reach the owners of calls
    UnwatchedOwners,
    /// A phone that transfers a customer lends him its rights until his call ends
    LentRights,
    /// The script on the switch forgets who pays for a call to a carrier
    UnpaidCalls,
    /// A phone that forwards a call sends the caller away, and nobody counts how often
    EndlessForwards,
    /// Nobody takes care of a caller who was transferred to a phone that nobody answers
    ForgottenCallers,
    /// A caller who waits between two steps gets no comfort tone
    DeadAir,
    /// Members change what others have signed about themselves, and nodes believe it
    ForgedFacts,
    /// A pot adds up the totals that it takes, instead of keeping the largest
    AddedTotals,
    /// Each pot gets all payments
    PaidTwice,
    /// Prepaid legs end at their last paid second, without a reserve for the scheduler
    NoGuard,
    /// Two scripts can change a pot at once
    UnlockedPots,
    /// After a power cut, a pot opens with its old file
    OldPot,
    /// A pot whose file is missing opens empty
    EmptyPot,
    /// Opening a pot settles the legs that are running
    SettledEarlyLegs,
    /// Money that arrives in a pot is not reserved for the calls that wait for it
    UnservedCalls,
    /// A leg is booked twice
    BookedTwice,
    /// The hold of a leg that died with its switch is never settled
    ForgottenHolds,
    /// Money on its way to a switch is lost when that switch is written off
    LostInTransit,
    /// A debit is paid out although no node has a copy of the pot
    UncopiedDebit,
    /// A pot books another length than the leg's record has
    BookedOtherLength,
    /// After a crash, prepaid legs get no timers until a node is attached
    SweepNeedsNode,
    /// Full members accept a payment that an edge has written
    EdgePayment,
    /// A stream ends with the node that carries it
    SingleCarrier,
    /// The script on the switch reports text messages as delivered that it has not sent
    UnsentTexts,
    /// The script on the switch parks all callers in one slot
    SharedSlot,
    /// Pickup takes the call that has rung longest, at whichever phone
    BlindPickup,
    /// A queue serves the caller who came last
    LostPosition,
    /// Each switch takes itself for the home of conferences and queues
    OwnHomes,
    /// Any PIN opens a conference
    AnyPin,
    /// While no node runs, callers in slots, queues and conferences go to the fallback
    EjectedWaiters,
    /// A standby keeps a managed switch although the switch's own node is back
    KeptSwitch,
    /// The survivors do not restore the second copy after a member has died
    NoRepair,
    /// A node leaves without handing over its log and its audio
    NoHandover,
    /// Sums claim to be whole while the members with the only copies are down
    PartialSums,
    /// A node deletes old data by its own clock, which no other member has confirmed
    UnconfirmedClock,
    /// A node with a full disk keeps its duties
    KeptDuties,
    /// The script for emergency calls crashes, so the dialplan's fallback connects them
    CrashedScript,
    /// A full switch refuses a PSAP's callback
    RefusedCallback,
    /// A switch does not tell nodes which phone has made an emergency call
    MisroutedCallback,
    /// A switch confirms the copy of its phones, but does not keep it
    DroppedPhoneCopy,
    /// A switch refuses to register phones that it knows only from its copy
    UnusablePhoneCopy,
    /// A switch never sends a call through a third one
    NoRelay,
    /// The script on the switch dials no second trunk for a call
    OneTrunk,
    /// An outside number in a ring group is tried on one trunk only
    NoStandby,
    /// A switch follows a carrier's redirect to any server
    ForeignRedirect,
    /// The requests of the first node to an application lack the caller's digits
    LostDigits,
    /// The first node gives its requests other idempotency tokens than the other nodes
    OwnTokens,
    /// The first node ignores idempotency keys
    IgnoredKey,
}

impl Default for Scenario {
    /// Three nodes, two switches, a minute of calls, and no faults.
    fn default() -> Self {
        Self {
            seed: None,
            draws_faults: false,
            given: BTreeSet::new(),
            nodes: 3,
            edges: Vec::new(),
            edges_keep_office: false,
            upgraded: Vec::new(),
            upgraded_on_restart: Vec::new(),
            far: Vec::new(),
            switches: 2,
            managed: Vec::new(),
            old_scripts: Vec::new(),
            disturbed_s: 60,
            quiet_s: 30,
            planted: None,
            network: LinkQuality::default(),
            disorder_ppm: 60,
            script_pause_ms: 0,
            workload: Workload::default(),
            neighbours: Neighbours::default(),
            prepaid: Prepaid::default(),
            streams: Streams::default(),
            applications: Applications::default(),
            trunks: Trunks::default(),
            archive: Archive::default(),
            clocks: Vec::new(),
            faults: Vec::new(),
            rules: Vec::new(),
        }
    }
}

impl Default for Workload {
    /// A small office on a busy morning.
    fn default() -> Self {
        Self {
            calls_per_100_s: 100,
            phone_calls_percent: PHONE_CALLS_PERCENT,
            customers_per_100_s: 10,
            patience_s: 40,
            commands_per_call: 3,
            writes_per_100_s: 20,
            listings_per_100_s: 20,
            originated_per_100_s: 0,
            interruptions_per_100_s: 0,
            texts_per_100_s: 0,
            features_per_100_s: 0,
            tie_calls_per_100_s: 0,
        }
    }
}

impl Scenario {
    /// The index of the edge that forges a payment. There is only one: two would accept each
    /// other's forgeries, and could then never fetch a full member's documents again.
    pub(crate) fn stolen_edge(&self) -> Option<usize> {
        self.edges.first().filter(|_| !self.prepaid.is_off()).map(|number| number - 1)
    }

    /// The nodes that a switch asks about phones, from 0: one, and another for when it does not
    /// answer. A managed switch asks its own node, and then its keeper.
    pub(crate) fn directory_nodes(&self, switch: usize) -> Vec<usize> {
        if self.managed.contains(&(switch + 1)) {
            return vec![switch];
        }
        let full = self.full_members();
        full.clone().cycle().skip(switch).take(full.count().min(2)).collect()
    }

    /// The nodes that are no edges, from 0.
    pub(crate) fn full_members(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.nodes).filter(|node| !self.edges.contains(&(node + 1)))
    }

    /// The nodes whose machines the simulator can replace, from 0.
    fn replaceable(&self) -> Vec<usize> {
        let has_peer = self.full_members().count() > 1;
        self.full_members().filter(|node| has_peer && !self.managed.contains(&(node + 1))).collect()
    }

    /// The same with these numbers of nodes and switches, which the seed then leaves alone.
    #[must_use]
    pub fn with_counts(mut self, nodes: Option<usize>, switches: Option<usize>) -> Self {
        self.nodes = nodes.unwrap_or(self.nodes);
        self.switches = switches.unwrap_or(self.switches);
        self.given.extend(nodes.map(|_| "nodes".to_owned()));
        self.given.extend(switches.map(|_| "switches".to_owned()));
        self
    }

    /// Reads a scenario from a TOML file.
    ///
    /// # Errors
    /// [`Error::File`], [`Error::Scenario`].
    #[expect(
        clippy::disallowed_methods,
        reason = "a scenario is written by people, on the real disk"
    )]
    pub fn from_file(path: &Path) -> Result<Self, Error> {
        let text = std::fs::read_to_string(path)
            .map_err(|source| Error::File { path: path.to_owned(), source })?;
        let scenario = Self::from_toml(&text).map_err(|problem| Error::Scenario {
            problem: format!("{}: {problem}", path.display()),
        })?;
        Rules::new(&scenario.rules)?;
        Ok(scenario)
    }

    fn from_toml(text: &str) -> Result<Self, String> {
        let table: toml::Table = toml::from_str(text).map_err(|error| error.to_string())?;
        if table.is_empty() {
            return Err(
                "the file sets nothing. `fipple-sim run --print-scenario` prints an example".into(),
            );
        }
        let mut scenario: Self = toml::from_str(text).map_err(|error| error.to_string())?;
        scenario.given = table.into_iter().map(|(setting, _)| setting).collect();
        scenario.check_numbers()?;
        scenario.check_faults()?;
        Ok(scenario)
    }

    /// The scenario as a TOML file.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }

    /// Checks that everything it names exists, and that all numbers are in range.
    ///
    /// # Errors
    /// [`Error::Scenario`].
    pub fn check(&self) -> Result<(), Error> {
        self.check_numbers()
            .and_then(|()| self.check_faults())
            .and_then(|()| self.check_replacements())
            .map_err(|problem| Error::Scenario { problem })
    }

    fn check_numbers(&self) -> Result<(), String> {
        within("nodes", self.nodes as u64, 1..=NODES_MAX as u64)?;
        self.check_tenants()?;
        // The first node creates the cluster and lets the others join.
        self.edges
            .iter()
            .try_for_each(|edge| within("a node in edges", *edge as u64, 2..=self.nodes as u64))?;
        let nodes = 1..=self.nodes as u64;
        self.upgraded
            .iter()
            .try_for_each(|node| within("a node in upgraded", *node as u64, nodes.clone()))?;
        self.upgraded_on_restart.iter().try_for_each(|node| {
            within("a node in upgraded_on_restart", *node as u64, nodes.clone())
        })?;
        self.far
            .iter()
            .try_for_each(|node| within("a node in far", *node as u64, nodes.clone()))?;
        if let Some(edge) = self.far.iter().find(|node| self.edges.contains(node)) {
            return Err(format!("node{edge} is an edge, but only full members can be in `far`"));
        }
        let neighbours = self.neighbours;
        within("changes_per_100_s", neighbours.changes_per_100_s, 0..=PER_100_S_MAX)?;
        within("hanging_accounts", neighbours.hanging_accounts, 0..=NEIGHBOURS_MAX)?;
        within("flooding_connections", neighbours.flooding_connections, 0..=NEIGHBOURS_MAX)?;
        within("edits_of_one_document", neighbours.edits_of_one_document, 0..=NEIGHBOURS_MAX)?;
        within("trunks.calls_per_100_s", self.trunks.calls_per_100_s, 0..=Trunks::PER_100_S_MAX)?;
        within("outages_per_100_s", self.trunks.outages_per_100_s, 0..=Trunks::PER_100_S_MAX)?;
        within("switches", self.switches as u64, 1..=SWITCHES_MAX as u64)?;
        self.old_scripts.iter().try_for_each(|switch| {
            within("a switch in old_scripts", *switch as u64, 1..=self.switches as u64)
        })?;
        self.managed.iter().try_for_each(|switch| {
            within("a switch in managed", *switch as u64, 1..=self.switches.min(self.nodes) as u64)
        })?;
        within("disturbed_s", self.disturbed_s, 0..=SECONDS_MAX)?;
        within("quiet_s", self.quiet_s, 0..=SECONDS_MAX)?;
        within(
            "disturbed_s and quiet_s together",
            self.disturbed_s + self.quiet_s,
            1..=SECONDS_MAX,
        )?;
        within("disorder_ppm", self.disorder_ppm, 0..=1_000_000)?;
        within("script_pause_ms", self.script_pause_ms, 0..=LATENCY_MAX_MS)?;
        self.network.check("network")?;
        let Workload {
            calls_per_100_s,
            phone_calls_percent,
            customers_per_100_s,
            patience_s,
            commands_per_call,
            writes_per_100_s,
            listings_per_100_s,
            originated_per_100_s,
            interruptions_per_100_s,
            texts_per_100_s,
            features_per_100_s,
            tie_calls_per_100_s,
        } = self.workload;
        within("calls_per_100_s", calls_per_100_s, 0..=PER_100_S_MAX)?;
        within("phone_calls_percent", phone_calls_percent, 0..=100)?;
        within("customers_per_100_s", customers_per_100_s, 0..=PER_100_S_MAX)?;
        within("patience_s", patience_s, 1..=SECONDS_MAX)?;
        within("commands_per_call", commands_per_call, 0..=COMMANDS_PER_CALL_MAX)?;
        within("writes_per_100_s", writes_per_100_s, 0..=PER_100_S_MAX)?;
        within("listings_per_100_s", listings_per_100_s, 0..=PER_100_S_MAX)?;
        within("originated_per_100_s", originated_per_100_s, 0..=PER_100_S_MAX)?;
        within("interruptions_per_100_s", interruptions_per_100_s, 0..=PER_100_S_MAX)?;
        within("texts_per_100_s", texts_per_100_s, 0..=PER_100_S_MAX)?;
        within("features_per_100_s", features_per_100_s, 0..=PER_100_S_MAX)?;
        within("tie_calls_per_100_s", tie_calls_per_100_s, 0..=PER_100_S_MAX)?;
        if tie_calls_per_100_s > 0 {
            self.check_ties()?;
        }
        for clock in &self.clocks {
            within("node in clocks", clock.node as u64, 1..=self.nodes as u64)?;
            within(
                "offset_ms without its sign",
                clock.offset_ms.unsigned_abs(),
                0..=CLOCK_OFFSET_MAX_MS,
            )?;
            within(
                "drift_ppm without its sign",
                clock.drift_ppm.unsigned_abs().into(),
                0..=DRIFT_MAX_PPM,
            )?;
        }
        Ok(())
    }

    fn check_ties(&self) -> Result<(), String> {
        within("switches with tie calls", self.switches as u64, 2..=ties::PHONES.len() as u64)?;
        if (1..=self.switches).any(|it| !self.managed.contains(&it)) || !self.old_scripts.is_empty()
        {
            return Err("tie calls need all switches in `managed`, and no `old_scripts`".into());
        }
        let load = &self.workload;
        let others = [
            ("phone_calls_percent", load.phone_calls_percent.min(load.calls_per_100_s)),
            ("customers_per_100_s", load.customers_per_100_s),
            ("texts_per_100_s", load.texts_per_100_s),
            ("features_per_100_s", load.features_per_100_s),
        ];
        let other = others.iter().find(|(_, rate)| *rate > 0);
        other.map_or(Ok(()), |(name, _)| Err(format!("tie calls need {name} = 0")))
    }

    fn check_faults(&self) -> Result<(), String> {
        within("the number of faults", self.faults.len() as u64, 0..=FAULTS_MAX as u64)?;
        for timed in &self.faults {
            if let Fault::KillKeeper { place } | Fault::PauseKeeper { place } = timed.fault
                && !self.managed.iter().any(|number| place == Place::Switch(number - 1))
            {
                return Err(format!("{place} has no keeper: only the switches in `managed` do"));
            }
        }
        let exists = |place: &Place| match place {
            Place::Node(node) => *node < self.nodes,
            Place::Switch(switch) => *switch < self.switches,
            Place::Client => true,
        };
        for TimedFault { at_ms, for_ms, fault } in &self.faults {
            fault.check()?;
            if let Some(unknown) = fault.places().iter().find(|place| !exists(place)) {
                return Err(format!(
                    "a fault names {unknown}, but there are only node1 to node{}, fs1 to fs{} and \
                     client",
                    self.nodes, self.switches
                ));
            }
            if let Fault::RestartRouter { place: Place::Node(node) } = fault
                && !self.edges.contains(&(node + 1))
            {
                return Err(format!(
                    "node{} has no router to restart, because it is not an edge",
                    node + 1
                ));
            }
            within("at_ms of a fault", *at_ms, 0..=self.disturbed_s * 1_000)?;
            within("for_ms of a fault", *for_ms, 0..=TimedFault::FOREVER_MS)?;
        }
        if self.neighbours.edits_of_one_document > 0 && self.permanent_faults().next().is_some() {
            return Err("edits_of_one_document needs every fault to be repaired".into());
        }
        Ok(())
    }

    fn check_replacements(&self) -> Result<(), String> {
        let mut replaced = self.faults.iter().filter_map(|timed| timed.fault.replaced());
        match replaced.find(|node| !self.replaceable().contains(node)) {
            Some(node) => Err(format!(
                "{} cannot be replaced: it is an edge, has a managed switch, or is the only full \
                 member",
                Place::Node(node)
            )),
            None => Ok(()),
        }
    }
}

/// Checks that a number is in range. If it is not, the error names it.
pub(crate) fn within(name: &str, value: u64, range: RangeInclusive<u64>) -> Result<(), String> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(format!("{name} is {value}, but must be between {} and {}", range.start(), range.end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_is_the_same_after_a_round_through_its_file() {
        for seed in 0..50 {
            let scenario = Scenario::swarm(seed, None, None);
            scenario.check().unwrap();
            assert_eq!(toml::from_str::<Scenario>(&scenario.to_toml()).unwrap(), scenario);
        }
    }

    #[test]
    fn what_is_not_there_is_named() {
        let text =
            "nodes = 2\n[[faults]]\nat_ms = 1\nfor_ms = 1\nkind = \"kill\"\nplace = \"node3\"\n";
        let problem = |text: &str| {
            let read = toml::from_str::<Scenario>(text).map_err(|error| error.to_string());
            read.and_then(|scenario| scenario.check().map_err(|error| error.to_string()))
                .unwrap_err()
        };
        for (text, named) in [
            (text.to_owned(), "node3"),
            (text.replace("node3", "client"), "client"),
            (text.replace("node3", "node1") + "foo = 3\n", "foo"),
            (
                text.replace("node3", "node1").replace("at_ms = 1", "at_ms = 18446744073709551615"),
                "at_ms",
            ),
            ("[workload]\ntie_calls_per_100_s = 1".into(), "managed"),
            ("edges = [1]".into(), "in edges"),
            ("edges = [3]\nfar = [3]".into(), "only full members"),
            ("prepaid.debits_per_100_s = 1001".into(), "debits_per_100_s"),
            (text.replace("node3", "node1").replace("kill", "restart_router"), "no router"),
            ("disturbed_s = 0\nquiet_s = 0".into(), "quiet_s"),
            ("[network]\nlatency_min_ms = 0".into(), "latency_min_ms"),
            ("[network]\nlatency_min_ms = 9\nlatency_max_ms = 8".into(), "latency_max_ms"),
            ("[network]\nloss_ppm = 5000000".into(), "loss_ppm"),
            ("[workload]\ncalls_per_100_s = 9223372036854775807".into(), "calls_per_100_s"),
            ("[[clocks]]\nnode = 1\noffset_ms = 9223372036854775807".into(), "offset_ms"),
            ("[[clocks]]\nnode = 1\ndrift_ppm = -2147483648".into(), "drift_ppm"),
        ] {
            let said = problem(&text);
            assert!(said.contains(named), "{text}: {said}");
        }
        assert!(toml::from_str::<Scenario>("nodse = 2").unwrap_err().to_string().contains("nodse"));
        assert!(toml::from_str::<Scenario>(&text.replace("node3", "tower")).is_err());
    }
}
