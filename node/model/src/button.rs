//! Calls that start on a web page.

use crate::{Fields, List, view, words};

view! {
    /// A button that connects a visitor's phone with an extension.
    pub struct ClickToCall {
        /// Its name.
        name: &'a str = "name";
        /// Whom the visitor talks to.
        extension: &'a str = "extension";
        /// Whether it needs authentication.
        requires_token: bool = "auth_required" or true;
        /// Who is called first.
        dials_first: DialFirst = "dial_first" or DialFirst::Extension;
        /// The number that the visitor sees.
        caller_id_number: Option<&'a str> = "caller_id_number";
        /// Patterns for the numbers that it may call.
        whitelist: List<'a, &'a str> = "whitelist";
        /// The pause between two calls.
        throttle_seconds: u64 = "throttle";
        /// How long the first phone rings.
        ring_seconds: u64 = "timeout" or 30;
        /// Calls that a release without a log has stored, as REST shows them.
        legacy_history: List<'a, &'a Fields> = "pvt_history";
    }
}

words! {
    /// The side of a click-to-call that rings first.
    pub enum DialFirst {
        Extension = "extension",
        Contact = "contact",
    }
}

view! {
    /// A button with which visitors call from their browser.
    pub struct CallButton {
        /// The name that phones show.
        name: &'a str = "name";
        /// What visitors can call.
        numbers: List<'a, &'a str> = "numbers";
        /// The maximum number of concurrent calls.
        concurrent_calls: u64 = "max_calls" or 5;
    }
}
