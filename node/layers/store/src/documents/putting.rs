//! Writes documents of which only the latest state matters.

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use serde_json::Value;

use super::{CLUSTER_DATABASE, Documents, document_of};

impl Documents {
    /// Patches one field of the document about this node. Several tasks may be the first to do so.
    pub async fn set_own_field(&self, name: &str, value: Value) -> Result<(), Error> {
        let fields = serde_json::Map::from_iter([(name.to_owned(), value)]);
        let own = document_of(self.inner.signer.id());
        let write = |edit| self.write_sealed(Write::new(CLUSTER_DATABASE, &own, edit));
        let is_new = self.get(CLUSTER_DATABASE, &own).await?.is_none();
        if is_new && write(Edit::Create(fields.clone())).await.is_ok() {
            return Ok(());
        }
        write(Edit::Patch(fields)).await.map(drop)
    }

    /// Creates a document with the fields of an object, or replaces the one that is there.
    /// This is for requests. A background job uses [`Documents::put_if_unchanged`].
    pub async fn put(&self, database: &str, name: &str, object: Value) -> Result<(), Error> {
        let mut fields = object.as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| !value.is_null());
        let exists = self.get(database, name).await?.is_some();
        let edit = if exists { Edit::Replace(fields) } else { Edit::Create(fields) };
        self.write(Write::new(database, name, edit)).await.map(drop)
    }
}
