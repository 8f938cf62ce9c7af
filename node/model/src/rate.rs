//! Rate decks, and the single rates that override them.

use crate::{List, view};

view! {
    /// Kazoo's `rate`, with Kazoo's defaults.
    pub struct RateOverride {
        /// The first digits of the numbers, without `+`.
        prefix: Option<String> = "prefix";
        /// Its name.
        name: Option<&'a str> = "rate_name";
        /// Such as the destination.
        description: &'a str = "description";
        /// The calls that it is for; all if there are none.
        directions: List<'a, &'a str> = "direction";
        /// Of two rates with the same prefix, the lower weight applies.
        weight: Option<u64> = "weight";
        /// The price per minute.
        per_minute: f64 = "rate_cost";
        /// The price per call.
        connection_fee: f64 = "rate_surcharge";
        /// The minimum billed duration.
        minimum_seconds: u16 = "rate_minimum" or 60;
        /// The billing increment.
        increment_seconds: u16 = "rate_increment" or 60;
        /// Calls up to this length are free.
        free_seconds: u16 = "rate_nocharge_time";
    }

    /// A rate deck. Its rates are in documents of their own.
    pub struct RateDeck {
        /// JSON that names those parts; empty before the first import.
        manifest: &'a str = "pvt_list";
    }

    /// One part of a deck's rates.
    pub struct RateDeckPart {
        /// Its bytes.
        base64: &'a str = "data";
    }
}

impl RateOverride<'_> {
    /// Whether it prices outbound calls.
    pub fn is_outbound(self) -> bool {
        self.directions().is_blank() || self.directions().any(|one| one == "outbound")
    }
}
