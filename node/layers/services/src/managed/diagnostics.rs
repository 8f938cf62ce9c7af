//! Asks the keeper on this machine for captured SIP and for FreeSWITCH's log.
//!
//! Neither can go through the folder: SIP is never written to disk, and the log may belong to
//! another user. So a loopback connection carries the switch's password and a query, each on a
//! line, and then the answer.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_rest::operator::{SipDialog, SipGapReason, SipTrace};
use fipple_store::retention::Order;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::folder::Folder;
use super::report::Report;

/// The longest query or answer: what a message between nodes holds.
pub const MESSAGE_MAX_BYTES: u64 = 1 << 20;

/// How many dialogs are listed. A search finds the others.
pub const LISTED_DIALOGS: usize = 100;

/// Less than another node waits for this one.
const TIMEOUT: Duration = Duration::from_secs(3);

/// An erasure reads every message, at a low priority.
const ERASURE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Serialize, Deserialize)]
pub enum Query {
    Dialogs(Filter),
    Trace { call_ids: BTreeSet<String> },
    Erase(Vec<Order>),
    Log,
}

/// An empty field matches everything. Case is ignored.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    pub method: String,
    /// Part of the Call-ID, `From`, `To`, the peer's address or the status.
    pub search: String,
}

#[derive(Serialize, Deserialize)]
pub enum Found {
    Dialogs(Vec<SipDialog>),
    Trace(SipTrace),
    Erased,
    Log(String),
}

pub type Answer = Result<Found, SipGapReason>;

pub async fn ask(host: &Host, folder: &Folder, query: &Query) -> Answer {
    let address = match Report::current(folder) {
        Some(Report { diagnostics: Some(address), .. }) => address,
        // It has not reported yet.
        Some(Report { keeper_pid: 0, .. }) => return Err(SipGapReason::NoAnswer),
        _ => return Err(SipGapReason::NoKeeper),
    };
    let exchange = async {
        let request = format!("{}\n{}\n", folder.machine().ok()??.password, json!(query));
        let (mut stream, mut answer) = (host.network.connect_tcp(address).await.ok()?, Vec::new());
        stream.write_all(request.as_bytes()).await.ok()?;
        stream.take(MESSAGE_MAX_BYTES).read_to_end(&mut answer).await.ok()?;
        serde_json::from_slice(&answer).ok()
    };
    let patience = if matches!(query, Query::Erase(_)) { ERASURE_TIMEOUT } else { TIMEOUT };
    timeout(patience, exchange).await.ok().flatten().unwrap_or(Err(SipGapReason::NoAnswer))
}
