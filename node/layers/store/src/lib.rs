//! What the cluster stores: replicated `documents` that people edit, and the `journal` that
//! machines append to.
//!
//! Code belongs here if it keeps, replicates or expires data. It imports only `base`, and knows no
//! switch or call.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]

pub mod disk_health;
pub mod documents;
pub mod journal;
pub mod retention;
mod start;

pub use start::Store;
