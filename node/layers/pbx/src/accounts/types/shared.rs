//! Fields that several kinds of documents have.

use fipple_callflow::schema::{
    Field, Form, Kind, Preset, Unit, advice, flag, formed, integer, list, map, object, text,
    text_of, word,
};
use fipple_model::NUMBER_CLASSES;

use super::{MEDIA, USER};

/// The largest integer that JavaScript can represent exactly.
pub(super) const INTEGER_MAX: i64 = (1 << 53) - 1;
pub(super) const CLASS_LABELS: &[&str] =
    &["Internal", "Toll-free", "National", "Mobile", "International", "Premium rate", "Satellite"];
pub(super) static NETWORK: Kind = Kind::Text { min: 2, max: 43, form: Form::Network };
pub(super) static RESTRICTION: Kind = Kind::Object(&[word(
    "action",
    "Action",
    "deny blocks such calls; inherit uses the setting of the owner or account",
    &["inherit", "deny"],
)
.labeled(&["Default", "Block"])]);
pub(super) static STEP_OF_DIGIT: Kind =
    Kind::Object(&[text("module", "Feature", "What happens: record_call")
        .advised(|text| advice::one_of(text, &["record_call"]))
        .suggests(&["record_call"])
        .labeled(&["Record the call"])]);
pub(super) const ONE_CALLER_ID: &[Field] = &[
    text_of("name", "Name", "The name to show", 0, 35),
    text_of("number", "Number", "The number to show", 0, 35),
];
const PUBLIC_CALLER_ID: &[Field] = &[ONE_CALLER_ID[0], ONE_CALLER_ID[1].advised(advice::caller_id)];
pub(super) const CALLER_ID: Field = object(
    "caller_id",
    "Caller ID",
    "What called parties see",
    &[
        object("internal", "Internal", "For calls within the account", ONE_CALLER_ID),
        object("external", "External", "For calls to the outside", PUBLIC_CALLER_ID),
        object("emergency", "Emergency", "For emergency calls", ONE_CALLER_ID),
    ],
);
pub(super) const CALL_RESTRICTION: Field =
    map("call_restriction", "Call barring", "Which classes of numbers may be called", &RESTRICTION)
        .suggests(&NUMBER_CLASSES)
        .labeled(CLASS_LABELS);
pub(super) const RECORDED: &[Field] = &[
    flag("enabled", "Enabled", "Whether to record these calls"),
    integer("time_limit", "Maximum length", "The maximum length in seconds", 1, 10_800)
        .unit(Unit::Seconds),
    flag("announce", "Announce the recording", "Whether to announce the recording to both parties"),
];
pub(super) const RECORDED_NETWORKS: &[Field] = &[
    object("any", "All calls", "All calls", RECORDED),
    object("onnet", "Internal calls", "Calls within the account", RECORDED),
    object("offnet", "Outside calls", "Outside calls", RECORDED),
];
pub(super) const CALL_RECORDING: Field = object(
    "call_recording",
    "Call recording",
    "Which calls are recorded",
    &[
        object("any", "Both directions", "Calls in both directions", RECORDED_NETWORKS),
        object("inbound", "Inbound calls", "Incoming calls", RECORDED_NETWORKS),
        object("outbound", "Outbound calls", "Outgoing calls", RECORDED_NETWORKS),
        object("account", "Account", "Kazoo's place for the same rules", &[]).alias().lenient(),
        object("endpoint", "Phones", "Kazoo's place for the same rules", &[]).alias().lenient(),
    ],
);
pub(super) const METAFLOW_NUMBERS: &[Field] = &[map(
    "numbers",
    "Digits after *",
    "What each digit does when pressed after *",
    &STEP_OF_DIGIT,
)];
pub(super) const NETWORKS: &[Field] = &[
    word("order", "Rule", "Only these networks are allowed", &["allow,deny"])
        .labeled(&["Allow only these networks"])
        .required(),
    list("cidrs", "Networks", "The networks, such as 192.0.2.0/24", &NETWORK).required(),
];
pub(super) const ACCESS_LISTS: Field = object(
    "access_lists",
    "IP access list",
    "Where phones may register from. Those of a device replace those of the account",
    NETWORKS,
);
pub(super) const METAFLOWS: Field =
    object("metaflows", "In-call feature codes", "Feature codes during a call", METAFLOW_NUMBERS);
pub(super) const MUSIC_ON_HOLD: Field = object(
    "music_on_hold",
    "Music on hold",
    "Music on hold",
    &[text_of("media_id", "Music", "The ID of a media file", 0, 2048)
        .advised(advice::music)
        .refers_to(MEDIA)],
);
pub(super) const DO_NOT_DISTURB: Field = object(
    "do_not_disturb",
    "Do not disturb",
    "Do not disturb",
    &[flag("enabled", "Enabled", "Whether to block all calls")],
);
pub(super) const ENABLED: Field =
    flag("enabled", "Enabled", "Whether it is active").or(Preset::Flag(true));
pub(super) const OWNER: Field =
    text_of("owner_id", "Owner", "The ID of the user that it belongs to", 1, 64).refers_to(USER);
pub(super) const TIMEZONE: Field = formed(
    "timezone",
    "Time zone",
    "The time zone, such as America/Chicago",
    3,
    64,
    Form::Timezone,
);
pub(super) const LANGUAGE: Field =
    text_of("language", "Language", "The language of prompts, such as en-us", 2, 35)
        .advised(fipple_callflow::schema::advice::language);
pub(super) const fn name(about: &'static str) -> Field {
    text_of("name", "Name", about, 1, 128).required()
}
