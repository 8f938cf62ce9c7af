//! Carriers, which connect accounts to the public telephone network.

use fipple_callflow::NUMBER_FORMATS;
use fipple_callflow::schema::{
    ANY_TEXT, Field, Form, ID, Kind, Preset, Target, Unit, advice, flag, formed, integer, list,
    map, object, text, text_of, word,
};
use fipple_model::{IdentityHeader, NUMBER_CLASSES, Transport};

use super::shared::{CLASS_LABELS, ENABLED, name};
use super::{RESOURCE, Type, kind};

static GATEWAY: Kind = Kind::Object(&[
    text_of("server", "Server", "The host name or IP address", 1, 253).required(),
    integer("port", "Port", "The port", 1, 65_535),
    word(
        "transport",
        "Transport",
        "Whether SIP uses UDP, as it does by default, TCP or TLS",
        &Transport::WORDS,
    )
    .assumes(Preset::Word("udp")),
    flag("srtp", "Require SRTP", "Whether calls in both directions must use SRTP"),
    text_of(
        "outbound_proxy",
        "Outbound proxy",
        "The proxy that gets all requests, as HOST or HOST:PORT",
        0,
        261,
    ),
    flag("enabled", "Enabled", "Whether calls may use it").assumes(Preset::Flag(true)),
    flag(
        "register",
        "Register with the username",
        "Whether the switch registers there, as it does by default if there are a username and a \
         password. Without a registration, the operator has to allow the server",
    ),
    text_of("realm", "Domain", "The domain in the From header, if it is not the server", 0, 253),
    text_of("username", "Username", "The username for registration", 0, 128),
    text_of(
        "auth_username",
        "Authentication name",
        "The name for authentication, if it is not the username",
        0,
        128,
    ),
    text_of("password", "Password", "The password for registration and calls (write-only)", 0, 128)
        .secret(),
    flag(
        "login_in_contact",
        "Put the username in the Contact header",
        "Whether the Contact header has the username",
    ),
    integer(
        "expire_seconds",
        "Registration expiry",
        "How long a registration lasts: 120 by default",
        30,
        86_400,
    )
    .unit(Unit::Seconds),
    text_of("prefix", "Tech prefix", "Added before the number", 0, 64),
    text_of("suffix", "Suffix", "Added after the number", 0, 64),
    integer(
        "progress_timeout",
        "Post-dial delay limit",
        "Seconds to wait for a first response",
        1,
        120,
    )
    .unit(Unit::Seconds),
    flag(
        "format_from_uri",
        "Caller ID in the From header",
        "Whether the From header has the caller's number, as it does by default without a \
         registration. Otherwise it has the username",
    ),
    text_of(
        "from_uri_realm",
        "From domain",
        "The domain in the From header, if it is not the realm",
        0,
        253,
    ),
    flag(
        "ping",
        "Monitor it with SIP OPTIONS",
        "Whether the switch sends OPTIONS requests to see if the server is up, as it does by \
         default",
    ),
    word(
        "invite_format",
        "Format of called numbers",
        "How the called number is written",
        &NUMBER_FORMATS,
    )
    .assumes(Preset::Word("e164")),
    word(
        "caller_id_format",
        "Format of the caller ID",
        "How the caller's number is written",
        &NUMBER_FORMATS,
    ),
    word("caller_id_type", "Caller ID", "Which of the caller's numbers is sent", CALLER_ID_TYPES)
        .labeled(&["Internal", "External", "Emergency"]),
    list("codecs", "Codecs", "The codecs that it is offered, such as PCMA, the best first", &ID),
    map(
        "custom_sip_headers",
        "Custom SIP headers",
        "Headers for outbound calls, such as X-Trunk",
        &HEADER,
    )
    .lenient_inside(),
]);
const CALLER_ID_TYPES: &[&str] = &["internal", "external", "emergency"];
const OF_GATEWAYS: &str = "The default for the gateways' setting of this name";
/// Kazoo also has them one level down, in `out`.
static HEADER: Kind = Kind::Either(&[ANY_TEXT, Kind::Map(&ANY_TEXT)]);
static CLASSIFIER: Kind = Kind::Object(&[
    flag("enabled", "Enabled", "Whether the trunk takes this class").assumes(Preset::Flag(true)),
    integer("weight_cost", "Priority", "Replaces the trunk's own for this class", 0, 100),
    text("prefix", "Prefix", "Added before the number"),
    text("suffix", "Suffix", "Added after the number"),
]);
const FORMATTER: Kind = Kind::Object(&[
    text("regex", "Number pattern", "The numbers that it applies to, and the part to keep")
        .advised(advice::number_pattern),
    text("prefix", "Prefix", "Added before the part that is kept"),
    text("suffix", "Suffix", "Added after it"),
    text("value", "Replacement", "Replaces the whole number"),
    word(
        "direction",
        "Direction",
        "Only outbound calls are rewritten",
        &["outbound", "both", "inbound"],
    )
    .advised(|text| advice::one_of(text, &["outbound", "both"]))
    .labeled(&["Outbound calls", "", ""]),
]);
static FORMATTERS: Kind = Kind::Either(&[Kind::List(&FORMATTER), FORMATTER]);
static STATUS: Kind = Kind::Integer { min: 300, max: 699 };
static RESOURCE_FIELDS: [Field; 37] = [
    name("The name of the carrier"),
    ENABLED,
    list("gateways", "Gateways", "The carrier's gateways", &GATEWAY).required(),
    list(
        "rules",
        "Number patterns",
        "Regular expressions for the numbers that it accepts",
        &ANY_TEXT,
    )
    .advised(advice::number_pattern),
    integer("weight_cost", "Priority", "Carriers with a lower value are tried first", 0, 100)
        .or(Preset::Integer(50)),
    flag(
        "emergency",
        "Emergency calls",
        "Whether it is an emergency route for this account and those below it",
    ),
    integer(
        "grace_period",
        "Post-dial delay limit",
        "Seconds to wait before trying the next carrier",
        1,
        20,
    )
    .unit(Unit::Seconds),
    list("flags", "Trunk flags", "Flags that a call must have to use this carrier", &ANY_TEXT),
    flag(
        "require_flags",
        "Only calls with flags",
        "Whether calls without flags cannot use this carrier",
    ),
    list("switches", "Switches", "The switches that use it, by name. All, if there are none", &ID),
    word(
        "registration",
        "Registration",
        "Whether one switch registers at a time, or all",
        &["single", "every"],
    )
    .labeled(&["One switch at a time", "Every switch"]),
    word(
        "gateway_strategy",
        "Order of gateways",
        "In which order its gateways are tried",
        &["sequential", "random"],
    )
    .labeled(&["Fixed order", "Random order"])
    .assumes(Preset::Word("sequential")),
    list(
        "cid_rules",
        "Caller ID patterns",
        "Regular expressions for the caller IDs that it accepts",
        &ANY_TEXT,
    )
    .advised(advice::number_pattern),
    map(
        "classifiers",
        "Settings by number class",
        "enabled, weight_cost, prefix and suffix for a class of numbers, such as international",
        &CLASSIFIER,
    )
    .suggests(&NUMBER_CLASSES)
    .labeled(CLASS_LABELS)
    .lenient_inside(),
    map(
        "formatters",
        "Number rewriting",
        "Rules that rewrite the called number and the caller ID",
        &FORMATTERS,
    )
    .suggests(&["request", "from"])
    .labeled(&["Called number", "Caller ID"])
    .lenient_inside(),
    formed("country", "Country", "Whose national format it uses, such as DE", 0, 2, Form::Country),
    object(
        "caller_id_options",
        "Caller ID",
        "The caller ID",
        &[word("type", "Type", "Which of the caller's numbers is sent", CALLER_ID_TYPES)
            .labeled(&["Internal", "External", "Emergency"])],
    ),
    text_of("caller_id_number", "Fixed caller ID", "The only caller ID that it accepts", 0, 35),
    text_of(
        "asserted_identity",
        "Asserted identity",
        "The number in P-Asserted-Identity, or `caller`",
        0,
        35,
    ),
    flag(
        "pass_caller_id",
        "Pass on a forwarded caller's number",
        "Whether the identity header has a forwarded caller's number if From cannot. On for new \
         trunks",
    ),
    word(
        "identity_header",
        "Header for the caller ID",
        "Where the caller's number goes: P-Asserted-Identity by default, P-Preferred-Identity, \
         Remote-Party-ID or none of them",
        &IdentityHeader::WORDS,
    )
    .labeled(&["P-Asserted-Identity", "P-Preferred-Identity", "Remote-Party-ID", "None"])
    .assumes(Preset::Word("asserted")),
    flag(
        "diversion",
        "Send a Diversion header",
        "Whether forwarded calls have a Diversion header, as they do by default",
    )
    .assumes(Preset::Flag(true)),
    text_of(
        "did_source",
        "DID source",
        "Where inbound calls have the DID: Request-URI, To, Diversion, or a P- or X- header. By \
         default, the Request-URI, P-Called-Party-ID and To are all tried",
        0,
        64,
    ),
    text_of(
        "default_destination",
        "Default destination",
        "The extension for inbound calls to any other number",
        0,
        36,
    )
    .points_at(Target::Extension),
    flag(
        "filter_headers",
        "Pass on only allowed SIP headers",
        "Whether to pass on only allowed SIP headers. On for new trunks",
    ),
    list(
        "allowed_headers",
        "Allowed headers",
        "Headers to pass on besides Identity, Diversion and privacy",
        &ID,
    ),
    integer(
        "calls",
        "Concurrent call limit",
        "How many calls it takes at a time from each switch; 0 for any",
        0,
        10_000,
    ),
    integer(
        "calls_per_second",
        "Calls per second (CPS)",
        "How many a switch may begin in a second; 0 for any",
        0,
        1_000,
    ),
    list(
        "next_codes",
        "SIP statuses that fail over",
        "SIP statuses after which the next carrier is tried",
        &STATUS,
    ),
    list(
        "final_codes",
        "SIP statuses that end the call",
        "SIP statuses after which no other carrier is tried",
        &STATUS,
    ),
    text_of("ratedeck_id", "Rate deck", "The ID of the rate deck with its costs", 0, 64)
        .points_at(Target::Document(super::RATEDECK)),
    integer(
        "margin_percent",
        "Minimum margin",
        "The minimum markup over its cost, in percent",
        0,
        1_000,
    )
    .unit(Unit::Percent),
    object(
        "smpp",
        "SMS",
        "Its SMSC, for text messages. An SMS-only carrier needs no gateways",
        &[
            text_of("server", "Server", "The host name or IP address", 1, 253).required(),
            integer("port", "Port", "The port: 2775, or 3550 with TLS", 1, 65_535),
            flag("tls", "Encrypt with TLS", "Whether the connection is encrypted"),
            text_of("system_id", "System ID", "The login", 1, 64).required(),
            text_of("password", "SMPP password", "The password (write-only)", 0, 64).secret(),
            text_of(
                "system_type",
                "System type",
                "What the carrier wants here, if anything",
                0,
                12,
            ),
            word(
                "default_alphabet",
                "Default alphabet",
                "What data_coding 0 means there",
                &["gsm", "latin1"],
            ),
            integer("parts_per_second", "Parts per second", "The most that it takes", 1, 10_000),
        ],
    ),
    flag(
        "allow_loss",
        "Allow calls at a loss",
        "Whether it also takes calls that cost more than their price",
    ),
    flag("ping", "Monitor it with SIP OPTIONS", OF_GATEWAYS).assumes(Preset::Flag(true)).lenient(),
    flag("format_from_uri", "Caller ID in the From header", OF_GATEWAYS).lenient(),
    text_of("from_uri_realm", "From domain", OF_GATEWAYS, 0, 253).lenient(),
];
pub(super) const RESOURCES: Type = kind(
    (RESOURCE, "resources"),
    ("a carrier", "carriers"),
    "A carrier that connects the account to the public telephone network",
    &RESOURCE_FIELDS,
    &["name", "enabled", "weight_cost", "emergency"],
);
