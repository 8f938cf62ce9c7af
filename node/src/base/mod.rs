//! The bottom layer: errors, encodings, and clients for standard protocols.
//!
//! Code belongs here if several layers need it, and it knows nothing of documents or calls.

pub(crate) mod address;
pub(crate) mod email_address;
pub(crate) mod embedded;
pub(crate) mod encoding;
pub(crate) mod error;
#[cfg(feature = "server")]
pub(crate) mod external;
pub(crate) mod fair_share;
pub(crate) mod hex;
pub(crate) mod http_client;
pub(crate) mod outages;
pub(crate) mod passwords;
pub(crate) mod peer_requests;
pub(crate) mod pem;
pub(crate) mod percent;
pub(crate) mod problems;
pub(crate) mod rejection;
#[cfg(feature = "server")]
pub(crate) mod s3;
pub(crate) mod stun;
pub(crate) mod tasks;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod topic;
pub(crate) mod udp;
