//! What exists only for older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `registers`, `register_edits` | clusters created before 0.1.0 | see below |
//! | [`EARLIER_INDEXES`] | stores that 0.1.0 has opened | when nobody can downgrade to it |
//!
//! A cluster writes register documents until its operator runs `fipple docs upgrade`, and each one
//! is converted by its next edit. `fipple init` writes one too: the document that names the format.
//! So the reader has to stay until a release converts them all.
//!
//! In place: the register variants of `Operation` and `Content`, `Document::forget`, and the last
//! lines of the edit in `write.rs`. `ChangeId::ERASURE` and `ChangeId::DELETION` are unknown
//! changes to older releases. `find_undeleted` is for stores that 0.3.0 has written.

pub(crate) mod register_edits;
pub(crate) mod registers;

/// The record of indexed names as 0.1.0 writes it, which it does only if it lacks one of its own.
/// It is removed, so that it reappears after a downgrade and tells which indexes were kept current.
pub(crate) const EARLIER_INDEXES: &str = "indexes";
