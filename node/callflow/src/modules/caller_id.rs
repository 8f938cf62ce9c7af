//! `set_cid`, `dynamic_cid` and `prepend_cid`: change the caller ID for all steps that follow.

use fipple_model::{view, words};

use super::set_variables::set;
use super::{Module, Nature};
use crate::caller::{CID_NAME, CID_NAME_PREFIX, CID_NUMBER, CID_NUMBER_PREFIX};
use crate::engine::{Move, Node, Turn};

view! {
    struct Settings {
        name: &'a str = "caller_id_name";
        number: &'a str = "caller_id_number";
        fixed: Option<FixedId<'a>> = "caller_id";
        name_prefix: &'a str = "caller_id_name_prefix";
        number_prefix: &'a str = "caller_id_number_prefix";
        apply_to: ApplyTo = "apply_to" or ApplyTo::Current;
    }
}

view! {
    struct FixedId {
        name: &'a str = "name";
        number: &'a str = "number";
    }
}

words! {
    enum Action {
        Prepend = "prepend",
        Reset = "reset",
    }
}

words! {
    enum ApplyTo {
        Current = "current",
        Original = "original",
    }
}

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
        let id = Settings(turn.data);
        set(turn, [(CID_NAME, id.name().to_owned()), (CID_NUMBER, id.number().to_owned())])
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
        let Some(id) = Settings(turn.data).fixed() else { return Move::next() };
        set(turn, [(CID_NAME, id.name().to_owned()), (CID_NUMBER, id.number().to_owned())])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let why = "callers cannot enter a caller ID: set `action` to `static`, and `caller_id`";
        (node.action() != "static").then(|| why.to_owned())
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
        let settings = Settings(turn.data);
        let prefix = |variable: &'static str, new: &str| {
            let earlier = turn.facts.variables.get(variable).map_or("", String::as_str);
            let whole = match (Action::of(turn.node.action()), settings.apply_to()) {
                (Some(Action::Reset), _) => String::new(),
                (_, ApplyTo::Original) => new.to_owned(),
                _ => format!("{new}{earlier}"),
            };
            (variable, whole)
        };
        set(
            turn,
            [
                prefix(CID_NAME_PREFIX, settings.name_prefix()),
                prefix(CID_NUMBER_PREFIX, settings.number_prefix()),
            ],
        )
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = node.action().is_empty() || Action::of(node.action()).is_some();
        (!is_valid).then(|| "set `action` to `prepend` or `reset`".to_owned())
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}
