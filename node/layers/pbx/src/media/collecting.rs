//! Fetches the recordings of the switches that this node is attached to.
//!
//! A document with a new recording names its switch in the field `uncollected`, and the file in
//! `path`, until two nodes have the recording, or one has it and the switch keeps a copy.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Link, Reply, SpoolError};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_crdt::{Edit, Write};
use fipple_model::Audio;
use fipple_store::documents::{ACCOUNT_DATABASE, NOTIFY_INDEX, SOUND_INDEX, UNCOLLECTED_INDEX};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::reporting::may_have_recording;
use super::script::{self, Read};
use super::switch_copies::{Content, SwitchCopies, SwitchCopy};
use super::{SOUND_MAX_BYTES, SoundId, Sounds, wav};

/// How long a node waits after a failure. The recordings wait on the switch.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// How long a pair's standby may take to hand over the recordings that it made while it was active.
const HANDOVER_TIME: Duration = Duration::from_secs(120);

/// A database and one of its documents.
type DocumentId = (String, String);

/// Why a recording was not fetched.
#[derive(Debug)]
pub(super) enum CollectError {
    /// The switch still writes it, or something is out of order at the moment.
    Later(String),
    /// No node takes a file of that length.
    TooLong,
    /// It will never be there.
    Never(&'static str),
}

impl From<Error> for CollectError {
    fn from(error: Error) -> Self {
        Self::Later(error.to_string())
    }
}

impl From<String> for CollectError {
    fn from(problem: String) -> Self {
        Self::Later(problem)
    }
}

/// Removes a switch from the attached ones when its service ends.
struct Attached<'a>(&'a Sounds, &'a str);

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        self.0.inner.attached.locked().remove(self.1);
        self.0.inner.missing_media.locked().retain(|(switch, _)| switch != self.1);
    }
}

#[async_trait]
impl SwitchService for Sounds {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        self.inner.attached.locked().insert(switch.to_owned(), api.clone());
        let _attached = Attached(self, switch);
        tokio::select! {
            biased;
            () = self.collect_all(switch, &api) => {}
            never = Box::pin(self.prefetch(switch, &api)) => match never {},
            never = self.inherit(switch) => match never {},
        }
    }
}

impl Sounds {
    /// Fetches each new recording, while this node is attached to the switch.
    async fn collect_all(&self, switch: &str, api: &SwitchApi) {
        let documents = &self.inner.documents;
        let (mut changed, mut count) = (documents.changed(), None);
        let (mut waiting, mut ready_since) = (BTreeSet::new(), None);
        loop {
            let reported_more = self.inner.reported_more.notified();
            tokio::pin!(reported_more);
            reported_more.as_mut().enable();
            waiting.extend(self.inner.reported.locked().keys().cloned());
            changed.borrow_and_update();
            let (next, places) = documents.changed_since(count);
            match places {
                Some(places) => waiting.extend(
                    places.into_iter().filter(|(_, document)| may_have_recording(document)),
                ),
                // Nobody was attached, or this node has missed something.
                None => match documents.find_everywhere(UNCOLLECTED_INDEX, switch).await {
                    Ok(places) => waiting.extend(places),
                    Err(error) => {
                        tracing::warn!(switch, %error, "cannot look for new recordings");
                        sleep(RETRY_INTERVAL).await;
                        count = None;
                        continue;
                    }
                },
            }
            count = Some(next);
            let has_all = self.has_all_files(switch, &mut ready_since);
            for place in std::mem::take(&mut waiting) {
                match self.collect(switch, api, &place, has_all).await {
                    Ok(true) => {}
                    // Another node has to have it, too.
                    Ok(false) => {
                        waiting.insert(place);
                    }
                    Err(problem) => {
                        tracing::warn!(switch, problem, "cannot fetch a recording; it waits there");
                        waiting.insert(place);
                    }
                }
            }
            tokio::select! {
                biased;
                changed = changed.changed() => {
                    if changed.is_err() {
                        // The node stops.
                        return std::future::pending().await;
                    }
                }
                () = reported_more => {}
                () = sleep(RETRY_INTERVAL), if !waiting.is_empty() => {}
            }
        }
    }

    /// False while a pair's other machine may have recordings that the active one lacks.
    fn has_all_files(&self, switch: &str, ready_since: &mut Option<Instant>) -> bool {
        let switches = self.inner.catalog.now();
        let ready = switches.get(switch).and_then(|it| it.ready_standby());
        *ready_since = ready.and(ready_since.or(Some(Instant::now())));
        switches.get(switch).and_then(|it| it.standby()).is_none()
            || ready_since.is_some_and(|since| since.elapsed() > HANDOVER_TIME)
    }

    /// Fetches the recording of a document, if it has a new one. It leaves the switch when as many
    /// nodes have it as are to keep it: false if some are missing.
    async fn collect(
        &self,
        switch: &str,
        api: &SwitchApi,
        place: &DocumentId,
        has_all_files: bool,
    ) -> Result<bool, String> {
        let (database, document) = place;
        let found = self.inner.documents.get(database, document).await;
        let expected = found.as_ref().ok().and_then(Option::as_ref).map(|entry| entry.revision);
        let fields = match found {
            Ok(entry) => entry.map(|entry| entry.fields()),
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {
                self.inner.reported.locked().get(place).cloned()
            }
            Err(error) => return Err(error.to_string()),
        };
        let fields = fields.unwrap_or_default();
        let audio = Audio(&fields);
        if audio.uncollected_on() != Some(switch) {
            return Ok(true);
        }
        if !self.reaches_full_member() {
            return Ok(false);
        }
        let path = audio.path();
        let is_safe = match audio.hash().and_then(|hash| SoundId::new(database, hash)) {
            // One node has it.
            Some(sound) => self.keep_another(&sound).await.map_err(|error| error.to_string())?,
            None => None,
        };
        let mut is_split = false;
        let change = match is_safe {
            Some(true) => json!({ UNCOLLECTED_INDEX: null, "path": null }),
            Some(false) => return Ok(false),
            None => {
                let mut fetched = self.fetch(api, database, path).await;
                is_split = matches!(fetched, Err(CollectError::TooLong));
                if is_split {
                    let parts = self.fetch_in_parts(api, place, path, fields.clone());
                    fetched = Box::pin(parts).await.map(|sound| (sound, true));
                }
                if let Ok((sound, is_safe)) = &mut fetched {
                    let has_copy = add_to_copy(api, place, sound).await;
                    *is_safe |= has_copy.map_err(|error| format!("{error:?}"))?;
                }
                match fetched {
                    Ok((sound, true)) => {
                        json!({ UNCOLLECTED_INDEX: null, "path": null, "sound": sound })
                    }
                    Ok((sound, false)) => json!({ "sound": sound }),
                    Err(CollectError::Later(problem)) => return Err(problem),
                    Err(CollectError::TooLong) => {
                        tracing::warn!(
                            switch,
                            path,
                            "a recording is too long for nodes, and stays there"
                        );
                        json!({ UNCOLLECTED_INDEX: null })
                    }
                    Err(CollectError::Never(_)) if !has_all_files => return Ok(false),
                    Err(CollectError::Never(reason)) => {
                        tracing::warn!(switch, path, reason, "a recording is not on its switch");
                        // `sound` stays: during a takeover, another node may have just moved it.
                        json!({ UNCOLLECTED_INDEX: null, "path": null })
                    }
                }
            }
        };
        let is_over = change.get(UNCOLLECTED_INDEX).is_some();
        let leaves = change.get("path").is_some();
        let copy = Audio::of(&change).hash().or(audio.hash());
        let copy = copy.filter(|_| leaves).map(script::copy_of);
        let Value::Object(change) = change else { return Ok(true) };
        let write = Write::new(database.clone(), document.clone(), Edit::Patch(change));
        // A greeting may have been recorded again meanwhile. The next pass then collects that one.
        self.report(Write { expected, ..write }).await.map_err(|error| error.to_string())?;
        // Only then, because a node that takes over would not find the file any more.
        let command = script::name_of(path).zip(copy).map(|(file, copy)| match is_split {
            true => script::remove(&format!("fipple/{file}")),
            false => script::take(&file, &copy),
        });
        if let Some(command) = command
            && let Err(refusal) = api.run(command).await
        {
            tracing::warn!(switch, path, %refusal, "a recording stays on the switch");
        }
        Ok(is_over)
    }

    /// Fetches a recording and stores it. Returns the field for its document, and whether enough
    /// nodes have the recording.
    async fn fetch(
        &self,
        api: &SwitchApi,
        database: &str,
        path: &str,
    ) -> Result<(Value, bool), CollectError> {
        let name = script::name_of(path).ok_or(CollectError::Never("its path is invalid"))?;
        let (file, _) = read_file(api, &name, 0..usize::MAX).await?;
        // A fax is only reported when its call is over.
        if !path.ends_with(".tif") && !wav::is_finished(&file) {
            return Err(CollectError::Later("the switch still writes it".to_owned()));
        }
        let (sound, copies) = self.keep_copies(database, &file).await?;
        let is_safe = copies >= self.copies_wanted();
        Ok((json!({ "hash": sound.hash, "bytes": file.len() }), is_safe))
    }
}

/// Makes the audio part of its document's copy on the switch. Returns whether there is one.
async fn add_to_copy(
    api: &SwitchApi,
    (database, document): &DocumentId,
    sound: &Value,
) -> Result<bool, SpoolError> {
    let Some(copies) = SwitchCopies::open(api).await? else { return Ok(false) };
    let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
    let name = SwitchCopy::name_of_media(account, document);
    let Some(mut copy) = copies.get(name).await? else { return Ok(false) };
    let Content::Media { fields, .. } = &mut copy.content else { return Ok(false) };
    fields.insert(SOUND_INDEX.to_owned(), sound.clone());
    // The email goes out next, and a restored message must not send it again.
    fields.remove(NOTIFY_INDEX);
    copies.replace(&copy).await
}

/// Reads a file that is beside the switch's copies, and named like one.
pub(crate) async fn read_copy(api: &dyn Link, name: &str) -> Result<Vec<u8>, String> {
    match read_file(api, name, 0..usize::MAX).await {
        Ok((file, _)) => Ok(file),
        Err(CollectError::Later(why)) => Err(why),
        Err(CollectError::Never(why)) => Err(why.to_owned()),
        Err(CollectError::TooLong) => Err("the file is too long".to_owned()),
    }
}

/// Reads what a file on the switch has of a range. Also returns the file's length.
pub(super) async fn read_file(
    api: &dyn Link,
    name: &str,
    range: Range<usize>,
) -> Result<(Vec<u8>, usize), CollectError> {
    let (mut bytes, mut is_slow) = (Vec::new(), false);
    loop {
        let answer = api.api(script::read(name, range.start + bytes.len(), is_slow)).await;
        let answer = answer.map_err(|refusal| CollectError::Later(refusal.to_string()))?;
        if !is_slow && Reply(&answer).is_usage() {
            is_slow = true;
            continue;
        }
        let Read::Piece(piece, length) = script::piece(&answer)? else {
            return Err(CollectError::Never("the file is gone"));
        };
        let wanted = length.min(range.end).saturating_sub(range.start);
        if wanted > SOUND_MAX_BYTES {
            return Err(CollectError::TooLong);
        }
        bytes.extend(piece);
        if bytes.len() >= wanted {
            bytes.truncate(wanted);
            return Ok((bytes, length));
        }
    }
}
