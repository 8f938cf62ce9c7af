//! Compares a rehearsal with "What if this machine fails?" in `fipple status`.

use fipple_rest::operator::{FailoverAnswer, FailoverVerdict, Machine};

use super::call::Kind;
use super::outage::Outage;
use super::stage::Stage;
use crate::engine::Place;

/// The topics under which a machine's failure can stop ordinary calls.
const ORDINARY: [&str; 5] = ["calls", "phones", "trunks", "credit", "branches"];

/// What the simulated cluster's own `fipple status` says will fail in an outage.
#[derive(Clone)]
pub(super) struct Prediction {
    pub(super) outage: Outage,
    failures: Vec<FailoverAnswer>,
}

impl Prediction {
    /// Empty if the node does not answer.
    pub(super) fn ask(stage: &mut Stage<'_>) -> Vec<Self> {
        let machines: Vec<Machine> = stage.get(0, "/v2/cluster/failover").unwrap_or_default();
        let mut all = Vec::new();
        for Machine { nodes, switches, mut answers, .. } in machines {
            answers.retain(|answer| answer.verdict == FailoverVerdict::Fails);
            let (of_node, failures) =
                answers.into_iter().partition(|answer| answer.topic == "node");
            if let Some(Ok(Place::Node(node))) = nodes.first().map(|name| name.parse::<Place>()) {
                all.push(Self { outage: Outage::Machine(node), failures });
                all.push(Self { outage: Outage::Node(node), failures: of_node });
            } else if let Some(switch) =
                switches.first().and_then(|name| stage.system.layout.switch_named(name))
            {
                all.push(Self { outage: Outage::Switch(switch), failures });
            }
        }
        all
    }

    fn has(&self, topics: &[&str]) -> bool {
        self.failures.iter().any(|answer| topics.contains(&answer.topic.as_str()))
    }

    /// The failures that concern calls, each with its remedy.
    pub(super) fn advice(&self) -> Vec<String> {
        let about_calls = self.failures.iter().filter(|answer| answer.topic != "data");
        let advice = about_calls.map(|FailoverAnswer { text, remedy, .. }| {
            format!("{text} {}", remedy.as_deref().unwrap_or_default()).trim_end().to_owned()
        });
        advice.collect()
    }

    /// Where the rehearsal has shown otherwise. The kinds in `failed` have gone wrong during the
    /// outage, and those in `broken` already without it.
    pub(super) fn disagreements(&self, failed: &[Kind], broken: &[Kind]) -> Vec<String> {
        let mut all = Vec::new();
        let is_node = matches!(self.outage, Outage::Node(_));
        let warns_of_emergency = self.has(if is_node { &["node"] } else { &["emergency"] });
        let warns_of_others = self.has(if is_node { &["node"] } else { &ORDINARY });
        for kind in failed {
            let warns = if *kind == Kind::Emergency { warns_of_emergency } else { warns_of_others };
            if !warns {
                all.push(format!("It does not warn that {} fail.", kind.plural()));
            }
        }
        let works = |kind| !failed.contains(&kind) && !broken.contains(&kind);
        if self.has(&["emergency"]) && works(Kind::Emergency) {
            all.push("It says that emergency calls fail, but they got through.".to_owned());
        }
        if self.has(&["node", "phones"]) && failed.is_empty() && broken.is_empty() {
            all.push("It says that calls fail, but all got through.".to_owned());
        }
        all
    }
}
