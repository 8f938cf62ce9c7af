//! `fipple account create`, `fipple phone add` and `fipple phones`.

use clap::{Args, Subcommand};
use fipple_callflow::number::{country_of, normalized};
use fipple_callflow::system_timezone;
use serde_json::{Value, json};

use super::account_switches;
use super::client::{Client, segment};
use super::listings::list;
use super::output::{print, print_json};
use super::table::{Table, moment, or_dash};
use crate::Error;
use crate::base::passwords;
use crate::net::Host;
use crate::pbx::emergency_numbers;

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
    },
    /// Add the usual star codes: voicemail, forwarding, pickup, parking and others
    #[command(after_help = super::features::EXAMPLES)]
    Features {
        /// The account's name or ID
        account: String,
    },
    /// Add an example company: a main number with hours, holidays, night service and a menu
    #[cfg(feature = "console")]
    #[command(after_help = super::example::HELP)]
    Example(super::example::Example),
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
    #[cfg(feature = "webhooks")]
    #[command(after_help = super::allow::HELP)]
    Allow(super::allow::Allow),
    /// Let desk phones fetch their configuration
    #[command(after_help = super::provision::EXAMPLES)]
    Provision(super::provision::Site),
    /// Show or choose the primary and backup server of the phones
    #[command(after_help = account_switches::HELP)]
    Switches(account_switches::Switches),
    /// Print DNS SRV records for the primary and backup server
    Dns(account_switches::Dns),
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
}

pub(super) async fn account(
    client: &Client,
    host: &Host,
    command: Account,
    json: bool,
) -> Result<(), Error> {
    let (name, realm, timezone, parent) = match command {
        Account::Create { name, realm, timezone, parent } => (name, realm, timezone, parent),
        Account::Limit { account, calls } => return limit(client, &account, calls, json).await,
        Account::Features { account } => return super::features::add(client, &account, json).await,
        #[cfg(feature = "console")]
        Account::Example(wanted) => return super::example::add(client, wanted, json).await,
        #[cfg(feature = "webhooks")]
        Account::Allow(wanted) => return super::allow::run(client, wanted, json).await,
        Account::Switches(wanted) => return account_switches::switches(client, wanted, json).await,
        Account::Dns(wanted) => return account_switches::dns(client, wanted, json).await,
        Account::Provision(site) => return super::provision::site(client, host, site, json).await,
    };
    let timezone = timezone.unwrap_or_else(system_timezone);
    let fields = json!({ "name": name, "realm": realm, "timezone": timezone });
    let path = match parent {
        Some(parent) => {
            format!("/v2/accounts/{}", segment(text(&find_account(client, &parent).await?, "id")))
        }
        None => "/v2/accounts".to_owned(),
    };
    let created = client.put(&path, fields).await?;
    if json {
        return print_json(&created);
    }
    let id = text(&created, "id");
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
    let path = format!("/v2/accounts/{}/limits", segment(text(&account, "id")));
    let limits = client.patch(&path, json!({ "resource_consuming_calls": calls.0 })).await?;
    if json {
        return print_json(&limits);
    }
    let name = text(&account, "name");
    print(&match calls.0 {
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
    let Add { account, extension, name, number, mac, zone } = match command {
        Phone::Add(add) => add,
        Phone::Provision(again) => return super::provision::again(client, again, json).await,
        Phone::Remove { account, phone } => return remove(client, &account, &phone, json).await,
    };
    let account = find_account(client, &account).await?;
    let path = format!("/v2/accounts/{}", segment(text(&account, "id")));
    let fields = client.get(&path).await?;
    let country = fields.as_object().map(emergency_numbers::country).unwrap_or_default();
    let mut numbers = std::iter::once(&extension).chain(&number);
    if let Some(why) = numbers.find_map(|number| emergency_numbers::refusal(number, &country)) {
        return Err(Error::Usage(why));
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
    let ring = json!({ "module": "device", "data": { "id": device["id"] }, "children": {} });
    let numbers: Vec<_> = std::iter::once(&extension).chain(&number).collect();
    let callflow = json!({ "name": extension, "numbers": numbers, "flow": ring });
    if let Err(error) = client.put(&format!("{path}/callflows"), callflow).await {
        // Without its extension, the phone would only be in the way of the next attempt.
        let device = format!("{path}/devices/{}", segment(text(&device, "id")));
        client.send_for_data(hyper::Method::DELETE, &device).await?;
        return Err(error);
    }
    for number in &number {
        assign_number(client, &path, &normalized(number, &country)).await;
    }
    let shown = json!({
        "id": device["id"],
        "username": extension,
        "password": password,
        "realm": account["realm"],
        "server": servers["primary"]["address"],
        "backup_server": servers["backup"]["address"],
    });
    if json {
        return print_json(&shown);
    }
    let server = shown["server"].as_str().unwrap_or("the address of the switch");
    let backup = shown["backup_server"].as_str().map_or_else(String::new, |backup| {
        format!("backup     {backup}\nexpiry     {} seconds\n", servers["expiry_seconds"])
    });
    print(&format!(
        "username   {extension}\npassword   {password}\nrealm      {}\nregistrar  {server}, as \
         outbound proxy\n{backup}",
        text(&shown, "realm")
    ))
}

/// A sub-account on its parent's trunk only gets calls to the numbers that are assigned to it.
async fn assign_number(client: &Client, path: &str, number: &str) {
    let escaped = segment(number);
    let parents = client.get(&format!("{path}/tree")).await.unwrap_or_default();
    let route = client.get(&format!("{path}/route?from=%2B1&number={escaped}")).await;
    if list(&parents).next().is_some()
        && route.is_ok_and(|route| route["refusal"]["code"] == "foreign_number")
        && let Err(error) = client
            .put(&format!("{path}/phone_numbers/{escaped}"), json!({ "provisional": true }))
            .await
    {
        eprintln!("warning: {number} will not ring until it is assigned to this account: {error}");
    }
}

/// The device with this username, name or ID.
pub(super) async fn find_phone(
    client: &Client,
    account: &Value,
    wanted: &str,
) -> Result<Value, Error> {
    let path = format!("/v2/accounts/{}/devices?paginate=false", segment(text(account, "id")));
    let devices = client.get(&path).await?;
    let found = ["id", "username", "name"].map(|field| {
        list(&devices).filter(|device| text(device, field) == wanted).collect::<Vec<_>>()
    });
    let listing = format!("To list them:  fipple phones {}", quoted(text(account, "name")));
    match found.iter().find(|some| !some.is_empty()).map(Vec::as_slice) {
        Some([device]) => Ok((*device).clone()),
        Some(_) => Err(Error::Usage(format!("several phones are {wanted:?}: name the username"))),
        None => Err(Error::Usage(format!("there is no phone {wanted:?}. {listing}"))),
    }
}

/// `fipple phone remove`
async fn remove(client: &Client, account: &str, wanted: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let phone = find_phone(client, &account, wanted).await?;
    let (path, id) =
        (format!("/v2/accounts/{}", segment(text(&account, "id"))), text(&phone, "id"));
    let delete = async |collection: &str, id: &str| {
        let path = format!("{path}/{collection}/{}", segment(id));
        client.send_for_data(hyper::Method::DELETE, &path).await
    };
    let mut removed = delete("devices", id).await?;
    let mut lines = vec![format!("removed the phone {}", text(&phone, "name"))];
    let callflows = client.get(&format!("{path}/callflows?paginate=false&full_docs=true")).await?;
    let (mut deleted, mut kept) = (Vec::new(), Vec::new());
    for callflow in list(&callflows).filter(|one| one["flow"].to_string().contains(id)) {
        let (flow, name) = (&callflow["flow"], text(callflow, "name"));
        let is_last = flow["children"].as_object().is_none_or(serde_json::Map::is_empty);
        if flow["module"] == "device" && is_last {
            delete("callflows", text(callflow, "id")).await?;
            let numbers = list(&callflow["numbers"]).filter_map(Value::as_str);
            lines.extend(numbers.map(|number| format!("{number} rings nobody")));
            deleted.push(text(callflow, "id"));
        } else {
            lines.push(format!("the callflow {name} still names it: choose another phone there"));
            kept.push(text(callflow, "id"));
        }
    }
    #[cfg(feature = "console")]
    if !json {
        super::emergency::warn_of_callbacks(client, text(&account, "id")).await;
    }
    (removed["deleted_callflows"], removed["named_by"]) = (json!(deleted), json!(kept));
    if json { print_json(&removed) } else { print(&lines.join("\n")) }
}

/// Lists phones, and where each is registered.
pub(super) async fn phones(
    client: &Client,
    account: Option<String>,
    json: bool,
) -> Result<(), Error> {
    let mut query = match account {
        Some(account) => {
            let account = find_account(client, &account).await?;
            Some(format!("?account={}", segment(text(&account, "id"))))
        }
        None => Some(String::new()),
    };
    let (mut phones, mut refused) = (Vec::new(), Value::Null);
    while let Some(wanted) = query {
        let page = client.get_envelope(&format!("/v2/phones{wanted}")).await?;
        query = page["next"].as_str().map(|next| format!("?after={}", segment(next)));
        refused = page["refused_logins"].clone();
        phones.extend(list(&page["data"]).map(|phone| {
            let now = |field: &str| Some(&phone[field]).filter(|_| phone["registered"] == true);
            json!({
                "account": phone["account"],
                "name": phone["name"],
                "username": phone["username"],
                "id": phone["device_id"],
                "switch": now("switch"),
                "address": now("address"),
                "enabled": phone["enabled"],
                "reason": phone["reason"],
                "problem": problem(phone, &refused, client.now_ms()),
            })
        }));
    }
    phones.sort_by_cached_key(|phone| {
        let username = text(phone, "username");
        (text(phone, "account").to_lowercase(), username.len(), username.to_owned())
    });
    if json {
        return print_json(&phones.into());
    }
    let mut table = Table::new(["ACCOUNT", "PHONE", "STATE", "SWITCH", "ADDRESS", "PROBLEM"]);
    for phone in &phones {
        let state = match (phone["enabled"] == true, phone["switch"].is_string()) {
            (false, _) => "disabled",
            (true, true) => "registered",
            (true, false) if phone["reason"] == "unreachable" => "unreachable",
            (true, false) if phone["reason"] == "username_conflict" => "conflict",
            (true, false) => "not registered",
        };
        let cell = |field: &str| or_dash(phone[field].as_str());
        let state = state.to_owned();
        let (switch, address) = (cell("switch"), cell("address"));
        let name = match (text(phone, "username"), cell("name")) {
            (username, name) if username.is_empty() || username == name => name,
            (username, name) => format!("{username} {name}"),
        };
        table.row([cell("account"), name, state, switch, address, cell("problem")]);
    }
    print(&table.render())?;
    for login in list(&refused) {
        let [username, realm, address] = ["username", "realm", "address"].map(|at| text(login, at));
        let unknown = if login["is_realm_known"] == true { "username" } else { "realm" };
        let when = moment(login["at_ms"].as_u64().unwrap_or_default(), client.now_ms());
        eprintln!("refused {when} from {address}: {username}@{realm} has an unknown {unknown}");
    }
    Ok(())
}

/// Why a phone cannot be reached, and what to do about it.
fn problem(state: &Value, refused: &Value, now_ms: u64) -> Option<String> {
    let when = || {
        let since_ms = state["since_ms"].as_u64().unwrap_or_default();
        moment(since_ms, now_ms)
    };
    let from = match text(state, "address") {
        "" => String::new(),
        address => format!(" from {address}"),
    };
    Some(match text(state, "reason") {
        "refused" => format!("wrong password or username {}{from}", when()),
        "username_conflict" => "another phone has its username and gets its calls".to_owned(),
        "logged_out" => format!("logged out {}", when()),
        "silent" => format!("stopped answering {}: check its power and network", when()),
        "unreachable" => format!("stopped answering pings {}: check its power and network", when()),
        "sip_down" => format!("SIP is down on {}: see `fipple notices`", text(state, "switch")),
        "switch_unreachable" => format!("no node reaches its switch {}", text(state, "switch")),
        "never_registered" => {
            let is_it = |login: &&Value| {
                login["username"] == state["username"] && login["is_realm_known"] == false
            };
            match list(refused).find(is_it) {
                Some(login) if login["realm"] == state["realm"] => {
                    "its branch does not serve this account: see `fipple zones`".to_owned()
                }
                Some(login) => format!(
                    "a phone at {} has the wrong realm {}: enter that of the account",
                    text(login, "address"),
                    text(login, "realm")
                ),
                None => "never registered: enter the switch's address on it".to_owned(),
            }
        }
        _ => return None,
    })
}

/// The account with this name or ID.
pub(super) async fn find_account(client: &Client, wanted: &str) -> Result<Value, Error> {
    let accounts = client.get("/v2/accounts?paginate=false").await?;
    let is_it = |account: &&Value| {
        text(account, "id") == wanted || text(account, "name").eq_ignore_ascii_case(wanted)
    };
    list(&accounts).find(is_it).cloned().ok_or_else(|| {
        Error::Usage(format!(
            "there is no account {wanted:?}. To create it:  fipple account create {} --realm REALM",
            quoted(wanted)
        ))
    })
}

/// A name as one word for the shell.
pub(super) fn quoted(name: &str) -> String {
    let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter));
    if is_plain { name.to_owned() } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

/// The text in a field; empty if there is none.
pub(super) fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}
