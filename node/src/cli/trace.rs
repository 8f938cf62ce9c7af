//! `fipple calls trace`

use std::collections::BTreeMap;

use serde_json::json;

use super::client::{Client, segment};
use super::listings::{list, node_name, node_names, text};
use super::output::{print, print_json};
use super::table::Table;
use crate::Error;
use crate::store::journal::time_text;

/// Shows what the nodes remember about a call.
pub(super) async fn show(client: &Client, uuid: &str, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope(&format!("/v2/calls/{}/trace", segment(uuid))).await?;
    let entries = &envelope["data"];
    if json {
        return print_json(&json!({
            "entries": entries,
            "unanswered": envelope["unanswered"],
            "truncated": envelope["truncated"],
        }));
    }
    let names = node_names(client).await?;
    let mut table = Table::new(["TIME", "NODE", "EPOCH", "KIND", "WHAT"]);
    for entry in list(entries) {
        table.row([
            utc(entry["at_ms"].as_u64().unwrap_or_default()),
            node_name(&names, &entry["node"]),
            text(&entry["epoch"]),
            text(&entry["kind"]),
            with_names(&names, &text(&entry["text"])),
        ]);
    }
    print(&table.render())?;
    for node in list(&envelope["unanswered"]) {
        let id = text(&node["id"]);
        eprintln!(
            "warning: node {} ({id}) did not answer, so its part is missing",
            text(&node["name"])
        );
    }
    if envelope["truncated"] == true {
        eprintln!(
            "warning: the list is incomplete: it contains only the latest entries of a long call"
        );
    }
    Ok(())
}

/// A sentence with the nodes' names in place of their IDs.
fn with_names(names: &BTreeMap<String, String>, sentence: &str) -> String {
    let replace = |sentence: String, (id, name): (&String, &String)| sentence.replace(id, name);
    names.iter().filter(|(id, name)| *id != "-" && *name != "-").fold(sentence.to_owned(), replace)
}

/// Date and time as in RFC 3339.
fn utc(unix_ms: u64) -> String {
    format!("{}.{:03}Z", time_text(unix_ms).trim_end_matches('Z'), unix_ms % 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_match_the_calendar() {
        assert_eq!(utc(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(utc(951_782_400_000 + 86_399_999), "2000-02-29T23:59:59.999Z");
        assert_eq!(utc(1_735_689_599_001), "2024-12-31T23:59:59.001Z");
        assert_eq!(utc(4_107_542_400_000), "2100-03-01T00:00:00.000Z");
        assert!(!utc(u64::MAX).is_empty(), "a clock can have any value");
    }

    #[test]
    fn names_replace_the_ids_of_nodes() {
        let names = BTreeMap::from([
            ("00ff".to_owned(), "west-1".to_owned()),
            ("-".to_owned(), "x".to_owned()),
        ]);
        assert_eq!(with_names(&names, "node 00ff is - to own it"), "node west-1 is - to own it");
    }
}
