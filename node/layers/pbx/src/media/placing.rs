//! Puts copies of recordings on the switches whose callers are to hear them.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::peer_requests::{ANSWER_TIMEOUT, PeerResult};
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{FileSet, Link, SwitchFiles};
use fipple_control::switch::service::SwitchApi;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, NodeId};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::others::{Answer, Question};
use super::{SoundId, Sounds, script, wav};

/// Transfers to switches at a time. Each holds its recording in memory.
const TRANSFERS_MAX: usize = 64;

/// The pause between two questions. A takeover takes about a second.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// How long background work pauses, compared with how long it took. Calls use the same connection.
pub(super) const PAUSE_FACTOR: u32 = 4;

/// A caller who joins a background transfer has to wait for the current pause.
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// The transfers by switch and hash. Each yields the path of its copy.
pub(super) type Transfers = BTreeMap<(String, String), watch::Receiver<Option<String>>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    /// A caller is waiting.
    Urgent,
    /// With pauses, until a caller needs the same recording.
    Background,
}

/// A switch, and the pace that applies at the moment.
struct Paced<'a>(&'a SwitchApi, &'a (dyn Fn() -> Pace + Sync));

#[async_trait]
impl Link for Paced<'_> {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        let begun = Instant::now();
        let answer = self.0.run(&line).await?;
        if !self.is_urgent() {
            sleep((begun.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX)).await;
        }
        Ok(answer)
    }

    fn is_urgent(&self) -> bool {
        self.1() == Pace::Urgent
    }
}

impl Sounds {
    /// How long a caller waits for a copy: a transfer can outlast one question, and the attached
    /// node can die meanwhile. A slower transfer continues, for the next caller.
    pub(crate) const WAIT_MAX: Duration = ANSWER_TIMEOUT.saturating_mul(3);

    /// Whether a member is attached to a switch, or is about to be.
    pub(crate) fn reaches(&self, switch: &str) -> bool {
        self.inner.cluster.get().is_some_and(|cluster| cluster.members().borrow().reach(switch))
    }

    /// Puts a copy of a recording on a switch, unless it is there. Returns its path; none if that
    /// is not possible at the moment.
    pub async fn place(&self, switch: &str, sound: &SoundId) -> Option<String> {
        timeout(Self::WAIT_MAX, self.keep_placing(switch, sound)).await.ok()?
    }

    async fn keep_placing(&self, switch: &str, sound: &SoundId) -> Option<String> {
        loop {
            if self.inner.attached.locked().contains_key(switch) {
                return self.place_here(switch, sound, Pace::Urgent).await;
            }
            let cluster = self.inner.cluster.get()?;
            let members = cluster.members().borrow().clone();
            let other = members.attached_to(switch).find(|member| member.id != cluster.local());
            if let Some(attached) = other {
                let question = Question::Place { sound: sound.key(), switch: switch.to_owned() };
                if let PeerResult::Found(Answer::Placed(path)) =
                    self.ask(attached.id, question).await
                {
                    return path;
                }
            } else if !members.reach(switch) {
                return None;
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// [`Sounds::place`] for another node. An edge is limited to its own accounts and zone.
    pub(super) async fn place_for(&self, node: NodeId, switch: &str, key: &str) -> Option<String> {
        let (sound, cluster) = (SoundId::read(key)?, self.inner.cluster.get()?);
        let is_allowed = cluster.is_full(node)
            || self.inner.documents.replicas(&sound.database)?.contains(&node)
                && cluster.members().borrow().all.get(&node)?.zone
                    == self.inner.catalog.now().get(switch)?.zone;
        if is_allowed { self.place_here(switch, &sound, Pace::Urgent).await } else { None }
    }

    /// [`Sounds::place`], on a switch that this node is attached to.
    pub(super) async fn place_here(
        &self,
        switch: &str,
        sound: &SoundId,
        pace: Pace,
    ) -> Option<String> {
        let api = self.inner.attached.locked().get(switch).cloned()?;
        let name = script::copy_of(&sound.hash);
        if let Some(path) = FileSet::find_sound(&Paced(&api, &|| pace), &name).await {
            return Some(path);
        }
        if !self.inner.catalog.may_serve(switch, sound.account()) || !self.reaches_full_member() {
            return None;
        }
        let mut path = self.join_transfer(switch, api, sound, pace)?;
        path.wait_for(Option::is_some).await.ok()?.clone()
    }

    /// Starts a transfer, unless it is under way: two would overwrite each other's pieces. It has
    /// its own task, so that a caller who gives up does not send the next one back to the start.
    fn join_transfer(
        &self,
        switch: &str,
        api: SwitchApi,
        sound: &SoundId,
        pace: Pace,
    ) -> Option<watch::Receiver<Option<String>>> {
        let (mut all, key) =
            (self.inner.transfers.locked(), (switch.to_owned(), sound.hash.clone()));
        all.retain(|_, path| path.has_changed().is_ok());
        if !all.contains_key(&key) && all.len() < TRANSFERS_MAX {
            let (done, path) = watch::channel(None);
            all.insert(key.clone(), path);
            let (sounds, switch, sound) = (self.clone(), switch.to_owned(), sound.clone());
            fipple_cluster::spawn(async move {
                // The table has one receiver, and whoever started the transfer has another.
                let pace = || if done.receiver_count() > 2 { Pace::Urgent } else { pace };
                match sounds.transfer(&Paced(&api, &pace), &sound).await {
                    Ok(path) => drop(done.send_replace(path)),
                    Err(problem) => {
                        tracing::warn!(switch, problem, "cannot copy a recording to the switch");
                    }
                }
            });
        }
        all.get(&key).cloned()
    }

    async fn transfer(&self, link: &dyn Link, sound: &SoundId) -> Result<Option<String>, String> {
        let read = self.read_promptly(sound).await.and_then(PeerResult::known);
        let bytes = read.map_err(|error| error.to_string())?;
        let bytes = wav::compressed(bytes.ok_or("no node has the recording")?);
        let mut files = SwitchFiles::new(FileSet::SOUNDS);
        files.want_missing(&script::copy_of(&sound.hash), bytes);
        files.flush(link).await.map_err(|error| Error::from(error).to_string())
    }
}
