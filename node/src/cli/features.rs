//! `fipple account features`: the usual star codes.

use serde_json::json;

use super::client::{Client, segment};
use super::listings::list;
use super::output::{print, print_json};
use super::phones::{find_account, text};
use super::table::Table;
use crate::Error;

pub(super) const EXAMPLES: &str = "\
A code that the account has already stays as it is. To change a code, edit its callflow.

Examples:
  fipple account features Office";

/// Adds the codes that the account does not have.
pub(super) async fn add(client: &Client, account: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let path = format!("/v2/accounts/{}/star_codes", segment(text(&account, "id")));
    let codes = client.put(&path, json!({})).await?;
    if json {
        return print_json(&codes);
    }
    let mut table = Table::new(["CODE", "WHAT IT DOES", ""]);
    for code in list(&codes) {
        table.row(["code", "about", "state"].map(|name| text(code, name).to_owned()));
    }
    print(&table.render())
}
