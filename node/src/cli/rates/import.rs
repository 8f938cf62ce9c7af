//! `fipple rates import`

use std::path::PathBuf;

use axum::body::Bytes;
use clap::Args;
use fipple_rest::account::{RateChange, RatedeckImport, RatedeckSample};
use fipple_rest::read;

use super::{Seller, Users, rate_text};
use crate::Error;
use crate::cli::client::segment;
use crate::cli::files::read_bytes;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{Table, cell, or_dash};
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
            let sent = self.client.upload(&path, file.clone()).await?;
            let import: RatedeckImport = read(&sent)?;
            match (self.json, is_dry_run || wanted.yes) {
                (true, _) => print_json(&sent)?,
                (false, true) => print(&described(&import))?,
                (false, false) => {}
            }
            Ok::<_, Error>(import)
        };
        if !wanted.yes {
            send(true).await?;
            if wanted.dry_run || !agrees("Store these prices?", "store them")? {
                return Ok(());
            }
        }
        self.assign(&users, send(false).await?.id.as_deref()).await?;
        if self.json { Ok(()) } else { print("Stored.\n").and(self.list().await) }
    }
}

/// How a file was read, and what it changes.
fn described(import: &RatedeckImport) -> String {
    let mut columns = Table::new(["COLUMN", "READ AS"]);
    for column in &import.columns {
        columns.row([cell(&column.heading), cell(&column.meaning)]);
    }
    let mut samples = Table::new(["ROW", "PREFIX", "DESTINATION", "RATE", "FROM"]);
    for RatedeckSample { row, prefix, name, rate, from_ms } in &import.samples {
        let from = or_dash(from_ms.map(time_text));
        samples.row([row.to_string(), cell(prefix), cell(name), rate_text(rate), from]);
    }
    let mut increases = Table::new(["LARGEST INCREASES", "DESTINATION", "BEFORE", "AFTER"]);
    for RateChange { prefix, name, before, after } in &import.increases {
        increases.row([cell(prefix), cell(name), rate_text(before), rate_text(after)]);
    }
    let RatedeckImport { prefixes, new, dearer, cheaper, gone, announced, .. } = *import;
    let (currency, mut summary) = (cell(&import.currency), import.notes.clone());
    summary.push(format!(
        "Prefixes with a price in {currency}: {prefixes}. New: {new}, dearer: {dearer}, cheaper: \
         {cheaper}, gone: {gone}."
    ));
    summary.extend((announced > 0).then(|| format!("Changes that apply later: {announced}.")));
    let increases = (dearer > 0).then(|| increases.render());
    let parts = [columns.render(), samples.render()].into_iter().chain(increases);
    let parts: Vec<_> =
        parts.map(|table| table.trim_end().to_owned()).chain([summary.join("\n")]).collect();
    parts.join("\n\n")
}
