//! Writes documents of which only the latest state matters.

use fipple_base::Error;
use fipple_base::boxed;
use fipple_crdt::{Edit, Write};
use serde_json::Value;

use super::{CLUSTER_DATABASE, Documents, document_of, writing};

impl Documents {
    /// Patches one field of the document about this node. Several tasks may be the first to do so.
    #[boxed]
    pub async fn set_own_field(&self, name: &str, value: Value) -> Result<(), Error> {
        self.check_place(CLUSTER_DATABASE, &document_of(self.inner.signer.id())).await?;
        self.write_own_field(name, value).await
    }

    /// The same, also while the replica is incomplete.
    pub(super) async fn write_own_field(&self, name: &str, value: Value) -> Result<(), Error> {
        let fields = serde_json::Map::from_iter([(name.to_owned(), value)]);
        let own = document_of(self.inner.signer.id());
        let write = async |edit| -> Result<(), Error> {
            let group = vec![Write::new(CLUSTER_DATABASE, &own, edit)];
            writing::write(self, group).await?.pop().ok_or(Error::StoreBusy)??;
            Ok(())
        };
        match write(Edit::Create(fields.clone())).await {
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => {
                write(Edit::Patch(fields)).await
            }
            written => written,
        }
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
