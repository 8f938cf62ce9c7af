//! IVR menus and dial-by-name directories. The defaults are Kazoo's.

use crate::{view, words};

view! {
    /// An IVR menu.
    pub struct Menu {
        /// Its name.
        name: &'a str = "name";
        /// The media that it plays.
        greeting_id: &'a str = "media.greeting";
        /// How many times it plays.
        tries: u64 = "retries" or 3;
        /// How long it waits for the first digit.
        first_digit_ms: u64 = "timeout" or 10_000;
        /// How long it waits for each further digit.
        next_digit_ms: Option<u64> = "interdigit_timeout";
        /// Whether callers can dial extensions.
        allows_extensions: bool = "hunt";
        /// The longest extension.
        extension_digits_max: u64 = "max_extension_length" or 4;
        /// A pattern for those that they can dial.
        allowed_extensions: Option<&'a str> = "hunt_allow";
        /// A pattern for those that they cannot.
        denied_extensions: Option<&'a str> = "hunt_deny";
        /// The PIN for recording the greeting, once it is unsealed.
        record_pin: Option<&'a str> = "record_pin";
        /// Whether outside callers may use that PIN.
        records_from_outside: bool = "allow_record_from_offnet";
    }
}

view! {
    /// A dial-by-name directory.
    pub struct Directory {
        /// The fewest digits for a search.
        digits_min: u64 = "min_dtmf" or 3;
        /// The most; 0 if unlimited.
        digits_max: u64 = "max_dtmf";
        /// Which name callers spell.
        sort_by: SortBy = "sort_by" or SortBy::LastName;
        /// Whether callers confirm even a single match.
        confirms_match: bool = "confirm_match";
        /// The users that it lists.
        user_ids: crate::List<'a, &'a str> = "users";
    }
}

words! {
    /// The name by which a directory is searched.
    pub enum SortBy {
        FirstName = "first_name",
        LastName = "last_name",
    }
}
