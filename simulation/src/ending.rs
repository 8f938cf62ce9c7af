//! The end of a run: reads what the nodes have, until the checkers have decided every case.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple::Node;
use fipple::documents::CLUSTER_DATABASE;
use fipple_emulator::Time;
use serde::Deserialize;

use crate::checkers::{Checks, Listed, Listing, Recorded, Replicas};
use crate::clock;
use crate::engine::{Place, Purpose, RestAnswer, RestRequest, World};
use crate::filing::FILED_DATABASE;
use crate::groups::Groups;
use crate::office::OFFICE_DATABASE;
use crate::scenario::{Fault, Scenario};

/// How often the open cases are looked at again.
const LOOK_INTERVAL: Duration = Duration::from_secs(3);

/// How long a run may go on for open cases. No rule's deadline is half as long.
const OVERTIME_MAX: Duration = Duration::from_secs(600);

/// How long the nodes may take for their listings.
const LISTING_LIMIT: Duration = Duration::from_secs(20);

pub(crate) struct Ending {
    next_look: Time,
    latest: Time,
    /// When each CDR was first seen, since the clock of its node may be far ahead.
    first_seen: BTreeMap<String, Time>,
}

impl Ending {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let earliest = scenario.earliest_end();
        Self { next_look: earliest, latest: earliest + OVERTIME_MAX, first_seen: BTreeMap::new() }
    }

    pub(crate) fn is_due(&self, now: Time) -> bool {
        now >= self.next_look
    }

    pub(crate) fn is_overdue(&self, now: Time) -> bool {
        now >= self.latest
    }

    /// What the nodes of all groups have now.
    pub(crate) fn look(&mut self, world: &mut World, groups: &Groups) -> Replicas {
        self.next_look = world.now() + LOOK_INTERVAL;
        let nodes: Vec<_> = groups.all.iter().flat_map(|it| &it.nodes).copied().collect();
        let full: Vec<_> = groups.all.iter().flat_map(|it| &it.full_members).copied().collect();
        let account = OFFICE_DATABASE.trim_start_matches("account.");
        let mut replicas = Replicas {
            documents: documents(world, &nodes, CLUSTER_DATABASE),
            filed: documents(world, &full, FILED_DATABASE),
            office: documents(world, &full, OFFICE_DATABASE),
            recorded: Vec::new(),
            indexed: BTreeMap::new(),
        };
        for node in nodes {
            let found = world.ask(node, async |node| node.inspector().recorded(account).await);
            let legs = found.into_iter().flatten().map(|leg| self.date(leg, world.now()));
            replicas.recorded.push((node, legs.collect()));
            let found = world.ask(node, async |node| node.inspector().indexed(account).await);
            replicas.indexed.extend(found.flatten().map(|legs| (node, legs)));
        }
        replicas
    }

    fn date(&mut self, (uuid, stored_at_ms): (String, u64), now: Time) -> Recorded {
        let stored_ms = stored_at_ms.saturating_sub(clock::EPOCH.as_millis() as u64);
        let seen = *self.first_seen.entry(uuid.clone()).or_insert(now);
        Recorded { uuid, at: seen.min(Time(stored_ms * 1_000)) }
    }
}

/// What these nodes have of a database.
fn documents(
    world: &mut World,
    nodes: &[usize],
    database: &str,
) -> Vec<(usize, Option<Vec<fipple_crdt::Entry>>)> {
    let read = async |node: &Node| node.documents().list(database, None, usize::MAX).await.ok();
    nodes.iter().map(|number| (*number, world.ask(*number, read).flatten())).collect()
}

/// The channels that each node of a group lists by REST. `faults` have not been repaired.
pub(crate) fn list_channels(
    world: &mut World,
    checks: &mut Checks,
    groups: &Groups,
    faults: &[Fault],
) -> BTreeMap<usize, Listing> {
    let (asked, end) = (world.now(), world.now() + LISTING_LIMIT);
    let mut listings = BTreeMap::new();
    for node in groups.all.iter().flat_map(|group| &group.nodes).copied() {
        // Somebody asks on site.
        for _ in faults.iter().filter(|fault| fault.cuts(Place::Node(node), Place::Client)) {
            world.set_cut(Place::Node(node), Place::Client, false);
            world.set_cut(Place::Client, Place::Node(node), false);
        }
        let path = "/v2/channels".into();
        let request = RestRequest { method: "GET", path, body: None, purpose: Purpose::List };
        world.send_rest(node, request);
        let channels = Err("no answer in time".to_owned());
        listings.insert(node, Listing { asked, at: end, channels, unanswered: Vec::new() });
    }
    while listings.values().any(|listing| listing.at == end) && world.now() < end {
        world.step(checks);
        while let Some(answer) = world.next_answer() {
            checks.answered(&answer);
            // The workload's own listings are of another moment.
            if answer.asked >= asked && answer.purpose == Purpose::List {
                listings.insert(answer.node, read_listing(asked, answer));
            }
        }
    }
    listings
}

fn read_listing(asked: Time, answer: RestAnswer) -> Listing {
    /// REST's envelope, as far as it is looked at.
    #[derive(Deserialize)]
    struct Envelope {
        data: Vec<Listed>,
        #[serde(default)]
        unanswered: Vec<serde_json::Value>,
    }
    let mut unanswered = Vec::new();
    let channels = answer.outcome.and_then(|(status, body)| {
        let text = || String::from_utf8_lossy(&body).into_owned();
        if status != 200 {
            return Err(format!("status {status}: {}", text()));
        }
        let envelope: Envelope =
            serde_json::from_slice(&body).map_err(|error| format!("{error}: {}", text()))?;
        unanswered.extend(envelope.unanswered.iter().map(ToString::to_string));
        Ok(envelope.data.into_iter().map(|listed| (listed.uuid.clone(), listed)).collect())
    });
    Listing { asked, at: answer.at, channels, unanswered }
}
