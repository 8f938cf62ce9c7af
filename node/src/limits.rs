//! The limits of all modules under one path. Each is defined, with its reason, beside what it
//! limits.

pub use fipple_api::cluster::membership::TOKEN_TTL_DEFAULT_SECONDS;
pub use fipple_api::data::documents::{API_CHANGES_WAIT_MAX_SECONDS, API_PAGE_ROWS_DEFAULT};
pub use fipple_cluster::limits::*;
pub use fipple_control::attached::appoint::{
    APPOINT_CONCURRENCY, APPOINT_SINGLY_MAX, APPOINT_TIMEOUT_MS,
};
pub use fipple_control::attached::claims::EPOCH_MAX;
pub use fipple_control::attached::clock::CLOCK_SET_BACK_US;
pub use fipple_control::attached::commands::{CONVERSATION_LEFT_MS, CONVERSATION_LOOK_MS};
pub use fipple_control::attached::inventory::{INVENTORY_LATE_MS, INVENTORY_SILENT_MS};
pub use fipple_control::attached::lease::{LEASE_LEFT_SECONDS, LEASE_NODES_PER_COMMAND};
pub use fipple_control::attached::measure::TAKEOVER_COUNTED_MS;
pub use fipple_control::attached::outcomes::{
    BRIDGE_OBSERVED_MS, COMMAND_BEGINS_MS, COMMAND_OBSERVED_MS, DIGITS_AWAITED_MS,
};
pub use fipple_control::attached::queue::{COMMANDS_UNSTARTED_MAX, UNSTARTED_FORGOTTEN_MS};
pub use fipple_control::attached::reach::{OWNER_ANSWER_MS, OWNER_MISSED_MAX, OWNERS_ASKED_MS};
pub use fipple_control::attached::serving::{
    EVENTS_CHECK_MS, RECONCILE_INTERVAL_MS, SCRIPTS_INTERVAL_MS, SHOW_CHANNELS_LAG_MS,
};
pub use fipple_control::attached::session::GATE_HEARD_MAX;
pub use fipple_control::attached::spare_cpu::SPARE_CPU_PERCENT;
pub use fipple_control::attached::standing::UNKNOWN_NODE_GRACE_MS;
pub use fipple_control::attached::supervisor::{
    SWITCH_RECONNECT_FIRST_MS, SWITCH_RECONNECT_LONGEST_MS, SWITCH_RESTART_MS, SWITCH_RETURN_MS,
};
pub use fipple_control::attached::switch::EPOCH_RAISED_PAUSE_MS;
pub use fipple_control::attached::table::{TABLE_ENDED_CHANNELS, TABLE_MAX_CHANNELS};
pub use fipple_control::attached::trace::{
    TRACE_ANSWER_ENTRIES, TRACE_CALL_BYTES, TRACE_ENTRIES, TRACE_MAX_BYTES,
};
pub use fipple_control::calls::attendance::{OWNED_RETURN_MS, OWNED_UNATTENDED_MS};
pub use fipple_control::calls::listing::{LIST_MAX_CHANNELS, LIST_PAGE_CHANNELS, LIST_TIMEOUT_MS};
pub use fipple_control::calls::load::{LOAD_INTERVAL, LOAD_TOLD_AT_ONCE};
pub use fipple_control::calls::locations::LOCATIONS_KEPT;
pub use fipple_control::calls::owned::{
    FLOW_TIMER_MS, OWNED_ASK_BURST, OWNED_MAX_CALLS, OWNED_QUIET_MS, OWNED_WITH_EDGES_MAX_CALLS,
    STEP_REQUEST_TIMEOUT_MS,
};
pub use fipple_control::calls::recovered::LOST_CALLS_MAX;
pub use fipple_control::calls::route::{
    COMMAND_ATTEMPT_MS, COMMAND_DEADLINE_MS, COMMAND_RETRY_MS, DIGITS_WAIT_SECONDS,
    FIND_TIMEOUT_MS, OUT_OF_REACH_MS,
};
pub use fipple_control::calls::trace::TRACE_TIMEOUT_MS;
pub use fipple_control::calls::{APPOINT_RETRY_MS, DRAIN_TIMEOUT_MS, SHUTDOWN_TIMEOUT_MS};
pub use fipple_control::switch::answers::COMMAND_IDS_KEPT;
pub use fipple_control::switch::attachment::{COMMAND_HOP_MS, SWITCH_JOB_TIMEOUT_MS};
pub use fipple_control::switch::check::{
    SWITCH_CHECK_EVENT_MS, SWITCH_SESSIONS_MAX_SHIPPED, SWITCH_SESSIONS_PER_SECOND_SHIPPED,
};
pub use fipple_control::switch::commands::DTMF_DIGITS_MAX;
pub use fipple_control::switch::connection::{
    GATE_COMMANDS_RESERVED, SWITCH_OUTGOING_MAX_BYTES, SWITCH_PENDING_COMMANDS, SWITCH_PENDING_JOBS,
};
pub use fipple_control::switch::dump::CHANNEL_TEXT_MAX_BYTES;
pub use fipple_control::switch::fallback::{
    FALLBACK_SECONDS_DEFAULT, FALLBACK_SECONDS_MAX, FALLBACK_SECONDS_MIN,
    LEASE_GRANULARITY_SECONDS, LEASE_RENEWAL_SECONDS, LEASE_WATCHDOG_SECONDS, NAME_MAX_BYTES,
    TAKEOVER_WORST_MS,
};
pub use fipple_control::switch::login::{SWITCH_CONNECT_TIMEOUT_MS, SWITCH_LOGIN_TIMEOUT_MS};
pub use fipple_control::switch::originate::ORIGINATE_TIMEOUT_SECONDS;
pub use fipple_control::switch::pace::{
    SWITCH_REPLY_LONGEST_MS, SWITCH_REPLY_TIMEOUT_MS, SWITCH_SLOW_MS,
};
pub use fipple_control::switch::run::{RUN_ARGUMENTS_MAX_BYTES, RUN_STEPS_MAX};
pub use fipple_control::switch::shown::REPLY_QUOTED_CHARACTERS;
pub use fipple_control::switch::takeover::{SCRIPT_CALLS_MAX, SNAPSHOT_CONCURRENCY};
pub use fipple_pbx::accounts::audit::{AUDIT_KEPT_MS, AUDIT_KEPT_ROWS, AUDIT_PRUNED_ROWS};
pub use fipple_pbx::accounts::changes::{FEEDS_ACCOUNT_MAX, FEEDS_MAX};
pub use fipple_pbx::accounts::collections::{LIST_BATCH_ROWS, LIST_SCANNED_MAX, WRITE_ATTEMPTS};
pub use fipple_pbx::accounts::credentials::{ACCOUNT_KEYS_KEPT, ACCOUNT_KEYS_KEPT_FOR};
pub use fipple_pbx::accounts::filters::{API_PAGE_ROWS_MAX, LIST_ROWS_DEFAULT, UNPAGED_ROWS_MAX};
pub use fipple_pbx::accounts::quantities::ACCOUNT_PAID_CALLS;
pub use fipple_pbx::accounts::rate_limits::{
    ACCOUNT_LARGE_BYTES_BURST, ACCOUNT_LARGE_BYTES_PER_SECOND, ACCOUNT_REQUESTS_BURST,
    ACCOUNT_REQUESTS_PER_SECOND, LARGE_DOCUMENT_BYTES, LOGIN_FAILURES_BURST,
    LOGIN_FAILURES_PER_SECOND, RATES_KEPT,
};
pub use fipple_pbx::accounts::sessions::{ENDED_SESSIONS_KEPT, SESSION_SECONDS};
pub use fipple_protocol::limits::{
    GATE_CHECK_MS, GATE_DETACH_MS, GATE_PATIENCE_MS, GATE_UNREAD_MS,
};
pub use fipple_services::notices::CERTIFICATE_WARNING_BEFORE_END;
pub use fipple_services::runtime::http::body::{API_BODY_MAX_BYTES, API_BODY_READ_TIMEOUT};
pub use fipple_services::runtime::http::capacity::{
    API_LISTENERS_MAX, API_REQUESTS_MAX, API_REQUESTS_RESERVED, API_TURN_TIMEOUT, API_UPLOADS_MAX,
    API_WAITING_MAX,
};
pub use fipple_services::runtime::http::refusal::API_RETRY_AFTER_SECONDS;
pub use fipple_services::runtime::http::server::{
    API_ACCEPT_RETRY, API_CONNECTIONS_MAX, API_CROWDED_HEADER_READ_TIMEOUT, API_HEADER_MAX_BYTES,
    API_HEADER_READ_TIMEOUT, API_STOP_TIMEOUT, API_TLS_HANDSHAKE_TIMEOUT, API_WRITE_STALL_TIMEOUT,
};
pub use fipple_services::runtime::support::RECENT_LOG_BYTES;
pub use fipple_store::documents::fetching::{FETCH_TIMEOUT, FETCH_TURN};
pub use fipple_store::documents::partial_replica::PULL_TIMEOUT;
pub use fipple_store::documents::replication::{
    PUSH_BRANCHES, PUSH_DIRECT_MEMBERS, REPLICATION_INTERVAL, RESERVATION_MESSAGE_BYTES,
};
pub use fipple_store::documents::reservations::{
    RESERVATION, RESERVATION_TIMEOUT, RESERVATIONS_MAX,
};
pub use fipple_store::documents::writing::WAITING_WRITES;
pub use fipple_store::documents::{PROBED_BYTES, PUSHED_CHANGES, REPLICATION_QUEUE_MESSAGES};

pub use crate::cli::backup::{RESTORED_BYTES, RESTORED_DOCUMENTS};
#[cfg(feature = "demo")]
pub use crate::cli::demo::figures::DEMO_SAMPLES_MAX;
#[cfg(feature = "demo")]
pub use crate::cli::demo::nodes::{DEMO_LAST_WORDS_LINES, DEMO_POLL_TIMEOUT};
#[cfg(feature = "demo")]
pub use crate::cli::demo::show::{DEMO_DRAIN_TIMEOUT, DEMO_START_TIMEOUT};
#[cfg(feature = "demo")]
pub use crate::cli::demo::traffic::DEMO_FAULTS_MAX;
pub use crate::cli::documents::CLIENT_PULL_TIMEOUT;
pub use crate::cli::terminal::client::{
    CLIENT_ANSWER_MAX_BYTES, CLIENT_ANSWER_TIMEOUT, CLIENT_CONNECT_TIMEOUT,
};
