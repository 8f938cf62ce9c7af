//! What documents of all types have.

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
    }
}

impl Document<'_> {
    /// Its name, or a user's full name.
    pub fn display_name(self) -> String {
        match self.name() {
            name if name.is_empty() || self.kind() == "user" => User::new("", self.0).full_name(),
            name => name.to_owned(),
        }
    }
}
