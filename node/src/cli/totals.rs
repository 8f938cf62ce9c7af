//! `fipple records --by`

use clap::ValueEnum;
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::listings::text;
use super::output::{print, print_json, print_on};
use super::table::Table;
use crate::Error;
use crate::pbx::records::totals::{Group, Subtotal, Subtotals, Totals};
use crate::pbx::records::{Record, csv};
use crate::store::journal::time_text;

const COLUMNS: [&str; 10] = [
    "month",
    "account",
    "carrier",
    "calls",
    "seconds",
    "price",
    "tax",
    "currency",
    "cost",
    "cost_currency",
];

/// After how many records the command says how far it is: every few seconds.
const PROGRESS_RECORDS: u64 = 100_000;

/// By what calls are added up.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum By {
    Account,
    Carrier,
    Month,
}

/// Adds up the records that a node lists.
pub(super) struct Adder<'a> {
    by: &'a [By],
    timezone: &'a str,
    listed: Subtotals,
    stored: Vec<Subtotal>,
    read: u64,
}

impl<'a> Adder<'a> {
    pub(super) fn new(by: &'a [By], timezone: &'a str) -> Self {
        Self { by, timezone, listed: Subtotals::default(), stored: Vec::new(), read: 0 }
    }

    pub(super) fn add(&mut self, record: &Value) {
        self.read += 1;
        if self.read.is_multiple_of(PROGRESS_RECORDS) {
            let at = time_text(record["ended_at_ms"].as_u64().unwrap_or_default());
            eprintln!("read {} records, back to {at}", self.read);
        }
        if let Some(record) = Record::deserialize(record).ok().filter(Record::is_charged) {
            self.listed.add(record);
        }
    }

    /// Adds the totals of expired CDRs.
    pub(super) async fn add_stored(&mut self, client: &Client, query: &str) -> Result<(), Error> {
        self.stored = match client.get(&format!("/v2/records/totals?{query}")).await {
            // Earlier releases have none.
            Err(Error::Answer { status: 404, .. }) => Vec::new(),
            answer => Vec::deserialize(answer?).unwrap_or_default(),
        };
        Ok(())
    }

    fn totals(self) -> Totals {
        let mut totals = Totals::default();
        for Subtotal { slot, amounts } in
            self.listed.except(&self.stored).into_iter().chain(self.stored)
        {
            let mut group = Group::of(&slot, self.timezone);
            let Group { month, account_id, seller_id, resource_id, .. } = &mut group;
            let all = [
                (By::Month, month),
                (By::Account, account_id),
                (By::Carrier, seller_id),
                (By::Carrier, resource_id),
            ];
            all.into_iter()
                .filter(|(by, _)| !self.by.contains(by))
                .for_each(|(_, name)| name.clear());
            totals.add(group, amounts);
        }
        totals
    }

    pub(super) async fn print(
        self,
        client: &Client,
        json: bool,
        is_csv: bool,
    ) -> Result<(), Error> {
        let mut rows = Vec::new();
        for (group, total) in self.totals().0 {
            let mut row = total.with(&group);
            row["account"] = name(client, &group.account_id, &group.account_id).await;
            row["carrier"] = name(client, &group.seller_id, &group.resource_id).await;
            rows.push(row);
        }
        if json {
            return print_json(&rows.into());
        }
        if is_csv {
            let lines: String = rows.iter().map(|row| csv::line(row, &COLUMNS)).collect();
            return print_on(&(csv::heading(&COLUMNS) + &lines)).map(drop);
        }
        if rows.is_empty() {
            return print("no call of this time has a price or a cost. See:  fipple rates");
        }
        let mut table =
            Table::new(["MONTH", "ACCOUNT", "CARRIER", "CALLS", "MINUTES", "PRICE", "TAX", "COST"]);
        for row in &rows {
            let word = |at: &str| text(&row[at]);
            let money = |at: &str, currency: &str| match row[currency].as_str() {
                Some("") | None => word(at),
                Some(currency) => format!("{} {currency}", word(at)),
            };
            table.row([
                word("month"),
                word("account"),
                word("carrier"),
                text(&row["calls"]),
                format!("{:.1}", row["seconds"].as_f64().unwrap_or_default() / 60.0),
                money("price", "currency"),
                money("tax", "currency"),
                money("cost", "cost_currency"),
            ]);
        }
        print(&table.render())
    }
}

/// The name in a document, or its ID if it is gone.
async fn name(client: &Client, account: &str, id: &str) -> Value {
    if id.is_empty() {
        return json!("");
    }
    let path = format!("/v2/databases/account.{}/documents/{}", segment(account), segment(id));
    client.get(&path).await.map_or(json!(id), |mut document| document["name"].take())
}
