//! Erases audio on this node, in the S3 store and on switches.

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Link, Reply, Script};
use fipple_control::switch::service::SwitchApi;
use fipple_store::documents::{SOUND_INDEX, database_of};
use fipple_store::retention::Audio;

use super::{SoundId, Sounds, script};

/// How many names are read from the disk at a time.
const PAGE_SOUNDS: usize = 500;

impl Sounds {
    /// The hashes of an account's audio on this node and in the S3 store.
    pub async fn hashes_of(&self, account: &str) -> Result<Vec<String>, Error> {
        let database = database_of(account);
        let mut all = self.on_disk(|disk| disk.damaged()).await?;
        let mut after = Some(format!("{database}/"));
        while let Some(start) = after {
            let page = self.on_disk(move |disk| disk.page(&start, PAGE_SOUNDS)).await?;
            after = page.last().filter(|(it, _)| it.database == database).map(|(it, _)| it.key());
            all.extend(page);
        }
        #[cfg(feature = "server")]
        if let Some(store) = self.store().await? {
            let mut next = Some(None);
            while let Some(after) = next {
                let (page, more) = store.page(&format!("{account}/"), after).await?;
                all.extend(page);
                next = more.map(Some);
            }
        }
        Ok(all
            .into_iter()
            .filter(|(it, _)| it.database == database)
            .map(|(it, _)| it.hash)
            .collect())
    }

    /// Whether a document that stays names this audio, such as the same fax to another number.
    pub async fn is_spared(&self, database: &str, hash: &str) -> Result<bool, Error> {
        let named = self.inner.documents.find_all(database, SOUND_INDEX, hash).await?;
        Ok(named.iter().any(|entry| !self.rules().erases_document(database, &entry.fields())))
    }

    pub async fn erase(&self, account: &str, audio: &Audio) -> Result<(), Error> {
        let database = database_of(account);
        // Only a node with the documents can tell whether a later one names the same bytes.
        #[cfg(feature = "server")]
        let store = self.store().await?.filter(|_| self.inner.documents.keeps_whole(&database));
        for sound in audio.hashes.iter().filter_map(|hash| SoundId::new(&database, hash)) {
            if self.is_spared(&database, &sound.hash).await? {
                continue;
            }
            #[cfg(feature = "server")]
            if let Some(store) = &store {
                store.remove(&sound).await?;
            }
            self.on_disk(move |disk| disk.remove(&sound)).await?;
        }
        Ok(())
    }

    pub async fn keeps_deleted_bytes(&self) -> Result<bool, Error> {
        self.on_disk(|disk| Ok(disk.is_legacy())).await
    }

    pub fn attached_switches(&self) -> Vec<(String, SwitchApi)> {
        self.inner.attached.locked().clone().into_iter().collect()
    }

    /// Removes a switch's copies, and the files that no node has fetched.
    pub async fn erase_on_switch(
        api: &dyn Link,
        account: &str,
        audio: &Audio,
    ) -> Result<(), String> {
        let sounds = audio.hashes.iter().filter_map(|hash| SoundId::new("", hash));
        let mut names: Vec<_> = sounds.map(|sound| script::copy_of(&sound.hash)).collect();
        for name in audio.paths.iter().filter_map(|path| script::name_of(path)) {
            // An imported document could name another tenant's file.
            if name.split('/').next() == Some(account) {
                names.push(format!("fipple/{name}"));
            }
        }
        for name in names {
            let answer = api.api(script::remove(&name)).await.map_err(|why| why.to_string())?;
            if Reply(&answer).is_usage() {
                return Err("its scripts are outdated: run `fipple switch install`".to_owned());
            }
            Script::SOUNDS.result(&answer)?;
        }
        Ok(())
    }
}
