//! Keeps the gateways of all carriers on an attached switch.
//!
//! The switch has a file for each carrier. If nodes die at any moment, the next one compares the
//! files and the running gateways with the documents, and continues. Gateways that fipple has not
//! written are left alone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_callflow::gateway_name;
use fipple_control::switch::families::{IPV6_TRUNK_PROFILE, TRUNK_PROFILE};
use fipple_control::switch::scripts::{FileSet, Reply, Script, SwitchFiles};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_control::switch::sofia::is_profile_missing;
use fipple_control::switch::{EMERGENCY_GATEWAYS, LIFELINE, PROBE, gateway_lists, gateway_names};
use fipple_model::Trunk;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use fipple_store::documents::database_of;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

use super::addresses::extension;
use super::book::Id;
use super::emergency::HAS_SCRIPT;
use super::gateway::{Gateway, GatewayPosition, GatewayProblem, MARK, gateway_lacking, networks};
use super::lifeline::Resolved;
use super::reach::{NamedHop, Placement, Reach};
use super::trunk::is_for;
use super::{Carriers, Server};
use crate::barriers::Stage;

/// The pause after a change, so that several edits in a row become one.
pub(super) const SETTLE_PAUSE: Duration = Duration::from_millis(500);

/// The pause after something failed. Trying costs the switch some 50 ms.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// How often a node looks whether a gateway that it has removed is gone, and how often at most. The
/// switch does this once a second, in three steps.
const GONE_PAUSE: Duration = Duration::from_millis(250);
const GONE_LOOKS: usize = 40;

/// The same for the profile for IPv6, which the keeper starts within seconds of its first file.
const PROFILE_LOOKS: usize = 60;

/// How long a node leaves carriers alone of which it has never heard. A node that has just joined
/// the cluster gets its documents within seconds.
const UNKNOWN_FOR: Duration = Duration::from_secs(600);

/// More gateways start with one command, because the switch reads its whole configuration for each.
/// That command logs a warning for every gateway that runs already.
const STARTED_SINGLY_MAX: usize = 6;

#[async_trait]
impl SwitchService for Carriers {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        self.synchronize(switch, |command| api.send(command)).await;
    }
}

/// What a switch does with a gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duty {
    /// It registers, if the gateway has a login.
    Active,
    /// It only calls out. Its file says so, so it does not register after a reboot either.
    Standby,
}

/// By gateway. One without a duty is neither added nor changed.
pub(super) type Duties = BTreeMap<String, Duty>;

/// What a switch has to have.
#[derive(Debug, Default)]
struct Configuration {
    /// The texts of the files, by their names.
    files: BTreeMap<String, String>,
    gateways: BTreeMap<String, Gateway>,
    /// The marks that gateways would have with the other duty.
    other_marks: BTreeMap<String, String>,
    /// The carriers that stay as they are: they have no duty, or this node cannot read a password.
    locked: BTreeSet<Id>,
    /// Usernames and passwords that FreeSWITCH cannot use, by the places of their gateways. Only a
    /// node can check them: other problems are shown by `fipple carriers`.
    unusable: BTreeMap<String, GatewayProblem>,
}

/// What a switch says about emergency calls.
#[derive(Default)]
struct Emergency {
    has_resolver: bool,
    gateways: Vec<String>,
    resolved: Resolved,
}

/// The carriers of one switch.
pub(super) struct GatewaySynchronizer<'a, A> {
    carriers: &'a Carriers,
    switch: &'a str,
    api: A,
    since: Instant,
    duties: Duties,
    /// None until the switch has been asked.
    files: Option<SwitchFiles>,
    /// The accounts' gateways that run there, with their marks.
    running: BTreeMap<String, String>,
    /// Those of them that are in the profile for IPv6.
    running_ipv6: BTreeSet<String>,
    /// See [`Reach::awaits_dns`].
    awaits_dns: bool,
    /// Those that the switch did not take, with their marks.
    refused: BTreeMap<String, String>,
    /// The problems that are in the log already.
    unusable: BTreeMap<String, GatewayProblem>,
    /// Up to which change of a carrier the switch is up to date.
    done: Option<u64>,
    /// The accounts of which a carrier is locked, or a gateway does not run.
    pub(super) lagging: BTreeSet<String>,
    /// When the switch was last asked which gateways run.
    listed_at: Instant,
}

impl Carriers {
    /// Keeps a switch up to date until it is canceled, which is possible at any time.
    async fn synchronize<A, R>(&self, switch: &str, api: A)
    where
        A: Fn(Inert) -> R + Send + Sync,
        R: Future<Output = Result<String, Refusal>> + Send,
    {
        let (mut changed, mut duties) = (self.documents.changed(), self.duties.subscribe());
        let mut synchronizer = GatewaySynchronizer::new(self, switch, api);
        let mut last_problem = None;
        let mut progress = self.barriers.follow(Stage::Trunks, switch);
        loop {
            if !progress.begin().is_empty() {
                synchronizer.retry_lagging();
            }
            changed.borrow_and_update();
            synchronizer
                .assign(duties.borrow_and_update().get(switch).cloned().unwrap_or_default());
            let problem = synchronizer.update().await.err().map(|error| error.to_string());
            if let Some(problem) =
                problem.as_ref().filter(|one| last_problem.as_ref() != Some(*one))
            {
                tracing::warn!(switch, problem, "cannot update the carriers on the switch");
            }
            let is_done = problem.is_none();
            last_problem = problem;
            progress.set_all_lagging(&synchronizer.lagging);
            progress.finish(is_done);
            let is_settled = is_done && !synchronizer.awaits_dns;
            tokio::select! {
                biased;
                changed = changed.changed() => {
                    if changed.is_err() {
                        // The node stops.
                        std::future::pending::<()>().await;
                    }
                }
                Ok(()) = duties.changed() => continue,
                () = progress.raised() => continue,
                () = sleep(if is_settled { UNKNOWN_FOR } else { RETRY_PAUSE }) => {
                    synchronizer.look_again();
                }
            }
            progress.pause(SETTLE_PAUSE).await;
        }
    }

    /// How often a carrier has changed.
    pub(super) async fn changes(&self) -> Result<u64, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        Ok(book.changes())
    }

    /// A switch's gateways whose next hop is a name.
    async fn named_hops(&self, switch: &str) -> Vec<NamedHop> {
        let book = self.book.lock().await;
        let mut hops = Vec::new();
        for ((account, carrier), fields) in book.carriers() {
            let Some(fields) = fields.filter(|fields| is_for(switch, fields)) else { continue };
            for settings in Trunk::new(carrier, fields).gateways() {
                let position = GatewayPosition { account, carrier, index: settings.index };
                if let Some(server) = Server::next_hop(settings)
                    && server.network().is_none()
                    && super::problem(fields, position, None).is_none()
                {
                    let gateway = gateway_name(account, carrier, settings.index);
                    hops.push(NamedHop { gateway, transport: settings.transport(), server });
                }
            }
        }
        hops
    }

    /// What a switch has to have by the documents.
    async fn wanted(
        &self,
        switch: &str,
        duties: &Duties,
        emergency: &Emergency,
        reach: &Reach,
    ) -> Result<(Configuration, BTreeSet<Id>), Error> {
        let (mut wanted, mut known) = (Configuration::default(), BTreeSet::new());
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        book.note_emergency_gateways(switch, &emergency.gateways);
        for (id, fields) in book.carriers() {
            known.insert(id.clone());
            let Some(fields) = fields.filter(|fields| is_for(switch, fields)) else { continue };
            self.want(&mut wanted, id, fields, duties, emergency, reach).await?;
        }
        Ok((wanted, known))
    }

    async fn want(
        &self,
        wanted: &mut Configuration,
        id: &Id,
        fields: &Map<String, Value>,
        duties: &Duties,
        emergency: &Emergency,
        reach: &Reach,
    ) -> Result<(), Error> {
        let (account, carrier) = id;
        let mut main_elements = String::new();
        let mut ipv6_elements = String::new();
        for settings in Trunk::new(carrier, fields).gateways() {
            let (index, mut password) = (settings.index, None);
            if let Some(sealed) = settings.password().filter(|sealed| sealed.is_object()) {
                let database = database_of(account);
                password = self.documents.open_secret(&database, sealed).await?;
                if password.is_none() {
                    wanted.locked.insert(id.clone());
                    return Ok(());
                }
            }
            let password = password.as_ref().and_then(Value::as_str);
            let name = gateway_name(account, carrier, index);
            let (place, is_emergency) =
                (GatewayPosition { account, carrier, index }, emergency.gateways.contains(&name));
            let placement = Server::next_hop(settings).map(|hop| reach.place(&name, &hop));
            let is_ipv6 = placement == Some(Placement::Ipv6);
            let lacks = match placement {
                Some(Placement::Lacking(family)) => Some(family),
                _ => None,
            };
            match gateway_lacking(fields, place, password, is_emergency, lacks) {
                Ok(mut gateway) => {
                    let login =
                        (settings.password().unwrap_or(&Value::Null), password.unwrap_or_default());
                    let acl = emergency.resolved.acl(&name, &gateway.server);
                    let lifeline = acl.map(|acl| gateway.lifeline(acl, login));
                    let probe = gateway.probe.take().map(|probe| *probe);
                    let standby = gateway.standby.take().map(|standby| *standby);
                    let (gateway, other) = match duties.get(&name) {
                        Some(Duty::Active) => (Some(gateway), standby),
                        Some(Duty::Standby) => (standby, Some(gateway)),
                        None => {
                            wanted.locked.insert(id.clone());
                            return Ok(());
                        }
                    };
                    wanted.other_marks.extend(other.map(|other| (name, other.mark)));
                    let elements = if is_ipv6 { &mut ipv6_elements } else { &mut main_elements };
                    for mut one in [gateway, probe, lifeline].into_iter().flatten() {
                        elements.push_str(&one.xml);
                        one.is_ipv6 = is_ipv6;
                        wanted.gateways.insert(one.name.clone(), one);
                    }
                }
                Err(problem @ GatewayProblem::Login) => {
                    wanted.unusable.insert(name, problem);
                }
                Err(_) => {}
            }
        }
        if !main_elements.is_empty() || !ipv6_elements.is_empty() {
            let mut add_file = |kind: &str, elements: &str| {
                let text = format!("<include>\n{elements}</include>\n");
                wanted.files.insert(format!("{kind}.{account}-{carrier}"), text);
            };
            if !main_elements.is_empty() {
                add_file("gateways", &main_elements);
            }
            // Even an empty file has the keeper open the port.
            let calls_over_ipv6 = networks(fields).any(|network| network.is_ipv6());
            if !ipv6_elements.is_empty() || calls_over_ipv6 && reach.has_ipv6_profile() {
                add_file("gateways6", &ipv6_elements);
            }
            let name = format!("addresses.{account}-{carrier}");
            let mut enabled = Trunk::new(carrier, fields).gateways().filter(|it| it.is_enabled());
            let text = extension(&name, networks(fields), enabled.all(|it| it.requires_srtp()));
            wanted.files.extend(text.map(|text| (name, text)));
        }
        Ok(())
    }
}

/// The carrier to which a file or a gateway belongs; none if fipple has not named it.
fn id_of(name: &str) -> Option<Id> {
    let kinds = ["gateways.", "gateways6.", "addresses."];
    let name = kinds.into_iter().find_map(|kind| name.strip_prefix(kind))?;
    name.split_once('-').map(|(account, carrier)| (account.to_owned(), carrier.to_owned()))
}

fn id_of_gateway(name: &str) -> Option<Id> {
    let name = name.strip_suffix(PROBE).or(name.strip_suffix(LIFELINE)).unwrap_or(name);
    let (carrier, number) = name.rsplit_once('-')?;
    number.parse::<usize>().ok()?;
    id_of(&format!("gateways.{carrier}"))
}

impl<'a, A, R> GatewaySynchronizer<'a, A>
where
    A: Fn(Inert) -> R + Send + Sync,
    R: Future<Output = Result<String, Refusal>> + Send,
{
    pub(super) fn new(carriers: &'a Carriers, switch: &'a str, api: A) -> Self {
        let (since, running, refused) = (Instant::now(), BTreeMap::new(), BTreeMap::new());
        let (unusable, duties) = (BTreeMap::new(), Duties::new());
        Self {
            carriers,
            switch,
            api,
            since,
            files: None,
            running,
            running_ipv6: BTreeSet::new(),
            awaits_dns: false,
            refused,
            unusable,
            duties,
            done: None,
            lagging: BTreeSet::new(),
            listed_at: since,
        }
    }

    /// Takes effect with the next update.
    pub(super) fn assign(&mut self, duties: Duties) {
        if duties != self.duties {
            (self.duties, self.done) = (duties, None);
        }
    }

    /// Makes the next update try everything again, even if no carrier changes.
    pub(super) fn look_again(&mut self) {
        self.refused.clear();
        self.done = None;
    }

    /// The same for a client that waits, unless all is done or the last attempt was recent.
    fn retry_lagging(&mut self) {
        if !self.refused.is_empty() && self.listed_at.elapsed() >= RETRY_PAUSE {
            self.look_again();
        }
    }

    async fn run(&self, command: impl Into<Inert>) -> Result<String, Error> {
        Ok((self.api)(command.into()).await?)
    }

    /// Makes the switch have what the documents say.
    pub(super) async fn update(&mut self) -> Result<(), Error> {
        let changes = self.carriers.changes().await?;
        if self.done == Some(changes) {
            return Ok(());
        }
        self.done = None;
        let emergency = self.emergency().await?;
        let reach = self.reach(&emergency).await?;
        self.awaits_dns = reach.awaits_dns;
        let (wanted, known) =
            self.carriers.wanted(self.switch, &self.duties, &emergency, &reach).await?;
        for (gateway, problem) in &wanted.unusable {
            if !self.unusable.contains_key(gateway) {
                tracing::warn!(gateway, %problem, "the switch does not get the gateway");
            }
        }
        self.unusable.clone_from(&wanted.unusable);
        self.lagging.clear();
        for (account, _) in &wanted.locked {
            self.lagging.insert(account.clone());
        }
        let Some(mut files) = self.take_files(&wanted).await? else {
            self.done = Some(changes);
            return Ok(());
        };
        // Before its new file is there: FreeSWITCH would run it in both profiles.
        for gateway in wanted.gateways.values().filter(|gateway| self.has_moved(gateway)) {
            self.run(inert!("sofia profile {} killgw {}", TRUNK_PROFILE, gateway.name)).await?;
        }
        wanted.files.iter().for_each(|(name, text)| files.want(name, text));
        let mut is_stale = files.flush(&self.api).await?.is_some();
        let extra: Vec<_> =
            files.names().filter(|name| !wanted.files.contains_key(*name)).cloned().collect();
        for name in extra {
            if self.may_remove(id_of(&name), &wanted, &known).await? {
                files.delete(&self.api, &[&name]).await?;
                is_stale = true;
            }
        }
        let removed = self.remove_gateways(&wanted, &known).await?;
        let started = self.start_gateways(&wanted).await?;
        for name in wanted.gateways.keys().filter(|name| !self.running.contains_key(*name)) {
            self.lagging.extend(id_of_gateway(name).map(|(account, _)| account));
        }
        // Starting a gateway includes this.
        if is_stale && started == 0 {
            self.run("reloadxml").await?;
        }
        if removed + started > 0 {
            tracing::info!(
                switch = self.switch,
                removed,
                started,
                "updated the gateways of carriers"
            );
        }
        // A profile that was down starts the refused gateways from the files later.
        self.files = self.refused.is_empty().then_some(files);
        self.done = Some(changes);
        Ok(())
    }

    async fn emergency(&self) -> Result<Emergency, Error> {
        let mut found = Emergency::default();
        for variable in EMERGENCY_GATEWAYS {
            let answer = self.run(inert!("global_getvar {}", variable)).await?;
            found.gateways.push(answer.trim().to_owned());
        }
        if self.run(inert!("global_getvar {}", HAS_SCRIPT)).await?.trim() == "true" {
            found.has_resolver = true;
            found.resolved = Resolved::read(&self.run(Script::RESOLVER.verb("list").line()).await?);
        }
        Ok(found)
    }

    async fn reach(&self, emergency: &Emergency) -> Result<Reach, Error> {
        let mut reach = Reach::ask(&self.api).await?;
        if emergency.has_resolver {
            let mut hops = self.carriers.named_hops(self.switch).await;
            // Trouble with DNS must not move a trunk that has worked, or cost it its lifeline.
            hops.retain(|NamedHop { gateway, server, .. }| {
                !(reach.has_ipv4() && emergency.resolved.has_ipv4(gateway, &server.to_string()))
            });
            reach.look_up(&self.api, hops).await?;
        }
        Ok(reach)
    }

    /// Whether a gateway runs in the other profile.
    fn has_moved(&self, Gateway { name, is_ipv6, .. }: &Gateway) -> bool {
        self.running.contains_key(name) && self.running_ipv6.contains(name) != *is_ipv6
    }

    /// The files on the switch. They are forgotten until the update has succeeded. None if there is
    /// nothing to do on a switch without the script.
    async fn take_files(&mut self, wanted: &Configuration) -> Result<Option<SwitchFiles>, Error> {
        if let Some(files) = self.files.take() {
            return Ok(Some(files));
        }
        let answer = self.run(FileSet::CARRIERS.list()).await?;
        if Reply(&answer).is_missing() && wanted.files.is_empty() {
            return Ok(None);
        }
        let names = FileSet::CARRIERS.names(&answer)?;
        let mut files = FileSet::CARRIERS.read(&self.api).await?;
        files.note_listed(&names);
        self.running.clear();
        self.listed_at = Instant::now();
        let [main, ipv6] = self.gateways_there().await?;
        self.running_ipv6.clone_from(&ipv6);
        for name in main.into_iter().chain(ipv6) {
            let mark = self.mark(&name).await?;
            if !mark.is_empty() {
                self.refused.remove(&name);
                self.running.insert(name, mark);
            }
        }
        Ok(Some(files))
    }

    /// The names of the gateways on the switch that could be fipple's, by profile.
    async fn gateways_there(&self) -> Result<[BTreeSet<String>; 2], Error> {
        let mut profiles = [BTreeSet::new(), BTreeSet::new()];
        for state in ["up", "down"] {
            for (names, command) in profiles.iter_mut().zip(gateway_lists(state)) {
                let list = self.run(command).await?;
                let all = gateway_names(&list).filter(|name| id_of_gateway(name).is_some());
                names.extend(all.map(str::to_owned));
            }
        }
        Ok(profiles)
    }

    /// The mark of a gateway; empty if fipple has not written it, or it does not exist.
    async fn mark(&self, name: &str) -> Result<String, Error> {
        let mark = self.run(inert!("sofia_gateway_data {} ivar {}", name, MARK)).await?;
        let mark = mark.trim();
        let is_mark = mark.bytes().all(|byte| byte.is_ascii_hexdigit());
        Ok(if is_mark { mark.to_owned() } else { String::new() })
    }

    /// Whether something may go that the documents do not ask for. A node that has just joined, or
    /// that does not keep the account, does not know all documents.
    async fn may_remove(
        &self,
        id: Option<Id>,
        wanted: &Configuration,
        known: &BTreeSet<Id>,
    ) -> Result<bool, Error> {
        let Some(id) = id.filter(|id| !wanted.locked.contains(id)) else { return Ok(false) };
        if known.contains(&id) {
            return Ok(true);
        }
        let (documents, database) = (&self.carriers.documents, database_of(&id.0));
        match documents.get(&database, &id.1).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => return Ok(false),
            found => drop(found?),
        }
        let was_deleted = documents.was_deleted(&database, &id.1).await?
            || !documents.history(&database, &id.1).await?.is_empty();
        Ok(was_deleted || self.since.elapsed() >= UNKNOWN_FOR)
    }

    /// Removes the gateways that have other settings now, or none. Calls through them go on.
    async fn remove_gateways(
        &mut self,
        wanted: &Configuration,
        known: &BTreeSet<Id>,
    ) -> Result<usize, Error> {
        let mut stale = BTreeSet::new();
        for (name, mark) in &self.running {
            let is_stale = match wanted.gateways.get(name) {
                Some(gateway) => {
                    self.has_moved(gateway)
                        || gateway.mark != *mark && wanted.other_marks.get(name) != Some(mark)
                }
                None => self.may_remove(id_of_gateway(name), wanted, known).await?,
            };
            stale.extend(is_stale.then(|| name.clone()));
        }
        for name in &stale {
            self.run(inert!("sofia profile {} killgw {}", TRUNK_PROFILE, name)).await?;
        }
        // A new gateway would register before the old one has unregistered, and be unregistered.
        for _ in 0..GONE_LOOKS {
            if stale.is_empty()
                || self.gateways_there().await?.iter().all(|names| names.is_disjoint(&stale))
            {
                break;
            }
            sleep(GONE_PAUSE).await;
        }
        self.running.retain(|name, _| !stale.contains(name));
        Ok(stale.len())
    }

    /// Starts what does not run yet. A gateway that the switch refuses keeps no other from
    /// starting.
    async fn start_gateways(&mut self, wanted: &Configuration) -> Result<usize, Error> {
        let is_tried = |Gateway { name, mark, .. }: &Gateway| {
            [&self.running, &self.refused].iter().any(|all| all.get(name) == Some(mark))
        };
        let new: Vec<_> = wanted.gateways.values().filter(|gateway| !is_tried(gateway)).collect();
        let (is_batch, mut count) = (new.len() > STARTED_SINGLY_MAX, 0);
        let profile_of =
            |gateway: &Gateway| if gateway.is_ipv6 { IPV6_TRUNK_PROFILE } else { TRUNK_PROFILE };
        let profiles: BTreeSet<_> = new.iter().map(|gateway| profile_of(gateway)).collect();
        if profiles.contains(IPV6_TRUNK_PROFILE) {
            self.wait_for_ipv6_profile().await?;
        }
        for gateway in &new {
            let name = &gateway.name;
            // Only its duty has changed. Just one of the two registers, so there is no need to
            // wait for the old one to go, while calls would fail.
            if self.running.remove(name).is_some() {
                self.run(inert!("sofia profile {} killgw {}", TRUNK_PROFILE, name)).await?;
            }
            if !is_batch {
                self.run(inert!("sofia profile {} startgw {}", profile_of(gateway), name)).await?;
            }
        }
        if is_batch {
            // `startgw _all_` would add the gateways of other profiles too.
            for profile in profiles {
                self.run(inert!("sofia profile {} rescan", profile)).await?;
            }
        }
        for Gateway { name, mark, is_ipv6, .. } in new {
            if *is_ipv6 {
                self.running_ipv6.insert(name.clone());
            } else {
                self.running_ipv6.remove(name);
            }
            let list = if self.mark(name).await? == *mark {
                count += 1;
                &mut self.running
            } else {
                tracing::warn!(
                    switch = self.switch,
                    gateway = name,
                    "the switch did not take a gateway: prepare the switch with `fipple switch \
                     install`, and look into its log"
                );
                &mut self.refused
            };
            list.insert(name.clone(), mark.clone());
        }
        Ok(count)
    }

    async fn wait_for_ipv6_profile(&self) -> Result<(), Error> {
        for _ in 0..PROFILE_LOOKS {
            let [_, list] = gateway_lists("down");
            if !is_profile_missing(&self.run(list).await?) {
                break;
            }
            sleep(GONE_PAUSE).await;
        }
        Ok(())
    }
}
