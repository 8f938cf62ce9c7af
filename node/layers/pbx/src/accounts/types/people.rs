//! Users, their phones and their mailboxes.

use fipple_callflow::schema::{
    ANY_TEXT, Field, Form, ID, Kind, Preset, Target, Unit, Writer, either, flag, formed, integer,
    list, map, object, text, text_of, word,
};
use fipple_model::KeyKind;

use super::call_rules::{CALL_FAILOVER, CALL_FORWARD};
use super::emergency::DEVICE_LOCATION;
use super::shared::{
    ACCESS_LISTS, CALL_RECORDING, CALL_RESTRICTION, CALLER_ID, DO_NOT_DISTURB, ENABLED,
    INTEGER_MAX, LANGUAGE, METAFLOWS, MUSIC_ON_HOLD, OWNER, TIMEZONE, name,
};
use super::{CONTACT, MEDIA, Type, USER, kind};

static USER_FIELDS: [Field; 26] = [
    text_of("first_name", "First name", "The first name", 1, 128).self_service().required(),
    text_of("last_name", "Last name", "The last name; empty if there is none", 0, 128)
        .self_service()
        .required(),
    formed(
        "username",
        "Login name",
        "The name to log in with, unique in the account",
        1,
        256,
        Form::Username,
    ),
    text_of("password", "Login password", "The password to log in with (write-only)", 1, 256)
        .secret()
        .self_service(),
    formed("email", "Email", "The email address", 3, 254, Form::Email).self_service(),
    word(
        "priv_level",
        "Role",
        "admin: may do everything in the account and the accounts below it. user: may read and \
         change what belongs to the user",
        &["user", "admin"],
    )
    .labeled(&["Employee", "Admin"])
    .or(Preset::Word("user")),
    ENABLED,
    TIMEZONE.self_service(),
    LANGUAGE.self_service(),
    text("presence_id", "Presence ID", "The presence ID that lamps on other phones watch"),
    text("zone", "Zone", "The zone whose switches the user's phones are given"),
    flag("vm_to_email_enabled", "Voicemail to email", "Whether to send voicemail by email")
        .assumes(Preset::Flag(true))
        .self_service(),
    CALL_RECORDING,
    METAFLOWS,
    CALLER_ID,
    CALLER_ID_OPTIONS,
    CALL_FORWARD,
    CALL_FAILOVER,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD.self_service(),
    DO_NOT_DISTURB.self_service(),
    map(
        "directories",
        "Dial-by-name directories",
        "The directories that list the user, each with the call flow that reaches the user",
        &ID,
    )
    .points_at(Target::Document(super::CALLFLOW))
    .keys_refer_to("directory"),
    object(
        "hotdesk",
        "Hot desking",
        "Hot desking: how the user logs in at another phone",
        &[
            flag("enabled", "Enabled", "Whether the user can do so").assumes(Preset::Flag(true)),
            text("id", "Hot desk ID", "The ID that the user enters to log in"),
            text("pin", "PIN", "The PIN (only admins read it)").secret().self_service(),
            flag(
                "require_pin",
                "Ask for the PIN",
                "Whether the phone asks for the PIN, as it does by default",
            )
            .assumes(Preset::Flag(true)),
            flag(
                "keep_logged_in_elsewhere",
                "Stay logged in at other phones",
                "Whether to stay logged in at other phones",
            )
            .self_service(),
        ],
    ),
    list("queues", "Queues", "The queues in which the user is an agent", &ID).refers_to("queue"),
    list(
        "supervised_queues",
        "Supervised queues",
        "The queues that a supervisor sees and can listen to. If unset, they see all and listen \
         to none",
        &ID,
    )
    .refers_to("queue"),
    flag(
        "send_email_on_creation",
        "Send an invitation",
        "Whether a new user gets an email with a link to choose a password",
    )
    .self_service()
    .lenient(),
];
pub(super) const USERS: Type = kind(
    (USER, "users"),
    ("a user", "users"),
    "A person who has phones and can log in",
    &USER_FIELDS,
    &[
        "username",
        "email",
        "first_name",
        "last_name",
        "priv_level",
        "enabled",
        "presence_id",
        "timezone",
        "flags",
    ],
);

pub(super) const CALLER_ID_OPTIONS: Field = object(
    "caller_id_options",
    "Caller ID privacy",
    "Caller ID privacy",
    &[text(
        "outbound_privacy",
        "Withhold",
        "What outbound calls withhold: full, name, number or none",
    )
    .suggests(&["full", "name", "number", "none"])
    .labeled(&["Name and number", "Name", "Number", "None"])],
)
.self_service();
pub(super) static PHONE_LINE: Kind = Kind::Text { min: 0, max: 1_024, form: Form::Free };
pub(super) const BRANDS: &[&str] = &["grandstream", "polycom", "snom", "yealink"];
const DIGITS: Kind = Kind::Integer { min: 0, max: INTEGER_MAX };
const KEY_TARGET: &str = "The extension, number or parking slot that the key dials or watches";
const LABELED_TARGET: Kind = Kind::Object(&[
    either("value", "Number", KEY_TARGET, &[ANY_TEXT, DIGITS]),
    text("label", "Label", "What the display shows beside the key"),
]);
static COMBO_KEY: Kind = Kind::Object(&[
    word("type", "Type", "What the key does", &KeyKind::WORDS).labeled(&[
        "BLF",
        "Call parking",
        "Speed dial",
        "None",
    ]),
    either("value", "Number", KEY_TARGET, &[ANY_TEXT, DIGITS, LABELED_TARGET])
        .points_at(Target::PhoneKey),
]);
static DEVICE_FIELDS: [Field; 25] = [
    name("The name").self_service(),
    object(
        "sip",
        "SIP",
        "SIP settings",
        &[
            formed(
                "username",
                "Username",
                "The SIP username, unique in the account",
                2,
                64,
                Form::SipUsername,
            ),
            text_of("password", "Password", "The SIP password (only admins read it)", 5, 64)
                .secret(),
            word("method", "Authentication", "How the device authenticates", &["password", "ip"])
                .labeled(&["Password", "IP address"])
                .assumes(Preset::Word("password")),
            text_of("ip", "IP address", "The device's address, for the method ip", 0, 45),
            word(
                "invite_format",
                "Format of called numbers",
                "The format of the number in INVITE requests",
                &["contact", "username", "e164", "npan", "1npan", "route"],
            )
            .assumes(Preset::Word("contact")),
            text("route", "SIP URI", "The SIP URI to call, for the format route").stored_only(),
            integer(
                "expire_seconds",
                "Registration expiry",
                "How many seconds a registration is valid",
                30,
                86_400,
            )
            .unit(Unit::Seconds),
            map(
                "custom_sip_headers",
                "Custom SIP headers",
                "SIP headers to send to the device",
                &ANY_TEXT,
            )
            .stored_only(),
        ],
    ),
    word(
        "device_type",
        "Type",
        "The type of device",
        &[
            "sip_device",
            "softphone",
            "cellphone",
            "landline",
            "smartphone",
            "mobile",
            "fax",
            "ata",
            "sip_uri",
            "application",
        ],
    )
    .assumes(Preset::Word("sip_device")),
    OWNER,
    ENABLED,
    text("zone", "Zone", "The zone whose switches the phone is given. Without it, its owner's"),
    formed("mac_address", "MAC address", "The MAC address", 0, 17, Form::Mac),
    object(
        "media",
        "Media",
        "Codecs and encryption",
        &[
            flag(
                "own_hold_music",
                "It is a PBX with its own hold music",
                "Whether it plays its own hold music, as a PBX does",
            ),
            flag(
                "prefer_opus",
                "Prefer Opus, for a poor connection",
                "Whether to use Opus even if the switch has to transcode",
            ),
            object(
                "audio",
                "Audio",
                "Audio",
                &[list("codecs", "Codecs", "The codecs, in order of preference", &ANY_TEXT)],
            )
            .stored_only()
            .self_service(),
            object(
                "video",
                "Video",
                "Video",
                &[list("codecs", "Codecs", "The codecs, in order of preference", &ANY_TEXT)],
            )
            .stored_only()
            .self_service(),
            object(
                "encryption",
                "Encryption",
                "Media encryption",
                &[
                    flag(
                        "enforce_security",
                        "Refuse calls without encryption (SRTP)",
                        "Whether to refuse calls without encryption",
                    ),
                    list("methods", "Methods", "The encryption methods", &ANY_TEXT)
                        .stored_only()
                        .self_service(),
                ],
            ),
            flag("fax_option", "T.38", "Whether it supports T.38 fax").stored_only().self_service(),
        ],
    ),
    CALLER_ID,
    CALLER_ID_OPTIONS,
    DEVICE_LOCATION,
    CALL_FORWARD,
    CALL_FAILOVER,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD.self_service(),
    DO_NOT_DISTURB.self_service(),
    text("presence_id", "Presence ID", "The presence ID that lamps on other phones watch"),
    TIMEZONE.self_service(),
    LANGUAGE.self_service(),
    CALL_RECORDING,
    METAFLOWS,
    ACCESS_LISTS,
    object(
        "provision",
        "Desk phone provisioning",
        "Provisioning of a desk phone",
        &[
            text("endpoint_brand", "Brand", "grandstream, polycom, snom or yealink")
                .suggests(BRANDS),
            text(
                "endpoint_model",
                "Model",
                "Such as GXP2170. Without it, the phone names its model",
            ),
            map("combo_keys", "BLF keys", "What the phone's keys do, by their number", &COMBO_KEY)
                .lenient_inside()
                .self_service(),
            list(
                "lines",
                "Custom settings",
                "More settings for its configuration, as `name = value`",
                &PHONE_LINE,
            ),
            text_of(
                "password",
                "Admin password",
                "Its admin password. A new phone gets a random one",
                8,
                30,
            )
            .secret(),
            text("secret", "Provisioning key", "The phone's own key (write-only)")
                .written_by(Writer::Node)
                .secret(),
            integer(
                "since_ms",
                "Provisioned at",
                "When it got that key, in Unix milliseconds",
                0,
                INTEGER_MAX,
            )
            .unit(Unit::UnixMilliseconds)
            .written_by(Writer::Node),
        ],
    ),
    object(
        "hotdesk",
        "Hot desking",
        "Who has logged in here instead of the owner",
        &[object("users", "People", "The user, by ID", &[]).keys_refer_to(USER)],
    ),
    flag(
        "mwi_unsolicited_updates",
        "Unsolicited MWI",
        "Whether to notify it of new voicemail without a subscription",
    )
    .assumes(Preset::Flag(true))
    .self_service(),
];
pub(super) const DEVICES: Type = kind(
    ("device", "devices"),
    ("a device", "devices"),
    "A phone or another SIP device",
    &DEVICE_FIELDS,
    &["name", "device_type", "owner_id", "enabled", "mac_address", "flags"],
);

static CONTACT_FIELDS: [Field; 6] = [
    name("The name"),
    text_of("company", "Company", "The company", 0, 128),
    text_of("number", "Number", "The number to call", 1, 35).points_at(Target::Number).required(),
    text_of("mobile", "Mobile", "A second number", 0, 35).points_at(Target::Number),
    text_of("fax", "Fax", "Names the sender of a fax", 0, 35).lenient(),
    list("other_numbers", "Other numbers", "Further numbers to call", &ANY_TEXT)
        .points_at(Target::Number)
        .lenient(),
];
pub(super) const CONTACTS: Type = kind(
    (CONTACT, "contacts"),
    ("a contact", "contacts"),
    "An entry in the phone book that all users of the account can read",
    &CONTACT_FIELDS,
    &["name", "company", "number", "mobile", "fax", "other_numbers"],
);

static ENDPOINT: Kind = Kind::Object(&[
    word("type", "Type", "What kind of member this is", &["user", "device", "group"])
        .labeled(&["Person", "Phone", "Ring group"])
        .assumes(Preset::Word("device")),
    integer("delay", "Delay", "Seconds to wait before it rings", 0, 600).unit(Unit::Seconds),
    integer("timeout", "Ring time", "Seconds to let it ring", 0, 600).unit(Unit::Seconds),
    integer("weight", "Position", "Its place in the order", 1, 100).assumes(Preset::Integer(20)),
]);
static GROUP_FIELDS: [Field; 3] = [
    name("The name"),
    map("endpoints", "Members", "The members, by the ID of the user, device or group", &ENDPOINT)
        .keys_point_at(Target::ChosenBy("type"))
        .required(),
    MUSIC_ON_HOLD.stored_only(),
];
pub(super) const GROUPS: Type = kind(
    ("group", "groups"),
    ("a group", "groups"),
    "Phones that ring together",
    &GROUP_FIELDS,
    &["name", "endpoints"],
);

static ADDRESS: Kind = Kind::Text { min: 3, max: 254, form: Form::Email };
pub(super) const OPERATOR_NUMBER: Field = text_of(
    "operator_number",
    "Reception",
    "The extension that callers reach by pressing 0 during a voicemail greeting",
    0,
    35,
)
.points_at(Target::Extension)
.lenient();
static MAILBOX_FIELDS: [Field; 20] = [
    name("The name").self_service(),
    text_of("mailbox", "Mailbox number", "The mailbox number, unique in the account", 1, 30)
        .required(),
    text_of("pin", "PIN", "The PIN (only admins read it)", 4, 15).secret().self_service(),
    OWNER,
    list("members", "Members", "The other users who get its MWI and can listen", &ID)
        .points_at(Target::Document(USER))
        .lenient(),
    OPERATOR_NUMBER,
    flag("require_pin", "Ask for the PIN", "Whether the owner's phones need the PIN too"),
    flag(
        "check_if_owner",
        "Recognize the owner's phones",
        "Whether the owner's phones open the mailbox directly",
    )
    .assumes(Preset::Flag(true)),
    flag("skip_greeting", "Skip the greeting", "Whether to skip the greeting").self_service(),
    flag("skip_instructions", "Skip the instructions", "Whether to skip the instructions")
        .self_service(),
    flag(
        "delete_after_notify",
        "Delete after emailing",
        "Whether to delete messages after sending them by email",
    )
    .self_service(),
    list(
        "notify_email_addresses",
        "Send messages by email to",
        "More email addresses to send messages to",
        &ADDRESS,
    )
    .self_service(),
    flag(
        "transcribe",
        "Transcribe messages",
        "Whether the speech service gets each new message. By default as in its settings",
    )
    .lenient(),
    formed(
        "transcription_url",
        "Other transcription service",
        "A WebSocket application or an OpenAI-compatible service that transcribes every message",
        0,
        500,
        Form::UrlOrWebSocket,
    ),
    text(
        "email_problem",
        "Emails do not arrive",
        "Who did not get the last message by email, and why. The node sets it",
    )
    .written_by(Writer::Node),
    object(
        "media",
        "Greetings",
        "Greetings",
        &[
            text_of("unavailable", "Greeting", "The media ID of the greeting", 1, 64)
                .refers_to(MEDIA),
            text_of(
                "busy",
                "Busy greeting",
                "The media ID of the greeting while the phone is busy",
                1,
                64,
            )
            .refers_to(MEDIA),
            text_of(
                "temporary_unavailable",
                "Temporary greeting",
                "The media ID of the temporary greeting, which replaces the others",
                1,
                64,
            )
            .refers_to(MEDIA),
            text_of("name", "Recorded name", "The media ID of the owner's name", 1, 64)
                .refers_to(MEDIA),
        ],
    )
    .self_service(),
    TIMEZONE.self_service(),
    integer(
        "max_message_count",
        "Maximum messages",
        "How many messages it holds: 100 by default",
        0,
        INTEGER_MAX,
    )
    .lenient(),
    integer("wrong_pins", "Wrong PINs", "How many were entered in a row", 0, INTEGER_MAX)
        .written_by(Writer::Node)
        .lenient(),
    integer("locked_until", "Locked until", "When it accepts a PIN again", 0, INTEGER_MAX)
        .unit(Unit::UnixSeconds)
        .written_by(Writer::Node)
        .lenient(),
];
pub(super) const VMBOXES: Type = kind(
    ("vmbox", "vmboxes"),
    ("a mailbox", "mailboxes"),
    "A voicemail box",
    &MAILBOX_FIELDS,
    &["name", "mailbox", "owner_id", "members"],
);
