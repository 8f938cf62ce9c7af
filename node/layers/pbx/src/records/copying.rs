//! Leaves copies on the switch of what its CDRs have produced: see `switch_copies`.

use std::collections::BTreeMap;

use fipple_control::switch::scripts::{Link, SpoolError};
use fipple_crdt::{Edit, Write};
use fipple_store::documents::ACCOUNT_DATABASE;
use fipple_store::journal::Entry;
use serde_json::{Value, json};

use super::{Record, Records};
use crate::media::switch_copies::{Content, LINES_PER_COPY, SwitchCopies, SwitchCopy};

impl Records {
    /// Call it before the documents are written: collecting their audio updates the copies.
    pub(super) async fn copy_documents(
        &self,
        link: &dyn Link,
        documents: &[Write],
    ) -> Result<(), SpoolError> {
        let copies = documents.iter().filter_map(|write| {
            let Edit::Create(fields) = &write.edit else { return None };
            let media = Content::Media { document: write.document.clone(), fields: fields.clone() };
            Some(SwitchCopy::new(write.database.strip_prefix(ACCOUNT_DATABASE)?, media))
        });
        self.leave_copies(link, copies.collect()).await
    }

    pub(super) async fn copy_legs(
        &self,
        link: &dyn Link,
        records: &[Record],
        stories: &[Entry],
    ) -> Result<(), SpoolError> {
        let mut by_account: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for record in records {
            let line = Value::Object(record.fields()).to_string();
            by_account.entry(&record.account).or_default().push(line);
        }
        for story in stories {
            by_account.entry(&story.account).or_default().push(json!(story).to_string());
        }
        let copies = by_account.iter().flat_map(|(account, lines)| {
            let copy = |lines: &[String]| SwitchCopy::new(account, Content::Lines(lines.to_vec()));
            lines.chunks(LINES_PER_COPY).map(copy)
        });
        self.leave_copies(link, copies.collect()).await
    }

    async fn leave_copies(&self, link: &dyn Link, all: Vec<SwitchCopy>) -> Result<(), SpoolError> {
        let Some(sounds) = self.inner.sounds.get() else { return Ok(()) };
        if all.is_empty() || !sounds.may_have_steward() {
            return Ok(());
        }
        let Some(copies) = SwitchCopies::open(link).await? else { return Ok(()) };
        let kept: Vec<_> = all.iter().filter_map(|copy| copy.sifted(&sounds.rules())).collect();
        copies.add(&kept).await
    }
}
