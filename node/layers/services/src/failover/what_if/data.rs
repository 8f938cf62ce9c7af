//! Data with one copy, and sites that lose their path to the cluster or their tie lines.

use super::copies::SingleCopies;
use super::facts::RelayedPair;
use super::outage::Topic::{Branches, Data};
use super::outage::{ADD_MACHINE, Answers, Outage};

pub(super) fn judge(outage: &Outage<'_>, answers: &mut Answers) {
    let is_last = outage.takes_last_full_member();
    let has_other = outage.facts.nodes.iter().any(|(id, node)| !node.is_edge && !outage.has(id));
    let remedy = if has_other { "Bring the other full members back." } else { ADD_MACHINE };
    if is_last {
        let text = "It has the only working copy of the configuration, keys, recordings and CDRs.";
        answers.add(Data.fails(text, remedy));
    } else if outage.nodes().next().is_some() {
        copies(outage, answers);
        answers.otherwise(
            Data.ok("Other machines have its configuration, keys, recordings and CDRs."),
        );
    }
    for (_, edge) in outage.facts.nodes.iter().filter(|(id, it)| it.is_edge && outage.spares(id)) {
        let remedy = match is_last {
            true => remedy,
            false if outage.takes_last(&edge.relays) => {
                "Open the UDP port of a second full member to them."
            }
            false => continue,
        };
        let text = "Branches are cut off from the cluster. Their local calls continue.";
        answers.add_for(&edge.name, Branches.fails(text, remedy));
    }
    relayed_paths(outage, answers);
    for branch in outage.facts.switches.values().filter(|it| outage.leaves(&it.name)) {
        if branch.hubs.iter().any(|hub| outage.hits(hub))
            && branch.hubs.iter().all(|hub| outage.running(hub).is_none())
        {
            let answer = Branches.fails(
                "Calls between these branches and other sites fail.",
                "Open the trunk port and the RTP ports of a second switch to them.",
            );
            answers.add_for(&branch.name, answer);
        }
    }
}

fn relayed_paths(outage: &Outage<'_>, answers: &mut Answers) {
    let name = |id| outage.facts.nodes.get(id).map_or("", |node| node.name.as_str());
    // An edge that is cut off has its own answer.
    let is_connected = |id| {
        let node = outage.facts.nodes.get(id);
        outage.spares(id) && node.is_some_and(|node| !outage.takes_last(&node.relays))
    };
    for RelayedPair { ends, relays } in &outage.facts.relayed {
        if !ends.iter().all(is_connected) || !relays.iter().any(|relay| outage.has(relay)) {
            continue;
        }
        let answer = match outage.takes_last(relays) {
            true => Branches.fails(
                "It is the only relay between these nodes. Their local calls continue.",
                "Open the UDP port of one of them, or of a second full member.",
            ),
            false => Branches.ok("Another machine relays between these nodes."),
        };
        answers.add_for(&format!("{} – {}", name(&ends[0]), name(&ends[1])), answer);
    }
}

fn copies(outage: &Outage<'_>, answers: &mut Answers) {
    let lone = outage.facts.databases.iter().filter(|(replicas, _)| outage.takes_last(*replicas));
    for (_, databases) in lone {
        let answer = Data.fails(
            "No other working machine keeps these databases.",
            "Bring back a full member that keeps them, or add them to `keep` on another one.",
        );
        answers.add_for(&databases.to_string(), answer);
    }
    if outage.facts.keys.iter().any(|holders| outage.takes_last(holders)) {
        answers.add(Data.fails(
            "No other working machine has the key for passwords.",
            "Keep it connected to another full member, and run `fipple backup --keys`.",
        ));
    }
    if outage.nodes().filter(|(_, node)| !node.is_edge).count() > 1 {
        answers.add(Data.unknown(
            "It has several nodes, which may hold both copies of a recording or CDR.",
            "Run one node per machine.",
        ));
    }
    let remedy = "Keep it connected to another full member. Copying starts within ten minutes.";
    for (_, node) in outage.nodes() {
        let Some(SingleCopies { recordings, cdrs }) = node.single_copies else {
            answers.add(Data.unknown(
                "Its node has not reported whether its recordings and CDRs have copies.",
                "Upgrade it, or wait a minute if it has just joined. Router builds do not \
                 report this.",
            ));
            continue;
        };
        if recordings {
            answers.add(Data.fails("Some recordings have no second copy yet.", remedy));
        }
        if cdrs {
            answers.add(Data.fails("Some CDRs have no second copy yet.", remedy));
        }
        if !node.is_up {
            answers.otherwise(Data.unknown(
                "If it is only cut off, whatever it has stored since then has one copy.",
                "Reconnect it before you remove it.",
            ));
        }
    }
}
