//! Voicemail beside the callflow: `mwi`, the `routes` for messages, and the `health` of mailboxes.

pub(crate) mod mwi;
pub mod routes;
