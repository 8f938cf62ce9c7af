//! Deletes erased documents, and every earlier version that has an erased number.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_crdt::limits::MAX_PAGE_ROWS;
use fipple_crdt::{Edit, Erasure};
use fipple_store::documents::{PAYMENT_DOCUMENT, SOUND_INDEX, database_of};
use fipple_store::retention::{Audio, Order, Rules, Subject, fingerprint};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::progress::{Mark, Obstacle};
use super::{Purge, State};

/// The fields of a document that hold a prepaid balance.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Content {
    pot: String,
    at_ms: u64,
}

/// What has to be done about a document.
enum Remedy {
    /// Delete the document, which has these fields.
    Delete(Map<String, Value>),
    /// Replace the copy of a prepaid balance in the document with these fields.
    Mask(Map<String, Value>, String),
    /// It is deleted, and this node remembers what it was.
    Forget,
    EraseHistory,
}

/// Adds the audio that a version of a document names.
fn add_audio(audio: &mut Audio, fields: &Map<String, Value>) {
    let file = fipple_model::Audio(fields);
    audio.hashes.extend(file.hash().map(str::to_owned));
    audio.paths.extend(Some(file.path().to_owned()).filter(|path| !path.is_empty()));
}

impl Purge {
    pub(super) async fn purge_documents(
        &self,
        rules: &Rules,
        state: &mut State,
    ) -> Result<Option<Obstacle>, Error> {
        if self.is_full_member() && rules.now_ms.is_some() {
            // Somebody may have deleted one that a new member needs.
            for (id, order) in rules.orders() {
                self.retention.publish(id, order).await?;
            }
        }
        let given = |mark: Mark| -> BTreeSet<_> {
            mark.pending(rules.orders()).into_iter().flat_map(Order::accounts).cloned().collect()
        };
        let (mut accounts, mut is_done) = (given(state.documents), true);
        if accounts.remove("") {
            accounts.extend(self.documents.stored_accounts().await?);
        }
        for account in accounts {
            is_done &= self.purge_account(rules, &account, state).await?;
        }
        // What another member has erased meanwhile is in the free pages here.
        state.needs_rewrite |= state.awaits_members && is_done;
        state.awaits_members = !is_done;
        // Free pages can hold documents that were deleted long before a new order.
        if state.needs_rewrite || !given(state.rewritten).is_empty() {
            self.documents.rewrite_file().await?;
        }
        (state.needs_rewrite, state.rewritten) = (false, Mark::of(rules.orders()));
        if is_done {
            state.documents = state.rewritten;
        }
        Ok((!is_done).then_some(Obstacle::OtherMembers))
    }

    pub(super) async fn has_traces(
        &self,
        rules: &Rules,
        account: &str,
        name: &str,
    ) -> Result<bool, Error> {
        Ok(rules.concerns(account)
            && self.remedy(rules, account, name, &mut Audio::default()).await?.is_some())
    }

    /// Returns whether nothing is left. Each remedy puts its document at the end of the feed, so
    /// that a deleted one is then forgotten too.
    async fn purge_account(
        &self,
        rules: &Rules,
        account: &str,
        state: &mut State,
    ) -> Result<bool, Error> {
        let database = database_of(account);
        let (mut since, mut is_done) = (0, true);
        loop {
            let page = self.documents.changes(&database, since, MAX_PAGE_ROWS).await?;
            let Some(last) = page.last() else { break };
            since = last.sequence;
            let (mut audio, mut remedies) = (Audio::default(), Vec::new());
            for entry in page {
                let remedy = self.remedy(rules, account, &entry.document, &mut audio).await?;
                remedies.extend(remedy.map(|remedy| (entry.document, remedy)));
            }
            // Nodes that do not keep the account could not tell that it is still needed.
            for hash in audio.hashes.clone() {
                if self.sounds.is_spared(&database, &hash).await? {
                    audio.hashes.remove(&hash);
                }
            }
            self.order_audio(account, audio).await?;
            for (name, remedy) in remedies {
                let is_applied = self.apply(&database, &name, remedy).await?;
                state.needs_rewrite |= is_applied;
                is_done &= is_applied;
            }
        }
        if self.is_full_member() && rules.erases_account(account) {
            // No document names the audio of an account that was deleted earlier.
            for hashes in self.sounds.hashes_of(account).await?.chunks(MAX_PAGE_ROWS) {
                let audio = Audio { hashes: hashes.iter().cloned().collect(), ..Audio::default() };
                self.order_audio(account, audio).await?;
            }
        }
        Ok(is_done)
    }

    /// Also collects the audio that goes with the document.
    async fn remedy(
        &self,
        rules: &Rules,
        account: &str,
        name: &str,
        audio: &mut Audio,
    ) -> Result<Option<Remedy>, Error> {
        let database = database_of(account);
        let present = match self.documents.get(&database, name).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?.map(|entry| entry.fields()),
        };
        if let Some(fields) = &present {
            if rules.erases_document(&database, fields) {
                add_audio(audio, fields);
                return Ok(Some(Remedy::Delete(fields.clone())));
            }
            if name.starts_with(PAYMENT_DOCUMENT) {
                let Content { pot, at_ms } = Content::deserialize(fields).unwrap_or_default();
                if let Some(masked) = rules.masked_pot(account, at_ms, &pot) {
                    return Ok(Some(Remedy::Mask(fields.clone(), masked)));
                }
            }
            // A blacklist or a call forward is for its owner to change.
            if rules.mentions(account, 0, fields.clone().into()) {
                return Ok(None);
            }
        }
        let (mut former, mut is_mentioned) = (Map::new(), false);
        for change in self.documents.history(&database, name).await? {
            for (path, value) in change.writes {
                let Some(value) = value else { continue };
                let written = path.iter().rev().fold(value, |value, name| json!({ name: value }));
                is_mentioned |=
                    rules.mentions(account, change.time_ms.unwrap_or(0), written.clone());
                overlay(&mut former, written);
            }
        }
        if present.is_some() {
            return Ok(is_mentioned.then_some(Remedy::EraseHistory));
        }
        let is_erased = !former.is_empty() && rules.erases_document(&database, &former);
        if is_erased {
            if former.contains_key(SOUND_INDEX) {
                former.remove("path");
            }
            add_audio(audio, &former);
        }
        Ok((is_erased || is_mentioned).then_some(Remedy::Forget))
    }

    /// False if it has to wait for other members, or the document has changed since it was judged.
    async fn apply(&self, database: &str, name: &str, remedy: Remedy) -> Result<bool, Error> {
        let documents = &self.documents;
        if documents.check_kept(database).is_err() {
            // It is a copy that somebody has pulled, and no deletion would reach it.
            return documents.discard(vec![database.to_owned()]).await.map(|()| true);
        }
        let (seen, edit) = match remedy {
            Remedy::Forget => {
                documents.drop_overwritten(database, name).await?;
                // Its content stays for concurrent edits, until every member knows that it is gone.
                return Ok(!documents.is_deleted(database, name).await?);
            }
            // An edge can neither order the audio's erasure nor write every document.
            _ if !self.is_full_member() => return Ok(false),
            Remedy::EraseHistory => {
                documents.drop_overwritten(database, name).await?;
                let erasure = documents.erase_history(database, name).await?;
                return Ok(matches!(erasure, Erasure::Done(_)));
            }
            Remedy::Delete(seen) => (seen, Edit::Delete),
            Remedy::Mask(seen, pot) => {
                (seen, Edit::Patch(Map::from_iter([("pot".to_owned(), pot.into())])))
            }
        };
        documents.update(database, name, &|current| (*current? == seen).then(|| edit.clone())).await
    }

    /// Tells all nodes to erase audio, unless they have been told since the last order.
    async fn order_audio(&self, account: &str, mut audio: Audio) -> Result<(), Error> {
        let rules = self.retention.rules();
        let given = rules.orders().values().filter(|it| !it.is_audio() && it.covers(account));
        // All nodes then write the same document.
        let at_ms = given.map(|order| order.at_ms).max().unwrap_or_default() + 1;
        audio.hashes.retain(|hash| rules.audio_erased_ms(account, hash) < Some(at_ms));
        if audio == Audio::default() || !self.is_full_member() {
            return Ok(());
        }
        let order = Order { at_ms, account: account.to_owned(), subject: Subject::Audio(audio) };
        self.retention.publish(&fingerprint(&[&json!(order).to_string()]), &order).await?;
        self.retention.refresh().await
    }
}

fn overlay(fields: &mut Map<String, Value>, written: Value) {
    let Value::Object(written) = written else { return };
    for (name, value) in written {
        match fields.get_mut(&name) {
            Some(Value::Object(inner)) if value.is_object() => overlay(inner, value),
            _ => _ = fields.insert(name, value),
        }
    }
}
