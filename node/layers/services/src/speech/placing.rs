//! Puts a call's audio on its switch.

use fipple_base::hex::to_hex;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{FileSet, Reply, Script, SwitchFiles};
use fipple_pbx::speech::Destination;
use fipple_protocol::inert;
use futures_util::future::join;
use tokio::sync::oneshot;

use super::Synthesizer;
use super::allowance::{Quota, Resource};
use super::cache::{Clip, KEPT_FOR};

/// What the names of the files begin with.
const LIVE: &str = "fipple-live-";

/// When the switch deletes a file, in seconds: an hour after the last call can have begun it.
const ON_SWITCH_S: u64 = KEPT_FOR.as_secs() + 3_600;

/// How much one account may have a node put on switches in an hour: nine hours of audio.
const BYTES_PER_HOUR: u64 = 512 << 20;

/// The folder of a switch on this machine. FreeSWITCH reads its Event Socket a byte at a time, so
/// such a switch gets a file.
pub(crate) trait LocalFolder: Send + Sync {
    /// The switch's name.
    fn switch(&self) -> &str;

    fn put(&self, name: &str, wav: &[u8]) -> Result<(), Error>;

    /// Removes the files whose names begin like this. One that stays is removed at the next start.
    fn remove_all(&self, prefix: &str);
}

impl Synthesizer {
    /// Puts a clip on a switch, unless it is there. Returns the files to play.
    pub(super) async fn place(
        &self,
        account: &str,
        clip: &Clip,
        switch: Destination<'_>,
    ) -> Result<Vec<String>, Message> {
        let at = (switch.name.to_owned(), switch.run);
        let copy = clip.copies.locked().entry(at).or_default().clone();
        let send = async || {
            let quota = Quota { account: account.to_owned(), limit: BYTES_PER_HOUR };
            if self.allowance.take(&[quota], Resource::Bytes, clip.wav.len()).is_err() {
                let limit = BYTES_PER_HOUR >> 20;
                return Err(message!(
                    "the account has played its {0} MB of new audio for this hour",
                    limit
                ));
            }
            let sent = self.send(switch, &clip.wav).await.map(|file| vec![file]);
            sent.map_err(|error| {
                message!("cannot copy the audio to the switch: {0}", error.message())
            })
        };
        copy.get_or_try_init(send).await.cloned()
    }

    /// Each file has a name of its own, so no two nodes write the same one.
    async fn send(&self, switch: Destination<'_>, wav: &[u8]) -> Result<String, Error> {
        let mut id = [0; 16];
        self.outbox.host.random.fill(&mut id).map_err(Error::io("name a file"))?;
        let name = format!("{LIVE}{}.wav", to_hex(&id));
        // The switch does this by itself, because this node may die.
        let removal = Script::SOUNDS.verb("remove").arg(&name).line();
        let removal = inert!("sched_api +{} fipple_speech {}", ON_SWITCH_S, removal);
        let copy = async {
            if let Some(path) = self.by_file(switch, &name, wav).await {
                return Ok(Some(path));
            }
            let mut files = SwitchFiles::new(FileSet::SOUNDS);
            files.want_missing(&name, wav.to_vec());
            files.flush(switch.link).await
        };
        let (path, scheduled) = join(copy, switch.link.api(removal)).await;
        scheduled?;
        path?.ok_or_else(|| Error::Usage("the switch has not named the file".to_owned()))
    }

    /// The path on the switch. None if it does not get the file, as at a pair's other machine.
    async fn by_file(&self, switch: Destination<'_>, name: &str, wav: &[u8]) -> Option<String> {
        let folder = self.local.as_ref().filter(|folder| folder.switch() == switch.name)?;
        let (done, is_written) = oneshot::channel();
        let write = {
            let folder = folder.clone();
            let name = name.to_owned();
            let wav = wav.to_vec();
            move || drop(done.send(folder.put(&name, &wav)))
        };
        self.outbox.host.store_thread.audio(Box::new(write)).ok()?;
        is_written.await.ok()?.ok()?;
        let answer = switch.link.api(Script::SOUNDS.verb("adopt").arg(name).line()).await;
        let path = answer.ok().and_then(|answer| Some(Reply(&answer).text()?.to_owned()));
        if path.is_none() {
            let folder = folder.clone();
            let name = name.to_owned();
            drop(self.outbox.host.store_thread.audio(Box::new(move || folder.remove_all(&name))));
        }
        path
    }

    /// Removes the files that the switch had not taken when the node died.
    pub(super) fn remove_leftovers(&self) {
        self.local.iter().for_each(|folder| folder.remove_all(LIVE));
    }
}
