//! Routes for voicemail, audio files, faxes and SMS.

pub(super) mod voicemail;
