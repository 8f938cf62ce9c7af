//! Which emergency routes of a switch work. The operator's notices about gateways and an account's
//! own in `emergency` both follow from this.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_control::switch::GatewayState;
use fipple_pbx::accounts::reviews::Review;
use fipple_pbx::carriers::emergency::{Route, Site};
use fipple_pbx::tie_lines;

use super::Notices;
use super::trunk_faults::Faults;

/// How the key of an account's notice about its routes begins.
pub(crate) const ROUTE_KEY: &str = "emergency_route/";

/// How an account's emergency calls would fare on a switch, the worst last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outlook {
    Works,
    Silent,
    Down,
    NoRoute,
}

impl Outlook {
    fn of(route: &Route) -> Self {
        match (route.is_up, route.is_silent) {
            (false, _) => Self::Down,
            (true, true) => Self::Silent,
            (true, false) => Self::Works,
        }
    }
}

impl Notices {
    /// A switch's emergency settings and gateways, including those that it uses through other
    /// switches. None if it does not reply in time.
    pub async fn site(&self, switch: &str) -> Option<Site> {
        let mut site = Site::ask(&self.calls, switch).await?;
        for (gateway, fault) in self.trunk_faults(switch).await? {
            site.states.entry(gateway).and_modify(|state| fault.apply(state));
        }
        let mut others = BTreeMap::new();
        for (gateway, relays) in self.carriers.relayed(&self.catalog, switch).await.ok()? {
            let best = site.states.entry(gateway.clone()).or_default();
            for relay in relays {
                if best.is_up && !best.is_silent {
                    break;
                }
                if !others.contains_key(&relay) {
                    others.insert(relay.clone(), self.faults_of_relay(switch, &relay).await);
                }
                let Some(faults) = &others[&relay] else { continue };
                let mut state = GatewayState { is_up: true, ..GatewayState::default() };
                if let Some(fault) = faults.get(&gateway) {
                    fault.apply(&mut state);
                }
                if state.is_up {
                    *best = state;
                }
            }
        }
        Some(site)
    }

    /// None if a switch cannot call through that other one.
    async fn faults_of_relay(&self, switch: &str, relay: &str) -> Option<Faults> {
        let reports = self.health.reports().await;
        let tie = reports.get(switch)?.tie_faults.get(relay);
        if tie.is_some_and(|it| *it != tie_lines::Fault::Unencrypted) {
            return None;
        }
        if self.cluster.is_full(self.cluster.local()) {
            reports.get(relay).filter(|it| it.serves_calls())?;
            return self.trunk_faults(relay).await;
        }
        // An edge may not ask another site's switch. The lead reports its trunks.
        let members = self.cluster.members().borrow().clone();
        members.attachments().any(|(_, it)| it.name == relay).then(Faults::new)
    }

    /// The gateways that a switch's phones would try in vain; none if all have a working route.
    pub(super) async fn failing_routes(&self, switch: &str) -> Result<Option<Vec<Route>>, Error> {
        let Some(site) = self.site(switch).await else { return Ok(Some(Vec::new())) };
        let mut failing = None;
        for account in self.accounts.with_phones() {
            if self.catalog.may_serve(switch, &account) {
                let (outlook, routes) = self.outlook(&site, &account).await?;
                if outlook != Outlook::Works {
                    failing.get_or_insert_with(Vec::new).extend(routes);
                }
            }
        }
        Ok(failing)
    }

    /// How the phone that is worst off would fare, and its routes.
    pub(crate) async fn outlook(
        &self,
        site: &Site,
        account: &str,
    ) -> Result<(Outlook, Vec<Route>), Error> {
        let mut worst = (Outlook::Works, Vec::new());
        let Review { gateways, phones, .. } = self.accounts.review_of(account);
        let some_have_none = gateways.values().sum::<usize>() < phones.max(1);
        let mut all: Vec<_> = gateways.into_keys().map(Some).collect();
        all.extend(some_have_none.then_some(None));
        for own in all {
            let routes = self.carriers.emergency_routes(site, account, own.as_deref()).await?;
            let best = routes.iter().map(Outlook::of).min().unwrap_or(Outlook::NoRoute);
            if best > worst.0 {
                worst = (best, routes);
            }
        }
        Ok(worst)
    }
}
