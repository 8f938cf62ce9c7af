//! Reads the documents of call recordings, newest first.

use std::fmt;

use fipple_base::Error;
use fipple_crdt::{Entry, Order, Store};
use serde_json::{Map, Value};

use super::{Documents, TYPE_INDEX};

const BY_TIME: &str = "recordings_by_time";
const BY_CALL: &str = "recordings_by_call";

pub(super) const ORDERS: &[Order] = &[
    Order { name: BY_TIME, key: time_key },
    Order {
        name: BY_CALL,
        key: |fields| Some(format!("{}/{}", fields.get("call")?.as_str()?, time_key(fields)?)),
    },
];

fn time_key(fields: &Map<String, Value>) -> Option<String> {
    (fields.get(TYPE_INDEX)? == "recording").then(|| descending(time_s(fields)))
}

fn time_s(fields: &Map<String, Value>) -> u64 {
    ["timestamp", "pvt_created"].iter().find_map(|name| fields.get(*name)?.as_u64()).unwrap_or(0)
}

fn descending(time_s: u64) -> String {
    format!("{:016x}", u64::MAX - time_s)
}

/// A position in the list. It stays valid when its recording is deleted.
#[derive(Clone)]
pub struct Position {
    /// In Gregorian seconds.
    pub time_s: u64,
    pub id: String,
}

impl Position {
    pub fn of(id: &str, fields: &Map<String, Value>) -> Self {
        Self { time_s: time_s(fields), id: id.to_owned() }
    }

    pub fn parse(text: &str) -> Option<Self> {
        let (time_s, id) = text.split_once('~')?;
        Some(Self { time_s: time_s.parse().ok()?, id: id.to_owned() })
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}~{}", self.time_s, self.id)
    }
}

impl Documents {
    /// The recordings of a database, or of one call, from a position on. Only the last page has
    /// fewer than `limit`.
    pub async fn recordings(
        &self,
        database: &str,
        call: Option<&str>,
        from: Position,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        // The disk may have been full at the first start of this release.
        if !self.inner.store.is_indexed() {
            self.on_store_thread(Store::complete_indexes).await?;
        }
        let (order, prefix) =
            call.map_or((BY_TIME, String::new()), |it| (BY_CALL, format!("{it}/")));
        let (database, key) = (database.to_owned(), descending(from.time_s));
        self.on_read_thread(move |store| {
            store.in_order(&database, (order, &prefix), (&key, &from.id), limit)
        })
        .await
    }
}
