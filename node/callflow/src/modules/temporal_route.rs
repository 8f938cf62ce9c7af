//! `temporal_route`: chooses a branch by the time, or switches time rules on and off.

use fipple_model::{Device, List, Step, TimeRule, view, words};
use serde_json::{Value, json};

use super::answer::answer;
use super::do_not_disturb::{remember, say};
use super::{Module, Nature};
use crate::engine::{Fields, Last, Move, Node, Turn, states};
use crate::schema::{
    Branch, BranchKeys, Category, Form, ID, StepType, Target, formed, ignored, list, text, word,
};
use crate::time::{override_end, rule_applies};

const ENABLED: &str = "temporal-marked_enabled";
const DISABLED: &str = "temporal-marked_disabled";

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
        .labeled(&["Turn on", "Turn off", "Reset", "Toggle"]),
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
        Toggle = "toggle",
    }
}

states! {
    /// What the step has decided.
    enum State {
        On = "on",
        Off = "off",
        /// The caller may not switch the rules.
        Refused = "refused",
        Told = "told",
    }
}

pub(super) struct TemporalRoute;

impl Module for TemporalRoute {
    fn declaration(&self) -> &'static StepType {
        &TEMPORAL_ROUTE_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(action) = Action::of(turn.node.action()) else {
            return Move::Child(branch(turn).unwrap_or_else(|| "_".to_owned()));
        };
        let words = match action {
            Action::Enable => ENABLED,
            Action::Disable => DISABLED,
            Action::Reset | Action::Toggle => "temporal-marker_reset",
        };
        match turn.state() {
            Some(State::On) => return toggle(turn, true),
            Some(State::Off) => return toggle(turn, false),
            Some(State::Refused) => return say(turn, "vm-no_access", State::Told),
            Some(State::Told) => return Move::HangUp("NORMAL_CLEARING".to_owned()),
            None if turn.is_in(Last::Answered) => return say(turn, words, Last::Said),
            None if !turn.is_first() => return Move::next(),
            None => {}
        }
        let mut rules = Settings(turn.data).rules();
        if !rules.clone().all(|id| may_switch(turn, id)) {
            return remember(turn, State::Refused);
        }
        if action == Action::Toggle {
            let is_on = rules.any(|id| turn.document(id).is_some_and(|it| applies(turn, it)));
            return remember(turn, if is_on { State::Off } else { State::On });
        }
        let forced = (action != Action::Reset).then_some(action == Action::Enable);
        // Unanswered, the phone would show the call as failed.
        let first = answer(turn, Last::Answered).unwrap_or_else(|| say(turn, words, Last::Said));
        rules.fold(first, |then, id| then.after_writing(id, overriding(turn, id, forced)))
    }

    fn nature(&self, node: &Node) -> Nature {
        if node.action().is_empty() { Nature::Decides } else { Nature::Acts }
    }

    fn can_choose(&self, node: &Node, branch: &str) -> bool {
        branch == "_" || node.action().is_empty()
    }
}

/// Whether a step would switch a night service that is now on, or off, to the opposite.
pub fn switches_rule(step: Step<'_>, id: &str, is_on: bool) -> bool {
    let changes = |action| action == Action::Toggle || (action == Action::Enable) != is_on;
    step.module() == TEMPORAL_ROUTE_STEP.name
        && Action::of(step.data().action()).is_some_and(changes)
        && Settings(step.data().0).rules().any(|rule| rule == id)
}

fn may_switch(turn: &Turn<'_>, id: &str) -> bool {
    let user = || turn.dialing_device().and_then(Device::user_id).unwrap_or_default();
    let limited = turn.document(id).map(TimeRule).filter(|rule| rule.allowed_user_ids().is_some());
    limited.is_none_or(|rule| rule.may_be_switched_by(user()))
}

/// Forces only the rules whose schedule says otherwise, so a second toggle ends the override.
fn toggle(turn: &Turn<'_>, is_on: bool) -> Move {
    let said = say(turn, if is_on { ENABLED } else { DISABLED }, Last::Said);
    Settings(turn.data).rules().fold(said, |then, id| {
        let mut schedule = turn.document(id).cloned().unwrap_or_default();
        schedule.remove("enabled");
        let forced = (applies(turn, &schedule) != is_on).then_some(is_on);
        then.after_writing(id, overriding(turn, id, forced))
    })
}

/// The patch that forces a rule on or off, or returns it to its schedule.
fn overriding(turn: &Turn<'_>, id: &str, forced: Option<bool>) -> Value {
    let rule = forced.and(turn.document(id));
    let end = rule.and_then(|it| override_end(TimeRule(it), turn.facts.now_ms, timezone(turn)));
    json!({ "enabled": forced, "enabled_until": end })
}

fn timezone<'a>(turn: &Turn<'a>) -> &'a str {
    Settings(turn.data).timezone().unwrap_or(&turn.program.account.timezone)
}

fn applies(turn: &Turn<'_>, rule: &Fields) -> bool {
    rule_applies(rule, |id| turn.document(id), turn.facts.now_ms, timezone(turn))
}

/// The branch of the first rule that applies: the rules in their order, then those that only a
/// branch names, then those of the rule set.
fn branch(turn: &Turn<'_>) -> Option<String> {
    let branches = turn.node.children.keys().map(String::as_str);
    let own = branches.filter(|branch| !["_", "rule_set"].contains(branch));
    let named = Settings(turn.data).rules().chain(own).map(|id| (id, id));
    let set = Some((Settings(turn.data).rule_set(), "rule_set")).filter(|(id, _)| !id.is_empty());
    let mut all = named.chain(set);
    all.find_map(|(id, branch)| applies(turn, turn.document(id)?).then(|| branch.to_owned()))
}
