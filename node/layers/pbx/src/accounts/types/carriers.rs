//! Carriers, which connect accounts to the public telephone network.

use fipple_callflow::NUMBER_FORMATS;
use fipple_model::{IdentityHeader, Transport};

use super::shared::{ANY_TEXT, ENABLED, ID, name};
use super::{RESOURCE, Type, kind};
use crate::accounts::field::{
    Field, Form, Kind, Preset, flag, formed, integer, list, object, text_of, word,
};

static GATEWAY: Kind = Kind::Object(&[
    text_of("server", "The host name or IP address", 1, 253).required(),
    integer("port", "The port", 1, 65_535),
    word("transport", "Whether SIP uses UDP, as it does by default, TCP or TLS", &Transport::WORDS),
    flag("srtp", "Whether calls in both directions must use SRTP"),
    text_of("outbound_proxy", "The proxy that gets all requests, as HOST or HOST:PORT", 0, 261),
    flag("enabled", "Whether calls may use it"),
    flag(
        "register",
        "Whether the switch registers there, as it does by default if there are a username and a \
         password. Without a registration, the operator has to allow the server",
    ),
    text_of("realm", "The domain in the From header, if it is not the server", 0, 253),
    text_of("username", "The username for registration", 0, 128),
    text_of("auth_username", "The name for authentication, if it is not the username", 0, 128),
    text_of("password", "The password for registration and calls (write-only)", 0, 128),
    flag("login_in_contact", "Whether the Contact header has the username"),
    integer("expire_seconds", "How long a registration lasts: 120 by default", 30, 86_400),
    text_of("prefix", "Added before the number", 0, 64),
    text_of("suffix", "Added after the number", 0, 64),
    integer("progress_timeout", "Seconds to wait for a first response", 1, 120),
    flag(
        "format_from_uri",
        "Whether the From header has the caller's number, as it does by default without a \
         registration. Otherwise it has the username",
    ),
    text_of("from_uri_realm", "The domain in the From header, if it is not the realm", 0, 253),
    flag(
        "ping",
        "Whether the switch sends OPTIONS requests to see if the server is up, as it does by \
         default",
    ),
    word("invite_format", "How the called number is written", &NUMBER_FORMATS),
    word("caller_id_format", "How the caller's number is written", &NUMBER_FORMATS),
    word("caller_id_type", "Which of the caller's numbers is sent", CALLER_ID_TYPES),
    list("codecs", "The codecs that it is offered, such as PCMA, the best first", &ID),
    object("custom_sip_headers", "Headers for outbound calls, such as X-Trunk", &[]),
]);
const CALLER_ID_TYPES: &[&str] = &["internal", "external", "emergency"];
static STATUS: Kind = Kind::Integer { min: 300, max: 699 };
static RESOURCE_FIELDS: [Field; 33] = [
    name("The name of the carrier"),
    ENABLED,
    list("gateways", "The carrier's gateways", &GATEWAY).required(),
    list("rules", "Regular expressions for the numbers that it accepts", &ANY_TEXT),
    integer("weight_cost", "Carriers with a lower value are tried first", 0, 100)
        .or(Preset::Integer(50)),
    flag("emergency", "Whether it is an emergency route for this account and those below it"),
    integer("grace_period", "Seconds to wait before trying the next carrier", 1, 20),
    list("flags", "Flags that a call must have to use this carrier", &ANY_TEXT),
    flag("require_flags", "Whether calls without flags cannot use this carrier"),
    list("switches", "The switches that use it, by name. All, if there are none", &ID),
    word("registration", "Whether one switch registers at a time, or all", &["single", "every"]),
    word("gateway_strategy", "In which order its gateways are tried", &["sequential", "random"]),
    list("cid_rules", "Regular expressions for the caller IDs that it accepts", &ANY_TEXT),
    object(
        "classifiers",
        "enabled, weight_cost, prefix and suffix for a class of numbers, such as international",
        &[],
    ),
    object("formatters", "Rules that rewrite the called number and the caller ID", &[]),
    formed("country", "Whose national format it uses, such as DE", 0, 2, Form::Country),
    object(
        "caller_id_options",
        "The caller ID",
        &[word("type", "Which of the caller's numbers is sent", CALLER_ID_TYPES)],
    ),
    text_of("caller_id_number", "The only caller ID that it accepts", 0, 35),
    text_of("asserted_identity", "The number in P-Asserted-Identity, or `caller`", 0, 35),
    word(
        "identity_header",
        "Where the caller's number goes: P-Asserted-Identity by default, P-Preferred-Identity, \
         Remote-Party-ID or none of them",
        &IdentityHeader::WORDS,
    ),
    flag("diversion", "Whether forwarded calls have a Diversion header, as they do by default"),
    text_of(
        "did_source",
        "Where inbound calls have the DID: Request-URI, To, Diversion, or a P- or X- header. By \
         default, the Request-URI, P-Called-Party-ID and To are all tried",
        0,
        64,
    ),
    text_of("default_destination", "The extension for inbound calls to any other number", 0, 36),
    flag("filter_headers", "Whether to pass on only allowed SIP headers. On for new trunks"),
    list("allowed_headers", "Headers to pass on besides Identity, Diversion and privacy", &ID),
    integer("calls", "How many calls it takes at a time from each switch; 0 for any", 0, 10_000),
    integer("calls_per_second", "How many a switch may begin in a second; 0 for any", 0, 1_000),
    list("next_codes", "SIP statuses after which the next carrier is tried", &STATUS),
    list("final_codes", "SIP statuses after which no other carrier is tried", &STATUS),
    text_of("ratedeck_id", "The ID of the rate deck with its costs", 0, 64),
    integer("margin_percent", "The minimum markup over its cost, in percent", 0, 1_000),
    object(
        "smpp",
        "Its SMSC, for text messages. An SMS-only carrier needs no gateways",
        &[
            text_of("server", "The host name or IP address", 1, 253).required(),
            integer("port", "The port: 2775, or 3550 with TLS", 1, 65_535),
            flag("tls", "Whether the connection is encrypted"),
            text_of("system_id", "The login", 1, 64).required(),
            text_of("password", "The password (write-only)", 0, 64),
            text_of("system_type", "What the carrier wants here, if anything", 0, 12),
            word("default_alphabet", "What data_coding 0 means there", &["gsm", "latin1"]),
            integer("parts_per_second", "The most that it takes", 1, 10_000),
        ],
    ),
    flag("allow_loss", "Whether it also takes calls that cost more than their price"),
];
pub(super) const RESOURCES: Type = kind(
    (RESOURCE, "resources"),
    ("a carrier", "carriers"),
    "A carrier that connects the account to the public telephone network",
    &RESOURCE_FIELDS,
    &["name", "enabled", "weight_cost", "emergency"],
);
