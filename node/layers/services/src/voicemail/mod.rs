//! Voicemail beside the callflow: `mwi`, the `routes` for messages, and the `health` of mailboxes.

mod feature;
#[cfg(feature = "server")]
mod health;
mod mwi;
mod routes;

pub(crate) use feature::VoicemailFeature;
