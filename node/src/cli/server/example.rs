//! `fipple account example`.

use clap::Args;
use fipple_model::{Callflow, Summary};
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::Client;
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};

pub(crate) const HELP: &str = "\
The main number is open from Monday to Friday, 9:00 to 17:00, with a lunch break. Callers press 1 to
ring everybody, or 2 for a queue. At other times, on public holidays and during night service, they
leave a message. Change all of it in the console, on the page Numbers.

Examples:
  fipple account example Office
  fipple account example Office --number '+49 30 123456'";

#[derive(Args)]
pub(crate) struct Example {
    /// The account's name or ID
    account: String,
    /// The extension of the main number and its mailbox [default: 100, or 200 where 100 is an
    /// emergency number]
    #[arg(long)]
    extension: Option<String>,
    /// The number that people outside call
    #[arg(long)]
    number: Option<String>,
    #[command(flatten)]
    if_missing: IfMissing,
}

/// The ID of an earlier example's callflow: one with business hours, beside the night service code.
fn main_number<'a>(callflows: &'a Value, extension: Option<&str>) -> Option<&'a str> {
    let with_hours = |number: &str| {
        Summary::all(callflows).find(|listed| {
            let callflow = Callflow(listed.0);
            let step = callflow.first_step();
            callflow.has_number(number)
                && step.is_some_and(|step| step.module() == "temporal_route")
        })
    };
    with_hours("*80")?;
    let found = match extension {
        Some(extension) => with_hours(extension),
        None => with_hours("100").or_else(|| with_hours("200")),
    };
    found.map(Summary::id)
}

pub(crate) async fn add(client: &Client, wanted: Example, json: bool) -> Result<(), Error> {
    let Example { account, extension, number, if_missing } = wanted;
    let account = find_account(client, &account).await?;
    let all = format!("{}/callflows?paginate=false&full_docs=true", account.path());
    if let Some(id) = main_number(&client.get(&all).await?, extension.as_deref()) {
        let advice = "Change it in the console, on the Numbers page".to_owned();
        return if_missing.found(&Existing { what: "the example".to_owned(), id, advice }, json);
    }
    let path = format!("{}/example", account.path());
    let callflow = client.put(&path, json!({ "extension": extension, "number": number })).await?;
    if json {
        return print_json(&callflow);
    }
    let mut numbers = Callflow::of(&callflow).numbers();
    let extension = numbers.find(|number| !number.starts_with('+')).unwrap_or_default();
    print(&format!(
        "added the main number {extension}. Dial it to try it.\nDial *80 for night service, and \
         *81 to end it.\nRecord the greetings and check the hours in the console:  fipple console"
    ))
}
