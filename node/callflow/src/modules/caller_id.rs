//! `set_cid`, `dynamic_cid` and `prepend_cid`: change the caller ID for all steps that follow.

use super::set_variables::set;
use super::{Module, Nature};
use crate::caller::{CID_NAME, CID_NAME_PREFIX, CID_NUMBER, CID_NUMBER_PREFIX};
use crate::engine::{Move, Node, Turn, object, text};

pub(super) struct SetCid;
pub(super) struct DynamicCid;
pub(super) struct PrependCid;

impl Module for SetCid {
    fn name(&self) -> &'static str {
        "set_cid"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["caller_id_name", "caller_id_number"]
    }

    /// An empty name or number brings back the original one.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let of = |name| text(turn.data, name).to_owned();
        set(turn, [(CID_NAME, of("caller_id_name")), (CID_NUMBER, of("caller_id_number"))])
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

impl Module for DynamicCid {
    fn name(&self) -> &'static str {
        "dynamic_cid"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["action", "caller_id"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(id) = object(turn.data, "caller_id") else { return Move::next() };
        let of = |name| text(id, name).to_owned();
        set(turn, [(CID_NAME, of("name")), (CID_NUMBER, of("number"))])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let why = "callers cannot enter a caller ID: set `action` to `static`, and `caller_id`";
        (text(&node.data, "action") != "static").then(|| why.to_owned())
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

impl Module for PrependCid {
    fn name(&self) -> &'static str {
        "prepend_cid"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["action", "apply_to", "caller_id_name_prefix", "caller_id_number_prefix"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let prefix = |variable: &'static str| {
            let earlier = turn.facts.variables.get(variable).map_or("", String::as_str);
            let new = text(turn.data, variable);
            let whole = match (text(turn.data, "action"), text(turn.data, "apply_to")) {
                ("reset", _) => String::new(),
                (_, "original") => new.to_owned(),
                _ => format!("{new}{earlier}"),
            };
            (variable, whole)
        };
        set(turn, [prefix(CID_NAME_PREFIX), prefix(CID_NUMBER_PREFIX)])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = ["", "prepend", "reset"].contains(&text(&node.data, "action"));
        (!is_valid).then(|| "set `action` to `prepend` or `reset`".to_owned())
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}
