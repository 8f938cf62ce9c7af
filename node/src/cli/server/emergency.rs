//! `fipple emergency`: an account's addresses, whom it alerts, and its emergency calls.

use clap::{Args, Subcommand};
use fipple_pbx::location::{LOCATION, SITES};
use fipple_rest::account::{EmergencyCall, EmergencyStatus, PhoneLocation};
use fipple_rest::operator::Notice;
use fipple_rest::read;
use fipple_store::journal::time_text;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::{find_account, find_phone};
use crate::cli::output::{print, print_json};
use crate::cli::table::{Table, cell};

pub(crate) const EXAMPLES: &str = "\
fipple sends the callback number as the caller ID. Register its address with your carrier.

Examples:
  fipple emergency show Office
  fipple emergency address Office --street '1 Main St' --city Chicago --callback +13125550100
  fipple emergency phone Office 101 --site Warehouse --room 'Dock 2'
  fipple emergency notify Office 100 security@example.com";

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Show what would go wrong, whom a call alerts, and each phone's address
    Show(Account),
    /// Set or change the main address, that of another site, or a phone's own
    Address(Address),
    /// Place a phone at a site, or without --site at the main address
    Phone {
        #[command(flatten)]
        account: Account,
        /// The phone's username, name or ID
        phone: String,
        /// The site's name
        #[arg(long)]
        site: Option<String>,
        /// Floor and room
        #[arg(long)]
        room: Option<String>,
    },
    /// Replace the list of people to alert
    Notify {
        #[command(flatten)]
        account: Account,
        /// Email addresses, and people by name or extension
        #[arg(required_unless_present = "nobody")]
        recipients: Vec<String>,
        /// Empty the list
        #[arg(long, conflicts_with = "recipients")]
        nobody: bool,
    },
    /// List the emergency calls of the last 30 days
    Calls(Account),
}

#[derive(Args, Default)]
pub(crate) struct Account {
    /// The account's name or ID
    account: String,
}

#[derive(Args, Default)]
#[command(group = clap::ArgGroup::new("change").required(true).multiple(true))]
pub(crate) struct Address {
    #[command(flatten)]
    account: Account,
    /// The name of another site
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    site: Option<String>,
    /// A phone with its own address, such as in a home office
    #[arg(long, conflicts_with = "site")]
    phone: Option<String>,
    /// Street and number
    #[arg(long, group = "change")]
    street: Option<String>,
    /// Floor, suite or room
    #[arg(long, group = "change")]
    room: Option<String>,
    /// The city
    #[arg(long, group = "change")]
    city: Option<String>,
    /// The state or region
    #[arg(long, group = "change")]
    region: Option<String>,
    /// The postal code
    #[arg(long, group = "change")]
    postal_code: Option<String>,
    /// The DID that the carrier has registered for this address, such as +13125550100
    #[arg(long, group = "change")]
    callback: Option<String>,
    /// Delete the address
    #[arg(long, group = "change")]
    #[arg(conflicts_with_all = ["street", "room", "city", "region", "callback"])]
    remove: bool,
}

pub(crate) async fn run(client: &Client, command: Command, json: bool) -> Result<(), Error> {
    let (Command::Show(named)
    | Command::Calls(named)
    | Command::Phone { account: named, .. }
    | Command::Address(Address { account: named, .. })
    | Command::Notify { account: named, .. }) = &command;
    let account = find_account(client, &named.account).await?;
    let path = account.path();
    let place_phone = async |phone: &str, location: Value| {
        let phone = find_phone(client, &account, phone).await?;
        client.patch(&phone.path, json!({ LOCATION: location })).await
    };
    match command {
        Command::Show(_) => {}
        Command::Calls(_) => {
            let calls = client.get(&format!("{path}/emergency_calls")).await?;
            return if json { print_json(&calls) } else { print(&calls_text(read(&calls)?)) };
        }
        Command::Address(address) => {
            let fields = if address.remove { Value::Null } else { address.patch() };
            match (address.phone, address.site) {
                (Some(phone), _) => place_phone(&phone, fields).await?,
                (_, Some(site)) => client.patch(&path, json!({ SITES: { site: fields } })).await?,
                _ => client.patch(&path, json!({ LOCATION: fields })).await?,
            };
        }
        Command::Phone { phone, site, room, .. } => {
            let mut fields = Address { room, ..Address::default() }.fields();
            fields["site"] = site.into();
            place_phone(&phone, fields).await?;
        }
        Command::Notify { recipients, .. } => {
            let (emails, people): (Vec<_>, Vec<_>) =
                recipients.into_iter().partition(|one| one.contains('@'));
            let mut users = Vec::new();
            for person in people {
                users.push(super::people::id_of(client, &account.id, person).await?);
            }
            let change = json!({ "emergency_alerts": { "emails": emails, "users": users } });
            client.patch(&path, change).await?;
        }
    }
    let status = client.get(&format!("{path}/emergency")).await?;
    if json { print_json(&status) } else { print(&status_text(read(&status)?)) }
}

/// Warns if a change has left a callback number dead. The change stands even if this check fails.
pub(crate) async fn warn_of_callbacks(client: &Client, account: &str) {
    let Ok(account) = find_account(client, account).await else { return };
    let path = format!("{}/emergency", account.path());
    let status = client.get(&path).await.unwrap_or_default();
    let Ok(EmergencyStatus { problems, .. }) = read(&status) else { return };
    for Notice { key, title, effect, remedy, .. } in problems {
        let kind = key.split('/').next();
        if matches!(kind, Some("emergency_unreachable" | "emergency_suspended")) {
            let [title, effect, remedy] = [title, effect, remedy].map(printable);
            eprintln!("warning: {title}\n  {effect}\n  {remedy}");
        }
    }
}

impl Address {
    /// Changes the given fields. Street and city together are a move, which keeps only the number.
    fn patch(&self) -> Value {
        let (mut patch, is_move) = (self.fields(), self.street.is_some() && self.city.is_some());
        if let Some(fields) = patch.as_object_mut() {
            fields.retain(|name, value| !value.is_null() || is_move && name != "callback_number");
        }
        patch
    }

    /// A patch that leaves nothing of the old address.
    fn fields(&self) -> Value {
        json!({
            "site": null,
            "street_address": self.street,
            "extended_address": self.room,
            "locality": self.city,
            "region": self.region,
            "postal_code": self.postal_code,
            "callback_number": self.callback,
        })
    }
}

/// Tenants write these texts, and a terminal obeys control characters.
fn printable(text: String) -> String {
    cell(&text.replace(char::is_control, " "))
}

fn status_text(EmergencyStatus { phones, emails, problems, .. }: EmergencyStatus) -> String {
    let mut table = Table::new(["PHONE", "SITE", "CALLBACK", "ADDRESS"]);
    for PhoneLocation { name, site, callback_number, address, .. } in phones {
        table.row([name, site, callback_number, address].map(printable));
    }
    let mut paragraphs = vec![table.render()];
    paragraphs.extend((!emails.is_empty()).then(|| format!("Alerts go to {}", emails.join(", "))));
    paragraphs.extend(problems.into_iter().map(|Notice { severity, title, remedy, .. }| {
        format!("{}: {}\n  {}", severity.word(), printable(title), printable(remedy))
    }));
    paragraphs.join("\n\n")
}

fn calls_text(calls: Vec<EmergencyCall>) -> String {
    if calls.is_empty() {
        return "No emergency calls in the last 30 days.".to_owned();
    }
    let mut table = Table::new(["TIME (UTC)", "DIALED", "PHONE", "CALLBACK", "ADDRESS"]);
    for call in calls {
        table.row([
            time_text(call.started_at_ms),
            printable(call.number) + if call.is_test { " (test)" } else { "" },
            printable(call.device_name),
            printable(call.callback_number),
            printable(call.address),
        ]);
    }
    table.render()
}
