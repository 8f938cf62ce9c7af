//! Documents that ask for something to be sent, such as a message by email. The nodes put this into
//! the log's queue, and `delivery` sends it.
//!
//! Such a document has the field `notify` until then. All nodes know whose turn it is; if that one
//! dies, another one does it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::duty::Duty;
use fipple_base::external::Problem;
use fipple_base::{Error, message};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_cluster::Cluster;
use fipple_cluster::net::Host;
use fipple_model::{Audio, Document, Fields, SendRequest, SigningKey};
use fipple_pbx::accounts::types::API_KEY;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, NOTIFY_INDEX, database_of};
use fipple_store::journal::{Entry, Kind, Log};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};

use super::feature::{Feature, Startup};

/// How often a node looks again at documents that are not ready, or that are another node's turn.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);

/// How long it is one node's turn. A node may be unable to: older releases know no queue.
const TURN_S: u64 = 600;

/// A database and one of its documents.
pub(crate) type DocumentId = (String, String);

/// What `notify` says about a message whose email is sent, and whose transcript is still missing.
pub(crate) const TRANSCRIPT: &str = "transcript";

/// What `notify` can say, what the IDs of such documents begin with, and what is sent for them.
const REQUESTS: [(&str, &str, Option<Kind>); 5] = [
    ("fax", "fax-", Some(Kind::Mail)),
    ("email", "message-", Some(Kind::Mail)),
    (TRANSCRIPT, "message-", None),
    ("recovery", "recovery-", Some(Kind::Mail)),
    // Releases without a log write a document for each event.
    ("webhook", "webhook-event-", Some(Kind::Event)),
];

/// Work that comes before a document is sent.
#[async_trait]
pub(crate) trait Preparation: Send + Sync {
    /// Whether nothing is left to do. Otherwise it begins the work, and changes the document later.
    async fn is_ready(&self, place: &DocumentId, fields: &Fields) -> Result<bool, Error>;

    /// What `notify` is to say once the document is sent, if some of the work is left.
    fn afterward(&self, fields: &Fields) -> Option<&'static str>;
}

/// The documents, the log, and who puts what into it.
#[derive(Clone)]
pub struct Outbox {
    pub host: Host,
    pub documents: Documents,
    pub cluster: Cluster,
    pub log: Log,
    pub outages: fipple_base::outages::Outages,
}

impl Outbox {
    pub(crate) fn new(node: &Startup<'_>) -> Self {
        Self {
            host: node.tasks.host.clone(),
            documents: node.pbx.store.documents.clone(),
            cluster: node.tasks.cluster.clone(),
            log: node.pbx.store.log.clone(),
            outages: node.pbx.outages.clone(),
        }
    }

    /// A secret in plain text, if there is one.
    pub(crate) async fn secret(
        &self,
        database: &str,
        sealed: Option<&Value>,
    ) -> Result<Option<String>, Error> {
        let Some(sealed) = sealed.filter(|sealed| !sealed.is_null()) else { return Ok(None) };
        let opened = self.documents.open_secret(database, sealed).await?;
        // Another node may have the key.
        Ok(opened.ok_or(Error::SecretsLocked)?.as_str().map(str::to_owned))
    }

    /// The API key of an account with this ID, which signs requests to its servers.
    pub(crate) async fn api_key(&self, account: &str, id: &str) -> Result<String, Problem> {
        let database = database_of(account);
        let fields = self.fields(&database, id).await?.unwrap_or_default();
        let sealed = SigningKey(&fields).secret().filter(|_| Document(&fields).is_a(API_KEY));
        let why = || Problem::Final(message!("the account has no API key with the ID {0}", id));
        self.secret(&database, sealed).await?.ok_or_else(why)
    }

    /// The fields of a document; none if this node does not have it.
    pub(crate) async fn fields(
        &self,
        database: &str,
        document: &str,
    ) -> Result<Option<Fields>, Error> {
        match self.documents.get(database, document).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(None),
            found => Ok(found?.map(|entry| entry.fields())),
        }
    }

    /// Whether it is this node's turn.
    fn is_mine(&self, (database, document): &DocumentId, fields: &Fields) -> bool {
        let left_s = SendRequest(fields).timestamp();
        let now_s = self.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
        let turn = (now_s.saturating_sub(left_s) / TURN_S) as usize;
        let replicas = self.documents.replicas(database);
        let elected = Duty::Outbox { document, turn }.elect(&self.cluster, replicas.as_ref());
        elected == Some(self.cluster.local())
    }

    /// Puts into the queue what documents ask for, until it is canceled.
    pub(crate) async fn run(self, preparations: Vec<Arc<dyn Preparation>>) {
        let (mut changed, mut count) = (self.documents.changed(), None);
        // When to look at each document.
        let mut waiting: BTreeMap<DocumentId, Instant> = BTreeMap::new();
        loop {
            changed.borrow_and_update();
            let (next, places) = self.documents.changed_since(count);
            let found = match places {
                Some(places) => Ok(places),
                None => self.find_all().await,
            };
            match found {
                Ok(places) => {
                    count = Some(next);
                    let is_request =
                        |id: &str| REQUESTS.iter().any(|(_, prefix, _)| id.starts_with(prefix));
                    let places = places.into_iter().filter(|(_, id)| is_request(id));
                    waiting.extend(places.map(|place| (place, Instant::now())));
                }
                Err(error) => tracing::warn!(%error, "cannot list waiting emails and webhooks"),
            }
            let now = Instant::now();
            let due = waiting.iter().filter(|(_, due)| **due <= now);
            let due: Vec<_> = due.map(|(place, _)| place.clone()).collect();
            for place in due {
                let is_done = self.hand_over(&place, &preparations).await.unwrap_or_else(|error| {
                    let (database, document) = &place;
                    tracing::warn!(database, document, %error, "something cannot be sent yet");
                    false
                });
                if is_done {
                    waiting.remove(&place);
                } else {
                    waiting.insert(place, Instant::now() + LOOK_INTERVAL);
                }
            }
            let due = waiting.values().min().copied();
            tokio::select! {
                biased;
                changed = changed.changed() => {
                    if changed.is_err() {
                        return;
                    }
                }
                () = sleep_until(due.unwrap_or(now)), if due.is_some() => {}
            }
        }
    }

    async fn find_all(&self) -> Result<Vec<DocumentId>, Error> {
        let mut all = Vec::new();
        for (kind, ..) in REQUESTS {
            all.extend(self.documents.find_everywhere(NOTIFY_INDEX, kind).await?);
        }
        Ok(all)
    }

    /// Puts what a document asks for into the queue. Returns false if it is not ready, or another
    /// node's turn.
    async fn hand_over(
        &self,
        place: &DocumentId,
        preparations: &[Arc<dyn Preparation>],
    ) -> Result<bool, Error> {
        let (database, document) = place;
        let Some(fields) = self.fields(database, document).await? else { return Ok(true) };
        let asked = SendRequest(&fields);
        let notify = asked.pending();
        let request =
            REQUESTS.iter().find(|(own, prefix, _)| *own == notify && document.starts_with(prefix));
        let Some((_, _, kind)) = request else { return Ok(true) };
        if Audio(&fields).uncollected_on().is_some() || !self.is_mine(place, &fields) {
            return Ok(false);
        }
        for preparation in preparations {
            if !preparation.is_ready(place, &fields).await? {
                return Ok(false);
            }
        }
        // The document may ask for something else by then.
        let is_same_request = |current: &Fields| SendRequest(current).pending() == notify;
        let Some(kind) = kind else {
            let end =
                |current: &Fields| is_same_request(current).then(|| json!({ NOTIFY_INDEX: null }));
            return self.documents.amend(database, document, &end).await;
        };
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        let content = match kind {
            Kind::Event => {
                json!({ "only": asked.webhook_id(), "event": asked.event().map(|event| event.0) })
            }
            _ => json!({ "document": document }),
        };
        let content = content.as_object().cloned().unwrap_or_default();
        let entry = Entry::new(account, *kind, document, self.log.now_ms(), content);
        self.log.send(&[entry]).await?;
        if *kind == Kind::Event {
            return self.documents.delete_if_unchanged(database, document, &fields).await;
        }
        let end = |current: &Fields| {
            let left = preparations.iter().find_map(|preparation| preparation.afterward(current));
            is_same_request(current).then(|| json!({ NOTIFY_INDEX: left }))
        };
        self.documents.amend(database, document, &end).await
    }
}

/// Starts after the features that provide a [`Preparation`].
pub(crate) struct OutboxFeature;

impl Feature for OutboxFeature {
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let preparations: Vec<Arc<dyn Preparation>> = node.services.all().cloned().collect();
        let parts = (Outbox::new(node), preparations);
        node.tasks.start("outbox", parts, |(outbox, first)| outbox.run(first));
        Ok(())
    }
}
