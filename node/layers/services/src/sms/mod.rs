//! Text messages: between the phones of an account, and as SMS through carriers.
//!
//! Any node accepts a message (`accepting`), from REST or from a switch (`collecting`), prices it
//! (`pricing`) and stores it in the log (`message`). One node of the cluster delivers them all
//! (`delivery_queue`): to `phones`, or over a `link` to a carrier's SMSC (`carriers`, `outbound`).
//! It also takes what the SMSC delivers (`inbound`). `alphabet` has the encodings, and `pdu` and
//! `delivered` SMPP. `applications` tells programs that are written for Twilio.

mod accepting;
mod alphabet;
mod applications;
mod carriers;
mod collecting;
mod delivered;
mod delivery_queue;
mod feature;
mod health;
mod inbound;
mod link;
mod message;
mod opt_outs;
mod outbound;
mod pace;
mod pdu;
mod phones;
mod pricing;
mod routes;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub use accepting::{Draft, NO_CARRIER, Refused};
pub use applications::Listener;
pub(crate) use delivery_queue::Inbox;
pub(crate) use feature::SmsFeature;
use fipple_base::Error;
use fipple_model::Fields;
use fipple_pbx::accounts::Accounts;
use fipple_pbx::ancestors::Chains;
use fipple_pbx::rates::Rates;
use fipple_pbx::webhook_events::Announcer;
use fipple_store::documents::database_of;
use futures_util::future::join;
pub use message::Message;
pub use opt_outs::OPTED_OUT;

use crate::billing::credit::Credit;
use crate::runtime::outbox::Outbox;
use crate::runtime::stewards::Stewards;

/// The text messages of all accounts. Cloning is cheap: clones are the same messages.
#[derive(Clone)]
pub struct Sms {
    /// The documents, the log and the machine.
    outbox: Outbox,
    stewards: Stewards,
    accounts: Accounts,
    chains: Chains,
    rates: Rates,
    credit: Credit,
    announcer: Announcer,
    inbox: Inbox,
    /// How many SMS of each account this node is accepting at the moment.
    accepting: Arc<Mutex<BTreeMap<String, u64>>>,
}

impl Sms {
    pub(crate) fn new(
        (outbox, stewards): (Outbox, Stewards),
        (accounts, chains, rates, credit): (Accounts, Chains, Rates, Credit),
        announcer: Announcer,
        inbox: Inbox,
    ) -> Self {
        Self {
            outbox,
            stewards,
            accounts,
            chains,
            rates,
            credit,
            announcer,
            inbox,
            accepting: Arc::default(),
        }
    }

    /// Collects and delivers messages until it is canceled.
    pub(crate) async fn run(self) {
        join(
            self.stewards.for_each_switch(|switch| self.collect(switch)),
            self.run_delivery_queue(),
        )
        .await;
    }

    /// The fields of an account's document; none if there is no such document.
    async fn fields(&self, account: &str, id: &str) -> Result<Fields, Error> {
        if id.is_empty() {
            return Ok(Fields::new());
        }
        Ok(self.outbox.fields(&database_of(account), id).await?.unwrap_or_default())
    }

    /// An account's documents of one kind, each with its ID.
    async fn all(&self, account: &str, kind: &str) -> Result<Vec<(String, Fields)>, Error> {
        let (documents, index) = (&self.outbox.documents, fipple_store::documents::TYPE_INDEX);
        let found = documents.find_all(&database_of(account), index, kind).await?;
        Ok(found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect())
    }
}
