//! What a rehearsal has found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_model::Callflow;
use fipple_rest::account::Usage;
use serde::Serialize;

use super::Example;
use super::call::{Call, Dialed, Kind};
use super::callflows::{self, StepId};
use super::layout::Control;
use super::moments::Moment;
use super::office::Office;
use super::outage::Outage;
use super::performance::{Baseline, Onset};
use super::stand_ins;
use super::status::Prediction;
use super::system::System;
use crate::experience::{CallerTally, Experience, FaultTally};

/// A call that gets through this soon after a fault has not been held up by it.
const USUAL_SETUP: Duration = Duration::from_secs(5);

/// Where inbound calls come from.
const PSTN: &str = "the PSTN";

/// The report of a rehearsal. It displays as text.
#[derive(Serialize)]
pub struct Rehearsal {
    /// The machines, each with its site.
    pub machines: Vec<String>,
    /// The accounts that were dialed.
    pub accounts: Vec<String>,
    /// The local times at which they were dialed.
    pub times: Vec<String>,
    /// What callers experienced, by their site and by fault.
    pub callers: Experience,
    /// What goes wrong without any fault.
    pub failures: Vec<Finding>,
    /// What each fault does to the other calls, the worst first.
    pub faults: Vec<OutageReport>,
    /// What was simulated in place of the real thing.
    pub stood_in: Vec<String>,
    /// The steps that no call has run, and what else was left out.
    pub untested: Vec<String>,
    #[serde(skip)]
    pub(super) example: Option<Example>,
}

/// Calls that go wrong in the same way.
#[derive(Serialize)]
pub struct Finding {
    /// The account's name.
    pub account: String,
    /// Such as `emergency calls`, `registrations` or `settings`.
    pub kind: &'static str,
    /// The callers' site; `None` for inbound calls.
    pub site: Option<String>,
    /// What each of them does.
    pub problem: String,
    /// What their timelines say about that.
    pub reasons: Vec<String>,
    /// Each number with the keys that were pressed, or each phone or setting.
    pub calls: Vec<String>,
}

/// What a fault does.
#[derive(Serialize)]
pub struct OutageReport {
    /// The fault, such as `machine alpha fails`.
    pub fault: String,
    /// What still goes wrong two minutes later.
    pub failures: Vec<Finding>,
    /// The calls that work again by then, but not at once.
    pub interruptions: Vec<Interruption>,
    /// What `fipple status` says will fail, with its remedies.
    pub status: Vec<String>,
    /// Where `fipple status` and the rehearsal disagree.
    pub disagreements: Vec<String>,
}

/// Calls of one kind that a fault stops for a while.
#[derive(Serialize)]
pub struct Interruption {
    /// Such as `inbound calls`.
    pub kind: &'static str,
    /// The callers' site; `None` for inbound calls.
    pub site: Option<String>,
    /// How long after the fault one got through; `None` if none did in the first two minutes.
    pub seconds: Option<u64>,
}

/// The calls that were made with one fault, or with none.
#[derive(Default)]
struct Results {
    tally: CallerTally,
    problems: Vec<(Moment, Dialed)>,
    interruptions: BTreeMap<(Kind, Option<String>), Option<u64>>,
}

impl Results {
    fn kinds(&self) -> Vec<Kind> {
        Vec::from_iter(BTreeSet::from_iter(self.problems.iter().map(|(_, it)| it.call.kind)))
    }

    fn example(&self, outage: Option<&Outage>) -> Option<Example> {
        // A call that has reached no switch leaves nothing to look at.
        let rank = |(_, dialed): &&(Moment, Dialed)| (dialed.leg.is_none(), dialed.call.kind);
        let (moment, dialed) = self.problems.iter().min_by_key(rank)?;
        Some(Example { moment: moment.clone(), outage: outage.cloned(), call: dialed.call.clone() })
    }
}

/// Collects the performances.
pub(super) struct Reporter<'a> {
    system: &'a System,
    times: Vec<String>,
    sites: BTreeMap<String, CallerTally>,
    baseline: Results,
    /// What is wrong without a call: phones that cannot register, and settings.
    other_failures: Vec<Finding>,
    inbound_trunks: BTreeMap<usize, String>,
    outages: Vec<(Outage, Results)>,
    predictions: Vec<Prediction>,
    /// By the number of their office.
    visited: BTreeSet<(usize, StepId)>,
    have_proxy: bool,
}

impl<'a> Reporter<'a> {
    pub(super) fn new(system: &'a System, outages: &[Outage]) -> Self {
        Self {
            system,
            times: Vec::new(),
            sites: BTreeMap::new(),
            baseline: Results::default(),
            other_failures: Vec::new(),
            inbound_trunks: BTreeMap::new(),
            outages: outages.iter().map(|outage| (outage.clone(), Results::default())).collect(),
            predictions: Vec::new(),
            visited: BTreeSet::new(),
            have_proxy: false,
        }
    }

    pub(super) fn add_baseline(&mut self, moment: &Moment, baseline: &Baseline) {
        if self.times.is_empty() {
            self.predictions.clone_from(&baseline.predictions);
            self.have_proxy = baseline.have_proxy;
            for ((office, phone), site, status) in &baseline.refused_phones {
                let office = &self.system.offices[*office];
                let finding = Finding {
                    account: office.name.clone(),
                    kind: "registrations",
                    site: Some(site.clone()),
                    problem: format!("is refused with SIP {status}"),
                    reasons: Vec::new(),
                    calls: vec![office.phones[*phone].name.clone()],
                };
                merge(&mut self.other_failures, finding);
            }
            for (office, usage) in &baseline.dangling {
                merge(&mut self.other_failures, dangling(&self.system.offices[*office], usage));
            }
            self.inbound_trunks.clone_from(&baseline.inbound_trunks);
        }
        self.times.push(moment.to_string());
        for Dialed { call, steps, .. } in &baseline.calls {
            self.visited.extend(steps.iter().map(|step| (call.office, step.clone())));
        }
        self.add(Some(moment), None, &baseline.calls);
    }

    pub(super) fn add_outage(&mut self, moment: &Moment, outage: &Outage, calls: &[Dialed]) {
        self.add(Some(moment), Some(outage), calls);
    }

    pub(super) fn add_onset(&mut self, outage: &Outage, onsets: &[Onset]) {
        for Onset { attempts, works_after } in onsets {
            self.add(None, Some(outage), attempts);
            let Some(Call { kind, site, .. }) = attempts.first().map(|it| it.call.clone()) else {
                continue;
            };
            if works_after.is_none_or(|time| time > USUAL_SETUP) {
                let seconds = works_after.map(|time| time.as_secs());
                let longest = self.results(Some(outage)).interruptions.entry((kind, site));
                let longest = longest.or_insert(seconds);
                *longest = longest.zip(seconds).map(|(known, seconds)| known.max(seconds));
            }
        }
    }

    /// Counts calls. With a `moment`, it also keeps those that have a problem.
    fn add(&mut self, moment: Option<&Moment>, outage: Option<&Outage>, calls: &[Dialed]) {
        for dialed in calls {
            let site = dialed.call.site.as_deref().unwrap_or(PSTN);
            *self.sites.entry(site.to_owned()).or_default() += &dialed.tally;
            let results = self.results(outage);
            results.tally += &dialed.tally;
            if let Some(moment) = moment.filter(|_| dialed.problem.is_some()) {
                results.problems.push((moment.clone(), dialed.clone()));
            }
        }
    }

    fn results(&mut self, outage: Option<&Outage>) -> &mut Results {
        let own = self.outages.iter_mut().find(|(own, _)| Some(own) == outage);
        own.map_or(&mut self.baseline, |(_, results)| results)
    }

    pub(super) fn finish(mut self) -> Rehearsal {
        let system = self.system;
        self.outages.sort_by_cached_key(|(_, results)| {
            let spares_emergency_calls = !results.kinds().contains(&Kind::Emergency);
            (spares_emergency_calls, std::cmp::Reverse(results.problems.len()))
        });
        let mut callers = Experience { sites: self.sites.clone(), ..Experience::default() };
        let rows = self.outages.iter().map(|(outage, results)| (outage.name(system), results));
        for (name, results) in [("no fault".to_owned(), &self.baseline)].into_iter().chain(rows) {
            callers.total += &results.tally;
            callers.faults.push(FaultTally {
                kind: name.clone(),
                name,
                tally: results.tally.clone(),
            });
        }
        let mut failures = self.findings(&self.baseline);
        failures.append(&mut self.other_failures);
        let mut examples =
            self.outages.iter().filter_map(|(it, results)| results.example(Some(it)));
        let machine = |it: &super::layout::Machine| format!("{} ({})", it.name, it.site());
        Rehearsal {
            machines: system.layout.machines.iter().map(machine).collect(),
            accounts: self.offices().map(|(_, office)| office.name.clone()).collect(),
            times: self.times.clone(),
            callers,
            failures,
            faults: self.outages.iter().map(|(it, results)| self.outage(it, results)).collect(),
            stood_in: self.stood_in(),
            untested: self.untested(),
            example: self.baseline.example(None).or_else(|| examples.next()),
        }
    }

    fn offices(&self) -> impl Iterator<Item = (usize, &'a Office)> + use<'a> {
        let system = self.system;
        system.dialed.iter().map(|office| (*office, &system.offices[*office]))
    }

    fn outage(&self, outage: &Outage, results: &Results) -> OutageReport {
        let prediction = self.predictions.iter().find(|prediction| prediction.outage == *outage);
        let disagreements =
            |it: &Prediction| it.disagreements(&results.kinds(), &self.baseline.kinds());
        let interruptions = results.interruptions.iter().map(|((kind, site), seconds)| {
            Interruption { kind: kind.plural(), site: site.clone(), seconds: *seconds }
        });
        OutageReport {
            fault: outage.name(self.system),
            failures: self.findings(results),
            interruptions: interruptions.collect(),
            status: prediction.map(Prediction::advice).unwrap_or_default(),
            disagreements: prediction.map(disagreements).unwrap_or_default(),
        }
    }

    fn findings(&self, results: &Results) -> Vec<Finding> {
        let mut problems = Vec::from_iter(&results.problems);
        problems.sort_by_key(|(_, dialed)| dialed.call.kind);
        let mut findings = Vec::new();
        for (moment, Dialed { call, problem, reasons, steps, .. }) in problems {
            let office = &self.system.offices[call.office];
            let is_timed =
                steps.iter().any(|id| office.callflows.step(id).module == "temporal_route");
            let finding = Finding {
                account: office.name.clone(),
                kind: call.kind.plural(),
                site: call.site.clone(),
                problem: problem.clone().unwrap_or_default(),
                reasons: reasons.clone(),
                calls: vec![if is_timed {
                    format!("{call} at {moment}")
                } else {
                    call.to_string()
                }],
            };
            merge(&mut findings, finding);
        }
        findings
    }

    fn stood_in(&self) -> Vec<String> {
        let System { layout, stand_ins, .. } = self.system;
        let mut all = vec![
            "FreeSWITCH and phones are emulated, without audio. Every phone is registered, knows \
             its backup server, and answers at once."
                .to_owned(),
        ];
        let mut add = |what: &str, names: Vec<&str>| {
            let names = Vec::from_iter(BTreeSet::from_iter(names));
            all.extend((!names.is_empty()).then(|| format!("{what}: {}.", names.join(", "))));
        };
        let trunks = || self.offices().flat_map(|(office, _)| self.system.trunks_of(office));
        add("Carriers accept every login and call", trunks().map(|it| it.name.as_str()).collect());
        let by_address = trunks().filter(|trunk| trunk.gateways.iter().any(|it| !it.registers));
        add(
            "Carriers without a registration know every switch's address, and try each in turn",
            by_address.map(|trunk| trunk.name.as_str()).collect(),
        );
        let switches = 0..layout.switches.len();
        let handwritten = switches.flat_map(|switch| self.system.handwritten_gateways(switch));
        add(
            "Emergency gateways that are no account's trunk are on site, and work",
            handwritten.map(String::as_str).collect(),
        );
        add(
            "Applications and faxes are not run, at the steps",
            stand_ins.modules.iter().map(String::as_str).collect(),
        );
        let named = |is_wanted: fn(&Control) -> bool| {
            let wanted = layout.switches.iter().filter(|switch| is_wanted(&switch.control));
            wanted.map(|switch| switch.name.as_str()).collect()
        };
        add(
            "The standby of a pair takes over at once",
            named(|control| matches!(control, Control::Managed { is_paired: true, .. })),
        );
        add(
            "Self-managed switches have fipple's dialplan, several nodes to ask, and only the \
             emergency gateways from --emergency-gateway",
            named(|control| !matches!(control, Control::Managed { .. })),
        );
        if self.have_proxy {
            all.push("A proxy sends its phones to the first working switch of their zone.".into());
        }
        if stand_ins.has_unlimited_credit {
            all.push("Prepaid accounts have unlimited credit, since exports lack balances.".into());
        }
        if stand_ins.has_agents {
            all.push("Agents whose login is not in the export are logged in.".into());
        }
        if layout.switches.len() > 1 {
            all.push(
                "Queues and conferences run on the caller's switch, not the home switch.".into(),
            );
        }
        all
    }

    fn untested(&self) -> Vec<String> {
        let mut all = Vec::new();
        for (place, office) in self.offices() {
            let mut lines = self.untested_steps(place, office);
            if office.outside_number().is_none() {
                lines.push("outbound calls, since it has no DID or caller ID".to_owned());
            }
            lines.extend(self.untested_carrier(place, office));
            let is_missing = |id: &&str| self.system.offices.iter().all(|other| other.id != *id);
            if let Some(id) = office.account().ancestors().filter(is_missing).last() {
                lines.push(format!("the trunks of its parent {id}, whose export is missing"));
            }
            let has_name = self.system.dialed.len() > 1;
            let named = |line| if has_name { format!("{}: {line}", office.name) } else { line };
            all.extend(lines.into_iter().map(named));
        }
        if self.predictions.is_empty() {
            all.push("the comparison with `fipple status`, which did not answer".to_owned());
        }
        all
    }

    /// What no setting can save from a carrier's outage is not dialed.
    fn untested_carrier(&self, place: usize, office: &Office) -> Option<String> {
        let trunk = self.inbound_trunks.get(&place)?;
        let is_tried = |(outage, _): &(Outage, Results)| *outage == Outage::Carrier(trunk.clone());
        if self.system.trunks_of(place).len() == 1 && !self.outages.is_empty() {
            Some(format!("an outage of the only trunk, {trunk}: it would stop all calls on it"))
        } else if office.dids().next().is_some() && self.outages.iter().any(is_tried) {
            Some(format!("inbound calls while the carrier of {trunk} is down: none would arrive"))
        } else {
            None
        }
    }

    /// The steps that were not run, without those that only they lead to.
    fn untested_steps(&self, place: usize, office: &Office) -> Vec<String> {
        let was_run = |id: &StepId| {
            self.visited.contains(&(place, id.clone()))
                && !stand_ins::replaces(office.callflows.step(id))
        };
        let mut lines = Vec::new();
        let mut star_codes = BTreeSet::new();
        for id in office.callflows.steps().filter(|id| !was_run(id)) {
            let callflow = callflows::name_of(&office.documents[&id.0]);
            let step = office.label(office.callflows.step(&id));
            let code = Callflow(&office.documents[&id.0]).feature_number();
            match office.callflows.parent(&id) {
                None if code.is_some() => star_codes.extend(code.map(|code| format!("*{code}"))),
                None => lines.push(format!("callflow {callflow}, from {step} on")),
                Some((parent, branch)) if was_run(&parent) => {
                    let parent = office.label(office.callflows.step(&parent));
                    let branch = match branch {
                        "_" => "after".to_owned(),
                        branch => format!("in the branch {} of", office.name_of(branch)),
                    };
                    lines.push(format!("callflow {callflow}, from {step} on, {branch} {parent}"));
                }
                Some(_) => {}
            }
        }
        lines.sort();
        if !star_codes.is_empty() {
            lines.push(format!("the star codes {}", Vec::from_iter(star_codes).join(", ")));
        }
        lines
    }
}

fn dangling(office: &Office, Usage { name, path, number, .. }: &Usage) -> Finding {
    let target = number.as_ref().map(|number| format!(" is {number}")).unwrap_or_default();
    Finding {
        account: office.name.clone(),
        kind: "settings",
        site: None,
        problem: "points at something that is empty or does not exist".to_owned(),
        reasons: vec![format!("{name}: {path}{target}")],
        calls: vec![name.clone()],
    }
}

fn merge(findings: &mut Vec<Finding>, new: Finding) {
    let key = |it: &Finding| (it.account.clone(), it.kind, it.site.clone(), it.problem.clone());
    let Some(known) = findings.iter_mut().find(|known| key(known) == key(&new)) else {
        return findings.push(new);
    };
    for (list, added) in [(&mut known.calls, new.calls), (&mut known.reasons, new.reasons)] {
        let added = Vec::from_iter(added.into_iter().filter(|text| !list.contains(text)));
        list.extend(added);
    }
}
