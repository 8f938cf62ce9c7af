//! `fipple account` and `fipple phone`.

use clap::{Args, Subcommand};
use fipple_base::passwords;
use fipple_callflow::number::{country_of, normalized};
use fipple_callflow::system_timezone;
use fipple_cluster::net::Host;
use fipple_model::{Callflow, Summary};
use fipple_pbx::accounts::is_same_name;
use fipple_pbx::emergency_numbers;
use fipple_rest::account::{CallRoute, RouteRefusal};
use fipple_rest::read;
use serde_json::{Value, json};

use super::account_switches;
use super::client::{Client, segment};
use super::existing::{Existing, IfMissing};
use super::lookup::{ListedAccount, find_account, find_phone, list_accounts, quoted};
use super::output::{print, print_json};
use crate::Error;

pub(super) const PHONE_EXAMPLES: &str = "\
Examples:
  fipple account create Office --realm office.example
  fipple phone add Office 101
  fipple phones Office";

#[derive(Subcommand)]
pub(super) enum Account {
    /// Create an account: an office, a customer, a family
    #[command(after_help = PHONE_EXAMPLES)]
    Create {
        /// The account's name
        name: String,
        /// The SIP realm of its phones. It need not exist in DNS
        #[arg(long)]
        realm: String,
        /// Its time zone, such as Europe/Berlin. It also says how people there dial [default: that
        /// of this machine]
        #[arg(long, value_parser = super::records::timezone)]
        timezone: Option<String>,
        /// Make it a sub-account of this account, by name or ID
        #[arg(long, value_name = "ACCOUNT")]
        parent: Option<String>,
        #[command(flatten)]
        if_missing: IfMissing,
    },
    /// Add the usual star codes: voicemail, forwarding, pickup, parking and others
    #[command(after_help = super::features::EXAMPLES)]
    Features {
        /// The account's name or ID
        account: String,
    },
    /// Add an example company: a main number with hours, holidays, night service and a menu
    #[cfg(feature = "server")]
    #[command(after_help = super::server::example::HELP)]
    Example(super::server::example::Example),
    /// Limit the simultaneous calls through carriers. Emergency calls do not count
    #[command(after_help = LIMIT_EXAMPLES)]
    Limit {
        /// The account's name or ID
        account: String,
        /// The most calls at the same time on each switch, or `none`
        #[arg(value_parser = calls)]
        calls: Calls,
    },
    /// Let the account's streams and webhooks reach an address that is not public
    #[cfg(feature = "server")]
    #[command(after_help = super::server::allow::HELP)]
    Allow(super::server::allow::Allow),
    /// Let desk phones fetch their configuration
    #[command(after_help = super::provision::EXAMPLES)]
    Provision(super::provision::Site),
    /// Show or choose the primary and backup server of the phones
    #[command(after_help = account_switches::HELP)]
    Switches(account_switches::Switches),
    /// Print DNS SRV records for the primary and backup server
    Dns(account_switches::Dns),
    /// Wait until earlier changes are in force on the account's switches
    #[cfg(feature = "server")]
    #[command(after_help = super::server::wait::HELP)]
    Wait(super::server::wait::Wait),
}

const LIMIT_EXAMPLES: &str = "\
Examples:
  fipple account limit Office 30
  fipple account limit Office none";

/// The most simultaneous calls; none if there is no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Calls(Option<u32>);

fn calls(text: &str) -> Result<Calls, String> {
    match text {
        "none" => Ok(Calls(None)),
        number => number
            .parse()
            .map(|most| Calls(Some(most)))
            .map_err(|_| "write how many calls, such as 10, or none".to_owned()),
    }
}

#[derive(Subcommand)]
pub(super) enum Phone {
    /// Add a phone with an extension, and print what to enter on it
    #[command(after_help = PHONE_EXAMPLES)]
    Add(Add),
    /// Let a desk phone fetch its configuration again, after a reset or a replacement
    Provision(super::provision::Again),
    /// Show a desk phone's admin password and custom lines, or replace the lines
    Config(super::provision::Config),
    /// Remove a phone, and the extension that rings only this phone
    Remove {
        /// The account's name or ID
        account: String,
        /// The phone's username, name or ID
        phone: String,
    },
}

#[derive(Args)]
pub(super) struct Add {
    /// The account's name or ID
    account: String,
    /// The extension, which is also the username
    extension: String,
    /// The phone's name [default: the extension]
    #[arg(long)]
    name: Option<String>,
    /// A number in the public telephone network that rings the phone, such as +13125550100. Repeat
    /// it for more
    #[arg(long)]
    number: Vec<String>,
    /// Its MAC address, so that it can fetch its configuration: see `fipple account provision`
    #[arg(long, value_name = "MAC", value_parser = super::provision::mac)]
    mac: Option<String>,
    /// The zone whose switches it uses [default: an edge's own, or the account's main zone]
    #[arg(long)]
    zone: Option<String>,
    #[command(flatten)]
    if_missing: IfMissing,
}

pub(super) async fn account(
    client: &Client,
    host: &Host,
    command: Account,
    json: bool,
) -> Result<(), Error> {
    let (name, realm, timezone, parent, if_missing) = match command {
        Account::Create { name, realm, timezone, parent, if_missing } => {
            (name, realm, timezone, parent, if_missing)
        }
        Account::Limit { account, calls } => return limit(client, &account, calls, json).await,
        Account::Features { account } => return super::features::add(client, &account, json).await,
        #[cfg(feature = "server")]
        Account::Example(wanted) => return super::server::example::add(client, wanted, json).await,
        #[cfg(feature = "server")]
        Account::Allow(wanted) => return super::server::allow::run(client, wanted, json).await,
        #[cfg(feature = "server")]
        Account::Wait(wanted) => return super::server::wait::run(client, wanted, json).await,
        Account::Switches(wanted) => return account_switches::switches(client, wanted, json).await,
        Account::Dns(wanted) => return account_switches::dns(client, wanted, json).await,
        Account::Provision(site) => return super::provision::site(client, host, site, json).await,
    };
    // With another realm it is somebody else's, and the node refuses the name.
    let accounts = list_accounts(client).await?;
    let is_same = |account: &Summary<'_>| {
        is_same_name(account.name(), &name)
            && account.realm().is_some_and(|own| own.eq_ignore_ascii_case(&realm))
    };
    if let Some(account) = Summary::all(&accounts).find(is_same) {
        let advice = "Another one needs its own name and realm".to_owned();
        let existing = Existing { what: format!("the account {name}"), id: account.id(), advice };
        return if_missing.found(&existing, json);
    }
    let timezone = timezone.unwrap_or_else(system_timezone);
    let fields = json!({ "name": name, "realm": realm, "timezone": timezone });
    let path = match parent {
        Some(parent) => find_account(client, &parent).await?.path(),
        None => "/v2/accounts".to_owned(),
    };
    let created = client.put(&path, fields).await?;
    if json {
        return print_json(&created);
    }
    let id = Summary::of(&created).id();
    let place = match country_of(&timezone) {
        country if country.is_empty() => format!(
            "Its time zone, {timezone}, belongs to no country, so fipple knows neither its \
             national numbers nor all emergency numbers. To correct it:\n  fipple docs put \
             account.{id} {id} '{{\"timezone\": \"Europe/Berlin\"}}' --merge"
        ),
        country => format!("Its time zone is {timezone}, and people dial as in {country}."),
    };
    let word = quoted(&name);
    print(&format!(
        "created account {name}, {id}\n{place}\nTo add a phone:  fipple phone add {word} 101"
    ))
}

/// `fipple account limit`
async fn limit(client: &Client, wanted: &str, calls: Calls, json: bool) -> Result<(), Error> {
    let account = find_account(client, wanted).await?;
    let path = format!("{}/limits", account.path());
    let limits = client.patch(&path, json!({ "resource_consuming_calls": calls.0 })).await?;
    if json {
        return print_json(&limits);
    }
    let name = &account.name;
    print(&match calls.0 {
        Some(1) => format!("{name} can make one call through carriers at a time"),
        Some(most) => format!("{name} can make {most} calls through carriers at the same time"),
        None => format!("{name} can make any number of calls through carriers"),
    })
}

pub(super) async fn phone(
    client: &Client,
    host: &Host,
    command: Phone,
    json: bool,
) -> Result<(), Error> {
    let Add { account, extension, name, number, mac, zone, if_missing } = match command {
        Phone::Add(add) => add,
        Phone::Provision(again) => return super::provision::again(client, again, json).await,
        Phone::Config(config) => return super::provision::config(client, config, json).await,
        Phone::Remove { account, phone } => return remove(client, &account, &phone, json).await,
    };
    let account = find_account(client, &account).await?;
    if let Some(id) = phone_at(client, &account, &extension).await? {
        let advice = "Another one needs its own extension".to_owned();
        let existing = Existing { what: format!("the phone {extension}"), id: &id, advice };
        return if_missing.found(&existing, json);
    }
    let path = account.path();
    let fields = client.get(&path).await?;
    let country = fields.as_object().map(emergency_numbers::country).unwrap_or_default();
    let mut numbers = std::iter::once(&extension).chain(&number);
    if let Some(why) = numbers.find_map(|number| emergency_numbers::refusal(number, &country)) {
        return Err(Error::Usage(why.value));
    }
    let is_number = |text: &&String| {
        let plain = normalized(text, &country);
        let digits = plain.trim_start_matches('+');
        !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    if let Some(wrong) = number.iter().find(|text| !is_number(text)) {
        let advice = "write it like +13125550100";
        return Err(Error::Usage(format!("{wrong:?} is not a phone number: {advice}")));
    }
    let password = passwords::password(&*host.random, passwords::PHONE_PASSWORD_LENGTH)?;
    let mut device = json!({
        "name": name.as_ref().unwrap_or(&extension),
        "sip": { "username": extension, "password": password },
    });
    if let Some(mac) = mac {
        device["mac_address"] = mac.into();
    }
    let (zone, servers) = account_switches::place_phone(client, &path, zone).await?;
    if let Some(zone) = zone {
        device["zone"] = zone.into();
    }
    let device = client.put(&format!("{path}/devices"), device).await?;
    let id = Summary::of(&device).id();
    let ring = json!({ "module": "device", "data": { "id": id }, "children": {} });
    let numbers: Vec<_> = std::iter::once(&extension).chain(&number).collect();
    let callflow = json!({ "name": extension, "numbers": numbers, "flow": ring });
    if let Err(error) = add_callflow(client, &path, &extension, callflow).await {
        // Without its extension, the phone would only be in the way of the next attempt.
        let device = format!("{path}/devices/{}", segment(id));
        client.send_for_data(hyper::Method::DELETE, &device).await?;
        return Err(error);
    }
    for number in &number {
        assign_number(client, &path, &normalized(number, &country)).await;
    }
    let [server, backup] = servers.addresses();
    if json {
        return print_json(&json!({
            "id": id,
            "username": extension,
            "password": password,
            "realm": account.realm,
            "server": server,
            "backup_server": backup,
        }));
    }
    let server = server.unwrap_or("the address of the switch");
    let backup = backup.map_or_else(String::new, |backup| {
        format!("backup     {backup}\nexpiry     {} seconds\n", servers.expiry_seconds)
    });
    print(&format!(
        "username   {extension}\npassword   {password}\nrealm      {}\nregistrar  {server}, as \
         outbound proxy\n{backup}",
        account.realm.unwrap_or_default()
    ))
}

/// The ID of the phone that `phone add` has made for an extension. Without its callflow, it is only
/// in the way, and the node refuses its username.
async fn phone_at(
    client: &Client,
    account: &ListedAccount,
    extension: &str,
) -> Result<Option<String>, Error> {
    let devices = client.get(&format!("{}/devices?paginate=false", account.path())).await?;
    let Some(device) = Summary::all(&devices).find(|device| device.username() == extension) else {
        return Ok(None);
    };
    let callflows = client.get(&format!("{}/callflows?paginate=false", account.path())).await?;
    let rings = Summary::all(&callflows).any(|one| Callflow(one.0).has_number(extension));
    Ok(rings.then(|| device.id().to_owned()))
}

/// Creates a phone's callflow. One that a deleted phone has left behind passes to its successor,
/// with its other numbers.
async fn add_callflow(
    client: &Client,
    path: &str,
    extension: &str,
    mut callflow: Value,
) -> Result<(), Error> {
    let Err(error) = client.put(&format!("{path}/callflows"), callflow.clone()).await else {
        return Ok(());
    };
    let all = client.get(&format!("{path}/callflows?paginate=false&full_docs=true")).await?;
    let has_it = |one: &Summary<'_>| Callflow(one.0).numbers().any(|number| number == extension);
    let Some(holder) = Summary::all(&all).find(has_it) else { return Err(error) };
    let (old, place) = (Callflow(holder.0), format!("{path}/callflows/{}", segment(holder.id())));
    let step = old.first_step().filter(|step| step.module() == "device" && step.is_last());
    let device = step.map(|step| format!("{path}/devices/{}", segment(step.data().id())));
    if let Some(device) = device
        && let Err(Error::Answer { status: 404, .. }) = client.get(&device).await
    {
        let new = Callflow::of(&callflow).numbers();
        let numbers: std::collections::BTreeSet<_> = old.numbers().chain(new).collect();
        callflow["numbers"] = json!(numbers);
        return client.patch(&place, callflow).await.map(drop);
    }
    let Error::Answer { status, code, message } = error else { return Err(error) };
    let (name, id) = (holder.name(), holder.id());
    let message =
        format!("{message}. The callflow {name} ({id}) has {extension}: edit or delete it");
    Err(Error::Answer { status, code, message })
}

/// A sub-account on its parent's trunk only gets calls to the numbers that are assigned to it.
async fn assign_number(client: &Client, path: &str, number: &str) {
    let escaped = segment(number);
    let parents = client.get(&format!("{path}/tree")).await.unwrap_or_default();
    let route = client.get(&format!("{path}/route?from=%2B1&number={escaped}")).await;
    let refusal = route.ok().and_then(|route| read::<CallRoute>(&route).ok()?.refusal);
    if Summary::all(&parents).next().is_some()
        && refusal.is_some_and(|refusal| refusal.code == RouteRefusal::FOREIGN_NUMBER)
        && let Err(error) = client
            .put(&format!("{path}/phone_numbers/{escaped}"), json!({ "provisional": true }))
            .await
    {
        eprintln!("warning: {number} will not ring until it is assigned to this account: {error}");
    }
}

/// `fipple phone remove`
async fn remove(client: &Client, account: &str, wanted: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let phone = find_phone(client, &account, wanted).await?;
    let (path, id) = (account.path(), phone.id.as_str());
    let delete = async |collection: &str, id: &str| {
        let path = format!("{path}/{collection}/{}", segment(id));
        client.send_for_data(hyper::Method::DELETE, &path).await
    };
    let mut removed = delete("devices", id).await?;
    let mut lines = vec![format!("removed the phone {}", phone.name)];
    let callflows = client.get(&format!("{path}/callflows?paginate=false&full_docs=true")).await?;
    let (mut deleted, mut kept) = (Vec::new(), Vec::new());
    for listed in Summary::all(&callflows) {
        let (callflow, name) = (Callflow(listed.0), listed.name());
        let Some(step) = callflow.first_step() else { continue };
        if !json!(step.0).to_string().contains(id) {
            continue;
        }
        if step.module() == "device" && step.is_last() {
            delete("callflows", listed.id()).await?;
            let numbers = callflow.numbers();
            lines.extend(numbers.map(|number| format!("{number} rings nobody")));
            deleted.push(listed.id());
        } else {
            lines.push(format!("the callflow {name} still names it: choose another phone there"));
            kept.push(listed.id());
        }
    }
    #[cfg(feature = "server")]
    if !json {
        super::server::emergency::warn_of_callbacks(client, &account.id).await;
    }
    removed["deleted_callflows"] = json!(deleted);
    removed["named_by"] = json!(kept);
    if json { print_json(&removed) } else { print(&lines.join("\n")) }
}
