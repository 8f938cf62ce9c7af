//! Asks a switch about its gateways, for the `warnings`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::message::Message;
use fipple_control::calls::Calls;
use fipple_control::switch::handwritten::{flaws, flaws_command};
use fipple_control::switch::{
    EMERGENCY_GATEWAYS, GatewayState, gateway_lists, gateway_names, is_trunk, states_of_gateways,
};
use fipple_model::Trunk;
use fipple_pbx::accounts::reviews::NAMED;
use fipple_pbx::carriers::state::{FAILURES, resting};
use fipple_pbx::sip_health::Report;
use fipple_protocol::{Inert, inert};
use fipple_store::documents::database_of;
use futures_util::future::{join, join_all};
use tokio::time::timeout;

use super::Notices;
use super::trunk_faults::{Fault, Faults};

/// How long a request waits for a switch. Its answers take milliseconds.
const SWITCH_MAX: Duration = Duration::from_secs(2);

/// The gateways of a switch, as far as they matter.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Gateways {
    /// Whether `fipple up` runs the switch.
    pub(super) is_managed: bool,
    /// Whether its SIP profile for trunks is running.
    pub(super) has_profile: bool,
    /// Those for emergency calls, in the order in which they are tried. None on a switch without
    /// phones.
    pub(super) emergency: Vec<String>,
    /// The gateways that phones would try in vain; none if all have a working emergency route.
    pub(super) failing_routes: Option<BTreeSet<String>>,
    /// The states of these and of the sites' own ones; missing if the switch does not have one.
    pub(super) states: BTreeMap<String, GatewayState>,
    pub(super) faults: Faults,
    /// The first few faults in words.
    pub(super) causes: BTreeMap<String, Message>,
    /// As people know them.
    pub(super) names: BTreeMap<String, String>,
    /// What weakens the handwritten ones among the emergency gateways.
    pub(super) flaws: BTreeSet<Message>,
    /// Those whose calls keep failing.
    pub(super) resting: Vec<String>,
    /// Whether calls fail on every trunk that is up.
    pub(super) do_all_fail: bool,
}

impl Gateways {
    pub(super) fn name<'a>(&'a self, gateway: &'a str) -> &'a str {
        self.names.get(gateway).map_or(gateway, String::as_str)
    }

    pub(super) fn with_fault(&self, is_down: bool) -> Vec<&String> {
        let all = self.faults.iter().filter(|(_, fault)| (**fault == Fault::Down) == is_down);
        all.map(|(gateway, _)| gateway).collect()
    }
}

impl Notices {
    pub(crate) fn attached_switches(&self) -> BTreeSet<String> {
        let members = self.cluster.members().borrow().clone();
        let catalog = self.catalog.now();
        let all = catalog.controls(&members, self.cluster.local()).into_iter();
        let attached = all.filter(|it| !it.is_foreign && it.attached().is_some());
        attached.map(|it| it.switch.name.clone()).collect()
    }

    /// Whether a gateway belongs to a trunk that only switches without a node may use.
    pub(super) async fn is_out_of_reach(&self, gateway: &str) -> bool {
        let ids = gateway.rsplit_once('-').and_then(|(trunk, _position)| trunk.split_once('-'));
        let Some((account, id)) = ids else { return false };
        let fields = self.document(&database_of(account), id).await;
        let (switches, attached) = (self.catalog.now(), self.attached_switches());
        let names = switches.iter().map(|switch| &switch.name);
        let mut own = names.filter(|name| Trunk::new(id, &fields).is_for(name)).peekable();
        own.peek().is_some() && own.all(|name| !attached.contains(name))
    }

    /// None if the switch does not answer in time. `sites` are the phones' own emergency gateways.
    pub(super) async fn examine(
        &self,
        switch: &str,
        sites: Vec<String>,
    ) -> Result<Option<Gateways>, Error> {
        let (calls, name) = (self.calls.clone(), switch.to_owned());
        let ask = async move { timeout(SWITCH_MAX, gateways_of(&calls, &name, &sites)).await };
        let faults = timeout(SWITCH_MAX, self.trunk_faults(switch));
        let asked = join(self.calls.on_control_thread(ask), faults).await;
        let (Ok(Some(mut found)), Ok(Some(faults))) = asked else { return Ok(None) };
        for (gateway, fault) in &faults {
            found.states.entry(gateway.clone()).and_modify(|state| fault.apply(state));
        }
        if faults.values().any(|fault| *fault != Fault::Down) {
            let up = self.gateways_that_are("up", switch).await.unwrap_or_default();
            let mut trunks = up.iter().filter(|it| is_trunk(it)).peekable();
            found.do_all_fail = trunks.peek().is_some() && trunks.all(|it| faults.contains_key(it));
        }
        found.has_profile =
            self.health.reports().await.get(switch).is_none_or(Report::serves_calls);
        let works = |it: &String| found.states.get(it).is_some_and(|it| it.is_up && !it.is_silent);
        if !found.emergency.is_empty() && !found.emergency.iter().any(works) {
            let routes = self.failing_routes(switch).await?;
            found.failing_routes = routes.map(|all| all.into_iter().map(|it| it.gateway).collect());
        }
        let routes = found.failing_routes.clone().unwrap_or_default();
        let named: Vec<_> =
            found.emergency.iter().chain(found.states.keys()).chain(&routes).collect();
        for gateway in named {
            found.names.insert(gateway.clone(), self.name_of_gateway(gateway).await);
        }
        let mut first: Vec<_> = faults.iter().collect();
        first.sort_by_key(|(gateway, _)| !routes.contains(*gateway));
        first.truncate(NAMED);
        let asked: Vec<_> =
            first.iter().map(|(it, fault)| self.describe(switch, it, **fault)).collect();
        let causes = join_all(asked).await;
        found.causes = first.into_iter().map(|(gateway, _)| gateway.clone()).zip(causes).collect();
        Ok(Some(Gateways { faults, ..found }))
    }
}

async fn gateways_of(calls: &Calls, switch: &str, sites: &[String]) -> Option<Gateways> {
    let ask = async |command: Inert| {
        let answer = calls.ask_switch(switch, command).await.ok()?;
        // The switch says "-ERR no reply" instead of nothing.
        Some(
            Some(answer.trim().to_owned())
                .filter(|text| !text.starts_with('-'))
                .unwrap_or_default(),
        )
    };
    let is_managed = ask("global_getvar fipple_managed".into()).await? == "true";
    let mut found = Gateways { is_managed, ..Gateways::default() };
    for variable in EMERGENCY_GATEWAYS {
        let name = ask(inert!("global_getvar {}", variable)).await?;
        found.emergency.extend(Some(name).filter(|name| !name.is_empty()));
    }
    // Other characters could begin another argument.
    let is_name = |name: &&String| {
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+@.-_".contains(&byte))
    };
    for gateway in found.emergency.iter().chain(sites).filter(is_name) {
        let xml = ask(inert!("sofia xmlstatus gateway {}", gateway)).await?;
        found.states.extend(states_of_gateways(&xml));
        if found.states.contains_key(gateway) {
            found.flaws.extend(flaws(switch, gateway, &ask(flaws_command(gateway)).await?));
        }
    }
    let failures = ask(FAILURES.into()).await?;
    if resting(&failures).next().is_some() {
        // The switch keeps the failures of a gateway that has been removed.
        for command in gateway_lists("up") {
            let up = ask(command).await?;
            let is_up = |name: &&str| gateway_names(&up).any(|one| one == *name);
            found.resting.extend(resting(&failures).filter(is_up).map(str::to_owned));
        }
    }
    Some(found)
}
