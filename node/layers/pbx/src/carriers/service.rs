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
use fipple_control::switch::scripts::{FileSet, Reply, Script, SwitchFiles};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_control::switch::{EMERGENCY_GATEWAYS, LIFELINE, PROBE};
use fipple_model::Trunk;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use fipple_store::documents::database_of;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

use super::Carriers;
use super::addresses::extension;
use super::book::Id;
use super::emergency::HAS_SCRIPT;
use super::gateway::{Gateway, GatewayPosition, GatewayProblem, MARK, gateway, networks};
use super::lifeline::Resolved;
use super::trunk::is_for;
use crate::barriers::Stage;

/// The SIP profile that has the gateways. `fipple switch install` prepares it.
pub(super) const PROFILE: &str = "external";

/// The pause after a change, so that several edits in a row become one.
pub(super) const SETTLE_PAUSE: Duration = Duration::from_millis(500);

/// The pause after something failed. Trying costs the switch some 50 ms.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// How often a node looks whether a gateway that it has removed is gone, and how often at most. The
/// switch does this once a second, in three steps.
const GONE_PAUSE: Duration = Duration::from_millis(250);
const GONE_LOOKS: usize = 40;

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
                () = sleep(if is_done { UNKNOWN_FOR } else { RETRY_PAUSE }) => {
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

    /// What a switch has to have by the documents.
    async fn wanted(
        &self,
        switch: &str,
        duties: &Duties,
        emergency: &Emergency,
    ) -> Result<(Configuration, BTreeSet<Id>), Error> {
        let (mut wanted, mut known) = (Configuration::default(), BTreeSet::new());
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        book.note_emergency_gateways(switch, &emergency.gateways);
        for (id, fields) in book.carriers() {
            known.insert(id.clone());
            let Some(fields) = fields.filter(|fields| is_for(switch, fields)) else { continue };
            self.want(&mut wanted, id, fields, duties, emergency).await?;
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
    ) -> Result<(), Error> {
        let (account, carrier) = id;
        let mut elements = String::new();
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
            match gateway(fields, place, password, is_emergency) {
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
                    for one in [gateway, probe, lifeline].into_iter().flatten() {
                        elements.push_str(&one.xml);
                        wanted.gateways.insert(one.name.clone(), one);
                    }
                }
                Err(problem @ GatewayProblem::Login) => {
                    wanted.unusable.insert(name, problem);
                }
                Err(_) => {}
            }
        }
        if !elements.is_empty() {
            let text = format!("<include>\n{elements}</include>\n");
            wanted.files.insert(format!("gateways.{account}-{carrier}"), text);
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
    let name = name.strip_prefix("gateways.").or_else(|| name.strip_prefix("addresses."))?;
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
        let (wanted, known) = self.carriers.wanted(self.switch, &self.duties, &emergency).await?;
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
            found.resolved = Resolved::read(&self.run(Script::RESOLVER.verb("list").line()).await?);
        }
        Ok(found)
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
        for name in self.gateways_there().await? {
            let mark = self.mark(&name).await?;
            if !mark.is_empty() {
                self.refused.remove(&name);
                self.running.insert(name, mark);
            }
        }
        Ok(Some(files))
    }

    /// The names of the gateways on the switch that could be fipple's.
    async fn gateways_there(&self) -> Result<BTreeSet<String>, Error> {
        let mut names = BTreeSet::new();
        for state in ["up", "down"] {
            let list = self.run(inert!("sofia profile {} gwlist {}", PROFILE, state)).await?;
            let all = list.split_whitespace().filter(|name| id_of_gateway(name).is_some());
            names.extend(all.map(str::to_owned));
        }
        Ok(names)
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
                    gateway.mark != *mark && wanted.other_marks.get(name) != Some(mark)
                }
                None => self.may_remove(id_of_gateway(name), wanted, known).await?,
            };
            stale.extend(is_stale.then(|| name.clone()));
        }
        for name in &stale {
            self.run(inert!("sofia profile {} killgw {}", PROFILE, name)).await?;
        }
        // A new gateway would register before the old one has unregistered, and be unregistered.
        for _ in 0..GONE_LOOKS {
            if stale.is_empty() || self.gateways_there().await?.is_disjoint(&stale) {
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
        for Gateway { name, .. } in &new {
            // Only its duty has changed. Just one of the two registers, so there is no need to
            // wait for the old one to go, while calls would fail.
            if self.running.remove(name).is_some() {
                self.run(inert!("sofia profile {} killgw {}", PROFILE, name)).await?;
            }
            if !is_batch {
                self.run(inert!("sofia profile {} startgw {}", PROFILE, name)).await?;
            }
        }
        if is_batch {
            // `startgw _all_` would add the gateways of other profiles too.
            self.run(inert!("sofia profile {} rescan", PROFILE)).await?;
        }
        for Gateway { name, mark, .. } in new {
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
}
