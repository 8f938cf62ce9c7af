//! Collects a backup's items from the whole cluster, a page at a time.

use std::collections::{BTreeSet, VecDeque};

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_pbx::media::SoundId;
use fipple_protocol::NodeId;
use fipple_store::documents::{BACKUP_FORMAT, Backup, SavedDocument, needed_keys};
use fipple_store::journal::{Kind, Page, Search};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::item::EXTENSION_FORMAT;
use super::{ATTEMPTS, Audio, Engine, Head, Item, RETRY_PAUSE, Source, retrying};
use crate::billing::credit::Freshness;

/// The log entries in a backup. Balances are in their checkpoints, notices follow from the present,
/// and waiting events and emails must not be sent twice.
pub(super) const KINDS: [Kind; 9] = [
    Kind::Booking,
    Kind::Tax,
    Kind::Sms,
    Kind::Alert,
    Kind::Change,
    Kind::Click,
    Kind::Attempt,
    Kind::Probe,
    Kind::Story,
];

/// How long a new recording may wait on its switch before a backup without it is incomplete.
const COLLECTING_S: u64 = 600;

/// A running cluster, as the source of a backup.
pub struct Gathering {
    engine: Engine,
    head: Head,
    ready: VecDeque<Item>,
    documents: Option<Backup>,
    /// What has to wait until the documents are through.
    machines: Vec<Item>,
    gaps: Gaps,
    searches: VecDeque<Search>,
    unanswered: BTreeSet<NodeId>,
}

/// What the documents show to be missing. Each text names a switch, so there are few.
#[derive(Default)]
struct Gaps {
    omissions: BTreeSet<String>,
    notes: BTreeSet<String>,
}

impl Engine {
    /// Begins a backup. An edge can give only its documents.
    pub async fn gather(&self) -> Result<Gathering, Error> {
        let is_full = self.cluster.is_full(self.cluster.local());
        let machines = if is_full { self.machine_items().await? } else { Vec::new() };
        let head = Head {
            fipple_backup: BACKUP_FORMAT,
            extended: if is_full { EXTENSION_FORMAT } else { 0 },
            taken_at_ms: self.log.now_ms(),
            node: self.cluster.local().to_string(),
            partial: !self.documents.keeps_everything(),
        };
        Ok(Gathering {
            engine: self.clone(),
            head,
            ready: VecDeque::new(),
            documents: Some(retrying(|| self.documents.back_up()).await?),
            machines,
            gaps: Gaps::default(),
            searches: VecDeque::new(),
            unanswered: BTreeSet::new(),
        })
    }

    /// An audio file from any node, or from the S3 store.
    pub async fn audio(&self, database: &str, hash: &str) -> Result<Option<Vec<u8>>, Error> {
        let Some(sound) = SoundId::new(database, hash) else { return Ok(None) };
        match retrying(|| self.sounds.read(&sound)).await? {
            PeerResult::Found(bytes) => Ok(Some(bytes)),
            // The backup names the file as an omission, which is better than no backup.
            PeerResult::Absent | PeerResult::Unknown => Ok(None),
        }
    }

    pub(super) fn name_of(&self, node: NodeId) -> String {
        let members = self.cluster.members().borrow().clone();
        members.all.get(&node).map_or_else(|| node.to_string(), |member| member.name.clone())
    }
}

impl Gathering {
    async fn read_documents(&mut self, documents: Backup) -> Result<(), Error> {
        let page = retrying(|| documents.next_page()).await?;
        if !page.is_empty() {
            self.documents = Some(documents);
        } else if self.head.extended > 0 {
            self.begin_log();
        }
        let keys = retrying(|| self.engine.documents.export_keys()).await?;
        for (database, entry) in page {
            if needed_keys(&entry.json).any(|id| !keys.contains_key(id)) {
                let text = "some passwords cannot be decrypted: set them again, or repeat the last \
                            restore with --keys";
                self.gaps.notes.insert(text.into());
            }
            let (document, fields) = (entry.document.clone(), entry.fields());
            let mut saved = SavedDocument { database, document, fields };
            self.gaps.check_balance(self.engine.credit.refresh_checkpoint(&mut saved).await?);
            self.gaps.check_audio(&saved, self.head.taken_at_ms);
            self.ready.push_back(Item::Document(saved));
        }
        Ok(())
    }

    /// The ledger is read right after the balances, newest first, so that it adds up to them.
    fn begin_log(&mut self) {
        let Gaps { omissions, notes } = std::mem::take(&mut self.gaps);
        self.ready.extend(self.machines.drain(..));
        self.ready.extend(omissions.into_iter().map(Item::Omission));
        self.ready.extend(notes.into_iter().map(Item::Note));
        let kinds = KINDS.map(|kind| Some(kind.name().to_owned())).into_iter().chain([None]);
        let search = |kind| Search { kind, spares_edges: true, ..Search::all(None) };
        self.searches = kinds.map(search).collect();
    }

    async fn read_log(&mut self, search: Search) -> Result<(), Error> {
        let Page { lines, next, unanswered } = self.page(&search).await?;
        for node in unanswered.into_iter().filter(|node| self.unanswered.insert(*node)) {
            self.ready.push_back(Item::Omission(format!(
                "node {} is silent or gone, and may have the only copies of CDRs or log entries",
                self.engine.name_of(node)
            )));
        }
        let item = if search.kind.is_some() { Item::Entry } else { Item::Record };
        self.ready.extend(lines.into_iter().flat_map(RawValue::from_string).map(item));
        if let Some(before) = next {
            self.searches.push_front(Search { before, ..search });
        }
        Ok(())
    }

    /// Gives a node several chances before it counts as missing.
    async fn page(&self, search: &Search) -> Result<Page, Error> {
        let read = || retrying(|| self.engine.log.page(search.clone()));
        for _ in 1..ATTEMPTS {
            let page = read().await?;
            if page.unanswered.iter().all(|node| self.unanswered.contains(node)) {
                return Ok(page);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        read().await
    }
}

impl Gaps {
    fn check_balance(&mut self, freshness: Freshness) {
        match freshness {
            Freshness::Current => false,
            Freshness::LastCopy(switch) => self.notes.insert(format!(
                "switch {switch} did not answer, so its balances are as nodes last saw them"
            )),
            Freshness::Doubtful(switch) => self.omissions.insert(format!(
                "switch {switch} and some nodes did not answer, so its balances may be outdated"
            )),
        };
    }

    fn check_audio(&mut self, saved: &SavedDocument, now_ms: u64) {
        #[derive(Deserialize)]
        struct OnSwitch<'a> {
            #[serde(rename = "path")]
            _path: &'a str,
            uncollected: Option<&'a str>,
            timestamp: Option<u64>,
        }
        let waiting = OnSwitch::deserialize(&saved.fields).ok();
        let Some(waiting) = waiting.filter(|_| Audio::of(saved).is_none()) else { return };
        let is_late = |at_s: u64| at_s < now_ms / 1_000 + GREGORIAN_1970_S - COLLECTING_S;
        match (waiting.uncollected, waiting.timestamp.map(is_late)) {
            (Some(switch), Some(true)) => self.omissions.insert(format!(
                "some voicemail or recordings are only on switch {switch}: no node has fetched them"
            )),
            (Some(switch), _) => self
                .notes
                .insert(format!("the latest voicemail or recordings are still on switch {switch}")),
            (None, Some(_)) => {
                self.notes.insert("some recordings over 32 MB are only on their switch".into())
            }
            (None, None) => false,
        };
    }
}

#[async_trait]
impl Source for Gathering {
    fn head(&self) -> &Head {
        &self.head
    }

    async fn next(&mut self) -> Result<Option<Item>, Error> {
        // Directory lookups share this thread.
        tokio::task::coop::consume_budget().await;
        while self.ready.is_empty() {
            if let Some(documents) = self.documents.take() {
                self.read_documents(documents).await?;
            } else if let Some(search) = self.searches.pop_front() {
                self.read_log(search).await?;
            } else {
                break;
            }
        }
        Ok(self.ready.pop_front())
    }

    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        self.engine.audio(&audio.database, &audio.hash).await
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        Ok(self.engine.documents.export_keys().await?.into_values().collect())
    }
}
