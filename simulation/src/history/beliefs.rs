//! What each node believes about members, switches and calls.

use std::collections::BTreeMap;

use fipple::Node;
use fipple::cluster::{MemberState, SwitchLink};

use super::{Event, Kind, note};
use crate::engine::{NodeState, Place, World};

/// The latest beliefs of each node, by their subjects. The cluster's is empty.
#[derive(Default)]
pub(crate) struct Beliefs(BTreeMap<usize, BTreeMap<String, String>>);

impl Beliefs {
    /// Asks all nodes, and notes what has changed.
    pub(crate) fn sample(&mut self, world: &mut World) {
        for node in 0..world.node_count() {
            let known = self.0.entry(node).or_default();
            let state = world.node_state(node);
            let mut present =
                if state == NodeState::Paused { known.clone() } else { BTreeMap::new() };
            match world.ask(node, async |node| of(node)) {
                Some(beliefs) => present = beliefs,
                None => drop(present.insert(String::new(), describe(&state).to_owned())),
            }
            let tell = |subject: &str, text: String| {
                note(Event::new(Kind::Belief, Place::Node(node), "", text).about(subject));
            };
            for call in known.keys().filter(|call| !present.contains_key(*call)) {
                tell(call, format!("does not own {call}"));
            }
            for (subject, text) in present.iter().filter(|(it, text)| known.get(*it) != Some(text))
            {
                tell(subject, text.clone());
            }
            *known = present;
        }
    }
}

fn describe(state: &NodeState) -> &'static str {
    match state {
        NodeState::Off | NodeState::Ended(_) => "is not running",
        NodeState::Starting => "is starting",
        NodeState::Stopping => "is stopping",
        NodeState::Paused | NodeState::Up => "is frozen",
    }
}

fn of(node: &Node) -> BTreeMap<String, String> {
    let members = node.cluster().members().borrow().clone();
    let (down, alive): (Vec<_>, Vec<_>) =
        members.all.values().partition(|member| member.state == MemberState::Down);
    let mut down: Vec<_> = down.iter().map(|member| format!("{} is down", member.name)).collect();
    down.sort();
    if down.is_empty() {
        down.push("all members are alive".to_owned());
    }
    let attached = alive.iter().flat_map(|member| {
        let own = member.switches.iter().filter(|switch| switch.link == SwitchLink::Attached);
        own.map(|switch| format!("{} is attached to {}", member.name, switch.name))
    });
    let mut attached: Vec<_> = attached.collect();
    attached.sort();
    let calls = node.calls().owned().into_iter().map(|(call, epoch, done)| {
        let text = format!("owns {call} in epoch {epoch}, with {done} steps done");
        (call, text)
    });
    let cluster = format!("believes that {}", [down, attached].concat().join(", "));
    calls.chain([(String::new(), cluster)]).collect()
}
