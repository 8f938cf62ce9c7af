//! Phone numbers, and the telephone systems that get their calls.

use fipple_callflow::schema::{
    Field, Kind, Preset, Target, Writer, advice, flag, list, object, text, text_of, word,
};

use super::{CONNECTIVITY, NUMBER, Naming, Type, kind};

static NUMBER_FIELDS: [Field; 6] = [
    word(
        "state",
        "State",
        "The state",
        &["reserved", "in_service", "port_in", "port_out", "available"],
    )
    .labeled(&["Reserved", "In service", "Porting in", "Porting out", "Available"])
    .or(Preset::Word("in_service")),
    text_of("carrier_name", "Carrier", "The carrier that delivers its calls", 1, 64).stored_only(),
    object(
        "cnam",
        "Caller name (CNAM)",
        "Caller name (CNAM)",
        &[
            text_of("display_name", "Name", "The name that called parties see", 1, 15),
            flag(
                "inbound_lookup",
                "Look up the caller's name",
                "Whether to look up the names of callers",
            ),
        ],
    )
    .stored_only(),
    object(
        "e911",
        "Emergency address",
        "The address for emergency services",
        &[
            text_of("caller_name", "Name", "The name of the person or office", 3, 128),
            text("street_address", "Street and number", "Street and house number").required(),
            text("extended_address", "Floor, suite or room", "Floor and room"),
            text("locality", "City", "The city").required(),
            text("region", "State or region", "The state or region").required(),
            text("postal_code", "Postal code", "The postal code").required(),
            list(
                "notification_contact_emails",
                "Emergency call alerts",
                "The email addresses that an emergency call from this number alerts",
                &super::emergency::EMAIL,
            )
            .lenient(),
        ],
    ),
    text_of("used_by", "Used by", "The kind of document that uses the number", 0, 64)
        .written_by(Writer::Node),
    flag(
        "provisional",
        "Provisional",
        "Whether it came with a person or phone, and can still be added",
    )
    .written_by(Writer::Node),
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

const PBX_CALLER_ID: &[Field] = &[
    text("cid_name", "Name", "The name to show"),
    text("cid_number", "Number", "The number to show"),
];
static TRUNK_SERVER: Kind = Kind::Object(&[
    text_of("server_name", "Name", "The name of the telephone system", 0, 128),
    text("name", "Name", "The same as `server_name`").alias().lenient(),
    object("DIDs", "Outside numbers", "The phone numbers whose calls it gets", &[])
        .advised(advice::number),
    object(
        "auth",
        "Authentication",
        "How it authenticates",
        &[
            text_of("auth_method", "Authentication", "Password or IP", 0, 16)
                .suggests(&["password", "ip"])
                .labeled(&["Password", "IP address"]),
            text_of("auth_user", "Username", "The SIP username, unique in the account", 0, 64),
            text_of("auth_password", "Password", "The SIP password (only admins read it)", 0, 64)
                .secret(),
            text_of("ip", "IP address", "Its address, for the method IP", 0, 45),
        ],
    ),
    object(
        "options",
        "Settings",
        "Settings for its calls",
        &[
            flag("enabled", "It may make and get calls", "Whether it can make and get calls")
                .assumes(Preset::Flag(true)),
            text_of(
                "inbound_format",
                "Format of called numbers",
                "The format of numbers: e164, 1npan, npan or username",
                0,
                16,
            )
            .suggests(&["e164", "1npan", "npan", "username"]),
            object("caller_id", "Caller ID", "For calls to the PSTN", PBX_CALLER_ID).lenient(),
            object(
                "emergency_caller_id",
                "Emergency caller ID",
                "For emergency calls",
                PBX_CALLER_ID,
            )
            .lenient(),
            object(
                "failover",
                "Failover",
                "For calls that it does not take",
                &[text("e164", "Number", "A number").points_at(Target::Number)],
            ),
        ],
    ),
]);
static CONNECTIVITY_FIELDS: [Field; 2] = [
    text_of("name", "Name", "The name", 0, 128),
    list("servers", "PBXs", "The telephone systems", &TRUNK_SERVER),
];
pub(super) const TRUNKS: Type = kind(
    (CONNECTIVITY, CONNECTIVITY),
    ("the trunks of telephone systems", "trunks of telephone systems"),
    "Telephone systems (PBXs) that make and get calls through the account",
    &CONNECTIVITY_FIELDS,
    &["name"],
);
