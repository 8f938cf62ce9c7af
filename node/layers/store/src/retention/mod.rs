//! What must not be kept any longer: `periods` by kind and account, erasure `orders`, and what a
//! pair has `superseded`.
//!
//! All are documents in the cluster's database, which every member keeps and no edge can write.
//! `rules` applies them to `lines` of the log, documents and audio; `caller` recognizes a number in
//! any spelling. Nothing here deletes: that is the job of the module `purge`.

mod caller;
mod lines;
mod orders;
pub mod periods;
mod rules;
mod superseded;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub use caller::Caller;
use fipple_base::Error;
use fipple_cluster::net::{Host, Locked};
use fipple_crdt::{Edit, Write};
pub use lines::Book;
use orders::Orders;
pub use orders::{Audio, Order, Subject, fingerprint};
pub use periods::Category;
use periods::Periods;
pub use rules::{Media, Rules};
use serde_json::json;
use superseded::Superseded;
pub use superseded::{CORRECTION, Correction, Replaced};

use crate::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX};
use crate::journal::Log;

/// An order's `pvt_type`, and the prefix of its document's name.
pub const ERASURE: &str = "erasure";

/// Every order that this node has seen. So orders apply from the start, and deleting or editing a
/// document undoes none.
const ORDERS_FILE: &str = "erasures.json";

/// The current rules. Clones share them.
#[derive(Clone)]
pub struct Retention {
    documents: Documents,
    log: Log,
    rules: Arc<Mutex<Rules>>,
    /// How many orders the file has. Held during a refresh, so that an older one cannot win.
    saved: Arc<tokio::sync::Mutex<usize>>,
}

impl Retention {
    pub fn new(host: &Host, documents: Documents, log: Log, record_days: u16) -> Self {
        // The documents have the same orders.
        let bytes =
            crate::journal::read_file(&*host.disk, ORDERS_FILE).ok().flatten().unwrap_or_default();
        let orders: BTreeMap<String, Order> = serde_json::from_slice(&bytes).unwrap_or_default();
        let saved = Arc::new(orders.len().into());
        let retention = Self { documents, log, rules: Arc::default(), saved };
        retention.change(|rules| *rules = Rules { record_days, ..Rules::of(orders) });
        retention
    }

    pub fn rules(&self) -> Rules {
        self.rules.locked().clone()
    }

    fn change(&self, change: impl FnOnce(&mut Rules)) {
        let mut rules = self.rules.locked();
        change(&mut rules);
        self.log.sift_by(Arc::new(rules.clone()));
    }

    /// Sets the time by which data expires. Without one, nothing does.
    pub fn set_time(&self, now_ms: Option<u64>) {
        self.change(|rules| rules.now_ms = now_ms);
    }

    /// Reads the periods and orders again.
    pub async fn refresh(&self) -> Result<(), Error> {
        let mut saved = self.saved.lock().await;
        let periods = Arc::new(Periods::read(&self.documents).await?);
        let mut all = self.rules().orders().clone();
        for entry in self.documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, ERASURE).await? {
            // An edge can give its own document any type.
            let id = entry.document.strip_prefix(ERASURE).and_then(|id| id.strip_prefix('.'));
            if let (Some(id), Ok(order)) = (id, serde_json::from_str(&entry.json)) {
                all.entry(id.to_owned()).or_insert(order);
            }
        }
        let orders = Arc::new(Orders::new(all));
        let superseded = Arc::new(Superseded::read(&self.documents).await?);
        self.change(|rules| {
            (rules.periods, rules.orders, rules.superseded) = (periods, orders.clone(), superseded);
        });
        // A full disk must not stop expiry, which makes room.
        if orders.all.len() > *saved
            && self.log.save(ORDERS_FILE, json!(orders.all).to_string().into()).await.is_ok()
        {
            *saved = orders.all.len();
        }
        Ok(())
    }

    /// Writes an order's document, unless it exists.
    pub async fn publish(&self, id: &str, order: &Order) -> Result<(), Error> {
        self.create(ERASURE, id, json!(order)).await
    }

    /// Writes a correction's document, unless it exists.
    pub async fn supersede(&self, correction: &Correction) -> Result<(), Error> {
        let content = json!(correction);
        self.create(CORRECTION, &fingerprint(&[&content.to_string()]), content).await
    }

    async fn create(&self, kind: &str, id: &str, content: serde_json::Value) -> Result<(), Error> {
        let name = format!("{kind}.{id}");
        if self.documents.get(CLUSTER_DATABASE, &name).await?.is_some() {
            return Ok(());
        }
        let mut fields = content.as_object().cloned().unwrap_or_default();
        fields.insert(TYPE_INDEX.to_owned(), kind.into());
        match self.documents.write(Write::new(CLUSTER_DATABASE, name, Edit::Create(fields))).await {
            Ok(_) | Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
