//! `/v2/accounts/{account_id}/statements/{month}`: what an account has been charged in one month.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::records::closed::Amounts;
use fipple_rates::Money;
use fipple_rest::account::{Statement, StatementLine};
use fipple_store::journal::{Key, Search};
use jiff::civil::Date;
use serde_json::json;

use super::charges::{add_up, field};
use crate::billing::StatementLines;
use crate::billing::credit::Credit;
use crate::reports::spreadsheet;
use crate::reports::spreadsheet::Column::{self, Number, Text};
use crate::runtime::accounts::period::Period;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::{check_whole, invalid};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};

/// The columns of a spreadsheet, by their fields.
const COLUMNS: [Column; 7] = [
    Text("item", "Item"),
    Text("account", "Account"),
    Number("quantity", "Quantity"),
    Number("billed_minutes", "Billed minutes"),
    Number("price", "Price"),
    Number("tax", "Tax"),
    Text("currency", "Currency"),
];

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/statements/{month}";
    vec![
        account_route(Method::GET, path, AccountAdmin, statement, "Get a month's statement")
            .describe(
                "Write the month as 2026-12. With `accept=csv`, the response is a spreadsheet.",
            )
            .with_csv()
            .returns(Data("Statement"))
            .errors(&[400, 503]),
    ]
}

/// The kind of item, the account that has used it, and the currency.
type Heading = (&'static str, String, String);

#[derive(Default)]
struct Line {
    quantity: u64,
    billed_seconds: u64,
    price: Money,
    tax: Money,
}

impl Line {
    fn add(&mut self, more: &Self) {
        self.quantity += more.quantity;
        self.billed_seconds += more.billed_seconds;
        (self.price, self.tax) = (self.price + more.price, self.tax + more.tax);
    }

    fn shown(&self, (item, account_id, currency): &Heading) -> StatementLine {
        let hundredths = (self.billed_seconds * 100 + 30) / 60;
        StatementLine {
            item,
            account_id: account_id.clone(),
            account: None,
            quantity: self.quantity,
            billed_seconds: self.billed_seconds,
            billed_minutes: format!("{}.{:02}", hundredths / 100, hundredths % 100),
            price: self.price,
            tax: self.tax,
            currency: currency.clone(),
        }
    }
}

async fn statement(request: AccountRequest) -> Result<Response, Failure> {
    let own = request.account();
    let month = request.param("month")?;
    let first = format!("{month}-01").parse::<Date>();
    let first = first.map_err(|_| invalid("month", "must be a month, such as 2026-12"))?;
    let period = Period::of(&request, Some(first), Some(first.last_of_month())).await?;
    let (mut lines, mut totals) = (Vec::new(), BTreeMap::<Heading, Line>::new());
    for (heading, line) in lines_of(&request, &period).await? {
        totals.entry(("total", String::new(), heading.2.clone())).or_default().add(&line);
        let mut shown = line.shown(&heading);
        shown.account = Some(field(&request, &heading.1, &heading.1, "name").await);
        lines.push(shown);
    }
    let totals: Vec<_> = totals.iter().map(|(heading, line)| line.shown(heading)).collect();
    if request.wants_csv() {
        let name = format!("statement-{month}");
        let rows: Vec<_> = lines.iter().chain(&totals).map(|line| json!(line)).collect();
        return spreadsheet::respond(&request, &name, &COLUMNS, &rows).await;
    }
    let statement = Statement {
        month,
        account: field(&request, own, own, "name").await,
        is_final: period.times.end <= request.state.host.clock.unix_ms(),
        lines,
        totals,
        payments: request.state.service::<Credit>()?.payments_in(own, &period.times).await?,
    };
    Ok(Success::ok(&statement)?.into_response())
}

/// Fails if a node does not answer: a statement that lacked something would be paid as it is.
async fn lines_of(
    request: &AccountRequest,
    period: &Period,
) -> Result<BTreeMap<Heading, Line>, Failure> {
    let (state, own, times) = (&request.state, request.account(), period.times.clone());
    let before = Key { at_ms: times.end, id: String::new() };
    let search = Search { since_ms: times.start, before, ..Search::all(Some(own.to_owned())) };
    let mut lines = BTreeMap::<Heading, Line>::new();
    let calls = add_up(request, search.clone(), times, usize::MAX).await?;
    check_whole(request, &calls.unanswered)?;
    for (group, total) in calls.totals.0 {
        // The seller's own calls may have only a cost.
        if group.account_id == own && (total.charged_seconds > 0 || total.price > Money(0)) {
            let caller = Some(group.calling_account_id).filter(|id| !id.is_empty());
            let heading = ("calls", caller.unwrap_or(group.account_id), group.currency);
            let (quantity, billed_seconds) = (total.calls, total.charged_seconds);
            let line = Line { quantity, billed_seconds, price: total.price, tax: total.tax };
            lines.entry(heading).or_default().add(&line);
        }
    }
    let (booked, unanswered) =
        state.service::<Credit>()?.booked_without_cdrs(search.clone()).await?;
    check_whole(request, &unanswered)?;
    let currency = state.rates.currency(own).await?;
    for (item, Amounts([quantity, billed_seconds, price, ..])) in booked {
        let line = Line { quantity, billed_seconds, price: Money(price), tax: Money(0) };
        lines.entry((item, own.to_owned(), currency.clone())).or_default().add(&line);
    }
    for source in state.services.all::<Arc<dyn StatementLines>>() {
        let mut unpaid = |currency: &str, price| {
            let heading = (source.item(), own.to_owned(), currency.to_owned());
            lines.entry(heading).or_default().add(&Line { quantity: 1, price, ..Line::default() });
        };
        check_whole(request, &source.each_postpaid(search.clone(), &mut unpaid).await?)?;
    }
    Ok(lines)
}
