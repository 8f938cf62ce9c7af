//! Audio that calls have needed lately, or are waiting for. It is made once, however many ask, and
//! in a task of its own, so that a caller who gives up still leaves it for the next.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::external::Problem;
use fipple_base::message::Message;
use fipple_cluster::net::Locked;
use ring::digest::{SHA256, digest};
use tokio::sync::{OnceCell, watch};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};

use super::freshness::Terms;

/// How long audio is kept, unless its server says less.
pub(super) const KEPT_FOR: Duration = Duration::from_secs(600);

/// How long a failure is kept. The owner of a call decides again if a step takes long.
const FAILURE_KEPT_FOR: Duration = Duration::from_secs(5);

/// Four sentences a second for ten minutes, and an hour of audio.
const KEPT_MAX: usize = 2_400;
const KEPT_MAX_BYTES: usize = 64 << 20;

/// The hash of all that decides how the audio sounds, and of its account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key([u8; 32]);

impl Key {
    pub(super) fn of(parts: &[&str]) -> Self {
        let hash = digest(&SHA256, serde_json::json!(parts).to_string().as_bytes());
        Self(hash.as_ref().try_into().unwrap_or_default())
    }
}

/// The files that hold a clip on a switch, once they are there.
pub(super) type Copy = Arc<OnceCell<Vec<String>>>;

/// Audio as a switch gets it.
pub(super) struct Clip {
    pub(super) wav: Vec<u8>,
    /// For a download that later steps cannot play without asking its server.
    pub(super) terms: Option<Terms>,
    /// By the switch and its run.
    pub(super) copies: Mutex<BTreeMap<(String, Option<u64>), Copy>>,
}

impl Clip {
    pub(super) fn new(wav: Vec<u8>) -> Self {
        Self { wav, terms: None, copies: Mutex::default() }
    }
}

pub(super) type Outcome = Result<Arc<Clip>, Message>;

struct Slot {
    since: Instant,
    bytes: usize,
    outcome: watch::Receiver<Option<Outcome>>,
    /// Makes the audio, and removes it when its time is over.
    task: AbortHandle,
}

/// Clones share their audio.
#[derive(Clone, Default)]
pub(super) struct Cache(Arc<Mutex<BTreeMap<Key, Slot>>>);

impl Cache {
    /// None unless it is finished.
    pub(super) fn finished(&self, key: Key) -> Option<Outcome> {
        self.0.locked().get(&key)?.outcome.borrow().clone()
    }

    /// Drops finished audio. Whoever waits for unfinished audio still gets it.
    pub(super) fn forget(&self, key: Key) {
        let mut slots = self.0.locked();
        if slots.get(&key).is_some_and(|slot| slot.outcome.borrow().is_some()) {
            slots.remove(&key).inspect(|slot| slot.task.abort());
        }
    }

    /// Waits for the audio. `make` returns it with the time for which it may be kept.
    pub(super) async fn get(
        &self,
        key: Key,
        make: impl Future<Output = Result<(Clip, Duration), Problem>> + Send + 'static,
    ) -> Outcome {
        let mut outcome = {
            let mut slots = self.0.locked();
            let slot = slots.entry(key).or_insert_with(|| {
                let (done, outcome) = watch::channel(None);
                let task = fipple_cluster::spawn(self.clone().fill(key, Box::pin(make), done));
                Slot { since: Instant::now(), bytes: 0, outcome, task: task.abort_handle() }
            });
            let outcome = slot.outcome.clone();
            make_room(&mut slots);
            outcome
        };
        let outcome = outcome.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
        outcome.unwrap_or_else(|| Err("the node has too much audio to prepare".into()))
    }

    async fn fill(
        self,
        key: Key,
        make: impl Future<Output = Result<(Clip, Duration), Problem>>,
        done: watch::Sender<Option<Outcome>>,
    ) {
        let (outcome, kept_for) = match make.await {
            Ok((clip, kept_for)) => (Ok(Arc::new(clip)), kept_for),
            Err(problem) => (Err(problem.message()), FAILURE_KEPT_FOR),
        };
        let bytes = outcome.as_ref().map_or(0, |clip| clip.wav.len());
        done.send_replace(Some(outcome));
        {
            let mut slots = self.0.locked();
            slots.entry(key).and_modify(|slot| slot.bytes = bytes);
            make_room(&mut slots);
        }
        sleep(kept_for).await;
        self.0.locked().remove(&key);
    }
}

/// Drops the oldest.
fn make_room(slots: &mut BTreeMap<Key, Slot>) {
    while slots.len() > KEPT_MAX
        || slots.values().map(|it| it.bytes).sum::<usize>() > KEPT_MAX_BYTES
    {
        let oldest = slots.iter().min_by_key(|(_, slot)| slot.since).map(|(key, _)| *key);
        oldest.and_then(|key| slots.remove(&key)).inspect(|slot| slot.task.abort());
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    async fn slowly(bytes: usize) -> Result<(Clip, Duration), Problem> {
        sleep(Duration::from_secs(3)).await;
        Ok((Clip::new(vec![0; bytes]), KEPT_FOR))
    }

    #[tokio::test(start_paused = true)]
    async fn audio_outlives_an_impatient_caller_and_then_expires() {
        let (cache, key) = (Cache::default(), Key::of(&["a", "4711"]));
        assert!(timeout(Duration::from_secs(2), cache.get(key, slowly(1))).await.is_err());
        assert_eq!(cache.get(key, slowly(2)).await.unwrap().wav.len(), 1);
        sleep(KEPT_FOR * 2).await;
        assert!(cache.0.locked().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn the_oldest_audio_makes_room() {
        let (cache, keys) = (Cache::default(), ["a", "b", "c"].map(|it| Key::of(&[it])));
        for key in keys {
            cache.get(key, slowly(KEPT_MAX_BYTES / 2)).await.unwrap();
        }
        assert_eq!(keys.map(|key| cache.finished(key).is_some()), [false, true, true]);
    }
}
