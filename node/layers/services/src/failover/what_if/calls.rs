//! Calls in progress, and whether a node is left to control them.

use fipple_protocol::NodeId;

use super::facts::Switch;
use super::outage::Topic::{self, Calls, Emergency, Node, Phones, Trunks};
use super::outage::{ADD_MACHINE, Answer, Answers, Outage, restore_or_add};

pub(super) fn judge(outage: &Outage<'_>, answers: &mut Answers) {
    let facts = outage.facts;
    for (id, _) in outage.nodes().filter(|(_, node)| node.is_up) {
        let is_left = |it: &NodeId| it != id && facts.nodes.get(it).is_some_and(|it| it.is_up);
        for switch in facts.switches.values() {
            if switch.nodes == [*id] {
                answers.add_for(&switch.name, uncontrolled(Node, outage, switch));
            } else if let Some(answer) = lookups(Node, switch, |it| it == id, is_left) {
                answers.add_for(&switch.name, answer);
            }
        }
    }
    if outage.nodes().any(|(_, node)| node.is_up) {
        if outage.switches().any(|switch| !switch.is_working) {
            answers.add(Node.unknown(
                "Its switch is not taking calls now.",
                "`fipple notices` says what is wrong.",
            ));
        }
        answers.otherwise(match facts.nodes.values().filter(|node| node.is_up).count() {
            1 => Node.fails("No other node is running.", ADD_MACHINE),
            _ => Node.ok("Another node continues its calls at the same step."),
        });
    }
    for switch in facts.switches.values() {
        if let Some(doubt) = switch.standby_doubt.as_ref().filter(|_| switch.place == *outage.place)
        {
            for topic in [Calls, Phones, Trunks, Emergency] {
                answers.add_for(&switch.name, topic.doubted(doubt));
            }
            continue;
        }
        let answer = if switch.place == *outage.place {
            Some(match switch.has_standby {
                None if switch.is_on_router => Calls.limited(
                    "Calls in progress on its switch end, even if only FreeSWITCH crashes. A \
                     router has no pair, call recovery or SIP capture.",
                ),
                None => Calls.limited("Calls in progress on its switch end."),
                Some(true) => Calls.ok(
                    "The standby takes over its switch, and answered calls continue after a short \
                     silence. Calls that still ring, faxes and browser calls end.",
                ),
                Some(false) => Calls.fails(
                    "Its standby is not ready, so calls in progress end.",
                    "`fipple notices` says what is wrong.",
                ),
            })
        } else if outage.hits(&switch.name) {
            Some(uncontrolled(Calls, outage, switch))
        } else {
            lookups(Phones, switch, |it| outage.has(it), |it| outage.spares(it))
        };
        if let Some(answer) = answer {
            answers.add_for(&switch.name, answer);
        }
    }
    if outage.switches().next().is_some() && !facts.switches.keys().any(|it| outage.leaves(it)) {
        let all: Vec<_> = facts.switches.keys().cloned().collect();
        let remedy = restore_or_add(outage, &all);
        answers.add(Calls.fails("No switch is left for new calls.", remedy));
    }
    answers.otherwise(Calls.ok("It has no active switch, so no call ends."));
}

fn uncontrolled(topic: Topic, outage: &Outage<'_>, switch: &Switch) -> Answer {
    let has_other = outage.facts.nodes.iter().any(|(id, node)| !outage.has(id) && !node.is_edge);
    let remedy = match (has_other, switch.is_managed) {
        (false, _) => ADD_MACHINE,
        (true, true) => {
            "Run `fipple up` on the switch's machine. Another full member must be up, run this \
             release, and have its UDP port open to it."
        }
        (true, false) => "Open its Event Socket to the other nodes, and run `fipple switch add`.",
    };
    let text = "No standby node is connected to the switch. People keep talking, but IVRs and new \
                calls fail, except emergency calls.";
    topic.fails(text, remedy)
}

/// What is wrong with a self-managed switch's directory lookups, if anything.
fn lookups(
    topic: Topic,
    switch: &Switch,
    fails: impl Fn(&NodeId) -> bool,
    is_left: impl Fn(&NodeId) -> bool,
) -> Option<Answer> {
    let remedy = "Run `fipple switch install` on its machine with one `--node http://IP:PORT` for \
                  each node, and restart FreeSWITCH.";
    if switch.asks.iter().flatten().any(is_left) {
        None
    } else if switch.asks.contains(&None) {
        let text = "The switch may have no node left to ask about phones.";
        switch.nodes.iter().any(fails).then(|| topic.unknown(text, remedy))
    } else {
        let text = "The switch asks no other node about phones, so new phones cannot register.";
        switch.asks.iter().flatten().any(fails).then(|| topic.fails(text, remedy))
    }
}
