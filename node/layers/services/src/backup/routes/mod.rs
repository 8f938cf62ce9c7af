//! Routes that back up and restore: `documents` alone, all `contents`, and the `schedule`.

#[cfg(feature = "server")]
pub mod contents;
pub mod documents;
pub mod restore;
#[cfg(feature = "server")]
pub mod schedule;
