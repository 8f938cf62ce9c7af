//! The routes of emergency calls.
//!
//! The switch connects these calls by itself, in `fipple_emergency.lua`. Nodes prepare it: `files`
//! renders the accounts' routes and the trunks' settings, and `service` keeps them on the switch.
//! `site` reads a switch's own settings.

mod files;
mod service;
mod site;

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_callflow::EmergencyInvite;
pub(crate) use service::EmergencyService;
pub use site::Site;

use super::Carriers;

/// The global variable that is `true` if the switch's dialplan runs the script.
pub(super) const HAS_SCRIPT: &str = "fipple_emergency_script";

/// The one that is `true` once a node has given the script its files. Older nodes do not.
const HAS_FILES: &str = "fipple_emergency_files";

/// The number at which a country's carriers read back the caller's registered address.
pub fn standard_test_number(country: &str) -> Option<&'static str> {
    matches!(country, "US" | "CA").then_some("933")
}

/// A gateway that an emergency call would try.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Route {
    pub gateway: String,
    /// The carrier's name, or else the gateway's.
    pub name: String,
    pub is_up: bool,
    /// Whether it answers no pings, although it gets calls.
    pub is_silent: bool,
    /// Whether an account above the caller's provides it.
    pub(crate) is_inherited: bool,
    /// The account that has the trunk. Empty for a handwritten gateway.
    owner: String,
    invite: EmergencyInvite,
}

impl Route {
    /// The caller ID of the first attempt, as `fipple_emergency.lua` chooses it.
    pub fn presented(&self, account: &str, callback: Option<&str>) -> Option<String> {
        let fixed = Some(&*self.invite.fixed_caller).filter(|number| !number.is_empty());
        let number = callback.or(fixed.filter(|_| self.owner == account))?;
        let mut rules = self.invite.caller_format.split(' ').filter_map(|it| it.split_once('='));
        let formatted =
            rules.find_map(|(from, to)| Some([to, number.strip_prefix(from)?].concat()));
        Some(formatted.unwrap_or_else(|| number.to_owned()))
    }

    /// An emergency number as this gateway gets it.
    pub fn dialed(&self, number: &str) -> String {
        format!("{}{number}{}", self.invite.prefix, self.invite.suffix)
    }
}

impl Carriers {
    /// The gateways that an account's phones try after those of their site, on any switch.
    pub async fn emergency_fallbacks(&self, account: &str) -> Result<Vec<String>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        Ok(book.fallbacks(account).into_iter().map(|(_, gateway)| gateway).collect())
    }

    /// The gateways that a switch tries for an account's phone, in the script's order. `own` is the
    /// phone's `pvt_emergency_gateway`.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn emergency_routes(
        &self,
        site: &Site,
        account: &str,
        own: Option<&str>,
    ) -> Result<Vec<Route>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let own = own.or_else(|| book.accounts.get(account)?.gateway.as_deref());
        let first = own.map(str::to_owned).into_iter().chain(site.gateways.iter().cloned());
        let fallbacks = if site.has_files { book.fallbacks(account) } else { Vec::new() };
        let mut seen = BTreeSet::new();
        let all = first.map(|gateway| (account, gateway)).chain(fallbacks);
        let routes = all.filter(|(_, it)| seen.insert(it.clone())).filter_map(|(from, gateway)| {
            let state = site.states.get(&gateway)?;
            let trunk = book.gateway(&gateway);
            let invite = trunk.filter(|_| site.has_files).map(|(of, it)| book.invite(of, it));
            Some(Route {
                name: trunk.map_or(&*gateway, |(_, it)| it.trunk.name()).to_owned(),
                is_up: state.is_up,
                is_silent: state.is_silent,
                is_inherited: from != account,
                owner: trunk.map_or("", |(owner, _)| owner).to_owned(),
                invite: invite.unwrap_or_default(),
                gateway,
            })
        });
        Ok(routes.collect())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn caller_ids_match_the_shared_vectors() {
        for [gateway, owner, fixed, format, callback, expected] in
            crate::vectors::cases::<6>("emergency_caller_id")
        {
            let mut route = super::Route { gateway, owner, ..Default::default() };
            (route.invite.fixed_caller, route.invite.caller_format) = (fixed, format);
            let presented = route.presented("acme", Some(&*callback).filter(|it| !it.is_empty()));
            assert_eq!(presented.unwrap_or_default(), expected, "{route:?}");
        }
    }
}
