//! Which switches use a trunk, and which of them register it. Outages do not change this.

use std::net::SocketAddr;

use fipple_base::Error;
use fipple_model::Registration;
use serde_json::{Map, Value};

use super::Carriers;
use super::gateway::{GatewayPosition, gateway};
use crate::catalog::{Catalog, Listed, Origin};

/// One usable gateway of a carrier.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trunk {
    pub account: String,
    /// The carrier's ID.
    pub(crate) carrier: String,
    /// Its name on the switches.
    pub gateway: String,
    /// `host` or `host:port`.
    pub(super) server: String,
    /// Whether a switch may call out through it without a registration of its own.
    pub(super) is_verified: bool,
    /// The addresses to which it may do so; none if the gateway is not pinned.
    pub(super) registrars: Option<Vec<SocketAddr>>,
    /// The mark of the gateway that registers.
    pub(super) mark: String,
    /// All switches that use it.
    pub switches: Vec<String>,
    /// Those that never stand by.
    pub active: Vec<String>,
    /// The order of failover: each of these registers while none before it can.
    pub succession: Vec<String>,
    /// Whether the carrier is known to allow one registration only. Other switches then send their
    /// calls to the one that has it.
    pub(crate) is_single: bool,
}

impl Trunk {
    /// A switch that gets the trunk's calls while some have failed.
    pub fn holder_without(&self, has_failed: impl Fn(&str) -> bool) -> Option<&str> {
        self.succession.iter().chain(&self.active).map(String::as_str).find(|it| !has_failed(it))
    }

    /// The switches to which another one carries its calls; none if it calls out itself.
    pub fn relays_for(&self, switch: &str) -> Option<Vec<String>> {
        let has = |list: &[String]| list.iter().any(|it| it == switch);
        let ahead = self.succession.iter().take_while(|it| *it != switch).cloned();
        (!has(&self.switches) || self.is_single && !has(&self.active)).then(|| ahead.collect())
    }

    /// Whether the registration can move.
    pub(super) fn has_standby(&self) -> bool {
        self.active.len() < self.switches.len()
    }
}

/// Whether a carrier's settings let a switch use it.
pub fn is_for(switch: &str, carrier: &Map<String, Value>) -> bool {
    fipple_model::Trunk::new("", carrier).is_for(switch)
}

/// Places a trunk that registers. `order` has the account's switches, best first, and `is_near`
/// says which of them serve its main site.
fn place(
    carrier: &Map<String, Value>,
    order: &[&Listed],
    is_near: impl Fn(&Listed) -> bool,
) -> Trunk {
    let settings = fipple_model::Trunk::new("", carrier);
    let is_restricted = settings.switches().next().is_some();
    let all: Vec<_> = order.iter().copied().filter(|it| is_for(&it.name, carrier)).collect();
    let first = all.iter().find(|it| is_restricted || is_near(it));
    // A branch cannot tell a dead headquarters from its own broken link to it.
    let may_succeed = |it: &Listed| {
        let is_peer = first.is_some_and(|first| first.edge.is_some() && first.zone == it.zone);
        (is_restricted || is_near(it)) && (it.edge.is_none() || is_peer)
    };
    let is_active = |it: &Listed| match settings.registration() {
        _ if first.is_some_and(|first| first.name == it.name) => true,
        Some(Registration::Single) => false,
        Some(Registration::Every) => true,
        // These have always registered, and nodes of earlier releases may control them.
        _ => is_restricted || it.origin == Origin::Configured,
    };
    let names = |is_wanted: &dyn Fn(&Listed) -> bool| {
        all.iter().filter(|it| is_wanted(it)).map(|it| it.name.clone()).collect()
    };
    Trunk {
        switches: names(&|_| true),
        active: names(&is_active),
        succession: names(&may_succeed),
        is_single: settings.registration() == Some(Registration::Single),
        ..Trunk::default()
    }
}

impl Carriers {
    /// The gateways that a switch uses through other switches, each with those switches.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn relayed(
        &self,
        catalog: &Catalog,
        switch: &str,
    ) -> Result<Vec<(String, Vec<String>)>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let mut all = Vec::new();
        for ((account, id), fields) in book.carriers() {
            let Some(settings) = fields.map(|it| fipple_model::Trunk::new(id, it)) else {
                continue;
            };
            // Placing each trunk for each switch would take too long.
            let may_be =
                !settings.is_for(switch) || settings.registration() == Some(Registration::Single);
            if may_be && settings.takes_calls() && catalog.may_serve(switch, account) {
                for trunk in trunks_of(catalog, (account, id), settings.fields) {
                    all.extend(trunk.relays_for(switch).map(|relays| (trunk.gateway, relays)));
                }
            }
        }
        Ok(all)
    }

    /// The trunks of all accounts that this node keeps.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn trunks(&self, catalog: &Catalog) -> Result<Vec<Trunk>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let enabled = book.carriers().filter_map(|(id, fields)| Some((id, fields?)));
        Ok(enabled.flat_map(|(id, fields)| trunks_of(catalog, (&id.0, &id.1), fields)).collect())
    }
}

pub(crate) fn trunks_of(
    catalog: &Catalog,
    (account, carrier): (&str, &str),
    fields: &Map<String, Value>,
) -> Vec<Trunk> {
    let preference = catalog.preference(account);
    let for_phones = preference.for_phones(None);
    let placed = place(fields, &preference.order(None), |switch| {
        preference.main_zone() == Some(&switch.zone) || for_phones.contains(&switch)
    });
    let usable = fipple_model::Trunk::new(carrier, fields).gateways().filter_map(|settings| {
        let position = GatewayPosition { account, carrier, index: settings.index };
        let gateway = gateway(fields, position, None, false).ok()?;
        Some(Trunk {
            account: account.to_owned(),
            carrier: carrier.to_owned(),
            gateway: gateway.name,
            is_verified: settings.trunk.is_verified(&gateway.server),
            registrars: gateway.is_pinned.then(|| settings.trunk.registrars(&gateway.server)),
            mark: gateway.mark,
            server: gateway.server,
            active: if settings.registers() { &placed.active } else { &placed.switches }.clone(),
            ..placed.clone()
        })
    });
    usable.collect()
}

#[cfg(test)]
mod tests {
    use fipple_protocol::NodeId;
    use serde_json::json;

    use super::*;
    use crate::catalog::Sip;

    /// "active / succession / all", for two machines at headquarters and two at a branch.
    fn placed(origin: Origin, carrier: Value) -> String {
        let all =
            [("a", "hq"), ("b", "hq"), ("x", "branch"), ("y", "branch")].map(|(name, zone)| {
                let edge = (zone == "branch").then(|| NodeId::from_bytes([1; 16]));
                let (name, zone) = (name.to_owned(), zone.to_owned());
                Listed { name, zone, origin, edge, since_ms: 0, sip: Sip::default(), pair: None }
            });
        let trunk = place(carrier.as_object().unwrap(), &all.each_ref(), |it| it.zone == "hq");
        [trunk.active, trunk.succession, trunk.switches].map(|names| names.concat()).join(" / ")
    }

    #[test]
    fn one_switch_registers_and_no_branch_succeeds_headquarters() {
        let single = |named| json!({ "registration": "single", "switches": named });
        assert_eq!(placed(Origin::Added, json!({})), "a / ab / abxy");
        assert_eq!(placed(Origin::Configured, single(json!([]))), "a / ab / abxy");
        assert_eq!(placed(Origin::Added, single(json!(["x", "b"]))), "b / b / bx");
        assert_eq!(placed(Origin::Added, single(json!(["x", "y"]))), "x / xy / xy");
    }

    #[test]
    fn configured_and_named_switches_all_register() {
        assert_eq!(placed(Origin::Configured, json!({})), "abxy / ab / abxy");
        assert_eq!(placed(Origin::Added, json!({ "switches": ["b", "x"] })), "bx / b / bx");
        assert_eq!(placed(Origin::Added, json!({ "registration": "every" })), "abxy / ab / abxy");
    }
}
