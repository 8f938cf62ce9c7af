//! Checks the IDs by which a document names others. A reference must not reach what its writer
//! cannot read, as a colleague's voicemail would in place of a greeting.
//!
//! Calls check again, because documents also arrive from older releases and from other sites.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_model::{Document, Fields, Step, is_media_id};
use fipple_store::documents::database_of;
use serde_json::Value;

use super::field::{Field, Kind};
use super::types::{MEDIA, USER};
use super::{Accounts, Place, Problems, Rejection, Rights, is_id};

/// The kind of document that is wanted, by the path of the field and the ID in it.
type References<'a> = BTreeMap<(String, &'a str), &'static str>;

fn references<'a>(declared: &[Field], fields: &'a Fields, above: &str) -> References<'a> {
    let mut found = References::new();
    for field in declared {
        let Some(value) = fields.get(field.name) else { continue };
        let path = format!("{above}{}", field.name);
        let (kind, ids) = match (field.refers_to, field.kind, value) {
            (Some(kind), _, Value::String(id)) => (kind, vec![id.as_str()]),
            (Some(kind), _, Value::Array(all)) => {
                (kind, all.iter().filter_map(Value::as_str).collect())
            }
            (Some(kind), _, Value::Object(all)) => (kind, all.keys().map(String::as_str).collect()),
            (None, Kind::Step, _) => (MEDIA, played_from(Step::of(value))),
            (None, Kind::Object(declared), Value::Object(inner)) => {
                found.append(&mut references(declared, inner, &format!("{path}.")));
                continue;
            }
            _ => continue,
        };
        // Tones, streams and blanks name no document.
        let ids = ids.into_iter().filter(|id| is_media_id(id));
        found.extend(ids.map(|id| ((path.clone(), id), kind)));
    }
    found
}

fn played_from(step: Step<'_>) -> Vec<&str> {
    let later = step.children().flat_map(|(_, child)| played_from(child));
    step.media_id().into_iter().chain(later).collect()
}

impl Accounts {
    /// Refuses a new reference to another kind of document, or to another user's media. Admins may
    /// name a document that is still on its way to this node.
    pub(super) async fn check_references(
        &self,
        rights: &Rights,
        place: Place<'_>,
        before: &Fields,
        after: &Fields,
    ) -> Result<(), Error> {
        let [had, has] = [before, after].map(|fields| references(place.kind.fields, fields, ""));
        let user = match place.kind.name {
            USER => Some(place.id),
            _ => Document(after).owner_id().filter(|_| place.kind.is_self_service()),
        };
        let database = database_of(place.account);
        for ((path, id), kind) in has.into_iter().filter(|(key, _)| !had.contains_key(key)) {
            let target = if is_id(id) { self.documents().get(&database, id).await? } else { None };
            let fits = match target.map(|entry| entry.fields()) {
                Some(target) if kind == MEDIA => Document(&target).is_media_for(user),
                Some(target) => Document(&target).is_a(kind),
                None => *rights == Rights::All,
            };
            if !fits {
                let why = match kind {
                    MEDIA => message!("{0} is not a media file, or belongs to another user", id),
                    _ => message!("{0} is not a document of the type {1}", id, kind),
                };
                return Err(Rejection::Invalid(Problems::coded(&path, "invalid", why)).into());
            }
        }
        Ok(())
    }
}
