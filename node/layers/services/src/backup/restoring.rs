//! Puts a backup's log entries and audio into the cluster. Each step can be repeated.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_pbx::media::SoundId;
use fipple_rest::operator::RestoredLog;
use fipple_store::documents::SOUND_INDEX;
use fipple_store::journal::{Entry, Kind, Series};
use tokio::time::timeout;

use super::Engine;
use super::gathering::KINDS;
use crate::sms::Message;

/// After this, restoring a file is faster than waiting for its copy. The S3 store may be gone too.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

impl Engine {
    pub async fn restore_log(
        &self,
        series: Series,
        lines: Vec<String>,
    ) -> Result<RestoredLog, Error> {
        let (mut wanted, mut expired) = (Vec::new(), 0);
        for line in lines {
            // The log deletes these itself, once they are in the monthly totals.
            expired += usize::from(self.log.is_outdated(&line));
            if series == Series::Calls {
                wanted.push(line);
            } else {
                wanted.extend(self.settled(line).await?);
            }
        }
        Ok(RestoredLog { new: self.log.adopt(series, wanted).await?, expired })
    }

    /// An entry in a state in which no node acts on it; none if the cluster knows better.
    async fn settled(&self, line: String) -> Result<Option<String>, Error> {
        let entry = serde_json::from_str::<Entry>(&line).ok().filter(|it| KINDS.contains(&it.kind));
        let unknown = || Error::Usage("the backup has a log entry of an unknown kind".into());
        let mut entry = entry.ok_or_else(unknown)?;
        if entry.kind != Kind::Sms || !Message::abandon(&mut entry) {
            return Ok(Some(line));
        }
        let is_new = self.log.get(&entry.account, Kind::Sms, &entry.id).await?.known()?.is_none();
        Ok(serde_json::to_string(&entry).ok().filter(|_| is_new))
    }

    /// Whether a document names an audio file that no node has. What was erased has no document.
    pub async fn wants_audio(&self, database: &str, hash: &str) -> Result<bool, Error> {
        let Some(sound) = SoundId::new(database, hash) else { return Ok(false) };
        let copy = timeout(LOOKUP_TIMEOUT, self.sounds.read_on_nodes(&sound));
        Ok(self.is_named(database, hash).await?
            && !matches!(copy.await, Ok(Ok(PeerResult::Found(_)))))
    }

    pub async fn is_named(&self, database: &str, hash: &str) -> Result<bool, Error> {
        Ok(!self.documents.find(database, SOUND_INDEX, hash, None, 1).await?.is_empty())
    }
}
