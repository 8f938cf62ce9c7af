//! The simulator's view of a node.

use std::sync::Mutex;

use fipple_cluster::net::Locked;
use fipple_pbx::events::{Events, Filter, Listening, LiveEvent};
use fipple_pbx::records::Record;
use fipple_store::journal::{Log, News, Search};
use futures_util::FutureExt;
use serde_json::Value;

/// Shows the simulator a node's events and records.
pub struct Inspector {
    events: Events,
    log: Log,
    listening: Mutex<Option<Listening>>,
}

impl Inspector {
    pub(crate) fn new(events: &Events, log: &Log) -> Self {
        Self { events: events.clone(), log: log.clone(), listening: Mutex::default() }
    }

    /// The names and legs of the events that a program at this node has heard since the last call.
    /// The first call starts to listen, and returns `begins`.
    pub fn heard(&self) -> Vec<(String, String)> {
        let mut listening = self.listening.locked();
        let Some(listening) = listening.as_mut() else {
            *listening = Some(self.events.listen(Filter::default()));
            return vec![("begins".to_owned(), String::new())];
        };
        let next = || listening.next().now_or_never().flatten();
        let leg = |event: &LiveEvent| {
            let fields: Value = serde_json::from_str(&event.text).unwrap_or_default();
            fields["leg_id"].as_str().unwrap_or_default().to_owned()
        };
        std::iter::from_fn(next).map(|event| (event.name.clone(), leg(&event))).collect()
    }

    /// The legs of an account of which this node has records, and when it stored them, in Unix
    /// milliseconds.
    pub async fn recorded(&self, account: &str) -> Vec<(String, u64)> {
        let news = News { account: Some(account.to_owned()), after_ms: 0 };
        let lines = self.log.hear(news).await.map(|heard| heard.lines).unwrap_or_default();
        let records = lines.iter().filter_map(|line| Record::read(line));
        records.map(|record| (record.uuid, record.stored_at_ms)).collect()
    }

    /// The legs of an account that a search finds in this node's index.
    pub async fn indexed(&self, account: &str) -> Option<Vec<String>> {
        let (mut search, mut legs) = (Search::all(Some(account.to_owned())), Vec::new());
        loop {
            let found = self.log.find(search.clone()).await.ok()?;
            legs.extend(found.lines.iter().filter_map(|line| Some(Record::read(line)?.uuid)));
            let Some(floor) = found.floor else { return Some(legs) };
            search.before = floor;
        }
    }
}
