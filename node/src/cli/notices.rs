//! `fipple notices`

use super::client::Client;
use super::listings::{list, text};
use super::output::{print, print_json};
use super::table::span;
use crate::Error;

pub(super) const HELP: &str = "\
A notice appears when something has been wrong for half a minute, and goes when that is mended.

To get them by email:
  fipple docs put cluster notices '{\"email\": \"operator@example.com\"}'";

/// Lists the notices, the most urgent first.
pub(super) async fn show(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/notices").await?;
    for node in list(&envelope["unanswered"]) {
        eprintln!(
            "warning: node {} did not answer, so notices may be missing",
            text(&node["name"])
        );
    }
    if json {
        return print_json(&envelope["data"]);
    }
    let paragraphs = list(&envelope["data"]).map(|notice| {
        // Titles can quote a customer's server, and a terminal obeys control characters.
        let [severity, title, effect, remedy] = ["severity", "title", "effect", "remedy"]
            .map(|field| text(&notice[field]).replace(char::is_control, " "));
        let since_ms = notice["since_ms"].as_u64().unwrap_or_default();
        let age = span(client.now_ms().saturating_sub(since_ms));
        format!(
            "{severity}, for {age}: {title}\n  People notice: {effect}\n  What to do:    {remedy}"
        )
    });
    match paragraphs.collect::<Vec<_>>().join("\n\n").as_str() {
        "" => print("Nothing needs attention."),
        all => print(all),
    }
}
