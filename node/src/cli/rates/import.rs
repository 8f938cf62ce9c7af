//! `fipple rates import`

use std::path::PathBuf;

use axum::body::Bytes;
use clap::Args;
use serde_json::Value;

use super::{Seller, Users, rate_text};
use crate::Error;
use crate::cli::client::segment;
use crate::cli::files::read_bytes;
use crate::cli::listings::{list, text};
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{Table, or_dash};
use crate::pbx::rates::FILE_MAX_BYTES;
use crate::store::journal::time_text;

#[derive(Args)]
pub(super) struct Options {
    /// The file, as the carrier has sent it
    file: PathBuf,
    /// The name of the list. If there is one with this name, the file replaces its prices
    #[arg(long, value_name = "NAME")]
    deck: String,
    #[command(flatten)]
    users: Users,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before storing it
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// The file has only the prefixes that change, and the others stay
    #[arg(long)]
    changes: bool,
    /// Change nothing before this time in UTC, such as 2027-02-01
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// The currency, such as EUR, if the file names none
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Whether the day or the month comes first in a date such as 2/1/2027
    #[arg(long, value_name = "ORDER", value_parser = ["dmy", "mdy"])]
    dates: Option<String>,
    /// The minimum and the increment in seconds, such as 60/60, if the file names none
    #[arg(long, value_name = "STEPS")]
    steps: Option<String>,
    /// The heading of the column with the price of a minute, if there are several
    #[arg(long, value_name = "HEADING")]
    price: Option<String>,
}

impl Options {
    fn query(&self) -> String {
        let Self { from, currency, dates, steps, price, .. } = self;
        let all = [
            ("from", from),
            ("currency", currency),
            ("dates", dates),
            ("steps", steps),
            ("price", price),
        ];
        let given = all
            .into_iter()
            .filter_map(|(name, value)| Some(format!("&{name}={}", segment(value.as_ref()?))));
        format!(
            "name={}&changes={}{}",
            segment(&self.deck),
            self.changes,
            given.collect::<String>()
        )
    }
}

impl Seller<'_> {
    pub(super) async fn import(&self, wanted: Options) -> Result<(), Error> {
        let users = self.documents_of(&wanted.users).await?;
        let file = Bytes::from(read_bytes(&wanted.file)?);
        if file.len() > FILE_MAX_BYTES {
            return Err(Error::Usage(format!(
                "a file can have {} MB: split it, and import the other parts with --changes",
                FILE_MAX_BYTES >> 20
            )));
        }
        let send = async |is_dry_run: bool| {
            let path =
                format!("{}/ratedecks/raw?{}&dry_run={is_dry_run}", self.path, wanted.query());
            let read = self.client.upload(&path, file.clone()).await?;
            match (self.json, is_dry_run || wanted.yes) {
                (true, _) => print_json(&read)?,
                (false, true) => print(&described(&read))?,
                (false, false) => {}
            }
            Ok::<_, Error>(read)
        };
        if !wanted.yes {
            send(true).await?;
            if wanted.dry_run || !agrees("Store these prices?", "store them")? {
                return Ok(());
            }
        }
        self.assign(&users, &send(false).await?["id"]).await?;
        if self.json { Ok(()) } else { print("Stored.\n").and(self.list().await) }
    }
}

/// How a file was read, and what it changes.
fn described(read: &Value) -> String {
    let mut columns = Table::new(["COLUMN", "READ AS"]);
    for column in list(&read["columns"]) {
        columns.row([text(&column["heading"]), text(&column["meaning"])]);
    }
    let mut samples = Table::new(["ROW", "PREFIX", "DESTINATION", "RATE", "FROM"]);
    for sample in list(&read["samples"]) {
        let [row, prefix, name] = ["row", "prefix", "name"].map(|at| text(&sample[at]));
        let from = or_dash(sample["from_ms"].as_u64().map(time_text));
        samples.row([row, prefix, name, rate_text(&sample["rate"]), from]);
    }
    let mut increases = Table::new(["LARGEST INCREASES", "DESTINATION", "BEFORE", "AFTER"]);
    for change in list(&read["increases"]) {
        let [before, after] = ["before", "after"].map(|at| rate_text(&change[at]));
        increases.row([text(&change["prefix"]), text(&change["name"]), before, after]);
    }
    let [currency, all, new, dearer, cheaper, gone, announced] =
        ["currency", "prefixes", "new", "dearer", "cheaper", "gone", "announced"]
            .map(|at| text(&read[at]));
    let mut summary: Vec<_> = list(&read["notes"]).map(text).collect();
    summary.push(format!(
        "Prefixes with a price in {currency}: {all}. New: {new}, dearer: {dearer}, cheaper: \
         {cheaper}, gone: {gone}."
    ));
    summary.extend((announced != "0").then(|| format!("Changes that apply later: {announced}.")));
    let increases = (dearer != "0").then(|| increases.render());
    let parts = [columns.render(), samples.render()].into_iter().chain(increases);
    let parts: Vec<_> =
        parts.map(|table| table.trim_end().to_owned()).chain([summary.join("\n")]).collect();
    parts.join("\n\n")
}
