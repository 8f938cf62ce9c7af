//! Collects the facts from the members, the switches and the documents.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::message::Coded;
use fipple_base::{Error, own_addresses};
use fipple_cluster::{MemberState, Path, Role};
use fipple_control::switch::is_trunk;
use fipple_model::{Account, Limits};
use fipple_pbx::carriers::Carriers;
use fipple_pbx::catalog::Control;
use fipple_pbx::sip_health::Report;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use futures_util::{StreamExt, stream};
use tokio::time::timeout;

use super::copies::SingleCopies;
use super::evidence::Evidence;
use super::facts::{Facts, Node, Prepaid, RelayedPair, Switch, Trunk};
use super::fleet::Fleets;
use super::places::Places;
use super::survey::{self, Survey};
use super::{Machine, assess};
use crate::billing::credit::Credit;
use crate::notices::Notices;
use crate::probes::Probes;
use crate::probes::outcomes::Outcomes;
use crate::reachability::Reachability;

/// How long a request reads accounts, and how long balances. The rest is reported as unknown.
const READING_MAX: Duration = Duration::from_secs(3);

/// How many balances are read at a time. This leaves the switches room for calls.
const BALANCES_AT_ONCE: usize = 4;

pub struct Failover {
    /// It has all the parts that watch the cluster.
    notices: Notices,
    credit: Credit,
    carriers: Carriers,
    fleets: Fleets,
    probes: Outcomes,
    reachability: Reachability,
}

impl Failover {
    pub(crate) fn new(
        notices: Notices,
        credit: Credit,
        probes: Probes,
        reachability: Reachability,
    ) -> Self {
        let carriers = Carriers::new(notices.documents.clone());
        let fleets = Fleets::new(notices.documents.clone(), notices.catalog.clone());
        Self { notices, credit, carriers, fleets, probes: Outcomes::new(probes), reachability }
    }

    /// What each machine's failure would do. An edge knows only enough about its own zone.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn machines(&self) -> Result<Coded<Vec<Machine>>, Error> {
        let Notices { cluster, documents, .. } = &self.notices;
        let mut facts = Facts { keys: documents.key_holders(cluster).await?, ..Facts::default() };
        self.read_machines(&mut facts).await?;
        let edge = facts.nodes.get(&cluster.local()).filter(|local| local.is_edge);
        let only_zone = edge.map(|edge| edge.zone.clone());
        let read = timeout(READING_MAX, self.read_accounts(&mut facts)).await;
        facts.lacks_accounts |= read.ok().transpose()?.is_none()
            || only_zone.is_none() && !documents.keeps_everything();
        if !facts.lacks_accounts {
            add_xml_gateways(&mut facts);
        }
        let read = timeout(READING_MAX, self.read_credit(&mut facts)).await;
        facts.lacks_credit = !matches!(read, Ok(Ok(())));
        let mut machines = assess(&facts);
        machines.retain(|machine| only_zone.as_ref().is_none_or(|zone| *zone == machine.zone));
        Ok(machines.into_iter().collect())
    }

    async fn read_machines(&self, facts: &mut Facts) -> Result<(), Error> {
        let Notices { cluster, documents, catalog, calls, health, .. } = &self.notices;
        let (members, catalog) = (cluster.members().borrow().clone(), catalog.now());
        let registry = cluster.registry().borrow().clone();
        // A lone node has not learned its address from any peer.
        let places = Places::new(&members, cluster.local(), own_addresses::ips()?);
        for (id, enrolled) in registry.members().collect::<Vec<_>>() {
            let member = members.all.get(&id);
            let zone = member.map(|member| member.zone.clone()).or(enrolled.zone.clone());
            let node = Node {
                name: member.map_or(&enrolled.name, |member| &member.name).clone(),
                zone: zone.unwrap_or_default(),
                place: places.of_node(id),
                is_up: member.is_some_and(|member| member.state != MemberState::Down),
                is_edge: enrolled.role == Role::Edge,
                relays: member.map(|member| member.via.clone()).unwrap_or_default(),
                single_copies: SingleCopies::of(documents, id).await?,
            };
            facts.nodes.insert(id, node);
        }
        for (one, other) in members.pairs_with(Path::Relayed) {
            let relays = members.relays_between(one.id, other.id);
            facts.relayed.push(RelayedPair { ends: [one.id, other.id], relays });
        }
        let controls = catalog.controls(&members, cluster.local());
        let attached = controls.iter().filter(|it| !it.is_foreign && it.attached().is_some());
        let attached = attached.map(|control| control.switch.clone()).collect();
        let (mut surveys, reports) =
            (survey::of_all(calls, attached).await, health.reports().await);
        for control in &controls {
            let name = &control.switch.name;
            let mut switch = switch(control, &places, surveys.remove(name), reports.get(name));
            if let Some(branch) = control.switch.edge.and(catalog.observed.get(name)) {
                let is_hub = |it: &&String| catalog.get(it).is_some_and(|it| it.edge.is_none());
                switch.hubs = branch.relays.iter().filter(is_hub).cloned().collect();
            }
            facts.switches.insert(name.clone(), switch);
        }
        let evidence =
            Evidence { reachability: &self.reachability, probes: self.probes.all().await? };
        evidence.add_to(facts, &catalog).await;
        Ok(())
    }

    async fn read_accounts(&self, facts: &mut Facts) -> Result<(), Error> {
        let Notices { documents, catalog, .. } = &self.notices;
        let mut page = documents.databases(None, usize::MAX).await?;
        while let Some(last) = page.last().cloned() {
            for database in page {
                if let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) {
                    facts.lacks_accounts |= documents.keeps_part(&database);
                    if documents.keeps_whole(&database) {
                        let fallbacks = self.carriers.emergency_fallbacks(account).await?;
                        for mut phones in self.fleets.phones(account).await? {
                            phones.fallbacks.clone_from(&fallbacks);
                            facts.phones.push(phones);
                        }
                    }
                }
                let replicas = documents.replicas(&database).unwrap_or_default();
                facts.databases.entry(replicas).or_default().add(|| database);
            }
            page = documents.databases(Some(last), usize::MAX).await?;
        }
        for trunk in self.carriers.trunks(catalog).await? {
            let name = self.notices.name_of_gateway(&trunk.gateway).await;
            let preference = catalog.preference(&trunk.account);
            let zone = trunk.succession.first().and_then(|first| facts.switches.get(first));
            let for_phones = preference.for_phones(zone.map(|switch| switch.zone.as_str()));
            facts.trunks.push(Trunk {
                name,
                for_phones: for_phones.iter().map(|switch| switch.name.clone()).collect(),
                registers: trunk.active != trunk.switches || is_registered(facts, &trunk.gateway),
                is_in_xml: false,
                placed: trunk,
            });
        }
        Ok(())
    }

    async fn read_credit(&self, facts: &mut Facts) -> Result<(), Error> {
        let accounts = self.credit.accounts().clone();
        let mut all = stream::iter(accounts).map(|id| self.prepaid(id)).buffered(BALANCES_AT_ONCE);
        while let Some(prepaid) = all.next().await {
            facts.credit.extend(prepaid?);
        }
        Ok(())
    }

    /// None if the account is no longer prepaid.
    async fn prepaid(&self, id: String) -> Result<Option<Prepaid>, Error> {
        let database = database_of(&id);
        if !Limits(&self.notices.document(&database, Limits::ID).await).is_prepaid() {
            return Ok(None);
        }
        let account = self.notices.document(&database, &id).await;
        let name = Account::new(&id, &account).name().to_owned();
        let free = self.credit.balance(&id).await?.free_by_switch();
        Ok(Some(Prepaid { account: if name.is_empty() { id } else { name }, free }))
    }
}

fn switch(
    control: &Control<'_>,
    places: &Places<'_>,
    survey: Option<Survey>,
    report: Option<&Report>,
) -> Switch {
    let is_managed = control.switch.home().is_some();
    let place = places.of_switch(control, survey.as_ref().and_then(|survey| survey.own_ip));
    let mut nodes: Vec<_> = control.connected().map(|(member, _)| member.id).collect();
    if nodes.is_empty() && !is_managed {
        let down = control.links.iter().filter(|(member, _)| member.state == MemberState::Down);
        nodes.extend(down.map(|(member, _)| member.id));
    }
    Switch {
        name: control.switch.name.clone(),
        zone: control.switch.zone.clone(),
        is_working: control.attached().is_some() && report.is_none_or(Report::serves_calls),
        asks: match &survey {
            Some(survey) => survey.urls.iter().map(|url| places.node_at(url, &place)).collect(),
            None if is_managed => Vec::new(),
            None => vec![None],
        },
        doubt: None,
        standby_doubt: None,
        trunk_doubts: BTreeMap::new(),
        hubs: Vec::new(),
        gateways: survey.map(|survey| survey.gateways),
        is_managed,
        is_on_router: control.links.iter().any(|(member, _)| {
            Some(member.id) == control.switch.home() && member.is_steward == Some(false)
        }),
        has_standby: control.switch.pair.as_ref().map(|_| control.switch.ready_standby().is_some()),
        place,
        nodes,
    }
}

fn is_registered(facts: &Facts, gateway: &str) -> bool {
    facts.switches.values().any(|switch| switch.registers(gateway))
}

/// Adds the gateways that operators have put into the switches' own configuration.
fn add_xml_gateways(facts: &mut Facts) {
    let known: BTreeSet<_> = facts.trunks.iter().map(|trunk| &trunk.placed.gateway).collect();
    let is_other = |gateway: &&String| is_trunk(gateway) && !known.contains(gateway);
    let mut others: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for switch in facts.switches.values() {
        for gateway in switch.gateways.iter().flat_map(|it| it.states.keys()).filter(is_other) {
            others.entry(gateway.clone()).or_default().push(switch.name.clone());
        }
    }
    for (gateway, switches) in others {
        let (name, registers) = (gateway.clone(), is_registered(facts, &gateway));
        let mut trunk = Trunk { name, registers, is_in_xml: true, ..Trunk::default() };
        let placed = &mut trunk.placed;
        (placed.gateway, placed.active, placed.succession) = (gateway, switches.clone(), switches);
        facts.trunks.push(trunk);
    }
}
