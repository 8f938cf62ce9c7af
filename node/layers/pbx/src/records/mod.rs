//! Call records: one for each leg.
//!
//! The switch writes them, as files, whether or not a node is running. The attached node collects
//! the files (`collecting`, `script`), makes records of them (`cdr`, `damaged`), stores these in
//! the log, and only then deletes the files. So a leg can be collected twice, but not lost. What
//! only one full member has stays on the switch as a copy (`copying`). `lost` has the legs that
//! died with their switch. `steps` reads from the same files what a call went through, and `facts`
//! how its legs belong together. `charges` has their prices, `taxes` what a tax engine adds,
//! `totals` the sums, and `daily` those of past days.

mod cdr;
mod charges;
pub mod closed;
mod collecting;
mod copying;
pub mod csv;
pub mod daily;
mod damaged;
mod events;
pub mod export;
mod facts;
mod faxes;
mod lag;
mod lost;
mod media;
mod messages;
mod names;
#[cfg(feature = "planted")]
mod planted;
mod queue_visits;
mod record;
mod script;
mod service;
mod shaken;
mod shown;
pub(crate) mod steps;
pub mod taxes;
#[cfg(test)]
mod tests;
pub mod totals;
pub mod words;
mod xml;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
pub(crate) use events::ended;
pub use facts::first_variable;
pub(crate) use facts::{Event, EventKind, Facts, LegKind};
use fipple_base::Error;
use fipple_callflow::application::Request;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Shared, Watchdog};
use fipple_protocol::NodeId;
use fipple_store::journal::{Key, Log, News, Search};
use fipple_store::retention::Retention;
use lost::Lost;
pub use media::{AudioFault, Media};
pub use names::{Extension, Names};
pub use record::Record;
use serde_json::Value;
pub use shown::{CallRecord, Cdr};
use tokio::sync::{Notify, watch};
use tokio::task::AbortHandle;

use crate::catalog::Catalog;
use crate::media::Sounds;

/// How many days records are kept unless the operator says otherwise.
pub const RECORDS_KEPT_DAYS: u16 = 90;

/// The call records of the cluster. Cloning is cheap: clones are the same records.
#[derive(Clone)]
pub struct Records {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    log: Log,
    /// Where the recordings of calls are reported.
    sounds: OnceLock<Sounds>,
    /// Who knows the accounts of calls from carriers.
    numbers: OnceLock<Arc<dyn Numbers>>,
    /// Which switches are pairs, and what hides a lost leg's record.
    corrections: OnceLock<(Catalog, Retention)>,
    /// Why the records of a switch cannot be collected.
    problems: Mutex<BTreeMap<String, String>>,
    lost: Mutex<Lost>,
    /// A leg was lost with its switch.
    lost_more: Notify,
    /// Tells who collects that a message waits on a switch.
    recorded: watch::Sender<()>,
    tasks: Mutex<Vec<AbortHandle>>,
}

/// A page of a list.
#[derive(Debug)]
pub struct Page<T = Record> {
    /// What ended last comes first.
    pub records: Vec<T>,
    /// Where the next page starts; none if there is none.
    pub next: Option<Key>,
    /// Nodes that did not answer. Other nodes have copies of most of their records.
    pub unanswered: Vec<NodeId>,
}

/// New records.
#[derive(Debug)]
pub struct Latest {
    /// The records, in the order in which they were stored. The same one can come again.
    pub records: Vec<Record>,
    /// What to ask for next time.
    pub after_ms: u64,
    /// Whether the reader has yet to catch up.
    pub has_more: bool,
}

/// Knows the accounts of calls.
#[async_trait]
pub(crate) trait Numbers: Send + Sync {
    /// Fails while this node is fetching its documents, and so knows no account, user or webhook.
    async fn check_complete(&self) -> Result<(), Error> {
        Ok(())
    }

    /// The account for a call from a carrier; none if no account has the dialled number.
    async fn account_for(&self, carrier: &str, dialled: &str) -> Result<Option<String>, Error>;

    /// How to list a call from an unknown address; none unless it was for an account's DID.
    async fn refusal_for(&self, _dialed: &str) -> Option<crate::carriers::refusals::Refused> {
        None
    }

    /// Who uses a device now.
    async fn user_of(&self, account: &str, device: &str) -> Option<String>;

    /// One of an account's documents as it is now.
    async fn document(&self, _account: &str, _id: &str) -> Option<fipple_model::Fields> {
        None
    }

    /// The callflow that has a number now.
    async fn callflow_at(&self, _account: &str, _number: &str) -> Option<fipple_model::Fields> {
        None
    }

    /// The name that an account's contacts have for a PSTN number.
    async fn contact_name(&self, _account: &str, _number: &str) -> Option<String> {
        None
    }

    /// Tells accounts that their legs have ended. Repeating it changes nothing.
    async fn ended(&self, legs: Vec<Ended>) -> Result<(), Error>;

    /// Queues requests to applications, each with its ID. Repeating it changes nothing.
    async fn call_back(&self, _due: Vec<(String, Request)>) -> Result<(), Error> {
        Ok(())
    }

    /// Hands the records that have a price to the tax engines of their sellers.
    async fn rated(&self, records: &[Record]) -> Result<(), Error>;
}

/// A leg that has ended.
pub(crate) struct Ended {
    pub(crate) account: String,
    pub(crate) uuid: String,
    /// The call under which its earlier events were sent, so that they stay in order.
    pub(crate) call: String,
    pub(crate) switch: String,
    /// The event for programs.
    pub(crate) event: Value,
}

impl Records {
    /// The records in this log.
    pub(crate) fn new(host: Host, log: Log) -> Self {
        let inner = Inner {
            host,
            log,
            sounds: OnceLock::new(),
            numbers: OnceLock::new(),
            corrections: OnceLock::new(),
            problems: Mutex::default(),
            lost: Mutex::default(),
            lost_more: Notify::new(),
            recorded: watch::Sender::default(),
            tasks: Mutex::default(),
        };
        Self { inner: Shared::new(inner) }
    }

    /// Reports the messages that callers leave to these recordings. Call it before collecting.
    pub(crate) fn deliver_to(&self, sounds: Sounds) {
        let _ = self.inner.sounds.set(sounds);
    }

    /// Looks here for the accounts of calls that ended before they got one. Call it before
    /// collecting.
    pub(crate) fn look_in(&self, numbers: Arc<dyn Numbers>) {
        let _ = self.inner.numbers.set(numbers);
    }

    /// Lets a switch's own record of a lost leg prevail. Call it before collecting.
    pub(crate) fn correct_with(&self, catalog: Catalog, retention: Retention) {
        let _ = self.inner.corrections.set((catalog, retention));
    }

    /// Writes the records of legs that were lost with their switches, and daily totals, until
    /// [`Records::shutdown`].
    pub(crate) fn run(&self, watchdog: Watchdog) {
        #[cfg(feature = "server")]
        {
            let records = self.clone();
            let add = move || records.clone().keep_daily_totals();
            let adding = fipple_cluster::spawn(watchdog.clone().restarting("daily totals", add));
            self.inner.tasks.locked().push(adding.abort_handle());
        }
        let records = self.clone();
        let settle = move || records.clone().settle_all_lost();
        let settling = fipple_cluster::spawn(watchdog.restarting("lost calls", settle));
        self.inner.tasks.locked().push(settling.abort_handle());
    }

    /// Stops.
    pub(crate) fn shutdown(&self) {
        self.inner.tasks.locked().drain(..).for_each(|task| task.abort());
    }

    /// A page of the records of all nodes.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn page(&self, search: Search) -> Result<Page, Error> {
        let page = self.inner.log.page(search).await?;
        let mut records: Vec<_> = page.lines.iter().filter_map(|line| Record::read(line)).collect();
        let mut unanswered = [page.unanswered, self.add_taxes(&mut records).await?].concat();
        unanswered.sort_unstable();
        unanswered.dedup();
        Ok(Page { records, next: page.next, unanswered })
    }

    /// The records that any node has stored after a time: begin with the present, or with the time
    /// from which on you want them, and go on with `after_ms` of the result.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn follow(&self, news: News, seen_ms: u64) -> Result<Latest, Error> {
        let (lines, after_ms, has_more) = self.inner.log.follow(news, seen_ms).await?;
        let mut records: Vec<_> = lines.iter().filter_map(|line| Record::read(line)).collect();
        records.sort_by_key(|record| record.stored_at_ms);
        Ok(Latest { records, after_ms, has_more })
    }

    /// The records that each node has stored after its place in the position, which moves on. Most
    /// records come twice, because two nodes have them. Also returns the nodes that did not answer,
    /// and whether there is more after an empty page.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn feed(
        &self,
        account: Option<String>,
        position: &mut fipple_store::journal::FeedPosition,
    ) -> Result<(Vec<Record>, Vec<NodeId>, bool), Error> {
        let fed = self.inner.log.feed(account, position).await?;
        let records = fed.lines.iter().filter_map(|line| Record::read(line)).collect();
        Ok((records, fed.unanswered, fed.is_skipping))
    }

    /// Stores records. After that, their sources can be deleted.
    async fn keep(&self, records: Vec<Record>) -> Result<(), Error> {
        self.inner.log.append_calls(records.iter().map(Record::fields).collect()).await
    }
}
