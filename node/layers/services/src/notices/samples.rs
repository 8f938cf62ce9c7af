//! Turns notices, trunks and phones into gauges. What could not be read has no sample, not a zero.

use std::collections::BTreeMap;

use fipple_control::switch::is_trunk;
use fipple_pbx::catalog::Switches;
use fipple_pbx::directory::device_of_registration;
use fipple_pbx::phone_profiles;
use fipple_pbx::sip_health::Report;
use fipple_protocol::{NodeId, inert};
use fipple_rest::operator::Severity;
use fipple_store::journal::Search;
use futures_util::future::{join_all, join3};

use super::trunk_faults::Fault;
use super::{Notice, Notices, causes};
use crate::runtime::health::name_of_node;

/// How many notices, trunks and phones each get a series: a scrape then stays below half a
/// megabyte. The most urgent come first, and the totals count all.
const SERIES_MAX: usize = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gauge {
    Notice,
    Notices,
    SwitchControlled,
    TrunkUp,
    Trunks,
    PhoneUnreachable,
    PhonesUnreachable,
    PhonesRegistered,
}

/// Each with its name and help.
pub(super) const GAUGES: [(Gauge, &str, &str); 8] = [
    (Gauge::Notice, "fipple_notice", "1 for each open notice"),
    (Gauge::Notices, "fipple_notices", "Open notices by severity"),
    (Gauge::SwitchControlled, "fipple_switch_controlled", "1 if any node controls the switch"),
    (Gauge::TrunkUp, "fipple_trunk_up", "0 while a trunk's gateway is down, or its calls fail"),
    (Gauge::Trunks, "fipple_trunks", "Gateways of trunks on a switch, by state"),
    (Gauge::PhoneUnreachable, "fipple_phone_unreachable", "1 for each phone that has gone silent"),
    (Gauge::PhonesUnreachable, "fipple_phones_unreachable", "Phones that have gone silent"),
    (Gauge::PhonesRegistered, "fipple_phones_registered", "Registrations of phones at a switch"),
];

#[derive(Debug)]
pub(super) struct Sample {
    pub(super) gauge: Gauge,
    pub(super) labels: Vec<(&'static str, String)>,
    pub(super) value: usize,
}

impl Gauge {
    pub(super) fn sample(self, labels: &[(&'static str, &str)], value: usize) -> Sample {
        let labels = labels.iter().map(|(name, text)| (*name, (*text).to_owned())).collect();
        Sample { gauge: self, labels, value }
    }
}

/// The state of a gateway, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TrunkState {
    Down,
    Failing,
    Up,
}

const TRUNK_STATES: [(TrunkState, &str); 3] =
    [(TrunkState::Down, "down"), (TrunkState::Failing, "failing"), (TrunkState::Up, "up")];

impl Notices {
    pub(super) async fn samples(&self) -> Vec<Sample> {
        let all = join3(self.notice_samples(), self.trunk_samples(), self.phone_samples());
        let (notices, trunks, phones) = all.await;
        [notices, self.switch_samples(), trunks, phones].into_iter().flatten().collect()
    }

    async fn notice_samples(&self) -> Vec<Sample> {
        match self.open(Search { spares_edges: true, ..Search::all(None) }).await {
            Ok((notices, _)) => {
                let name = |node| name_of_node(&self.cluster, &self.log, node);
                of_notices(notices, &self.catalog.now(), name)
            }
            Err(error) => {
                tracing::debug!(%error, "cannot read the notices for the metrics");
                Vec::new()
            }
        }
    }

    fn switch_samples(&self) -> Vec<Sample> {
        let (members, switches) = (self.cluster.members().borrow().clone(), self.catalog.now());
        let controls = switches.controls(&members, self.cluster.local());
        let own = controls.iter().filter(|control| !control.is_foreign);
        own.map(|control| {
            let labels = [("switch", control.switch.name.as_str())];
            Gauge::SwitchControlled.sample(&labels, control.attached().is_some().into())
        })
        .collect()
    }

    async fn trunk_samples(&self) -> Vec<Sample> {
        let switches = self.attached_switches();
        let asked: Vec<_> = switches.iter().map(|switch| self.trunk_states(switch)).collect();
        let (mut samples, mut trunks) = (Vec::new(), Vec::new());
        for (switch, states) in switches.iter().zip(join_all(asked).await) {
            let Some(states) = states else { continue };
            for (state, word) in TRUNK_STATES {
                let count = states.values().filter(|own| **own == state).count();
                samples.push(Gauge::Trunks.sample(&[("switch", switch), ("state", word)], count));
            }
            trunks.extend(states.into_iter().map(|(gateway, state)| (state, gateway, switch)));
        }
        trunks.sort_unstable();
        trunks.truncate(SERIES_MAX);
        for (state, gateway, switch) in trunks {
            let name = self.name_of_gateway(&gateway).await;
            // A handwritten gateway has no other name, and no account.
            let account = gateway.split('-').next().filter(|_| name != gateway).unwrap_or_default();
            let labels = [
                ("switch", switch.as_str()),
                ("gateway", gateway.as_str()),
                ("trunk", name.as_str()),
                ("account", account),
            ];
            samples.push(Gauge::TrunkUp.sample(&labels, (state == TrunkState::Up).into()));
        }
        samples
    }

    /// By gateway; none if the switch does not reply.
    async fn trunk_states(&self, switch: &str) -> Option<BTreeMap<String, TrunkState>> {
        let up = self.gateways_that_are("up", switch).await?;
        let faults = self.trunk_faults(switch).await?;
        let up = up.into_iter().filter(|gateway| is_trunk(gateway));
        let mut states: BTreeMap<_, _> = up.map(|name| (name, TrunkState::Up)).collect();
        for (gateway, fault) in faults {
            let state = if fault == Fault::Down { TrunkState::Down } else { TrunkState::Failing };
            states.insert(gateway, state);
        }
        Some(states)
    }

    async fn phone_samples(&self) -> Vec<Sample> {
        let (mut reports, own) = (self.health.reports().await, self.attached_switches());
        reports.retain(|switch, _| own.contains(switch));
        let asked: Vec<_> =
            reports.iter().map(|(switch, report)| self.phones_of(switch, report)).collect();
        let all = join_all(asked).await.into_iter().flatten().flatten();
        let (mut single, mut samples): (Vec<_>, Vec<_>) =
            all.partition(|sample| sample.gauge == Gauge::PhoneUnreachable);
        single.truncate(SERIES_MAX);
        samples.append(&mut single);
        samples
    }

    async fn phones_of(&self, switch: &str, report: &Report) -> Option<Vec<Sample>> {
        let registered = self.registrations(switch).await?;
        let mut samples = Vec::new();
        for name in self.health.unreachable(switch, report).await.keys() {
            if let Some((account, device)) = device_of_registration(name)
                && self.name_of_expected(switch, account, device).await.is_some()
            {
                let labels = [("switch", switch), ("account", account), ("device", device)];
                samples.push(Gauge::PhoneUnreachable.sample(&labels, 1));
            }
        }
        samples.push(Gauge::PhonesUnreachable.sample(&[("switch", switch)], samples.len()));
        samples.push(Gauge::PhonesRegistered.sample(&[("switch", switch)], registered));
        Some(samples)
    }

    /// `show registrations` would count the tie lines too.
    async fn registrations(&self, switch: &str) -> Option<usize> {
        let mut total = 0;
        for profile in phone_profiles::ALL {
            let xml =
                self.health.run(switch, inert!("sofia xmlstatus profile {}", profile)).await?;
            total += registrations_in(&xml).unwrap_or(0);
        }
        Some(total)
    }
}

/// None for a profile that is not running.
fn registrations_in(xml: &str) -> Option<usize> {
    xml.split_once("<registrations>")?.1.split_once('<')?.0.parse().ok()
}

fn of_notices(
    mut notices: Vec<Notice>,
    switches: &Switches,
    name_of: impl Fn(NodeId) -> String,
) -> Vec<Sample> {
    let total = |severity: Severity| {
        let count = notices.iter().filter(|notice| notice.severity == severity).count();
        Gauge::Notices.sample(&[("severity", severity.word())], count)
    };
    let mut samples = Vec::from([Severity::Critical, Severity::Warning].map(total));
    // However many notices the tenants have, the operator's must not lose their alerts.
    notices.sort_by_key(|notice| (!notice.account_id.is_empty(), notice.severity));
    for notice in notices.iter().take(SERIES_MAX) {
        let node = causes::node(notice);
        let name = node.parse().map(&name_of).unwrap_or_default();
        let switch = match causes::places(notice, switches)[..] {
            [only] if switches.get(only).is_some() => only,
            _ => "",
        };
        // Titles change with each count, and can quote callers and customers' servers.
        let labels = [
            ("key", notice.key.as_str()),
            ("kind", notice.kind()),
            ("severity", notice.severity.word()),
            ("account", notice.account_id.as_str()),
            ("switch", switch),
            ("node", node),
            ("name", name.as_str()),
        ];
        samples.push(Gauge::Notice.sample(&labels, 1));
    }
    samples
}

#[cfg(test)]
mod tests {
    use fipple_pbx::catalog::Origin::Managed;
    use fipple_pbx::catalog::examples::{id, listed};

    use super::*;

    /// The labels that have a value, and the value.
    fn lines(notices: Vec<Notice>) -> Vec<String> {
        let switches = Switches::of(vec![listed("a", Managed(id(1)))]);
        let line = |sample: Sample| {
            let labels = sample.labels.iter().map(|(_, text)| text.as_str());
            let labels: Vec<_> = labels.filter(|text| !text.is_empty()).collect();
            format!("{} = {}", labels.join(" "), sample.value)
        };
        of_notices(notices, &switches, |_| "n1".into()).into_iter().map(line).collect()
    }

    #[test]
    fn a_notice_has_the_labels_of_what_it_is_about() {
        let node = id(1);
        let keys = ["email".into(), "switch_down/a".into(), format!("node_down/{node}")];
        let expected = [
            "critical = 0",
            "warning = 3",
            "email email warning = 1",
            "switch_down/a switch_down warning a = 1",
            &format!("node_down/{node} node_down warning a {node} n1 = 1"),
        ];
        assert_eq!(lines(keys.map(|key| Notice::new(key, "", "", "")).into()), expected);
    }

    #[test]
    fn many_tenants_notices_are_counted_and_displace_none_of_the_operators() {
        let fraud = |number| Notice::new(format!("fraud/{number}"), "", "", "").of_account("t");
        let mut notices: Vec<_> = (0..2_000).map(fraud).map(Notice::critical).collect();
        notices.push(Notice::new("email", "", "", ""));
        let lines = lines(notices);
        assert_eq!(lines[..3], ["critical = 2000", "warning = 1", "email email warning = 1"]);
        assert_eq!(lines.len(), 2 + SERIES_MAX);
    }
}
