//! Which phones have just made an emergency call, so that a dispatcher's callback reaches them.
//!
//! Each such phone has one document, because the callback may arrive at any switch and node. It is
//! not the device's own: changing that would evict the phone from the switch's cache.
//!
//! A fault can delay that document. So the switch that sent the call remembers the phone too, for
//! the callbacks that it receives itself.

use fipple_base::Error;
use fipple_callflow::engine::Account;
use fipple_callflow::number::normalized;
use fipple_control::calls::AccountCall;
use fipple_control::switch::scripts::{Link, Script};
use fipple_crdt::{Edit, Entry, Write};
use fipple_model::Fields;
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Marks the channel of a call that may be a dispatcher's.
pub const CALLBACK_VARIABLE: &str = "fipple_emergency_callback";

const KIND: &str = "emergency_caller";

/// Long enough for responders to arrive. Meanwhile, all calls to the number ring the phone first.
const WINDOW_MS: u64 = 3_600_000;

/// A phone's latest emergency call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmergencyCaller {
    pub device_id: String,
    /// In E.164.
    pub callback_number: String,
    pub called_at_ms: u64,
}

impl EmergencyCaller {
    pub(crate) async fn all(documents: &Documents, account: &str) -> Result<Vec<Self>, Error> {
        let found = documents.find_all(&database_of(account), TYPE_INDEX, KIND).await?;
        Ok(found.iter().filter_map(|document| Self::of(document)).collect())
    }

    fn of(document: &Entry) -> Option<Self> {
        serde_json::from_value(document.fields().into()).ok()
    }

    /// The account's callers that a call's own switch knows. Most calls need not ask it.
    pub(crate) async fn at_switch(
        call: &AccountCall<'_>,
        account: &Account,
        now_ms: u64,
    ) -> Result<Vec<Self>, Error> {
        if !call.origin.is_after_emergency {
            return Ok(Vec::new());
        }
        let question = Script::CALLBACK.verb("callers").arg(account.id.as_str()).line();
        let answer = call.switch.api(question).await?;
        let lines = Script::CALLBACK.lines(&answer).into_iter().flatten();
        Ok(lines.filter_map(|line| Self::read(line, &account.country, now_ms)).collect())
    }

    /// Reads a line of `fipple_callback.lua callers`.
    fn read(line: &str, country: &str, now_ms: u64) -> Option<Self> {
        let mut words = line.split(' ');
        Some(Self {
            device_id: words.next()?.to_owned(),
            callback_number: normalized(words.next()?, country),
            called_at_ms: now_ms.saturating_sub(words.next()?.parse().ok()?),
        })
    }

    /// When calls to the callback number stop ringing the phone first.
    pub fn until_ms(&self) -> u64 {
        self.called_at_ms.saturating_add(WINDOW_MS)
    }

    /// The switch's clock may be ahead of this node's.
    pub(crate) fn is_recent(&self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.called_at_ms) < WINDOW_MS
    }

    pub async fn store(&self, documents: &Documents, account: &str) -> Result<(), Error> {
        let (database, id) = (database_of(account), format!("{KIND}_{}", self.device_id));
        let mut fields: Fields = json!(self).as_object().cloned().unwrap_or_default();
        fields.insert(TYPE_INDEX.to_owned(), KIND.into());
        let edit = match documents.get(&database, &id).await? {
            // An alert that has to wait is raised again.
            Some(stored) if Self::of(&stored).as_ref() == Some(self) => return Ok(()),
            Some(_) => Edit::Patch(fields),
            None => Edit::Create(fields),
        };
        documents.write(Write::new(database, id, edit)).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::EmergencyCaller;

    #[test]
    fn a_switch_names_a_caller_by_age_and_in_any_number_format() {
        let caller = EmergencyCaller::read("dock 3125550200 4000", "US", 10_000).unwrap();
        assert_eq!(caller.device_id, "dock");
        assert_eq!((&*caller.callback_number, caller.called_at_ms), ("+13125550200", 6_000));
        assert!(EmergencyCaller::read("dock 3125550200", "US", 10_000).is_none());
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("callback", "WINDOW_SECONDS", super::WINDOW_MS / 1_000);
    }
}
