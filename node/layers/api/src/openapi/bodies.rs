//! The bodies of requests and successful responses, with their envelopes.

use axum::http::Method;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_services::runtime::http::route::{Content, Route};
use serde_json::{Value, json};

use super::documents::Usage;
use super::schemas::{Schemas, named, type_name};

pub(super) fn json_of(schema: &Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

impl Schemas {
    /// The `content` of a route's request.
    pub(super) fn request(&mut self, route: &Route) -> Option<Value> {
        if route.method == Method::POST && route.path.ends_with("/raw") {
            let file = json!({ "type": "string", "format": "binary" });
            return Some(json!({ "application/octet-stream": { "schema": file } }));
        }
        let takes = route.takes?;
        let usage = if route.method == Method::PATCH { Usage::Patch } else { Usage::Input };
        let name = self.resolve(takes, usage);
        let envelope = with_data(&named(&name));
        Some(json_of(&self.define(&format!("{name}Body"), envelope)))
    }

    /// The `content` of a successful response.
    pub(super) fn response(&mut self, content: Content) -> Option<Value> {
        let text = json!({ "type": "string" });
        let (name, envelope, data) = match content {
            Content::Data(name) => {
                (stem(name), "Success", named(&self.resolve(name, Usage::Stored)))
            }
            Content::DataOrUnset(name) => {
                let each = [named(&self.resolve(name, Usage::Stored)), named("Unset")];
                (stem(name) + "OrUnset", "Success", json!({ "anyOf": each }))
            }
            Content::List(name) => (stem(name) + "List", "Page", self.list(name)),
            Content::ListWithGaps(name) => (stem(name) + "Listing", "Listing", self.list(name)),
            Content::Events => {
                // OpenAPI 3.1 has no keyword for the items of a stream.
                let stream = json!({ "schema": text, "x-itemSchema": named("LiveEvent") });
                return Some(
                    json!({ "text/event-stream": stream, "application/x-ndjson": stream }),
                );
            }
            Content::Lines => return Some(json!({ "application/x-ndjson": { "schema": text } })),
            Content::Html => return Some(json!({ "text/html": { "schema": text } })),
            Content::Other => return None,
        };
        let schema = json!({ "allOf": [named(envelope), with_data(&data)] });
        Some(json_of(&self.define(&format!("{name}Response"), schema)))
    }

    /// The schema that a route means by a name, which may be a collection's.
    fn resolve(&mut self, name: &str, usage: Usage) -> String {
        type_of_collection(name).map_or_else(|| name.to_owned(), |kind| self.document(kind, usage))
    }

    fn list(&mut self, name: &str) -> Value {
        let summary = type_of_collection(name).map(|kind| self.summary(kind));
        json!({ "type": "array", "items": named(summary.as_deref().unwrap_or(name)) })
    }
}

/// How the name of an envelope begins.
fn stem(name: &str) -> String {
    type_of_collection(name).map_or_else(|| name.to_owned(), |it| type_name(it.name) + "Document")
}

fn with_data(data: &Value) -> Value {
    json!({ "type": "object", "required": ["data"], "properties": { "data": data } })
}
