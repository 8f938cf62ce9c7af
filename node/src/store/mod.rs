//! What the cluster stores: replicated `documents` that people edit, and the `journal` that
//! machines append to.
//!
//! Code belongs here if it keeps, replicates or expires data. It imports only `base`, and knows no
//! switch or call.

pub(crate) mod disk_health;
pub mod documents;
pub(crate) mod journal;
pub(crate) mod retention;
mod start;

pub(crate) use start::Store;
