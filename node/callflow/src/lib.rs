//! What a call does next: flows, their steps, and the checks on what operators write.
//!
//! Everything here is pure. A flow decides which application of the switch comes next; the crate
//! `fipple` runs each step exactly once.

pub mod application;
pub mod application_vars;
mod attempts;
mod breakout;
mod call_rules;
mod caller;
mod carriers;
mod closures;
mod detours;
mod dial;
mod dialplan;
pub mod engine;
mod fixed_texts;
mod forwarding;
mod holidays;
pub mod language;
mod modules;
mod music;
pub mod number;
mod phones;
pub mod policy;
mod privacy;
mod prompts;
mod recording;
mod roster;
mod routing;
pub mod schema;
mod sound;
mod speech;
mod stream;
mod text;
mod time;
mod tone;
mod trail;
mod users;
mod vacant;

#[cfg(test)]
#[path = "../../../tests/fixtures/rules/mod.rs"]
mod vectors;

pub use breakout::{CALLBACK_DIGITS, CALLBACK_PAYER, callback_line};
pub use call_rules::{EXCEPTIONS_MAX, RulePreview, preview_rules};
pub use carriers::{
    ALLOWED_HEADERS, COST, EmergencyInvite, FRAUD_ALARM, NO_CREDIT, NUMBER_FORMATS, PRICE,
    RATED_NUMBER, RESALE, allowed_headers, carrier_problems, gateway_name, shows_forwarded_caller,
};
pub use detours::silent_exits;
pub use fipple_protocol::call::{
    Action, CollectDigits, Flow, InvalidField, InvalidFlow, Step, is_cause,
};
pub use fipple_protocol::limits::{
    BRIDGE_TIMEOUT_MAX_SECONDS, DIGITS_MAX, DIGITS_TIMEOUT_MAX_MS, DIGITS_TRIES_MAX,
    FLOW_MAX_STEPS, FLOW_NAME_MAX_BYTES, RECORD_MAX_SECONDS, STEP_MAX_BYTES,
};
pub use fixed_texts::{FixedTexts, texts_after};
pub use holidays::{REGIONS, holidays};
pub use modules::{
    AgentChange, FAX, LIST_ENTRIES, MESSAGE, PREFIX, QUEUE, RECORDING, agent_change,
    channel_variables, has_conference_number, is_dtmf, is_for_applications, is_for_twilio,
    menu_choice, message_request, placed_call, placed_cursor, queue_name, room_name,
    screening_branch, screening_cursor, switches_rule,
};
pub use phones::AUTO_ANSWER_ALERT;
pub use privacy::Privacy;
pub use prompts::{sample_utterance, switch_prompts, switch_texts};
pub use recording::queue_recording;
pub use roster::{Roster, hold_music};
pub use routing::{Routing, Selected, pattern};
pub use sound::is_url;
pub use speech::{FLITE, Pace, SPEECH_MAX, SpeechRequest, Utterance};
pub use stream::{STREAM_SCRIPT, is_stream_url, listen_argument, stream_wish};
pub use text::display_name;
pub use time::{
    GREGORIAN_1970_S, is_date, is_timezone, local_time, override_end, rule_applies, system_timezone,
};
pub use users::{lamp, presence_id, user_of};
pub use vacant::{FORMER_EXTENSION, Numbering, former_extension_id, is_extension};
