//! Answers "What if this machine fails?" for each machine.
//!
//! `gathering` collects the `facts`: the `places` of nodes and switches, a `survey` of each switch,
//! the `evidence` of tests, the accounts' `fleet` of phones, and each node's report of its
//! `copies`. The rest is pure: `calls`, `phones`, `trunks` and `data` judge the `outage` of one
//! machine.

mod calls;
mod copies;
mod data;
mod evidence;
mod facts;
mod fleet;
mod gathering;
mod outage;
mod phones;
mod places;
mod survey;
#[cfg(test)]
mod tests;
mod trunks;

use std::cmp::Reverse;
use std::collections::BTreeSet;

pub(crate) use copies::CopyReporter;
use facts::Facts;
use fipple_base::message::Coded;
pub use gathering::Failover;
use outage::{Answers, Outage, Topic, Verdict};

/// A machine, and what its failure would do.
pub type Machine = fipple_rest::operator::Machine<Topic>;

/// All machines: those that are down first, then from the worst verdict to the best.
fn assess(facts: &Facts) -> Vec<Coded<Machine>> {
    let of_nodes = facts.nodes.values().map(|node| &node.place);
    let places: BTreeSet<_> = facts.switches.values().map(|it| &it.place).chain(of_nodes).collect();
    let mut all: Vec<_> =
        places.into_iter().map(|place| machine(&Outage { facts, place })).collect();
    all.sort_by_cached_key(|it| (!it.is_down, Reverse(it.verdict), it.name.clone()));
    all
}

fn machine(outage: &Outage<'_>) -> Coded<Machine> {
    let mut answers = Answers::default();
    if outage.facts.lacks_accounts {
        for topic in [Topic::Phones, Topic::Trunks, Topic::Emergency, Topic::Data] {
            answers.add(topic.unchecked());
        }
    }
    for judge in [calls::judge, phones::judge, trunks::judge, data::judge] {
        judge(outage, &mut answers);
    }
    let Coded { value: answers, codes } = answers.into_list();
    let mut nodes: Vec<_> = outage.nodes().map(|(_, node)| node.name.clone()).collect();
    nodes.sort();
    let switches: Vec<_> = outage.switches().map(|switch| switch.name.clone()).collect();
    let mut zones =
        outage.nodes().map(|(_, it)| &it.zone).chain(outage.switches().map(|it| &it.zone));
    let value = Machine {
        name: if nodes.is_empty() { &switches } else { &nodes }.join("+"),
        zone: zones.find(|zone| !zone.is_empty()).cloned().unwrap_or_default(),
        is_down: outage.nodes().all(|(_, it)| !it.is_up)
            && outage.switches().all(|it| !it.is_working),
        verdict: answers.iter().map(|answer| answer.verdict).max().unwrap_or(Verdict::Unknown),
        nodes,
        switches,
        answers,
    };
    Coded { value, codes }
}
