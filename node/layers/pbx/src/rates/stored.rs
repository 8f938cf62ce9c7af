//! A price list in documents. Its prices are in attachments that never change, and the list's own
//! document says which of them apply. So every node that keeps the account has the list, and
//! backups have it too.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use fipple_model::{Fields, RateDeck, RateDeckPart};
use fipple_rest::computed::ListedRateDeck;
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};
use serde::{Deserialize, Serialize};

use super::Rates;

/// The field of a list's document with a [`Stored`]. It is one text, so that two imports at the
/// same time cannot be merged into a third list.
pub(super) const LIST: &str = "pvt_list";

/// The kind of the documents with the parts.
pub(super) const PART: &str = "attachment";

/// How many parts are deleted at a time.
const BATCH: usize = 100;

/// The present prices of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    /// What tells this import from others.
    pub(super) version: String,
    pub(super) parts: usize,
    pub currency: String,
    pub(super) prefixes: usize,
    pub(super) imported_at_ms: u64,
}

impl Stored {
    /// None if nothing has been imported into this list.
    pub fn of(fields: &Fields) -> Option<Self> {
        serde_json::from_str(RateDeck(fields).manifest()).ok()
    }

    /// What clients see of it.
    pub(crate) fn listed(fields: &Fields) -> ListedRateDeck {
        let stored = Self::of(fields);
        ListedRateDeck {
            prefixes: stored.as_ref().map_or(0, |stored| stored.prefixes),
            imported_at_ms: stored.as_ref().map(|stored| stored.imported_at_ms),
            currency: stored.map(|stored| stored.currency),
        }
    }

    /// How the IDs of its parts begin.
    pub(super) fn stem(&self, id: &str) -> String {
        format!("{id}.{}-", self.version)
    }
}

impl Rates {
    /// The parts of a list, joined; none if one has not arrived.
    pub(super) async fn joined(
        &self,
        owner: &str,
        id: &str,
        list: &Stored,
    ) -> Result<Option<Vec<u8>>, Error> {
        let mut bytes = Vec::new();
        for number in 0..list.parts {
            let part = self.fields(owner, &format!("{}{number}", list.stem(id))).await?;
            if part.is_empty()
                || STANDARD.decode_vec(RateDeckPart(&part).base64(), &mut bytes).is_err()
            {
                return Ok(None);
            }
        }
        Ok(Some(bytes))
    }
}

/// Deletes the parts whose IDs begin with this stem.
///
/// # Errors
/// If the documents cannot be read or written.
pub(crate) async fn delete_parts(
    documents: &Documents,
    owner: &str,
    stem: &str,
) -> Result<(), Error> {
    let (database, mut after) = (database_of(owner), stem.to_owned());
    loop {
        let mut parts = documents.find(&database, TYPE_INDEX, PART, Some(after), BATCH).await?;
        parts.retain(|part| part.starts_with(stem));
        for part in &parts {
            documents.write(Write::new(&database, part, Edit::Delete)).await?;
        }
        let Some(last) = parts.pop() else { return Ok(()) };
        after = last;
    }
}
