//! Phone numbers, and the telephone systems that get their calls.

use super::{CONNECTIVITY, NUMBER, Naming, Type, kind};
use crate::accounts::field::{Field, Kind, Preset, flag, list, object, text, text_of, word};

static NUMBER_FIELDS: [Field; 6] = [
    word("state", "The state", &["reserved", "in_service", "port_in", "port_out", "available"])
        .or(Preset::Word("in_service")),
    text_of("carrier_name", "The carrier that delivers its calls", 1, 64),
    object(
        "cnam",
        "Caller name (CNAM)",
        &[
            text_of("display_name", "The name that called parties see", 1, 15),
            flag("inbound_lookup", "Whether to look up the names of callers"),
        ],
    ),
    object(
        "e911",
        "The address for emergency services",
        &[
            text_of("caller_name", "The name of the person or office", 3, 128),
            text("street_address", "Street and house number").required(),
            text("extended_address", "Floor and room"),
            text("locality", "The city").required(),
            text("region", "The state or region").required(),
            text("postal_code", "The postal code").required(),
        ],
    ),
    text_of("used_by", "The kind of document that uses the number", 0, 64),
    flag("provisional", "Whether it came with a person or phone, and can still be added"),
];
pub(super) const PHONE_NUMBERS: Type = Type {
    naming: Naming::Number,
    ..kind(
        (NUMBER, "phone_numbers"),
        ("a phone number", "phone numbers"),
        "A number on the public telephone network",
        &NUMBER_FIELDS,
        &["state", "used_by", "carrier_name", "pvt_created", "pvt_modified"],
    )
};

static TRUNK_SERVER: Kind = Kind::Object(&[
    text_of("server_name", "The name of the telephone system", 0, 128),
    object("DIDs", "The phone numbers whose calls it gets", &[]),
    object(
        "auth",
        "How it authenticates",
        &[
            text_of("auth_method", "Password or IP", 0, 16),
            text_of("auth_user", "The SIP username, unique in the account", 0, 64),
            text_of("auth_password", "The SIP password (only admins read it)", 0, 64),
            text_of("ip", "Its address, for the method IP", 0, 45),
        ],
    ),
    object(
        "options",
        "Settings for its calls",
        &[
            flag("enabled", "Whether it can make and get calls"),
            text_of(
                "inbound_format",
                "The format of numbers: e164, 1npan, npan or username",
                0,
                16,
            ),
            object("failover", "For calls that it does not take", &[text("e164", "A number")]),
        ],
    ),
]);
static CONNECTIVITY_FIELDS: [Field; 2] =
    [text_of("name", "The name", 0, 128), list("servers", "The telephone systems", &TRUNK_SERVER)];
pub(super) const TRUNKS: Type = kind(
    (CONNECTIVITY, CONNECTIVITY),
    ("the trunks of telephone systems", "trunks of telephone systems"),
    "Telephone systems (PBXs) that make and get calls through the account",
    &CONNECTIVITY_FIELDS,
    &["name"],
);
