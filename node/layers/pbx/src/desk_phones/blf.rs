//! What BLF keys watch. A key has one value, which the phone also dials and transfers to.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_callflow::{presence_id, queue_name, room_name};
use fipple_model::{Callflow, Device, Fields};
use fipple_store::documents::{Documents, TYPE_INDEX};

/// The most digits of an extension.
const EXTENSION_MAX: usize = 6;

/// What a key can watch besides a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Facility<'a> {
    Slot(&'a str),
    Conference(&'a str),
    Queue(&'a str),
}

impl<'a> Facility<'a> {
    /// Reads `park+1`, `conf+ID` or `queue+ID`, with or without the account's ID before the other.
    pub(crate) fn parse(account: &str, value: &'a str) -> Option<Self> {
        let (kind, name) = value.split_once('+')?;
        let id = name.strip_prefix(account).and_then(|it| it.strip_prefix('-')).unwrap_or(name);
        match kind {
            "park" if is_digits(name) => Some(Self::Slot(name)),
            "conf" => Some(Self::Conference(id)),
            "queue" => Some(Self::Queue(id)),
            _ => None,
        }
    }

    /// The name under which the switch publishes its state.
    pub(crate) fn value(self, account: &str) -> Option<String> {
        Some(match self {
            Self::Slot(slot) => format!("park+{slot}"),
            Self::Conference(id) => format!("conf+{}", room_name(account, id)),
            Self::Queue(id) => format!("queue+{}", queue_name(account, id)?),
        })
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// A callflow's shortest number, if that is an extension.
pub(crate) fn extension_of(callflow: Callflow<'_>) -> Option<&str> {
    let extensions = callflow.numbers().filter(|it| it.len() <= EXTENSION_MAX && is_digits(it));
    extensions.min_by_key(|one| (one.len(), *one))
}

/// The switch publishes a phone's state under its presence ID or SIP username, and neither has to
/// be its extension.
#[derive(Default)]
pub(crate) struct Extensions {
    /// A key's value, by extension, SIP username or user ID. Monster UI writes the latter.
    values: BTreeMap<String, String>,
    /// The extension, by a key's value.
    numbers: BTreeMap<String, String>,
}

impl Extensions {
    /// Whether a value cannot be mistaken for a phone number.
    pub(crate) fn is_name(value: &str) -> bool {
        value.contains(|c: char| c.is_ascii_alphabetic())
    }

    pub(crate) async fn read(documents: &Documents, database: &str) -> Result<Self, Error> {
        let callflows = documents.without_lost_values(database, "callflow").await?;
        let users = all(documents, database, "user").await?;
        let devices = all(documents, database, "device").await?;
        let rings: BTreeSet<_> = callflows
            .values()
            .map(Callflow)
            .filter_map(|it| Some((it.first_step()?.data().id(), extension_of(it)?)))
            .collect();
        let mut extensions = Self::default();
        for (id, fields) in &devices {
            let device = Device::new(id, fields);
            let (owner, username) = (device.owner_id(), device.sip_username());
            let published = presence_id(fields, owner.and_then(|id| users.get(id))).or(username);
            let Some(published) = published else { continue };
            let ids = owner.into_iter().chain([device.id]);
            let own = ids.flat_map(|id| rings.range((id, "")..).take_while(move |it| it.0 == id));
            let Some(&(_, number)) = own.min_by_key(|it| it.1 != published) else { continue };
            let value = if Self::is_name(published) { published } else { number };
            extensions.numbers.insert(value.to_owned(), number.to_owned());
            let username = username.filter(|it| Self::is_name(it));
            for written in [Some(number), owner, username].into_iter().flatten() {
                // Of a user's phones, the one that is published under the extension wins.
                if published == written || !extensions.values.contains_key(written) {
                    extensions.values.insert(written.to_owned(), value.to_owned());
                }
            }
        }
        Ok(extensions)
    }

    /// The value for a key that was given this target.
    pub(crate) fn value(&self, written: &str) -> Option<&str> {
        self.values.get(written).map(String::as_str)
    }

    /// The extension that a key with this value calls.
    pub(crate) fn number(&self, value: &str) -> Option<&str> {
        self.numbers.get(value).map(String::as_str)
    }
}

async fn all(
    documents: &Documents,
    database: &str,
    kind: &str,
) -> Result<BTreeMap<String, Fields>, Error> {
    let found = documents.find_all(database, TYPE_INDEX, kind).await?;
    Ok(found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect())
}
