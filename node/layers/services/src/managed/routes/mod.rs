//! Routes for a managed switch: its `settings`, `moving` it within a pair, and its `sip_traces`.

mod moving;
pub mod settings;
pub mod sip_traces;
