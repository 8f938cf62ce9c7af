//! Re-exports the limits of all modules. Each is defined, with its reason, next to what it limits.

pub use crate::api::general::GLOBALS_MAX;
pub use crate::applications::APPLICATION_DEPTH_MAX;
pub use crate::applications::media::TAPS_MAX;
pub use crate::attempt::DIALLED_LEGS_MAX;
pub use crate::bus::REPLY_MAX_BYTES;
pub use crate::carrier::SOCKET_READ_BYTES;
pub use crate::channel::TURNS_PER_MOMENT_MAX;
pub use crate::commands::CONNECTION_INPUT_MAX_BYTES;
pub use crate::conference::{CONFERENCE_FILES_MAX, CONFERENCES_MAX};
pub use crate::config::{
    DISPATCH_QUEUE_MAX, LISTENER_QUEUE_MAX, SESSIONS_MAX, UNWRITTEN_MAX_BYTES,
};
pub use crate::connection::REQUEST;
pub use crate::database::{DATABASE_KEYS_MAX, LIMITS_MAX};
pub use crate::disk::DISK_MAX_BYTES;
pub use crate::expansion::EXPANSION_DEPTH_MAX;
pub use crate::expansion::EXPANSIONS_MAX;
pub use crate::far_end::FAR_END_STEPS_MAX;
pub use crate::fence::LEDGER_STEPS_MAX;
pub use crate::hash::HASH_KEYS_MAX;
pub use crate::hold::HOLDS_MAX;
pub use crate::journal::JOURNAL_ENTRIES_MAX;
pub use crate::ledger::{LEDGER_ENDED_CALLS_MAX, LEDGER_EXECUTIONS_MAX};
pub use crate::lua::command::SCRIPT_DEPTH_MAX;
pub use crate::lua::state::{SCRIPT_INSTRUCTIONS_MAX, SCRIPT_MEMORY_MAX_BYTES};
pub use crate::lua::{SCRIPT_SLEEP_MAX, SCRIPT_STATES_IDLE_MAX};
pub use crate::party::PARTY_NOTES_MAX;
pub use crate::registrar::REGISTRATIONS_MAX;
pub use crate::schedule::TASKS_MAX;
pub use crate::scope::VARIABLES_MAX;
pub use crate::sendmsg::{LOOPS_MAX, PRIVATE_QUEUE_MAX};
pub use crate::server::{SERVER_INPUT_MAX, SERVER_REQUESTS_MAX};
pub use crate::subscription::FILTERS_MAX;
pub use crate::switch::WAIT_MAX;
pub use crate::thread::{APPLICATIONS_PER_TURN_MAX, MAX_FORWARDS, TURN_PAUSE};
pub use crate::traffic::TRAFFIC_MAX_PER_SECOND;
pub use crate::variables::VARIABLE_MAX_BYTES;
pub use crate::xml_curl::{CACHED_USERS_MAX, DIRECTORY_ANSWER_MAX_BYTES, LOOKUPS_MAX};
