//! Dispatchable addresses, and whom an emergency call alerts.

use fipple_callflow::schema::{Field, Form, ID, Kind, list, map, object, text_of};

use super::USER;
use crate::location::{LOCATION, SITES};

const OF_DEVICE: &[Field] = &[
    text_of("site", "Site", "One of the account's emergency_sites, instead of an address", 0, 128),
    text_of("street_address", "Street and number", "Street and number", 0, 128),
    text_of("extended_address", "Floor, suite or room", "Floor, suite or room", 0, 128),
    text_of("locality", "City", "The city", 0, 128),
    text_of("region", "State or region", "The state or region", 0, 128),
    text_of("postal_code", "Postal code", "The postal code", 0, 16),
    text_of(
        "callback_number",
        "Callback number",
        "The DID that the carrier has registered for the address",
        0,
        35,
    ),
];
const ADDRESS: &[Field] = OF_DEVICE.split_at(1).1;
static SITE: Kind = Kind::Object(ADDRESS);
pub(super) static EMAIL: Kind = Kind::Text { min: 3, max: 254, form: Form::Email };
const RECIPIENTS: &[Field] = &[
    list(
        "users",
        "People to alert",
        "The IDs of users who get an email and see the alert in the console",
        &ID,
    )
    .refers_to(USER),
    list("emails", "Other email addresses", "Other email addresses", &EMAIL),
];

pub(super) const DEVICE_LOCATION: Field = object(
    LOCATION,
    "Emergency address",
    "Where the phone is. The default is the account's main address",
    OF_DEVICE,
);
pub(super) const MAIN_ADDRESS: Field = object(
    LOCATION,
    "Main address",
    "The main address for emergency calls. Sub-accounts need their own",
    ADDRESS,
);
pub(super) const OTHER_SITES: Field =
    map(SITES, "Sites", "The addresses of other sites, by name", &SITE);
pub(super) const ALERTED: Field = object(
    "emergency_alerts",
    "Emergency call alerts",
    "Whom each emergency call alerts",
    RECIPIENTS,
);
