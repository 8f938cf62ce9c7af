//! `fipple route`

use clap::Args;
use fipple_rest::account::{RoutePrice, RouteRefusal, RouteReport, RouteRule, RouteTrunk};
use fipple_rest::read;

use super::client::{Client, segment};
use super::lookup::find_account;
use super::output::{print, print_json};
use super::table::{Table, cell};
use crate::Error;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple route Bakery 101 '020 7946 0123'
  fipple route Bakery 'Ada Lovelace' 112
  fipple route Bakery +447700900123 +442079460100     an inbound call

No call is placed. See docs/office/outbound.md.";

#[derive(Args)]
pub(super) struct Options {
    /// The account's name or ID
    account: String,
    /// Who dials: an extension, a phone or person by name or ID, or an outside caller's number
    from: String,
    /// The number as it is dialed
    number: String,
}

pub(super) async fn show(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let account = find_account(client, &wanted.account).await?.path();
    let [from, number] = [wanted.from, wanted.number].map(|it| segment(it.trim()));
    let path = format!("{account}/route?from={from}&number={number}");
    let route = client.get(&path).await?;
    if json { print_json(&route) } else { print(&render(&read(&route)?)) }
}

fn render(RouteReport { route, call_rules }: &RouteReport) -> String {
    let result = route.refusal.as_ref().map_or_else(|| format!("{} call", route.outcome), refusal);
    let mut table = Table::new(["result", &result]);
    let mut row = |name: &str, value: String| table.row([name.to_owned(), value]);
    row("from", cell(&route.from));
    row("number", cell(&route.number));
    row("class", cell(&route.class));
    row("rule", rule(&route.rule));
    if let Some(address) = &route.rule.address {
        let missing = "none: add one with `fipple emergency address`";
        row("address", if address.is_empty() { missing } else { address }.to_owned());
    }
    for one in call_rules {
        let after = one.after_seconds.map(|it| format!(" after {it} s")).unwrap_or_default();
        let fault = if one.is_callable { "" } else { ", which cannot be called" };
        row(&one.when.replace('_', " "), format!("to {}{after}{fault}", cell(&one.number)));
    }
    for leg in &route.legs {
        if leg.number != route.number {
            row("forwards to", format!("{} ({})", cell(&leg.number), leg.class));
        }
        if let Some(own) = &leg.refusal {
            if leg.refusal != route.refusal {
                row("", refusal(own));
            }
            continue;
        }
        row("price", leg.price.as_ref().map_or_else(|| "none".to_owned(), price));
        if let Some(calls) = leg.call_limit {
            row("call limit", format!("{calls} at a time"));
        }
        for (index, one) in leg.trunks.iter().enumerate() {
            row(&format!("trunk {}", index + 1), trunk(one, leg.is_private));
        }
    }
    table.render()
}

fn refusal(refusal: &RouteRefusal) -> String {
    let holder = refusal.set_by_name.as_ref().map(|it| format!(" of {it}")).unwrap_or_default();
    let setting = refusal.setting.as_ref().map(|setting| format!(" ({setting}{holder})"));
    format!("refused: {}{}", refusal.message, setting.unwrap_or_default())
}

fn rule(rule: &RouteRule) -> String {
    let [id, name, module, target, switch] =
        [&rule.id, &rule.name, &rule.module, &rule.target, &rule.switch]
            .map(|it| it.as_deref().unwrap_or_default());
    match rule.kind.as_str() {
        "callflow" => {
            format!("callflow {}: {module} {target}", if name.is_empty() { id } else { name })
        }
        "inherited" => "a parent account's default route".to_owned(),
        "emergency" if rule.is_test == Some(true) => {
            format!("emergency test number on switch {switch}")
        }
        "emergency" => format!("emergency route on switch {switch}"),
        other => other.to_owned(),
    }
}

fn trunk(trunk: &RouteTrunk, is_private: bool) -> String {
    let [name, dials] = [&trunk.name, &trunk.dials].map(|it| cell(it.as_deref().unwrap_or("")));
    let caller_id = cell(match trunk.caller_id.as_str() {
        _ if is_private => "withheld",
        "" => "chosen by the carrier",
        number => number,
    });
    let mut parts = vec![format!("dials {dials}, caller ID {caller_id}")];
    parts.extend(trunk.rule.as_ref().map(|rule| format!("rule {rule}")));
    parts.extend(trunk.cost.as_ref().map(|cost| format!("cost {}", price(cost))));
    let state = if trunk.is_down { " (down)" } else { "" };
    format!("{name}{state}: {}", parts.join(", "))
}

/// Such as `0.02 EUR/min 60/1 + 0.05 per call`.
fn price(price: &RoutePrice) -> String {
    let RoutePrice { connection_fee: fee, minimum_seconds, increment_seconds, .. } = price;
    let amount = format!("{} {}", price.per_minute, price.currency);
    let fee = if fee.0 == 0 { String::new() } else { format!(" + {fee} per call") };
    format!("{}/min {minimum_seconds}/{increment_seconds}{fee}", amount.trim_end())
}
