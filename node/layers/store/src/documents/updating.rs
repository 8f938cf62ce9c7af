//! Writes that follow from a read. Each names the revision that it has read, so it never undoes
//! what a person, an import, a restore or replication has written meanwhile.
//!
//! Background jobs write through these only.

use fipple_base::Error;
use fipple_base::boxed;
use fipple_crdt::{Edit, Write};
use serde_json::{Map, Value};

use super::Documents;

type Fields = Map<String, Value>;

/// Each further attempt means that another writer has succeeded between a read and its commit.
const ATTEMPTS_MAX: usize = 8;

impl Documents {
    /// Writes the edit that `decide` makes of a document's current fields, and asks again if the
    /// document changes before the commit. Returns false if it makes none.
    ///
    /// # Errors
    /// As for [`Documents::write`], or if the document keeps changing.
    #[boxed]
    pub async fn update(
        &self,
        database: &str,
        document: &str,
        decide: &(dyn Fn(Option<&Fields>) -> Option<Edit> + Sync),
    ) -> Result<bool, Error> {
        use fipple_crdt::Error::{AlreadyExists, Changed, NotFound};
        for _ in 0..ATTEMPTS_MAX {
            let entry = self.get(database, document).await?;
            let fields = entry.as_ref().map(|entry| entry.fields());
            let Some(edit) = decide(fields.as_ref()) else { return Ok(false) };
            let expected = entry.map(|entry| entry.revision);
            match self.write(Write { expected, ..Write::new(database, document, edit) }).await {
                Err(Error::Documents(AlreadyExists { .. } | Changed { .. } | NotFound { .. })) => {}
                written => return written.map(|_| true),
            }
        }
        Err(Error::StoreBusy)
    }

    /// Applies the merge patch that `decide` makes of a document's current fields. Returns false if
    /// it makes none, or the document is gone.
    ///
    /// # Errors
    /// As for [`Documents::update`].
    pub async fn amend(
        &self,
        database: &str,
        document: &str,
        decide: &(dyn Fn(&Fields) -> Option<Value> + Sync),
    ) -> Result<bool, Error> {
        let patch = |current: Option<&Fields>| match decide(current?)? {
            Value::Object(patch) => Some(Edit::Patch(patch)),
            _ => None,
        };
        self.update(database, document, &patch).await
    }

    /// Creates or replaces a document if it is still as it was `seen`, which is none for a missing
    /// one. Returns whether it was.
    ///
    /// # Errors
    /// As for [`Documents::update`].
    pub async fn put_if_unchanged(
        &self,
        database: &str,
        document: &str,
        seen: Option<&Fields>,
        object: Value,
    ) -> Result<bool, Error> {
        let mut fields = object.as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| !value.is_null());
        let edit = if seen.is_some() { Edit::Replace(fields) } else { Edit::Create(fields) };
        self.update(database, document, &|current| (current == seen).then(|| edit.clone())).await
    }

    /// Deletes a document if it is still as it was `seen`. Returns whether it was.
    ///
    /// # Errors
    /// As for [`Documents::update`].
    pub async fn delete_if_unchanged(
        &self,
        database: &str,
        document: &str,
        seen: &Fields,
    ) -> Result<bool, Error> {
        let delete = |current: Option<&Fields>| (current == Some(seen)).then_some(Edit::Delete);
        self.update(database, document, &delete).await
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use futures_util::future::join_all;
    use serde_json::json;

    use crate::documents::tests::open;

    #[tokio::test]
    async fn writers_that_have_read_the_same_revision_lose_nothing() {
        let directory = TestDirectory::new("concurrent-updates");
        let documents = open(&directory);
        documents.put("a", "count", json!({ "n": 0 })).await.unwrap();
        let add = |current: &super::Fields| Some(json!({ "n": current["n"].as_u64()? + 1 }));
        let outcomes = join_all((0..5).map(|_| documents.amend("a", "count", &add))).await;
        assert!(outcomes.into_iter().all(Result::unwrap));
        assert_eq!(documents.get("a", "count").await.unwrap().unwrap().fields()["n"], 5);
        assert!(!documents.amend("a", "missing", &add).await.unwrap());
    }

    #[tokio::test]
    async fn what_has_arrived_since_a_read_is_neither_replaced_nor_deleted() {
        let directory = TestDirectory::new("stale-reads");
        let documents = open(&directory);
        let read = async || documents.get("a", "d").await.unwrap().map(|entry| entry.fields());
        let put = async |seen, by| {
            documents.put_if_unchanged("a", "d", seen, json!({ "by": by })).await.unwrap()
        };
        assert!(put(None, "import").await);
        assert!(!put(None, "job").await);
        let first = read().await.unwrap();
        assert!(put(Some(&first), "person").await);
        assert!(!put(Some(&first), "job").await);
        assert!(!documents.delete_if_unchanged("a", "d", &first).await.unwrap());
        let second = read().await.unwrap();
        assert_eq!(second["by"], "person");
        assert!(documents.delete_if_unchanged("a", "d", &second).await.unwrap());
        assert!(!put(Some(&second), "job").await);
        assert_eq!(read().await, None);
    }
}
