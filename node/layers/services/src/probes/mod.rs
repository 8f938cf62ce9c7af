//! Probes: calls that measure whether a path carries sound, and how well.
//!
//! A probe is a document (`definition`) with one path or several (`paths`). One node has switches
//! make the calls (`calling`), and each switch measures by itself. A `result` carries the state of
//! its path and the `sums` of its hour and day, so the log (`history`) is all that a successor
//! needs.

mod calling;
mod definition;
#[cfg(feature = "server")]
mod feature;
mod health;
mod history;
mod lines;
mod metrics;
pub(crate) mod outcomes;
mod paths;
mod result;
#[cfg(feature = "server")]
mod routes;
mod sums;

use std::sync::Arc;

pub use definition::{ID_PREFIX, Invalid, Probe, Stored, probe_all_switches};
#[cfg(feature = "server")]
pub(crate) use feature::ProbesFeature;
use fipple_pbx::directory::Routes;
use fipple_pbx::routing::Router;
use fipple_store::documents::{CLUSTER_DATABASE, Documents};
use fipple_store::journal::Log;
pub(crate) use history::History;
pub use history::Period;
pub(crate) use metrics::Latest;
pub use paths::Path;
pub(crate) use result::ProbeResult;
pub use sums::mean_uptime;

use crate::runtime::stewards::Stewards;

/// The probes of the cluster and of all accounts. Cloning is cheap.
#[derive(Clone)]
pub struct Probes {
    documents: Documents,
    pub history: History,
    stewards: Stewards,
    router: Arc<Router>,
    routes: Routes,
    /// Empty unless this node makes the calls.
    pub(crate) latest: Latest,
}

impl Probes {
    pub(crate) fn new(log: Log, stewards: Stewards, router: Arc<Router>, routes: Routes) -> Self {
        let (documents, latest) = (stewards.documents.clone(), Latest::default());
        Self { documents, history: History { log }, stewards, router, routes, latest }
    }
}

/// The database with the probes of an account, or with those between switches if that is empty.
pub fn database_of(account: &str) -> String {
    if account.is_empty() {
        CLUSTER_DATABASE.to_owned()
    } else {
        fipple_store::documents::database_of(account)
    }
}
