//! Lists of callers.

use serde_json::Value;

use crate::{Entries, full_name, view};

view! {
    /// Callers that an account rejects.
    pub struct Blacklist {
        /// Their numbers are the keys.
        numbers: Entries<'a, &'a Value> = "numbers";
        /// Whether it also rejects callers without a number.
        blocks_anonymous: bool = "should_block_anonymous";
    }
}

view! {
    /// Callers that callflows treat alike.
    pub struct CallerList {
        /// Its entries, by ID.
        entries: Entries<'a, ListedCaller<'a>> = "pvt_entries";
    }
}

view! {
    /// An entry of a [`CallerList`].
    pub struct ListedCaller {
        /// A number, or its first digits.
        number: Option<&'a str> = "number";
        /// A pattern for numbers.
        pattern: Option<&'a str> = "pattern";
        /// The whole name.
        name: Option<&'a str> = "displayname";
        /// The first name.
        first_name: &'a str = "firstname";
        /// The last name.
        last_name: &'a str = "lastname";
    }
}

impl ListedCaller<'_> {
    /// The name that phones show.
    pub fn display_name(self) -> String {
        self.name().map_or_else(|| full_name(self.first_name(), self.last_name()), str::to_owned)
    }
}
