//! The part of `fipple status` that answers "What if this machine fails?".

use fipple_rest::operator::FailoverVerdict::{self, Fails, Limited, Unknown};
use fipple_rest::operator::Machine;
use fipple_rest::read;

use super::client::Client;
use super::output::{print, print_json};
use super::table::Table;
use crate::Error;

pub(super) const ROUTE: &str = "/v2/cluster/failover";

/// How many machines get a row, and how many an explanation. The worst come first.
const ROWS_MAX: usize = 10;
const EXPLAINED_MAX: usize = 3;

const HEADINGS: [&str; 9] =
    ["MACHINE", "NODE", "CALLS", "PHONES", "TRUNKS", "EMERGENCY", "CREDIT", "DATA", "BRANCHES"];

/// From worst to best.
const VERDICTS: [(FailoverVerdict, &str); 4] =
    [(Fails, "fails"), (Unknown, "unknown"), (Limited, "limited"), (FailoverVerdict::Ok, "ok")];

/// `fipple status --machine NAME`
pub(super) async fn show(client: &Client, name: &str, json: bool) -> Result<(), Error> {
    let response = client.get(ROUTE).await?;
    let machines: Vec<Machine> = read(&response)?;
    let is_it =
        |it: &Machine| it.nodes.iter().chain(&it.switches).chain([&it.name]).any(|it| it == name);
    let index = machines.iter().position(is_it).ok_or_else(|| {
        Error::Usage(format!(
            "there is no machine {name}: see `fipple members` and `fipple switches`. An edge \
             answers only for its own zone"
        ))
    })?;
    if json { print_json(&response[index]) } else { print(&explained(&machines[index], |_| true)) }
}

pub(super) fn overview(machines: Option<Vec<Machine>>) -> String {
    let Some(machines) = machines else {
        return "What if a machine fails? Unknown on this node: ask a full member.".to_owned();
    };
    let (shown, rest) = machines.split_at(machines.len().min(ROWS_MAX));
    let mut table = Table::new(HEADINGS);
    for machine in shown {
        table.row(HEADINGS.map(|heading| cell(machine, &heading.to_lowercase())));
    }
    let mut lines =
        vec!["What if this machine fails? (NODE: only its node stops)".to_owned(), table.render()];
    if !rest.is_empty() {
        let counts = VERDICTS.iter().filter_map(|(verdict, word)| {
            let count = rest.iter().filter(|machine| machine.verdict == *verdict).count();
            (count > 0).then(|| format!("{count} {word}"))
        });
        lines.push(format!("and {} more: {}", rest.len(), counts.collect::<Vec<_>>().join(", ")));
    }
    let is_bad = |verdict| verdict >= Unknown;
    let worst = machines.iter().filter(|machine| is_bad(machine.verdict)).take(EXPLAINED_MAX);
    lines.extend(worst.map(|machine| format!("\n{}", explained(machine, is_bad))));
    lines.push("\nFor all answers about one machine: fipple status --machine NAME".to_owned());
    lines.join("\n")
}

fn cell(machine: &Machine, topic: &str) -> String {
    let has = |(verdict, _): &(FailoverVerdict, &str)| {
        machine.answers.iter().any(|it| it.topic == topic && it.verdict == *verdict)
    };
    match (topic, VERDICTS.into_iter().find(has)) {
        ("machine", _) if machine.is_down => format!("{} (down)", machine.name),
        ("machine", _) => machine.name.clone(),
        ("calls", Some((Limited, _))) => "end".to_owned(),
        (_, Some((Fails, _))) => "FAILS".to_owned(),
        (_, verdict) => verdict.map_or("-", |(_, word)| word).to_owned(),
    }
}

/// A machine's chosen answers, and then each of their remedies once.
fn explained(machine: &Machine, is_chosen: fn(FailoverVerdict) -> bool) -> String {
    let name = &machine.name;
    let mut lines = vec![match machine.is_down {
        true => format!("While {name} is down:"),
        false => format!("If {name} fails:"),
    }];
    let mut remedies = Vec::new();
    for answer in machine.answers.iter().filter(|answer| is_chosen(answer.verdict)) {
        let affected = answer.affected.as_ref().map(|names| format!(" [{names}]"));
        let (topic, said) = (&answer.topic, &answer.text);
        lines.push(format!("  {topic:<11}{said}{}", affected.unwrap_or_default()));
        let remedy = answer.remedy.as_ref().map(|remedy| format!("  to fix     {remedy}"));
        remedies.extend(remedy.filter(|remedy| !remedies.contains(remedy)));
    }
    // Tenants choose these names, and a terminal obeys control characters.
    let clean = lines.iter().chain(&remedies).map(|line| line.replace(char::is_control, " "));
    clean.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_hundred_machines_fit_one_screen() {
        let answers = ["phones", "emergency"].map(|topic| {
            json!({ "topic": topic, "verdict": "fails", "text": "\x1b[2J", "remedy": "Add one." })
        });
        let machine = json!({ "name": "branch", "verdict": "fails", "answers": answers });
        let shown = overview(read(&json!(vec![machine; 100])).unwrap());
        assert!(shown.lines().count() <= 30 && shown.contains("and 90 more: 90 fails"), "{shown}");
        assert_eq!(shown.matches("Add one.").count(), EXPLAINED_MAX);
        assert!(!shown.contains('\x1b'));
    }

    #[test]
    fn a_node_without_the_route_is_not_taken_for_a_safe_cluster() {
        assert!(overview(None).contains("Unknown"));
    }

    #[test]
    fn a_verdict_of_a_later_release_is_explained_as_unknown() {
        let answer = json!({ "topic": "video", "verdict": "degraded", "text": "It freezes." });
        let machines = json!([{ "name": "west", "verdict": "degraded", "answers": [answer] }]);
        assert!(overview(read(&machines).unwrap()).contains("video      It freezes."));
    }
}
