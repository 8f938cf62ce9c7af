//! Routes for a managed switch: its `settings`, `moving` it within a pair, and its `sip_traces`.

mod moving;
pub(crate) mod settings;
pub(crate) mod sip_traces;
