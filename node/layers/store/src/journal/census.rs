//! What each member has last reported about its copies. From that follows what has only one, and
//! whether a list is complete while members are down.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Planted;
use fipple_protocol::NodeId;
use fipple_rest::operator::CopyCounts;
use minicbor::{Decode, Encode};

use super::losses::Losses;
use super::nodes::{Answer, Holder};
use super::series::Series;
use super::transfer::DayFile;
use super::{Log, Search};

const FILE: &str = "members.copies";

/// The time of a report is rounded down to this, so that the file is rarely written.
const TIME_STEP_MS: u64 = 10 * 60_000;

/// How many items of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Counts {
    #[n(0)]
    pub cdrs: u64,
    #[n(1)]
    pub log_entries: u64,
    #[n(2)]
    pub queued: u64,
    #[n(3)]
    pub audio: u64,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        CopyCounts::from(*self).fmt(f)
    }
}

impl From<Counts> for CopyCounts {
    fn from(Counts { cdrs, log_entries, queued, audio }: Counts) -> Self {
        Self { cdrs, log_entries, queued, audio }
    }
}

impl Counts {
    pub fn plus(self, other: Self) -> Self {
        Self {
            cdrs: self.cdrs.saturating_add(other.cdrs),
            log_entries: self.log_entries.saturating_add(other.log_entries),
            queued: self.queued.saturating_add(other.queued),
            audio: self.audio.saturating_add(other.audio),
        }
    }

    pub fn total(self) -> u64 {
        [self.log_entries, self.queued, self.audio].into_iter().fold(self.cdrs, u64::saturating_add)
    }

    pub(super) fn of(&mut self, series: Series) -> &mut u64 {
        match series {
            Series::Calls => &mut self.cdrs,
            Series::Log => &mut self.log_entries,
            Series::Queue => &mut self.queued,
        }
    }
}

/// What a member says about the data on its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct CopyReport {
    /// What no other member has.
    #[n(0)]
    pub single: Counts,
    /// The members that have the second copy of the rest.
    #[n(1)]
    pub partners: BTreeMap<NodeId, Counts>,
    /// Whether part of its log has not been checked yet.
    #[n(2)]
    pub is_counting: bool,
    #[n(3)]
    pub is_counting_audio: bool,
    /// The oldest day of its log.
    #[n(4)]
    pub first_day: Option<u32>,
    /// All that it has heard of.
    #[n(5)]
    pub losses: Losses,
}

/// Opens each round of repair. Without news, it and its answer have about 100 bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Survey {
    #[n(0)]
    pub(super) report: Option<CopyReport>,
    /// The digest of the sender's files.
    #[n(1)]
    pub(super) digest: u64,
    /// The digest of the receiver's files, as far as the sender knows them.
    #[n(2)]
    pub(super) known: u64,
}

/// Changes when a file is added, deleted or damaged, but not when it grows.
pub(super) fn digest_of(files: &[DayFile]) -> u64 {
    files.iter().fold(0, |digest, file| digest ^ file.generation)
}

#[derive(Default)]
pub(super) struct Census {
    /// This node's log; none before the first round.
    pub(super) own: Option<CopyReport>,
    /// This node's audio; none before the first count.
    audio: Option<CopyReport>,
    /// The other members' reports, and when each arrived.
    heard: BTreeMap<NodeId, (CopyReport, u64)>,
    digests: BTreeMap<NodeId, u64>,
    pub(super) losses: Losses,
    pub(super) is_unsaved: bool,
}

impl Log {
    /// A member's latest report. Older releases make none.
    pub fn copy_report(&self, node: NodeId) -> Option<CopyReport> {
        let census = self.inner.census.locked();
        if node != self.inner.node {
            return census.heard.get(&node).map(|(report, _)| report.clone());
        }
        let mut report = census.own.clone()?;
        report.losses.clone_from(&census.losses);
        report.is_counting_audio = census.audio.as_ref().is_none_or(|it| it.is_counting_audio);
        if let Some(audio) = &census.audio {
            report.single.audio = audio.single.audio;
            for (node, counts) in &audio.partners {
                report.partners.entry(*node).or_default().audio = counts.audio;
            }
        }
        Some(report)
    }

    /// Sets the part of this node's report that is about audio.
    pub fn report_audio(&self, audio: CopyReport) {
        self.inner.census.locked().audio = Some(audio);
        self.repair_soon();
    }

    pub(super) fn note_report(&self, node: NodeId, report: Option<CopyReport>) {
        let Some(mut report) = report else { return };
        let losses = std::mem::take(&mut report.losses);
        if self.others().is_some_and(|others| others.is_full(node)) {
            self.merge_losses(losses);
        }
        // There are no more partners than members, unless an edge invents them.
        let most = self.holders().len() * 2;
        while report.partners.len() > most {
            report.partners.pop_last();
            report.is_counting = true;
        }
        let heard = (report, self.now_ms() / TIME_STEP_MS * TIME_STEP_MS);
        let mut census = self.inner.census.locked();
        let is_news = census.heard.insert(node, heard.clone()) != Some(heard);
        census.is_unsaved |= is_news;
    }

    pub(super) async fn surveyed(&self, from: NodeId, survey: Survey) -> Result<Answer, Error> {
        self.note_report(from, survey.report);
        let is_full = self.others().is_some_and(|others| others.is_full(from));
        let before = self.inner.census.locked().digests.insert(from, survey.digest);
        if is_full && before != Some(survey.digest) {
            self.repair_soon();
        }
        let files = Some(self.own_inventory().await?).filter(|it| digest_of(it) != survey.known);
        Ok(Answer::Surveyed(self.copy_report(self.inner.node).filter(|_| is_full), files))
    }

    pub(super) async fn load_census(&self) {
        let bytes = self.load(FILE).await.ok().flatten().unwrap_or_default();
        let (mut heard, losses): (BTreeMap<_, _>, Losses) =
            minicbor::decode(&bytes).unwrap_or_default();
        self.merge_losses(losses);
        let mut census = self.inner.census.locked();
        heard.append(&mut census.heard);
        census.heard = heard;
    }

    #[boxed]
    pub(super) async fn save_census(&self) {
        let enrolled: BTreeSet<_> = self.holders().iter().map(|holder| holder.node).collect();
        let bytes = {
            let mut census = self.inner.census.locked();
            if enrolled.is_empty() || !std::mem::take(&mut census.is_unsaved) {
                return;
            }
            census.heard.retain(|node, _| enrolled.contains(node));
            census.digests.retain(|node, _| enrolled.contains(node));
            minicbor::to_vec((&census.heard, &census.losses)).unwrap_or_default()
        };
        if self.save(FILE, bytes).await.is_err() {
            self.inner.census.locked().is_unsaved = true;
        }
    }

    /// Of the members that cannot be read, those that may have the only copy of an entry.
    pub(super) fn may_lack(&self, unread: &[NodeId]) -> Vec<NodeId> {
        let mut holders = self.holders();
        holders.retain(|holder| holder.is_full);
        let full = holders.iter().map(|holder| holder.node);
        let (missing, read): (Vec<_>, Vec<_>) = full.partition(|node| unread.contains(node));
        let takes_copies = holders.iter().any(|it| it.can_store && read.contains(&it.node));
        let has_entries = |counts: &Counts| counts.cdrs > 0 || counts.log_entries > 0;
        let is_needed = |node: &NodeId| {
            // Its latest entries are in no report, and those who are read may have got no copy.
            (missing.len() > 1 || !takes_copies) && missing.contains(node)
                || self.copy_report(*node).is_some_and(|report| {
                    let mut partners = report.partners.iter();
                    report.is_counting
                        || has_entries(&report.single)
                        // Full members copy an edge's entries among themselves.
                        || missing.contains(node)
                            && partners.any(|(it, held)| has_entries(held) && !read.contains(it))
                })
        };
        unread.iter().copied().filter(is_needed).collect()
    }

    /// Adds to the members that did not answer a search those that are down, if it needs them.
    pub(super) fn with_missing(&self, search: &Search, mut silent: Vec<NodeId>) -> Vec<NodeId> {
        if !self.is_on_full_member() || self.inner.host.bugs().has(Planted::HidesMissing) {
            return silent;
        }
        let (up, down): (Vec<_>, Vec<_>) =
            self.holders().into_iter().partition(|holder| holder.is_up);
        if down.is_empty() {
            return silent;
        }
        let unread: Vec<_> = down.iter().map(|it| it.node).chain(silent.iter().copied()).collect();
        let needed = self.may_lack(&unread);
        let is_missed = |holder: &&Holder| {
            let is_needed = needed.contains(&holder.node);
            if !holder.is_full {
                return self.misses_site(search, holder, is_needed);
            }
            // If others in its zone answer, it has failed, and its site is not cut off.
            let is_zone_silent =
                !holder.zone.is_empty() && up.iter().all(|other| other.zone != holder.zone);
            is_needed || is_zone_silent && self.misses_site(search, holder, false)
        };
        silent.extend(down.iter().filter(is_missed).map(|holder| holder.node));
        silent.sort_unstable();
        silent.dedup();
        silent
    }

    /// A site that is cut off keeps making calls, and only its nodes have their CDRs.
    fn misses_site(&self, search: &Search, member: &Holder, has_single: bool) -> bool {
        let heard_ms = self.inner.census.locked().heard.get(&member.node).map_or(0, |it| it.1);
        let account = search.account.as_deref().unwrap_or_default();
        search.series() == Series::Calls
            && !search.spares_edges
            && (has_single || member.may_have_switch && search.before.at_ms > heard_ms)
            && self.custody().is_none_or(|custody| custody.may_report(member.node, account, ""))
    }
}
