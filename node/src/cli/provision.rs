//! `fipple account provision`, `fipple phone provision` and `fipple phone config`: lets desk phones
//! fetch their configuration.

use std::path::PathBuf;

use clap::Args;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Host;
use fipple_model::{Account, Device, Document, no_fields, view};
use fipple_pbx::provisioning::mac_address;
use serde_json::json;

use super::client::Client;
use super::existing::{Existing, IfMissing};
use super::files;
use super::lookup::{find_account, find_phone};
use super::output::{print, print_json};
use crate::Error;

/// The length of the key in the address for new phones, in bytes.
const KEY_BYTES: usize = 16;

pub(super) const EXAMPLES: &str = "\
Prints an address. Enter it as DHCP option 66, or as the provisioning server on each phone. Running
the command again replaces the address, unless you add --if-missing. Phones that are set up already
do not need it.

Examples:
  fipple account provision Office --url https://fipple.example:8000
  fipple phone add Office 101 --mac 80:5e:c0:12:34:56";

/// The arguments of `fipple account provision`.
#[derive(Args)]
pub(super) struct Site {
    /// The account's name or ID
    account: String,
    /// The HTTPS address of a node, as phones reach it
    #[arg(long)]
    url: String,
    /// Where the phones register, such as a proxy [default: see `fipple account switches`]
    #[arg(long, value_name = "HOST[:PORT]")]
    registrar: Option<String>,
    #[command(flatten)]
    if_missing: IfMissing,
}

/// The arguments of `fipple phone provision`.
#[derive(Args)]
pub(super) struct Again {
    /// The account's name or ID
    account: String,
    /// The phone's username, name or ID
    phone: String,
    /// Its MAC address, if the phone has been replaced
    #[arg(long, value_name = "MAC", value_parser = mac)]
    mac: Option<String>,
}

/// The arguments of `fipple phone config`.
#[derive(Args)]
pub(super) struct Config {
    /// The account's name or ID
    account: String,
    /// The phone's username, name or ID
    phone: String,
    /// A file with lines of `name = value` to add to its configuration. An empty one removes them
    #[arg(long, value_name = "FILE")]
    lines: Option<PathBuf>,
}

/// Checks a MAC address that somebody has typed.
pub(super) fn mac(text: &str) -> Result<String, String> {
    let device = json!({ "mac_address": text });
    let digits = device.as_object().and_then(mac_address);
    digits.ok_or_else(|| "write 12 hexadecimal digits, such as 80:5e:c0:12:34:56".to_owned())
}

pub(super) async fn site(
    client: &Client,
    host: &Host,
    wanted: Site,
    json: bool,
) -> Result<(), Error> {
    let Site { account, url, registrar, if_missing } = wanted;
    if !url.starts_with("https://") {
        let advice =
            "--url must start with https://, because the configuration contains a password";
        return Err(Error::Usage(advice.to_owned()));
    }
    let account = find_account(client, &account).await?;
    let id = &account.id;
    if if_missing.if_missing {
        let fields = client.get(&account.path()).await?;
        if Account::new(id, Document::of(&fields).0).provisioning_secret().is_some() {
            let what = format!("the provisioning address of {}", account.name);
            return if_missing.found(&Existing { what, id, advice: String::new() }, json);
        }
    }
    let mut key = [0; KEY_BYTES];
    host.random.fill(&mut key).map_err(Error::io("generate a key"))?;
    let key = to_hex(&key);
    let mut settings = json!({ "url": url, "secret": key });
    if let Some(registrar) = registrar {
        settings["registrar"] = registrar.into();
    }
    client.patch(&account.path(), json!({ "provision": settings })).await?;
    let address = format!("{}/provision/{id}/{key}/", url.trim_end_matches('/'));
    if json {
        return print_json(&json!({ "url": address }));
    }
    print(&address)
}

pub(super) async fn again(client: &Client, wanted: Again, json: bool) -> Result<(), Error> {
    let Again { account, phone, mac } = wanted;
    let account = find_account(client, &account).await?;
    let device = find_phone(client, &account, &phone).await?;
    let mut change = json!({ "provision": { "secret": null, "since_ms": null } });
    if let Some(mac) = mac {
        change["mac_address"] = mac.into();
    }
    let changed = client.patch(&device.path, change).await?;
    if json {
        return print_json(&changed);
    }
    print("the phone can fetch its configuration again: restart it")
}

view! {
    /// The response of `admin_password`.
    struct AdminLogin {
        password: Option<&'a str> = "password";
    }
}

pub(super) async fn config(client: &Client, wanted: Config, json: bool) -> Result<(), Error> {
    let account = find_account(client, &wanted.account).await?;
    let path = find_phone(client, &account, &wanted.phone).await?.path;
    // First, because an older node lacks this route, and would store the lines without using them.
    let login = client.get(&format!("{path}/admin_password")).await?;
    let password = AdminLogin(Document::of(&login).0).password();
    let device = match wanted.lines {
        Some(file) => {
            let text = files::read(&file)?;
            let lines: Vec<_> = text.trim_start_matches(files::BYTE_ORDER_MARK).lines().collect();
            client.patch(&path, json!({ "provision": { "lines": lines } })).await?
        }
        None => client.get(&path).await?,
    };
    let device = Device::new("", device.as_object().unwrap_or(no_fields()));
    let lines: Vec<_> = device.own_lines().collect();
    if json {
        return print_json(&json!({ "password": password, "lines": lines }));
    }
    let password = password.unwrap_or("not provisioned");
    print(format!("admin password: {password}\n{}", lines.join("\n")).trim_end())
}
