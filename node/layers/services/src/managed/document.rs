//! The document `switch.NAME` in the cluster's database. It holds only the settings that somebody
//! has chosen, so two operators' edits of different ones merge.
//!
//! An edge may write no document there but its own, so that has its switch's settings in a field.

use fipple_base::Error;
use fipple_cluster::SIP_SETTINGS_FORMAT;
use fipple_crdt::{Edit, Write};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_pbx::catalog::Listed;
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX, document_of};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::fields::FIELDS;
use super::settings::{Invalid, Settings, is_reset};

const TYPE: &str = "switch_settings";
const PREFIX: &str = "switch.";

/// The field with the [`Inherited`] settings, which apply unless the switch has a [`GATEWAY`].
const INHERITED: &str = "inherited";
pub(super) const GATEWAY: &str = "emergency_gateway";

/// The settings that members of an earlier format would ignore.
const RECENT: [&str; 5] =
    ["extra_addresses", "prack", "sip_capture", "trunk_address", "trunk_public_address"];

/// A copy of another switch's emergency settings.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Inherited {
    pub(super) from: String,
    pub(super) zone: String,
    pub(super) settings: Map<String, Value>,
}

/// Where a switch's settings are stored.
#[derive(Clone, Copy)]
pub enum Place<'a> {
    Named(&'a str),
    Edge(NodeId),
}

impl<'a> Place<'a> {
    pub fn of(switch: &'a Listed) -> Self {
        switch.edge.map_or(Self::Named(&switch.name), Self::Edge)
    }

    fn document(self) -> String {
        match self {
            Self::Named(switch) => format!("{PREFIX}{switch}"),
            Self::Edge(edge) => document_of(edge),
        }
    }
}

/// The chosen settings that this release knows; none if the switch has no document.
pub(crate) async fn chosen(
    documents: &Documents,
    place: Place<'_>,
) -> Result<Option<Map<String, Value>>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &place.document()).await?;
    let fields = entry.and_then(|entry| match place {
        Place::Named(_) => Some(entry.fields()),
        Place::Edge(_) => entry.fields().get(TYPE)?.as_object().cloned(),
    });
    let is_known = |(name, _): &(String, Value)| FIELDS.iter().any(|field| field.name == name);
    Ok(fields.map(|fields| fields.into_iter().filter(is_known).collect()))
}

/// The chosen settings on top of the inherited ones.
pub async fn effective(
    documents: &Documents,
    place: Place<'_>,
) -> Result<Option<Map<String, Value>>, Error> {
    let Some(chosen) = chosen(documents, place).await? else { return Ok(None) };
    let inherited = inherited(documents, place).await?.filter(|_| !chosen.contains_key(GATEWAY));
    Ok(Some(inherited.into_iter().flat_map(|it| it.settings).chain(chosen).collect()))
}

pub(super) async fn inherited(
    documents: &Documents,
    place: Place<'_>,
) -> Result<Option<Inherited>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &place.document()).await?;
    Ok(entry.and_then(|it| serde_json::from_str(it.fields().get(INHERITED)?.as_str()?).ok()))
}

/// Replaces the inherited settings. They are one string, because a patch would merge an object.
pub(super) async fn inherit(
    documents: &Documents,
    place: Place<'_>,
    inherited: Option<Inherited>,
) -> Result<(), Error> {
    let text = inherited.map(|it| json!(it).to_string());
    let edit = Edit::Patch(Map::from_iter([(INHERITED.to_owned(), text.into())]));
    // Unconditional: only the switch's own node writes this field.
    documents.write(Write::new(CLUSTER_DATABASE, place.document(), edit)).await.map(drop)
}

/// Changes some settings, and creates the document if there is none.
///
/// # Errors
/// [`Rejection::Invalid`] if the result would be invalid. Nothing is changed then.
pub async fn change(
    documents: &Documents,
    place: Place<'_>,
    changes: Map<String, Value>,
) -> Result<(), Error> {
    let stored = chosen(documents, place).await?;
    let mut merged = stored.clone().unwrap_or_default();
    merged.extend(changes.clone());
    let mut settings = Settings::default().with(&merged)?.fields();
    let mut fields = changes;
    for (name, value) in &mut fields {
        *value = if is_reset(value) { Value::Null } else { settings[name].take() };
    }
    if stored.is_none() {
        fields.retain(|_, value| !value.is_null());
        fields.insert(TYPE_INDEX.into(), TYPE.into());
    }
    let edit = match (place, stored) {
        _ if fields.is_empty() => return Ok(()),
        (Place::Edge(_), _) => Edit::Patch(Map::from_iter([(TYPE.into(), fields.into())])),
        (Place::Named(_), Some(_)) => Edit::Patch(fields),
        (Place::Named(_), None) => Edit::Create(fields),
    };
    // Unconditional: it patches only what the operator asks for.
    documents.write(Write::new(CLUSTER_DATABASE, place.document(), edit)).await.map(drop)
}

/// Refuses a change that some member does not understand.
pub fn check_members(documents: &Documents, old: &Settings, new: &Settings) -> Result<(), Invalid> {
    let (old, new) = (old.customized(), new.customized());
    let field = RECENT.into_iter().find(|it| new.contains_key(*it) && !old.contains_key(*it));
    let behind = documents.members_behind(SIP_SETTINGS_FORMAT);
    field.zip(behind.first()).map_or(Ok(()), |(field, node)| {
        let why = format!("start or upgrade node {node} first: it may not know this setting");
        Err(Invalid { field: field.into(), why })
    })
}

impl From<Invalid> for Error {
    fn from(Invalid { field, why }: Invalid) -> Self {
        Rejection::Invalid(Problems::one(&field, "invalid", why)).into()
    }
}
