//! Checks that no route is missing from anything that is derived from the table.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{openapi, routes};

type Operations = BTreeSet<(String, String)>;

fn in_table() -> Operations {
    let operations = super::operations();
    assert_eq!(operations.len(), routes::all().len(), "a route is in the table twice");
    operations
}

#[test]
fn the_list_and_the_openapi_document_have_every_route() {
    let routes = routes::all();
    let list = openapi::list_of(&routes);
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let listed: Operations = list
        .as_array()
        .unwrap()
        .iter()
        .map(|entry| (text(&entry["method"]), text(&entry["path"])))
        .collect();
    assert_eq!(listed, in_table());

    let document: Value = serde_json::from_slice(&openapi::document_of(&routes)).unwrap();
    let mut described = Operations::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            if method != "parameters" {
                let responses = operation["responses"].as_object().unwrap();
                assert!(responses.keys().any(|status| status.starts_with('2')), "{method} {path}");
                described.insert((method.to_uppercase(), path.clone()));
            }
        }
    }
    assert_eq!(described, in_table());
}
