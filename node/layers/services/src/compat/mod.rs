//! What exists only for older releases.

#[cfg(feature = "server")]
pub(crate) mod older_nodes;
pub(crate) mod paths;
