//! Compiles only while each public path of 0.3.0 exists. To move or rename one, leave a `pub use`.

#![cfg(all(unix, feature = "demo"))]
#![allow(unused_imports, reason = "the imports are the test")]

mod node {
    use ::fipple::accounts::{
        Accounts as _, Below as _, Caller as _, Changes as _, Edit as _, Feed as _, Imported as _,
        Login as _, Page as _, Place as _, Problems as _, Query as _, Reach as _, Rejection as _,
        Requester as _, Rights as _, Session as _, Shown as _, UserLogin as _, types as _,
    };
    use ::fipple::api::{
        KeyDigest as _, PublishedApi as _, TOKEN_HEADER as _, TlsMaterial as _,
        ensure_admin_key as _, read_admin_key as _,
    };
    use ::fipple::calls::{
        APPOINT_RETRY_MS as _, AccountCall as _, CallMetrics as _, CallTrace as _, Callflows as _,
        Calls as _, CallsConfig as _, Commanded as _, DRAIN_TIMEOUT_MS as _, Listing as _,
        Originated as _, SHUTDOWN_TIMEOUT_MS as _, SwitchStore as _,
    };
    use ::fipple::cli::demo::{DemoArguments as _, run as _};
    use ::fipple::cli::log_filter::parse as _;
    use ::fipple::cli::{Client as _, Reply as _, main as _};
    use ::fipple::config::{
        CONFIG_FILE as _, Config as _, FlowList as _, LogFormat as _, LogSettings as _,
        Settings as _, SwitchSettings as _, TlsSettings as _,
    };
    use ::fipple::documents::{
        Action as _, BACKUP_FORMAT as _, Backup as _, CLUSTER_DATABASE as _, Change as _,
        Documents as _, FormatState as _, HIDDEN as _, Kept as _, Metrics as _, PROBED_BYTES as _,
        PUSHED_CHANGES as _, Pulled as _, REPLICATION_QUEUE_MESSAGES as _, Restored as _,
        SECRET_FIELDS as _, SavedDocument as _, TYPE_INDEX as _, document_of as _, redact as _,
        redacted as _,
    };
    use ::fipple::limits::{
        ACCOUNT_KEYS_KEPT as _, ACCOUNT_KEYS_KEPT_FOR as _, ACCOUNT_LARGE_BYTES_BURST as _,
        ACCOUNT_LARGE_BYTES_PER_SECOND as _, ACCOUNT_PAID_CALLS as _, ACCOUNT_REQUESTS_BURST as _,
        ACCOUNT_REQUESTS_PER_SECOND as _, ACCUSATION_INTERVAL as _, API_ACCEPT_RETRY as _,
        API_BODY_MAX_BYTES as _, API_BODY_READ_TIMEOUT as _, API_CHANGES_WAIT_MAX_SECONDS as _,
        API_CONNECTIONS_MAX as _, API_CROWDED_HEADER_READ_TIMEOUT as _, API_HEADER_MAX_BYTES as _,
        API_HEADER_READ_TIMEOUT as _, API_LISTENERS_MAX as _, API_PAGE_ROWS_DEFAULT as _,
        API_PAGE_ROWS_MAX as _, API_REQUEST_ID_MAX_BYTES as _, API_REQUESTS_MAX as _,
        API_REQUESTS_RESERVED as _, API_RETRY_AFTER_SECONDS as _, API_STOP_TIMEOUT as _,
        API_TLS_HANDSHAKE_TIMEOUT as _, API_TURN_TIMEOUT as _, API_UPLOADS_MAX as _,
        API_WAITING_MAX as _, API_WRITE_STALL_TIMEOUT as _, APPOINT_CONCURRENCY as _,
        APPOINT_RETRY_MS as _, APPOINT_SINGLY_MAX as _, APPOINT_TIMEOUT_MS as _,
        AUDIT_KEPT_MS as _, AUDIT_KEPT_ROWS as _, AUDIT_PRUNED_ROWS as _,
        AUTHORITY_LOST_AFTER_MS as _, BRIDGE_OBSERVED_MS as _, BULK_QUEUE_FRAMES as _,
        CERTIFICATE_BACKDATE as _, CERTIFICATE_CHECK_TICKS as _, CERTIFICATE_LIFETIME as _,
        CERTIFICATE_RENEWAL_BEFORE_END as _, CERTIFICATE_WARNING_BEFORE_END as _,
        CHANNEL_TEXT_MAX_BYTES as _, CLIENT_ANSWER_MAX_BYTES as _, CLIENT_ANSWER_TIMEOUT as _,
        CLIENT_CONNECT_TIMEOUT as _, CLIENT_PULL_TIMEOUT as _, CLOCK_BEHIND_MS as _,
        CLOCK_SET_BACK_US as _, CLOCK_SKEW_MAX_MS as _, CLUSTER_NAME_MAX_BYTES as _,
        COMMAND_ATTEMPT_MS as _, COMMAND_BEGINS_MS as _, COMMAND_DEADLINE_MS as _,
        COMMAND_HOP_MS as _, COMMAND_IDS_KEPT as _, COMMAND_OBSERVED_MS as _,
        COMMAND_RETRY_MS as _, COMMANDS_UNSTARTED_MAX as _, COMPARISON_INTERVAL as _,
        CONTROL_MESSAGE_MAX_BYTES as _, CONTROL_QUEUE_FRAMES as _, CONVERSATION_LEFT_MS as _,
        CONVERSATION_LOOK_MS as _, DEMO_DRAIN_TIMEOUT as _, DEMO_FAULTS_MAX as _,
        DEMO_LAST_WORDS_LINES as _, DEMO_POLL_TIMEOUT as _, DEMO_SAMPLES_MAX as _,
        DEMO_START_TIMEOUT as _, DIAL_ADDRESSES as _, DIAL_BACKOFF_MAX as _, DIAL_BACKOFF_MIN as _,
        DIGITS_AWAITED_MS as _, DIGITS_WAIT_SECONDS as _, DOCUMENT_QUEUE_FRAMES as _,
        DOOR_ANSWER_MAX_BYTES as _, DOOR_ASK_MAX_BYTES as _, DOOR_TIMEOUT as _,
        DOWN_MEMBER_MEMORY as _, DRAIN_TIMEOUT_MS as _, DTMF_DIGITS_MAX as _,
        DUPLICATE_LINGER as _, EARLIEST_UNIX_MS as _, EDGE_MESSAGES_BURST as _,
        EDGE_MESSAGES_PER_SECOND as _, ENDED_SESSIONS_KEPT as _, EPOCH_MAX as _,
        EPOCH_RAISED_PAUSE_MS as _, EVENT_QUEUE_FRAMES as _, EVENT_STREAMS as _,
        EVENTS_CHECK_MS as _, FACT_TEXT_MAX_BYTES as _, FACTS_ANNEX_MAX_BYTES as _,
        FACTS_BURST as _, FACTS_INTERVAL as _, FACTS_MAX_BYTES as _, FACTS_SIGNED_MAX_BYTES as _,
        FALLBACK_SECONDS_DEFAULT as _, FALLBACK_SECONDS_MAX as _, FALLBACK_SECONDS_MIN as _,
        FEEDS_ACCOUNT_MAX as _, FEEDS_MAX as _, FETCH_TIMEOUT as _, FETCH_TURN as _,
        FIND_TIMEOUT_MS as _, FLOW_TIMER_MS as _, GATE_CHECK_MS as _, GATE_COMMANDS_RESERVED as _,
        GATE_DETACH_MS as _, GATE_HEARD_MAX as _, GATE_PATIENCE_MS as _, GATE_UNREAD_MS as _,
        GOSSIP_QUEUE as _, INVENTORY_LATE_MS as _, INVENTORY_SILENT_MS as _, JOIN_STAGGER as _,
        LARGE_DOCUMENT_BYTES as _, LEASE_GRANULARITY_SECONDS as _, LEASE_LEFT_SECONDS as _,
        LEASE_NODES_PER_COMMAND as _, LEASE_RENEWAL_SECONDS as _, LEASE_WATCHDOG_SECONDS as _,
        LIST_BATCH_ROWS as _, LIST_MAX_CHANNELS as _, LIST_PAGE_CHANNELS as _,
        LIST_ROWS_DEFAULT as _, LIST_SCANNED_MAX as _, LIST_TIMEOUT_MS as _, LOAD_INTERVAL as _,
        LOAD_TOLD_AT_ONCE as _, LOCATIONS_KEPT as _, LOGIN_FAILURES_BURST as _,
        LOGIN_FAILURES_PER_SECOND as _, LOST_CALLS_MAX as _, MEMBERS as _, NAME_MAX_BYTES as _,
        ORIGINATE_TIMEOUT_SECONDS as _, OUT_OF_REACH_MS as _, OWNED_ASK_BURST as _,
        OWNED_MAX_CALLS as _, OWNED_QUIET_MS as _, OWNED_RETURN_MS as _, OWNED_UNATTENDED_MS as _,
        OWNED_WITH_EDGES_MAX_CALLS as _, OWNER_ANSWER_MS as _, OWNER_MISSED_MAX as _,
        OWNERS_ASKED_MS as _, PENDING_REQUESTS as _, PROBED_BYTES as _, PULL_TIMEOUT as _,
        PUSH_BRANCHES as _, PUSH_DIRECT_MEMBERS as _, PUSHED_CHANGES as _, QUIC_CLOSE_TICK as _,
        QUIC_CLOSE_TIMEOUT as _, QUIC_CONNECTION_WINDOW_BYTES as _,
        QUIC_DATAGRAM_BUFFER_BYTES as _, QUIC_HANDSHAKE_MAX_BYTES as _, QUIC_HANDSHAKE_PIECES as _,
        QUIC_HANDSHAKE_TIMEOUT as _, QUIC_HANDSHAKES as _, QUIC_HANDSHAKES_KNOWN as _,
        QUIC_HANDSHAKES_UNVALIDATED as _, QUIC_IDLE_TIMEOUT as _, QUIC_INCOMING as _,
        QUIC_INCOMING_BUFFER_BYTES as _, QUIC_INITIAL_RTT as _, QUIC_KEEP_ALIVE as _,
        QUIC_PACKET_BYTES as _, QUIC_STRANGER_PIECES as _, QUIC_STRANGER_STREAMS as _,
        QUIC_STRANGER_WINDOW_BYTES as _, QUIC_STREAM_WINDOW_BYTES as _, QUIC_STREAMS as _,
        RATES_KEPT as _, READ_CHUNK_BYTES as _, RECENT_LOG_BYTES as _, RECONCILE_INTERVAL_MS as _,
        REFUSED_FACTS as _, REGISTRY_COMPARISON_INTERVAL as _, REGISTRY_CONFIRMED_MAX as _,
        REGISTRY_EXCLUSIONS_MAX as _, REGISTRY_KEPT_MAX as _, REGISTRY_STATEMENTS_MAX as _,
        RELAY_BURST_BYTES as _, RELAY_BYTES_PER_SECOND as _, RELAY_HALVES as _,
        RELAY_QUEUE_PACKETS as _, RELAY_SILENCE as _, RELAY_UNANSWERED_PACKETS as _,
        RELAY_WHOLE_MAX_BYTES as _, RELAYS as _, RENEWAL_PAUSE as _, REPLICATION_INTERVAL as _,
        REPLICATION_QUEUE_MESSAGES as _, REPLY_QUOTED_CHARACTERS as _, REQUESTS_IN_FLIGHT as _,
        RESERVATION as _, RESERVATION_MESSAGE_BYTES as _, RESERVATION_TIMEOUT as _,
        RESERVATIONS_MAX as _, RESTORED_BYTES as _, RESTORED_DOCUMENTS as _,
        RUN_ARGUMENTS_MAX_BYTES as _, RUN_STEPS_MAX as _, SCRIPT_CALLS_MAX as _,
        SCRIPTS_INTERVAL_MS as _, SEED_ADDRESSES_MAX as _, SEED_INTERVAL as _, SEED_RETRY as _,
        SESSION_SECONDS as _, SHOW_CHANNELS_LAG_MS as _, SHUTDOWN_TIMEOUT_MS as _,
        SIGNAL_QUEUE as _, SIMULTANEOUS_DIAL as _, SNAPSHOT_CONCURRENCY as _,
        SPARE_CPU_PERCENT as _, STANDBYS as _, STATEMENT_MAX_BYTES as _, STATEMENT_QUEUE as _,
        STEP_REQUEST_TIMEOUT_MS as _, STORE_QUEUE_JOBS as _, STRANGER_BURST as _,
        STRANGER_INTERVAL as _, STRANGER_SOURCES as _, SWITCH_CHECK_EVENT_MS as _,
        SWITCH_CONNECT_TIMEOUT_MS as _, SWITCH_JOB_TIMEOUT_MS as _, SWITCH_LOGIN_TIMEOUT_MS as _,
        SWITCH_OUTGOING_MAX_BYTES as _, SWITCH_PENDING_COMMANDS as _, SWITCH_PENDING_JOBS as _,
        SWITCH_RECONNECT_FIRST_MS as _, SWITCH_RECONNECT_LONGEST_MS as _,
        SWITCH_REPLY_LONGEST_MS as _, SWITCH_REPLY_TIMEOUT_MS as _, SWITCH_RESTART_MS as _,
        SWITCH_RETURN_MS as _, SWITCH_SESSIONS_MAX_SHIPPED as _,
        SWITCH_SESSIONS_PER_SECOND_SHIPPED as _, SWITCH_SLOW_MS as _, TABLE_ENDED_CHANNELS as _,
        TABLE_MAX_CHANNELS as _, TAKEOVER_COUNTED_MS as _, TAKEOVER_WORST_MS as _,
        TCP_UNACKNOWLEDGED_MAX_MS as _, TOKEN_TTL_DEFAULT_SECONDS as _, TOKEN_USES_MAX as _,
        TOKENS_MAX as _, TRACE_ANSWER_ENTRIES as _, TRACE_CALL_BYTES as _, TRACE_ENTRIES as _,
        TRACE_MAX_BYTES as _, TRACE_TIMEOUT_MS as _, UNKNOWN_NODE_GRACE_MS as _,
        UNPAGED_ROWS_MAX as _, UNREAD_ANSWERS_KIB as _, UNSTARTED_FORGOTTEN_MS as _,
        WAITING_WRITES as _, WRITE_ATTEMPTS as _, WRITE_BATCH_FRAMES as _,
    };
    use ::fipple::planted::{Inspector as _, Planted as _};
    use ::fipple::streams::relay as _;
    use ::fipple::switch::{
        Fallback as _, Fence as _, Finding as _, Folders as _, SwitchConfig as _, Verdict as _,
        check as _, tunnel as _,
    };
    use ::fipple::{
        Error as _, Node as _, RecentLog as _, cluster as _, demo as _, metrics as _, net as _,
    };
}

mod api {
    use ::fipple_api::cluster::join_commands::{for_seeds as _, local_seed as _};
    use ::fipple_api::cluster::membership::TOKEN_TTL_DEFAULT_SECONDS as _;
    use ::fipple_api::cluster::{self as _};
    use ::fipple_api::data::documents::{
        API_CHANGES_WAIT_MAX_SECONDS as _, API_PAGE_ROWS_DEFAULT as _,
    };
    use ::fipple_api::data::formats::ROUTE as _;
    use ::fipple_api::data::{self as _};
    use ::fipple_api::http::body::{API_BODY_MAX_BYTES as _, API_BODY_READ_TIMEOUT as _};
    use ::fipple_api::http::capacity::{
        API_LISTENERS_MAX as _, API_REQUESTS_MAX as _, API_REQUESTS_RESERVED as _,
        API_TURN_TIMEOUT as _, API_UPLOADS_MAX as _, API_WAITING_MAX as _,
    };
    use ::fipple_api::http::refusal::API_RETRY_AFTER_SECONDS as _;
    use ::fipple_api::http::server::{
        API_ACCEPT_RETRY as _, API_CONNECTIONS_MAX as _, API_CROWDED_HEADER_READ_TIMEOUT as _,
        API_HEADER_MAX_BYTES as _, API_HEADER_READ_TIMEOUT as _, API_STOP_TIMEOUT as _,
        API_TLS_HANDSHAKE_TIMEOUT as _, API_WRITE_STALL_TIMEOUT as _, Listening as _,
    };
    use ::fipple_api::http::{self as _};
    use ::fipple_api::support::{
        RECENT_LOG_BYTES as _, RecentLog as _, Support as _, registry as _,
    };
    use ::fipple_api::{
        AdminKey as _, Api as _, ApiSettings as _, CHALLENGE_HEADER as _, IDEMPOTENCY_KEY as _,
        KeyDigest as _, Listening as _, PROOF as _, PublishedApi as _, ShownCertificate as _,
        TOKEN_HEADER as _, TlsMaterial as _, acceptor as _, check_certificate as _,
        ensure_admin_key as _, operations as _, read_admin_key as _,
    };
}

mod audio {
    use ::fipple_audio::g711::SILENCE as _;
    use ::fipple_audio::leg::{Effects as _, Hangup as _, Heard as _, Leg as _};
    use ::fipple_audio::playout::{Overflow as _, Playout as _, WAITING_MAX_BYTES as _};
    use ::fipple_audio::replay::Replay as _;
    use ::fipple_audio::resampling::Resampling as _;
    use ::fipple_audio::rtp::{PCMU as _, Packet as _, Sender as _, SoundPacket as _};
    use ::fipple_audio::sdp::Description as _;
    use ::fipple_audio::sip::Message as _;
    use ::fipple_audio::twilio::{
        ATTEMPT as _, CONNECTED as _, HandOver as _, Order as _, Start as _, Track as _,
        Writer as _, call_of as _, call_sid as _,
    };
    use ::fipple_audio::{FRAME_BYTES as _, FRAME_MS as _, Frame as _};
}

mod base {
    use ::fipple_base::address::{
        is_address as _, is_web_name as _, reachable as _, with_default_port as _,
        without_credentials as _,
    };
    use ::fipple_base::email_address::{addresses as _, is_address as _};
    use ::fipple_base::embedded::Packed as _;
    use ::fipple_base::encoding::decode as _;
    use ::fipple_base::error::{Error as _, has_unit as _, start_command as _};
    use ::fipple_base::external::{
        Problem as _, configuration as _, connect as _, connect_to_any as _, encrypt as _,
        handshake as _, trusting as _,
    };
    use ::fipple_base::fair_share::{Share as _, Shares as _, Who as _};
    use ::fipple_base::hex::{from_hex as _, mac as _, to_hex as _};
    use ::fipple_base::http_client::{
        Body as _, Connection as _, Request as _, Response as _, ResponseBody as _, send_once as _,
    };
    use ::fipple_base::message::{
        CATALOG as _, CODES as _, Coded as _, Codes as _, Message as _, take_codes as _,
    };
    use ::fipple_base::outages::{Kind as _, Outages as _, Service as _};
    use ::fipple_base::passwords::{PHONE_PASSWORD_LENGTH as _, drawn as _, password as _};
    use ::fipple_base::peer_requests::{ANSWER_TIMEOUT as _, Questions as _, ask as _};
    use ::fipple_base::pem::certified_key as _;
    use ::fipple_base::percent::{ESCAPED as _, decoded as _, encoded as _};
    use ::fipple_base::pinned::{connect as _, presented as _};
    use ::fipple_base::problems::{Problems as _, UNUSABLE as _};
    use ::fipple_base::rejection::Rejection as _;
    use ::fipple_base::s3::{Client as _, Object as _, Settings as _, failed as _};
    use ::fipple_base::stun::{
        DEFAULT_SERVER as _, SERVER_QUESTION as _, chosen_server as _, public_address as _,
    };
    use ::fipple_base::tasks::{Tasks as _, run_main as _};
    use ::fipple_base::testing::{TestDirectory as _, api as _};
    use ::fipple_base::topic::Topic as _;
    use ::fipple_base::udp::{Socket as _, ask as _, ask_from as _};
    use ::fipple_base::{Error as _, message as _};
}

mod callflow {
    use ::fipple_callflow::application::{
        ARRIVED as _, Callback as _, LIMITED as _, Occasion as _, Report as _, Request as _,
        Status as _, request_id as _, unreported as _,
    };
    use ::fipple_callflow::application_vars::{
        MAX_BYTES as _, VARIABLE as _, fitting as _, read as _,
    };
    use ::fipple_callflow::engine::{
        Account as _, Application as _, CURSOR_MAX_BYTES as _, Compiler as _, Cursor as _,
        Decision as _, Facts as _, Fields as _, HOPS_MAX as _, Interruption as _,
        InvalidCursor as _, MOVES_MAX as _, Node as _, Outcome as _, PROGRAM_MAX_NODES as _,
        Problem as _, Program as _, RECALL_STEP as _, Route as _, Then as _, Wanted as _,
        Write as _, check as _, check_with_kinds as _, explain as _, is_mid_speech as _, next as _,
        planned_after as _, program_finding as _, references as _, silent_member as _,
        step_findings as _, text as _, useless_step as _, uses_variables as _,
    };
    use ::fipple_callflow::language::{
        DEFAULT_LANGUAGE as _, Language as _, fill as _, is_prompt as _, language_tag as _,
    };
    use ::fipple_callflow::number::{
        ALWAYS_EMERGENCY as _, Class as _, Cost as _, DID_SOURCES as _, Dialed as _,
        EmergencyAliases as _, Format as _, OUTSIDE_LINE_EMERGENCY as _, account_country as _,
        caller_in_e164 as _, calling_code as _, country_code as _, country_of as _, did_in as _,
        did_variable as _, emergency_meant as _, emergency_numbers as _, formats as _,
        formatted as _, has_emergency_numbers as _, is_emergency as _, is_possible as _,
        is_routable as _, normalized as _, prefixes_of_country as _, read as _,
        without_end_key as _,
    };
    use ::fipple_callflow::policy::{
        CallLimit as _, Chain as _, Denial as _, Holder as _, Originated as _, Origination as _,
        Permit as _, Quote as _, Ranges as _, Reason as _, TrunkRoute as _, Verdict as _,
        check as _, originate as _,
    };
    use ::fipple_callflow::schema::advice::{
        Advice as _, caller_id as _, language as _, media as _, media_or_url as _, music as _,
        national_pattern as _, number as _, number_pattern as _, one_of as _, prompt as _,
        service_url as _,
    };
    use ::fipple_callflow::schema::check::{
        ADVISED_MAX as _, FINDINGS_MAX as _, Usable as _, errors as _, findings as _,
        flow_findings as _, is_private as _,
    };
    use ::fipple_callflow::schema::{
        ANY_TEXT as _, Branch as _, BranchKeys as _, Category as _, DIALECT as _, Effect as _,
        Field as _, Finding as _, Form as _, ID as _, INHERIT as _, Kind as _, Link as _,
        Preset as _, Reference as _, Rewrite as _, SKIP as _, STEP as _, StepType as _,
        Strictness as _, Target as _, Unit as _, Writer as _, amount as _, correct as _,
        either as _, flag as _, formed as _, id_of as _, ignored as _, integer as _, list as _,
        map as _, object as _, references as _, references_in_flow as _, rewrite as _,
        schema_of as _, step as _, step_type as _, step_types as _, text as _, text_of as _,
        word as _,
    };
    use ::fipple_callflow::{
        ALLOWED_HEADERS as _, AUTO_ANSWER_ALERT as _, Action as _, AgentChange as _,
        BRIDGE_TIMEOUT_MAX_SECONDS as _, CALLBACK_DIGITS as _, CALLBACK_PAYER as _, COST as _,
        CollectDigits as _, DIGITS_MAX as _, DIGITS_TIMEOUT_MAX_MS as _, DIGITS_TRIES_MAX as _,
        EXCEPTIONS_MAX as _, EmergencyInvite as _, FAX as _, FLITE as _, FLOW_MAX_STEPS as _,
        FLOW_NAME_MAX_BYTES as _, FORMER_EXTENSION as _, FRAUD_ALARM as _, FixedTexts as _,
        Flow as _, GREGORIAN_1970_S as _, InvalidField as _, InvalidFlow as _, LIST_ENTRIES as _,
        MESSAGE as _, NO_CREDIT as _, NUMBER_FORMATS as _, Numbering as _, PREFIX as _, PRICE as _,
        Pace as _, Privacy as _, QUEUE as _, RATED_NUMBER as _, RECORD_MAX_SECONDS as _,
        RECORDING as _, REGIONS as _, RESALE as _, Roster as _, Routing as _, RulePreview as _,
        SPEECH_MAX as _, STEP_MAX_BYTES as _, STREAM_SCRIPT as _, Selected as _,
        SpeechRequest as _, Step as _, Utterance as _, agent_change as _, allowed_headers as _,
        callback_line as _, carrier_problems as _, channel_variables as _, display_name as _,
        former_extension_id as _, gateway_name as _, has_conference_number as _, hold_music as _,
        holidays as _, is_cause as _, is_date as _, is_extension as _, is_for_applications as _,
        is_stream_url as _, is_timezone as _, is_url as _, lamp as _, listen_argument as _,
        local_time as _, menu_choice as _, override_end as _, pattern as _, placed_call as _,
        placed_cursor as _, presence_id as _, preview_rules as _, queue_name as _,
        queue_recording as _, room_name as _, rule_applies as _, sample_utterance as _,
        silent_exits as _, stream_wish as _, switch_prompts as _, switch_texts as _,
        switches_rule as _, system_timezone as _, texts_after as _, user_of as _,
    };
}

mod cluster {
    use ::fipple_cluster::counters::{Counter as _, Family as _, Gauge as _, Value as _};
    use ::fipple_cluster::keeper::{
        Decompressed as _, KeeperLink as _, PASS_FILE as _, STANDBYS as _, Uplink as _,
        copy_compressed as _,
    };
    use ::fipple_cluster::limits::{
        ACCUSATION_INTERVAL as _, API_REQUEST_ID_MAX_BYTES as _, AUTHORITY_LOST_AFTER_MS as _,
        BULK_QUEUE_FRAMES as _, CERTIFICATE_BACKDATE as _, CERTIFICATE_CHECK_TICKS as _,
        CERTIFICATE_LIFETIME as _, CERTIFICATE_RENEWAL_BEFORE_END as _, CLOCK_BEHIND_MS as _,
        CLOCK_SKEW_MAX_MS as _, CLUSTER_NAME_MAX_BYTES as _, COMPARISON_INTERVAL as _,
        CONTROL_MESSAGE_MAX_BYTES as _, CONTROL_QUEUE_FRAMES as _, DIAL_ADDRESSES as _,
        DIAL_BACKOFF_MAX as _, DIAL_BACKOFF_MIN as _, DOCUMENT_QUEUE_FRAMES as _,
        DOOR_ANSWER_MAX_BYTES as _, DOOR_ASK_MAX_BYTES as _, DOOR_TIMEOUT as _,
        DOWN_MEMBER_MEMORY as _, DUPLICATE_LINGER as _, EARLIEST_UNIX_MS as _,
        EDGE_MESSAGES_BURST as _, EDGE_MESSAGES_PER_SECOND as _, EVENT_QUEUE_FRAMES as _,
        EVENT_STREAMS as _, FACT_TEXT_MAX_BYTES as _, FACTS_ANNEX_MAX_BYTES as _, FACTS_BURST as _,
        FACTS_INTERVAL as _, FACTS_MAX_BYTES as _, FACTS_SIGNED_MAX_BYTES as _, GOSSIP_QUEUE as _,
        JOIN_STAGGER as _, MEMBERS as _, PENDING_REQUESTS as _, QUIC_CLOSE_TICK as _,
        QUIC_CLOSE_TIMEOUT as _, QUIC_CONNECTION_WINDOW_BYTES as _,
        QUIC_DATAGRAM_BUFFER_BYTES as _, QUIC_HANDSHAKE_MAX_BYTES as _, QUIC_HANDSHAKE_PIECES as _,
        QUIC_HANDSHAKE_TIMEOUT as _, QUIC_HANDSHAKES as _, QUIC_HANDSHAKES_KNOWN as _,
        QUIC_HANDSHAKES_UNVALIDATED as _, QUIC_IDLE_TIMEOUT as _, QUIC_INCOMING as _,
        QUIC_INCOMING_BUFFER_BYTES as _, QUIC_INITIAL_RTT as _, QUIC_KEEP_ALIVE as _,
        QUIC_PACKET_BYTES as _, QUIC_STRANGER_PIECES as _, QUIC_STRANGER_STREAMS as _,
        QUIC_STRANGER_WINDOW_BYTES as _, QUIC_STREAM_WINDOW_BYTES as _, QUIC_STREAMS as _,
        READ_CHUNK_BYTES as _, REFUSED_FACTS as _, REGISTRY_COMPARISON_INTERVAL as _,
        REGISTRY_CONFIRMED_MAX as _, REGISTRY_EXCLUSIONS_MAX as _, REGISTRY_KEPT_MAX as _,
        REGISTRY_STATEMENTS_MAX as _, RELAY_BURST_BYTES as _, RELAY_BYTES_PER_SECOND as _,
        RELAY_HALVES as _, RELAY_QUEUE_PACKETS as _, RELAY_SILENCE as _,
        RELAY_UNANSWERED_PACKETS as _, RELAY_WHOLE_MAX_BYTES as _, RELAYS as _, RENEWAL_PAUSE as _,
        REQUESTS_IN_FLIGHT as _, SEED_ADDRESSES_MAX as _, SEED_INTERVAL as _, SEED_RETRY as _,
        SIGNAL_QUEUE as _, SIMULTANEOUS_DIAL as _, STANDBYS as _, STATEMENT_MAX_BYTES as _,
        STATEMENT_QUEUE as _, STORE_QUEUE_JOBS as _, STRANGER_BURST as _, STRANGER_INTERVAL as _,
        STRANGER_SOURCES as _, TCP_UNACKNOWLEDGED_MAX_MS as _, TOKEN_USES_MAX as _,
        TOKENS_MAX as _, UNREAD_ANSWERS_KIB as _, WRITE_BATCH_FRAMES as _,
    };
    use ::fipple_cluster::net::activity::{
        cpu_ticks as _, tcp_connections as _, tcp_peers as _, udp_backlogs as _,
    };
    use ::fipple_cluster::net::isolated::{run as _, serve as _};
    use ::fipple_cluster::net::piped::{is_installed as _, run as _};
    use ::fipple_cluster::net::process::{
        Lock as _, detach as _, holder as _, is_named as _, open_log as _, stop as _,
        terminate as _, user_id as _,
    };
    use ::fipple_cluster::net::takeover::{
        allow_foreign_addresses as _, announce as _, provoke_resets as _, send_from as _,
    };
    use ::fipple_cluster::net::{
        BoxStorage as _, BoxStream as _, Clock as _, DataDirectory as _, Disk as _, FileInfo as _,
        Host as _, InterfaceAddress as _, Listener as _, Locked as _, Network as _,
        PlainUdpSocket as _, Random as _, Room as _, ServiceManager as _, ServiceWork as _,
        StoreJob as _, StoreThread as _, Stream as _, address_towards as _,
        interface_addresses as _,
    };
    use ::fipple_cluster::planted::Planted as _;
    use ::fipple_cluster::request_id::{
        API_REQUEST_ID_MAX_BYTES as _, current as _, done_for as _, is_fit as _,
    };
    use ::fipple_cluster::{
        APPLICATIONS_FORMAT as _, AUDIO_FILES_FORMAT as _, Cluster as _, ClusterConfig as _,
        DEFAULT_ZONE as _, DOCUMENT_FORMAT as _, Doubt as _, EARLIEST_UNIX_MS as _, Enrolled as _,
        Error as _, Exclusion as _, FileError as _, Handler as _, Identity as _, IfTaken as _,
        InvalidToken as _, IssuedToken as _, JoinToken as _, Joined as _, LOG_FORMAT as _,
        Link as _, Load as _, Member as _, MemberState as _, Members as _, Metrics as _,
        Newcomer as _, OFFICES_FORMAT as _, PERMANENT_AGENTS_FORMAT as _, QUIC_CLOSE_TIMEOUT as _,
        REPAIR_DELAY as _, REPAIR_FORMAT as _, Registry as _, Role as _, SIGNAL_QUEUE as _,
        SIP_SETTINGS_FORMAT as _, SPEECH_FORMAT as _, STATEMENT_QUEUE as _, Scrape as _,
        Shared as _, Standing as _, Storage as _, SwitchFact as _, SwitchLink as _,
        SwitchTrouble as _, Terms as _, Watchdog as _, boxed as _, found as _, is_dated as _,
        is_late as _, is_off as _, issue_token as _, let_in as _, node_id as _,
        prefer_storing as _, read_registry as _, spawn as _, tokens as _, withdraw_token as _,
    };
}

mod control {
    use ::fipple_control::attached::appoint::{
        APPOINT_CONCURRENCY as _, APPOINT_RETRY_MS as _, APPOINT_SINGLY_MAX as _,
        APPOINT_TIMEOUT_MS as _,
    };
    use ::fipple_control::attached::claims::EPOCH_MAX as _;
    use ::fipple_control::attached::clock::CLOCK_SET_BACK_US as _;
    use ::fipple_control::attached::commands::{
        CONVERSATION_LEFT_MS as _, CONVERSATION_LOOK_MS as _,
    };
    use ::fipple_control::attached::inventory::{INVENTORY_LATE_MS as _, INVENTORY_SILENT_MS as _};
    use ::fipple_control::attached::lease::{
        LEASE_LEFT_SECONDS as _, LEASE_NODES_PER_COMMAND as _,
    };
    use ::fipple_control::attached::measure::TAKEOVER_COUNTED_MS as _;
    use ::fipple_control::attached::outcomes::{
        BRIDGE_OBSERVED_MS as _, COMMAND_BEGINS_MS as _, COMMAND_OBSERVED_MS as _,
        DIGITS_AWAITED_MS as _,
    };
    use ::fipple_control::attached::queue::{
        COMMANDS_UNSTARTED_MAX as _, UNSTARTED_FORGOTTEN_MS as _,
    };
    use ::fipple_control::attached::reach::{
        OWNER_ANSWER_MS as _, OWNER_MISSED_MAX as _, OWNERS_ASKED_MS as _,
    };
    use ::fipple_control::attached::serving::{
        EVENTS_CHECK_MS as _, RECONCILE_INTERVAL_MS as _, SCRIPTS_INTERVAL_MS as _,
        SHOW_CHANNELS_LAG_MS as _,
    };
    use ::fipple_control::attached::session::GATE_HEARD_MAX as _;
    use ::fipple_control::attached::spare_cpu::SPARE_CPU_PERCENT as _;
    use ::fipple_control::attached::standing::UNKNOWN_NODE_GRACE_MS as _;
    use ::fipple_control::attached::supervisor::{
        SWITCH_RECONNECT_FIRST_MS as _, SWITCH_RECONNECT_LONGEST_MS as _, SWITCH_RESTART_MS as _,
        SWITCH_RETURN_MS as _,
    };
    use ::fipple_control::attached::switch::{EPOCH_RAISED_PAUSE_MS as _, Route as _};
    use ::fipple_control::attached::table::{TABLE_ENDED_CHANNELS as _, TABLE_MAX_CHANNELS as _};
    use ::fipple_control::attached::trace::{
        TRACE_ANSWER_ENTRIES as _, TRACE_CALL_BYTES as _, TRACE_ENTRIES as _, TRACE_MAX_BYTES as _,
    };
    use ::fipple_control::attached::{self as _};
    use ::fipple_control::calls::attendance::{OWNED_RETURN_MS as _, OWNED_UNATTENDED_MS as _};
    use ::fipple_control::calls::listing::{
        LIST_MAX_CHANNELS as _, LIST_PAGE_CHANNELS as _, LIST_TIMEOUT_MS as _, Listing as _,
    };
    use ::fipple_control::calls::load::{LOAD_INTERVAL as _, LOAD_TOLD_AT_ONCE as _};
    use ::fipple_control::calls::locations::LOCATIONS_KEPT as _;
    use ::fipple_control::calls::owned::{
        FLOW_TIMER_MS as _, OWNED_ASK_BURST as _, OWNED_MAX_CALLS as _, OWNED_QUIET_MS as _,
        OWNED_WITH_EDGES_MAX_CALLS as _, STEP_REQUEST_TIMEOUT_MS as _,
    };
    use ::fipple_control::calls::recovered::LOST_CALLS_MAX as _;
    use ::fipple_control::calls::route::{
        COMMAND_ATTEMPT_MS as _, COMMAND_DEADLINE_MS as _, COMMAND_RETRY_MS as _, Commanded as _,
        DIGITS_WAIT_SECONDS as _, FIND_TIMEOUT_MS as _, OUT_OF_REACH_MS as _,
    };
    use ::fipple_control::calls::trace::{CallTrace as _, TRACE_TIMEOUT_MS as _};
    use ::fipple_control::calls::{
        APPOINT_RETRY_MS as _, AccountCall as _, CallMetrics as _, CallTrace as _, Callflows as _,
        Calls as _, CallsConfig as _, Commanded as _, DRAIN_TIMEOUT_MS as _, Listing as _,
        Originated as _, SHUTDOWN_TIMEOUT_MS as _, SwitchStore as _,
    };
    use ::fipple_control::start as _;
    use ::fipple_control::switch::answers::COMMAND_IDS_KEPT as _;
    use ::fipple_control::switch::attachment::{
        Attachment as _, COMMAND_HOP_MS as _, SWITCH_JOB_TIMEOUT_MS as _,
    };
    use ::fipple_control::switch::check::{
        Finding as _, SWITCH_CHECK_EVENT_MS as _, SWITCH_SESSIONS_MAX_SHIPPED as _,
        SWITCH_SESSIONS_PER_SECOND_SHIPPED as _, Verdict as _, check as _,
    };
    use ::fipple_control::switch::commands::{
        DTMF_DIGITS_MAX as _, invalid as _, judge as _, name as _, word as _,
    };
    use ::fipple_control::switch::connection::{
        Connection as _, EventSink as _, GATE_COMMANDS_RESERVED as _,
        SWITCH_OUTGOING_MAX_BYTES as _, SWITCH_PENDING_COMMANDS as _, SWITCH_PENDING_JOBS as _,
        Traffic as _,
    };
    use ::fipple_control::switch::dump::CHANNEL_TEXT_MAX_BYTES as _;
    use ::fipple_control::switch::fallback::{
        FALLBACK_SECONDS_DEFAULT as _, FALLBACK_SECONDS_MAX as _, FALLBACK_SECONDS_MIN as _,
        Fallback as _, LEASE_GRANULARITY_SECONDS as _, LEASE_RENEWAL_SECONDS as _,
        LEASE_WATCHDOG_SECONDS as _, NAME_MAX_BYTES as _, TAKEOVER_WORST_MS as _,
    };
    use ::fipple_control::switch::files::{
        FLOWS_XML as _, FRAGMENTS as _, JSON_CDR_XML as _, SCRIPTS as _, SITE as _, SITE_XML as _,
        STEP_XML as _, VISITORS_XML as _, VISITS as _, XML_CURL_XML as _, site_number as _,
    };
    use ::fipple_control::switch::handwritten::{flaws as _, flaws_command as _};
    use ::fipple_control::switch::login::{
        SWITCH_CONNECT_TIMEOUT_MS as _, SWITCH_LOGIN_TIMEOUT_MS as _,
    };
    use ::fipple_control::switch::originate::ORIGINATE_TIMEOUT_SECONDS as _;
    use ::fipple_control::switch::pace::{
        SWITCH_REPLY_LONGEST_MS as _, SWITCH_REPLY_TIMEOUT_MS as _, SWITCH_SLOW_MS as _,
    };
    use ::fipple_control::switch::run::{RUN_ARGUMENTS_MAX_BYTES as _, RUN_STEPS_MAX as _};
    use ::fipple_control::switch::script_errors::{
        ScriptError as _, forget as _, latest as _, listen as _, store as _, summary as _,
    };
    use ::fipple_control::switch::scripts::{
        Command as _, Consumer as _, Fate as _, Feature as _, Features as _, FileSet as _,
        Link as _, PutError as _, Reply as _, Round as _, Script as _, Spool as _, SpoolError as _,
        SwitchFiles as _,
    };
    use ::fipple_control::switch::service::{SwitchApi as _, SwitchService as _};
    use ::fipple_control::switch::shown::REPLY_QUOTED_CHARACTERS as _;
    use ::fipple_control::switch::takeover::{SCRIPT_CALLS_MAX as _, SNAPSHOT_CONCURRENCY as _};
    use ::fipple_control::switch::trunk_tls::{
        AUTHORITIES as _, Check as _, FRAGMENT as _, OWN_CERTIFICATE as _, QUESTION as _,
        authorities as _, fragment as _,
    };
    use ::fipple_control::switch::tunnel::serve as _;
    use ::fipple_control::switch::variables::{
        MOVE as _, MOVE_REFUSED as _, RESTORED as _, TERM as _,
    };
    use ::fipple_control::switch::version::{SECURE_VERSION as _, insecure_version as _};
    use ::fipple_control::switch::{
        EMERGENCY_GATEWAYS as _, Fallback as _, Fence as _, Finding as _, Folders as _,
        GatewayState as _, LIFELINE as _, NO_EMERGENCY_GATEWAY as _, PROBE as _, REASONS as _,
        REGISTRARS as _, SHIPPED_PASSWORD as _, SwitchConfig as _, Verdict as _, check as _,
        emergency_problem as _, is_tie_line as _, is_trunk as _, states_of_gateways as _,
    };
}

mod crdt {
    use ::fipple_crdt::limits::{
        BUCKETS as _, CACHE_BYTES as _, CACHED_JSON_BYTES as _, CHANGES_BYTES as _,
        COMPARED_DATABASES as _, COUNTED_A_SECOND as _, ELSEWHERE_BYTES as _,
        FORGOTTEN_CHANGES as _, FORGOTTEN_MS as _, GENERATION_BYTES as _, HISTORY_CHANGES as _,
        KNOWN_IN_PARTS as _, LISTED_BYTES as _, MAX_CHANGE_BYTES as _, MAX_COUNTER as _,
        MAX_COUNTER_STEP as _, MAX_DEPTH as _, MAX_DOCUMENT_BYTES as _, MAX_MERGES as _,
        MAX_MESSAGE_BYTES as _, MAX_NAME_BYTES as _, MAX_OPERATIONS as _, MAX_OUTGOING as _,
        MAX_PAGE_ROWS as _, MAX_READ_BYTES as _, MAX_TRIALS as _, OUTGOING_DROPPED as _,
        OVERLAY_BYTES as _, PAGE_BYTES as _, PAGE_COUNT as _, REWRITE_BYTES as _,
    };
    use ::fipple_crdt::{
        Announcer as _, Authorship as _, Backend as _, BucketSet as _, ChangeId as _,
        Claimant as _, Conflict as _, Contested as _, Cursor as _, Edit as _, Edited as _,
        Elsewhere as _, Entry as _, Erasure as _, Error as _, FeedEntry as _, Index as _,
        LongHistory as _, Merged as _, Order as _, Origin as _, Overlay as _, Part as _,
        PastChange as _, Planted as _, Received as _, Revision as _, Schema as _, Scope as _,
        Selection as _, SignedChange as _, Signer as _, Snapshot as _, StorageBackend as _,
        Store as _, SyncMessage as _, TOO_DEEP as _, Verifier as _, Write as _, Written as _,
        check_document as _, shorten_histories as _,
    };
}

mod fax {
    use ::fipple_fax::{PAGES_MAX as _, to_pdf as _, to_tiff as _, to_tiff_coded as _};
}

mod keeper {
    use ::fipple_keeper::addresses::{Addresses as _, Interfaces as _};
    use ::fipple_keeper::anchor::Anchor as _;
    use ::fipple_keeper::freeswitch::{Control as _, Running as _};
    use ::fipple_keeper::installation::{
        Installation as _, check_path as _, check_sounds as _, find as _, stamp as _,
    };
    use ::fipple_keeper::log_excerpt::read as _;
    use ::fipple_keeper::plan::listeners as _;
    use ::fipple_keeper::ports::{available as _, is_tcp_busy as _, is_udp_busy as _};
    use ::fipple_keeper::{LOG_FILE as _, is_systemd_running as _, run as _};
}

mod message {
    use ::fipple_message::{
        Argument as _, Coded as _, Codes as _, Message as _, Parts as _, holes as _,
    };
}

mod model {
    use ::fipple_model::fields::{
        Fields as _, at as _, flag as _, is_enabled as _, list as _, nonempty as _, number as _,
        object as _, text as _, texts as _,
    };
    use ::fipple_model::{
        Accessor as _, Account as _, Address as _, AgentLogin as _, AgentStatus as _,
        AllowList as _, AssertedIdentity as _, Audio as _, Blacklist as _, CallButton as _,
        CallDirection as _, CallForward as _, CallRule as _, CallerId as _, CallerList as _,
        CallerProfile as _, Callflow as _, CdrApplication as _, CdrVariables as _, Classifier as _,
        ClickToCall as _, Closure as _, ComboKey as _, Conference as _, ConferenceRole as _,
        Connectivity as _, Contact as _, CouchDocument as _, CreditEntry as _, Cycle as _,
        Device as _, DialFirst as _, Directory as _, Document as _, EavesdropTone as _,
        EmailTemplate as _, Endpoint as _, EndpointKind as _, Engine as _, Entries as _,
        Event as _, FailedDelivery as _, Fax as _, FaxStatus as _, FeatureKey as _, Fields as _,
        Folder as _, Formatter as _, FraudAlarm as _, FraudLimits as _, Gateway as _,
        Greeting as _, Group as _, HookEvent as _, Hotdesk as _, HttpVerb as _,
        IdentityHeader as _, Invitation as _, InviteFormat as _, KeyKind as _, Limits as _,
        List as _, ListedCaller as _, Location as _, MailServer as _, Mailbox as _, Media as _,
        MediaSource as _, MediaStore as _, Menu as _, Message as _, MonsterUi as _,
        NUMBER_CLASSES as _, NoticeSettings as _, Ordinal as _, Party as _, PasswordReset as _,
        Pbx as _, PbxCallerId as _, PhoneNumber as _, Principal as _, Privilege as _, Queue as _,
        QueueStrategy as _, QueuedEmail as _, QueuedEvent as _, RateDeck as _, RateDeckPart as _,
        RateOverride as _, Read as _, Recording as _, RecordingRule as _, Registration as _,
        Role as _, Scope as _, SendRequest as _, Settings as _, SigningKey as _, Smpp as _,
        SortBy as _, SpeechService as _, Spoken as _, Step as _, StepData as _, Stop as _,
        Summary as _, Supervision as _, Supervisor as _, SwitchCdr as _, Task as _,
        TaskStatus as _, TaxBatch as _, TaxedLeg as _, TimeRule as _, Transport as _, Trunk as _,
        User as _, Voices as _, WaitingPhone as _, WaitingPhones as _, Webhook as _,
        Whitelabel as _, full_name as _, is_enabled as _, is_media_id as _, name_meant as _,
        new_typo as _, no_fields as _, pause_reasons as _,
    };
}

mod pbx {
    use ::fipple_pbx::Pbx as _;
    use ::fipple_pbx::accounts::audit::{
        AUDIT_KEPT_MS as _, AUDIT_KEPT_ROWS as _, AUDIT_PRUNED_ROWS as _,
    };
    use ::fipple_pbx::accounts::changes::{
        Changed as _, Changes as _, FEEDS_ACCOUNT_MAX as _, FEEDS_MAX as _, Feed as _,
    };
    use ::fipple_pbx::accounts::checker::{Scrutiny as _, discarded as _, findings as _};
    use ::fipple_pbx::accounts::collections::{
        Edit as _, LIST_BATCH_ROWS as _, LIST_SCANNED_MAX as _, Page as _, Place as _, Shown as _,
        WRITE_ATTEMPTS as _,
    };
    use ::fipple_pbx::accounts::contacts::{Change as _, List as _, MEANINGS as _, PhoneBook as _};
    use ::fipple_pbx::accounts::credentials::{ACCOUNT_KEYS_KEPT as _, ACCOUNT_KEYS_KEPT_FOR as _};
    use ::fipple_pbx::accounts::enrollment::Enrollment as _;
    use ::fipple_pbx::accounts::export_format::{
        AudioChunk as _, AudioReference as _, EXPORT_FORMAT as _, Header as _, MissingAudio as _,
        Trailer as _,
    };
    use ::fipple_pbx::accounts::filters::{
        API_PAGE_ROWS_MAX as _, LIST_ROWS_DEFAULT as _, Query as _, UNPAGED_ROWS_MAX as _,
    };
    use ::fipple_pbx::accounts::invitations::INVITATION_MINUTES as _;
    use ::fipple_pbx::accounts::mailbox_review::MailboxReview as _;
    use ::fipple_pbx::accounts::people::list::{
        Entry as _, List as _, extension_in as _, wanted as _,
    };
    use ::fipple_pbx::accounts::people::systems::MEANINGS as _;
    use ::fipple_pbx::accounts::people::{
        PersonChange as _, Roster as _, Saved as _, split_name as _,
    };
    use ::fipple_pbx::accounts::quantities::ACCOUNT_PAID_CALLS as _;
    use ::fipple_pbx::accounts::queue_settings::CRM_PLACEHOLDERS as _;
    use ::fipple_pbx::accounts::rate_limits::{
        ACCOUNT_LARGE_BYTES_BURST as _, ACCOUNT_LARGE_BYTES_PER_SECOND as _,
        ACCOUNT_REQUESTS_BURST as _, ACCOUNT_REQUESTS_PER_SECOND as _, LARGE_DOCUMENT_BYTES as _,
        LOGIN_FAILURES_BURST as _, LOGIN_FAILURES_PER_SECOND as _, RATES_KEPT as _,
    };
    use ::fipple_pbx::accounts::reviews::{NAMED as _, Named as _, Review as _};
    use ::fipple_pbx::accounts::sessions::{
        ENDED_SESSIONS_KEPT as _, Login as _, SESSION_SECONDS as _, Session as _, UserLogin as _,
    };
    use ::fipple_pbx::accounts::types::{
        ACCOUNT as _, API_KEY as _, AUDIT as _, CALLFLOW as _, CLICK_TO_CALL as _,
        CONNECTIVITY as _, CONTACT as _, LIST_ENTRY_FIELDS as _, MEDIA as _, NUMBER as _,
        Naming as _, RATE as _, RATEDECK as _, RECORDING as _, RESOURCE as _, SMS_OPT_OUT as _,
        SPEECH as _, TASK as _, TYPES as _, Type as _, USER as _, WHITELABEL as _,
        schema_named as _, type_of_collection as _,
    };
    use ::fipple_pbx::accounts::visitors::{PasswordLogin as _, Visitor as _};
    use ::fipple_pbx::accounts::zones::ZoneChange as _;
    use ::fipple_pbx::accounts::{
        Accounts as _, Attachment as _, Below as _, Caller as _, Changes as _, Edit as _,
        Feed as _, Imported as _, Login as _, Page as _, Place as _, Problems as _, Query as _,
        Reach as _, RecoveryRequest as _, Rejection as _, Requester as _, Rights as _,
        Scrutiny as _, Session as _, Shown as _, UserLogin as _, checked as _, is_id as _,
        operator_in as _,
    };
    use ::fipple_pbx::ancestors::Chains as _;
    use ::fipple_pbx::captions::{CAPTIONS as _, Caption as _};
    use ::fipple_pbx::carriers::emergency::{Route as _, Site as _, standard_test_number as _};
    use ::fipple_pbx::carriers::ping::{Reply as _, ping as _, request as _, response as _};
    use ::fipple_pbx::carriers::presets::all as _;
    use ::fipple_pbx::carriers::refusals::{questions as _, read as _};
    use ::fipple_pbx::carriers::state::{
        FAILURES as _, GATEWAYS as _, Running as _, Switches as _, may_be_unanswered as _,
        reason_commands as _, resting as _, running as _, states_of_carrier as _, why_down as _,
    };
    use ::fipple_pbx::carriers::trunk::{Trunk as _, is_for as _};
    use ::fipple_pbx::carriers::wildcard::TlsGateway as _;
    use ::fipple_pbx::carriers::{
        ADDRESSES as _, Carriers as _, GatewayPosition as _, GatewayProblem as _, Network as _,
        Server as _, problem as _,
    };
    use ::fipple_pbx::catalog::choices::{
        Choices as _, DRAINED_PREFIX as _, drain as _, drained_switches as _, prefer as _,
    };
    use ::fipple_pbx::catalog::preference::{Preference as _, zone_of as _};
    use ::fipple_pbx::catalog::stored::{
        ADDED as _, ADDED_PREFIX as _, Added as _, Announced as _, fallback as _, login as _,
    };
    use ::fipple_pbx::catalog::{
        Catalog as _, Control as _, Listed as _, Origin as _, PairClaim as _, PairMachine as _,
        Sip as _, Switches as _, examples as _,
    };
    use ::fipple_pbx::changes::of_document as _;
    use ::fipple_pbx::directory::shared_logins::{COPY as _, answer as _};
    use ::fipple_pbx::directory::{
        BrowserLogin as _, Directory as _, FETCH_MAX_BYTES as _, NOT_FOUND as _,
        REFUSED_PHONES as _, Routes as _, Subscriber as _, device_of_registration as _,
        log_out as _, notes_command as _, read_configuration as _, read_notes as _,
        read_unknown_logins as _, registered_name as _, unknown_logins_command as _,
    };
    use ::fipple_pbx::directory_lookups::{LookupInbox as _, Lookups as _};
    use ::fipple_pbx::dispatcher::{Format as _, destinations as _, is_alive as _, list as _};
    use ::fipple_pbx::emergency_callback::{CALLBACK_VARIABLE as _, EmergencyCaller as _};
    use ::fipple_pbx::emergency_numbers::{
        EVERYWHERE as _, country as _, is_emergency as _, may_be_emergency as _, ranges as _,
        refusal as _,
    };
    use ::fipple_pbx::events::{
        EventId as _, Events as _, Filter as _, Listening as _, LiveEvent as _, MISSED as _,
        examples as _,
    };
    use ::fipple_pbx::history::waits::{Talk as _, Wait as _, WaitEnd as _};
    use ::fipple_pbx::history::{
        Call as _, History as _, Outcome as _, Owners as _, Query as _, assemble as _, user_of as _,
    };
    use ::fipple_pbx::location::{
        LOCATION as _, Location as _, SITES as _, is_callable as _, locate as _,
    };
    use ::fipple_pbx::media::wav::{
        compressed as _, finished_header as _, padded as _, seconds as _, telephone_sound as _,
    };
    use ::fipple_pbx::media::{
        AudioCopies as _, Refused as _, SOUND_MAX_BYTES as _, SoundId as _, Sounds as _,
        examples as _, seconds as _, telephone_sound as _,
    };
    use ::fipple_pbx::phone_profiles::EXTRA as _;
    use ::fipple_pbx::provisioning::dns::{Record as _, records as _};
    use ::fipple_pbx::provisioning::linphone::{
        configuration as _, device_in as _, is_valid as _, key as _,
    };
    use ::fipple_pbx::provisioning::servers::{Server as _, Servers as _};
    use ::fipple_pbx::provisioning::{
        File as _, FileRequest as _, Placement as _, Provisioning as _, Security as _,
        Transport as _, mac_address as _,
    };
    use ::fipple_pbx::rates::{
        Found as _, Import as _, RATEDECK_ID as _, Rates as _, SMS_RATEDECK_ID as _, Stored as _,
    };
    use ::fipple_pbx::records::closed::{
        Amounts as _, Booked as _, Day as _, Item as _, LEDGER as _, Parties as _, month_of as _,
        prefix as _, read as _, store as _,
    };
    use ::fipple_pbx::records::csv::{BYTE_ORDER_MARK as _, cell as _, heading as _, line as _};
    use ::fipple_pbx::records::daily::Added as _;
    use ::fipple_pbx::records::export::{COLUMNS as _, csv_line as _, with_times as _};
    use ::fipple_pbx::records::taxes::{TAXES as _, Tax as _};
    use ::fipple_pbx::records::totals::{
        Group as _, Slot as _, Subtotal as _, Subtotals as _, Total as _, Totals as _, stored as _,
    };
    use ::fipple_pbx::records::words::{
        ack_timeout as _, any_queue as _, bad_sound as _, call as _, charged as _, devices as _,
        missing_audio as _, number as _, of_call as _, queue as _, same_peer as _, typed as _,
    };
    use ::fipple_pbx::records::{
        AudioFault as _, Latest as _, Media as _, Page as _, RECORDS_KEPT_DAYS as _, Record as _,
        Records as _, first_variable as _,
    };
    use ::fipple_pbx::routing::outside::{Outgoing as _, limit_argument as _, reason_for as _};
    use ::fipple_pbx::routing::pivot::{PivotClient as _, Reply as _};
    use ::fipple_pbx::routing::{
        DryRun as _, End as _, Router as _, Rule as _, Staged as _, Trial as _, note_attempt as _,
        was_attempted as _,
    };
    use ::fipple_pbx::sip_health::{Health as _, Report as _, StaleAddress as _};
    use ::fipple_pbx::speech::{
        Destination as _, Rendered as _, Renderer as _, SPOKEN as _, Speech as _, spoken_id as _,
    };
    use ::fipple_pbx::stream_ticket::{Ticket as _, seal as _};
    use ::fipple_pbx::tie_lines::{
        ECHO as _, Fault as _, Faults as _, PORT_OFFSET as _, are_tied as _,
    };
    use ::fipple_pbx::timelines::Stories as _;
    use ::fipple_pbx::webhook_events::{
        Announcement as _, Announcer as _, CALLBACKS as _, EMERGENCY_CALL as _, HOOKS as _,
        INBOUND_SMS as _, NOTICE as _, OBJECT as _, SMS_STATE as _, add_parties as _,
        failure_word as _, failures_of as _, request_in as _, sample as _,
    };
}

mod protocol {
    use ::fipple_protocol::call::{
        Action as _, CALLFLOW_FORMAT as _, CallEffect as _, CallInput as _, CallMachine as _,
        CollectDigits as _, DecidedStep as _, Flow as _, InvalidField as _, InvalidFlow as _,
        Origin as _, Place as _, RECORD_MAX_SECONDS as _, Step as _, StepExtras as _,
        StepOutcome as _, is_cause as _, parse_step_application as _, parse_step_uuid as _,
        step_uuid as _,
    };
    use ::fipple_protocol::esl::encode::{
        ARRAY_PREFIX as _, ARRAY_SEPARATOR as _, EventFormat as _, EventSource as _,
        percent_encode as _, write_api_response as _, write_auth_request as _,
        write_command_reply as _, write_disconnect_notice as _, write_event as _,
        write_job_reply as _, write_json as _, write_json_string as _, write_plain as _,
        write_xml as _,
    };
    use ::fipple_protocol::esl::names::{
        ANSWER_STATE as _, APPLICATION as _, APPLICATION_DATA as _, APPLICATION_RESPONSE as _,
        APPLICATION_UUID as _, CALL_DIRECTION as _, CALLER_CALLER_ID_NAME as _,
        CALLER_CALLER_ID_NUMBER as _, CALLER_CONTEXT as _, CALLER_DESTINATION_NUMBER as _,
        CHANNEL_CALL_STATE as _, CHANNEL_CALL_UUID as _, CHANNEL_NAME as _, CHANNEL_STATE as _,
        COMMAND as _, CONTENT_DISPOSITION as _, CONTENT_LENGTH as _, CONTENT_TYPE as _,
        CORE_UUID as _, DTMF_DIGIT as _, EVENT_DATE_TIMESTAMP as _, EVENT_NAME as _,
        EVENT_SEQUENCE as _, EVENT_SUBCLASS as _, EVENT_UUID as _, HANGUP_CAUSE as _,
        JOB_UUID as _, OLD_UNIQUE_ID as _, OTHER_LEG_UNIQUE_ID as _, REPLY_TEXT as _,
        UNIQUE_ID as _, VARIABLE_PREFIX as _,
    };
    use ::fipple_protocol::esl::raw_text::{from_bytes as _, size_bytes as _, write as _};
    use ::fipple_protocol::esl::request::{
        Request as _, RequestDecoder as _, RequestError as _, RequestLimits as _,
    };
    use ::fipple_protocol::esl::{
        Command as _, Decoder as _, Elements as _, Error as _, Event as _, EventFormat as _,
        Execute as _, Frame as _, FrameKind as _, Headers as _, LogLevel as _, Secret as _,
        Value as _,
    };
    use ::fipple_protocol::gate::{
        Cluster as _, Effect as _, Gate as _, GateKey as _, GateMessage as _, Holder as _,
        Input as _, Intent as _, InvalidTenure as _, Reply as _, Standing as _, Tenure as _,
        Why as _,
    };
    use ::fipple_protocol::limits::{
        BRIDGE_TIMEOUT_MAX_SECONDS as _, DIGITS_MAX as _, DIGITS_TIMEOUT_MAX_MS as _,
        DIGITS_TRIES_MAX as _, ESL_BODY_MAX_BYTES as _, ESL_BUFFER_BYTES as _,
        ESL_BUFFER_KEPT_BYTES as _, ESL_BUFFER_MAX_BYTES as _, ESL_COMMAND_BODY_MAX_BYTES as _,
        ESL_HEADER_BLOCK_MAX_BYTES as _, ESL_HEADERS_MAX as _, ESL_READ_MIN_BYTES as _,
        FLOW_MAX_STEPS as _, FLOW_NAME_MAX_BYTES as _, GATE_ANSWER_MS as _, GATE_CHECK_MS as _,
        GATE_DETACH_MS as _, GATE_ECHO_MS as _, GATE_PATIENCE_MS as _, GATE_QUESTIONS_MAX as _,
        GATE_RETRY_MS as _, GATE_UNREAD_MS as _, IDEMPOTENCY_KEY_MAX_BYTES as _,
        PEER_BUFFER_KEPT_BYTES as _, PEER_FRAME_MAX_BYTES as _, PEER_SHORT_FRAME_MAX_BYTES as _,
        PROBE_CHECK_MS as _, PROBE_DOWN_INTERVAL_MS as _, PROBE_EDGE_RELAYS as _,
        PROBE_INTERVAL_MS as _, PROBE_RECENT_MS as _, PROBE_RELAY_MS as _, PROBE_RELAYS as _,
        PROBE_ROUND_TRIP_MAX_MS as _, PROBE_RUMOUR_REPEATS as _, PROBE_TICK_MS as _,
        PROBE_TURNS_MS as _, PROBE_UNHEARD_MS as _, PROBE_UNREACHED_MS as _, PROBE_WATCHERS as _,
        RECORD_MAX_SECONDS as _, STEP_ADOPTED_POLL_MS as _, STEP_ANSWER_MS as _,
        STEP_MAX_BYTES as _, STEP_POLL_FIRST_MS as _, STEP_POLL_LONGEST_MS as _,
        STEP_RETRY_MS as _, STEP_UNSEEN_POLLS as _,
    };
    use ::fipple_protocol::ownership::{Candidate as _, owner as _, ranking as _};
    use ::fipple_protocol::pair::{
        Action as _, Address as _, CLAIM_VALID_MS as _, COPY_VALID_MS as _, Claim as _,
        Custody as _, HOLD_MS as _, Overruled as _, Pair as _, Rank as _, Sight as _, Taken as _,
    };
    use ::fipple_protocol::peer::{
        CallEvent as _, CallEventKind as _, CallSnapshot as _, ChannelCommand as _,
        ChannelInfo as _, ControlMessage as _, DigitsWanted as _, Exchange as _, FactsAge as _,
        FrameDecoder as _, FrameError as _, Hello as _, IdempotencyKey as _,
        InvalidIdempotencyKey as _, OriginateCommand as _, Part as _, PhoneDials as _,
        ProbeMessage as _, Received as _, Refusal as _, Relayed as _, Request as _, Response as _,
        StepResult as _, StreamKind as _, TraceEntry as _, WireVersions as _, fingerprint as _,
        is_keyed as _, unkeyed_id as _, write_frame as _,
    };
    use ::fipple_protocol::probe::{
        Effect as _, Input as _, PROBE_CHECK_MS as _, PROBE_DOWN_INTERVAL_MS as _,
        PROBE_EDGE_RELAYS as _, PROBE_INTERVAL_MS as _, PROBE_RECENT_MS as _, PROBE_RELAY_MS as _,
        PROBE_RELAYS as _, PROBE_ROUND_TRIP_MAX_MS as _, PROBE_RUMOUR_REPEATS as _,
        PROBE_TICK_MS as _, PROBE_TURNS_MS as _, PROBE_UNHEARD_MS as _, PROBE_UNREACHED_MS as _,
        PROBE_WATCHERS as _, Prober as _, Verdict as _,
    };
    use ::fipple_protocol::{Fence as _, InvalidNodeId as _, NodeId as _};
}

mod rates {
    use ::fipple_rates::import::{
        Change as _, Column as _, DateOrder as _, MEANINGS as _, Options as _, Preview as _,
        Sample as _, Steps as _, import as _, import_coded as _, import_showing as _,
        read_iso_time as _,
    };
    use ::fipple_rates::{
        DECK_ENTRIES_MAX as _, Deck as _, Money as _, Prefix as _, Price as _, Rate as _,
        Tariff as _,
    };
}

mod rest {
    use ::fipple_rest::account::{
        AccountSwitches as _, AllowedAddresses as _, AudioQuality as _, CallRoute as _,
        ContactSample as _, ContactsImport as _, Credit as _, DeletedDocument as _,
        DeviceStatus as _, EmergencyCall as _, EmergencyStatus as _, EmergencySwitch as _,
        Erasure as _, ErasurePreview as _, ErasureProgress as _, FraudAlarm as _,
        GatewayState as _, ImportColumn as _, ImportLayout as _, ImportSheet as _,
        ImportedAudio as _, ImportedDocument as _, ImportedExtension as _, KeptSetting as _,
        LedgerAccount as _, LedgerEntry as _, LedgerSource as _, Mention as _, Moment as _,
        PeopleImport as _, Person as _, PersonPhone as _, Phone as _, PhoneListing as _,
        PhoneLocation as _, PhoneServer as _, PhoneSettings as _, Probe as _, ProbeCost as _,
        ProbeLimits as _, ProbeListing as _, ProbePath as _, ProbePeriod as _, ProbeResult as _,
        Rate as _, RateChange as _, RatedeckColumn as _, RatedeckImport as _, RatedeckSample as _,
        RatedeckUser as _, RecordNews as _, RefusedCall as _, RefusedLogin as _,
        RetentionPeriod as _, RouteForward as _, RouteLeg as _, RoutePrice as _, RouteRefusal as _,
        RouteReport as _, RouteRule as _, RouteTrunk as _, StarCode as _, StoredTotal as _,
        Story as _, SwitchBalance as _, Tariff as _, TrunkPreset as _, TrunkTestStep as _,
        Usage as _, ZoneServers as _,
    };
    use ::fipple_rest::operator::{
        AddedSwitch as _, AudioFormat as _, AudioMigration as _, Authority as _, BackupHealth as _,
        BackupSchedule as _, BackupSnapshot as _, BackupStatus as _, BackupSummary as _,
        ChangedDocument as _, ChangedMember as _, Channel as _, Claimant as _, Clock as _,
        ClockState as _, CommandResult as _, Conflict as _, ContestedDocument as _,
        ContestedField as _, Copies as _, CopyCounts as _, DatabaseCopy as _, Document as _,
        DocumentChange as _, DocumentFormat as _, FailoverAnswer as _, FailoverVerdict as _,
        FieldWrite as _, Handover as _, Health as _, Invitation as _, JoinCommands as _,
        LastBackup as _, Machine as _, ManagedSwitch as _, Member as _, MemberSwitch as _,
        Notice as _, Operator as _, PairStatus as _, Readiness as _, RemovedSwitch as _,
        ResolvedConflict as _, RestoreDestination as _, Restored as _, RestoredDocument as _,
        RestoredLog as _, Severity as _, SipDialog as _, SipDialogs as _, SipGap as _,
        SipGapReason as _, SipMessage as _, SipProfile as _, SipTrace as _, StartedCall as _,
        Switch as _, SwitchApiResult as _, SwitchPair as _, SwitchProblem as _, SwitchStatus as _,
        Token as _, TraceEntry as _, UnheardMember as _, WantedAudio as _, Warning as _, Zone as _,
        ZoneAccount as _, ZoneAccounts as _,
    };
    use ::fipple_rest::{
        Envelope as _, UnansweredNode as _, Unreadable as _, entries as _, read as _,
        read_data as _,
    };
}

mod services {
    use ::fipple_services::applications::{ApiAddress as _, hand_down as _};
    use ::fipple_services::backup::machines::{Files as _, Machines as _, Paths as _};
    use ::fipple_services::backup::policy::{Verdict as _, goes_first as _, review as _};
    use ::fipple_services::backup::target::{
        Credentials as _, is_claimed as _, is_folder as _, open_target as _,
    };
    use ::fipple_services::backup::{
        Audio as _, Encoder as _, Engine as _, FileOutput as _, Head as _, Input as _, Item as _,
        Machine as _, ObjectStore as _, Reader as _, RecoveryKey as _, Repository as _,
        Snapshot as _, Source as _, Summary as _, Tally as _, check as _, hash_of as _,
        retrying as _, write as _,
    };
    use ::fipple_services::backup_schedule::{Job as _, Scheduler as _, Setup as _};
    use ::fipple_services::copies::{Copies as _, Leaving as _};
    use ::fipple_services::credit::{
        CALLS_SERVICE as _, Credit as _, Payment as _, Refused as _, SMS_SERVICE as _, Source as _,
    };
    use ::fipple_services::emergency_alerts::{Alerts as _, Office as _};
    use ::fipple_services::faxes::{
        COMMAND as _, FAX as _, Faxes as _, Order as _, Rejected as _, serve as _,
    };
    use ::fipple_services::https::{CertificateSettings as _, Https as _};
    use ::fipple_services::managed::diagnostics::{
        Answer as _, Filter as _, Found as _, LISTED_DIALOGS as _, MESSAGE_MAX_BYTES as _,
        Query as _, ask as _,
    };
    use ::fipple_services::managed::document::{
        Place as _, change as _, check_members as _, effective as _,
    };
    use ::fipple_services::managed::fields::{FIELDS as _, Field as _};
    use ::fipple_services::managed::folder::{
        Certificate as _, Desired as _, File as _, Folder as _, Machine as _, NodeApi as _,
        Process as _, Removed as _,
    };
    use ::fipple_services::managed::operator_files::{
        FOLDERS as _, OperatorFiles as _, restore as _,
    };
    use ::fipple_services::managed::pair::{
        Corrections as _, Datagram as _, PORT as _, PairReport as _, Readiness as _, Role as _,
        Vrrp as _,
    };
    use ::fipple_services::managed::problem::Problem as _;
    use ::fipple_services::managed::report::{
        Listener as _, Profile as _, Report as _, Status as _,
    };
    use ::fipple_services::managed::settings::{
        ADDRESSES as _, Choice as _, Invalid as _, PhoneAddress as _, Settings as _,
        SipCapture as _, VISITOR_SIP_PORT as _, VISITOR_WSS_PORT as _, WSS_PORT as _,
        addresses_in as _, as_text as _,
    };
    use ::fipple_services::managed::{Beside as _, LocalSwitch as _};
    use ::fipple_services::notices::{
        CERTIFICATE_WARNING_BEFORE_END as _, Notices as _, how_to_replace as _,
    };
    use ::fipple_services::notifications::Mailer as _;
    use ::fipple_services::outbox::Outbox as _;
    use ::fipple_services::probes::{
        ID_PREFIX as _, Invalid as _, Path as _, Period as _, Probe as _, Probes as _, Stored as _,
        database_of as _, mean_uptime as _, probe_all_switches as _,
    };
    use ::fipple_services::purge::Purge as _;
    use ::fipple_services::purge::progress::{Mark as _, Obstacle as _, Progress as _};
    use ::fipple_services::reachability::{Finding as _, Reachability as _};
    use ::fipple_services::sms::{Draft as _, Message as _, Refused as _, Sms as _};
    use ::fipple_services::sound_nodes::carriers_of as _;
    use ::fipple_services::speech::{
        Audio as _, Progress as _, SpeechCommand as _, Synthesizer as _, Trial as _,
    };
    use ::fipple_services::streams::relay::serve as _;
    use ::fipple_services::streams::{self as _};
    use ::fipple_services::webhooks::request::{
        Secrets as _, Target as _, request as _, target as _,
    };
    use ::fipple_services::webhooks::{
        Purpose as _, WebClient as _, allow as _, allowed as _, permitted as _,
    };
    use ::fipple_services::what_if::{Failover as _, Machine as _};
    use ::fipple_services::{Inboxes as _, Services as _, Settings as _, server as _};
}

mod sheet {
    use ::fipple_sheet::{
        Choices as _, ColumnUse as _, FILE_MAX_BYTES as _, Importer as _, Layout as _,
        Omissions as _, QUESTIONS_MAX as _, Questions as _, Row as _, SheetState as _,
        SheetUse as _, flag as _, import as _, import_coded as _, letter as _, plain as _,
        quoted as _, read as _, read_coded as _, whole_number as _,
    };
}

mod store {
    use ::fipple_store::Store as _;
    use ::fipple_store::disk_health::StorageWatch as _;
    use ::fipple_store::documents::fetching::{FETCH_TIMEOUT as _, FETCH_TURN as _};
    use ::fipple_store::documents::keeping::{PULL_TIMEOUT as _, Pulled as _};
    use ::fipple_store::documents::recordings::Position as _;
    use ::fipple_store::documents::replication::{
        PUSH_BRANCHES as _, PUSH_DIRECT_MEMBERS as _, REPLICATION_INTERVAL as _,
        RESERVATION_MESSAGE_BYTES as _, examples as _,
    };
    use ::fipple_store::documents::reservations::{
        RESERVATION as _, RESERVATION_TIMEOUT as _, RESERVATIONS_MAX as _,
    };
    use ::fipple_store::documents::voicemail::{NewMessage as _, Notification as _};
    use ::fipple_store::documents::writing::WAITING_WRITES as _;
    use ::fipple_store::documents::{
        ACCOUNT_DATABASE as _, Action as _, BACKUP_FORMAT as _, BROWSER_DEVICE as _, Backup as _,
        BackupKeys as _, CLUSTER_DATABASE as _, Change as _, Documents as _, FormatState as _,
        HIDDEN as _, Kept as _, MAIL_SERVER as _, MAILBOX_INDEX as _, Metrics as _,
        NOTIFY_INDEX as _, OPERATORS_DATABASE as _, PAYMENT_DOCUMENT as _, PROBED_BYTES as _,
        PUSHED_CHANGES as _, PerAccount as _, Pulled as _, REPLICATION_QUEUE_MESSAGES as _,
        Restored as _, SCHEMA as _, SECRET_FIELDS as _, SOUND_INDEX as _, SPEECH_SERVICE as _,
        SavedDocument as _, TYPE_INDEX as _, UNCOLLECTED_INDEX as _, database_of as _,
        document_of as _, examples as _, needed_keys as _, newly_sealed as _, redact as _,
        redacted as _, subject_of as _,
    };
    use ::fipple_store::journal::testing::{Wires as _, host_at as _, id as _};
    use ::fipple_store::journal::{
        CopyReport as _, Counts as _, DAMAGED as _, Entry as _, FeedPosition as _, Holder as _,
        Key as _, Kind as _, Leg as _, Log as _, MAIL as _, News as _, OwnDay as _, PAGE_MAX as _,
        Page as _, Position as _, Progress as _, Search as _, Series as _, Sieve as _, Stamp as _,
        Term as _, day_of as _, examples as _, read_time as _, receiver_of as _, start_of as _,
        time_text as _,
    };
    use ::fipple_store::retention::periods::{
        Category as _, FOREVER as _, Periods as _, RECORDING_DAYS as _, RETENTION as _,
    };
    use ::fipple_store::retention::{
        Audio as _, Book as _, CORRECTION as _, Caller as _, Category as _, Correction as _,
        ERASURE as _, Media as _, Order as _, Replaced as _, Retention as _, Rules as _,
        Subject as _, fingerprint as _,
    };
}

mod twiml {
    use ::fipple_twiml::cookies::{JAR_MAX_BYTES as _, header as _, set as _};
    use ::fipple_twiml::sid::{
        account_of as _, call_of as _, of_account as _, of_call as _, of_recording as _,
        recording_of as _,
    };
    use ::fipple_twiml::{
        API_VERSION as _, Context as _, Translation as _, date as _, parameters as _,
        recording_path as _, signature as _, sip_user as _, translate as _,
    };
}
