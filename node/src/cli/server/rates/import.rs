//! `fipple rates import`

use clap::Args;
use fipple_model::Summary;
use fipple_pbx::accounts::is_same_name;
use fipple_rest::account::{RateChange, RatedeckImport, RatedeckSample};
use fipple_rest::read;
use fipple_store::journal::time_text;

use super::{Seller, Users, rate_text};
use crate::Error;
use crate::cli::client::segment;
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::output::{agrees, print, print_json};
use crate::cli::server::spreadsheets::{self, Spreadsheet};
use crate::cli::table::{Table, cell, or_dash};

#[derive(Args)]
pub(super) struct Options {
    #[command(flatten)]
    spreadsheet: Spreadsheet,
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
    /// Go on although a remark in the file seems to be about prices
    #[arg(long)]
    ignore_remarks: bool,
    #[command(flatten)]
    if_missing: IfMissing,
}

impl Options {
    fn query(&self) -> Result<String, Error> {
        let Self { from, currency, dates, price, .. } = self;
        // A part of an SMS costs what a minute does.
        let steps = &self.steps.clone().or_else(|| self.users.sms.then(|| "60/60".to_owned()));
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
        Ok(format!(
            "name={}&changes={}&ignore_remarks={}&{}{}",
            segment(&self.deck),
            self.changes,
            self.ignore_remarks,
            self.spreadsheet.query()?,
            given.collect::<String>()
        ))
    }
}

impl Seller<'_> {
    pub(super) async fn import(&self, wanted: Options) -> Result<(), Error> {
        if wanted.if_missing.if_missing {
            let decks = self.decks().await?;
            let is_same = |deck: &Summary<'_>| is_same_name(deck.name(), &wanted.deck);
            if let Some(deck) = Summary::all(&decks).find(is_same) {
                let what = format!("the rate deck {}", wanted.deck);
                let existing = Existing { what, id: deck.id(), advice: String::new() };
                return wanted.if_missing.found(&existing, self.json);
            }
        }
        let users = self.documents_of(&wanted.users).await?;
        let (query, file) = (wanted.query()?, wanted.spreadsheet.read()?);
        let upload = async |is_dry_run: bool| {
            // A node of an earlier release knows only `dry_run`.
            let mode = format!("dry_run={is_dry_run}&preview={is_dry_run}");
            self.client
                .upload(&format!("{}/ratedecks/raw?{query}&{mode}", self.path), file.clone())
                .await
        };
        let send = async |is_dry_run: bool| {
            let sent = match upload(is_dry_run).await {
                // The preview shows how the file was read.
                Err(refusal @ Error::Answer { status: 400, .. }) if !is_dry_run => {
                    let preview: RatedeckImport = read(&upload(true).await?)?;
                    return spreadsheets::check(&preview.layout, self.json).and(Err(refusal));
                }
                sent => sent?,
            };
            let import: RatedeckImport = read(&sent)?;
            spreadsheets::check(&import.layout, self.json)?;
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
        "Prefixes with a price in {currency}: {prefixes}. New: {new}, increased: {dearer}, \
         decreased: {cheaper}, removed: {gone}."
    ));
    summary.extend((announced > 0).then(|| format!("Changes that apply later: {announced}.")));
    let increases = (dearer > 0).then(|| increases.render());
    let parts =
        [spreadsheets::described(&import.layout), samples.render()].into_iter().chain(increases);
    let parts: Vec<_> =
        parts.map(|table| table.trim_end().to_owned()).chain([summary.join("\n")]).collect();
    parts.join("\n\n")
}
