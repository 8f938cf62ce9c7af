//! Routes that back up and restore: `documents` alone, all `contents`, and the `schedule`.

#[cfg(feature = "server")]
pub(crate) mod contents;
pub(crate) mod documents;
pub(crate) mod restore;
#[cfg(feature = "server")]
pub(crate) mod schedule;
