//! Writes documents of which only the latest state matters.

use fipple_crdt::{Edit, Write};
use serde_json::Value;

use super::Documents;
use crate::Error;

impl Documents {
    /// Creates a document with the fields of an object, or replaces the one that is there.
    pub(crate) async fn put(&self, database: &str, name: &str, object: Value) -> Result<(), Error> {
        let mut fields = object.as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| !value.is_null());
        let exists = self.get(database, name).await?.is_some();
        let edit = if exists { Edit::Replace(fields) } else { Edit::Create(fields) };
        self.write(Write::new(database, name, edit)).await.map(drop)
    }
}
