//! `temporal_route`: chooses a branch by the time, or switches time rules on and off.

use fipple_model::{List, view, words};
use serde_json::{Value, json};

use super::answer::answer;
use super::do_not_disturb::say;
use super::{Module, Nature};
use crate::engine::{Last, Move, Node, Turn};
use crate::schema::{
    Branch, BranchKeys, Category, Form, ID, StepType, Target, formed, ignored, list, text, word,
};
use crate::time::rule_applies;

static TEMPORAL_ROUTE_STEP: StepType = StepType {
    name: "temporal_route",
    label: "Time condition",
    about: "Continues with the branch of the first time rule that applies",
    category: Category::Branch,
    settings: &[
        list(
            "rules",
            "Time rules",
            "They are tried in this order, before those that only a branch names",
            &ID,
        )
        .points_at(Target::TIME_RULE),
        text(
            "rule_set",
            "Set of time rules",
            "It is tried last, and leads to the branch `rule_set`",
        )
        .points_at(Target::TIME_RULE),
        formed("timezone", "Time zone", "By default the account's", 3, 64, Form::Timezone),
        word(
            "action",
            "Action",
            "Instead of branching, forces `rules` on or off, or returns them to their times",
            &Action::WORDS,
        )
        .labeled(&["Turn on", "Turn off", "Reset"]),
        ignored("interdigit_timeout"),
    ],
    branches: &[
        Branch { key: "rule_set", label: "The set of rules applies" },
        Branch { key: "_", label: "Any other time" },
    ],
    keys: Some(BranchKeys::TimeRule),
};

view! {
    pub(super) struct Settings {
        rules: List<'a, &'a str> = "rules";
        rule_set: &'a str = "rule_set";
        timezone: Option<&'a str> = "timezone";
    }
}

words! {
    enum Action {
        Enable = "enable",
        Disable = "disable",
        Reset = "reset",
    }
}

pub(super) struct TemporalRoute;

impl Module for TemporalRoute {
    fn declaration(&self) -> &'static StepType {
        &TEMPORAL_ROUTE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let (words, enabled) = match Action::of(turn.node.action()) {
            Some(Action::Enable) => ("temporal-marked_enabled", json!(true)),
            Some(Action::Disable) => ("temporal-marked_disabled", json!(false)),
            Some(Action::Reset) => ("temporal-marker_reset", Value::Null),
            None => return Move::Child(branch(turn).unwrap_or_else(|| "_".to_owned())),
        };
        if turn.is_in(Last::Answered) {
            return say(turn, words, Last::Said);
        } else if !turn.is_first() {
            return Move::next();
        }
        // Unanswered, the phone would show the call as failed.
        let first = answer(turn, Last::Answered).unwrap_or_else(|| say(turn, words, Last::Said));
        Settings(turn.data).rules().fold(first, |then, rule| {
            then.after_writing(rule, json!({ "enabled": enabled, "enabled_until": null }))
        })
    }

    fn nature(&self, node: &Node) -> Nature {
        if node.action().is_empty() { Nature::Decides } else { Nature::Acts }
    }

    fn can_choose(&self, node: &Node, branch: &str) -> bool {
        branch == "_" || node.action().is_empty()
    }
}

/// The branch of the first rule that applies: the rules in their order, then those that only a
/// branch names, then those of the rule set.
fn branch(turn: &Turn<'_>) -> Option<String> {
    let zone = Settings(turn.data).timezone().unwrap_or(&turn.program.account.timezone);
    let branches = turn.node.children.keys().map(String::as_str);
    let own = branches.filter(|branch| !["_", "rule_set"].contains(branch));
    let named = Settings(turn.data).rules().chain(own).map(|id| (id, id));
    let set = Some((Settings(turn.data).rule_set(), "rule_set")).filter(|(id, _)| !id.is_empty());
    let mut all = named.chain(set);
    all.find_map(|(id, branch)| {
        let rule = |id: &str| turn.document(id);
        let applies = rule_applies(rule(id)?, rule, turn.facts.now_ms, zone);
        applies.then(|| branch.to_owned())
    })
}
