//! Twilio's names for accounts, calls, recordings and messages.

pub use fipple_audio::twilio::{call_of, call_sid as of_call};

/// What the IDs of recordings begin with.
const RECORDING: &str = "recording-";

/// The SID of the account with this ID.
pub fn of_account(id: &str) -> String {
    format!("AC{id}")
}

/// The ID of the account with this SID.
pub fn account_of(sid: &str) -> Option<&str> {
    sid.strip_prefix("AC")
}

/// The SID of the recording with this ID.
pub fn of_recording(id: &str) -> String {
    format!("RE{}", id.strip_prefix(RECORDING).unwrap_or(id))
}

/// The ID of the recording with this SID.
pub fn recording_of(sid: &str) -> Option<String> {
    sid.strip_prefix("RE").map(|rest| format!("{RECORDING}{rest}"))
}

/// The SID of the transcript of the recording with this ID.
pub fn of_transcription(recording: &str) -> String {
    of_recording(recording).replacen("RE", "TR", 1)
}

/// The ID of the recording whose transcript has this SID.
pub fn transcribed_by(sid: &str) -> Option<String> {
    sid.strip_prefix("TR").map(|rest| format!("{RECORDING}{rest}"))
}

/// The SID of the text message with this ID.
pub fn of_message(id: &str) -> String {
    format!("SM{id}")
}

/// The ID of the text message with this SID.
pub fn message_of(sid: &str) -> Option<&str> {
    sid.strip_prefix("SM")
}
