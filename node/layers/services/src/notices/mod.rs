//! Notices: one place for everything that needs attention.
//!
//! Each node looks at its own `machine`. One full member, the lead, also looks at the cluster: its
//! `members` and switches, `warnings` about accounts and carriers, `deliveries` that fail, bad
//! `sound`, `sip` and `dropped_calls`. Services add their own findings, through `HealthCheck`.
//! `board` decides when a finding becomes a notice, and `causes` which ones are only symptoms. The
//! log keeps it, so every node can list it, and `telling` sends the event, webhook and email.
//! `metrics` shows Prometheus the same list.

mod audio_store;
mod board;
mod branches;
mod callers;
mod causes;
mod clock;
mod collisions;
mod crashes;
mod deliveries;
mod documents;
mod dropped_calls;
pub(crate) mod emergency_routes;
mod feature;
mod gateways;
mod machine;
mod members;
#[cfg(feature = "server")]
mod metrics;
mod namesakes;
mod outages;
mod outbound;
mod paths;
mod phones;
mod references;
mod returning;
mod routes;
#[cfg(feature = "server")]
mod samples;
mod scripts;
mod silence;
mod sip;
mod sites;
mod sound;
mod storage;
mod switches;
mod telling;
mod ties;
mod trunk_faults;
#[cfg(feature = "server")]
mod trunk_tls;
mod trunks;
mod undone_deletions;
pub(crate) mod warnings;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use board::{Board, RENEWAL_MS, Update};
pub(crate) use feature::{NoticesFeature, SelfTestFeature};
use fipple_base::Error;
use fipple_base::duty::Duty;
use fipple_base::message::Coded;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, is_off};
use fipple_control::calls::Calls;
use fipple_model::Fields;
use fipple_pbx::accounts::Accounts;
use fipple_pbx::carriers::Carriers;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::directory::Directory;
use fipple_pbx::events::Events;
use fipple_pbx::media::Sounds;
use fipple_pbx::records::Records;
use fipple_pbx::routing::Router;
use fipple_pbx::sip_health::Health;
use fipple_pbx::webhook_events::Announcer;
use fipple_protocol::NodeId;
use fipple_rest::operator;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use fipple_store::journal::{Entry, Kind, Log, Search};
use futures_util::future::join;
pub use machine::CERTIFICATE_WARNING_BEFORE_END;
pub use returning::how_to_replace;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::runtime::feature::Startup;
use crate::runtime::health::{self, HealthCheck};
pub(crate) use crate::runtime::notice::Notice;

/// How often a node looks at what it has in memory, and for signs of failing calls.
const ROUND: Duration = Duration::from_secs(15);

/// How often it looks at its switches' load.
const LOAD_ROUND: Duration = Duration::from_secs(5);

/// In every so many rounds it also asks switches, accounts and the log: more often while that finds
/// something critical, and in each round while something changes.
const THOROUGH_ROUNDS: u32 = 4;
const CRITICAL_ROUNDS: u32 = 2;

/// The notices of the cluster. Cloning is cheap: clones are the same notices.
#[derive(Clone)]
pub struct Notices {
    pub(crate) host: Host,
    pub(crate) cluster: Cluster,
    pub(crate) calls: Calls,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub(crate) router: Arc<Router>,
    pub(crate) accounts: Accounts,
    pub(crate) records: Records,
    pub(crate) sounds: Sounds,
    pub(crate) log: Log,
    pub(crate) events: Events,
    pub(crate) announcer: Announcer,
    pub(crate) carriers: Carriers,
    pub(crate) directory: Directory,
    pub(crate) health: Health,
}

/// What a node remembers from round to round.
#[derive(Default)]
struct Watch {
    checks: Vec<Arc<dyn HealthCheck>>,
    /// Whether it looked at the cluster in the last round; none before the first.
    was_lead: Option<bool>,
    /// What it found when it last looked thoroughly.
    thorough: Vec<Notice>,
    trunks: trunk_faults::Seen,
}

impl Watch {
    fn is_due(&self, round: u32) -> bool {
        let is_critical =
            self.thorough.iter().any(|it| it.severity == operator::Severity::Critical);
        round.is_multiple_of(if is_critical { CRITICAL_ROUNDS } else { THOROUGH_ROUNDS })
    }
}

impl Notices {
    pub(crate) fn new(node: &Startup<'_>) -> Self {
        let pbx = node.pbx;
        Self {
            host: node.tasks.host.clone(),
            cluster: node.tasks.cluster.clone(),
            calls: pbx.calls.clone(),
            documents: pbx.store.documents.clone(),
            catalog: pbx.catalog.clone(),
            router: pbx.router.clone(),
            accounts: pbx.accounts.clone(),
            records: pbx.records.clone(),
            log: pbx.store.log.clone(),
            events: pbx.events.clone(),
            announcer: pbx.announcer.clone(),
            carriers: pbx.carriers.clone(),
            directory: pbx.directory.clone(),
            sounds: pbx.sounds.clone(),
            health: node.lookups.health.clone(),
        }
    }

    /// The open notices of one account or of all, the most urgent first. Also returns the nodes
    /// that did not answer.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn list(
        &self,
        account: Option<String>,
    ) -> Result<(Coded<Vec<operator::Notice>>, Vec<NodeId>), Error> {
        let (notices, unanswered) = self.open(Search::all(account)).await?;
        Ok((notices.into_iter().map(Notice::coded).collect(), unanswered))
    }

    /// What people and Prometheus are shown of these entries.
    async fn open(&self, among: Search) -> Result<(Vec<Notice>, Vec<NodeId>), Error> {
        let is_for_operator = among.account.is_none();
        let (stored, unanswered) = self.stored(among).await?;
        let mut notices: Vec<_> = stored.into_iter().map(|(notice, _)| notice).collect();
        // The others learn of these only when the site is back, so they are history by then.
        if self.cluster.members().borrow().has_live_full_member() {
            notices.retain(|notice| !branches::is_of_cut_off_site(notice));
        }
        if is_for_operator {
            // The operator has one notice for the switch, instead of one for each tenant.
            notices.retain(|notice| !notice.key.starts_with(emergency_routes::ROUTE_KEY));
            branches::drop_accounts_copies(&mut notices);
            self.add_own_storage(&mut notices);
            // A symptom may have come first, or from another node.
            causes::drop_symptoms(&mut notices, &self.catalog.now());
        }
        notices.sort_by_key(|notice| (notice.severity, notice.since_ms));
        Ok((notices, unanswered))
    }

    /// The open notices among these entries, each with when it was stored last.
    async fn stored(&self, among: Search) -> Result<(Vec<(Notice, u64)>, Vec<NodeId>), Error> {
        let mut search = Search {
            kind: Some(Kind::Notice.name().to_owned()),
            since_ms: self.log.now_ms().saturating_sub(2 * RENEWAL_MS),
            ..among
        };
        // What a clock that was ahead has stored would otherwise outlast its own clearing.
        let now_ms = self.log.now_ms();
        let is_past = |entry: &Entry| !is_off(entry.at_ms.saturating_sub(now_ms).cast_signed());
        let mut latest = BTreeMap::new();
        let unanswered = loop {
            let page = self.log.page(search.clone()).await?;
            for Entry { content, at_ms, .. } in page.entries().filter(is_past) {
                let notice = Notice::from_stored(content);
                latest.entry(notice.key.clone()).or_insert((notice, at_ms));
            }
            match page.next {
                Some(next) => search.before = next,
                None => break page.unanswered,
            }
        };
        // A node that has been removed cannot clear what it said about itself.
        let members = self.cluster.members().borrow().clone();
        let is_member = |node: &str| node.parse().is_ok_and(|id| members.all.contains_key(&id));
        let stands = |(notice, _): &(Notice, u64)| {
            !notice.is_cleared && (notice.node.is_empty() || is_member(&notice.node))
        };
        Ok((latest.into_values().filter(stands).collect(), unanswered))
    }

    /// Looks for what needs attention, until it is canceled.
    pub(crate) async fn run(self, mut checks: Vec<Arc<dyn HealthCheck>>) {
        let crashes = Arc::new(crashes::Crashes::default());
        checks.push(crashes.clone());
        join(crashes.watch(&self.cluster), self.keep_looking(checks)).await;
    }

    async fn keep_looking(&self, checks: Vec<Arc<dyn HealthCheck>>) {
        let (mut watch, mut board) = (Watch { checks, ..Watch::default() }, Board::default());
        for round in (0..THOROUGH_ROUNDS).cycle() {
            if let Err(error) = self.look(&mut watch, &mut board, round).await {
                tracing::warn!(%error, "cannot update the notices, retrying");
            }
        }
    }

    /// Waits for the next round, and carries it out.
    async fn look(&self, watch: &mut Watch, board: &mut Board, round: u32) -> Result<(), Error> {
        let is_due = watch.is_due(round) || board.is_undecided();
        let (is_first, (asking, asked)) = (watch.was_lead.is_none(), oneshot::channel());
        let ask = async {
            let _asking = asking;
            sleep(ROUND).await;
            let is_lead = self.is_lead();
            self.ask_around(watch, is_lead, is_due).await.map(|found| (is_lead, found))
        };
        let warn = async {
            // Before the first round, the board does not know what people have been told.
            if !is_first {
                self.warn_of_load(board, asked).await;
            }
        };
        let (is_lead, (found, is_thorough)) = join(ask, warn).await.0?;
        // Another node may have been the lead meanwhile, as on the other side of a partition.
        if is_thorough {
            let all = Search { spares_edges: true, ..Search::all(None) };
            let (stored, _) = self.stored(all).await?;
            let own = self.cluster.local().to_string();
            let is_own = |(notice, _): &(Notice, u64)| {
                notice.node == own || is_lead && notice.node.is_empty()
            };
            board.resume(stored.into_iter().filter(is_own));
            watch.was_lead = Some(is_lead);
        }
        let mut findings = self.as_own(self.about_machine(&watch.checks));
        findings.extend(found);
        let now_ms = self.log.now_ms();
        let updates = board.compare(findings, &self.catalog.now(), now_ms);
        self.carry_out_all(board, updates, now_ms).await
    }

    /// The findings that need a switch, a disk or another node, and whether the look was thorough.
    async fn ask_around(
        &self,
        watch: &mut Watch,
        is_lead: bool,
        is_due: bool,
    ) -> Result<(Vec<Notice>, bool), Error> {
        let is_thorough = is_lead && (self.have_trunks_changed(&mut watch.trunks).await || is_due)
            || watch.was_lead != Some(is_lead);
        if is_thorough {
            watch.thorough =
                if is_lead { self.look_thoroughly(&watch.checks).await? } else { Vec::new() };
        }
        let mut findings = self.as_own(self.about_site().await);
        findings.extend(self.as_own(self.about_missing_policy().await.into_iter().collect()));
        if is_lead {
            findings.extend(self.about_members_and_switches().await);
            findings.extend(self.about_storage());
            for check in &watch.checks {
                findings.extend(check.in_cluster().await?);
            }
            findings.extend(paths::finding(&self.cluster.members().borrow()));
            findings.extend(self.about_namesakes().await);
            findings.extend(self.about_sip().await);
            findings.extend(self.about_silence().await?);
            findings.extend(self.about_dropped_calls().await?);
            findings.extend(self.about_phones().await);
            findings.extend(watch.thorough.iter().cloned());
        }
        Ok((findings, is_thorough))
    }

    /// A starved switch can hold up a round for minutes. The notice that says why must not wait.
    async fn warn_of_load(&self, board: &mut Board, mut round_ends: oneshot::Receiver<()>) {
        while timeout(LOAD_ROUND, &mut round_ends).await.is_err() {
            let now_ms = self.log.now_ms();
            let updates = board.raise(self.as_own(self.about_switch_load()), now_ms);
            if let Err(error) = self.carry_out_all(board, updates, now_ms).await {
                tracing::warn!(%error, "cannot update the notices, retrying");
            }
        }
    }

    /// Marks findings as this node's, so that no other node clears them.
    fn as_own(&self, mut findings: Vec<Notice>) -> Vec<Notice> {
        let own = self.cluster.local().to_string();
        for Notice { shown: finding, .. } in &mut findings {
            (finding.key, finding.node) = (format!("{}/{own}", finding.key), own.clone());
        }
        findings
    }

    async fn carry_out_all(
        &self,
        board: &mut Board,
        updates: Vec<Update>,
        now_ms: u64,
    ) -> Result<(), Error> {
        let mut outcome = Ok(());
        for update in updates {
            // One that fails must not keep people from hearing of the others.
            match self.carry_out(update, now_ms).await {
                Ok(notice) => board.stored(notice, now_ms),
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    async fn carry_out(&self, update: Update, now_ms: u64) -> Result<Notice, Error> {
        // First, because a node with a full disk can still hand this to another one.
        if let Update::Tell(notice) = &update
            && (!branches::is_of_cut_off_site(notice) || self.speaks_for_site())
        {
            self.tell(notice).await?;
        }
        let (Update::Tell(notice) | Update::Store(notice)) = update;
        let content = notice.to_stored();
        let id = format!("{}@{now_ms}", notice.key);
        let entry = Entry::new(&notice.account_id, Kind::Notice, id, now_ms, content);
        self.log.append(&[entry]).await?;
        Ok(notice)
    }

    async fn look_thoroughly(&self, checks: &[Arc<dyn HealthCheck>]) -> Result<Vec<Notice>, Error> {
        let mut findings = self.about_accounts().await?;
        findings.extend(self.about_deliveries().await?);
        findings.extend(self.about_branches().await);
        findings.extend(self.about_collisions().await?);
        findings.extend(self.about_undone_deletions().await?);
        findings.extend(self.about_outbound_calls());
        findings.extend(self.about_references());
        findings.extend(self.about_sound().await?);
        findings.extend(self.about_callers().await);
        findings.extend(self.about_trunks().await);
        for check in checks {
            findings.extend(check.in_depth().await?);
        }
        Ok(findings)
    }

    /// Whether this node looks at the cluster: the first living full member that has a log, and
    /// that can store and keeps all accounts if any does.
    fn is_lead(&self) -> bool {
        let keep_all = self.documents.replicas(ACCOUNT_DATABASE);
        Duty::Notices.elect(&self.cluster, keep_all.as_ref()) == Some(self.cluster.local())
    }

    /// A document's fields; empty if this node does not have it.
    pub async fn document(&self, database: &str, document: &str) -> Fields {
        health::fields(&self.documents, database, document).await
    }

    async fn name_of(&self, account: &str, document: &str) -> Option<String> {
        health::name_of(&self.documents, account, document).await
    }

    /// A gateway as people know it: by its carrier and account, if it has any.
    pub(crate) async fn name_of_gateway(&self, gateway: &str) -> String {
        let name = async {
            let (account, rest) = gateway.split_once('-')?;
            self.name_of(account, rest.rsplit_once('-')?.0).await
        };
        name.await.unwrap_or_else(|| gateway.to_owned())
    }
}
