//! Routes for raw documents, backups, retention and erasure.

pub(super) mod document_history;
pub mod documents;
pub mod formats;
