//! Checks the IDs by which a document names others. A reference must not reach what its writer
//! cannot read, as a colleague's voicemail would in place of a greeting.
//!
//! Calls check again, because documents also arrive from older releases and from other sites.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_callflow::schema::{Field, Reference, Target, references};
use fipple_model::{Document, Fields, is_media_id};
use fipple_store::documents::database_of;

use super::types::{MEDIA, RECORDING, TYPES, USER};
use super::{Accounts, Place, Problems, Rejection, Rights, is_id};

/// The kind of document that is wanted, by the path of the field and the ID in it.
fn guarded(declared: &[Field], fields: &Fields) -> BTreeMap<(String, String), &'static str> {
    let all = references(declared, fields).into_iter();
    all.filter(|it| it.is_guarded && is_media_id(&it.value))
        .filter_map(|it| match it.target {
            Target::Document(kind) => Some(((field_of(&it), it.value), kind)),
            _ => None,
        })
        .collect()
}

/// Without its place in a list or flow: a reference that only moves there is not new.
fn field_of(reference: &Reference) -> String {
    match &reference.segments[..] {
        [first, ..] if first == "flow" => first.clone(),
        [field @ .., last] if reference.is_key || last.parse::<usize>().is_ok() => field.join("."),
        _ => reference.path(),
    }
}

/// Whether a document has settings, rather than somebody's audio or fax.
fn is_configuration(document: &Fields) -> bool {
    let kind = Document(document).kind();
    ![MEDIA, RECORDING].contains(&kind) && TYPES.iter().any(|it| it.name == kind)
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
        let [had, has] = [before, after].map(|fields| guarded(place.kind.fields, fields));
        let user = match place.kind.name {
            USER => Some(place.id),
            _ => Document(after).owner_id().filter(|_| place.kind.is_self_service()),
        };
        let database = database_of(place.account);
        for ((path, id), kind) in has.into_iter().filter(|(key, _)| !had.contains_key(key)) {
            let id = id.as_str();
            let target = if is_id(id) { self.documents().get(&database, id).await? } else { None };
            let fits = match target.map(|entry| entry.fields()) {
                // This reveals nothing, so the checker only warns.
                Some(target) if *rights == Rights::All && is_configuration(&target) => true,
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
