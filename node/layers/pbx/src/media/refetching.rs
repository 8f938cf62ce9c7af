//! Fetches audio that no running node has from a switch that still does.

use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Locked;
use fipple_control::calls::Calls;
use fipple_model::Audio;
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use fipple_store::documents::SOUND_INDEX;
use ring::digest::{SHA256, digest};
use tokio::time::timeout;

use super::collecting::read_file;
use super::{SoundId, Sounds, script};

/// How long a switch may take for one piece: 200 KB at 160 kbit/s.
const PIECE_TIMEOUT: Duration = Duration::from_secs(10);

impl Sounds {
    /// Lets this node read from switches that others are attached to, until it is canceled. Call
    /// control holds the recordings, so they must not hold it in turn.
    pub(crate) async fn reach_switches_through(self, calls: Calls) {
        let calls = Arc::new(calls);
        *self.inner.calls.locked() = Arc::downgrade(&calls);
        std::future::pending().await
    }

    /// Reads a recording from a switch, and stores it on nodes again.
    pub(super) async fn refetch(&self, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let database = &sound.database;
        if self.rules().erases_audio(database, &sound.hash)
            && !self.is_spared(database, &sound.hash).await?
        {
            return Ok(None);
        }
        for (switch, name) in self.sources_of(sound).await {
            let link = |command| self.run_on(&switch, command);
            let Ok((bytes, _)) = read_file(&link, &name, 0..usize::MAX).await else { continue };
            // A switch that has only played it has a compressed file under the same name.
            if to_hex(digest(&SHA256, &bytes).as_ref()) != sound.hash {
                continue;
            }
            if let Err(error) = self.keep_copies(database, &bytes).await {
                tracing::warn!(switch, %error, "cannot store audio that only a switch has");
            }
            return Ok(Some(bytes));
        }
        Ok(None)
    }

    /// The switches that may have a recording, each with the name of the file.
    async fn sources_of(&self, sound: &SoundId) -> Vec<(String, String)> {
        let copy = script::copy_of(&sound.hash);
        let named = self.inner.documents.find_all(&sound.database, SOUND_INDEX, &sound.hash).await;
        let mut sources = Vec::new();
        for entry in named.unwrap_or_default() {
            let fields = entry.fields();
            let audio = Audio(&fields);
            let waiting = script::name_of(audio.path())
                .filter(|name| name.split('/').next() == Some(sound.account()));
            sources.extend(audio.uncollected_on().map(str::to_owned).zip(waiting));
            sources.extend(audio.switch().map(|switch| (switch.to_owned(), copy.clone())));
        }
        if sources.is_empty() {
            let switches = self.inner.catalog.now();
            sources.extend(switches.iter().map(|switch| (switch.name.clone(), copy.clone())));
        }
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        sources.dedup();
        sources.retain(|(switch, _)| {
            members.attached_to(switch).next().is_some()
                && self.inner.catalog.may_serve(switch, sound.account())
        });
        sources
    }

    async fn run_on(&self, switch: &str, command: Inert) -> Result<String, Refusal> {
        let unanswered = || Refusal::TimedOut { detail: "the switch did not answer".to_owned() };
        let calls = self.inner.calls.locked().upgrade().ok_or_else(unanswered)?;
        let control = calls.clone();
        let switch = switch.to_owned();
        let ask = async move { control.ask_switch(&switch, command).await };
        timeout(PIECE_TIMEOUT, calls.on_control_thread(ask)).await.map_err(|_| unanswered())?
    }
}
