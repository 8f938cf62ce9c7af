//! `fipple notices`

use fipple_rest::operator::Notice;
use fipple_rest::{Envelope, read, read_data};

use super::client::Client;
use super::output::{print, print_json};
use super::table::{cell, or_dash, span};
use crate::Error;

pub(super) const HELP: &str = "\
A notice appears when something has been wrong for half a minute, and goes when that is mended.

To get them by email:
  fipple docs put cluster notices '{\"email\": \"operator@example.com\"}'";

/// Lists the notices, the most urgent first.
pub(super) async fn show(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/notices").await?;
    for node in read::<Envelope>(&envelope)?.unanswered {
        eprintln!("warning: node {} did not answer, so notices may be missing", or_dash(node.name));
    }
    if json {
        return print_json(&envelope["data"]);
    }
    let notices: Vec<Notice> = read_data(&envelope)?;
    let paragraphs = notices.iter().map(|notice| {
        let severity = notice.severity.word();
        // Titles can quote a customer's server, and a terminal obeys control characters.
        let [title, effect, remedy] = [&notice.title, &notice.effect, &notice.remedy]
            .map(|text| cell(text).replace(char::is_control, " "));
        let age = span(client.now_ms().saturating_sub(notice.since_ms));
        format!(
            "{severity}, for {age}: {title}\n  People notice: {effect}\n  What to do:    {remedy}"
        )
    });
    match paragraphs.collect::<Vec<_>>().join("\n\n").as_str() {
        "" => print("Nothing needs attention."),
        all => print(all),
    }
}

/// Tells the node how an export is doing, so that a lasting problem raises a notice.
pub(super) async fn report_export(client: &Client, url: &str, problem: Option<&str>) {
    let without_login = url.split('?').next().and_then(|it| it.rsplit('@').next());
    let status = serde_json::json!({ "name": without_login, "problem": problem });
    // The node may be what fails, or be of an older release.
    let _ = client.post("/v2/sinks/status", status).await;
}
