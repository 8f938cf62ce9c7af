//! `branch_variable`: continues with the branch that a variable or a setting names.

use fipple_model::{view, words};
use serde_json::Value;

use super::{Module, Nature};
use crate::engine::{Fields, Move, Node, Turn};
use crate::schema::{ANY_TEXT, Branch, BranchKeys, Category, Kind, Preset, StepType, either, word};

static BRANCH_VARIABLE_STEP: StepType = StepType {
    name: "branch_variable",
    label: "Route by variable",
    about: "Continues with the branch that a variable or a setting names",
    category: Category::Branch,
    settings: &[
        either(
            "variable",
            "Variable",
            "Its name, or a list of the names that lead to a nested setting",
            &[ANY_TEXT, Kind::List(&ANY_TEXT)],
        )
        .required(),
        word(
            "scope",
            "Look in",
            "Whose variable it is. `merged` tries the caller's device, user and account, and then \
             the call",
            &Scope::WORDS,
        )
        .labeled(&["Account", "Phone", "Person", "All", "Call variables"])
        .assumes(Preset::Word("custom_channel_vars")),
    ],
    branches: &[Branch { key: "_", label: "Anything else" }],
    keys: Some(BranchKeys::Value),
};

view! {
    pub(super) struct Settings {
        scope: &'a str = "scope";
        variable: Option<&'a Value> = "variable";
    }
}

words! {
    enum Scope {
        Account = "account",
        Device = "device",
        User = "user",
        Merged = "merged",
        Channel = "custom_channel_vars",
    }
}

pub(super) struct BranchVariable;

impl Module for BranchVariable {
    fn declaration(&self) -> &'static StepType {
        &BRANCH_VARIABLE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let device = || Some(turn.calling_device()?.fields);
        let user = || Some(turn.calling_party().user?.fields);
        let account = &turn.program.account.fields;
        let in_document = |fields: Option<&Fields>| fields.and_then(|one| value(one, turn.data));
        let found = match Scope::of(Settings(turn.data).scope()) {
            Some(Scope::Account) => in_document(Some(account)),
            Some(Scope::Device) => in_document(device()),
            Some(Scope::User) => in_document(user()),
            Some(Scope::Merged) => [device(), user(), Some(account)]
                .into_iter()
                .find_map(in_document)
                .or_else(|| variable(turn)),
            Some(Scope::Channel) | None => variable(turn),
        };
        Move::Child(found.unwrap_or_else(|| "_".to_owned()))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Decides
    }
}

/// The name of the variable, or the names that lead to a setting inside others.
fn path(data: &Fields) -> Vec<&str> {
    match Settings(data).variable() {
        Some(Value::String(name)) => vec![name],
        Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).collect(),
        _ => Vec::new(),
    }
}

/// A variable that `set_variables` or `collect_dtmf` has set.
fn variable(turn: &Turn<'_>) -> Option<String> {
    turn.facts.variables.get(*path(turn.data).first()?).cloned()
}

fn value(fields: &Fields, data: &Fields) -> Option<String> {
    let path = path(data);
    let (first, rest) = path.split_first()?;
    match rest.iter().try_fold(fields.get(*first)?, |value, name| value.get(name))? {
        Value::String(text) => Some(text.clone()),
        value @ (Value::Bool(_) | Value::Number(_)) => Some(value.to_string()),
        _ => None,
    }
}
