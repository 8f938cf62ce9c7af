//! Routes for voicemail, audio files, faxes and SMS.

pub(super) mod audio;
#[cfg(feature = "fax")]
pub(super) mod faxes;
#[cfg(feature = "stewards")]
pub(super) mod sms;
pub(super) mod voicemail;
