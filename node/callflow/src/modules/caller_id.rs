//! `set_cid`, `dynamic_cid` and `prepend_cid`: change the caller ID for all steps that follow.

use fipple_model::{view, words};

use super::set_variables::set;
use super::{Module, Nature};
use crate::caller::{CID_NAME, CID_NAME_PREFIX, CID_NUMBER, CID_NUMBER_PREFIX};
use crate::engine::{Move, Node, Turn};
use crate::schema::{Category, Preset, StepType, THEN, ignored, object, text, word};

static SET_CID_STEP: StepType = StepType {
    name: "set_cid",
    label: "Set the caller ID",
    about: "Replaces the caller ID for the steps that follow",
    category: Category::CallerId,
    settings: &[
        text("caller_id_name", "Name", "The name to show. Empty restores the original"),
        text("caller_id_number", "Number", "The number to show. Empty restores the original"),
    ],
    branches: THEN,
    keys: None,
};

static DYNAMIC_CID_STEP: StepType = StepType {
    name: "dynamic_cid",
    label: "Fixed caller ID",
    about: "Replaces the caller ID. It is for callflows that come from Kazoo",
    category: Category::CallerId,
    settings: &[
        word("action", "Action", "Callers cannot enter a caller ID", &["static"])
            .labeled(&["Fixed caller ID"])
            .required(),
        object(
            "caller_id",
            "Caller ID",
            "What called parties see",
            &[
                text("name", "Name", "The name to show"),
                text("number", "Number", "The number to show"),
            ],
        )
        .required(),
        ignored("enforce_call_restriction"),
        ignored("id"),
        ignored("interdigit_timeout"),
        ignored("max_digits"),
        ignored("media_id"),
        ignored("min_digits"),
        ignored("whitelist_regex"),
    ],
    branches: THEN,
    keys: None,
};

static PREPEND_CID_STEP: StepType = StepType {
    name: "prepend_cid",
    label: "Prefix the caller ID",
    about: "Puts a prefix before the caller's name or number",
    category: Category::CallerId,
    settings: &[
        text("caller_id_name_prefix", "Name prefix", "Goes before the name"),
        text("caller_id_number_prefix", "Number prefix", "Goes before the number"),
        word("action", "Action", "`reset` removes all prefixes", &Action::WORDS)
            .labeled(&["Add", "Reset"])
            .assumes(Preset::Word("prepend")),
        word("apply_to", "Apply to", "`original` drops earlier prefixes", &ApplyTo::WORDS)
            .labeled(&["Current caller ID", "Original caller ID"])
            .assumes(Preset::Word("current")),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        name: &'a str = "caller_id_name";
        number: &'a str = "caller_id_number";
        fixed: Option<FixedId<'a>> = "caller_id";
        name_prefix: &'a str = "caller_id_name_prefix";
        number_prefix: &'a str = "caller_id_number_prefix";
        apply_to: ApplyTo = "apply_to" or ApplyTo::Current;
    }
}

view! {
    pub(super) struct FixedId {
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
    pub(super) enum ApplyTo {
        Current = "current",
        Original = "original",
    }
}

pub(super) struct SetCid;
pub(super) struct DynamicCid;
pub(super) struct PrependCid;

impl Module for SetCid {
    fn declaration(&self) -> &'static StepType {
        &SET_CID_STEP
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
    fn declaration(&self) -> &'static StepType {
        &DYNAMIC_CID_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(id) = Settings(turn.data).fixed() else { return Move::next() };
        set(turn, [(CID_NAME, id.name().to_owned()), (CID_NUMBER, id.number().to_owned())])
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

impl Module for PrependCid {
    fn declaration(&self) -> &'static StepType {
        &PREPEND_CID_STEP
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

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}
