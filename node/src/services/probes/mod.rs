//! Probes: calls that measure whether a path carries sound, and how well.
//!
//! A probe is a document (`definition`) with one path or several (`paths`). One node has switches
//! make the calls (`calling`), and each switch measures by itself. A `result` carries the state of
//! its path and the `sums` of its hour and day, so the log (`history`) is all that a successor
//! needs.

mod calling;
mod definition;
mod history;
mod metrics;
mod paths;
mod result;
mod sums;

use std::sync::Arc;

use crate::pbx::directory::Routes;
use crate::pbx::routing::Router;
use crate::services::stewards::Stewards;
use crate::store::documents::{CLUSTER_DATABASE, Documents};
use crate::store::journal::Log;

pub(crate) use definition::{ID_PREFIX, Invalid, Probe, Stored, probe_all_switches};
pub(crate) use history::{History, Period};
pub(crate) use metrics::Latest;
pub(crate) use paths::Path;
pub(crate) use result::ProbeResult;
pub(crate) use sums::mean_uptime;

/// The probes of the cluster and of all accounts. Cloning is cheap.
#[derive(Clone)]
pub(crate) struct Probes {
    documents: Documents,
    pub(crate) history: History,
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
pub(crate) fn database_of(account: &str) -> String {
    if account.is_empty() {
        CLUSTER_DATABASE.to_owned()
    } else {
        crate::store::documents::database_of(account)
    }
}
