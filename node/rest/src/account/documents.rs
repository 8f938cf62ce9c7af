//! What all documents of an account have in common.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The name of a kind of documents in paths.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CollectionName(pub &'static str);

/// The JSON Schema of a kind of documents, or of a callflow module.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "JsonSchema", extend("type" = "object")))]
pub struct DocumentSchema(pub Value);

/// What the node keeps about a document
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct ReadOnly {
    /// In Gregorian seconds
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub created: Option<u64>,
    /// In Gregorian seconds
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub modified: Option<u64>,
    /// Unique values that it has lost to another document
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<LostValue>,
}

/// A unique value that another document has won.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
#[cfg_attr(test, schemars(inline))]
pub struct LostValue {
    /// Such as `number`.
    pub kind: &'static str,
    /// The value.
    pub value: String,
}

/// A document that has changed.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
#[cfg_attr(test, schemars(rename = "Change"))]
pub struct Changed {
    /// Its place in this node's feed.
    pub seq: String,
    /// The document's ID.
    pub id: String,
    /// Such as `device`.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<&'static str>,
    /// Its present revision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Absent unless it is true.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// The document, with `include_docs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "object")))]
    pub doc: Option<Value>,
}

/// A change of a document. Further fields say which request made it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct HistoryEntry {
    /// The change's ID.
    pub id: String,
    /// In Unix milliseconds.
    pub at_ms: u64,
    /// The node that made it.
    pub node: String,
    /// What happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("enum" = ["doc_created", "doc_edited", "doc_deleted"])))]
    pub action: Option<Value>,
    /// The document's type.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "string")))]
    pub kind: Option<Value>,
    /// The document's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "string")))]
    pub document: Option<Value>,
    /// The fields that changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<Vec<String>>"))]
    pub fields: Option<Value>,
    /// Who asked for it. Missing if a callflow or an import did
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "object")))]
    pub by: Option<Value>,
    /// The rest of the journal's entry, which a later release may have written.
    #[serde(flatten)]
    #[cfg_attr(test, schemars(skip))]
    pub other: Map<String, Value>,
}

/// Documents to write into an account.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Import {
    /// Lines of an export, or documents from Kazoo's CouchDB
    #[cfg_attr(test, schemars(with = "Vec<Map<String, Value>>"))]
    pub documents: Vec<Value>,
    /// Whether other requests import more of the same export. References then do not follow
    /// renumbered callflows
    #[serde(default)]
    pub is_part: bool,
    /// Whether they come from an export with `config_only`. What that leaves out of a document then
    /// stays as it is
    #[serde(default)]
    pub config_only: bool,
    /// The IDs of configuration to delete. Messages, recordings and the mailboxes that hold any are
    /// kept
    #[serde(default)]
    pub delete: Vec<String>,
}

/// A page of an account's phone numbers.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = ["numbers"])))]
pub struct NumberList<'a> {
    /// By number, in E.164
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, NumberSummary<'_>>"))]
    #[serde(serialize_with = "by_number")]
    pub numbers: Vec<(&'a str, NumberSummary<'a>)>,
    /// For Kazoo's clients: always 0.
    pub cascade_quantity: u32,
}

fn by_number<S: serde::Serializer>(
    numbers: &[(&str, NumberSummary<'_>)],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(numbers.iter().map(|(number, summary)| (number, summary)))
}

/// What a list shows of a phone number.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NumberSummary<'a> {
    /// The account's ID.
    pub assigned_to: &'a str,
    /// In Gregorian seconds
    pub created: Option<u64>,
    /// In Gregorian seconds
    pub updated: Option<u64>,
    /// For Kazoo's clients: always empty.
    pub features: &'a [&'a str],
    /// Such as `in_service`.
    pub state: &'a str,
    /// `callflow` if one has the number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub used_by: Option<&'a str>,
}

#[cfg(test)]
fipple_schemas::generate!(
    "account_documents",
    writes: [CollectionName, DocumentSchema, ReadOnly, Changed, HistoryEntry, NumberList<'_>],
    reads: [Import],
);
