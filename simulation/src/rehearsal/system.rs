//! The system that is rehearsed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use fipple::cluster::DEFAULT_ZONE;
use fipple_model::{Fields, is_enabled};
use fipple_store::documents::{ACCOUNT_DATABASE, CLUSTER_DATABASE, SavedDocument, database_of};
use serde_json::json;

use super::layout::{Layout, Site};
use super::office::{Office, Trunk};
use super::saved::Saved;
use super::stand_ins::{self, StandIns};
use super::unusable;
use crate::error::Error;

/// The first phone's port. Each has its own, so that a leg shows which phone it rings.
const FIRST_PHONE_PORT: u16 = 10_000;

/// Where a system comes from.
#[derive(Debug, Default)]
pub struct Sources {
    /// One backup, or exports of accounts.
    pub files: Vec<PathBuf>,
    /// The key for a folder of snapshots.
    pub recovery_key: Option<PathBuf>,
    /// The machines, instead of those in the backup.
    pub sites: Vec<Site>,
    /// Names of switches, each with a trunk or another gateway that it uses for emergency calls.
    pub emergency_gateways: Vec<(String, String)>,
    /// The names or IDs of the accounts to dial. Without any, all are dialed.
    pub accounts: Vec<String>,
    /// The time for files that have none, in Unix milliseconds.
    pub now_ms: u64,
}

/// Machines, switches and accounts, ready to be simulated.
pub struct System {
    pub(super) layout: Layout,
    pub(super) offices: Vec<Office>,
    /// The numbers of the offices that are dialed.
    pub(super) dialed: Vec<usize>,
    /// What the simulated cluster gets.
    pub(super) documents: Vec<SavedDocument>,
    pub(super) stand_ins: StandIns,
    /// From when on it is rehearsed, in Unix milliseconds.
    pub(super) date_ms: u64,
}

impl System {
    /// Reads the files.
    ///
    /// # Errors
    /// [`Error::File`], or [`Error::Rehearsal`] if they are damaged or the sources do not fit.
    pub fn read(sources: &Sources) -> Result<Self, Error> {
        let saved = Saved::read(&sources.files, sources.recovery_key.as_deref())?;
        let layout = layout(&saved, &sources.sites)?;
        let mut documents = saved.documents;
        documents.retain(stand_ins::is_needed);
        let offices = offices(&documents);
        let mut stand_ins = StandIns::default();
        for document in &mut documents {
            stand_ins.apply(document, saved.taken_at_ms.is_some());
        }
        let mut system = Self {
            dialed: dialed(&offices, &sources.accounts)?,
            date_ms: saved.taken_at_ms.unwrap_or(sources.now_ms),
            layout,
            offices,
            documents,
            stand_ins,
        };
        system.set_emergency_gateways(&sources.emergency_gateways)?;
        if !sources.sites.is_empty() {
            system.give_accounts_to_branches()?;
        }
        Ok(system)
    }

    fn set_emergency_gateways(&mut self, chosen: &[(String, String)]) -> Result<(), Error> {
        let mut by_switch: BTreeMap<usize, Vec<String>> = BTreeMap::new();
        for (switch, name) in chosen {
            let missing = || unusable(format!("--emergency-gateway: there is no switch {switch}"));
            let switch = self.layout.switch_named(switch).ok_or_else(missing)?;
            by_switch.entry(switch).or_default().push(self.gateway_named(name)?);
        }
        for (switch, gateways) in by_switch {
            if gateways.len() > 2 {
                return Err(unusable("--emergency-gateway: a switch has at most two"));
            }
            self.layout.switches[switch].emergency_gateways = gateways;
        }
        Ok(())
    }

    /// The first gateway of a trunk, or one from a switch's own XML.
    fn gateway_named(&self, name: &str) -> Result<String, Error> {
        let trunk = self.trunks().find(|trunk| trunk.name.eq_ignore_ascii_case(name));
        let gateway = trunk.and_then(|trunk| trunk.gateways.first()).map(|it| it.name.as_str());
        gateway.or(name.strip_prefix("xml:")).map(str::to_owned).ok_or_else(|| {
            let trunks = Vec::from_iter(self.trunks().map(|trunk| trunk.name.as_str()));
            unusable(format!(
                "--emergency-gateway: there is no trunk {name}, only [{}]. For a gateway in the \
                 switch's own XML, write xml:{name}",
                trunks.join(", ")
            ))
        })
    }

    /// Does what `fipple zones add` does, for each account with phones at a branch.
    fn give_accounts_to_branches(&mut self) -> Result<(), Error> {
        let mut zones: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for edge in self.layout.machines.iter().filter(|machine| machine.is_edge) {
            let is_there = |office: &&Office| {
                office.phones.iter().any(|phone| phone.zone.as_ref() == Some(&edge.zone))
            };
            let mut served = self.offices.iter().filter(is_there).peekable();
            if served.peek().is_none() {
                let zone = &edge.zone;
                return Err(unusable(format!("--branch: no phone is in the zone {zone}")));
            }
            for id in served.flat_map(|it| it.account().ancestors().chain([it.id.as_str()])) {
                let document = format!("database.{}", database_of(id));
                zones.entry(document).or_default().insert(&edge.zone);
            }
        }
        self.documents.retain(|saved| {
            saved.database != CLUSTER_DATABASE || !zones.contains_key(&saved.document)
        });
        self.documents.extend(zones.into_iter().map(|(document, zones)| SavedDocument {
            database: CLUSTER_DATABASE.to_owned(),
            document,
            fields: Fields::from_iter([("zones".to_owned(), json!(zones))]),
        }));
        Ok(())
    }

    pub(super) fn trunks(&self) -> impl Iterator<Item = &Trunk> {
        self.offices.iter().flat_map(|office| &office.trunks)
    }

    /// The trunks that an office can use: its own, and then those of the accounts above it.
    pub(super) fn trunks_of(&self, office: usize) -> Vec<&Trunk> {
        let office = &self.offices[office];
        let mut owners = Vec::from_iter(office.account().ancestors());
        owners.push(&office.id);
        let owners =
            owners.iter().rev().filter_map(|id| self.offices.iter().find(|it| it.id == *id));
        owners.flat_map(|owner| &owner.trunks).collect()
    }

    /// The emergency gateways of a switch that are no account's, and so must be in its own XML.
    pub(super) fn handwritten_gateways(&self, switch: usize) -> BTreeSet<&String> {
        let phones = self.offices.iter().flat_map(|office| &office.phones);
        let of_phones = phones.filter_map(|phone| phone.emergency_gateway.as_ref());
        let all = self.layout.switches[switch].emergency_gateways.iter().chain(of_phones);
        let is_of_account = |name: &&String| {
            name.split_once('-').is_some_and(|(id, _)| self.offices.iter().any(|it| it.id == id))
        };
        all.filter(|name| !is_of_account(name)).collect()
    }
}

fn layout(saved: &Saved, sites: &[Site]) -> Result<Layout, Error> {
    let known = Layout::of_backup(saved);
    if !sites.is_empty() {
        Layout::of_sites(sites, &known)
    } else if known.machines.is_empty() {
        Err(unusable(format!(
            "only the backup of a full member says which machines there are. Name them, such as \
             --site {DEFAULT_ZONE}=alpha,beta"
        )))
    } else if known.switches.is_empty() {
        Err(unusable("the cluster has no switch. To try some, add --site ZONE=MACHINE,..."))
    } else {
        Ok(known)
    }
}

/// The accounts, by name.
fn offices(documents: &[SavedDocument]) -> Vec<Office> {
    let mut accounts: BTreeMap<&str, BTreeMap<String, Fields>> = BTreeMap::new();
    for SavedDocument { database, document, fields } in documents {
        if let Some(id) = database.strip_prefix(ACCOUNT_DATABASE) {
            accounts.entry(id).or_default().insert(document.clone(), fields.clone());
        }
    }
    let mut next_port = FIRST_PHONE_PORT;
    let all = accounts.into_iter().filter_map(|(id, own)| Office::new(id, own, &mut next_port));
    let mut all = Vec::from_iter(all);
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

fn dialed(offices: &[Office], wanted: &[String]) -> Result<Vec<usize>, Error> {
    let is_named = |office: &Office, name: &String| {
        office.id == *name || office.name.eq_ignore_ascii_case(name)
    };
    if let Some(name) = wanted.iter().find(|name| !offices.iter().any(|it| is_named(it, name))) {
        return Err(unusable(format!("--account: there is no account {name}")));
    }
    let is_dialed = |office: &Office| {
        let has_callers = !office.phones.is_empty() || office.dids().next().is_some();
        let is_wanted = wanted.is_empty() || wanted.iter().any(|name| is_named(office, name));
        has_callers && is_wanted && is_enabled(&office.documents[&office.id])
    };
    let dialed = Vec::from_iter((0..offices.len()).filter(|office| is_dialed(&offices[*office])));
    if dialed.is_empty() {
        return Err(unusable("there is nothing to dial: no enabled account has a phone or a DID"));
    }
    Ok(dialed)
}
