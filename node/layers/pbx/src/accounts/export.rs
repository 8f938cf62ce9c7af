//! Exports an account's documents.

use fipple_base::Error;
use fipple_crdt::Entry;
use fipple_store::documents::{PAYMENT_DOCUMENT, database_of, redacted};
use serde_json::{Value, json};

use super::Accounts;
use super::audit::AUDIT_DOCUMENT;
use super::collections::LIST_BATCH_ROWS;
use super::credentials::{KEY_PRINTS, PRINTS};
use super::sessions::SESSIONS;

impl Accounts {
    /// Returns the documents after the ID `after`, as they are stored, and the last of their IDs.
    /// If there is none, the export is complete.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn export(
        &self,
        account: &str,
        after: Option<String>,
        with_secrets: bool,
    ) -> Result<(Vec<Value>, Option<String>), Error> {
        let database = database_of(account);
        let page = self.documents().list(&database, after, LIST_BATCH_ROWS).await?;
        let last = page.last().map(|entry| entry.document.clone());
        let mut documents = Vec::new();
        for entry in &page {
            // The audit log and the sessions have no meaning in another cluster.
            // Payments without their pots would be spent a second time.
            let is_local =
                [AUDIT_DOCUMENT, PAYMENT_DOCUMENT].iter().any(|it| entry.document.starts_with(it));
            if !is_local && entry.document != SESSIONS {
                documents.push(self.exported(&database, entry, with_secrets).await?);
            }
        }
        Ok((documents, last))
    }

    async fn exported(
        &self,
        database: &str,
        entry: &Entry,
        with_secrets: bool,
    ) -> Result<Value, Error> {
        let mut fields = entry.fields();
        // Prints depend on the keys of this cluster. The import computes new ones.
        [PRINTS, KEY_PRINTS].iter().for_each(|name| drop(fields.remove(*name)));
        let mut fields = Value::Object(fields);
        if with_secrets {
            let mut places = Vec::new();
            find_sealed(&fields, String::new(), &mut places);
            for place in places {
                let Some(sealed) = fields.pointer_mut(&place) else { continue };
                if let Some(secret) = self.documents().open_secret(database, sealed).await? {
                    *sealed = secret;
                }
            }
        }
        Ok(json!({ "id": entry.document, "fields": redacted(fields) }))
    }
}

/// Finds encrypted secrets, as JSON pointers.
fn find_sealed(value: &Value, place: String, places: &mut Vec<String>) {
    match value {
        Value::Object(fields)
            if fields.len() == 1 && fields.keys().all(|name| name.starts_with('$')) =>
        {
            places.push(place);
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = name.replace('~', "~0").replace('/', "~1");
                find_sealed(value, format!("{place}/{name}"), places);
            }
        }
        Value::Array(elements) => {
            for (number, element) in elements.iter().enumerate() {
                find_sealed(element, format!("{place}/{number}"), places);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_found_at_any_depth() {
        let fields = json!({
            "a": { "$sealed": "1" }, "b/c": [{ "d": { "$sealed": "2" } }], "e": { "f": 1 },
        });
        let mut places = Vec::new();
        find_sealed(&fields, String::new(), &mut places);
        assert_eq!(places, ["/a", "/b~1c/0/d"]);
        assert!(places.iter().all(|place| fields.pointer(place).unwrap().get("$sealed").is_some()));
    }
}
