//! Routes for a managed switch: its `settings`, `moving` it within a pair, and its `sip_traces`.

#[cfg(feature = "server")]
pub(crate) mod moving;
pub(crate) mod settings;
#[cfg(feature = "server")]
pub(crate) mod sip_traces;
