//! The part of `fipple members` about paths that are not direct.

use std::collections::BTreeMap;

use fipple_rest::operator::Member;

use super::listings::{node_list, node_name};
use super::table::{Table, cell};

/// Empty if all members reach each other directly.
pub(super) fn render(members: &[Member], names: &BTreeMap<String, String>) -> String {
    let mut pairs = BTreeMap::new();
    for member in members {
        for path in member.paths.iter().flatten() {
            let mut ends = [cell(&member.name), node_name(names, &path.to)];
            ends.sort();
            let text = match path.is_blocked() {
                true => "none".to_owned(),
                false if path.via.is_empty() => "relayed".to_owned(),
                false => format!("relayed via {}", node_list(names, &path.via)),
            };
            pairs.insert(ends, text);
        }
    }
    let mut text = String::new();
    if !pairs.is_empty() {
        let mut table = Table::new(["BETWEEN", "AND", "PATH"]);
        for ([one, other], path) in pairs {
            table.row([one, other, path]);
        }
        text = format!("\n\n{}", table.render());
    }
    let unreported: Vec<_> = members.iter().filter(|member| member.cannot_fall_back()).collect();
    if unreported.len() > 1 {
        let names: Vec<_> = unreported.iter().map(|member| cell(&member.name)).collect();
        text += &format!(
            "\n\nThe paths between these members are unknown, and cannot be relayed until they are \
             upgraded: {}.",
            names.join(", ")
        );
    }
    text
}
