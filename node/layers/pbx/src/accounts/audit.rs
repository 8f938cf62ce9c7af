//! The audit log: one document for each change, which the account's admins can read.

use std::sync::atomic::Ordering;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_crdt::{Edit, Write};
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Map, Value, json};

use super::collections::Place;
use super::types::AUDIT;
use super::{Accounts, Caller, GREGORIAN_S, Rejection, Requester};

/// How long entries are kept, in milliseconds: 90 days.
pub const AUDIT_KEPT_MS: u64 = 90 * 86_400_000;

/// How many entries an account keeps. They take 110 MB, and users who may change nothing but their
/// own documents could otherwise fill the disks of all members.
pub const AUDIT_KEPT_ROWS: usize = 50_000;

/// How many entries beyond those are deleted at a time: four times as many as are written in
/// between.
const SURPLUS_ROWS: usize = 1_000;

/// How many old entries are deleted at a time: twice as many as are written in between.
pub const AUDIT_PRUNED_ROWS: usize = 32;

/// The prefix of the names of these documents.
pub(super) const AUDIT_DOCUMENT: &str = "audit.";

/// Names count down to this time, in the year 2527, so that the latest entry comes first.
const LAST_MS: u64 = 1 << 44;

/// The start of an entry's name. The time 0 would have a twelfth digit, and sort as the latest.
fn name_at(at_ms: u64) -> String {
    format!("{AUDIT_DOCUMENT}{:011x}", LAST_MS.saturating_sub(at_ms.max(1)))
}

impl Requester {
    /// Who sends the request, in the words of the audit log: `by`, `from` and `request_id`.
    pub fn describe(&self) -> Map<String, Value> {
        let by = match &self.caller {
            Caller::Operator => json!({ "name": self.operator.as_deref().unwrap_or("admin key") }),
            Caller::Member(session) => json!({
                "account_id": session.account,
                "id": session.subject,
                "name": session.name,
            }),
        };
        let named =
            [("by", by), ("from", json!(self.address)), ("request_id", json!(self.request_id))];
        named.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

impl Accounts {
    /// Adds a change to the audit log. Only logs errors, because the change has already been made.
    pub(super) async fn note(
        &self,
        requester: &Requester,
        place: Place<'_>,
        action: &str,
        fields: Vec<String>,
    ) {
        let noted = async {
            self.documents().write(self.entry_about(requester, place, action, fields)?).await?;
            Ok::<_, Error>(())
        };
        if let Err(error) = noted.await {
            let (account, document) = (place.account, place.id);
            tracing::error!(
                %error, account, document, action,
                "a change is missing from the audit log"
            );
        }
    }

    /// Writes a document together with its entry in the audit log.
    pub(super) async fn write_audited(
        &self,
        requester: &Requester,
        place: Place<'_>,
        (action, fields): (&str, Vec<String>),
        write: Write,
    ) -> Result<(), Error> {
        // No scope opens a change, whichever route has let the key in.
        if requester.caller.is_limited() {
            return Err(Rejection::Forbidden.into());
        }
        let entry = self.entry_about(requester, place, action, fields)?;
        let write = Write { requester: Some(requester.describe()), ..write };
        let name = entry.document.clone();
        self.documents().write_with_entry(write, Some(entry)).await?;
        self.prune(place.account, &name).await;
        Ok(())
    }

    /// Notes that a supervisor asks to join a call of this queue.
    ///
    /// # Errors
    /// If it cannot be written, or an older member lets users choose their own queues. They must
    /// not join then.
    pub async fn note_eavesdrop(
        &self,
        requester: &Requester,
        queue: Place<'_>,
        details: Value,
    ) -> Result<(), Error> {
        self.check_format(fipple_cluster::OFFICES_FORMAT, "supervised_queues")?;
        let mut entry = self.entry_about(requester, queue, "eavesdrop", Vec::new())?;
        if let Edit::Create(fields) = &mut entry.edit {
            fields.insert("eavesdrop".to_owned(), details);
        }
        let name = entry.document.clone();
        self.documents().write(entry).await?;
        self.prune(queue.account, &name).await;
        Ok(())
    }

    /// Deletes old entries now and then, after the one with this name was written.
    async fn prune(&self, account: &str, name: &str) {
        // One in 16 writes is enough, because each of them deletes more than 16 entries. Counting
        // takes longer, so one in 256 writes does it.
        let (is_time_to_prune, is_time_to_count) = (name.ends_with('0'), name.ends_with("00"));
        let database = database_of(account);
        let pruned = match (is_time_to_prune, is_time_to_count) {
            (_, true) => self.forget_surplus(&database, AUDIT_KEPT_ROWS).await,
            (true, _) => self.forget_old(&database).await,
            _ => Ok(()),
        };
        if let Err(error) = pruned {
            tracing::warn!(%error, "cannot delete old audit log entries, will try again later");
        }
    }

    fn entry_about(
        &self,
        requester: &Requester,
        place: Place<'_>,
        action: &str,
        fields: Vec<String>,
    ) -> Result<Write, Error> {
        let (now_ms, mut number) = (self.now_ms()?, [0; 4]);
        self.inner.host.random.fill(&mut number).map_err(Error::io("create an ID"))?;
        let mut entry = requester.describe();
        let about = json!({
            TYPE_INDEX: AUDIT,
            "pvt_created": now_ms / 1_000 + GREGORIAN_S,
            "at_ms": now_ms,
            "action": action,
            "type": place.kind.name,
            "document": place.id,
            "fields": fields,
            "node": self.inner.node,
        });
        entry.extend(about.as_object().cloned().unwrap_or_default());
        // Counts down too, for entries of the same millisecond.
        let place_in_ms = !self.inner.audited.fetch_add(1, Ordering::Relaxed);
        let name = format!("{}.{place_in_ms:08x}{}", name_at(now_ms), to_hex(&number));
        Ok(Write::new(database_of(place.account), name, Edit::Create(entry)))
    }

    pub(super) async fn forget_old(&self, database: &str) -> Result<(), Error> {
        let last_kept = name_at(self.documents().expiry_ms().saturating_sub(AUDIT_KEPT_MS));
        self.forget_after(database, last_kept, AUDIT_PRUNED_ROWS).await
    }

    /// Deletes the oldest entries if there are more than these.
    pub(super) async fn forget_surplus(
        &self,
        database: &str,
        kept_rows: usize,
    ) -> Result<(), Error> {
        let (mut last, mut left) = (None, kept_rows);
        while left > 0 {
            let names = self.documents().find(database, TYPE_INDEX, AUDIT, last, left).await?;
            let Some(name) = names.last().cloned() else { return Ok(()) };
            (last, left) = (Some(name), left.saturating_sub(names.len()));
        }
        self.forget_after(database, last.unwrap_or_default(), SURPLUS_ROWS).await
    }

    async fn forget_after(&self, database: &str, last: String, rows: usize) -> Result<(), Error> {
        let old = self.documents().find(database, TYPE_INDEX, AUDIT, Some(last), rows).await?;
        let delete =
            |name: &String| self.documents().write(Write::new(database, name, Edit::Delete));
        let deleted = self.documents().in_bulk(old.iter().map(delete)).await;
        deleted.into_iter().try_for_each(|deleted| deleted.map(drop))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_entry_comes_first() {
        let names = [u64::MAX, 1_800_000_000_001, 1_800_000_000_000, 1, 0].map(name_at);
        assert!(
            names.is_sorted() && names.iter().all(|name| name.len() == names[0].len()),
            "{names:?}"
        );
    }
}
