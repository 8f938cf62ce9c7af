//! `fipple phones`: where each phone is registered, or why it is not.

use fipple_rest::account::{Phone, PhoneListing, RefusedLogin};
use fipple_rest::{Envelope, read, read_data};
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::lookup::find_account;
use super::output::{print, print_json};
use super::table::{Table, moment, or_dash};
use crate::Error;

pub(super) async fn list(
    client: &Client,
    account: Option<String>,
    json: bool,
) -> Result<(), Error> {
    let mut query = Some(match account {
        Some(account) => format!("?account={}", segment(&find_account(client, &account).await?.id)),
        None => String::new(),
    });
    let (mut rows, mut refused) = (Vec::new(), Vec::new());
    while let Some(wanted) = query {
        let page = client.get_envelope(&format!("/v2/phones{wanted}")).await?;
        query = read::<Envelope>(&page)?.next.map(|next| format!("?after={}", segment(&next)));
        refused = read::<PhoneListing>(&page)?.refused_logins;
        for mut phone in read_data::<Vec<Phone>>(&page)? {
            let problem = problem(&phone, &refused, client.now_ms());
            if !phone.registered {
                (phone.switch, phone.address) = (None, None);
            }
            rows.push(Row { phone, problem });
        }
    }
    rows.sort_by_cached_key(|Row { phone, .. }| {
        let username = phone.username.clone().unwrap_or_default();
        (phone.account.as_deref().unwrap_or_default().to_lowercase(), username.len(), username)
    });
    if json {
        return print_json(&rows.iter().map(Row::as_json).collect());
    }
    let mut table = Table::new(["ACCOUNT", "PHONE", "STATE", "SWITCH", "ADDRESS", "PROBLEM"]);
    rows.iter().for_each(|row| table.row(row.cells()));
    print(&table.render())?;
    for RefusedLogin { username, realm, is_realm_known, at_ms, address } in refused {
        let unknown = if is_realm_known { "username" } else { "realm" };
        let when = moment(at_ms, client.now_ms());
        eprintln!("refused {when} from {address}: {username}@{realm} has an unknown {unknown}");
    }
    Ok(())
}

struct Row {
    /// Has a switch and an address only while it is registered.
    phone: Phone,
    problem: Option<String>,
}

impl Row {
    fn as_json(&self) -> Value {
        let Self { phone, problem } = self;
        json!({
            "account": phone.account,
            "name": phone.name,
            "username": phone.username,
            "id": phone.device_id,
            "switch": phone.switch,
            "address": phone.address,
            "enabled": phone.enabled,
            "reason": phone.reason,
            "problem": problem,
        })
    }

    fn cells(&self) -> [String; 6] {
        let Self { phone, problem } = self;
        let state = match phone.reason.as_deref() {
            _ if !phone.enabled => "disabled",
            _ if phone.registered => "registered",
            Some("unreachable") => "unreachable",
            Some("username_conflict") => "conflict",
            _ => "not registered",
        };
        let [account, name, switch, address, problem] =
            [&phone.account, &phone.name, &phone.switch, &phone.address, problem]
                .map(|it| or_dash(it.as_deref()));
        let name = match phone.username.as_deref().unwrap_or_default() {
            username if username.is_empty() || username == name => name,
            username => format!("{username} {name}"),
        };
        [account, name, state.to_owned(), switch, address, problem]
    }
}

/// Why a phone cannot be reached, and what to do about it.
fn problem(phone: &Phone, refused: &[RefusedLogin], now_ms: u64) -> Option<String> {
    let when = moment(phone.since_ms.flatten().unwrap_or_default(), now_ms);
    let switch = phone.switch.as_deref().unwrap_or_default();
    let from = match phone.address.as_deref().unwrap_or_default() {
        "" => String::new(),
        address => format!(" from {address}"),
    };
    Some(match phone.reason.as_deref()? {
        "refused" => format!("wrong password or username {when}{from}"),
        "username_conflict" => "another phone has its username and gets its calls".to_owned(),
        "logged_out" => format!("logged out {when}"),
        "silent" => format!("stopped answering {when}: check its power and network"),
        "unreachable" => format!("stopped answering pings {when}: check its power and network"),
        "sip_down" => format!("SIP is down on {switch}: see `fipple notices`"),
        "switch_unreachable" => format!("no node reaches its switch {switch}"),
        "never_registered" => {
            let is_it = |login: &&RefusedLogin| {
                phone.username.as_ref() == Some(&login.username) && !login.is_realm_known
            };
            match refused.iter().find(is_it) {
                Some(login) if phone.realm.as_ref() == Some(&login.realm) => {
                    "its branch does not serve this account: see `fipple zones`".to_owned()
                }
                Some(RefusedLogin { address, realm, .. }) => format!(
                    "a phone at {address} has the wrong realm {realm}: enter that of the account"
                ),
                None => "never registered: enter the switch's address on it".to_owned(),
            }
        }
        _ => return None,
    })
}
