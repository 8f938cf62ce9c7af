//! Carriers: who takes an account's calls to the public telephone network, and delivers calls from
//! there.
//!
//! A carrier is a document of the kind `resource`. The attached node keeps its gateways on the
//! switch, in files, so that they are there whatever happens to the nodes: see `service`. `gateway`
//! writes what the switch reads, `reach` chooses between IPv4 and IPv6, and `book` has the carriers
//! of all accounts.
//!
//! Most carriers keep one registration per login. `trunk` says which switches may hold it, and
//! `failover` moves it between them, by what its `survey` finds and by the timers in `standby`.
//!
//! `emergency` and `lifeline` let a switch connect emergency calls without nodes and without DNS.
//!
//! `senders` finds the trunks of an inbound call, and `refusals` lists those that were refused.

mod addresses;
mod book;
pub(crate) mod caller_forms;
pub mod emergency;
mod failover;
mod gateway;
mod lifeline;
pub mod options;
#[cfg(feature = "server")]
pub mod ping;
pub mod presets;
mod reach;
pub mod refusals;
pub(crate) mod senders;
mod server;
mod service;
mod standby;
pub mod state;
mod survey;
#[cfg(test)]
mod tests;
pub mod trunk;
#[cfg(feature = "server")]
pub mod wildcard;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use addresses::Network;
use book::Book;
use fipple_base::Error;
use fipple_model::Trunk;
use fipple_store::documents::Documents;
pub use gateway::{ADDRESSES, GatewayPosition, GatewayProblem, problem};
pub use server::Server;
use service::Duties;
use tokio::sync::{Mutex, watch};

use crate::barriers::Barriers;

/// The channel variable with a DID that a node has found in a header.
pub(crate) const DID_VARIABLE: &str = "fipple_did";

/// The carriers of all accounts that this node keeps. Cloning is cheap: clones share what they
/// know.
#[derive(Clone)]
pub struct Carriers {
    documents: Documents,
    book: Arc<Mutex<Book>>,
    /// By attached switch.
    duties: watch::Sender<BTreeMap<String, Duties>>,
    barriers: Barriers,
}

impl Carriers {
    /// The carriers in these documents.
    pub fn new(documents: Documents) -> Self {
        Self {
            documents,
            book: Arc::default(),
            duties: watch::Sender::default(),
            barriers: Barriers::default(),
        }
    }

    /// Has their synchronizers pass these barriers.
    pub(crate) fn passing(self, barriers: Barriers) -> Self {
        Self { barriers, ..self }
    }

    /// Has all gateways compared again, although no document has changed.
    async fn review_gateways(&self) {
        self.book.lock().await.outdate();
        self.duties.send_modify(|_| {});
    }

    /// The first gateway of each carrier with this name, in which hyphens stand for spaces.
    pub async fn gateways_of(&self, name: &str) -> Result<Vec<String>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let named = book.carriers().filter_map(|((account, carrier), fields)| {
            let is_it =
                Trunk::new(carrier, fields?).name().replace(' ', "-").eq_ignore_ascii_case(name);
            is_it.then(|| fipple_callflow::gateway_name(account, carrier, 0))
        });
        Ok(named.collect())
    }
}
