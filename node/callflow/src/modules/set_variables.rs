//! `set_variable` and `set_variables`: set channel variables that later steps, call records and the
//! switch itself can use.

use fipple_message::{Message, message};
use fipple_model::view;
use serde_json::Value;

use super::{Module, Nature};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::schema::{Category, Kind, StepType, THEN, ignored, map, text, text_of};
use crate::text::{is_plain, value};

/// What the names of these channel variables begin with, so that a tenant cannot change what fipple
/// and the switch rely on.
pub const PREFIX: &str = "account_";

/// The longest name of a variable, in bytes.
const NAME_MAX_BYTES: usize = 64;

static SET_VARIABLE_STEP: StepType = StepType {
    name: "set_variable",
    label: "Set a variable",
    about: "Sets the channel variable `account_NAME`",
    category: Category::CallerId,
    settings: &[
        text_of("variable", "Variable", "Its name: letters, digits and _", 1, NAME_MAX_BYTES)
            .advised(wrong_name)
            .required(),
        text("value", "Value", "Its new value"),
        ignored("channel"),
    ],
    branches: THEN,
    keys: None,
};

static SET_VARIABLES_STEP: StepType = StepType {
    name: "set_variables",
    label: "Set variables",
    about: "Sets several channel variables, each as `account_NAME`",
    category: Category::CallerId,
    settings: &[
        map("custom_application_vars", "Variables", "The values, by name", &Kind::Any)
            .advised(wrong_name),
        ignored("export"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        variable: &'a str = "variable";
        value: &'a str = "value";
        variables: Option<&'a Fields> = "custom_application_vars";
    }
}

pub(super) struct SetVariable;
pub(super) struct SetVariables;

impl Module for SetVariable {
    fn declaration(&self) -> &'static StepType {
        &SET_VARIABLE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let (name, value) = (Settings(turn.data).variable(), Settings(turn.data).value());
        set(turn, [(name, value.to_owned())])
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

impl Module for SetVariables {
    fn declaration(&self) -> &'static StepType {
        &SET_VARIABLES_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let variables = Settings(turn.data).variables().into_iter().flatten();
        let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        set(turn, variables.map(|(name, value)| (name.as_str(), plain(value))))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

/// Sets variables, and continues.
pub(super) fn set<'a>(
    turn: &Turn<'_>,
    variables: impl IntoIterator<Item = (&'a str, String)>,
) -> Move {
    if !turn.is_first() {
        return Move::next();
    }
    // `eval` does nothing by itself.
    let mut application = Application::new("eval", "");
    for (name, text) in variables.into_iter().filter(|(name, _)| is_name(name)) {
        application = application.with(&format!("{PREFIX}{name}"), value(&text));
    }
    Move::run(application, Last::Set)
}

pub(super) fn wrong_name(text: &str) -> Option<Message> {
    (!is_name(text)).then(|| message!("a variable's name has only letters, digits and _"))
}

/// Whether this can be the name of a channel variable.
pub(super) fn is_name(text: &str) -> bool {
    text.len() <= NAME_MAX_BYTES && is_plain(text, "_")
}
