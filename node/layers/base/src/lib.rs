//! The bottom layer: errors, encodings, and clients for standard protocols.
//!
//! Code belongs here if several layers need it, and it knows nothing of documents or calls.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]

pub mod address;
pub mod duty;
pub mod email_address;
pub mod embedded;
pub mod encoding;
pub mod error;
#[cfg(feature = "server")]
pub mod external;
pub mod fair_share;
pub mod hex;
pub mod http_client;
pub mod message;
pub mod outages;
pub mod own_addresses;
pub mod passwords;
pub mod peer_requests;
pub mod pem;
pub mod percent;
pub mod pinned;
pub mod problems;
pub mod progress;
pub mod rejection;
pub mod repair;
#[cfg(feature = "server")]
pub mod s3;
pub mod stun;
pub mod tasks;
pub mod testing;
pub mod topic;
pub mod udp;

/// Makes an `async fn` return a boxed future. Otherwise an optimized build repeats its machine code
/// in every crate that awaits it, even indirectly. Use it on large functions that several layers
/// reach. It cannot handle arguments whose types have a lifetime, such as `Place<'_>`.
pub use async_recursion::async_recursion as boxed;
pub use error::Error;
pub use fipple_message::message;
