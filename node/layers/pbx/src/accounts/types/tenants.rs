//! The account itself, and what limits, brands and watches it.

use fipple_callflow::schema::{
    ANY_TEXT, Field, Form, ID, Kind, Preset, Target, Unit, Writer, flag, formed, integer, list,
    map, object, text, text_of, word,
};

use super::call_rules::{CALL_FAILOVER, CALL_FORWARD};
use super::emergency::{ALERTED, MAIN_ADDRESS, OTHER_SITES};
use super::people::{BRANDS, CALLER_ID_OPTIONS, OPERATOR_NUMBER, PHONE_LINE};
use super::shared::{
    ACCESS_LISTS, CALL_RECORDING, CALL_RESTRICTION, CALLER_ID, DO_NOT_DISTURB, ENABLED,
    INTEGER_MAX, LANGUAGE, METAFLOWS, MUSIC_ON_HOLD, TIMEZONE, name,
};
use super::{ACCOUNT, API_KEY, AUDIT, Naming, Type, WHITELABEL, kind};

/// Who sees an app of Monster UI.
pub static APP_PERMISSION_FIELDS: [Field; 2] = [
    word(
        "allowed_users",
        "Visible to",
        "Who sees it in Monster UI",
        &["all", "admins", "specific"],
    )
    .labeled(&["All", "Admins", "Chosen people"]),
    list("users", "People", "The users who see it, if only some do", &APP_USER),
];
static APP_PERMISSION: Kind = Kind::Object(&APP_PERMISSION_FIELDS);
static APP_USER: Kind =
    Kind::Object(&[text_of("id", "Person", "The ID of the user", 1, 64)
        .points_at(Target::Document(super::USER))]);
static PHONE_LINES: Kind = Kind::List(&PHONE_LINE);
const EMAIL_WORDS: &[Field] =
    &[text("subject", "Subject", "The subject"), text("text", "Text", "The text")];
static ACCOUNT_FIELDS: [Field; 32] = [
    name("The name, unique in the cluster"),
    formed(
        "realm",
        "Domain",
        "The SIP realm of its phones, unique in the cluster",
        4,
        253,
        Form::Realm,
    ),
    ENABLED,
    TIMEZONE,
    LANGUAGE,
    formed(
        "country",
        "Country",
        "How people there dial, such as DE. Without it, the time zone tells",
        0,
        2048,
        Form::Country,
    ),
    text("org", "Organization", "The full name of the organization").stored_only(),
    CALLER_ID,
    MAIN_ADDRESS,
    OTHER_SITES,
    ALERTED,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD,
    DO_NOT_DISTURB,
    OPERATOR_NUMBER,
    object(
        "voicemail_email",
        "Voicemail email",
        "The subject and text of emails about new messages",
        EMAIL_WORDS,
    ),
    object(
        "recovery_email",
        "Password reset email",
        "The subject and text of emails for new passwords",
        EMAIL_WORDS,
    ),
    text(
        "notice_email",
        "Email for notices",
        "The address that gets the notices about the account",
    ),
    integer(
        "max_connect_failures",
        "Missed calls before agent logout",
        "Missed callers in a row that log an agent out; 0 means never",
        0,
        1_000,
    ),
    CALL_RECORDING,
    METAFLOWS,
    ACCESS_LISTS,
    list(
        "hidden_apps",
        "Hidden Monster UI apps",
        "The apps of Monster UI that the accounts below do not see",
        &ID,
    ),
    map(
        "apps",
        "Monster UI apps",
        "Who sees which app in Monster UI, by the app's ID",
        &APP_PERMISSION,
    ),
    object(
        "provision",
        "Desk phone provisioning",
        "Provisioning of the account's desk phones",
        &[
            text(
                "url",
                "HTTPS address of the nodes",
                "The HTTPS address where phones reach a node",
            ),
            text(
                "registrar",
                "Primary server",
                "Where phones register instead of the primary switch, as HOST:PORT",
            ),
            text("backup_registrar", "Backup server", "The same for the backup switch"),
            formed(
                "srv_domain",
                "SRV domain",
                "The domain with SRV records for both",
                1,
                253,
                Form::Realm,
            ),
            integer(
                "phones_updated_ms",
                "Phones updated at",
                "When the phones that were set up by hand got the backup, in Unix milliseconds",
                0,
                INTEGER_MAX,
            )
            .unit(Unit::UnixMilliseconds),
            map(
                "lines",
                "Settings by brand",
                "More settings for each brand's phones, as `name = value`",
                &PHONE_LINES,
            )
            .suggests(BRANDS),
            flag(
                "replace_directory",
                "Replace the directory of Snom phones",
                "By default they keep deleted contacts. Replacing also deletes users' own entries",
            ),
            text("secret", "Provisioning key", "The key for new phones (write-only)")
                .written_by(Writer::Node)
                .secret(),
        ],
    ),
    integer(
        "recording_days",
        "Keep call recordings for",
        "How many days call recordings are kept",
        0,
        36_500,
    )
    .unit(Unit::Days),
    list("blacklists", "Blocked callers", "The IDs of the blacklists for calls from outside", &ID)
        .refers_to("blacklist"),
    flag(
        "wnm_allow_additions",
        "May add any DID",
        "Whether its admins may add any phone number. Only the account above can change this",
    )
    .written_by(Writer::Parent),
    object(
        "preflow",
        "Preflow",
        "What runs before every call flow",
        &[text("always", "Callflow", "The ID of a call flow")
            .points_at(Target::Document(super::CALLFLOW))],
    )
    .stored_only(),
    CALLER_ID_OPTIONS.written_by(Writer::Admin).lenient(),
    CALL_FORWARD.written_by(Writer::Admin).lenient(),
    CALL_FAILOVER.written_by(Writer::Admin),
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
static LIMITS_FIELDS: [Field; 20] = [
    integer(
        "resource_consuming_calls",
        "Concurrent call limit",
        "The maximum number of simultaneous calls through carriers on each switch. Emergency calls \
         do not count. Without it, or with -1, there is no limit. New accounts get 10",
        UNLIMITED,
        CALLS_MAX,
    ),
    integer(
        "speech_characters_per_hour",
        "Speech characters per hour",
        "How much text the account and its sub-accounts may have each node send to the operator's \
         speech service",
        0,
        100_000_000,
    ),
    integer(
        "transcription_minutes_per_hour",
        "Transcription minutes per hour",
        "How much voicemail the account and its sub-accounts may have each node send to the \
         operator's transcription service",
        0,
        1_000_000,
    ),
    map(
        "quantities",
        "Quotas",
        "How many documents the account may have, such as devices",
        &QUANTITY,
    ),
    text_of(
        "ratedeck_id",
        "Rate deck",
        "The ID of the rate deck for its calls and those below it",
        0,
        64,
    )
    .points_at(Target::Inherited(super::RATEDECK)),
    flag("prepaid", "Prepaid", "Whether its calls and text messages need credit"),
    map(
        "credit_share",
        "Share of credit by zone",
        "The percentage of its credit that a zone gets beforehand",
        &PERCENT,
    )
    .unit(Unit::Percent),
    text_of(
        "sms_ratedeck_id",
        "SMS rate deck",
        "The ID of the rate deck for its text messages",
        0,
        64,
    )
    .points_at(Target::Inherited(super::RATEDECK)),
    integer(
        "sms_per_day",
        "SMS per day",
        "How many SMS it may send in 24 hours, or -1 for any number. Without it, 100 unless it is \
         prepaid",
        UNLIMITED,
        CALLS_MAX,
    ),
    object(
        "fraud",
        "Fraud",
        "What raises a fraud alarm. 0 switches a limit off",
        &[
            integer(
                "calls",
                "Concurrent outside calls",
                "The most outside calls at once: 50",
                0,
                CALLS_MAX,
            )
            .assumes(Preset::Integer(50)),
            integer(
                "calls_abroad",
                "Concurrent international calls",
                "The most calls abroad at once: 8",
                0,
                CALLS_MAX,
            )
            .assumes(Preset::Integer(8)),
            integer(
                "calls_to_new_destinations",
                "Calls to new countries in 15 minutes",
                "The most calls in 15 minutes to countries that it has not called before: 4",
                0,
                CALLS_MAX,
            )
            .assumes(Preset::Integer(4)),
            list(
                "usual_destinations",
                "Trusted countries",
                "Prefixes that are never new, such as +44",
                &ID,
            ),
            flag(
                "stop",
                "Stop such calls when there is an alarm",
                "Whether an alarm also stops such calls",
            ),
        ],
    ),
    flag(
        "own_caller_ids",
        "Only own and approved caller IDs",
        "Whether it presents only its own and approved numbers on a parent's trunks",
    ),
    list(
        "approved_caller_ids",
        "Approved caller IDs",
        "The other numbers that it may present, in E.164 format",
        &ID,
    ),
    object(
        "billing_address",
        "Billing address",
        "Where the customer is taxed",
        &[
            text_of("street_address", "Street and number", "Street and house number", 0, 128),
            text_of("locality", "City", "The city", 0, 128),
            text_of("region", "State or region", "The state or region", 0, 128),
            text_of("postal_code", "Postal code", "The postal code", 0, 16),
            formed("country", "Country", "Such as DE", 0, 2, Form::Country),
        ],
    ),
    word(
        "customer_type",
        "Customer type",
        "The tax class of the customer",
        &["business", "residential"],
    )
    .labeled(&["Business", "Residential"]),
    integer("calls", "Calls", STORED, UNLIMITED, CALLS_MAX).stored_only(),
    integer("twoway_trunks", "Two-way trunks", STORED, UNLIMITED, CALLS_MAX).stored_only(),
    integer("inbound_trunks", "Inbound trunks", STORED, UNLIMITED, CALLS_MAX).stored_only(),
    integer("outbound_trunks", "Outbound trunks", STORED, UNLIMITED, CALLS_MAX).stored_only(),
    integer("burst_trunks", "Burst trunks", STORED, UNLIMITED, CALLS_MAX).stored_only(),
    flag("allow_prepay", "Allow prepay", STORED).stored_only(),
];
/// Monster UI and Kazoo's clients write these fields together with the others.
const STORED: &str = "For programs that bill calls";
pub(super) const LIMITS: Type = Type {
    naming: Naming::Single("limits"),
    writer: Writer::Parent,
    ..kind(
        ("limits", "limits"),
        ("the limits", "limits"),
        "How many calls, phones and other things the account may have",
        &LIMITS_FIELDS,
        &[],
    )
};

static WHITELABEL_FIELDS: [Field; 5] = [
    formed(
        "domain",
        "Domain",
        "The host name of Monster UI, unique in the cluster",
        1,
        253,
        Form::Realm,
    )
    .required(),
    text_of("company_name", "Company", "The name that users see", 1, 128),
    flag("hide_powered", "Hide the vendor", "Whether to hide who makes the software"),
    object(
        "nav",
        "Links",
        "Links",
        &[
            text("help", "Help", "The address of the help"),
            text("learn_more", "Learn more", "More about the company"),
        ],
    ),
    object(
        "port",
        "Number porting",
        "Porting of numbers",
        &[text("support_email", "Support email", "The address for questions")],
    ),
];
pub(super) const BRANDING: Type = Type {
    naming: Naming::Single(WHITELABEL),
    // The domain must not be another company's.
    writer: Writer::Parent,
    ..kind(
        (WHITELABEL, "whitelabel"),
        ("the branding", "the branding"),
        "The name and logo that users of the account see in Monster UI",
        &WHITELABEL_FIELDS,
        &[],
    )
};

static SCOPE: Kind = Kind::Word(&fipple_model::Scope::NAMES);
static API_KEY_FIELDS: [Field; 4] = [
    name("What the key is for"),
    ENABLED,
    list(
        "scopes",
        "Scopes",
        "Limits the key: `events` follows calls, `calls` also controls them, and `read` reads \
         the configuration",
        &SCOPE,
    ),
    flag("twilio_length", "Twilio's length", "Whether a new key has 32 characters instead of 64"),
];
pub(super) const API_KEYS: Type = kind(
    (API_KEY, "api_keys"),
    ("an API key", "API keys"),
    "An API key that lets a program log in as an admin of the account",
    &API_KEY_FIELDS,
    &["name", "enabled", "scopes"],
);

static ALERT_FIELDS: [Field; 4] = [
    text_of("title", "Title", "The title", 1, 128).required(),
    text("message", "Text", "The text").required(),
    text_of("category", "Category", "Such as system", 1, 64).or(Preset::Word("system")),
    flag("clearable", "Can be dismissed", "Whether users can delete it").or(Preset::Flag(true)),
];
pub(super) const ALERTS: Type = kind(
    ("alert", "alerts"),
    ("an alert", "alerts"),
    "News that Monster UI shows to the users of the account",
    &ALERT_FIELDS,
    &["title", "message", "category", "clearable"],
);

static AUDIT_FIELDS: [Field; 7] = [
    word(
        "action",
        "Action",
        "What was done",
        &["create", "replace", "patch", "delete", "import", "eavesdrop"],
    ),
    map("eavesdrop", "Monitored call", "The mode, call, supervisor and agent", &ANY_TEXT),
    text("type", "Type", "The kind of document"),
    text("document", "Document", "The ID of the document"),
    list("fields", "Fields", "The names of the changed fields", &ANY_TEXT),
    object(
        "by",
        "Changed by",
        "Who did it",
        &[
            text("account_id", "Account", "The ID of the account"),
            text("id", "ID", "The ID of the user or API key"),
            text("name", "Name", "The name of the user or API key"),
        ],
    ),
    text("request_id", "Request ID", "The ID of the request"),
];
pub(super) const AUDIT_LOG: Type = Type {
    naming: Naming::ReadOnly,
    writer: Writer::Node,
    ..kind(
        (AUDIT, "audit"),
        ("an entry of the audit log", "the audit log, the latest entry first"),
        "A change that someone made",
        &AUDIT_FIELDS,
        &[
            "action",
            "type",
            "document",
            "fields",
            "by",
            "request_id",
            "from",
            "node",
            "eavesdrop",
            "at_ms",
        ],
    )
};
