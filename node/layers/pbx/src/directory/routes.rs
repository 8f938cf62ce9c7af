//! How one switch reaches a phone that may be at another.
//!
//! `fs_path` cannot do that: FreeSWITCH is not a proxy, so the INVITE becomes a new call on the
//! other switch (`sofia.c:2494`). BLF, pickup and attended transfers work only within one switch,
//! which uses its own tables and channels (`sofia_presence.c:753`, `sofia.c:9514`).

use std::future::pending;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use fipple_cluster::{Cluster, Members};
use fipple_model::Device;
use serde_json::{Map, Value};
use tokio::sync::watch;

use crate::catalog::{Catalog, Listed};
use crate::sip_proxies::is_alive;
use crate::tie_lines::direct_address;

/// With the caller's own switch, this is `ROUTE_MAX` of `fipple_ties.lua`.
const PLACES_MAX: usize = 3;

/// The way to another switch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    Direct(SocketAddr),
    /// The switch tries these in turn, as far as its tie lines are up.
    Tied(Vec<String>),
}

impl Route {
    /// The leg to `name`, with these variables. `here` has those for a local leg, in braces.
    pub fn dial_string(&self, name: &str, variables: &str, here: &str) -> String {
        match self {
            Self::Direct(address) => format!("{{{variables}}}sofia/external/{name}@{address}"),
            Self::Tied(switches) => {
                let switches = switches.join("+");
                // mod_lua pastes arguments into Lua source, and leaves backslashes as they are.
                let variables = format!("${{url_encode({variables})}}");
                format!("${{lua(fipple_ties.lua dial {name} {switches} {variables} {here})}}")
            }
        }
    }
}

/// What a switch's directory entries depend on, beside the documents of accounts.
#[derive(Default, PartialEq)]
pub(super) struct Outlook {
    pub(super) routes: Vec<Route>,
    dead: Vec<String>,
}

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct Routes {
    pub catalog: Catalog,
    members: Arc<OnceLock<watch::Receiver<Arc<Members>>>>,
}

impl Routes {
    pub(crate) fn new(catalog: Catalog) -> Self {
        Self { catalog, members: Arc::default() }
    }

    /// Call this before the node attaches to a switch.
    pub(crate) fn run(&self, cluster: &Cluster) {
        self.members.get_or_init(|| cluster.members());
    }

    pub(super) fn members(&self) -> Option<Arc<Members>> {
        self.members.get().map(|members| members.borrow().clone())
    }

    /// Nodes notice a dead machine within a second, long before its tie lines expire.
    pub(super) fn is_alive(&self, switch: &str) -> bool {
        let Some(members) = self.members() else { return true };
        if self.catalog.now().tie_key(switch).is_none() {
            return is_alive(&members, switch);
        }
        // Standbys take five seconds longer. A false alarm during a takeover does no harm here,
        // because a call on a tie line goes on to the phone's next switch.
        members.attached_to(switch).next().is_some()
    }

    /// None for the switch itself, and for one whose address is unknown.
    pub fn between(&self, from: &str, to: &str) -> Option<Route> {
        let all = self.catalog.now();
        let address = direct_address(all.get(from)?, all.get(to).filter(|_| to != from)?)?;
        Some(match all.tie_key(from) {
            Some(_) => Route::Tied(vec![to.to_owned()]),
            None => Route::Direct(address),
        })
    }

    /// None if the switch looks only at its own registrations. A switch that seems dead is tried
    /// last: it may only have lost its node.
    pub(super) fn to_phone(
        &self,
        from: &str,
        device: &Map<String, Value>,
        is_alive: impl Fn(&str) -> bool,
    ) -> Option<Route> {
        let mut places = Device::new("", device).switches();
        places.retain(|to| *to == from || self.between(from, to).is_some());
        places.sort_by_cached_key(|to| *to != from && !is_alive(to));
        places.truncate(PLACES_MAX);
        match places.iter().find_map(|to| self.between(from, to))? {
            direct @ Route::Direct(_) => (places[0] != from).then_some(direct),
            Route::Tied(_) => {
                if !places.contains(&from) {
                    // The phone may have come here while no node was attached.
                    places.insert(places.iter().take_while(|to| is_alive(to)).count(), from);
                }
                Some(Route::Tied(places.into_iter().map(str::to_owned).collect()))
            }
        }
    }

    pub(super) fn outlook(&self, from: &str) -> Outlook {
        let mut outlook = Outlook::default();
        for Listed { name, .. } in self.catalog.now().iter() {
            let Some(route) = self.between(from, name) else { continue };
            outlook.routes.push(route);
            outlook.dead.extend((!self.is_alive(name)).then(|| name.clone()));
        }
        outlook
    }

    /// Waits until something that follows from the switches and the members is not as `known`.
    pub(super) async fn changed<T: PartialEq>(&self, known: &T, current: impl Fn() -> T) -> T {
        let Some(mut members) = self.members.get().cloned() else { return pending().await };
        let mut catalog = self.catalog.watch();
        members.mark_unchanged();
        loop {
            let now = current();
            if now != *known {
                return now;
            }
            tokio::select! {
                biased;
                Ok(()) = catalog.changed() => {}
                Ok(()) = members.changed() => {}
                else => pending().await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("ties", "ROUTE_MAX", super::PLACES_MAX + 1);
    }
}
