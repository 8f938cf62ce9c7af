//! Legs that died with their switch, which wrote no records for them.
//!
//! Some of them may have ended before the switch did, and have a file there. So the node first
//! collects the files, and then writes records for the legs that still have none. If a machine
//! stays away too long for that, its files replace those records when it returns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_protocol::peer::ChannelInfo;
use fipple_store::journal::Leg;
use fipple_store::retention::{Correction, Replaced};
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::Records;
use super::record::{Record, source};

/// How long the node waits for a switch to return before it writes the records without having seen
/// its files, in milliseconds.
const SWITCH_RETURNS_MS: u64 = 600_000;

/// How often the node looks for such legs.
const SETTLE_INTERVAL: Duration = Duration::from_secs(60);

/// How long lost legs are gathered before they are saved: a switch that dies takes thousands with
/// it.
const LOST_PAUSE: Duration = Duration::from_secs(1);

/// How many lost legs may wait: as many as a node can have in its table of channels.
const LOST_LEGS_MAX: usize = 20_000;

/// The file with the legs that wait.
const LOST_FILE: &str = "records-lost.json";

/// The legs that wait for their records, by UUID. `stored_at_ms` is when they were lost.
#[derive(Debug, Default)]
pub(super) struct Lost(pub(super) BTreeMap<String, Record>);

impl Records {
    /// Notes that a leg has died with its switch, so that it gets a record. Call this for each
    /// channel in the node's table after the switch has been restarted, and not if only the
    /// connection was lost. `ended_at_ms` is when the switch was last heard of.
    pub(crate) fn lost_leg(&self, channel: &ChannelInfo, account: &str, ended_at_ms: u64) {
        let mut record = Record::of_lost_leg(channel, account, ended_at_ms).clean();
        record.stored_at_ms = self.inner.host.clock.unix_ms();
        let mut lost = self.inner.lost.locked();
        if lost.0.len() < LOST_LEGS_MAX {
            lost.0.insert(record.uuid.clone(), record);
            self.inner.lost_more.notify_one();
        } else {
            tracing::error!(
                uuid = record.uuid,
                "a call has no record, because too many were lost with their switches"
            );
        }
    }

    /// Writes the records of lost legs until the task is aborted.
    pub(super) async fn settle_all_lost(self) {
        if let Err(error) = self.recall_lost().await {
            tracing::warn!(%error, "cannot read which legs were lost with their switch");
        }
        let mut rounds = interval(SETTLE_INTERVAL);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let done = tokio::select! {
                biased;
                () = self.inner.lost_more.notified() => {
                    sleep(LOST_PAUSE).await;
                    self.save_lost().await
                }
                _ = rounds.tick() => self.settle_lost(None).await,
            };
            if let Err(error) = done {
                tracing::warn!(%error, "cannot write the records of lost calls, retrying");
            }
        }
    }

    pub(super) fn lost_with(&self, switch: &str) -> BTreeSet<String> {
        let lost = self.inner.lost.locked();
        lost.0.values().filter(|it| it.switch == switch).map(|it| it.uuid.clone()).collect()
    }

    /// Writes the records of these lost legs, or else provisional ones for all that are overdue.
    pub(super) async fn settle_lost(&self, ended: Option<&BTreeSet<String>>) -> Result<(), Error> {
        let now_ms = self.inner.host.clock.unix_ms();
        let is_due = |record: &&Record| match ended {
            Some(ended) => ended.contains(&record.uuid),
            None => now_ms.saturating_sub(record.stored_at_ms) > SWITCH_RETURNS_MS,
        };
        let due: Vec<_> = self.inner.lost.locked().0.values().filter(is_due).cloned().collect();
        if due.is_empty() {
            return Ok(());
        }
        for some in due.chunks(LEGS_PER_QUESTION) {
            let legs: Vec<_> = some.iter().map(leg_of).collect();
            let known = self.inner.log.known_legs(legs).await?;
            let missing = some.iter().filter(|record| !known.contains(&record.uuid));
            let missing: Vec<_> =
                missing.map(|it| Record { provisional: ended.is_none(), ..it.clone() }).collect();
            // First, because a leg that has a record is not looked at again.
            self.announce(&missing, missing.iter().map(|leg| leg.call.clone()).collect()).await?;
            self.keep(missing).await?;
            let mut lost = self.inner.lost.locked();
            some.iter().for_each(|record| drop(lost.0.remove(&record.uuid)));
        }
        self.save_lost().await
    }

    /// The file of a leg that ended just before a takeover is on the pair's other machine.
    pub(super) fn is_pair(&self, switch: &str) -> bool {
        let switches = self.inner.corrections.get().map(|(catalog, _)| catalog.now());
        switches.is_some_and(|all| all.get(switch).is_some_and(|it| it.standby().is_some()))
    }

    /// Hides the provisional records of these legs. Call it before their own records are stored.
    pub(super) async fn replace_guesses(
        &self,
        records: &[Record],
        recovered: &BTreeSet<String>,
    ) -> Result<(), Error> {
        let Some((_, retention)) = self.inner.corrections.get() else { return Ok(()) };
        // Half of the wait, because the end is by the switch's clock.
        let before_ms = self.inner.host.clock.unix_ms().saturating_sub(SWITCH_RETURNS_MS / 2);
        // A recovered leg can have been given up at any time.
        let lost_at_ms = |it: &Record| {
            if recovered.contains(&it.uuid) { it.created_at_ms } else { it.ended_at_ms }
        };
        let late =
            records.iter().filter(|it| lost_at_ms(it) < before_ms && it.source == source::SWITCH);
        for some in late.map(leg_of).collect::<Vec<_>>().chunks(LEGS_PER_QUESTION) {
            let legs = Vec::from_iter(self.inner.log.known_legs(some.to_vec()).await?);
            if !legs.is_empty() {
                let correction = Correction { term: 0, legs, replaced: Replaced::Guesses };
                retention.supersede(&correction).await?;
            }
        }
        Ok(())
    }

    /// Saves the legs that wait, in case this node dies too.
    pub(super) async fn save_lost(&self) -> Result<(), Error> {
        let records: Vec<_> = self.inner.lost.locked().0.values().cloned().collect();
        // Strings and numbers always serialise.
        let bytes = serde_json::to_vec(&records).unwrap_or_default();
        self.inner.log.save(LOST_FILE, bytes).await
    }

    /// Reads the legs that were waiting when the node stopped.
    pub(super) async fn recall_lost(&self) -> Result<(), Error> {
        let bytes = self.inner.log.load(LOST_FILE).await?.unwrap_or_default();
        // Reading bytes would compile a second parser for records: 35 KB on a router.
        let text = String::from_utf8_lossy(&bytes);
        let records: Vec<Record> = serde_json::from_str(&text).unwrap_or_default();
        let mut lost = self.inner.lost.locked();
        for record in records {
            lost.0.entry(record.uuid.clone()).or_insert(record);
        }
        Ok(())
    }
}

/// How many legs other nodes are asked about at once: a message of at most 60 KB.
const LEGS_PER_QUESTION: usize = 200;

fn leg_of(record: &Record) -> Leg {
    let Record { uuid, created_at_ms, ended_at_ms, .. } = record;
    Leg { uuid: uuid.clone(), created_at_ms: *created_at_ms, ended_at_ms: *ended_at_ms }
}
