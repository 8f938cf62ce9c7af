//! Routes for voicemail, audio files, faxes and SMS.

#[cfg(feature = "server")]
pub(super) mod faxes;
#[cfg(feature = "server")]
pub(super) mod sms;
pub(super) mod voicemail;
