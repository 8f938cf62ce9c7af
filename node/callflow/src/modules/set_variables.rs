//! `set_variable` and `set_variables`: set channel variables that later steps, call records and the
//! switch itself can use.

use fipple_message::{Message, message};
use fipple_model::view;
use serde_json::Value;

use super::{Module, Nature, Problem};
use crate::application_vars::{self, MAX_BYTES};
use crate::engine::{Application, Fields, Last, Move, Node, Turn};
use crate::schema::{Category, Kind, StepType, THEN, ignored, map, text, text_of};
use crate::text::is_plain;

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

impl<'a> Settings<'a> {
    fn one(self) -> [(&'a str, String); 1] {
        [(self.variable(), self.value().to_owned())]
    }
}

pub(super) struct SetVariable;
pub(super) struct SetVariables;

impl Module for SetVariable {
    fn declaration(&self) -> &'static StepType {
        &SET_VARIABLE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        set_and_show(turn, &Settings(turn.data).one())
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        Some(("value", too_long(&Settings(&node.data).one())?))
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
        set_and_show(turn, &plain(Settings(turn.data).variables()))
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        Some(("custom_application_vars", too_long(&plain(Settings(&node.data).variables()))?))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

/// The channel variables that give a new call an application's own data.
///
/// # Errors
/// If a name is invalid, or events and CDRs could not show it all.
pub fn channel_variables(variables: &Fields) -> Result<Vec<(String, String)>, Message> {
    let variables = plain(Some(variables));
    let problem = variables.iter().find_map(|(name, _)| wrong_name(name));
    problem.or_else(|| too_long(&variables)).map_or_else(|| Ok(with_copy(&variables)), Err)
}

fn plain(variables: Option<&Fields>) -> Vec<(&str, String)> {
    let text = |any: &Value| any.as_str().map_or_else(|| any.to_string(), str::to_owned);
    variables.into_iter().flatten().map(|(name, any)| (name.as_str(), text(any))).collect()
}

fn too_long(variables: &[(&str, String)]) -> Option<Message> {
    let bytes: usize = variables.iter().map(|(name, text)| name.len() + text.len()).sum();
    (bytes > MAX_BYTES)
        .then(|| message!("events and CDRs show up to {0} bytes of names and values", MAX_BYTES))
}

/// The channel variables for steps, and the copy for events and CDRs.
fn with_copy(variables: &[(&str, String)]) -> Vec<(String, String)> {
    let valid = variables.iter().filter(|(name, _)| is_name(name));
    // An empty value removes the earlier copy of one that is too long to be shown.
    let copy = application_vars::write(valid.clone().map(|(name, text)| {
        (*name, if name.len() + text.len() > MAX_BYTES { "" } else { text.as_str() })
    }));
    let copy = (!copy.is_empty()).then(|| (application_vars::VARIABLE.to_owned(), copy));
    valid.map(|(name, text)| (format!("{PREFIX}{name}"), text.clone())).chain(copy).collect()
}

fn set_and_show(turn: &Turn<'_>, variables: &[(&str, String)]) -> Move {
    assign(turn, with_copy(variables))
}

/// Sets variables that only steps read, and continues.
pub(super) fn set<'a>(
    turn: &Turn<'_>,
    variables: impl IntoIterator<Item = (&'a str, String)>,
) -> Move {
    let all = variables.into_iter().map(|(name, text)| (format!("{PREFIX}{name}"), text));
    assign(turn, all.collect())
}

fn assign(turn: &Turn<'_>, variables: Vec<(String, String)>) -> Move {
    if !turn.is_first() {
        return Move::next();
    }
    // `eval` does nothing by itself.
    Move::run(Application { variables, ..Application::new("eval", "") }, Last::Set)
}

pub(super) fn wrong_name(text: &str) -> Option<Message> {
    (!is_name(text)).then(|| message!("a variable's name has only letters, digits and _"))
}

/// Whether this can be the name of a channel variable.
pub(super) fn is_name(text: &str) -> bool {
    text.len() <= NAME_MAX_BYTES && is_plain(text, "_")
}
