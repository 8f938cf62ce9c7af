//! The checker of documents and steps, for REST, imports, pivots and the CLI.
//!
//! `walk` and `values` compare a document with its declarations, and `account` with the account's
//! other documents. A fault in a strict field is an error. Any other is a warning, because releases
//! have accepted it, and the request's [`Scrutiny`] decides what becomes of it.

mod account;
mod importing;
mod rehearsal;
mod scrutiny;
mod values;
mod walk;

pub use account::discarded;
pub(super) use importing::Batch;
pub use scrutiny::Scrutiny;
pub(super) use walk::validate;
pub use walk::{findings, flow_findings};
