//! Decides, for each switch that this node is attached to, which trunks it registers.
//!
//! There is no election: a standby watches the switches ahead of it. Its gateways show what was
//! decided last, so the next node to attach continues from there.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::{Cluster, SwitchLink};
use fipple_control::calls::Calls;
use fipple_model::Fields;
use fipple_store::documents::{CLUSTER_DATABASE, database_of};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::Carriers;
use super::gateway::VERIFIED;
use super::service::{Duties, Duty};
use super::standby::Standby;
use super::survey::Survey;
use super::trunk::Trunk;
use crate::barriers::Stage;
use crate::catalog::Catalog;

/// How often a standby asks the switches ahead of it.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The shortest time between two rounds, so that an import of many documents makes few.
const ROUND_PAUSE: Duration = Duration::from_millis(200);

/// How often trunks are placed again without a known cause. A zone's accounts can change too.
const PLACE_INTERVAL: Duration = Duration::from_secs(30);

/// FreeSWITCH sends a removed gateway's un-REGISTER within a second, and may retransmit it.
const UNREGISTER_TIME: Duration = Duration::from_secs(2);

/// The addresses that are kept for a pinned gateway: as many as `fipple_resolver.lua` remembers.
const REGISTRARS_MAX: usize = 16;

/// How far a switch is in giving up a registration. Its un-REGISTER can remove the carrier's only
/// binding, so the switch ahead has to register again afterwards.
#[derive(Clone, Copy)]
enum Release {
    Pending,
    Removed(Instant),
    Done,
}

/// A trunk on one of its standby switches.
struct Post {
    standby: Standby,
    release: Release,
}

/// By switch and gateway.
type Posts = BTreeMap<(String, String), Post>;

impl Carriers {
    /// Keeps the duties of the attached switches current, until it is canceled.
    pub(crate) async fn fail_over(self, catalog: Catalog, cluster: Cluster, calls: Calls) {
        let (mut documents, mut members) = (self.documents.changed(), cluster.members());
        let (mut listed, mut posts, mut trunks) = (catalog.watch(), Posts::new(), Vec::new());
        let (mut known, mut placed_at, mut polled_at) = (None, Instant::now(), Instant::now());
        let mut progress = self.barriers.follow(Stage::TrunkDuties, "");
        let mut cluster_count = None;
        loop {
            // An account's zones are no part of the book, which is otherwise reviewed only by time.
            if !progress.begin().is_empty()
                && self.documents.has_changed(CLUSTER_DATABASE, &mut cluster_count)
            {
                self.book.lock().await.outdate();
            }
            let all = members.borrow_and_update().clone();
            let facts = all.all.get(&cluster.local()).into_iter().flat_map(|own| &own.switches);
            let attached = facts.filter(|fact| fact.link == SwitchLink::Attached);
            let own: Vec<_> = attached.map(|fact| fact.name.clone()).collect();
            let changes = if own.is_empty() { None } else { self.changes().await.ok() };
            let inputs = Some((changes, listed.borrow_and_update().clone(), own.clone()));
            let is_outdated = inputs != known || placed_at.elapsed() >= PLACE_INTERVAL;
            let mut is_placed = true;
            if is_outdated {
                match if own.is_empty() { Ok(Vec::new()) } else { self.trunks(&catalog).await } {
                    Ok(placed) => (trunks, known, placed_at) = (placed, inputs, Instant::now()),
                    Err(error) => {
                        tracing::debug!(%error, "cannot read the trunks, retrying");
                        is_placed = false;
                    }
                }
            }
            if is_outdated || polled_at.elapsed() >= POLL_INTERVAL {
                polled_at = Instant::now();
                let mut survey = Survey::new(&calls, &all);
                let duties = assign(&mut survey, &trunks, &own, &mut posts).await;
                self.duties.send_if_modified(|old| std::mem::replace(old, duties) != *old);
                if let Err(error) = self.verify(&mut survey, &trunks, is_outdated).await {
                    tracing::debug!(%error, "cannot note that a trunk has registered, retrying");
                }
            }
            progress.finish(is_placed);
            sleep(ROUND_PAUSE).await;
            let has_standby = trunks.iter().any(Trunk::has_standby);
            let interval = if has_standby { POLL_INTERVAL } else { PLACE_INTERVAL };
            tokio::select! {
                biased;
                Ok(()) = documents.changed() => {}
                Ok(()) = listed.changed() => {}
                Ok(()) = members.changed() => {}
                () = progress.raised() => {}
                () = sleep(interval.saturating_sub(polled_at.elapsed())) => {}
            }
        }
    }

    /// Notes which servers have accepted a registration: see [`VERIFIED`]. `rechecks` also looks
    /// for further addresses of those that have.
    async fn verify(
        &self,
        survey: &mut Survey<'_>,
        trunks: &[Trunk],
        rechecks: bool,
    ) -> Result<(), Error> {
        for siblings in trunks.chunk_by(|a, b| (&a.account, &a.carrier) == (&b.account, &b.carrier))
        {
            let mut news = BTreeMap::new();
            for trunk in siblings.iter().filter(|it| it.has_standby()) {
                if (!trunk.is_verified || rechecks && trunk.registrars.is_some())
                    && let Some(addresses) = newly_verified(survey, trunk).await
                {
                    news.insert(&trunk.server, addresses);
                }
            }
            if !news.is_empty() {
                for old in siblings.iter().filter(|it| it.is_verified) {
                    news.entry(&old.server).or_insert(old.registrars.clone().unwrap_or_default());
                }
                let mut servers = Vec::new();
                for (server, addresses) in news {
                    servers.push(server.clone());
                    servers.extend(addresses.iter().map(|address| format!("{server} {address}")));
                }
                let Trunk { account, carrier, .. } = &siblings[0];
                // Another switch's node may have added to the list since the trunks were read.
                let note = |fields: &Fields| {
                    let current = fipple_model::Trunk::new(carrier, fields);
                    let is_same = siblings.iter().all(|seen| {
                        let registrars = current.registrars(&seen.server);
                        current.is_verified(&seen.server) == seen.is_verified
                            && seen.registrars.as_ref().is_none_or(|known| *known == registrars)
                    });
                    is_same.then(|| json!({ VERIFIED: servers }))
                };
                self.documents.amend(&database_of(account), carrier, &note).await?;
            }
        }
        Ok(())
    }
}

/// A trunk's registrars, if it has a registration that its document does not show yet.
async fn newly_verified(survey: &mut Survey<'_>, trunk: &Trunk) -> Option<Vec<SocketAddr>> {
    let switch = survey.first_able(&trunk.succession, &trunk.gateway).await?;
    let mut addresses = Vec::new();
    if let Some(known) = &trunk.registrars {
        let current = survey.registrar(switch, &trunk.gateway).await;
        addresses.push(current.filter(|it| !trunk.is_verified || !known.contains(it))?);
        addresses.extend(known.iter().take(REGISTRARS_MAX - 1));
    }
    survey.is_registered(switch, trunk).await.then_some(addresses)
}

/// The duties of these switches.
async fn assign(
    survey: &mut Survey<'_>,
    trunks: &[Trunk],
    switches: &[String],
    posts: &mut Posts,
) -> BTreeMap<String, Duties> {
    let (mut all, mut earlier) = (BTreeMap::new(), std::mem::take(posts));
    for switch in switches {
        let mut duties = Duties::new();
        for trunk in trunks.iter().filter(|trunk| trunk.switches.contains(switch)) {
            let mut duty = Duty::Active;
            if !trunk.active.contains(switch) {
                let key = (switch.clone(), trunk.gateway.clone());
                let post = match earlier.remove(&key) {
                    None => survey.is_registering(switch, &trunk.gateway).await.map(Post::new),
                    known => known,
                };
                let Some(mut post) = post else { continue };
                duty = post.review(survey, trunk, switch).await;
                posts.insert(key, post);
            }
            duties.insert(trunk.gateway.clone(), duty);
        }
        all.insert(switch.clone(), duties);
    }
    all
}

impl Post {
    fn new(is_registering: bool) -> Self {
        Self { standby: Standby::new(is_registering, Instant::now()), release: Release::Done }
    }

    async fn review(&mut self, survey: &mut Survey<'_>, trunk: &Trunk, switch: &str) -> Duty {
        let Trunk { gateway, succession, .. } = trunk;
        if let Release::Pending = self.release
            && !self.standby.is_registering
            && survey.is_registering(switch, gateway).await == Some(false)
        {
            self.release = Release::Removed(Instant::now());
        }
        if matches!(self.release, Release::Removed(at) if at.elapsed() >= UNREGISTER_TIME) {
            self.release = Release::Done;
            if let Some(holder) = survey.first_able(succession, gateway).await {
                survey.register(holder, gateway).await;
            }
        }
        let is_needed = match succession.iter().position(|name| name == switch) {
            Some(place) => survey.first_able(&succession[..place], gateway).await.is_none(),
            None => false,
        };
        let (was_registering, now) = (self.standby.is_registering, Instant::now());
        self.standby.observe(is_needed, now);
        match (was_registering, self.standby.is_registering) {
            (false, false) => return Duty::Standby,
            (true, false) => {
                tracing::info!(switch, gateway, "handing the trunk's registration back");
                self.release = Release::Pending;
                return Duty::Standby;
            }
            (false, true) => {
                tracing::warn!(switch, gateway, "taking over the trunk's registration")
            }
            (true, true) => {}
        }
        if self.standby.takes_retry(now) && survey.is_up(switch, gateway).await == Some(false) {
            survey.register(switch, gateway).await;
        }
        Duty::Active
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("resolver", "ADDRESSES_MAX", super::REGISTRARS_MAX);
    }
}
