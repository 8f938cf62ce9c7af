//! Which phones have just made an emergency call, so that a dispatcher's callback reaches them.
//!
//! Each such phone has one document, because the callback may arrive at any switch and node. It is
//! not the device's own: changing that would evict the phone from the switch's cache.

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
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
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EmergencyCaller {
    pub device_id: String,
    /// In E.164.
    pub callback_number: String,
    pub called_at_ms: u64,
}

impl EmergencyCaller {
    pub(crate) async fn all(documents: &Documents, account: &str) -> Result<Vec<Self>, Error> {
        let found = documents.find_all(&database_of(account), TYPE_INDEX, KIND).await?;
        Ok(found.iter().filter_map(|it| serde_json::from_value(it.fields().into()).ok()).collect())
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
            Some(_) => Edit::Patch(fields),
            None => Edit::Create(fields),
        };
        documents.write(Write::new(database, id, edit)).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("callback", "WINDOW_SECONDS", super::WINDOW_MS / 1_000);
    }
}
