//! `fipple calls trace`

use std::collections::BTreeMap;

use fipple_rest::operator::TraceEntry;
use fipple_rest::{Envelope, read, read_data};
use fipple_store::journal::time_text;

use super::client::{Client, segment};
use super::listings::{node_name, node_names, print_listing};
use super::output::print;
use super::table::{Table, cell, or_dash};
use crate::Error;

/// Shows what the nodes remember about a call.
pub(super) async fn show(client: &Client, uuid: &str, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope(&format!("/v2/calls/{}/trace", segment(uuid))).await?;
    if json {
        return print_listing("entries", &envelope);
    }
    let names = node_names(client).await?;
    let mut table = Table::new(["TIME", "NODE", "EPOCH", "KIND", "WHAT"]);
    for entry in read_data::<Vec<TraceEntry<'_>>>(&envelope)? {
        table.row([
            utc(entry.at_ms),
            node_name(&names, &entry.node),
            or_dash(entry.epoch),
            cell(entry.kind),
            with_names(&names, &cell(entry.text)),
        ]);
    }
    print(&table.render())?;
    let Envelope { unanswered, truncated, .. } = read(&envelope)?;
    for node in unanswered {
        let (id, name) = (node.id, or_dash(node.name));
        eprintln!("warning: node {name} ({id}) did not answer, so its part is missing");
    }
    if truncated {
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
