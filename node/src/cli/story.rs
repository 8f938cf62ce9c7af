//! `fipple calls story`

use clap::Args;
use fipple_rest::account::{Moment, Story};
use fipple_rest::{Envelope, read, read_data};

use super::client::{Client, segment};
use super::output::{print, print_json};
use super::records::{shown, timezone};
use super::table::{Table, or_dash};
use crate::Error;

pub(super) const HELP: &str = "\
A call has its story a few seconds after it has ended, and for as long as its records.

Example: a call at 10:14 was cut off
  fipple records --since 2026-12-20T10:10 --until 2026-12-20T10:20 --timezone Europe/Berlin
  fipple calls story 5c1d4f0a-... --timezone Europe/Berlin";

#[derive(Args)]
pub(super) struct Options {
    /// The UUID of any of the call's legs, as `fipple records` lists it
    uuid: String,
    /// The time zone, such as Europe/Berlin
    #[arg(long, value_name = "ZONE", default_value = "UTC", value_parser = timezone)]
    timezone: String,
}

/// Tells the story of a call.
pub(super) async fn tell(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let envelope =
        client.get_envelope(&format!("/v2/calls/{}/story", segment(&wanted.uuid))).await?;
    for node in read::<Envelope>(&envelope)?.unanswered {
        let name = or_dash(node.name.as_deref());
        eprintln!("warning: node {name} did not answer, so legs may be missing");
    }
    if json {
        return print_json(&read_data(&envelope)?);
    }
    let story: Story = read_data(&envelope)?;
    let mut table = Table::new(["TIME", "WHAT"]);
    for Moment { at_ms, text, .. } in story.moments {
        let time = format!("{}:{:02}", shown(at_ms, &wanted.timezone), at_ms / 1_000 % 60);
        table.row([time, text]);
    }
    for quality in story.sound {
        table.row(["sound".to_owned(), quality.text]);
    }
    table.row(["in short".to_owned(), story.summary]);
    print(&table.render())
}
