//! What port checks and probes have seen of the switches that would take over.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_pbx::catalog::{Listed, Switches};
use fipple_protocol::NodeId;
use futures_util::future::join_all;

use super::facts::{Doubt, Facts};
use crate::probes::outcomes::Outcome;
use crate::reachability::{Finding, Reachability};

pub(super) struct Evidence<'a> {
    pub(super) reachability: &'a Reachability,
    pub(super) probes: Vec<Outcome>,
}

impl Evidence<'_> {
    pub(super) async fn add_to(&self, facts: &mut Facts, all: &Switches) {
        let known = &*facts;
        let doubts = all.iter().map(|switch| async move {
            (&switch.name, tokio::join!(self.about(known, switch), self.about_standby(switch)))
        });
        let doubts: Vec<_> = doubts.collect();
        for (name, (own, standby)) in join_all(doubts).await {
            if let Some(switch) = facts.switches.get_mut(name) {
                (switch.doubt, switch.standby_doubt) = (own, standby);
                switch.trunk_doubts = self.about_trunks(name);
            }
        }
    }

    async fn about(&self, facts: &Facts, switch: &Listed) -> Option<Doubt> {
        let (name, probed) = (&switch.name, self.probed(facts, &switch.name));
        let mut finding = match switch.home() {
            Some(home) => self.reachability.latest(home).await,
            None => None,
        };
        // A probe proves RTP, but does not use the phones' port.
        if finding.is_none()
            && matches!(probed, Some(Ok(())))
            && let Some(witness) = witness(facts, name)
        {
            finding = self.reachability.try_sip(witness, switch).await;
        }
        match (finding.as_ref().and_then(Finding::obstacle), probed) {
            (Some(obstacle), _) => Some(blocked(obstacle)),
            (None, Some(Err(why))) => {
                Some(failing(message!("Test calls with switch {0} fail: {1}.", name, why)))
            }
            _ => finding.is_none().then(|| {
                untested(message!("SIP and RTP to switch {0} have not been tested.", name))
            }),
        }
    }

    async fn about_standby(&self, switch: &Listed) -> Option<Doubt> {
        match self.reachability.latest(switch.ready_standby()?).await {
            Some(finding) => finding.obstacle().map(blocked),
            None => Some(untested("SIP and RTP to the standby have not been tested.".into())),
        }
    }

    /// How its calls with working switches on other machines went. One good path shows that the
    /// fault of another is at the far end.
    fn probed(&self, facts: &Facts, name: &str) -> Option<Result<(), Message>> {
        let place = &facts.switches.get(name)?.place;
        let is_remote = |other: &String| {
            facts.switches.get(other).is_some_and(|it| it.is_working && it.place != *place)
        };
        let own = self.probes.iter().filter(|outcome| {
            let mut ends = outcome.path.switches.iter().flatten();
            ends.clone().any(|it| it == name) && ends.any(is_remote)
        });
        own.map(|it| it.result.clone()).min()
    }

    fn about_trunks(&self, switch: &str) -> BTreeMap<String, Doubt> {
        let doubt = |Outcome { path, result, .. }: &Outcome| {
            let why = result.as_ref().err()?;
            let text =
                message!("Test calls from switch {0} through the trunk fail: {1}.", switch, why);
            Some((format!("{}-{}", path.of.account, path.of.probe.through), failing(text)))
        };
        self.probes.iter().filter(|it| it.from == switch).filter_map(doubt).collect()
    }
}

/// A full member on another machine, preferably in the switch's zone.
fn witness(facts: &Facts, switch: &str) -> Option<NodeId> {
    let switch = facts.switches.get(switch)?;
    let able = facts.nodes.iter().filter(|(_, it)| it.is_up && !it.is_edge);
    let remote = able.filter(|(_, it)| it.place != switch.place);
    remote.min_by_key(|(_, it)| it.zone != switch.zone).map(|(id, _)| *id)
}

fn blocked(obstacle: Message) -> Doubt {
    Doubt { text: obstacle.sentence(), remedy: Finding::REMEDY }
}

fn failing(text: Message) -> Doubt {
    Doubt { text, remedy: "`fipple probes` shows the path." }
}

fn untested(text: Message) -> Doubt {
    let remedy = "The test needs a node of this release on another machine. A self-managed switch \
                  also needs a probe: `fipple probes add '*'`.";
    Doubt { text, remedy }
}
