//! `fipple account example`.

use clap::Args;
use fipple_model::Callflow;
use serde_json::json;

use crate::Error;
use crate::cli::client::Client;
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
}

pub(crate) async fn add(client: &Client, wanted: Example, json: bool) -> Result<(), Error> {
    let Example { account, extension, number } = wanted;
    let account = find_account(client, &account).await?;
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
