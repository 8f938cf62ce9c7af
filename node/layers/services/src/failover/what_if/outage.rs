//! The cluster without one machine, and the form of the answers about it.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_pbx::accounts::reviews::Named;
use fipple_protocol::NodeId;
use fipple_rest::operator::FailoverAnswer;
pub(super) use fipple_rest::operator::FailoverVerdict as Verdict;
use serde::Serialize;

use super::facts::{Doubt, Facts, Node, Switch};
use super::places::Place;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Topic {
    /// Only a node's process stops. All other topics are about the whole machine.
    Node,
    Calls,
    Phones,
    Trunks,
    Emergency,
    Credit,
    Data,
    Branches,
}

pub(super) type Answer = Coded<FailoverAnswer<Topic>>;

impl Topic {
    pub(super) fn ok(self, text: impl Into<Message>) -> Answer {
        self.answer(Verdict::Ok, text.into(), None)
    }

    fn answer(self, verdict: Verdict, text: Message, remedy: Option<Message>) -> Answer {
        let Coded { value: text, mut codes } = text;
        let remedy = remedy.map(|remedy| remedy.into_part(&mut codes));
        Coded {
            value: FailoverAnswer { topic: self, verdict, text, affected: None, remedy },
            codes,
        }
    }

    pub(super) fn limited(self, text: impl Into<Message>) -> Answer {
        self.answer(Verdict::Limited, text.into(), None)
    }

    pub(super) fn unknown(self, text: impl Into<Message>, remedy: impl Into<Message>) -> Answer {
        self.answer(Verdict::Unknown, text.into(), Some(remedy.into()))
    }

    pub(super) fn doubted(self, doubt: &Doubt) -> Answer {
        self.unknown(doubt.text.clone(), doubt.remedy)
    }

    pub(super) fn unreported(self, switch: &str) -> Answer {
        let remedy = "Check its load, and ask again on a full member.";
        self.unknown(message!("Switch {0} has not reported its gateways.", switch), remedy)
    }

    pub(super) fn unchecked(self) -> Answer {
        let remedy = "Ask again, on a full member that keeps all accounts.";
        self.unknown("Some accounts have not been checked.", remedy)
    }

    pub(super) fn fails(self, text: impl Into<Message>, remedy: impl Into<Message>) -> Answer {
        self.answer(Verdict::Fails, text.into(), Some(remedy.into()))
    }
}

/// Each answer once, with all that it applies to. A thousand offices still make a short list.
#[derive(Default)]
pub(super) struct Answers(BTreeMap<Answer, Named>);

impl Answers {
    pub(super) fn add(&mut self, answer: Answer) -> &mut Named {
        self.0.entry(answer).or_default()
    }

    pub(super) fn add_for(&mut self, name: &str, answer: Answer) {
        self.add(answer).add(|| name.to_owned());
    }

    /// Adds an answer if its topic has no other.
    pub(super) fn otherwise(&mut self, answer: Answer) {
        if self.0.keys().all(|other| other.topic != answer.topic) {
            self.add(answer);
        }
    }

    pub(super) fn into_list(self) -> Coded<Vec<FailoverAnswer<Topic>>> {
        let named = |(mut answer, names): (Answer, Named)| {
            answer.value.affected =
                (names.count > 0).then(|| names.message().into_part(&mut answer.codes));
            answer
        };
        self.0.into_iter().map(named).collect()
    }
}

/// The failure of one machine, on top of whatever is down already.
pub(super) struct Outage<'a> {
    pub(super) facts: &'a Facts,
    pub(super) place: &'a Place,
}

impl<'a> Outage<'a> {
    pub(super) fn nodes(&self) -> impl Iterator<Item = (&'a NodeId, &'a Node)> {
        self.facts.nodes.iter().filter(|(_, node)| node.place == *self.place)
    }

    pub(super) fn switches(&self) -> impl Iterator<Item = &'a Switch> {
        self.facts.switches.values().filter(|switch| switch.depends_on(self.place))
    }

    pub(super) fn has(&self, node: &NodeId) -> bool {
        self.facts.nodes.get(node).is_some_and(|node| node.place == *self.place)
    }

    pub(super) fn spares(&self, node: &NodeId) -> bool {
        self.facts.nodes.get(node).is_some_and(|node| node.is_up && node.place != *self.place)
    }

    /// Whether the machine has one of these nodes, and none of them is left.
    pub(super) fn takes_last<'b>(
        &self,
        nodes: impl IntoIterator<Item = &'b NodeId> + Copy,
    ) -> bool {
        nodes.into_iter().any(|it| self.has(it)) && !nodes.into_iter().any(|it| self.spares(it))
    }

    /// Whether it takes the last working full member.
    pub(super) fn takes_last_full_member(&self) -> bool {
        let full = self.facts.nodes.iter().filter(|(_, node)| !node.is_edge);
        self.takes_last(&full.map(|(id, _)| *id).collect::<Vec<_>>())
    }

    /// Whether a switch fails with the machine, or loses its last node.
    pub(super) fn hits(&self, switch: &str) -> bool {
        let switch = self.facts.switches.get(switch);
        let switch = switch.filter(|it| it.has_standby != Some(true));
        switch.is_some_and(|it| it.place == *self.place || self.takes_last(&it.nodes))
    }

    /// The switch, if SIP keeps running there. That is enough for emergency calls.
    pub(super) fn running(&self, switch: &str) -> Option<&'a Switch> {
        self.facts.switches.get(switch).filter(|it| it.is_working && !it.depends_on(self.place))
    }

    /// Whether a switch keeps taking all kinds of calls.
    pub(super) fn leaves(&self, switch: &str) -> bool {
        self.running(switch).is_some() && !self.hits(switch)
    }

    pub(super) fn works_now(&self, switch: &str) -> bool {
        self.facts.switches.get(switch).is_some_and(|switch| switch.is_working)
    }
}

pub(super) const ADD_MACHINE: &str =
    "Add a machine with a switch at this site: `fipple token create` prints the command.";

/// The remedy when none of these switches is left.
pub(super) fn restore_or_add(outage: &Outage<'_>, switches: &[String]) -> Message {
    match switches.iter().find(|it| !outage.works_now(it)) {
        Some(down) => message!("Bring switch {0} back: `fipple notices` says what is wrong.", down),
        None => ADD_MACHINE.into(),
    }
}
