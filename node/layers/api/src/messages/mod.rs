//! Routes for voicemail, audio files, faxes and SMS.

#[cfg(feature = "server")]
pub(super) mod faxes;
pub(super) mod voicemail;
