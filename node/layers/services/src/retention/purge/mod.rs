//! Carries out the rules of `retention` on this node and on the switches that it is attached to.
//!
//! Every node works alone and can repeat any step. `lines` rewrites the log, after `closing` has
//! stored the totals. `documents` deletes documents and histories, and `switches` their files.
//! `progress` tells the others how far this node is, and `preview` what an order would erase.

#[cfg(all(unix, feature = "server"))]
mod captures;
mod closing;
mod documents;
mod lines;
pub(crate) mod preview;
pub mod progress;
mod switches;

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_pbx::media::Sounds;
use fipple_pbx::records::Records;
use fipple_store::documents::replication::REPLICATION_INTERVAL;
use fipple_store::documents::{ACCOUNT_DATABASE, CLUSTER_DATABASE, Documents};
use fipple_store::journal::{Log, day_of};
use fipple_store::retention::periods::RETENTION;
use fipple_store::retention::{CORRECTION, ERASURE, Retention, Rules, Subject};
use progress::{Mark, Obstacle, Progress};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

const STATE_FILE: &str = "retention.json";

/// How often expired data is looked for, and a failed step repeated.
const INTERVAL: Duration = Duration::from_secs(30);

/// The shortest pause between rounds, which batches changes. After a longer round, the pause is as
/// long as the round, so that no tenant can keep the disk busy with orders.
const PAUSE: Duration = Duration::from_secs(1);

/// How long a node must have been in touch with a full member before it trusts its periods. One may
/// have been extended while it was away.
const CATCHING_UP: Duration = Duration::from_secs(25);

#[derive(Clone)]
pub struct Purge {
    pub(crate) cluster: Cluster,
    pub(crate) documents: Documents,
    pub(crate) log: Log,
    pub(crate) records: Records,
    pub(crate) sounds: Sounds,
    pub(crate) retention: Retention,
    #[cfg(all(unix, feature = "server"))]
    pub(crate) local_switch: Option<(fipple_cluster::net::Host, crate::managed::LocalSwitch)>,
}

/// What this node has done. Without it, everything is checked again.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct State {
    checked: lines::Checked,
    /// The orders that the log, the documents and the audio store are done with.
    lines: Mark,
    documents: Mark,
    audio: Mark,
    /// The same for the SIP that the keeper has captured.
    captures: Mark,
    /// The orders before the documents' file was last rewritten, and whether more is erased since.
    rewritten: Mark,
    needs_rewrite: bool,
    /// See [`Obstacle`].
    awaits_members: bool,
    has_old_audio: bool,
    progress: Progress,
    /// Where the search for expired audio continues.
    audio_cursor: String,
}

impl Purge {
    pub(crate) async fn run(self) {
        let bytes = self.log.load(STATE_FILE).await.ok().flatten().unwrap_or_default();
        let mut state: State = serde_json::from_slice(&bytes).unwrap_or_default();
        let (mut saved, mut changed, mut count) = (state.clone(), self.documents.changed(), None);
        let (mut next, mut in_touch_since) = (Instant::now(), None);
        loop {
            let began = Instant::now();
            let is_due = began >= next;
            if is_due {
                next = began + INTERVAL;
                let is_in_touch = self.documents.is_in_touch(&self.cluster);
                in_touch_since = is_in_touch.then(|| in_touch_since.unwrap_or(began));
            }
            let is_current = in_touch_since.is_some_and(|since| began >= since + CATCHING_UP);
            match self.follow(&mut count, &mut state).await {
                Ok(is_new) if is_new || is_due => {
                    self.retention.set_time(self.cluster.confirmed_ms().filter(|_| is_current));
                    self.round(&mut state).await;
                }
                Ok(_) => {}
                Err(error) => {
                    self.retention.set_time(None);
                    tracing::warn!(%error, "cannot read the retention periods, so nothing expires");
                    sleep(INTERVAL).await;
                }
            }
            if state != saved
                && self.log.save(STATE_FILE, json!(state).to_string().into()).await.is_ok()
            {
                saved = state.clone();
            }
            if state.awaits_members && self.can_close() {
                next = next.min(Instant::now() + REPLICATION_INTERVAL.max(10 * began.elapsed()));
            }
            sleep(began.elapsed().max(PAUSE)).await;
            let _changed_or_due = timeout_at(next, changed.changed()).await;
        }
    }

    /// Follows the changes of documents. Returns whether they call for a round.
    async fn follow(&self, count: &mut Option<u64>, state: &mut State) -> Result<bool, Error> {
        let (latest, places) = self.documents.changed_since(*count);
        let (mut is_new, mut is_back) = (places.is_none(), places.is_none());
        let rules = self.retention.rules();
        for (database, name) in places.into_iter().flatten().collect::<BTreeSet<_>>() {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else {
                is_new |= database == CLUSTER_DATABASE
                    && [ERASURE, RETENTION, CORRECTION]
                        .iter()
                        .any(|prefix| name.starts_with(prefix));
                continue;
            };
            is_new |= account == name;
            // A restore, or a site that was cut off, can bring erased documents.
            if !is_back && self.has_traces(&rules, account, &name).await? {
                (is_back, state.needs_rewrite) = (true, true);
            }
        }
        if is_back {
            state.documents = Mark::default();
        }
        if is_new {
            self.retention.refresh().await?;
        }
        *count = Some(latest);
        Ok(is_new || is_back)
    }

    /// No step waits for another's success: on a full disk, expiry has to make room first.
    async fn round(&self, state: &mut State) {
        let rules = self.retention.rules();
        let steps = [
            self.purge_documents(&rules, state).await,
            self.purge_audio(&rules, state).await,
            self.purge_lines(&rules, state).await.map(|()| None),
            self.purge_sip(&rules, state).await.map(|()| None),
            self.free_flash().await.map(|()| None),
        ];
        let obstacles = steps.map(|step| {
            step.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot delete expired or erased data, retrying");
                Some(Obstacle::Failure)
            })
        });
        // The documents may have led to orders about audio, which the next round carries out.
        let all = Mark::of(self.retention.rules().orders());
        if all == Mark::default() {
            return;
        }
        state.progress.obstacle = obstacles.into_iter().flatten().max();
        if [state.lines, state.documents, state.audio, state.captures] == [all; 4]
            && !state.has_old_audio
        {
            state.progress.node = all;
        }
        self.purge_switches(&rules, &mut state.progress).await;
        if let Err(error) = state.progress.publish(&self.documents, self.cluster.local()).await {
            tracing::warn!(%error, "cannot report the progress of erasures, retrying");
        }
    }

    fn is_full_member(&self) -> bool {
        self.cluster.is_full(self.cluster.local())
    }

    /// A router keeps no past day of its journal that full members have.
    async fn free_flash(&self) -> Result<(), Error> {
        let is_router = self.cluster.is_router(self.cluster.local()) && !self.is_full_member();
        if is_router && self.documents.is_in_touch(&self.cluster) {
            self.log.drop_copied_days(day_of(self.log.now_ms())).await?;
        }
        Ok(())
    }

    async fn purge_sip(&self, rules: &Rules, state: &mut State) -> Result<(), Error> {
        #[cfg(all(unix, feature = "server"))]
        self.purge_captures(rules, state.captures).await?;
        state.captures = Mark::of(rules.orders());
        Ok(())
    }

    async fn purge_audio(
        &self,
        rules: &Rules,
        state: &mut State,
    ) -> Result<Option<Obstacle>, Error> {
        // Edges store no audio.
        if self.is_full_member() {
            for order in state.audio.pending(rules.orders()) {
                if let Subject::Audio(audio) = &order.subject {
                    self.sounds.erase(&order.account, audio).await?;
                    state.has_old_audio = true;
                }
            }
            state.has_old_audio = state.has_old_audio && self.sounds.keeps_deleted_bytes().await?;
            if rules.now_ms.is_some() {
                state.audio_cursor = self.sounds.expire_some(state.audio_cursor.clone()).await?;
            }
        }
        state.audio = Mark::of(rules.orders());
        Ok(state.has_old_audio.then_some(Obstacle::OldAudioStore))
    }
}
