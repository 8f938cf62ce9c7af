//! The account itself, and what limits, brands and watches it.

use super::emergency::{ALERTED, MAIN_ADDRESS, OTHER_SITES};
use super::people::PHONE_LINE;
use super::shared::{
    ACCESS_LISTS, ANY_TEXT, CALL_RECORDING, CALL_RESTRICTION, CALLER_ID, DO_NOT_DISTURB, ENABLED,
    ID, INTEGER_MAX, LANGUAGE, METAFLOWS, MUSIC_ON_HOLD, TIMEZONE, name,
};
use super::{ACCOUNT, API_KEY, AUDIT, Naming, Type, WHITELABEL, kind};
use crate::accounts::field::{
    Field, Form, Kind, Preset, flag, formed, integer, list, map, object, text, text_of, word,
};

static APP_PERMISSION: Kind = Kind::Object(&[
    word("allowed_users", "Who sees it in Monster UI", &["all", "admins", "specific"]),
    list("users", "The users who see it, if only some do", &APP_USER),
]);
static APP_USER: Kind = Kind::Object(&[text_of("id", "The ID of the user", 1, 64)]);
static PHONE_LINES: Kind = Kind::List(&PHONE_LINE);
const EMAIL_WORDS: &[Field] = &[text("subject", "The subject"), text("text", "The text")];
static ACCOUNT_FIELDS: [Field; 28] = [
    name("The name, unique in the cluster"),
    formed("realm", "The SIP realm of its phones, unique in the cluster", 4, 253, Form::Realm),
    ENABLED,
    TIMEZONE,
    LANGUAGE,
    formed(
        "country",
        "How people there dial, such as DE. Without it, the time zone tells",
        0,
        2048,
        Form::Country,
    ),
    text("org", "The full name of the organization"),
    CALLER_ID,
    MAIN_ADDRESS,
    OTHER_SITES,
    ALERTED,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD,
    DO_NOT_DISTURB,
    object("voicemail_email", "The subject and text of emails about new messages", EMAIL_WORDS),
    object("recovery_email", "The subject and text of emails for new passwords", EMAIL_WORDS),
    text("notice_email", "The address that gets the notices about the account"),
    integer(
        "max_connect_failures",
        "Missed callers in a row that log an agent out; 0 means never",
        0,
        1_000,
    ),
    CALL_RECORDING,
    METAFLOWS,
    ACCESS_LISTS,
    list("hidden_apps", "The apps of Monster UI that the accounts below do not see", &ID),
    map("apps", "Who sees which app in Monster UI, by the app's ID", &APP_PERMISSION),
    object(
        "provision",
        "Provisioning of the account's desk phones",
        &[
            text("url", "The HTTPS address where phones reach a node"),
            text("registrar", "Where phones register instead of the primary switch, as HOST:PORT"),
            text("backup_registrar", "The same for the backup switch"),
            formed("srv_domain", "The domain with SRV records for both", 1, 253, Form::Realm),
            integer(
                "phones_updated_ms",
                "When the phones that were set up by hand got the backup, in Unix milliseconds",
                0,
                INTEGER_MAX,
            ),
            map("lines", "More settings for each brand's phones, as `name = value`", &PHONE_LINES),
            text("secret", "The key for new phones (write-only)"),
        ],
    ),
    integer("recording_days", "How many days call recordings are kept", 0, 36_500),
    list("blacklists", "The IDs of the blacklists for calls from outside", &ID)
        .refers_to("blacklist"),
    flag(
        "wnm_allow_additions",
        "Whether its admins may add any phone number. Only the account above can change this",
    ),
    object(
        "preflow",
        "What runs before every call flow",
        &[text("always", "The ID of a call flow")],
    ),
];
pub(super) const ACCOUNTS: Type = kind(
    (ACCOUNT, "accounts"),
    ("an account", "accounts"),
    "A tenant, such as an office or a customer",
    &ACCOUNT_FIELDS,
    &["name", "realm", "enabled"],
);

const CALLS_MAX: i64 = 1_000_000;
/// What Kazoo writes for "no limit".
const UNLIMITED: i64 = -1;
static QUANTITY: Kind = Kind::Integer { min: 0, max: CALLS_MAX };
static PERCENT: Kind = Kind::Integer { min: 0, max: 100 };
static LIMITS_FIELDS: [Field; 18] = [
    integer(
        "resource_consuming_calls",
        "The maximum number of simultaneous calls through carriers on each switch. Emergency calls \
         do not count. Without it, or with -1, there is no limit. New accounts get 10",
        UNLIMITED,
        CALLS_MAX,
    ),
    map("quantities", "How many documents the account may have, such as devices", &QUANTITY),
    text_of("ratedeck_id", "The ID of the rate deck for its calls and those below it", 0, 64),
    flag("prepaid", "Whether its calls and text messages need credit"),
    map("credit_share", "The percentage of its credit that a zone gets beforehand", &PERCENT),
    text_of("sms_ratedeck_id", "The ID of the rate deck for its text messages", 0, 64),
    integer(
        "sms_per_day",
        "How many SMS it may send in 24 hours, or -1 for any number. Without it, 100 unless it is \
         prepaid",
        UNLIMITED,
        CALLS_MAX,
    ),
    object(
        "fraud",
        "What raises a fraud alarm. 0 switches a limit off",
        &[
            integer("calls", "The most outside calls at once: 50", 0, CALLS_MAX),
            integer("calls_abroad", "The most calls abroad at once: 8", 0, CALLS_MAX),
            integer(
                "calls_to_new_destinations",
                "The most calls in 15 minutes to countries that it has not called before: 4",
                0,
                CALLS_MAX,
            ),
            list("usual_destinations", "Prefixes that are never new, such as +44", &ID),
            flag("stop", "Whether an alarm also stops such calls"),
        ],
    ),
    flag(
        "own_caller_ids",
        "Whether it presents only its own and approved numbers on a parent's trunks",
    ),
    list("approved_caller_ids", "The other numbers that it may present, in E.164 format", &ID),
    object(
        "billing_address",
        "Where the customer is taxed",
        &[
            text_of("street_address", "Street and house number", 0, 128),
            text_of("locality", "The city", 0, 128),
            text_of("region", "The state or region", 0, 128),
            text_of("postal_code", "The postal code", 0, 16),
            formed("country", "Such as DE", 0, 2, Form::Country),
        ],
    ),
    word("customer_type", "The tax class of the customer", &["business", "residential"]),
    integer("calls", STORED, UNLIMITED, CALLS_MAX),
    integer("twoway_trunks", STORED, UNLIMITED, CALLS_MAX),
    integer("inbound_trunks", STORED, UNLIMITED, CALLS_MAX),
    integer("outbound_trunks", STORED, UNLIMITED, CALLS_MAX),
    integer("burst_trunks", STORED, UNLIMITED, CALLS_MAX),
    flag("allow_prepay", STORED),
];
/// Monster UI and Kazoo's clients write these fields together with the others.
const STORED: &str = "For programs that bill calls";
pub(super) const LIMITS: Type = Type {
    naming: Naming::Single("limits"),
    ..kind(
        ("limits", "limits"),
        ("the limits", "limits"),
        "How many calls, phones and other things the account may have",
        &LIMITS_FIELDS,
        &[],
    )
};

static WHITELABEL_FIELDS: [Field; 5] = [
    formed("domain", "The host name of Monster UI, unique in the cluster", 1, 253, Form::Realm)
        .required(),
    text_of("company_name", "The name that users see", 1, 128),
    flag("hide_powered", "Whether to hide who makes the software"),
    object(
        "nav",
        "Links",
        &[text("help", "The address of the help"), text("learn_more", "More about the company")],
    ),
    object("port", "Porting of numbers", &[text("support_email", "The address for questions")]),
];
pub(super) const BRANDING: Type = Type {
    naming: Naming::Single(WHITELABEL),
    ..kind(
        (WHITELABEL, "whitelabel"),
        ("the branding", "the branding"),
        "The name and logo that users of the account see in Monster UI",
        &WHITELABEL_FIELDS,
        &[],
    )
};

static API_KEY_FIELDS: [Field; 2] = [name("What the key is for"), ENABLED];
pub(super) const API_KEYS: Type = kind(
    (API_KEY, "api_keys"),
    ("an API key", "API keys"),
    "An API key that lets a program log in as an admin of the account",
    &API_KEY_FIELDS,
    &["name", "enabled"],
);

static ALERT_FIELDS: [Field; 4] = [
    text_of("title", "The title", 1, 128).required(),
    text("message", "The text").required(),
    text_of("category", "Such as system", 1, 64).or(Preset::Word("system")),
    flag("clearable", "Whether users can delete it").or(Preset::Flag(true)),
];
pub(super) const ALERTS: Type = kind(
    ("alert", "alerts"),
    ("an alert", "alerts"),
    "News that Monster UI shows to the users of the account",
    &ALERT_FIELDS,
    &["title", "message", "category", "clearable"],
);

static AUDIT_FIELDS: [Field; 6] = [
    word("action", "What was done", &["create", "replace", "patch", "delete", "import"]),
    text("type", "The kind of document"),
    text("document", "The ID of the document"),
    list("fields", "The names of the changed fields", &ANY_TEXT),
    object(
        "by",
        "Who did it",
        &[
            text("account_id", "The ID of the account"),
            text("id", "The ID of the user or API key"),
            text("name", "The name of the user or API key"),
        ],
    ),
    text("request_id", "The ID of the request"),
];
pub(super) const AUDIT_LOG: Type = Type {
    naming: Naming::ReadOnly,
    ..kind(
        (AUDIT, "audit"),
        ("an entry of the audit log", "the audit log, the latest entry first"),
        "A change that someone made",
        &AUDIT_FIELDS,
        &["action", "type", "document", "fields", "by", "request_id", "from", "node"],
    )
};
