//! Fields that several kinds of documents have.

use super::{MEDIA, USER};
use crate::accounts::field::{
    Field, Form, Kind, Preset, flag, formed, integer, list, map, object, text, text_of, word,
};

/// The largest integer that JavaScript can represent exactly.
pub(super) const INTEGER_MAX: i64 = (1 << 53) - 1;
pub(super) static ANY_TEXT: Kind = Kind::Text { min: 0, max: 2048, form: Form::Free };
pub(super) static ID: Kind = Kind::Text { min: 1, max: 64, form: Form::Free };
pub(super) static NETWORK: Kind = Kind::Text { min: 2, max: 43, form: Form::Network };
pub(super) static RESTRICTION: Kind = Kind::Object(&[word(
    "action",
    "deny blocks such calls; inherit uses the setting of the owner or account",
    &["inherit", "deny"],
)]);
pub(super) static STEP_OF_DIGIT: Kind =
    Kind::Object(&[text("module", "What happens: record_call")]);
pub(super) const ONE_CALLER_ID: &[Field] =
    &[text_of("name", "The name to show", 0, 35), text_of("number", "The number to show", 0, 35)];
pub(super) const CALLER_ID: Field = object(
    "caller_id",
    "What called parties see",
    &[
        object("internal", "For calls within the account", ONE_CALLER_ID),
        object("external", "For calls to the outside", ONE_CALLER_ID),
        object("emergency", "For emergency calls", ONE_CALLER_ID),
    ],
);
pub(super) const CALL_RESTRICTION: Field =
    map("call_restriction", "Which classes of numbers may be called", &RESTRICTION);
pub(super) const RECORDED: &[Field] = &[
    flag("enabled", "Whether to record these calls"),
    integer("time_limit", "The maximum length in seconds, up to 1,800", 1, 10_800),
    flag("announce", "Whether to announce the recording to both parties"),
];
pub(super) const RECORDED_NETWORKS: &[Field] = &[
    object("any", "All calls", RECORDED),
    object("onnet", "Calls within the account", RECORDED),
    object("offnet", "Outside calls", RECORDED),
];
pub(super) const CALL_RECORDING: Field = object(
    "call_recording",
    "Which calls are recorded",
    &[
        object("any", "Calls in both directions", RECORDED_NETWORKS),
        object("inbound", "Incoming calls", RECORDED_NETWORKS),
        object("outbound", "Outgoing calls", RECORDED_NETWORKS),
    ],
);
pub(super) const METAFLOW_NUMBERS: &[Field] =
    &[map("numbers", "What each digit does when pressed after *", &STEP_OF_DIGIT)];
pub(super) const NETWORKS: &[Field] = &[
    word("order", "Only these networks are allowed", &["allow,deny"]).required(),
    list("cidrs", "The networks, such as 192.0.2.0/24", &NETWORK).required(),
];
pub(super) const ACCESS_LISTS: Field = object(
    "access_lists",
    "Where phones may register from. Those of a device replace those of the account",
    NETWORKS,
);
pub(super) const METAFLOWS: Field =
    object("metaflows", "Feature codes during a call", METAFLOW_NUMBERS);
pub(super) const MUSIC_ON_HOLD: Field = object(
    "music_on_hold",
    "Music on hold",
    &[text_of("media_id", "The ID of a media file", 0, 2048).refers_to(MEDIA)],
);
pub(super) const DO_NOT_DISTURB: Field =
    object("do_not_disturb", "Do not disturb", &[flag("enabled", "Whether to block all calls")]);
pub(super) const ENABLED: Field = flag("enabled", "Whether it is active").or(Preset::Flag(true));
pub(super) const OWNER: Field =
    text_of("owner_id", "The ID of the user that it belongs to", 1, 64).refers_to(USER);
pub(super) const TIMEZONE: Field =
    formed("timezone", "The time zone, such as America/Chicago", 3, 64, Form::Timezone);
pub(super) const LANGUAGE: Field =
    text_of("language", "The language of prompts, such as en-us", 2, 35);
pub(super) const fn name(about: &'static str) -> Field {
    text_of("name", about, 1, 128).required()
}
