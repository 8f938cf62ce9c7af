//! `fipple route`

use clap::Args;
use serde_json::Value;

use super::client::{Client, segment};
use super::listings::{list, text};
use super::output::{print, print_json};
use super::phones::find_account;
use super::table::Table;
use crate::Error;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple route Bakery 101 '020 7946 0123'
  fipple route Bakery 'Ada Lovelace' 112
  fipple route Bakery +447700900123 +442079460100     an inbound call

No call is placed. See docs/outbound.md.";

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
    let account = text(&find_account(client, &wanted.account).await?["id"]);
    let [from, number] = [wanted.from, wanted.number].map(|it| segment(it.trim()));
    let path = format!("/v2/accounts/{account}/route?from={from}&number={number}");
    let route = client.get(&path).await?;
    if json { print_json(&route) } else { print(&render(&route)) }
}

fn render(route: &Value) -> String {
    let result = match route["outcome"].as_str().unwrap_or_default() {
        "refused" => refusal(&route["refusal"]),
        outcome => format!("{outcome} call"),
    };
    let mut table = Table::new(["result", &result]);
    let mut row = |name: &str, value: String| table.row([name.to_owned(), value]);
    for name in ["from", "number", "class"] {
        row(name, text(&route[name]));
    }
    row("rule", rule(&route["rule"]));
    if let Some(address) = route["rule"]["address"].as_str() {
        let missing = "none: add one with `fipple emergency address`";
        row("address", if address.is_empty() { missing } else { address }.to_owned());
    }
    for leg in list(&route["legs"]) {
        if leg["number"] != route["number"] {
            row("forwards to", format!("{} ({})", text(&leg["number"]), text(&leg["class"])));
        }
        if leg["refusal"].is_object() {
            if leg["refusal"] != route["refusal"] {
                row("", refusal(&leg["refusal"]));
            }
            continue;
        }
        row("price", price(&leg["price"]).unwrap_or_else(|| "none".to_owned()));
        if let Some(calls) = leg["call_limit"].as_u64() {
            row("call limit", format!("{calls} at a time"));
        }
        for (index, one) in list(&leg["trunks"]).enumerate() {
            row(&format!("trunk {}", index + 1), trunk(one, leg["is_private"] == true));
        }
    }
    table.render()
}

fn refusal(refusal: &Value) -> String {
    let holder = refusal["set_by_name"].as_str().map(|it| format!(" of {it}")).unwrap_or_default();
    let setting = refusal["setting"].as_str().map(|setting| format!(" ({setting}{holder})"));
    format!("refused: {}{}", text(&refusal["message"]), setting.unwrap_or_default())
}

fn rule(rule: &Value) -> String {
    let field = |name: &str| rule[name].as_str().unwrap_or_default();
    match field("kind") {
        "callflow" => {
            let name = if field("name").is_empty() { field("id") } else { field("name") };
            format!("callflow {name}: {} {}", field("module"), field("target"))
        }
        "inherited" => "a parent account's default route".to_owned(),
        "emergency" if rule["is_test"] == true => {
            format!("emergency test number on switch {}", field("switch"))
        }
        "emergency" => format!("emergency route on switch {}", field("switch")),
        other => other.to_owned(),
    }
}

fn trunk(trunk: &Value, is_private: bool) -> String {
    let caller_id = if is_private { "withheld".to_owned() } else { text(&trunk["caller_id"]) };
    let mut parts = vec![format!("dials {}, caller ID {caller_id}", text(&trunk["dials"]))];
    parts.extend(trunk["rule"].as_str().map(|rule| format!("rule {rule}")));
    parts.extend(price(&trunk["cost"]).map(|cost| format!("cost {cost}")));
    let state = if trunk["is_down"] == true { " (down)" } else { "" };
    format!("{}{state}: {}", text(&trunk["name"]), parts.join(", "))
}

/// Such as `0.02 EUR/min 60/1 + 0.05 per call`.
fn price(price: &Value) -> Option<String> {
    let amount = format!("{} {}", price["per_minute"].as_str()?, price["currency"].as_str()?);
    let fee = price["connection_fee"].as_str().filter(|it| !it.trim_matches(['0', '.']).is_empty());
    let fee = fee.map(|fee| format!(" + {fee} per call")).unwrap_or_default();
    let (minimum, increment) = (&price["minimum_seconds"], &price["increment_seconds"]);
    Some(format!("{}/min {minimum}/{increment}{fee}", amount.trim_end()))
}
