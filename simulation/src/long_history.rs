//! A document that one member edits very often while another one is away and edits it too. When the
//! first has the other's edit, it deletes the document.

use std::time::Duration;

use fipple::Node;
use fipple_crdt::{Edit, Write};
use fipple_emulator::Time;
use serde_json::{Map, Value};

use crate::engine::World;
use crate::filing::{FILED_DATABASE, Fact, Filed};

const DOCUMENT: &str = "edited-often";

/// When the edits begin. A scenario takes the last member away before that.
const START: Time = Time(12_000_000);

const PAUSE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    New,
    Created,
    /// The member that is away has made its edit.
    Diverged,
    Deleted,
}

pub(crate) struct LongHistory {
    /// The member that edits, and the one that is away.
    members: Option<(usize, usize)>,
    edits_left: u64,
    stage: Stage,
    next: Time,
}

impl LongHistory {
    pub(crate) fn new(edits: u64, full_members: &[usize]) -> Self {
        let members = full_members.first().copied().zip(full_members.last().copied());
        let members = members.filter(|_| edits > 0);
        Self { members, edits_left: edits, stage: Stage::New, next: Time(0) }
    }

    /// The document that must be gone in the end. If it is not, an edit or the delete was lost.
    pub(crate) fn expected(&self) -> Option<Filed> {
        self.members.map(|(here, _)| Filed::new(Fact::Deleted(DOCUMENT.to_owned()), here))
    }

    /// Does what is due.
    pub(crate) fn act(&mut self, world: &mut World) {
        let Some((here, away)) = self.members.filter(|_| world.now() >= self.next) else { return };
        self.next = world.now() + PAUSE;
        let field = |name: &str, number: u64| Map::from_iter([(name.to_owned(), number.into())]);
        let upgrade = async |node: &Node| node.documents().upgrade_format().await.is_ok();
        let has_edit = async |node: &Node| {
            let entry = node.documents().get(FILED_DATABASE, DOCUMENT).await.ok().flatten();
            entry.is_some_and(|entry| entry.fields().get("away") == Some(&Value::from(1)))
        };
        let next = match self.stage {
            Stage::New if world.ask(here, upgrade) == Some(true) => {
                write(world, here, Edit::Create(Map::new())).then_some(Stage::Created)
            }
            Stage::Created if world.now() >= START => {
                write(world, away, Edit::Patch(field("away", 1))).then_some(Stage::Diverged)
            }
            Stage::Diverged if self.edits_left > 0 => {
                let edit = Edit::Patch(field("left", self.edits_left));
                self.edits_left -= u64::from(write(world, here, edit));
                None
            }
            Stage::Diverged if world.ask(here, has_edit) == Some(true) => {
                write(world, here, Edit::Delete).then_some(Stage::Deleted)
            }
            _ => None,
        };
        self.stage = next.unwrap_or(self.stage);
    }
}

fn write(world: &mut World, node: usize, edit: Edit) -> bool {
    let write = Write::new(FILED_DATABASE, DOCUMENT, edit);
    world.ask(node, async |node| node.documents().write(write).await.is_ok()) == Some(true)
}
