//! The JSON around `data`, as the node writes it, and the responses that have no subject.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A response to a request that was carried out.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Success"))]
pub struct SuccessBody<'a, Data> {
    /// The result.
    pub data: Data,
    /// Also in the node's log.
    pub request_id: &'a str,
    /// Always the same.
    #[cfg_attr(test, schemars(extend("const" = "success")))]
    pub status: &'static str,
    /// The optional fields.
    #[serde(flatten)]
    pub fields: &'a SuccessFields,
}

/// The fields next to `data` that many successful responses have.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SuccessFields {
    /// The revision of the document in data
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Send it as `after` to get the next page
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// After a login, the token for X-Auth-Token
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_token: Option<String>,
    /// True if nothing was stored
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
    /// Send it as `start_key` to get the next page
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_start_key: Option<String>,
    /// The ID of the node that responds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// How many entries the page has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page_size: Option<usize>,
    /// As in the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_key: Option<String>,
    /// The node's time, in UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<String>,
    /// The node's version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<&'static str>,
    /// What a write accepted, but what will not work. Absent if empty
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<WriteWarning>,
}

/// A fault that a write has accepted.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WriteWarning {
    /// Such as flow.children._.data.id
    pub path: String,
    /// A keyword for the fault
    pub rule: &'static str,
    /// For people: what is wrong.
    pub message: String,
}

/// What may be missing from a list that other nodes contribute to.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Gaps {
    /// Nodes that did not answer, so their entries are missing
    #[cfg_attr(test, schemars(with = "Vec<UnansweredNodeSchema>"))]
    pub unanswered: Vec<crate::UnansweredNode>,
    /// Whether there are more entries than a response can hold
    pub truncated: bool,
}

/// A list to which other nodes contribute.
#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[schemars(transform = beside_success)]
struct Listing {
    #[schemars(flatten)]
    _gaps: Gaps,
}

/// Any other list. It may have gaps too.
#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[schemars(transform = beside_success)]
struct Page {
    #[schemars(flatten)]
    _gaps: Option<Gaps>,
}

/// Describes a whole response that has these fields too.
#[cfg(test)]
fn beside_success(schema: &mut schemars::Schema) {
    let success = serde_json::json!({ "$ref": "#/components/schemas/Success" });
    *schema = schemars::json_schema!({ "allOf": [success, schema.as_value()] });
}

/// A response to a request that was not carried out.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Failure"))]
pub struct FailureBody<'a> {
    /// Details, if there are any.
    #[cfg_attr(test, schemars(with = "()"))]
    pub data: Option<&'a Value>,
    /// Also in the node's log.
    pub request_id: &'a str,
    /// Always the same.
    #[cfg_attr(test, schemars(extend("const" = "error")))]
    pub status: &'static str,
    /// For people: what is wrong
    pub message: &'a str,
    /// A word for programs
    pub error: &'a str,
}

/// The same for the routes of accounts, in the form of Kazoo's Crossbar.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "CrossbarFailure"))]
pub struct CrossbarFailureBody<'a> {
    /// Details. For `invalid data`, each wrong field with the rules it breaks
    #[cfg_attr(test, schemars(with = "Map<String, Value>"))]
    pub data: &'a Value,
    /// Also in the node's log.
    pub request_id: &'a str,
    /// Always the same.
    #[cfg_attr(test, schemars(extend("const" = "error")))]
    pub status: &'static str,
    /// A word for programs
    pub message: &'a str,
    /// The HTTP status
    pub error: &'a str,
}

/// A route of the API.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
#[cfg_attr(test, schemars(rename = "Route"))]
pub struct ListedRoute<'a> {
    /// The HTTP method.
    pub method: &'a str,
    /// With its parameters in braces.
    pub path: &'a str,
    /// What it does.
    pub purpose: &'a str,
}

/// The cluster, as its accounts see it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct About {
    /// The version of the node that responds.
    pub version: &'static str,
    /// The number of members.
    pub nodes: usize,
}

/// A response that has nothing to say.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Empty {}

/// Secrets are shown as "(secret)". Send that back to keep them as they are
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Fields(pub Map<String, Value>);

#[cfg(test)]
fipple_schemas::elsewhere!(UnansweredNodeSchema = "UnansweredNode");

#[cfg(test)]
fipple_schemas::generate!(
    "responses",
    writes: [
        SuccessBody<'_, Value>,
        Listing,
        Page,
        FailureBody<'_>,
        CrossbarFailureBody<'_>,
        ListedRoute<'_>,
        About,
        Empty,
    ],
    reads: [Fields],
);
