//! Prepaid credit.
//!
//! An account's money lies in pots, one on each switch where it calls. Only a script on that switch
//! changes a pot (`pot`, `script`), so no death of a node and no partition can spend money twice.
//! Nodes carry totals from pot to pot (`moves`, `reconciling`) when a switch asks for it
//! (`watching`), and keep `copies` in the log. `books` has the documents, `payments` what people
//! do, and `ledger` what they read.

mod backup;
mod books;
mod carried;
mod checkpoints;
mod copies;
mod health;
mod ledger;
mod moves;
mod payments;
mod pot;
mod reconciling;
mod script;
mod statement;
mod watching;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

pub(crate) use backup::{Freshness, is_later_checkpoint};
pub use books::{Payment, Source};
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Bugs;
use fipple_store::documents::Documents;
use fipple_store::journal::Log;
pub use ledger::{CALLS_SERVICE, SMS_SERVICE};
pub use payments::Refused;

use crate::runtime::stewards::Stewards;

/// The prepaid credit of all accounts. Cloning is cheap: clones are the same credit.
#[derive(Clone)]
pub struct Credit {
    bugs: Bugs,
    documents: Documents,
    log: Log,
    /// How long the log keeps the copies of pots.
    record_days: u16,
    stewards: Stewards,
    /// The accounts that have had a payment, as far as this node keeps them.
    accounts: Arc<Mutex<BTreeSet<String>>>,
}

impl Credit {
    pub(crate) fn new(log: Log, record_days: u16, stewards: Stewards, bugs: Bugs) -> Self {
        Self {
            bugs,
            documents: stewards.documents.clone(),
            log,
            record_days,
            stewards,
            accounts: Arc::default(),
        }
    }

    /// The accounts that have ever had a payment.
    pub(crate) fn accounts(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.accounts.locked()
    }
}
