//! What every user may know about the others: enough to call them, and to transfer a call.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_model::{Callflow, Device};
use serde::Serialize;

use super::office::{Office, is_outside};
use crate::accounts::Accounts;

/// The feature codes that a phone's buttons dial, by the names that SmartPBX gives them.
const CODES: [(&str, &str); 4] = [
    ("park", "valet"),
    ("retrieve", "retrieve"),
    ("pickup", "directed_ext_pickup"),
    ("voicemail", r#"voicemail[action="direct"]"#),
];

/// A person, or another extension such as a ring group.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub(crate) struct Colleague {
    id: String,
    name: String,
    extension: String,
    /// `available`, `dnd`, `forwarded` or `offline`; null unless it is a person.
    status: Option<&'static str>,
    has_voicemail: bool,
}

/// An account's extensions and feature codes.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Colleagues {
    extensions: Vec<Colleague>,
    /// What to dial for `park`, and before a number for `retrieve`, `pickup` and `voicemail`.
    codes: BTreeMap<&'static str, String>,
}

impl Accounts {
    /// `is_registered` gets the ID of a device.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn colleagues(
        &self,
        account: &str,
        is_registered: impl Fn(&str) -> bool,
    ) -> Result<Colleagues, Error> {
        let office = Office::read(self, account).await?;
        let registered = office.devices.iter().filter(|(id, _)| is_registered(id));
        let online: BTreeSet<_> =
            registered.filter_map(|(id, device)| Device::new(id, device).user_id()).collect();
        let (mut extensions, mut personal) = (Vec::new(), BTreeSet::new());
        for person in office.people(|_| true) {
            personal.extend(person.callflow.map(|(id, _)| id));
            let (settings, Some(extension)) = (person.user.settings(), person.extension()) else {
                continue;
            };
            let status = match online.contains(person.id) {
                _ if settings.is_on_dnd() => "dnd",
                _ if settings.forwarding().unwrap_or_default().is_enabled() => "forwarded",
                true => "available",
                false => "offline",
            };
            extensions.push(Colleague {
                id: person.id.to_owned(),
                name: person.user.full_name(),
                extension: extension.to_owned(),
                status: Some(status),
                has_voicemail: person.has_voicemail(),
            });
        }
        let mut codes = BTreeMap::new();
        for (id, callflow) in office.callflows.iter().filter(|(id, _)| !personal.contains(id)) {
            let callflow = Callflow(callflow);
            let code = CODES.iter().find(|(_, name)| callflow.feature_name() == Some(name));
            codes
                .extend(code.zip(callflow.feature_number()).map(|(it, n)| (it.0, format!("*{n}"))));
            let is_extension =
                |it: &&str| !is_outside(it) && it.bytes().all(|b| b.is_ascii_digit());
            extensions.extend(callflow.numbers().find(is_extension).map(|extension| Colleague {
                id: id.clone(),
                name: callflow.name().to_owned(),
                extension: extension.to_owned(),
                status: None,
                has_voicemail: false,
            }));
        }
        Ok(Colleagues { extensions, codes })
    }
}

#[cfg(test)]
fipple_schemas::generate!("colleagues", writes: [Colleagues]);
