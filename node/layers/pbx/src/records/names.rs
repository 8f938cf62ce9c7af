//! The names in a leg's CDR. They are copied from the configuration when the leg is collected, so
//! that renaming or removing somebody leaves past calls as they were.

use std::collections::BTreeMap;

use fipple_model::{Document, Fields, Party, SwitchCdr, no_fields};
use serde::{Deserialize, Serialize};

use super::{LegKind, Numbers, Record, steps};

/// A record has to fit into the log, even that of a callflow that loops.
const NAME_CHARS_MAX: usize = 80;
const DOCUMENTS_MAX: usize = 16;

/// What people and places were called when a leg ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LegNames"))]
#[serde(default)]
pub struct Names {
    /// The person at the leg's phone, or else the phone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub party: Option<Extension>,
    /// The callflow that had the dialed number, on the leg that has dialed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dialed: Option<String>,
    /// The leg's device, and the users, ring groups, queues and menus that it came to, by ID.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub documents: BTreeMap<String, String>,
}

/// How colleagues know a phone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(default)]
pub struct Extension {
    pub name: String,
    pub number: String,
}

impl Extension {
    pub fn of(device: &Fields, user: Option<&Fields>) -> Self {
        let party = Party::of(device, user, no_fields());
        let username = party.device.and_then(|device| device.sip_username());
        let number = party.presence_id().or(username).unwrap_or_default();
        Self { name: shortened(&party.display_name()), number: number.to_owned() }
    }
}

impl Names {
    /// The names, but not the party's number.
    pub(super) fn all(&self) -> impl Iterator<Item = &String> {
        let party = self.party.iter().map(|party| &party.name);
        party.chain(&self.dialed).chain(self.documents.values())
    }

    pub(super) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let party = self.party.iter_mut().flat_map(|it| [&mut it.name, &mut it.number]);
        party.chain(&mut self.dialed).chain(self.documents.values_mut())
    }
}

pub(super) fn name_of(document: &Fields) -> String {
    shortened(&Document(document).display_name())
}

fn shortened(name: &str) -> String {
    name.chars().take(NAME_CHARS_MAX).collect()
}

/// Gives a record its names.
pub(super) async fn keep(record: &mut Record, cdr: SwitchCdr<'_>, accounts: &dyn Numbers) {
    let Some(facts) = record.facts.as_ref().filter(|_| !record.account.is_empty()) else { return };
    let read = async |id: &str| match id {
        "" => None,
        id => accounts.document(&record.account, id).await,
    };
    let mut names = Names::default();
    if let Some(device) = read(&record.device).await {
        let user = read(&facts.user).await;
        // If the user is gone already, the name that the switch had is better than the phone's.
        let is_known = user.is_some() || facts.user.is_empty();
        names.party = is_known.then(|| Extension::of(&device, user.as_ref()));
        names.documents.insert(record.device.clone(), name_of(&device));
    }
    let visited = steps::documents(cdr, &record.uuid);
    let has_dialed = !record.is_outbound() || !visited.is_empty();
    for id in visited.into_iter().take(DOCUMENTS_MAX) {
        let name = read(&id).await.map(|document| name_of(&document));
        names.documents.extend(name.map(|name| (id, name)));
    }
    names.documents.retain(|_, name| !name.is_empty());
    if has_dialed {
        let callflow = accounts.callflow_at(&record.account, &record.destination_number).await;
        names.dialed = Some(callflow.as_ref().map(name_of).unwrap_or_default());
    }
    if record.is_outbound() && facts.kind == LegKind::Pstn {
        let contact = accounts.contact_name(&record.account, record.called_number()).await;
        if let Some(name) = contact {
            record.callee_id_name = name;
        }
    }
    if let Some(facts) = &mut record.facts {
        facts.names = Some(names).filter(|names| *names != Names::default());
    }
}

impl Record {
    /// None in CDRs of earlier releases, and in erased ones.
    pub fn names(&self) -> Option<&Names> {
        self.facts.as_ref()?.names.as_ref()
    }

    /// The number before a trunk has added its prefix, if the record has that.
    fn called_number(&self) -> &str {
        if self.rated_number.is_empty() { &self.callee_id_number } else { &self.rated_number }
    }
}
