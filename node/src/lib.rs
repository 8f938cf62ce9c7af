//! A fipple node: the library behind the `fipple` binary.
//!
//! This is the top layer: [`cli`], [`config`], and [`Node`], which puts the crates in `node/layers`
//! together. Those are internal. Only what this crate re-exports is a public interface.

#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "routers do not link it"))]

pub mod cli;
pub mod config;
pub mod limits;
mod node;
#[doc(hidden)]
pub mod planted;

#[cfg(feature = "demo")]
pub use cli::demo;
pub use fipple_base::Error;
pub use fipple_cluster as cluster;
pub use fipple_cluster::{counters as metrics, net};
pub use fipple_services::runtime::support::RecentLog;
pub use node::Node;
pub(crate) use node::Surroundings;

/// Accounts, their documents, and who may use them.
pub mod accounts {
    pub use fipple_pbx::accounts::{
        Accounts, Below, Caller, Changes, Edit, Feed, Imported, Login, Page, Place, Problems,
        Query, Reach, Rejection, Requester, Rights, Session, Shown, UserLogin, types,
    };
}

/// What a client needs to reach the REST API.
pub mod api {
    pub use fipple_api::{
        KeyDigest, PublishedApi, TOKEN_HEADER, TlsMaterial, ensure_admin_key, read_admin_key,
    };
}

/// Call control, from any node.
pub mod calls {
    pub use fipple_control::calls::{
        APPOINT_RETRY_MS, AccountCall, CallMetrics, CallTrace, Callflows, Calls, CallsConfig,
        Commanded, DRAIN_TIMEOUT_MS, Listing, Originated, SHUTDOWN_TIMEOUT_MS, SwitchStore,
    };
}

/// The replicated configuration.
pub mod documents {
    pub use fipple_store::documents::{
        Action, BACKUP_FORMAT, Backup, CLUSTER_DATABASE, Change, Documents, FormatState, HIDDEN,
        Kept, Metrics, PROBED_BYTES, PUSHED_CHANGES, Pulled, REPLICATION_QUEUE_MESSAGES, Restored,
        SECRET_FIELDS, SavedDocument, TYPE_INDEX, document_of, redact, redacted,
    };
}

/// Audio streams between calls and applications.
pub mod streams {
    #[cfg(feature = "server")]
    pub use fipple_services::streams::relay;
}

/// A switch's settings, and checks of them.
pub mod switch {
    pub use fipple_control::switch::{
        Fallback, Fence, Finding, Folders, SwitchConfig, Verdict, check, tunnel,
    };
}
