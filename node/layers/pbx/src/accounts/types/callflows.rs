//! Where calls go, and what callers hear.

use fipple_callflow::SPEECH_MAX;

use super::shared::{ANY_TEXT, ID, INTEGER_MAX, LANGUAGE, OWNER, name};
use super::{CALLFLOW, Type, USER, kind};
use crate::accounts::field::{
    Field, Form, Kind, Preset, flag, formed, integer, list, map, object, step, text, text_of, word,
};

static DIALED: Kind = Kind::Text { min: 1, max: 36, form: Form::Free };
static CALLFLOW_FIELDS: [Field; 6] = [
    text_of("name", "The name", 0, 128),
    list("numbers", "The numbers that start this call flow, each unique in the account", &DIALED),
    list("patterns", "Regular expressions for more numbers", &ANY_TEXT),
    step(
        "flow",
        "The first step. If two people change the flow at the same time, one version wins",
    )
    .required(),
    OWNER,
    object(
        "featurecode",
        "For call flows that a star code starts",
        &[
            text_of("name", "The name of the feature", 1, 128),
            text_of("number", "The star code", 1, 30),
        ],
    ),
];
pub(super) const CALLFLOWS: Type = kind(
    (CALLFLOW, "callflows"),
    ("a call flow", "call flows"),
    "What happens to calls to certain numbers",
    &CALLFLOW_FIELDS,
    &["name", "numbers", "patterns", "owner_id", "featurecode", "type", "group_id", "flags"],
);

static MENU_FIELDS: [Field; 11] = [
    name("The name"),
    integer("retries", "How many times to play it", 1, 10).or(Preset::Integer(3)),
    integer("timeout", "Milliseconds to wait for the first digit", 1, 60_000),
    integer("interdigit_timeout", "Milliseconds to wait for each further digit", 1, 10_000),
    integer("max_extension_length", "The maximum number of digits", 1, 16),
    flag("hunt", "Whether callers can dial extensions"),
    text_of("hunt_allow", "A regular expression for the extensions they can dial", 1, 256),
    text_of("hunt_deny", "A regular expression for the extensions they cannot dial", 1, 256),
    text_of("record_pin", "The PIN for recording the greeting (only admins read it)", 3, 15),
    flag("allow_record_from_offnet", "Whether the greeting can be recorded from outside"),
    object(
        "media",
        "Prompts",
        &[text_of("greeting", "The media ID of the greeting", 1, 2048).refers_to(super::MEDIA)],
    ),
];
pub(super) const MENUS: Type = kind(
    ("menu", "menus"),
    ("a menu", "menus"),
    "A menu where callers press a digit to choose",
    &MENU_FIELDS,
    &["name"],
);

static MEDIA_FIELDS: [Field; 8] = [
    name("The name"),
    text_of("description", "A description", 0, 128),
    word("media_source", "The source", &["upload", "recording", "tts"]).or(Preset::Word("upload")),
    text("content_type", "The MIME type, such as audio/wav"),
    LANGUAGE,
    text_of("prompt_id", "The ID of the prompt that it replaces", 0, 128),
    flag("streamable", "Whether it can be streamed"),
    object(
        "tts",
        "Text to speech",
        &[
            text_of("text", "The text to read", 0, SPEECH_MAX),
            text("voice", "The voice, such as female/en-US"),
        ],
    ),
];
pub(super) const MEDIA: Type = kind(
    ("media", "media"),
    ("a media file", "media files"),
    "A sound to play, such as a greeting",
    &MEDIA_FIELDS,
    &["name", "language", "media_source", "prompt_id"],
);

const CONFERENCE_SIDE: &[Field] = &[
    list("numbers", "The numbers to dial in to", &DIALED),
    list("pins", "The PINs", &DIALED),
    flag("join_muted", "Whether they join muted"),
    flag("join_deaf", "Whether they join without hearing the others"),
];
static CONFERENCE_FIELDS: [Field; 8] = [
    name("The name"),
    OWNER,
    list("conference_numbers", "The numbers to dial in to", &DIALED),
    object("member", "Settings for participants", CONFERENCE_SIDE),
    object("moderator", "Settings for moderators", CONFERENCE_SIDE),
    flag("play_name", "Whether to announce who joins"),
    text("profile", "The conference profile on the switch"),
    integer("max_participants", "The maximum number of participants", 1, 10_000),
];
pub(super) const CONFERENCES: Type = kind(
    ("conference", "conferences"),
    ("a conference", "conferences"),
    "A conference room",
    &CONFERENCE_FIELDS,
    &["name", "owner_id", "conference_numbers"],
);

static DIRECTORY_FIELDS: [Field; 6] = [
    name("The name"),
    integer("min_dtmf", "How many keys a caller must press before the search starts", 1, 32)
        .or(Preset::Integer(3)),
    integer("max_dtmf", "The maximum number of keys; 0 means no limit", 0, 32),
    word("sort_by", "Which name callers spell", &["first_name", "last_name"])
        .or(Preset::Word("last_name")),
    flag("confirm_match", "Whether to ask the caller to confirm a single match"),
    list("users", "The IDs of the users in it", &ID).refers_to(USER),
];
pub(super) const DIRECTORIES: Type = kind(
    ("directory", "directories"),
    ("a directory", "directories"),
    "A dial-by-name directory",
    &DIRECTORY_FIELDS,
    &["name"],
);

static QUEUE_FIELDS: [Field; 13] = [
    name("The name"),
    word(
        "strategy",
        "Who rings: all free agents, each in turn, the longest idle, or the first in agent_order",
        &["ring_all", "round_robin", "most_idle", "agent_order"],
    ),
    list("agent_order", "The IDs of the users that ring first", &ID).refers_to(USER),
    flag("show_queue_name", "Whether agents see the queue's name before the caller's"),
    flag("permanent_agents", "Whether the agents on the roster take calls without logging in"),
    integer("service_level_seconds", "The longest wait that meets the service level", 1, 3_600),
    integer("agent_ring_timeout", "How long an agent's phone rings, in seconds", 1, 600)
        .or(Preset::Integer(15)),
    integer("agent_wrapup_time", "Wrap-up time after each call, in seconds", 0, 3_600)
        .or(Preset::Integer(0)),
    integer("connection_timeout", "How long a caller can wait, in seconds", 0, 86_400)
        .or(Preset::Integer(3_600)),
    integer("max_queue_size", "The maximum number of waiting callers; 0 means no limit", 0, 10_000)
        .or(Preset::Integer(0)),
    flag("enter_when_empty", "Whether callers may wait although no agent has logged in")
        .or(Preset::Flag(true)),
    text_of("moh", "The ID of the media with the hold music", 0, 2048).refers_to(super::MEDIA),
    object(
        "announcements",
        "What callers hear while they wait",
        &[
            flag("position_announcements_enabled", "Whether to announce their position"),
            integer("interval", "Seconds between two announcements", 10, 3_600),
        ],
    ),
];
pub(super) const QUEUES: Type = kind(
    ("queue", "queues"),
    ("a queue", "queues"),
    "A queue in which callers wait for agents",
    &QUEUE_FIELDS,
    &["name"],
);

static DAY: Kind = Kind::Integer { min: 1, max: 31 };
/// Monster UI writes `wensday`, and expects it back.
static WEEKDAY: Kind = Kind::Word(&[
    "monday",
    "tuesday",
    "wednesday",
    "wensday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
]);
static DATE: Kind = Kind::Text { min: 10, max: 10, form: Form::Date };
static CLOSURE: Kind = Kind::Object(&[
    text_of("name", "Why the office is closed", 0, 128),
    formed("from", "The first day, such as 2026-12-24", 10, 10, Form::Date).required(),
    formed("until", "The last day, if there are several", 10, 10, Form::Date),
    flag("yearly", "Whether it is closed on these days each year"),
    formed("start", "When it starts on the first day, such as 13:00", 5, 5, Form::Time),
    formed("end", "When it ends on the last day", 5, 5, Form::Time),
    text_of("rrule", "How it repeats, as in iCalendar, such as FREQ=MONTHLY;BYDAY=1MO", 0, 256),
    list("except", "The first days of the repeats that are canceled", &DATE),
]);
const OVERRIDE: Field = flag("enabled", "Overrides the times: always on or always off");
const OVERRIDE_UNTIL: Field =
    integer("enabled_until", "When `enabled` ends, in Gregorian seconds", 0, INTEGER_MAX);
static RULE_FIELDS: [Field; 14] = [
    name("The name"),
    word(
        "cycle",
        "How the rule repeats",
        &["date", "daily", "weekly", "monthly", "yearly", "holidays"],
    )
    .required(),
    formed("region", "For holidays: whose public holidays, such as DE-BY", 0, 6, Form::Region),
    list("closures", "For holidays: further days", &CLOSURE),
    integer("interval", "Repeat every so many cycles", 1, 1_000).or(Preset::Integer(1)),
    list("days", "The days of the month", &DAY),
    list("wdays", "The days of the week", &WEEKDAY),
    word(
        "ordinal",
        "Which of these weekdays in the month",
        &["every", "first", "second", "third", "fourth", "fifth", "last"],
    ),
    integer("month", "The month", 1, 12),
    integer("start_date", "The first day, in Gregorian seconds", 0, INTEGER_MAX),
    integer("time_window_start", "The start, in seconds after midnight", 0, 86_400),
    integer("time_window_stop", "The end, in seconds after midnight", 0, 86_400),
    OVERRIDE,
    OVERRIDE_UNTIL,
];
pub(super) const TEMPORAL_RULES: Type = kind(
    ("temporal_rule", "temporal_rules"),
    ("a time rule", "time rules"),
    "A period, such as business hours or a holiday",
    &RULE_FIELDS,
    &["name", "cycle"],
);

static RULE_SET_FIELDS: [Field; 4] = [
    name("The name"),
    list("temporal_rules", "The IDs of the time rules", &ID).refers_to("temporal_rule"),
    OVERRIDE,
    OVERRIDE_UNTIL,
];
pub(super) const TEMPORAL_RULES_SETS: Type = kind(
    ("temporal_rule_set", "temporal_rules_sets"),
    ("a set of time rules", "sets of time rules"),
    "Several time rules, of which one has to apply",
    &RULE_SET_FIELDS,
    &["name", "temporal_rules"],
);

static BLOCKED_NUMBER: Kind = Kind::Object(&[text("name", "Who it is")]);
static BLACKLIST_FIELDS: [Field; 3] = [
    name("The name"),
    map("numbers", "The numbers of the callers, each with an object", &BLOCKED_NUMBER),
    flag("should_block_anonymous", "Whether to reject callers without a number, too"),
];
pub(super) const BLACKLISTS: Type = kind(
    ("blacklist", "blacklists"),
    ("a blacklist", "blacklists"),
    "Callers that an account rejects",
    &BLACKLIST_FIELDS,
    &["name"],
);

static LIST_FIELDS: [Field; 3] = [
    name("The name"),
    text_of("description", "A description", 1, 128),
    text("org", "The full name of the organization"),
];
pub(super) const LISTS: Type = kind(
    ("list", "lists"),
    ("a list of callers", "lists of callers"),
    "Numbers of callers that call flows treat in the same way",
    &LIST_FIELDS,
    &["name", "description"],
);

/// The fields of an entry in a list.
pub static LIST_ENTRY_FIELDS: [Field; 5] = [
    text_of("number", "The first digits of the numbers, or a whole number", 1, 35),
    text_of("pattern", "A regular expression for the numbers", 1, 256),
    text_of("displayname", "The name that phones show", 1, 128),
    text_of("firstname", "The first name", 1, 128),
    text_of("lastname", "The last name", 1, 128),
];
