//! The entries in REST's lists of documents.

use serde_json::Value;

use crate::{List, Read, view};

view! {
    /// A document as REST lists it: its ID, some of its fields, and some computed ones.
    pub struct Summary {
        /// The document's ID.
        id: &'a str = "id";
        /// Its name.
        name: &'a str = "name";
        /// An account's SIP realm.
        realm: Option<&'a str> = "realm";
        /// The IDs of the accounts above an account, from the top.
        ancestors: List<'a, &'a str> = "tree";
        /// A user's login name, or a device's SIP username.
        username: &'a str = "username";
        /// How many prefixes a rate deck has.
        prefixes: u64 = "prefixes";
        /// A rate deck's currency.
        currency: Option<&'a str> = "currency";
        /// When a rate deck was imported, in Unix milliseconds.
        imported_at_ms: Option<u64> = "imported_at_ms";
    }
}

impl<'a> Summary<'a> {
    /// The entries of a list.
    pub fn all(list: &'a Value) -> List<'a, Self> {
        List::read(list).unwrap_or_default()
    }
}
