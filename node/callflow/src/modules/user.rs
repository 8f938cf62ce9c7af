//! `user`: calls all phones of a user.

use super::device::{Settings, Strategy, member};
use super::{Module, Refers, is_failure, needs_id};
use crate::attempts::Attempts;
use crate::engine::{Move, Node, Turn};
use crate::phones::devices_of;

pub(super) struct User;

impl Module for User {
    fn name(&self) -> &'static str {
        "user"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["delay", "fail_on_single_reject", "id", "strategy", "suppress_clid", "timeout"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let devices = devices_of(turn, turn.node.id());
        let members = devices.iter().map(|device| member(device, turn.data));
        let groups = if Settings(turn.data).strategy() == Strategy::Single {
            members.map(|member| vec![member]).collect()
        } else {
            vec![members.collect()]
        };
        Attempts {
            groups,
            fails_on_reject: Settings(turn.data).fails_on_reject(),
            hides_caller: Settings(turn.data).hides_caller(),
            ..Attempts::default()
        }
        .next(turn)
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([node.id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "user")
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}
