//! Where calls go, and what callers hear.

use fipple_callflow::schema::{
    ANY_TEXT, Field, Form, ID, Kind, Preset, Unit, Writer, advice, flag, formed, id_of, integer,
    list, map, object, step, text, text_of, word,
};
use fipple_callflow::{CALLBACK_DIGITS, SPEECH_MAX};

use super::shared::{INTEGER_MAX, LANGUAGE, OWNER, name};
use super::{CALLFLOW, Type, USER, kind};

static DIALED: Kind = Kind::Text { min: 1, max: 36, form: Form::Free };
static CALLFLOW_FIELDS: [Field; 6] = [
    text_of("name", "Name", "The name", 0, 128),
    list(
        "numbers",
        "Extension and outside numbers",
        "The numbers that start this call flow, each unique in the account",
        &DIALED,
    )
    .advised(advice::number),
    list("patterns", "Number patterns", "Regular expressions for more numbers", &ANY_TEXT)
        .advised(advice::number_pattern),
    step(
        "flow",
        "Steps",
        "The first step. If two people change the flow at the same time, one version wins",
    )
    .required(),
    OWNER,
    object(
        "featurecode",
        "Star code",
        "For call flows that a star code starts",
        &[
            text_of("name", "Name", "The name of the feature", 1, 128),
            text_of("number", "Number", "The star code", 1, 30),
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
    integer("retries", "Times to play", "How many times to play it", 1, 10).or(Preset::Integer(3)),
    integer(
        "timeout",
        "First-digit timeout",
        "Milliseconds to wait for the first digit",
        1,
        60_000,
    )
    .unit(Unit::Milliseconds)
    .assumes(Preset::Integer(10_000)),
    integer(
        "interdigit_timeout",
        "Inter-digit timeout",
        "Milliseconds to wait for each further digit",
        1,
        10_000,
    )
    .unit(Unit::Milliseconds),
    integer("max_extension_length", "Longest extension", "The maximum number of digits", 1, 16)
        .assumes(Preset::Integer(4)),
    flag("hunt", "Callers can also dial an extension", "Whether callers can dial extensions"),
    text_of(
        "hunt_allow",
        "Allowed extensions",
        "A regular expression for the extensions they can dial",
        1,
        256,
    )
    .advised(advice::number_pattern),
    text_of(
        "hunt_deny",
        "Blocked extensions",
        "A regular expression for the extensions they cannot dial",
        1,
        256,
    )
    .advised(advice::number_pattern),
    text_of(
        "record_pin",
        "PIN for recording",
        "The PIN for recording the greeting (only admins read it)",
        3,
        15,
    )
    .secret(),
    flag(
        "allow_record_from_offnet",
        "Allow recording from outside",
        "Whether the greeting can be recorded from outside",
    ),
    object(
        "media",
        "Greetings",
        "Prompts",
        &[text_of("greeting", "Greeting", "The media ID of the greeting", 1, 2048)
            .refers_to(super::MEDIA)],
    ),
];
pub(super) const MENUS: Type = kind(
    ("menu", "menus"),
    ("a menu", "menus"),
    "A menu where callers press a digit to choose",
    &MENU_FIELDS,
    &["name"],
);

static MEDIA_FIELDS: [Field; 9] = [
    name("The name"),
    text_of("description", "Description", "A description", 0, 128),
    word("media_source", "Source", "The source", &["upload", "recording", "tts"])
        .labeled(&["From a file", "Recording", "Text to speech"])
        .or(Preset::Word("upload")),
    text("content_type", "MIME type", "The MIME type, such as audio/wav").written_by(Writer::Node),
    LANGUAGE,
    text_of("prompt_id", "Replaces the prompt", "The ID of the prompt that it replaces", 0, 128)
        .advised(advice::prompt),
    flag("streamable", "Streamable", "Whether it can be streamed").stored_only(),
    object(
        "tts",
        "Text to speech",
        "Text to speech",
        &[
            text_of("text", "Text", "The text to read", 0, SPEECH_MAX),
            text("voice", "Voice", "The voice, such as female/en-US")
                .suggests(&["female", "male"])
                .labeled(&["Female", "Male"]),
        ],
    ),
    id_of("owner_id", "Owner", "The only user who may choose it as a greeting or music", USER)
        .lenient(),
];
pub(super) const MEDIA: Type = kind(
    ("media", "media"),
    ("a media file", "media files"),
    "A sound to play, such as a greeting",
    &MEDIA_FIELDS,
    &["name", "language", "media_source", "prompt_id"],
);

const CONFERENCE_SIDE: &[Field] = &[
    list("numbers", "Numbers", "The numbers to dial in to", &DIALED),
    list("pins", "PINs", "The PINs", &DIALED),
    flag("join_muted", "Join muted", "Whether they join muted"),
    flag("join_deaf", "Join without hearing", "Whether they join without hearing the others"),
];
static CONFERENCE_FIELDS: [Field; 9] = [
    name("The name"),
    OWNER,
    list("conference_numbers", "Conference numbers", "The numbers to dial in to", &DIALED),
    object("member", "Participants", "Settings for participants", CONFERENCE_SIDE),
    object("moderator", "Moderators", "Settings for moderators", CONFERENCE_SIDE),
    flag(
        "wait_for_moderator",
        "Wait for a moderator",
        "Whether participants hear music until one joins. It needs a moderator's PIN or number",
    ),
    flag("play_name", "Announce who joins", "Whether to announce who joins").stored_only(),
    text("profile", "Conference profile", "The conference profile on the switch"),
    integer(
        "max_participants",
        "Maximum participants",
        "The maximum number of participants",
        1,
        10_000,
    ),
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
    integer(
        "min_dtmf",
        "Minimum digits",
        "How many keys a caller must press before the search starts",
        1,
        32,
    )
    .or(Preset::Integer(3)),
    integer("max_dtmf", "Maximum digits", "The maximum number of keys; 0 means no limit", 0, 32),
    word("sort_by", "Search by", "Which name callers spell", &["first_name", "last_name"])
        .labeled(&["First name", "Last name"])
        .or(Preset::Word("last_name")),
    flag(
        "confirm_match",
        "Confirm a single match",
        "Whether to ask the caller to confirm a single match",
    ),
    list("users", "People", "Its users. To add one, set the user's `directories`", &ID)
        .refers_to(USER)
        .stored_only(),
];
pub(super) const DIRECTORIES: Type = kind(
    ("directory", "directories"),
    ("a directory", "directories"),
    "A dial-by-name directory",
    &DIRECTORY_FIELDS,
    &["name"],
);

static QUEUE_FIELDS: [Field; 19] = [
    name("The name"),
    word(
        "strategy",
        "Strategy",
        "Who rings: all free agents, each in turn, the longest idle, or the first in agent_order",
        &["ring_all", "round_robin", "most_idle", "agent_order"],
    )
    .labeled(&["Ring all", "Round robin", "Longest idle", "Fixed order"])
    .assumes(Preset::Word("ring_all")),
    list("agent_order", "Order of agents", "The IDs of the users that ring first", &ID)
        .refers_to(USER),
    flag(
        "show_queue_name",
        "Show the queue's name on agents' phones",
        "Whether agents see the queue's name before the caller's",
    ),
    flag(
        "permanent_agents",
        "Ring these agents without a login",
        "Whether the agents on the roster take calls without logging in",
    ),
    word(
        "eavesdrop_tone",
        "Tone when a supervisor joins",
        "Who hears a tone when a supervisor starts to listen, whisper or barge",
        &fipple_model::EavesdropTone::WORDS,
    )
    .labeled(&["No tone", "For the agent", "For the agent and the caller"])
    .assumes(Preset::Word("none")),
    integer(
        "service_level_seconds",
        "Service level",
        "The longest wait that meets the service level",
        1,
        3_600,
    )
    .unit(Unit::Seconds)
    .assumes(Preset::Integer(20)),
    integer(
        "agent_ring_timeout",
        "Ring time",
        "How long an agent's phone rings, in seconds",
        1,
        600,
    )
    .unit(Unit::Seconds)
    .or(Preset::Integer(15)),
    integer(
        "agent_wrapup_time",
        "Wrap-up time",
        "Wrap-up time after each call, in seconds",
        0,
        3_600,
    )
    .unit(Unit::Seconds)
    .or(Preset::Integer(0)),
    integer(
        "connection_timeout",
        "Longest wait",
        "How long a caller can wait, in seconds",
        0,
        86_400,
    )
    .unit(Unit::Seconds)
    .or(Preset::Integer(3_600)),
    integer(
        "max_queue_size",
        "Maximum queue length",
        "The maximum number of waiting callers; 0 means no limit",
        0,
        10_000,
    )
    .or(Preset::Integer(0)),
    flag(
        "enter_when_empty",
        "Accept callers without agents",
        "Whether callers may wait although no agent has logged in",
    )
    .or(Preset::Flag(true)),
    text_of("moh", "Music on hold", "The ID of the media with the hold music", 0, 2048)
        .refers_to(super::MEDIA),
    object(
        "announcements",
        "Announcements",
        "What callers hear while they wait",
        &[
            flag(
                "position_announcements_enabled",
                "Tell callers their position",
                "Whether to announce their position",
            ),
            integer("interval", "Interval", "Seconds between two announcements", 10, 3_600)
                .unit(Unit::Seconds)
                .assumes(Preset::Integer(30)),
            text("message", "Periodic message", "The ID of the media that plays at each interval")
                .refers_to(super::MEDIA),
        ],
    ),
    list("vip_numbers", "VIP callers", "The numbers of the callers who go first", &DIALED),
    object(
        "second_tier",
        "Second tier",
        "Agents who ring only for a caller who has waited",
        &[
            list("agents", "Agents", "The IDs of these users, who are on the roster too", &ID)
                .refers_to(USER),
            integer("delay", "Delay", "How long the caller has to have waited", 1, 3_600)
                .unit(Unit::Seconds)
                .assumes(Preset::Integer(20)),
        ],
    ),
    list("pause_reasons", "Pause reasons", "What agents can choose from when they pause", &ID),
    formed("crm_url", "CRM URL", "The link for an agent who answers", 0, 2048, Form::Url),
    object(
        "breakout",
        "Callback",
        "Lets callers hang up, keep their place, and be called back",
        &[
            word("dtmf", "Callback digit", "What callers press for it", &CALLBACK_DIGITS),
            integer("attempts", "Callback attempts", "How often a caller is tried", 1, 10)
                .assumes(Preset::Integer(3)),
            integer("retry_delay", "Time between attempts", "The pause after a failure", 5, 3_600)
                .unit(Unit::Seconds)
                .assumes(Preset::Integer(300)),
        ],
    )
    .lenient(),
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
    text_of("name", "Reason", "Why the office is closed", 0, 128),
    formed("from", "First day", "The first day, such as 2026-12-24", 10, 10, Form::Date).required(),
    formed("until", "Last day", "The last day, if there are several", 10, 10, Form::Date),
    flag("yearly", "Every year", "Whether it is closed on these days each year"),
    formed(
        "start",
        "Closed from",
        "When it starts on the first day, such as 13:00",
        5,
        5,
        Form::Time,
    ),
    formed("end", "Closed until", "When it ends on the last day", 5, 5, Form::Time),
    text_of(
        "rrule",
        "Repeats (iCalendar rule)",
        "How it repeats, as in iCalendar, such as FREQ=MONTHLY;BYDAY=1MO",
        0,
        256,
    ),
    list("except", "Exceptions", "The first days of the repeats that are canceled", &DATE),
]);
const OVERRIDE: Field =
    flag("enabled", "Manual override", "Overrides the times: always on or always off");
const OVERRIDE_UNTIL: Field = integer(
    "enabled_until",
    "Override ends",
    "When `enabled` ends, in Gregorian seconds",
    0,
    INTEGER_MAX,
)
.unit(Unit::GregorianSeconds);
static RULE_FIELDS: [Field; 16] = [
    name("The name"),
    word(
        "cycle",
        "Repeats",
        "How the rule repeats",
        &["date", "daily", "weekly", "monthly", "yearly", "holidays"],
    )
    .labeled(&["Once", "Daily", "Weekly", "Monthly", "Every year", "Holidays"])
    .required(),
    formed(
        "region",
        "Public holidays of",
        "For holidays: whose public holidays, such as DE-BY",
        0,
        6,
        Form::Region,
    ),
    list("closures", "Closures", "For holidays: further days", &CLOSURE),
    integer("interval", "Interval", "Repeat every so many cycles", 1, 1_000).or(Preset::Integer(1)),
    list("days", "Days of the month", "The days of the month", &DAY),
    list("wdays", "Days of the week", "The days of the week", &WEEKDAY).labeled(&[
        "Monday",
        "Tuesday",
        "Wednesday",
        "",
        "Thursday",
        "Friday",
        "Saturday",
        "Sunday",
    ]),
    word(
        "ordinal",
        "Week of the month",
        "Which of these weekdays in the month",
        &["every", "first", "second", "third", "fourth", "fifth", "last"],
    )
    .labeled(&["All", "First", "Second", "Third", "Fourth", "Fifth", "Last"])
    .assumes(Preset::Word("first")),
    integer("month", "Month", "The month", 1, 12).assumes(Preset::Integer(1)),
    integer("start_date", "First day", "The first day, in Gregorian seconds", 0, INTEGER_MAX)
        .unit(Unit::GregorianSeconds),
    integer("time_window_start", "Start time", "The start, in seconds after midnight", 0, 86_400)
        .unit(Unit::SecondsAfterMidnight),
    integer("time_window_stop", "End time", "The end, in seconds after midnight", 0, 86_400)
        .unit(Unit::SecondsAfterMidnight)
        .assumes(Preset::Integer(86_400)),
    OVERRIDE,
    OVERRIDE_UNTIL,
    integer(
        "reset_time",
        "Back to the schedule at",
        "The time of day at which an override ends by default, in seconds after midnight",
        0,
        86_400,
    )
    .unit(Unit::SecondsAfterMidnight),
    list("allowed_users", "Who may switch it", "By phone. Without this list, anybody may", &ID)
        .refers_to(USER),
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
    list("temporal_rules", "Time rules", "The IDs of the time rules", &ID)
        .refers_to("temporal_rule"),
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

static BLOCKED_NUMBER: Kind = Kind::Object(&[text("name", "Name", "Who it is")]);
static BLACKLIST_FIELDS: [Field; 3] = [
    name("The name"),
    map("numbers", "Numbers", "The numbers of the callers, each with an object", &BLOCKED_NUMBER),
    flag(
        "should_block_anonymous",
        "Block callers who withhold their number",
        "Whether to reject callers without a number, too",
    ),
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
    text_of("description", "Description", "A description", 1, 128),
    text("org", "Organization", "The full name of the organization").stored_only(),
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
    text_of("number", "Number", "The first digits of the numbers, or a whole number", 1, 35),
    text_of("pattern", "Number pattern", "A regular expression for the numbers", 1, 256)
        .advised(advice::number_pattern),
    text_of("displayname", "Name", "The name that phones show", 1, 128),
    text_of("firstname", "First name", "The first name", 1, 128),
    text_of("lastname", "Last name", "The last name", 1, 128),
];
