//! What documents of all types have.

use crate::fields::{flag, is_enabled, object};
use crate::{User, view};

view! {
    /// A document of any type.
    pub struct Document {
        /// Its type, such as `device`.
        kind: &'a str = "pvt_type";
        /// Its ID. Only a document in a REST body has this field.
        id: &'a str = "id";
        /// Its name. Users have none.
        name: &'a str = "name";
        /// The user that it belongs to.
        owner_id: Option<&'a str> = "owner_id";
        /// The PBX trunks from which a device or callflow was generated.
        connectivity_id: Option<&'a str> = "pvt_connectivity";
        /// When it was created, in Gregorian seconds.
        created: Option<u64> = "pvt_created";
        /// When it was last changed, in Gregorian seconds.
        modified: Option<u64> = "pvt_modified";
        /// Whether a concurrent edit has undone its deletion, and no admin has decided yet. Only
        /// users, devices, API keys and operators can be.
        is_undeleted: bool = "pvt_undeleted";
    }

    /// A document in a dump of Kazoo's CouchDB.
    pub struct CouchDocument {
        /// Its ID.
        id: Option<&'a str> = "_id";
        /// Whether Kazoo has marked it as deleted.
        is_deleted: bool = "pvt_deleted";
    }
}

impl Document<'_> {
    /// Whether it has this type. One without a type, which only the operator can write, has any.
    pub fn is_a(self, kind: &str) -> bool {
        ["", kind].contains(&self.kind())
    }

    /// Whether it may play as a user's greeting or music, or as the account's if there is no user.
    /// Voicemail, call recordings and a colleague's media may not.
    pub fn is_media_for(self, user: Option<&str>) -> bool {
        self.is_a("media") && self.owner_id().zip(user).is_none_or(|(owner, user)| owner == user)
    }

    /// Whether Kazoo's lists show this field as a feature: a flag that is on, or settings that are
    /// not off.
    pub fn has_feature(self, field: &str) -> bool {
        flag(self.0, field) == Some(true)
            || object(self.0, field).is_some_and(|own| !own.is_empty() && is_enabled(own))
    }

    /// Its name, or a user's full name.
    pub fn display_name(self) -> String {
        match self.name() {
            name if name.is_empty() || self.kind() == "user" => User::new("", self.0).full_name(),
            name => name.to_owned(),
        }
    }
}
