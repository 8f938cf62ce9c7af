//! Copies greetings, prompts, hold music and voicemail to a switch before a caller needs them. A
//! branch that is cut off has no other source, and a backup switch would need them all at once.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::mem::take;
use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::switch_texts;
use fipple_cluster::net::Locked;
use fipple_control::switch::service::SwitchApi;
use fipple_model::{Account, Audio, Device, Document, Fields, Folder, Mailbox, Message};
use fipple_store::documents::{TYPE_INDEX, database_of};
use tokio::time::{Instant, sleep, timeout_at};

use super::placing::{PAUSE_FACTOR, Pace};
use super::{SOUND_MAX_BYTES, SoundId, Sounds, script};
use crate::speech::{SPOKEN, spoken_id};

const IS_ROUTER: bool = !cfg!(feature = "server");

/// How much is copied to a switch, by the size of the originals; the copies take half of that. A
/// router may keep them in memory.
const BUDGET_BYTES: u64 = if IS_ROUTER { 16 << 20 } else { 2 << 30 };

/// The node holds a file in memory while it copies it, and has 16 MB on a router.
const FILE_MAX_BYTES: u64 = if IS_ROUTER { 1 << 20 } else { SOUND_MAX_BYTES as u64 };

/// What a file counts at least, which limits how many of them the node has to remember.
const FILE_MIN_BYTES: u64 = 32 * 1024;

/// The newest messages that are copied for an account: two weeks of a busy office.
const MESSAGES_MAX: usize = 500;

/// How often unused copies are deleted, all others checked, and the budget counted again.
const ROUND: Duration = Duration::from_secs(24 * 3_600);

/// The pause before failed copies are tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// Documents that are read at a time, so that a router never holds all messages.
const PAGE_DOCUMENTS: usize = 100;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct File {
    sound: SoundId,
    bytes: u64,
    is_message: bool,
}

impl File {
    fn of(database: &str, document: &Fields) -> Option<Self> {
        let audio = Audio(document);
        Some(Self {
            sound: SoundId::new(database, audio.hash()?)?,
            bytes: audio.bytes().max(FILE_MIN_BYTES),
            is_message: Document(document).kind() == "message",
        })
    }

    /// Voicemail leaves half of the budget to greetings, which every caller hears.
    fn fits(&self, used_bytes: u64, budget_bytes: u64) -> bool {
        let limit = if self.is_message { budget_bytes / 2 } else { budget_bytes };
        self.bytes <= FILE_MAX_BYTES && used_bytes + self.bytes <= limit
    }
}

/// What a switch is known to have in this round.
#[derive(Default)]
struct Stock {
    hashes: BTreeSet<String>,
    bytes: u64,
    /// The accounts to try again.
    failed: BTreeSet<String>,
}

impl Sounds {
    /// The attached switches that lack some of an account's media, each with that account.
    pub fn missing_media(&self) -> BTreeSet<(String, String)> {
        self.inner.missing_media.locked().clone()
    }

    pub(super) async fn prefetch(&self, switch: &str, api: &SwitchApi) -> Infallible {
        loop {
            // A site that is cut off could not replace what it deletes.
            if self.reaches_full_member()
                && let Err(refusal) = api.send(script::clean()).await
            {
                tracing::debug!(switch, %refusal, "cannot delete old copies of recordings");
            }
            self.prefetch_until(switch, Instant::now() + ROUND).await;
        }
    }

    async fn prefetch_until(&self, switch: &str, end: Instant) {
        let (mut served, mut stock) = (self.inner.catalog.served_by(switch), Stock::default());
        let mut retry_at = Instant::now();
        while Instant::now() < end {
            let until = if stock.failed.is_empty() { end } else { retry_at };
            let accounts = timeout_at(until, served.next()).await;
            let is_new_wait = accounts.is_err() || stock.failed.is_empty();
            for account in accounts.unwrap_or_else(|_| take(&mut stock.failed)) {
                let is_complete = !served.contains(&account)
                    || self.prefetch_account(switch, &account, &mut stock).await;
                let (mut missing, key) =
                    (self.inner.missing_media.locked(), (switch.to_owned(), account));
                _ = if is_complete { missing.remove(&key) } else { missing.insert(key) };
            }
            if is_new_wait {
                retry_at = Instant::now() + RETRY_PAUSE;
            }
        }
    }

    /// Returns whether the switch has all of the account's media.
    async fn prefetch_account(&self, switch: &str, account: &str, stock: &mut Stock) -> bool {
        let begun = Instant::now();
        let Ok(files) = self.files_for(switch, &database_of(account)).await else {
            stock.failed.insert(account.to_owned());
            return false;
        };
        sleep(begun.elapsed() * PAUSE_FACTOR).await;
        let (budget_bytes, mut is_complete) = (self.budget_bytes(switch), true);
        for file in files {
            if stock.hashes.contains(&file.sound.hash) {
                continue;
            }
            if file.fits(stock.bytes, budget_bytes) {
                if self.place_here(switch, &file.sound, Pace::Background).await.is_some() {
                    stock.bytes += file.bytes;
                    stock.hashes.insert(file.sound.hash);
                    continue;
                }
                stock.failed.insert(account.to_owned());
            }
            is_complete &= file.is_message;
        }
        is_complete
    }

    /// A switch with a full disk refuses calls, but only this machine's disk can be measured.
    fn budget_bytes(&self, switch: &str) -> u64 {
        let home = self.inner.catalog.now().get(switch).and_then(|switch| switch.home());
        let room = home.filter(|it| self.is_local(*it)).and_then(|_| self.inner.host.disk.room());
        room.map_or(BUDGET_BYTES, |room| BUDGET_BYTES.min(room.free_bytes / 4))
    }

    /// What the switch plays by itself, and then the others, the shortest first.
    async fn rendered_texts(&self, database: &str) -> Result<Vec<File>, Error> {
        let (mut urgent, mut all) = (Vec::new(), Vec::new());
        self.for_each(database, "account", |id, account| {
            let language = Account::new(id, account).settings().language();
            urgent.extend(switch_texts(language, true).iter().map(spoken_id));
        })
        .await?;
        self.for_each(database, SPOKEN, |id, text| {
            let rank = urgent.iter().position(|it| it == id).unwrap_or(usize::MAX);
            all.extend(File::of(database, text).map(|file| (rank, file)));
        })
        .await?;
        all.sort_by_key(|(rank, file)| (*rank, file.bytes));
        Ok(all.into_iter().map(|(_, file)| file).collect())
    }

    /// Media (the shortest first), rendered texts, and the site's messages (the newest first).
    async fn files_for(&self, switch: &str, database: &str) -> Result<Vec<File>, Error> {
        let (mut files, mut messages) = (Vec::new(), BTreeSet::new());
        self.for_each(database, "media", |_, media| files.extend(File::of(database, media)))
            .await?;
        files.sort_by_key(|file| file.bytes);
        files.extend(self.rendered_texts(database).await?);
        let remote = self.remote_mailboxes(switch, database).await?;
        self.for_each(database, "message", |_, fields| {
            let message = Message(fields);
            if message.folder() != Folder::Deleted
                && !remote.contains(message.mailbox_id())
                && let Some(file) = File::of(database, fields)
            {
                messages.insert((Reverse(message.timestamp()), file));
                if messages.len() > MESSAGES_MAX {
                    messages.pop_last();
                }
            }
        })
        .await?;
        files.extend(messages.into_iter().map(|(_, file)| file));
        Ok(files)
    }

    /// The mailboxes whose owners have registered phones only in other zones than the switch's.
    async fn remote_mailboxes(
        &self,
        switch: &str,
        database: &str,
    ) -> Result<BTreeSet<String>, Error> {
        let (switches, mut remote) = (self.inner.catalog.now(), BTreeSet::new());
        let zone_of = |switch: &str| switches.get(switch).map(|switch| &switch.zone);
        if switches.iter().all(|other| Some(&other.zone) == zone_of(switch)) {
            return Ok(remote);
        }
        let mut is_here = BTreeMap::<String, bool>::new();
        self.for_each(database, "device", |id, device| {
            let device = Device::new(id, device);
            let zone = device.last_switch().and_then(zone_of);
            if let Some(user) = device.user_id().filter(|_| zone.is_some()) {
                *is_here.entry(user.to_owned()).or_default() |= zone == zone_of(switch);
            }
        })
        .await?;
        self.for_each(database, "vmbox", |id, mailbox| {
            let owner = Mailbox::new(id, mailbox).owner_id();
            if owner.and_then(|owner| is_here.get(owner)) == Some(&false) {
                remote.insert(id.to_owned());
            }
        })
        .await?;
        Ok(remote)
    }

    /// Visits the documents of a type, each with its ID.
    pub(super) async fn for_each(
        &self,
        database: &str,
        kind: &str,
        mut visit: impl FnMut(&str, &Fields),
    ) -> Result<(), Error> {
        let (documents, mut after) = (&self.inner.documents, None);
        loop {
            let page =
                documents.find_entries(database, TYPE_INDEX, kind, after, PAGE_DOCUMENTS).await?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(last.document.clone());
            page.iter().for_each(|entry| visit(&entry.document, &entry.fields()));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn voicemail_cannot_crowd_out_greetings() {
        let file = |kind: &str, bytes: u64| {
            let sound = json!({ "hash": "0".repeat(64), "bytes": bytes });
            let document = json!({ TYPE_INDEX: kind, "sound": sound });
            File::of("account.a", document.as_object().unwrap()).unwrap()
        };
        assert!(file("message", 100_000).fits(400_000, 1_000_000));
        assert!(!file("message", 100_000).fits(500_000, 1_000_000));
        assert!(file("media", 100_000).fits(900_000, 1_000_000));
        assert!(!file("media", 0).fits(1_000_000, 1_000_000));
        assert!(!file("media", u64::MAX).fits(1, BUDGET_BYTES));
    }
}
