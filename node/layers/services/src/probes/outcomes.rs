//! What the latest calls prove about their paths.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::message::Message;
use fipple_cluster::net::Locked;
use futures_util::{StreamExt, stream};
use tokio::time::{Instant, timeout};

use super::result::{MINUTE_MS, Verdict};
use super::{Path, ProbeResult, Probes};

/// Each read asks the other nodes.
const READS_AT_ONCE: usize = 8;

/// How long a result is reused. The console keeps asking, and no path calls twice a minute.
const REUSE: Duration = Duration::from_secs(15);

/// How long a request reads results. The next one continues with the rest.
const READING_MAX: Duration = Duration::from_secs(2);

/// A result proves nothing once the next one is this late.
const OVERDUE_MINUTES: u64 = 5;

pub(crate) struct Outcome {
    pub(crate) path: Path,
    /// The switch that has called.
    pub(crate) from: String,
    pub(crate) result: Result<(), Message>,
}

pub(crate) struct Outcomes {
    probes: Probes,
    /// By the key of each path: when it was read, and its last result.
    read: Mutex<BTreeMap<String, (Instant, ProbeResult)>>,
}

impl Outcomes {
    pub(crate) fn new(probes: Probes) -> Self {
        Self { probes, read: Mutex::default() }
    }

    pub(crate) async fn all(&self) -> Result<Vec<Outcome>, Error> {
        let mut paths = self.probes.paths(&self.probes.list(None).await?).await?;
        paths.retain(|path| !path.is_paused);
        let keys: BTreeSet<_> = paths.iter().map(Path::key).collect();
        self.read.locked().retain(|key, _| keys.contains(key));
        paths.sort_by_cached_key(|path| self.read_at(path));
        let reads =
            stream::iter(paths.clone()).for_each_concurrent(READS_AT_ONCE, |it| self.refresh(it));
        let _partial = timeout(READING_MAX, reads).await;
        Ok(paths.into_iter().filter_map(|path| self.outcome(path)).collect())
    }

    fn read_at(&self, path: &Path) -> Option<Instant> {
        Some(self.read.locked().get(&path.key())?.0)
    }

    async fn refresh(&self, path: Path) {
        if self.read_at(&path).is_none_or(|at| at.elapsed() > REUSE)
            && let Ok(last) = self.probes.history.last(&path).await
        {
            self.read.locked().insert(path.key(), (Instant::now(), last.unwrap_or_default()));
        }
    }

    /// None unless the last call was good, or the path is down.
    fn outcome(&self, path: Path) -> Option<Outcome> {
        let last = self.read.locked().get(&path.key())?.1.clone();
        let age_minutes = self.probes.history.log.now_ms().saturating_sub(last.at_ms) / MINUTE_MS;
        let is_current = age_minutes.saturating_sub(OVERDUE_MINUTES) < path.of.probe.every_minutes;
        let result = match last.verdict {
            Verdict::Good => Ok(()),
            Verdict::Failed | Verdict::NotTried => Err(last.outage()?),
        };
        is_current.then_some(Outcome { path, from: last.from, result })
    }
}
