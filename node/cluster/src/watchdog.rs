//! Notices when a task that should run as long as the node has panicked.
//!
//! A node with a frozen list of members would give calls to dead nodes, so it stops instead, and
//! the others take its calls. Less important tasks start again: one bad webhook must not end calls.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The pause before a task starts again, so that one that always panics leaves time for the others.
const RESTART_PAUSE: Duration = Duration::from_secs(5);

/// Watches the long tasks of a node. Cloning is cheap: clones watch the same node.
#[derive(Clone, Default)]
pub struct Watchdog(Arc<watch::Sender<Panics>>);

#[derive(Default)]
struct Panics {
    /// The first task without which the node cannot go on.
    fatal: Option<&'static str>,
    /// When each of the other tasks panicked last.
    restarted: BTreeMap<&'static str, Instant>,
}

impl Watchdog {
    /// Runs a task without which the node cannot go on.
    pub async fn vital(self, task: &'static str, work: impl Future<Output = ()>) {
        if AssertUnwindSafe(work).catch_unwind().await.is_err() {
            tracing::error!(task, "a task has panicked, and the node cannot go on without it");
            self.0.send_modify(|panics| panics.fatal = panics.fatal.or(Some(task)));
        }
    }

    /// Runs a task. Returns true, after a pause, if it has panicked and has to start again.
    pub async fn needs_restart(&self, task: &'static str, work: impl Future<Output = ()>) -> bool {
        if AssertUnwindSafe(work).catch_unwind().await.is_ok() {
            return false;
        }
        tracing::error!(task, "a task has panicked, and starts again");
        self.0.send_modify(|panics| _ = panics.restarted.insert(task, Instant::now()));
        sleep(RESTART_PAUSE).await;
        true
    }

    /// Runs the task that `start` returns, and another whenever it panics.
    pub async fn restarting<Work: Future<Output = ()>>(
        self,
        task: &'static str,
        mut start: impl FnMut() -> Work,
    ) {
        while self.needs_restart(task, start()).await {}
    }

    /// The vital task that has panicked, if one has.
    pub fn failed(&self) -> Option<&'static str> {
        self.0.borrow().fatal
    }

    /// Waits until a vital task panics, and returns its name.
    pub async fn failure(&self) -> &'static str {
        let mut panics = self.0.subscribe();
        // The sender lives as long as `self`.
        let panics = panics.wait_for(|panics| panics.fatal.is_some()).await;
        panics.ok().and_then(|panics| panics.fatal).unwrap_or_default()
    }

    /// The tasks that had to start again within this time.
    pub fn restarted_within(&self, time: Duration) -> Vec<&'static str> {
        let panics = self.0.borrow();
        let recent = panics.restarted.iter().filter(|(_, at)| at.elapsed() < time);
        recent.map(|(task, _)| *task).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_task_starts_again_until_it_ends_by_itself() {
        let (watchdog, mut starts) = (Watchdog::default(), 0);
        let start = || {
            starts += 1;
            let is_good = starts == 3;
            async move { assert!(is_good) }
        };
        watchdog.clone().restarting("webhooks", start).await;
        assert_eq!((starts, watchdog.failed()), (3, None));
        assert_eq!(watchdog.restarted_within(RESTART_PAUSE * 2), ["webhooks"]);
        assert!(watchdog.restarted_within(RESTART_PAUSE).is_empty());
    }

    #[tokio::test]
    async fn the_panic_of_a_vital_task_is_a_failure_of_the_node() {
        let watchdog = Watchdog::default();
        watchdog.clone().vital("relay", async {}).await;
        assert_eq!(watchdog.failed(), None);
        tokio::spawn(watchdog.clone().vital("membership", async { panic!("a bug") }));
        assert_eq!(watchdog.failure().await, "membership");
    }
}
