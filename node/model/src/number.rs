//! DIDs and street addresses.

use crate::{List, view};

view! {
    /// A DID.
    pub struct PhoneNumber {
        /// Such as `port_in`.
        state: &'a str = "state" or "in_service";
        /// The type of document that uses it.
        used_by: Option<&'a str> = "used_by";
        /// Whether it came with a person or phone, and can still be added.
        is_provisional: bool = "provisional";
        /// The address that is registered for it.
        emergency_address: Option<Address<'a>> = "e911";
        /// Whom an emergency call from it alerts.
        alerted_emails: List<'a, &'a str> = "e911.notification_contact_emails";
    }
}

view! {
    /// A street address.
    pub struct Address {
        /// One of the account's sites, instead of an address.
        site: Option<&'a str> = "site";
        /// Street and number.
        street: &'a str = "street_address";
        /// Floor, suite or room.
        extended: &'a str = "extended_address";
        /// The city.
        locality: &'a str = "locality";
        /// The state or region.
        region: &'a str = "region";
        /// The postal code.
        postal_code: &'a str = "postal_code";
        /// The DID that the carrier has registered for it.
        callback_number: Option<&'a str> = "callback_number";
    }
}
