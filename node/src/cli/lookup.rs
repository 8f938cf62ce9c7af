//! Finds the accounts and phones that commands name.

use fipple_model::Summary;
use fipple_pbx::accounts::is_same_name;
use serde_json::Value;

use super::client::{Client, segment};
use crate::Error;

/// An account, as the node lists it.
pub(super) struct ListedAccount {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) realm: Option<String>,
}

impl ListedAccount {
    pub(super) fn of(summary: Summary<'_>) -> Self {
        Self {
            id: summary.id().to_owned(),
            name: summary.name().to_owned(),
            realm: summary.realm().map(str::to_owned),
        }
    }

    /// Its REST path.
    pub(super) fn path(&self) -> String {
        format!("/v2/accounts/{}", segment(&self.id))
    }
}

/// A device, as the node lists it.
pub(super) struct ListedPhone {
    pub(super) id: String,
    pub(super) name: String,
    /// Its REST path.
    pub(super) path: String,
}

/// A list with the [`Summary`] of every account.
pub(super) async fn list_accounts(client: &Client) -> Result<Value, Error> {
    client.get("/v2/accounts?paginate=false").await
}

/// The account with this name or ID.
pub(super) async fn find_account(client: &Client, wanted: &str) -> Result<ListedAccount, Error> {
    let accounts = list_accounts(client).await?;
    let is_it = |one: &Summary<'_>| one.id() == wanted || is_same_name(one.name(), wanted);
    Summary::all(&accounts).find(is_it).map(ListedAccount::of).ok_or_else(|| {
        Error::Usage(format!(
            "there is no account {wanted:?}. To create it:  fipple account create {} --realm REALM",
            quoted(wanted)
        ))
    })
}

/// The device with this username, name or ID.
pub(super) async fn find_phone(
    client: &Client,
    account: &ListedAccount,
    wanted: &str,
) -> Result<ListedPhone, Error> {
    let path = format!("{}/devices", account.path());
    let devices = client.get(&format!("{path}?paginate=false")).await?;
    for field in [Summary::id, Summary::username, Summary::name] {
        let mut found = Summary::all(&devices).filter(|device| field(*device) == wanted);
        let Some(device) = found.next() else { continue };
        if found.next().is_some() {
            return Err(Error::Usage(format!("several phones are {wanted:?}: name the username")));
        }
        let path = format!("{path}/{}", segment(device.id()));
        return Ok(ListedPhone {
            id: device.id().to_owned(),
            name: device.name().to_owned(),
            path,
        });
    }
    let listing = format!("To list them:  fipple phones {}", quoted(&account.name));
    Err(Error::Usage(format!("there is no phone {wanted:?}. {listing}")))
}

/// A name as one word for the shell.
pub(super) fn quoted(name: &str) -> String {
    let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter));
    if is_plain { name.to_owned() } else { format!("'{}'", name.replace('\'', r"'\''")) }
}
