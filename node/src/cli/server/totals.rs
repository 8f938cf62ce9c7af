//! `fipple records --by`

use clap::ValueEnum;
use fipple_model::Document;
use fipple_pbx::records::totals::{Group, Subtotal, Subtotals, Totals};
use fipple_pbx::records::{Record, csv};
use fipple_rates::Money;
use fipple_rest::account::StoredTotal;
use fipple_rest::read;
use fipple_store::journal::time_text;

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::output::{print, print_json, print_on};
use crate::cli::table::{Table, cell};

const COLUMNS: [&str; 11] = [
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
    "charged_seconds",
];

/// After how many records the command says how far it is: every few seconds.
const PROGRESS_RECORDS: u64 = 100_000;

/// By what calls are added up.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum By {
    Account,
    Carrier,
    Month,
}

/// Adds up the records that a node lists.
pub(crate) struct Adder<'a> {
    by: &'a [By],
    timezone: &'a str,
    listed: Subtotals,
    stored: Vec<Subtotal>,
    read: u64,
}

impl<'a> Adder<'a> {
    pub(crate) fn new(by: &'a [By], timezone: &'a str) -> Self {
        Self { by, timezone, listed: Subtotals::default(), stored: Vec::new(), read: 0 }
    }

    pub(crate) fn add(&mut self, record: Record) {
        self.read += 1;
        if self.read.is_multiple_of(PROGRESS_RECORDS) {
            let at = time_text(record.ended_at_ms);
            eprintln!("read {} records, back to {at}", self.read);
        }
        // Each call counts once, at the price of the account that has made it.
        self.listed.add(&Record { resale: Vec::new(), ..record });
    }

    /// Adds records that the node has added up.
    pub(crate) fn add_sum(&mut self, sum: StoredTotal) {
        self.listed.extend([sum.into()]);
    }

    /// Adds the totals of expired CDRs.
    pub(crate) async fn add_stored(&mut self, client: &Client, query: &str) -> Result<(), Error> {
        self.stored = match client.get(&format!("/v2/records/totals?{query}")).await {
            // Earlier releases have none.
            Err(Error::Answer { status: 404, .. }) => Vec::new(),
            answer => read::<Vec<StoredTotal>>(&answer?)?.into_iter().map(Into::into).collect(),
        };
        Ok(())
    }

    fn totals(self) -> Totals {
        let (mut totals, mut all) = (Totals::default(), self.listed.except(&self.stored));
        all.extend(self.stored);
        let currency = only_currency(&all, |one| &one.slot.item.currency);
        let cost_currency = only_currency(&all, |one| &one.slot.item.cost_currency);
        for Subtotal { slot, amounts } in all {
            let mut group = Group::of(&slot, self.timezone);
            // Free calls have no currency, and would get a row of their own.
            let [_, _, price, tax, cost, _] = amounts.0;
            if group.currency.is_empty() && (price, tax) == (0, 0) {
                group.currency.clone_from(&currency);
            }
            if group.cost_currency.is_empty() && cost == 0 {
                group.cost_currency.clone_from(&cost_currency);
            }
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

    pub(crate) async fn print(
        self,
        client: &Client,
        json: bool,
        is_csv: bool,
    ) -> Result<(), Error> {
        let mut rows = Vec::new();
        let mut table = Table::new([
            "MONTH",
            "ACCOUNT",
            "CARRIER",
            "CALLS",
            "MINUTES",
            "PRICE",
            "TAX",
            "COST",
            "BILLED MINUTES",
        ]);
        for (group, total) in self.totals().0 {
            let account = name(client, &group.account_id, &group.account_id).await;
            let carrier = name(client, &group.seller_id, &group.resource_id).await;
            table.row([
                cell(&group.month),
                cell(account.as_deref().unwrap_or_default()),
                cell(carrier.as_deref().unwrap_or_default()),
                total.calls.to_string(),
                format!("{:.1}", total.seconds as f64 / 60.0),
                amount(total.price, &group.currency),
                amount(total.tax, &group.currency),
                amount(total.cost, &group.cost_currency),
                format!("{:.1}", total.charged_seconds as f64 / 60.0),
            ]);
            let mut row = total.with(&group);
            row["account"] = account.into();
            row["carrier"] = carrier.into();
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
        print(&table.render())
    }
}

fn amount(money: Money, currency: &str) -> String {
    format!("{money} {currency}").trim_end().to_owned()
}

/// The name in a document, or its ID if it is gone.
async fn name(client: &Client, account: &str, id: &str) -> Option<String> {
    if id.is_empty() {
        return Some(String::new());
    }
    let path = format!("/v2/databases/account.{}/documents/{}", segment(account), segment(id));
    let Ok(document) = client.get(&path).await else { return Some(id.to_owned()) };
    Some(Document::of(&document).name().to_owned()).filter(|name| !name.is_empty())
}

/// Empty if there are several.
fn only_currency(all: &[Subtotal], of: fn(&Subtotal) -> &str) -> String {
    let mut named = all.iter().map(of).filter(|currency| !currency.is_empty());
    let first = named.next().unwrap_or_default();
    if named.all(|other| other == first) { first.to_owned() } else { String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_calls_share_the_row_of_the_only_currency() {
        let calls_by_row = |currencies: &[&str]| {
            let mut adder = Adder::new(&[By::Month], "UTC");
            for currency in currencies {
                let price = (!currency.is_empty()).then_some(Money(300));
                let (currency, cost) = ((*currency).to_owned(), Some(Money(10)));
                let sold =
                    Record { seller: "a".into(), answered_at_ms: Some(1), ..Record::default() };
                adder.add(Record { currency, price, cost, ..sold });
            }
            adder.totals().0.values().map(|total| total.calls).collect::<Vec<_>>()
        };
        assert_eq!(calls_by_row(&["USD", "", "USD"]), [3]);
        assert_eq!(calls_by_row(&["USD", "", "EUR"]), [1, 1, 1]);
    }
}
