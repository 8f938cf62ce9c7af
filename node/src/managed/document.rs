//! The document `switch.NAME` in the cluster's database. It holds only the settings that somebody
//! has chosen, so two operators' edits of different ones merge.

use fipple_crdt::{Edit, Write};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::fields::FIELDS;
use super::settings::{Invalid, Settings, is_reset};
use crate::Error;
use crate::accounts::{Problems, Rejection};
use crate::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX};

const TYPE: &str = "switch_settings";
const PREFIX: &str = "switch.";

/// The field with the [`Inherited`] settings, which apply unless the switch has a [`GATEWAY`].
const INHERITED: &str = "inherited";
pub(super) const GATEWAY: &str = "emergency_gateway";

/// A copy of another switch's emergency settings.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Inherited {
    pub(super) from: String,
    pub(super) zone: String,
    pub(super) settings: Map<String, Value>,
}

/// The names of all switches that have settings.
pub(crate) async fn names(documents: &Documents) -> Result<Vec<String>, Error> {
    let found = documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, TYPE).await?;
    Ok(found
        .iter()
        .filter_map(|entry| entry.document.strip_prefix(PREFIX))
        .map(Into::into)
        .collect())
}

/// The chosen settings that this release knows; none if the switch has no document.
pub(crate) async fn chosen(
    documents: &Documents,
    switch: &str,
) -> Result<Option<Map<String, Value>>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &format!("{PREFIX}{switch}")).await?;
    let is_known = |(name, _): &(String, Value)| FIELDS.iter().any(|field| field.name == name);
    Ok(entry.map(|entry| entry.fields().into_iter().filter(is_known).collect()))
}

/// The chosen settings on top of the inherited ones.
pub(crate) async fn effective(
    documents: &Documents,
    switch: &str,
) -> Result<Option<Map<String, Value>>, Error> {
    let Some(chosen) = chosen(documents, switch).await? else { return Ok(None) };
    let inherited = inherited(documents, switch).await?.filter(|_| !chosen.contains_key(GATEWAY));
    Ok(Some(inherited.into_iter().flat_map(|it| it.settings).chain(chosen).collect()))
}

pub(super) async fn inherited(
    documents: &Documents,
    switch: &str,
) -> Result<Option<Inherited>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &format!("{PREFIX}{switch}")).await?;
    Ok(entry.and_then(|it| serde_json::from_str(it.fields().get(INHERITED)?.as_str()?).ok()))
}

/// Replaces the inherited settings. They are one string, because a patch would merge an object.
pub(super) async fn inherit(
    documents: &Documents,
    switch: &str,
    inherited: Option<Inherited>,
) -> Result<(), Error> {
    let text = inherited.map(|it| json!(it).to_string());
    let edit = Edit::Patch(Map::from_iter([(INHERITED.to_owned(), text.into())]));
    documents.write(Write::new(CLUSTER_DATABASE, format!("{PREFIX}{switch}"), edit)).await.map(drop)
}

/// Changes some settings, and creates the document if there is none.
///
/// # Errors
/// [`Rejection::Invalid`] if the result would be invalid. Nothing is changed then.
pub(crate) async fn change(
    documents: &Documents,
    switch: &str,
    changes: Map<String, Value>,
) -> Result<(), Error> {
    let stored = chosen(documents, switch).await?;
    let mut merged = stored.clone().unwrap_or_default();
    merged.extend(changes.clone());
    let mut settings = json!(Settings::default().with(&merged)?);
    let mut fields = changes;
    for (name, value) in &mut fields {
        *value = if is_reset(value) { Value::Null } else { settings[name].take() };
    }
    let edit = match stored {
        Some(_) if fields.is_empty() => return Ok(()),
        Some(_) => Edit::Patch(fields),
        None => {
            fields.retain(|_, value| !value.is_null());
            fields.insert(TYPE_INDEX.into(), TYPE.into());
            Edit::Create(fields)
        }
    };
    documents.write(Write::new(CLUSTER_DATABASE, format!("{PREFIX}{switch}"), edit)).await.map(drop)
}

impl From<Invalid> for Error {
    fn from(Invalid { field, why }: Invalid) -> Self {
        Rejection::Invalid(Problems::one(&field, "invalid", why)).into()
    }
}
