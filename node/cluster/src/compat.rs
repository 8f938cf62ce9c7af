//! What exists only for older releases: mainly the formats by which members say what they know.
//!
//! A setting that an older member would mishandle is refused until all announce its format. A
//! format's checks can go once its first release is the oldest that may be a member. The numbers
//! are on the wire, so they are never used again.
//!
//! | piece | needed by releases before |
//! |---|---|
//! | [`DOCUMENT_FORMAT`], [`LOG_FORMAT`] | 0.1.0 |
//! | [`AUDIO_FILES_FORMAT`], [`REPAIR_FORMAT`], `last_active_ms` | 0.2.0 |
//! | [`PERMANENT_AGENTS_FORMAT`] to [`OFFICES_FORMAT`] | 0.3.0 |
//! | [`TRANSCRIPTION_FORMAT`] | 0.3.1 |
//! | [`CALLER_ID_FORMAT`], [`TWILIO_FORMAT`] | 0.4.0 |
//!
//! In place, for 0.1.0 and before: the optional fields of `Facts`; the annex, since those releases
//! end the connection over long facts (`membership.rs`); and `elect` in `storage.rs`.

use crate::net::Host;
use crate::time::last_start_ms;

/// The newest format of documents that this release reads and writes.
pub const DOCUMENT_FORMAT: u32 = 2;

/// The [`document_format`](crate::Member::document_format) of a node that can also store audio as
/// files.
pub const AUDIO_FILES_FORMAT: u32 = 3;

/// That of a node that also knows a queue's `permanent_agents`.
pub const PERMANENT_AGENTS_FORMAT: u32 = 4;

/// That of a node that also knows the SIP settings that 0.3.0 gave trunks, phones and switches.
pub const SIP_SETTINGS_FORMAT: u32 = 5;

/// That of a node that also renders speech, and knows the `say` step and URLs in `play`.
pub const SPEECH_FORMAT: u32 = 6;

/// That of a node that also reads TwiML, places calls for applications, and limits API keys.
pub const APPLICATIONS_FORMAT: u32 = 7;

/// That of a node that also knows call rules, shared mailboxes, queue callbacks and supervision.
pub const OFFICES_FORMAT: u32 = 8;

/// That of a node that also knows a separate transcription service, and the allowances of accounts.
pub const TRANSCRIPTION_FORMAT: u32 = 9;

/// That of a node that also knows a trunk's `pass_caller_id`, and `provision.replace_directory`.
pub const CALLER_ID_FORMAT: u32 = 10;

/// That of a node that also takes speech, screens, records and texts for applications.
pub const TWILIO_FORMAT: u32 = 11;

/// The format of the log's files, and the first in which members exchange all kinds of entries.
pub const LOG_FORMAT: u32 = 1;

/// The log format that this release announces: its members also repair each other's copies.
pub const REPAIR_FORMAT: u32 = 2;

/// When a release without the confirmed time was last at work; 0 for a new node.
pub(crate) fn last_active_ms(host: &Host) -> u64 {
    let names = host.disk.list("").unwrap_or_default();
    let logs = names.iter().filter(|name| name.rsplit('.').next() == Some("jsonl"));
    let written = logs.filter_map(|name| Some(host.disk.info(name).ok()??.modified_ms));
    written.fold(last_start_ms(host).unwrap_or_default(), u64::max)
}
