//! Documents that people file on any node, and throw away on any other.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use fipple::Node;
use fipple_crdt::{Edit, Entry, Error, Write};
use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::{Map, Value};

use crate::engine::{NodeState, World};
use crate::history;
use crate::scenario::PlantedBug;

/// The database that they are in, which full members keep.
pub(crate) const FILED_DATABASE: &str = "account.simulated";

/// How many of a million times something is thrown away.
const DELETED_PPM: u32 = 400_000;

/// The list to which people add numbers on any node. Nobody throws it away.
const LIST: &str = "list";

/// How many of a million runs have an operator who upgrades the format of documents, and people who
/// add to the list. The others are as they were before automerge.
const UPGRADED_PPM: u32 = 500_000;

/// What an acknowledged write has made true.
#[derive(Clone)]
pub(crate) enum Fact {
    Exists(String),
    Deleted(String),
    /// The list has this number.
    Listed(u64),
}

impl Fact {
    pub(crate) fn holds(&self, documents: &[Entry]) -> bool {
        let find = |name: &str| documents.iter().find(|entry| entry.document == name);
        match self {
            Self::Exists(name) => find(name).is_some(),
            Self::Deleted(name) => find(name).is_none(),
            Self::Listed(number) => find(LIST).map(Entry::fields).is_some_and(|fields| {
                let numbers = fields.get("numbers").and_then(Value::as_array);
                numbers.is_some_and(|all| all.contains(&Value::from(*number)))
            }),
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exists(name) => write!(f, "{name} should exist"),
            Self::Deleted(name) => write!(f, "{name} should be deleted"),
            Self::Listed(number) => write!(f, "{number} should be on the list"),
        }
    }
}

/// An acknowledged write.
#[derive(Clone)]
pub(crate) struct Filed {
    pub(crate) fact: Fact,
    /// The nodes that are known to have it.
    pub(crate) holders: BTreeSet<usize>,
}

impl Filed {
    pub(crate) fn new(fact: Fact, node: usize) -> Self {
        Self { fact, holders: BTreeSet::from([node]) }
    }
}

/// People who file documents. They have a stream of chance of their own, so that they change
/// nothing in what others do.
pub(crate) struct Filing {
    draw: Stream,
    next: Time,
    end: Time,
    /// Full members: edges do not keep what is filed.
    nodes: Vec<usize>,
    count: u64,
    /// The last write of each document, unless its outcome is unknown.
    filed: BTreeMap<String, Filed>,
    /// When the operator upgrades the format; none if he does not, or has done so.
    upgrade_at: Option<Time>,
    /// The numbers on the list whose authors were told that they are there; none if nobody adds
    /// any.
    listed: Option<Vec<Filed>>,
}

impl Filing {
    /// People who file on these nodes until a moment.
    pub(crate) fn new(
        seed: u64,
        nodes: Vec<usize>,
        end: Time,
        planted: Option<PlantedBug>,
    ) -> Self {
        let (draw, next) = (Stream::new(seed, "filing"), Time(3_000_000));
        let mut format = Stream::new(seed, "document format");
        let is_upgraded = match planted {
            None => format.happens(UPGRADED_PPM),
            // They are in what automerge merges.
            Some(PlantedBug::LostBase | PlantedBug::EarlyGeneration) => true,
            Some(_) => false,
        };
        let upgrade_at = is_upgraded.then(|| Time(format.in_range(5_000_000..=40_000_000)));
        let listed = is_upgraded.then(Vec::new);
        Self { draw, next, end, nodes, count: 0, filed: BTreeMap::new(), upgrade_at, listed }
    }

    pub(crate) fn writes(&self) -> impl Iterator<Item = Filed> {
        self.filed.values().chain(self.listed.iter().flatten()).cloned()
    }

    fn writes_mut(&mut self) -> impl Iterator<Item = &mut Filed> {
        self.filed.values_mut().chain(self.listed.iter_mut().flatten())
    }

    /// Notes which nodes have each write, before a fault takes some of them away for good.
    pub(crate) fn count_copies(&mut self, world: &mut World) {
        let read =
            async |node: &Node| node.documents().list(FILED_DATABASE, None, usize::MAX).await.ok();
        let replicas = self.nodes.iter().filter_map(|it| Some((*it, world.ask(*it, read)??)));
        let replicas: Vec<_> = replicas.collect();
        let members = self.nodes.len();
        for write in self.writes_mut() {
            let holders = replicas.iter().filter(|(_, documents)| write.fact.holds(documents));
            let holders: Vec<_> = holders.map(|(node, _)| *node).collect();
            // A node may lack a document because it has not received it yet.
            if !matches!(write.fact, Fact::Deleted(_)) || holders.len() == members {
                write.holders.extend(holders);
            }
        }
    }

    /// A node has lost its documents.
    pub(crate) fn forget_copies(&mut self, node: usize) {
        self.writes_mut().for_each(|write| _ = write.holders.remove(&node));
    }

    /// Does what is due.
    pub(crate) fn act(&mut self, world: &mut World) {
        if world.now() < self.next || world.now() >= self.end {
            return;
        }
        self.next = world.now() + Duration::from_millis(self.draw.in_range(200..=3_000));
        let Some(node) = self.draw.choose(&self.nodes).copied() else { return };
        if self.upgrade_at.is_some_and(|at| at <= world.now()) {
            let upgrade = async |node: &Node| node.documents().upgrade_format().await.is_ok();
            if world.ask(node, upgrade) == Some(true) {
                self.upgrade_at = None;
            }
        }
        self.add_to_list(world, node);
        let there: Vec<String> = self
            .filed
            .iter()
            .filter(|(_, write)| matches!(write.fact, Fact::Exists(_)))
            .map(|(name, _)| name.clone())
            .collect();
        let deletes = self.draw.happens(DELETED_PPM);
        match self.draw.choose(&there).filter(|_| deletes) {
            Some(name) => self.delete(world, node, name),
            None => self.create(world, node),
        }
    }

    fn add_to_list(&mut self, world: &mut World, node: usize) {
        let Some(listed) = &mut self.listed else { return };
        let number = world.now().0;
        let add = async |node: &Node| {
            let documents = node.documents();
            let present = documents.get(FILED_DATABASE, LIST).await.ok()?;
            let mut fields = present.as_ref().map(|entry| entry.fields()).unwrap_or_default();
            let numbers = fields.entry("numbers").or_insert_with(|| Value::Array(Vec::new()));
            numbers.as_array_mut()?.push(number.into());
            let edit = if present.is_some() { Edit::Replace } else { Edit::Create };
            documents.write(Write::new(FILED_DATABASE, LIST, edit(fields))).await.ok()
        };
        if world.ask(node, add).flatten().is_some() {
            history::note_write(node, LIST, format!("add {number} to the document {LIST}"));
            listed.push(Filed::new(Fact::Listed(number), node));
        }
    }

    fn create(&mut self, world: &mut World, node: usize) {
        self.count += 1;
        let name = format!("d{}", self.count);
        if let Some(Ok(())) = write(world, node, &name, Edit::Create(Map::new())) {
            self.filed.insert(name.clone(), Filed::new(Fact::Exists(name), node));
        }
    }

    fn delete(&mut self, world: &mut World, node: usize, name: &str) {
        match write(world, node, name, Edit::Delete) {
            Some(Ok(())) => {
                let deleted = Filed::new(Fact::Deleted(name.to_owned()), node);
                self.filed.insert(name.to_owned(), deleted);
            }
            None if world.node_state(node) != NodeState::Up => {}
            // It has not come to this node yet.
            Some(Err(fipple::Error::Documents(
                Error::NotFound { .. } | Error::WritesRefused { .. },
            ))) => {}
            // Whether it was deleted, or will be when a slow disk has had its time, nobody knows.
            None | Some(Err(_)) => drop(self.filed.remove(name)),
        }
    }
}

fn write(
    world: &mut World,
    node: usize,
    name: &str,
    edit: Edit,
) -> Option<Result<(), fipple::Error>> {
    let verb = if edit == Edit::Delete { "delete" } else { "create" };
    let write = Write::new(FILED_DATABASE, name, edit);
    let written = world.ask(node, async |node| node.documents().write(write).await.map(drop));
    if let Some(Ok(())) = written {
        history::note_write(node, name, format!("{verb} the document {name}"));
    }
    written
}
