//! Documents that converge.
//!
//! A [`Store`] keeps databases of documents. A document is a JSON object that any node may edit at
//! any time; stores that have heard of the same edits hold the same documents, whatever the order
//! in which they came, and however often. automerge merges the edits, as `merging` describes; of
//! documents that were written before automerge, `compat` does.
//!
//! Every edit travels as a [`SignedChange`], signed by the node where it was written. Stores bring
//! each other up to date by [`SyncMessage`]s: see [`Store::receive`].
//!
//! Everything here is synchronous and pure. The caller brings the disk as a [`StorageBackend`], the
//! time, the keys as [`Signer`] and [`Verifier`], and carries the messages.

pub mod limits;

mod cache;
mod change;
mod codec;
mod compat;
mod contained;
mod deleting;
mod disk;
mod document;
mod edit;
mod entry;
mod erasing;
mod error;
mod indexing;
mod latest;
mod locked;
mod longest;
mod maintenance;
mod merging;
mod message;
mod operation;
mod ordering;
mod outgoing;
mod part;
mod planted;
mod read;
mod records;
mod rewriting;
mod schema;
mod store;
mod sync;
mod transaction;
mod undeleting;
mod write;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use change::{Authorship, ChangeId, SignedChange, Signer, Verifier};
pub use disk::{Backend, Overlay};
pub use edit::{Edit, TOO_DEEP, check as check_document};
pub use entry::{Entry, Revision};
pub use erasing::Erasure;
pub use error::Error;
pub use longest::LongHistory;
pub use message::{BucketSet, Cursor, Elsewhere, SyncMessage};
pub use ordering::Order;
pub use outgoing::{Announcer, Edited};
pub use part::{Part, Selection};
#[doc(hidden)]
pub use planted::Planted;
#[cfg(feature = "planted")]
pub use planted::shorten_histories;
pub use read::{Claimant, Conflict, Contested, FeedEntry, PastChange, Snapshot};
pub use redb::StorageBackend;
pub use schema::{Index, Schema, Scope};
pub use store::Store;
pub use sync::Received;
pub use undeleting::{KEPT_FIELD, OnUndelete, UNDELETED_FIELD, UndeleteRule, Undeleted};
pub use write::{Merged, Origin, Write, Written};
