//! Users, their phones and their mailboxes.

use super::emergency::DEVICE_LOCATION;
use super::shared::{
    ACCESS_LISTS, ANY_TEXT, CALL_RECORDING, CALL_RESTRICTION, CALLER_ID, DO_NOT_DISTURB, ENABLED,
    ID, INTEGER_MAX, LANGUAGE, METAFLOWS, MUSIC_ON_HOLD, OWNER, TIMEZONE, name,
};
use super::{CONTACT, MEDIA, Type, USER, kind};
use crate::accounts::field::{
    Field, Form, Kind, Preset, flag, formed, integer, list, map, object, text, text_of, word,
};

static USER_FIELDS: [Field; 23] = [
    text_of("first_name", "The first name", 1, 128).self_service().required(),
    text_of("last_name", "The last name; empty if there is none", 0, 128).self_service().required(),
    formed("username", "The name to log in with, unique in the account", 1, 256, Form::Username),
    text_of("password", "The password to log in with (write-only)", 1, 256).self_service(),
    formed("email", "The email address", 3, 254, Form::Email).self_service(),
    word(
        "priv_level",
        "admin: may do everything in the account and the accounts below it. user: may read and \
         change what belongs to the user",
        &["user", "admin"],
    )
    .or(Preset::Word("user")),
    ENABLED,
    TIMEZONE.self_service(),
    LANGUAGE.self_service(),
    text("presence_id", "The presence ID that lamps on other phones watch"),
    text("zone", "The zone whose switches the user's phones are given"),
    flag("vm_to_email_enabled", "Whether to send voicemail by email").self_service(),
    CALL_RECORDING,
    METAFLOWS,
    CALLER_ID,
    CALLER_ID_OPTIONS,
    CALL_FORWARD,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD.self_service(),
    DO_NOT_DISTURB.self_service(),
    map(
        "directories",
        "The directories that list the user, each with the call flow that reaches the user",
        &ID,
    )
    .refers_to("directory"),
    object(
        "hotdesk",
        "Hot desking: how the user logs in at another phone",
        &[
            flag("enabled", "Whether the user can do so"),
            text("id", "The ID that the user enters to log in"),
            text("pin", "The PIN (only admins read it)").self_service(),
            flag("require_pin", "Whether the phone asks for the PIN, as it does by default"),
            flag("keep_logged_in_elsewhere", "Whether to stay logged in at other phones")
                .self_service(),
        ],
    ),
    list("queues", "The queues in which the user is an agent", &ID).refers_to("queue"),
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

const CALLER_ID_OPTIONS: Field = object(
    "caller_id_options",
    "Caller ID privacy",
    &[text("outbound_privacy", "What outbound calls withhold: full, name, number or none")],
)
.self_service();
const CALL_FORWARD: Field = object(
    "call_forward",
    "Call forwarding",
    &[
        flag("enabled", "Whether forwarding is on"),
        text_of("number", "The number to forward to", 0, 35),
        flag("substitute", "Whether the phone itself does not ring"),
        flag(
            "require_keypress",
            "Whether the person who answers must press a key to accept the call",
        ),
        flag("keep_caller_id", "Whether to show the original caller's number"),
        flag("failover", "Whether to forward only while no phone is registered"),
        flag(
            "direct_calls_only",
            "Whether to forward only calls to this user or device, not to its groups",
        ),
    ],
)
.self_service();
pub(super) static PHONE_LINE: Kind = Kind::Text { min: 0, max: 1_024, form: Form::Free };
static DEVICE_FIELDS: [Field; 24] = [
    name("The name").self_service(),
    object(
        "sip",
        "SIP settings",
        &[
            formed("username", "The SIP username, unique in the account", 2, 64, Form::SipUsername),
            text_of("password", "The SIP password (only admins read it)", 5, 64),
            word("method", "How the device authenticates", &["password", "ip"]),
            text_of("ip", "The device's address, for the method ip", 0, 45),
            word(
                "invite_format",
                "The format of the number in INVITE requests",
                &["contact", "username", "e164", "npan", "1npan", "route"],
            ),
            text("route", "The SIP URI to call, for the format route"),
            integer("expire_seconds", "How many seconds a registration is valid", 30, 86_400),
            map("custom_sip_headers", "SIP headers to send to the device", &ANY_TEXT),
        ],
    ),
    word(
        "device_type",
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
    ),
    OWNER,
    ENABLED,
    text("zone", "The zone whose switches the phone is given. Without it, its owner's"),
    formed("mac_address", "The MAC address", 0, 17, Form::Mac),
    object(
        "media",
        "Codecs and encryption",
        &[
            flag("own_hold_music", "Whether it plays its own hold music, as a PBX does"),
            flag("prefer_opus", "Whether to use Opus even if the switch has to transcode"),
            object(
                "audio",
                "Audio",
                &[list("codecs", "The codecs, in order of preference", &ANY_TEXT)],
            )
            .self_service(),
            object(
                "video",
                "Video",
                &[list("codecs", "The codecs, in order of preference", &ANY_TEXT)],
            )
            .self_service(),
            object(
                "encryption",
                "Media encryption",
                &[
                    flag("enforce_security", "Whether to refuse calls without encryption"),
                    list("methods", "The encryption methods", &ANY_TEXT).self_service(),
                ],
            ),
            flag("fax_option", "Whether it supports T.38 fax").self_service(),
        ],
    ),
    CALLER_ID,
    CALLER_ID_OPTIONS,
    DEVICE_LOCATION,
    CALL_FORWARD,
    CALL_RESTRICTION,
    MUSIC_ON_HOLD.self_service(),
    DO_NOT_DISTURB.self_service(),
    text("presence_id", "The presence ID that lamps on other phones watch"),
    TIMEZONE.self_service(),
    LANGUAGE.self_service(),
    CALL_RECORDING,
    METAFLOWS,
    ACCESS_LISTS,
    object(
        "provision",
        "Provisioning of a desk phone",
        &[
            text("endpoint_brand", "grandstream, polycom, snom or yealink"),
            text("endpoint_model", "Such as GXP2170. Without it, the phone names its model"),
            object("combo_keys", "What the phone's keys do, by their number", &[]).self_service(),
            list("lines", "More settings for its configuration, as `name = value`", &PHONE_LINE),
            text_of("password", "Its admin password. A new phone gets a random one", 8, 30),
            text("secret", "The phone's own key (write-only)"),
            integer("since_ms", "When it got that key, in Unix milliseconds", 0, INTEGER_MAX),
        ],
    ),
    object(
        "hotdesk",
        "Who has logged in here instead of the owner",
        &[object("users", "The user, by ID", &[]).refers_to(USER)],
    ),
    flag("mwi_unsolicited_updates", "Whether to notify it of new voicemail without a subscription")
        .self_service(),
];
pub(super) const DEVICES: Type = kind(
    ("device", "devices"),
    ("a device", "devices"),
    "A phone or another SIP device",
    &DEVICE_FIELDS,
    &["name", "device_type", "owner_id", "enabled", "mac_address", "flags"],
);

static CONTACT_FIELDS: [Field; 4] = [
    name("The name"),
    text_of("company", "The company", 0, 128),
    text_of("number", "The number to call", 1, 35).required(),
    text_of("mobile", "A second number", 0, 35),
];
pub(super) const CONTACTS: Type = kind(
    (CONTACT, "contacts"),
    ("a contact", "contacts"),
    "An entry in the phone book that all users of the account can read",
    &CONTACT_FIELDS,
    &["name", "company", "number", "mobile"],
);

static ENDPOINT: Kind = Kind::Object(&[
    word("type", "What kind of member this is", &["user", "device", "group"]),
    integer("delay", "Seconds to wait before it rings", 0, 600),
    integer("timeout", "Seconds to let it ring", 0, 600),
    integer("weight", "Its place in the order", 1, 100),
]);
static GROUP_FIELDS: [Field; 3] = [
    name("The name"),
    map("endpoints", "The members, by the ID of the user, device or group", &ENDPOINT).required(),
    MUSIC_ON_HOLD,
];
pub(super) const GROUPS: Type = kind(
    ("group", "groups"),
    ("a group", "groups"),
    "Phones that ring together",
    &GROUP_FIELDS,
    &["name", "endpoints"],
);

static ADDRESS: Kind = Kind::Text { min: 3, max: 254, form: Form::Email };
static MAILBOX_FIELDS: [Field; 14] = [
    name("The name").self_service(),
    text_of("mailbox", "The mailbox number, unique in the account", 1, 30).required(),
    text_of("pin", "The PIN (only admins read it)", 4, 15).self_service(),
    OWNER,
    flag("require_pin", "Whether the owner's phones need the PIN too"),
    flag("check_if_owner", "Whether the owner's phones open the mailbox directly"),
    flag("skip_greeting", "Whether to skip the greeting").self_service(),
    flag("skip_instructions", "Whether to skip the instructions").self_service(),
    flag("delete_after_notify", "Whether to delete messages after sending them by email")
        .self_service(),
    list("notify_email_addresses", "More email addresses to send messages to", &ADDRESS)
        .self_service(),
    formed("transcription_url", "The program that transcribes messages", 0, 500, Form::WebSocket),
    text("email_problem", "Who did not get the last message by email, and why. The node sets it"),
    object(
        "media",
        "Greetings",
        &[
            text_of("unavailable", "The media ID of the greeting", 1, 64).refers_to(MEDIA),
            text_of("busy", "The media ID of the greeting while the phone is busy", 1, 64)
                .refers_to(MEDIA),
            text_of(
                "temporary_unavailable",
                "The media ID of the temporary greeting, which replaces the others",
                1,
                64,
            )
            .refers_to(MEDIA),
            text_of("name", "The media ID of the owner's name", 1, 64).refers_to(MEDIA),
        ],
    )
    .self_service(),
    TIMEZONE.self_service(),
];
pub(super) const VMBOXES: Type = kind(
    ("vmbox", "vmboxes"),
    ("a mailbox", "mailboxes"),
    "A voicemail box",
    &MAILBOX_FIELDS,
    &["name", "mailbox", "owner_id"],
);
