//! Asks this node's synchronizers for a pass, and tracks which of them have made it.
//!
//! A barrier is a number. A synchronizer has passed it when it has finished a pass that began after
//! its [`Stage::upstream`] had passed it. That pass has read every change from before the barrier.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// How many barriers are remembered, at about 60 bytes each. A waiting node raises a forgotten one
/// again, so this only has to outlast a pass.
const BARRIERS_MAX: usize = 256;

/// A synchronizer, or a task whose result synchronizers read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The list of switches. One for the node.
    Catalog,
    /// Which switch registers which trunk. One for the node.
    TrunkDuties,
    /// The accounts whose phones a switch expects.
    PhoneAccounts,
    Phones,
    Trunks,
    EmergencyRoutes,
    QueuesAndHomes,
    FeatureKeys,
}

impl Stage {
    /// Those that put something on a switch, with their names in REST and between nodes.
    pub(crate) const OF_SWITCH: [(Self, &str); 5] = [
        (Self::Phones, "phones"),
        (Self::Trunks, "trunks"),
        (Self::EmergencyRoutes, "emergency_routes"),
        (Self::QueuesAndHomes, "queues"),
        (Self::FeatureKeys, "feature_keys"),
    ];

    /// The stage whose result this one reads.
    fn upstream(self) -> Option<Self> {
        match self {
            Self::Catalog => None,
            Self::Trunks | Self::EmergencyRoutes => Some(Self::TrunkDuties),
            Self::Phones => Some(Self::PhoneAccounts),
            _ => Some(Self::Catalog),
        }
    }

    fn is_for_node(self) -> bool {
        matches!(self, Self::Catalog | Self::TrunkDuties)
    }
}

/// Cloning is cheap: clones share their state.
#[derive(Clone, Default)]
pub(crate) struct Barriers(watch::Sender<Board>);

#[derive(Default)]
pub(crate) struct Board {
    latest: u64,
    /// The latest barrier for which any stage has begun a pass.
    begun: u64,
    /// The account of each barrier that is remembered, the latest last.
    accounts: VecDeque<String>,
    rows: Vec<Row>,
}

/// One running stage.
struct Row {
    stage: Stage,
    /// Empty for a stage of the node.
    switch: String,
    passed: u64,
    /// Whether its last pass failed as a whole.
    has_failed: bool,
    /// The accounts that it could not bring up to date.
    lagging: BTreeSet<String>,
}

impl Row {
    fn is(&self, stage: Stage, switch: &str) -> bool {
        self.stage == stage && (stage.is_for_node() || self.switch == switch)
    }
}

impl Board {
    fn row(&self, stage: Stage, switch: &str) -> Option<&Row> {
        self.rows.iter().find(|row| row.is(stage, switch))
    }

    /// The latest barrier that a stage has passed, even if it failed. 0 unless the stage runs.
    pub(crate) fn passed(&self, stage: Stage, switch: &str) -> u64 {
        self.row(stage, switch).map_or(0, |row| row.passed)
    }

    /// Whether the last pass of a stage has left an account behind.
    pub(crate) fn lags(&self, stage: Stage, switch: &str, account: &str) -> bool {
        self.row(stage, switch).is_none_or(|row| row.has_failed || row.lagging.contains(account))
    }

    /// The account of a barrier, unless that is forgotten.
    pub(crate) fn account_of(&self, barrier: u64) -> Option<&str> {
        let age = usize::try_from(self.latest.checked_sub(barrier)?).ok()?;
        self.accounts.iter().nth_back(age).map(String::as_str)
    }

    /// The latest barrier for which a stage can begin its pass.
    fn due(&self, stage: Stage, switch: &str) -> u64 {
        stage.upstream().map_or(self.latest, |upstream| self.passed(upstream, switch))
    }
}

impl Barriers {
    /// Wakes the synchronizers on behalf of an account, and returns the barrier. Clients of one
    /// account share it until its first pass begins, so that they cannot crowd out the others.
    pub(crate) fn raise(&self, account: &str) -> u64 {
        let mut barrier = 0;
        self.0.send_if_modified(|board| {
            let mut unbegun = board.begun + 1..=board.latest;
            if let Some(shared) = unbegun.find(|other| board.account_of(*other) == Some(account)) {
                barrier = shared;
                return false;
            }
            if board.accounts.len() == BARRIERS_MAX {
                board.accounts.pop_front();
            }
            board.accounts.push_back(account.to_owned());
            board.latest += 1;
            barrier = board.latest;
            true
        });
        barrier
    }

    pub(crate) fn board(&self) -> watch::Ref<'_, Board> {
        self.0.borrow()
    }

    /// Registers a stage until the result is dropped. A stage of the node names no switch.
    pub(crate) fn follow(&self, stage: Stage, switch: &str) -> Progress {
        let mut begun = 0;
        self.0.send_modify(|board| {
            // The newcomer has made no pass for the earlier barriers, so they are void.
            board.accounts.clear();
            begun = board.latest;
            board.rows.push(Row {
                stage,
                switch: switch.to_owned(),
                passed: 0,
                has_failed: false,
                lagging: BTreeSet::new(),
            });
        });
        Progress { board: self.0.clone(), stage, switch: switch.to_owned(), begun }
    }
}

/// A stage's side of the barriers.
pub(crate) struct Progress {
    board: watch::Sender<Board>,
    stage: Stage,
    switch: String,
    /// The barrier of the pass that has begun last.
    begun: u64,
}

impl Progress {
    /// For a task that no barrier wakes or waits for.
    pub(crate) fn unobserved() -> Self {
        Barriers::default().follow(Stage::Catalog, "")
    }

    /// Waits until a barrier asks for a pass. Canceling it loses nothing.
    pub(crate) async fn raised(&self) {
        let is_raised = |board: &Board| board.due(self.stage, &self.switch) > self.begun;
        let _never_closed = self.board.subscribe().wait_for(is_raised).await.is_ok();
    }

    /// Sleeps, unless a barrier asks for a pass.
    pub(crate) async fn pause(&self, longest: Duration) {
        let _is_over = timeout(longest, self.raised()).await;
    }

    /// Call it before a pass reads anything. Returns the accounts of the barriers that the pass is
    /// for.
    pub(crate) fn begin(&mut self) -> BTreeSet<String> {
        let mut accounts = BTreeSet::new();
        self.board.send_if_modified(|board| {
            let due = board.due(self.stage, &self.switch).max(self.begun);
            let barriers = (self.begun + 1..=due).rev();
            for account in barriers.map_while(|barrier| board.account_of(barrier)) {
                accounts.insert(account.to_owned());
            }
            self.begun = due;
            board.begun = board.begun.max(due);
            false
        });
        accounts
    }

    /// Ends the pass that has begun last.
    pub(crate) fn finish(&self, is_ok: bool) {
        self.edit(&mut |row| {
            let has_advanced = row.passed < self.begun;
            row.passed = self.begun;
            row.has_failed = !is_ok;
            has_advanced
        });
    }

    /// Says whether the switch lacks some of an account's changes. That holds until the next call.
    pub(crate) fn set_lagging(&self, account: &str, is_lagging: bool) {
        self.edit(&mut |row| {
            if is_lagging {
                row.lagging.insert(account.to_owned());
            } else {
                row.lagging.remove(account);
            }
            false
        });
    }

    /// The same for all accounts at once.
    pub(crate) fn set_all_lagging(&self, accounts: &BTreeSet<String>) {
        self.edit(&mut |row| {
            row.lagging.clone_from(accounts);
            false
        });
    }

    /// `edit` returns whether to wake the stages downstream.
    fn edit(&self, edit: &mut dyn FnMut(&mut Row) -> bool) {
        self.board.send_if_modified(|board| {
            board.rows.iter_mut().find(|row| row.is(self.stage, &self.switch)).is_some_and(edit)
        });
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.board.send_if_modified(|board| {
            board.rows.retain(|row| !row.is(self.stage, &self.switch));
            false
        });
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn pass(progress: &mut Progress) -> Vec<String> {
        let accounts = progress.begin();
        progress.finish(true);
        accounts.into_iter().collect()
    }

    #[test]
    fn a_pass_that_began_before_the_barrier_does_not_count() {
        let barriers = Barriers::default();
        let mut catalog = barriers.follow(Stage::Catalog, "");
        catalog.begin();
        let barrier = barriers.raise("acme");
        assert_eq!(barriers.raise("acme"), barrier);
        catalog.finish(true);
        assert!(barriers.board().passed(Stage::Catalog, "") < barrier);
        assert!(catalog.raised().now_or_never().is_some());
        assert_eq!(pass(&mut catalog), ["acme"]);
        assert_eq!(barriers.board().passed(Stage::Catalog, ""), barrier);
        assert!(catalog.raised().now_or_never().is_none());
        assert!(barriers.raise("acme") > barrier);
    }

    #[test]
    fn a_stage_waits_for_the_one_whose_result_it_reads() {
        let barriers = Barriers::default();
        let mut catalog = barriers.follow(Stage::Catalog, "");
        let mut queues = barriers.follow(Stage::QueuesAndHomes, "fs1");
        let first = barriers.raise("acme");
        assert!(queues.raised().now_or_never().is_none());
        assert!(pass(&mut queues).is_empty());
        assert!(barriers.board().passed(Stage::QueuesAndHomes, "fs1") < first);
        pass(&mut catalog);
        barriers.raise("later");
        assert_eq!(pass(&mut queues), ["acme"]);
        assert_eq!(barriers.board().passed(Stage::QueuesAndHomes, "fs1"), first);
        assert_eq!(barriers.board().passed(Stage::QueuesAndHomes, "fs2"), 0);
    }

    #[test]
    fn an_account_lags_alone_unless_the_whole_pass_fails() {
        let barriers = Barriers::default();
        let lags = |account| barriers.board().lags(Stage::Trunks, "fs1", account);
        let trunks = barriers.follow(Stage::Trunks, "fs1");
        trunks.set_lagging("acme", true);
        trunks.finish(true);
        assert!(lags("acme") && !lags("other"));
        trunks.set_lagging("acme", false);
        assert!(!lags("acme"));
        trunks.finish(false);
        assert!(lags("other"));
        trunks.finish(true);
        drop(trunks);
        assert!(lags("other"), "the node has detached");
    }

    #[test]
    fn barriers_are_void_after_an_attachment_and_after_too_many_others() {
        let barriers = Barriers::default();
        let first = barriers.raise("acme");
        assert_eq!(barriers.board().account_of(first), Some("acme"));
        assert_eq!(barriers.board().account_of(first + 1), None);
        let _phones = barriers.follow(Stage::Phones, "fs1");
        let second = barriers.raise("acme");
        assert_eq!(barriers.board().account_of(first), None);
        for number in 1..BARRIERS_MAX {
            barriers.raise(&number.to_string());
        }
        assert_eq!(barriers.board().account_of(second), Some("acme"));
        barriers.raise("other");
        assert_eq!(barriers.board().account_of(second), None);
    }
}
