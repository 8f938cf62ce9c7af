//! `fipple account features`: the usual star codes.

use fipple_rest::account::StarCode;
use fipple_rest::read;
use serde_json::json;

use super::client::Client;
use super::lookup::find_account;
use super::output::{print, print_json};
use super::table::Table;
use crate::Error;

pub(super) const EXAMPLES: &str = "\
A code that the account has already stays as it is. To change a code, edit its callflow.

Examples:
  fipple account features Office";

/// Adds the codes that the account does not have.
pub(super) async fn add(client: &Client, account: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let path = format!("{}/star_codes", account.path());
    let codes = client.put(&path, json!({})).await?;
    if json {
        return print_json(&codes);
    }
    let mut table = Table::new(["CODE", "WHAT IT DOES", ""]);
    for StarCode { code, about, state } in read::<Vec<_>>(&codes)? {
        table.row([code, about, state]);
    }
    print(&table.render())
}
