//! `temporal_route`: chooses a branch by the time, or switches time rules on and off.

use serde_json::{Value, json};

use super::do_not_disturb::say;
use super::{Module, Nature, Refers};
use crate::engine::{Move, Node, Turn, text, texts};
use crate::time::rule_applies;

pub(super) struct TemporalRoute;

impl Module for TemporalRoute {
    fn name(&self) -> &'static str {
        "temporal_route"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["action", "rule_set", "rules", "timezone"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let (words, enabled) = match text(turn.data, "action") {
            "enable" => ("temporal-marked_enabled", json!(true)),
            "disable" => ("temporal-marked_disabled", json!(false)),
            "reset" => ("temporal-marker_reset", Value::Null),
            _ => return Move::Child(branch(turn).unwrap_or_else(|| "_".to_owned())),
        };
        if !turn.is_first() {
            return Move::next();
        }
        texts(turn.data, "rules").fold(say(turn, words, "said"), |then, rule| {
            then.after_writing(rule, json!({ "enabled": enabled, "enabled_until": null }))
        })
    }

    fn refers(&self, node: &Node) -> Refers {
        let branches = node.children.keys().map(String::as_str);
        let branches = branches.filter(|branch| !["_", "rule_set"].contains(branch));
        let mut live: Vec<_> = texts(&node.data, "rules").chain(branches).collect();
        live.push(text(&node.data, "rule_set"));
        live.sort_unstable();
        live.dedup();
        Refers::live(live)
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = ["", "enable", "disable", "reset"].contains(&text(&node.data, "action"));
        (!is_valid).then(|| "set `action` to enable, disable or reset, or remove it".to_owned())
    }

    fn nature(&self, node: &Node) -> Nature {
        if text(&node.data, "action").is_empty() { Nature::Decides } else { Nature::Acts }
    }

    fn can_choose(&self, node: &Node, branch: &str) -> bool {
        branch == "_" || text(&node.data, "action").is_empty()
    }
}

/// The branch of the first rule that applies: the rules in their order, then those that only a
/// branch names, then those of the rule set.
fn branch(turn: &Turn<'_>) -> Option<String> {
    let zone = match text(turn.data, "timezone") {
        "" => &turn.program.account.timezone,
        zone => zone,
    };
    let branches = turn.node.children.keys().map(String::as_str);
    let own = branches.filter(|branch| !["_", "rule_set"].contains(branch));
    let named = texts(turn.data, "rules").chain(own).map(|id| (id, id));
    let set = Some((text(turn.data, "rule_set"), "rule_set")).filter(|(id, _)| !id.is_empty());
    let mut all = named.chain(set);
    all.find_map(|(id, branch)| {
        let rule = |id: &str| turn.document(id);
        let applies = rule_applies(rule(id)?, rule, turn.facts.now_ms, zone);
        applies.then(|| branch.to_owned())
    })
}
