//! Routes for raw documents, backups, retention and erasure.

pub(super) mod backup;
#[cfg(feature = "server")]
pub(super) mod backup_contents;
#[cfg(feature = "server")]
pub(super) mod backup_schedule;
pub(super) mod document_history;
pub mod documents;
pub mod formats;
pub(super) mod restore;
