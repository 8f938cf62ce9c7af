//! `fipple carrier add`, `fipple carrier remove` and `fipple carriers`.

use std::time::Duration;

use clap::{Args, Subcommand};
use fipple_model::{Callflow, Document, Party, Summary, no_fields};
use fipple_rest::account::GatewayState;
use fipple_rest::operator::{ManagedSwitch, Switch, SwitchApiResult};
use fipple_rest::read;
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::client::{Client, segment};
use super::listings::all_switches;
use super::lookup::{ListedAccount, find_account, list_accounts, quoted};
use super::output::{print, print_json};
use super::table::{Table, cell, or_dash};
use crate::Error;
use crate::net::Host;
use crate::pbx::carriers::state::{
    FAILURES, GATEWAYS, Switches, reason_commands, running, states_of_carrier,
};
use crate::pbx::carriers::{ADDRESSES, GatewayPosition, Network, problem};
use crate::store::documents::database_of;

/// How long `carrier add` waits for a new gateway to come up, and how often it looks.
const STATE_PAUSE: Duration = Duration::from_millis(500);
const STATE_LOOKS: usize = 20;

/// The port of SIP, with which a name is looked up that has none.
const SIP_PORT: u16 = 5060;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple carrier add Office telco --server sip.telco.example --username 4930123456
  fipple carrier add Office backup --server 192.0.2.10 --address 198.51.100.0/24
  fipple carriers

With a username, the switch registers with the carrier. Without one, the carrier has to know the
switch by its address, and you may have to name the addresses from which it sends calls.

Afterwards, the phones of the account can call outside. Give a phone a number with
`fipple phone add --number`.";

#[derive(Subcommand)]
pub(super) enum Carrier {
    /// Add a carrier, which connects an account with the public telephone network
    #[command(after_help = EXAMPLES)]
    Add(Box<Add>),
    /// Remove a carrier. Calls through it go on
    Remove {
        /// The account's name or ID
        account: String,
        /// The carrier's name or ID
        carrier: String,
    },
}

#[derive(Args)]
pub(super) struct Add {
    /// The account's name or ID. Accounts below it without a carrier of their own use it too
    account: String,
    /// The carrier's name
    name: String,
    /// The carrier's server
    #[arg(long, value_name = "HOST[:PORT]")]
    server: String,
    /// The username, if the switch has to register
    #[arg(long)]
    username: Option<String>,
    /// The password. Every user of this machine can see flags, so prefer the variable
    #[arg(long, env = "FIPPLE_CARRIER_PASSWORD", hide_env_values = true)]
    password: Option<String>,
    /// An address or a network from which the carrier sends calls. Repeat it for more [default:
    /// without a username, the server's addresses]
    #[arg(long, value_name = "ADDRESS")]
    address: Vec<String>,
    /// A prefix for each dialled number, such as 00
    #[arg(long)]
    prefix: Option<String>,
    /// The only switch that uses this carrier. Repeat it for more [default: all]
    #[arg(long, value_name = "NAME")]
    switch: Vec<String>,
    /// Whether one switch registers at a time, with failover, or every switch [default: single,
    /// except for switches named with --switch or in a node's settings]
    #[arg(long, value_name = "MODE", value_parser = ["single", "every"], requires = "username")]
    registration: Option<String>,
    /// Do not ask the server for a sign of life. For carriers that ignore OPTIONS requests
    #[arg(long)]
    no_ping: bool,
    /// The order in which carriers are tried, from 0 to 100
    #[arg(long, value_name = "NUMBER", default_value_t = 50)]
    order: u8,
    /// The only caller ID that the carrier accepts [default: that of each caller]
    #[arg(long, value_name = "NUMBER")]
    caller_id: Option<String>,
    /// How the carrier wants numbers [default: e164, such as +4930123456]
    #[arg(long, value_name = "FORMAT", value_parser = fipple_callflow::NUMBER_FORMATS)]
    format: Option<String>,
    /// How many calls it takes at a time, from each switch [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls: Option<u16>,
    /// How many calls each switch may begin in a second [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls_per_second: Option<u16>,
}

pub(super) async fn carrier(
    client: &Client,
    host: &Host,
    command: Carrier,
    json: bool,
) -> Result<(), Error> {
    match command {
        Carrier::Add(add) => create(client, host, *add, json).await,
        Carrier::Remove { account, carrier } => remove(client, &account, &carrier, json).await,
    }
}

async fn create(client: &Client, host: &Host, add: Add, json: bool) -> Result<(), Error> {
    if add.username.is_some() && add.password.is_none() {
        let detail = "give the carrier's password in the variable FIPPLE_CARRIER_PASSWORD";
        return Err(Error::Usage(detail.to_owned()));
    }
    let account = find_account(client, &add.account).await?;
    let (id, path) = (&account.id, account.path());
    let (server, port) = server(&add.server)?;
    let addresses = addresses(host, &add, server, port).await?;
    let mut gateway = json!({ "server": server });
    let optional = [
        ("port", port.map(Value::from)),
        ("username", add.username.map(Value::from)),
        ("password", add.password.clone().map(Value::from)),
        ("prefix", add.prefix.map(Value::from)),
        ("invite_format", add.format.clone().map(Value::from)),
        ("caller_id_format", add.format.map(Value::from)),
        ("ping", add.no_ping.then(|| false.into())),
    ];
    for (name, value) in optional {
        if let Some(value) = value {
            gateway[name] = value;
        }
    }
    let carrier = json!({
        "name": add.name,
        "gateways": [gateway],
        "weight_cost": add.order,
        "switches": add.switch,
        "registration": add.registration,
        "caller_id_number": add.caller_id,
        "calls": add.calls,
        "calls_per_second": add.calls_per_second,
    });
    let mut complete = carrier.as_object().cloned().unwrap_or_default();
    complete.insert(ADDRESSES.to_owned(), json!(addresses));
    let place = GatewayPosition { account: id, carrier: "new", index: 0 };
    if let Some(problem) = problem(&complete, place, add.password.as_deref()) {
        return Err(Error::Usage(problem.to_string()));
    }
    let created = client.put(&format!("{path}/resources"), carrier).await?;
    let carrier = Summary::of(&created).id();
    if !addresses.is_empty() {
        let document = document_path(id, carrier);
        let allowed = json!({ ADDRESSES: addresses });
        client.write(Method::PATCH, &document, &allowed, None).await?;
    }
    let has_outside_line = open_outside_line(client, &path).await?;
    let mut states = Vec::new();
    for _ in 0..STATE_LOOKS {
        states = states_of(client, std::slice::from_ref(&account), Some(carrier)).await?;
        if !states.iter().any(|(_, gateway)| gateway.is_pending()) {
            break;
        }
        sleep(STATE_PAUSE).await;
    }
    if json {
        return print_json(&json!({ "id": carrier, "gateways": as_json(&states) }));
    }
    print(&table(&states).render())?;
    if has_outside_line {
        let name = &account.name;
        print(&format!("The phones of {name} can call outside numbers."))?;
    }
    let settings = client.get(&path).await?;
    let party = Party::of(no_fields(), None, Document::of(&settings).0);
    if add.caller_id.is_none() && party.caller_id("external").number.is_empty() {
        print(
            "The account has no caller ID, and many carriers refuse calls without one. Set its \
             main number on the console's page Office, or add the carrier with --caller-id.",
        )?;
    }
    Ok(())
}

/// The server and its port.
fn server(text: &str) -> Result<(&str, Option<u16>), Error> {
    let wrong = || Error::Usage(format!("{text:?} is not a server: write HOST or HOST:PORT"));
    let (host, port) = match text.rsplit_once(':') {
        // An IPv6 address without a port has colons too.
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, Some(port)),
        _ => (text, None),
    };
    let port = port.map(|port| port.parse::<u16>().map_err(|_| wrong())).transpose()?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    (!host.is_empty()).then_some((host, port)).ok_or_else(wrong)
}

/// What the operator allows with the command: the addresses that he names, and for a carrier that
/// knows the switch by its address also the server, with its addresses of today.
async fn addresses(
    host: &Host,
    add: &Add,
    server: &str,
    port: Option<u16>,
) -> Result<Vec<String>, Error> {
    let mut addresses = add.address.clone();
    if let Some(wrong) = addresses.iter().find(|one| one.parse::<Network>().is_err()) {
        return Err(Error::Usage(format!(
            "{wrong:?} is not an address such as 192.0.2.10, nor a network such as 198.51.100.0/24"
        )));
    }
    if add.username.is_some() {
        return Ok(addresses);
    }
    addresses.push(server.to_owned());
    if server.parse::<std::net::IpAddr>().is_err() {
        let place = format!("{server}:{}", port.unwrap_or(SIP_PORT));
        let found = host.network.resolve(&place).await;
        let found = found.map_err(Error::io(format!("find the address of {server}")))?;
        addresses.extend(found.iter().map(|one| one.ip().to_string()));
    }
    addresses.dedup();
    Ok(addresses)
}

/// Lets phones call numbers outside, unless a callflow decides that already. Whether it had to.
async fn open_outside_line(client: &Client, path: &str) -> Result<bool, Error> {
    let callflows = client.get(&format!("{path}/callflows?paginate=false")).await?;
    if Summary::all(&callflows).any(|one| Callflow(one.0).has_number("no_match")) {
        return Ok(false);
    }
    let flow = json!({ "module": "resources", "data": {}, "children": {} });
    let callflow = json!({ "name": "Outside", "numbers": ["no_match"], "flow": flow });
    client.put(&format!("{path}/callflows"), callflow).await?;
    Ok(true)
}

async fn remove(client: &Client, account: &str, wanted: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let path = format!("{}/resources", account.path());
    let carriers = client.get(&format!("{path}?paginate=false")).await?;
    let is_it = |one: &Summary<'_>| one.id() == wanted || one.name() == wanted;
    let found: Vec<_> = Summary::all(&carriers).filter(is_it).collect();
    let [carrier] = found[..] else {
        let name = quoted(&account.name);
        return Err(Error::Usage(match found.len() {
            0 => format!("{name} has no carrier {wanted:?}. To list them:  fipple carriers {name}"),
            _ => format!("{name} has several carriers {wanted:?}: name one by its ID"),
        }));
    };
    let id = segment(carrier.id());
    let removed = client.send_for_data(Method::DELETE, &format!("{path}/{id}")).await?;
    warn_of_emergency_routes(client, &format!("{}-{id}-", account.id)).await;
    if json { print_json(&removed) } else { print(&format!("removed carrier {wanted}")) }
}

/// Warns of managed switches whose emergency gateway has this prefix.
async fn warn_of_emergency_routes(client: &Client, prefix: &str) {
    // Routers and older nodes have no such route.
    let switches = client.get("/v2/managed_switches").await.unwrap_or_default();
    for switch in read::<Vec<ManagedSwitch>>(&switches).unwrap_or_default() {
        if switch.emergency_gateways().any(|gateway| gateway.starts_with(prefix)) {
            let name = &switch.name;
            eprintln!(
                "warning: switch {name} sent emergency calls through this carrier. Choose another \
                 one:  fipple switch set {name} --emergency-gateway CARRIER"
            );
        }
    }
}

/// `fipple carriers`
pub(super) async fn carriers(
    client: &Client,
    account: Option<String>,
    json: bool,
) -> Result<(), Error> {
    let accounts = match &account {
        Some(account) => vec![find_account(client, account).await?],
        None => Summary::all(&list_accounts(client).await?).map(ListedAccount::of).collect(),
    };
    let states = states_of(client, &accounts, None).await?;
    if json {
        return print_json(&as_json(&states));
    }
    if states.is_empty() {
        return print(
            "there are no carriers. To add one:  fipple carrier add ACCOUNT NAME --server HOST",
        );
    }
    print(&table(&states).render())
}

/// An account's name, and the state of one of its gateways.
type Row<'a> = (&'a str, GatewayState);

fn table(states: &[Row<'_>]) -> Table {
    let mut table = Table::new(["ACCOUNT", "CARRIER", "SERVER", "SWITCH", "STATE", "WHY"]);
    for (account, GatewayState { carrier, server, switch, state, why, .. }) in states {
        let [carrier, switch, why] = [carrier, switch, why].map(|it| or_dash(it.as_deref()));
        table.row([cell(account), carrier, server.clone(), switch, state.clone(), why]);
    }
    table
}

fn as_json(states: &[Row<'_>]) -> Value {
    let row = |(account, gateway): &Row<'_>| {
        let mut row = json!(gateway);
        row["account"] = (*account).into();
        row
    };
    states.iter().map(row).collect()
}

/// The state of each gateway of these accounts on each switch, or only those of one carrier.
async fn states_of<'a>(
    client: &Client,
    accounts: &'a [ListedAccount],
    only: Option<&str>,
) -> Result<Vec<Row<'a>>, Error> {
    let switches = switches(client).await?;
    let mut states = Vec::new();
    for account in accounts {
        let id = &account.id;
        let carriers = client.get(&format!("{}/resources?paginate=false", account.path())).await?;
        let carriers = Summary::all(&carriers).map(Summary::id);
        for carrier in carriers.filter(|carrier| only.is_none_or(|only| only == *carrier)) {
            let fields = client.get(&document_path(id, carrier)).await?;
            let Some(fields) = fields.as_object() else { continue };
            for state in states_of_carrier((id, carrier), fields, &switches) {
                states.push((account.name.as_str(), state));
            }
        }
    }
    Ok(states)
}

/// The document with the fields that only operators see.
fn document_path(account: &str, document: &str) -> String {
    let database = database_of(account);
    format!("/v2/databases/{}/documents/{}", segment(&database), segment(document))
}

/// Asks all attached switches for their gateways.
async fn switches(client: &Client) -> Result<Switches, Error> {
    let mut switches = Switches::new();
    let all = all_switches(client).await?;
    for Switch { name, .. } in all.iter().filter(|it| it.attached_to.is_some() && !it.is_foreign) {
        let path = format!("/v2/cluster/switches/{}/api", segment(name));
        let ask = async |command: String| {
            let answer = client.post(&path, json!({ "command": command })).await?;
            Ok::<_, Error>(read::<SwitchApiResult>(&answer)?.result.trim().to_owned())
        };
        let mut gateways =
            running(&ask(GATEWAYS.to_owned()).await?, &ask(FAILURES.to_owned()).await?);
        for (command, gateway) in reason_commands(&mut gateways) {
            gateway.explain(&ask(command).await?);
        }
        switches.insert(name.to_owned(), gateways);
    }
    Ok(switches)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_can_have_a_port() {
        for (text, host, port) in [
            ("sip.telco.example", "sip.telco.example", None),
            ("sip.telco.example:5061", "sip.telco.example", Some(5_061)),
            ("192.0.2.10:5061", "192.0.2.10", Some(5_061)),
            ("2001:db8::1", "2001:db8::1", None),
            ("[2001:db8::1]:5061", "2001:db8::1", Some(5_061)),
            ("[2001:db8::1]", "2001:db8::1", None),
        ] {
            assert_eq!(server(text).unwrap(), (host, port), "{text}");
        }
        for wrong in ["", ":5060", "telco:sip", "telco:99999"] {
            assert!(server(wrong).is_err(), "{wrong}");
        }
    }
}
