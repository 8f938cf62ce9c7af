//! The operator who replaces machines, through REST and as the manual says.
//!
//! A new machine has an empty disk and a new key. It takes the old one's name and address, so that
//! switches and clients need no new settings.

use std::time::Duration;

use fipple_emulator::Time;
use serde::Deserialize;
use serde_json::json;

use crate::cases;
use crate::copies::{Contents, Loss};
use crate::engine::{NodeState, Pending, Place, World};
use crate::error::Error;
use crate::groups::CUT_OFF;
use crate::history::{self, Event, Kind};
use crate::scenario::Fault;

/// By the end of a run, each old member is gone and its successor runs.
pub(crate) const RULE: &str = "machines can be replaced";

/// How long a dead member stays in the cluster before the operator removes it.
pub(crate) const REMOVED_AFTER: Duration = Duration::from_secs(10);

/// The pause before a request is repeated.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Planned,
    Leaving,
    Stopping,
    Removing,
    Inviting,
    Joining,
    Done,
}

struct Replacement {
    node: usize,
    leaves: bool,
    stage: Stage,
    /// Whether the new machine has arrived.
    is_delivered: bool,
    request: Option<Pending<Result<Answer, String>>>,
    next_request: Time,
    /// Why the last request failed.
    problem: String,
}

#[derive(Deserialize)]
struct Answer {
    #[serde(default)]
    token: String,
}

/// The replacements of one run.
#[derive(Default)]
pub(crate) struct Replacements {
    ongoing: Vec<Replacement>,
    /// The disks that are gone, oldest first.
    pub(crate) losses: Vec<Loss>,
}

impl Replacements {
    pub(crate) fn begin(&mut self, node: usize, leaves: bool) {
        self.ongoing.push(Replacement {
            node,
            leaves,
            stage: Stage::Planned,
            is_delivered: false,
            request: None,
            next_request: Time(0),
            problem: String::new(),
        });
    }

    /// Lets the new machine join. Returns whether it has.
    pub(crate) fn finish(&mut self, node: usize) -> bool {
        let Some(index) = self.ongoing.iter().position(|it| it.node == node) else { return true };
        self.ongoing[index].is_delivered = true;
        let is_done = self.ongoing[index].stage == Stage::Done;
        if is_done {
            cases::judged(RULE);
            self.ongoing.remove(index);
        }
        is_done
    }

    /// Takes the next steps, while these faults last.
    pub(crate) fn act(&mut self, world: &mut World, faults: &[Fault]) -> Result<(), Error> {
        for index in 0..self.ongoing.len() {
            let earlier: Vec<_> = self.ongoing[..index].iter().map(|it| it.node).collect();
            let Replacement { node, stage, .. } = self.ongoing[index];
            // Without any member, only a backup would help.
            let remains = |other: &usize| *other != node && !earlier.contains(other);
            let may_begin = !earlier.contains(&node) && world.full_members().iter().any(remains);
            if stage == Stage::Planned && !may_begin {
                continue;
            }
            let is_unaffected = |node: usize| {
                let mut others = faults.iter().filter(|fault| fault.replaced().is_none());
                others.all(|fault| !fault.places().contains(&Place::Node(node)))
            };
            let member = world.full_members().into_iter().find(|other| {
                let mut own = self.ongoing.iter().filter(|it| it.node == *other);
                is_unaffected(*other) && own.all(|it| it.stage == Stage::Planned)
            });
            // A machine needs the right date and a working disk to join.
            let member = member.filter(|_| stage != Stage::Inviting || is_unaffected(node));
            self.ongoing[index].advance(world, member, &mut self.losses)?;
        }
        Ok(())
    }

    /// Judges the replacements that have not finished, given the faults that are still going on.
    pub(crate) fn at_rest(&self, faults: &[Fault]) -> Result<(), String> {
        let is_hindered = faults.iter().any(|fault| fault.replaced().is_none());
        for Replacement { node, stage, problem, is_delivered, .. } in &self.ongoing {
            // The scenario has no new machine.
            let is_done = *stage == Stage::Inviting && !is_delivered;
            cases::count(RULE, (!is_done && is_hindered).then_some(CUT_OFF));
            if !is_done && !is_hindered {
                let node = Place::Node(*node);
                return Err(format!("the replacement of {node} is stuck at {stage:?}: {problem}"));
            }
        }
        Ok(())
    }
}

impl Replacement {
    /// `member` is a healthy full member that takes the operator's requests.
    fn advance(
        &mut self,
        world: &mut World,
        member: Option<usize>,
        losses: &mut Vec<Loss>,
    ) -> Result<(), Error> {
        let node = self.node;
        let path = format!("/v2/cluster/members/{}", world.node_id(node));
        self.stage = match self.stage {
            Stage::Planned if self.leaves => Stage::Leaving,
            Stage::Planned => {
                losses.push(self.scrap(world));
                self.next_request = world.now() + REMOVED_AFTER;
                Stage::Removing
            }
            Stage::Leaving => {
                if world.ask(node, async |node| node.excluded().await).is_none() {
                    self.post(world, Some(node), path, Some("leave"));
                    return Ok(());
                }
                self.request = None;
                world.stop_node(node);
                Stage::Stopping
            }
            Stage::Stopping if world.node_state(node) != NodeState::Stopping => {
                losses.push(self.scrap(world));
                Stage::Inviting
            }
            Stage::Removing => match self.post(world, member, path, Some("remove")) {
                Some(_) => Stage::Inviting,
                None => Stage::Removing,
            },
            Stage::Inviting if self.is_delivered => {
                let answer = self.post(world, member, "/v2/cluster/tokens".to_owned(), None);
                let Some(token) = answer.and_then(|it| it.token.parse().ok()) else {
                    return Ok(());
                };
                world.join_node(node, token)?;
                Stage::Joining
            }
            Stage::Joining if world.node_state(node) == NodeState::Up => Stage::Done,
            stage => stage,
        };
        Ok(())
    }

    fn scrap(&self, world: &mut World) -> Loss {
        let (at, node, place) = (world.now(), self.node, Place::Node(self.node));
        let disks = Contents::of_all(world);
        world.scrap_node(node);
        history::note(Event::new(Kind::Disk, place, "", format!("the disk of {place} is gone")));
        Loss { at, node, has_left: self.leaves, disks }
    }

    /// Repeats a request until it succeeds, and then returns its answer.
    fn post(
        &mut self,
        world: &mut World,
        node: Option<usize>,
        path: String,
        action: Option<&str>,
    ) -> Option<Answer> {
        if let Some(request) = &mut self.request {
            let answer = request.take()?;
            (self.request, self.next_request) = (None, world.now() + RETRY_PAUSE);
            return answer.map_err(|problem| self.problem = problem).ok();
        }
        let api = world.api(node.filter(|_| world.now() >= self.next_request)?);
        let data = action.map_or_else(|| json!({}), |action| json!({ "action": action }));
        self.request = Some(world.spawn(async move { api.send("POST", &path, &data).await }));
        None
    }
}
