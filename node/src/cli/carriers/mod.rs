//! `fipple carrier` and `fipple carriers`.

mod add;
mod approval;
mod change;
mod flags;

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Subcommand;
use fipple_cluster::net::Host;
use fipple_model::Summary;
use fipple_pbx::accounts::is_same_name;
use fipple_pbx::carriers::presets;
use fipple_pbx::carriers::state::{
    FAILURES, GATEWAYS, Switches, reason_commands, running, states_of_carrier,
};
use fipple_rest::account::{GatewayState, RefusedCall, TrunkTestStep};
use fipple_rest::operator::{ManagedSwitch, Switch, SwitchApiResult};
use fipple_rest::read;
use fipple_store::documents::database_of;
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::client::{Client, segment};
use super::existing::Existing;
use super::listings::all_switches;
use super::lookup::{ListedAccount, find_account, list_accounts, quoted};
use super::output::{print, print_json};
use super::table::{Table, cell, or_dash};
use crate::Error;
use fipple_store::journal::time_text;

/// How long a command waits for a new gateway to come up, and how often it looks.
const STATE_PAUSE: Duration = Duration::from_millis(500);
const STATE_LOOKS: usize = 20;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple carrier add Office telco --server sip.telco.example --username 4930123456
  fipple carrier add Office backup --server 192.0.2.10 --address 198.51.100.0/24
  fipple carrier add Office sipgate --preset sipgate --username 1234567t0
  fipple carrier test Office telco --call +491701234567
  fipple carriers

With a username, the switch registers with the carrier. Without one, the carrier has to know the
switch by its address, and you may have to name the addresses from which it sends calls.

Afterwards, the phones of the account can call outside. Give a phone a number with
`fipple phone add --number`.";

#[derive(Subcommand)]
pub(super) enum Carrier {
    /// Add a carrier, which connects an account with the public telephone network
    #[command(after_help = EXAMPLES)]
    Add(Box<add::Add>),
    /// Change a carrier's password or settings. Calls through it continue
    #[command(after_help = change::EXAMPLES)]
    Change(Box<change::Change>),
    /// List the latest inbound calls that were refused, and why
    Refused {
        /// The account's name or ID
        account: String,
        /// The carrier's name or ID
        carrier: String,
    },
    /// List the presets for `carrier add`
    Presets,
    /// Test a carrier step by step: DNS, the connection, the registration and a call
    Test {
        /// The account's name or ID
        account: String,
        /// The carrier's name or ID
        carrier: String,
        /// An outside number to call. Whoever answers hears three beeps
        #[arg(long, value_name = "NUMBER")]
        call: Option<String>,
    },
    /// Remove a carrier. Calls through it go on
    Remove {
        /// The account's name or ID
        account: String,
        /// The carrier's name or ID
        carrier: String,
    },
}

pub(super) async fn carrier(
    client: &Client,
    host: &Host,
    command: Carrier,
    json: bool,
) -> Result<(), Error> {
    match command {
        Carrier::Add(add) => add::create(client, host, *add, json).await,
        Carrier::Change(change) => change::apply(client, host, *change, json).await,
        Carrier::Refused { account, carrier } => refused(client, &account, &carrier, json).await,
        Carrier::Presets => list_presets(json),
        Carrier::Test { account, carrier, call } => {
            test(client, (&account, &carrier), call, json).await
        }
        Carrier::Remove { account, carrier } => remove(client, &account, &carrier, json).await,
    }
}

/// Prints the state of a carrier's gateways once none is pending.
async fn show_settled(
    client: &Client,
    account: &ListedAccount,
    carrier: &str,
    json: bool,
) -> Result<(), Error> {
    let mut states = Vec::new();
    for _ in 0..STATE_LOOKS {
        states = states_of(client, std::slice::from_ref(account), Some(carrier)).await?;
        if !states.iter().any(|(_, gateway)| gateway.is_pending()) {
            break;
        }
        sleep(STATE_PAUSE).await;
    }
    if json {
        return print_json(&json!({ "id": carrier, "gateways": as_json(&states) }));
    }
    print(&table(&states).render())
}

async fn refused(client: &Client, account: &str, wanted: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let id = find(client, &account, wanted).await?;
    let answer = client.get(&format!("{}/resources/{id}/refused_calls", account.path())).await?;
    let calls: Vec<RefusedCall> = read(&answer)?;
    if json {
        return print_json(&answer);
    }
    if calls.is_empty() {
        return print("no refused calls are listed for this carrier");
    }
    let mut table = Table::new(["TIME", "SOURCE", "NUMBER", "WHY"]);
    for RefusedCall { at_ms, source, number, why, .. } in calls {
        table.row([time_text(at_ms), source, number, why]);
    }
    print(&table.render())
}

fn list_presets(json: bool) -> Result<(), Error> {
    if json {
        return print_json(&json!(presets::all()));
    }
    let all = presets::all().into_iter();
    let all = all.map(|it| format!("{}: {}\n  {}\n  {}\n\n", it.id, it.name, it.note, it.source));
    print(&format!("{}None has been tested against the live service.", all.collect::<String>()))
}

async fn test(
    client: &Client,
    (account, wanted): (&str, &str),
    number: Option<String>,
    json: bool,
) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let path =
        format!("{}/resources/{}/test", account.path(), find(client, &account, wanted).await?);
    let answer = client.post(&path, json!({ "number": number })).await?;
    let steps: Vec<TrunkTestStep> = read(&answer)?;
    let mut table = Table::new(["SERVER", "STEP", "RESULT", "DETAIL"]);
    for TrunkTestStep { server, step, result, detail } in &steps {
        table.row([cell(server), cell(step), cell(result), detail.clone()]);
    }
    if json { print_json(&answer) } else { print(&table.render()) }?;
    match steps.iter().find(|step| step.has_failed()) {
        Some(first) => Err(Error::Incomplete(format!("the step {} has failed", first.step))),
        None => Ok(()),
    }
}

/// The IDs of the account's carriers with this name or ID.
async fn ids_of(
    client: &Client,
    account: &ListedAccount,
    wanted: &str,
) -> Result<Vec<String>, Error> {
    let carriers = client.get(&format!("{}/resources?paginate=false", account.path())).await?;
    let is_it = |one: &Summary<'_>| one.id() == wanted || one.name() == wanted;
    Ok(Summary::all(&carriers).filter(is_it).map(|one| one.id().to_owned()).collect())
}

/// The ID of a carrier with this name, other than the `own` one.
async fn namesake(
    client: &Client,
    account: &ListedAccount,
    name: &str,
    own: Option<&str>,
) -> Result<Option<String>, Error> {
    let carriers = client.get(&format!("{}/resources?paginate=false", account.path())).await?;
    let mut others = Summary::all(&carriers).filter(|one| own != Some(&*segment(one.id())));
    Ok(others.find(|one| is_same_name(one.name(), name)).map(|one| one.id().to_owned()))
}

fn existing<'a>(account: &ListedAccount, name: &str, id: &'a str) -> Existing<'a> {
    let advice = format!(
        "Choose another name, or change that one:  fipple carrier change {} {id}",
        quoted(&account.name)
    );
    Existing { what: format!("the carrier {name}"), id, advice }
}

/// A carrier's ID, as part of a path.
async fn find(client: &Client, account: &ListedAccount, wanted: &str) -> Result<String, Error> {
    let found = ids_of(client, account, wanted).await?;
    let [id] = &found[..] else {
        let (name, ids) = (quoted(&account.name), found.join(", "));
        return Err(Error::Usage(match found.len() {
            0 => format!("{name} has no carrier {wanted:?}. To list them:  fipple carriers {name}"),
            _ => format!("{name} has several carriers {wanted:?}: name one by its ID ({ids})"),
        }));
    };
    Ok(segment(id))
}

async fn remove(client: &Client, account: &str, wanted: &str, json: bool) -> Result<(), Error> {
    let account = find_account(client, account).await?;
    let id = find(client, &account, wanted).await?;
    let path = format!("{}/resources/{id}", account.path());
    let removed = client.send_for_data(Method::DELETE, &path).await?;
    let routes = emergency_switches(client, &account.id, &BTreeSet::from([id])).await;
    for (switch, _) in routes.unwrap_or_default() {
        eprintln!(
            "warning: switch {switch} sent emergency calls through this carrier. Choose another \
             one:  fipple switch set {switch} --emergency-gateway CARRIER"
        );
    }
    if json { print_json(&removed) } else { print(&format!("removed carrier {wanted}")) }
}

/// The managed switches that send emergency calls through one of these carriers, each with its ID.
pub(super) async fn emergency_switches(
    client: &Client,
    account: &str,
    carriers: &BTreeSet<String>,
) -> Result<Vec<(String, String)>, Error> {
    let switches = match client.get("/v2/managed_switches").await {
        // Routers and older nodes have no such route.
        Err(Error::Answer { status: 404, .. }) => return Ok(Vec::new()),
        switches => read::<Vec<ManagedSwitch>>(&switches?)?,
    };
    let route = |switch: &ManagedSwitch| {
        let is_used = |carrier: &&String| {
            let prefix = format!("{account}-{carrier}-");
            switch.emergency_gateways().any(|gateway| gateway.starts_with(&prefix))
        };
        Some((switch.name.clone(), carriers.iter().find(is_used)?.clone()))
    };
    Ok(switches.iter().filter_map(route).collect())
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

/// The table of all accounts' carriers, for `fipple support`.
pub(super) async fn overview(client: &Client) -> Result<String, Error> {
    let accounts: Vec<_> =
        Summary::all(&list_accounts(client).await?).map(ListedAccount::of).collect();
    Ok(table(&states_of(client, &accounts, None).await?).render())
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
                states.push((account.name.as_str(), state.value));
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
            gateway.explain(&ask(command.into()).await?);
        }
        switches.insert(name.to_owned(), gateways);
    }
    Ok(switches)
}
