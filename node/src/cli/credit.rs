//! `fipple credit` and `fipple fraud`

use clap::{Args, Subcommand};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_rates::Money;
use hyper::Method;
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::listings::{list, text};
use super::output::{agrees, print, print_json};
use super::phones::find_account;
use super::table::{Table, moment};
use crate::Error;
use crate::store::journal::time_text;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple credit enable Bakery
  fipple credit pay Bakery 20 --id invoice-1017
  fipple credit show Bakery
  fipple credit ledger Bakery
  fipple credit write-off fs3

A prepaid account needs a price list: see `fipple rates`.";

#[derive(Args)]
pub(super) struct Options {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Make an account prepaid: its outside calls and text messages need credit
    Enable(Account),
    /// Let an account call without credit. Its balance stays
    Disable(Account),
    /// Show an account's balance, and where its money is
    Show(Account),
    /// List the latest payments, calls and messages
    Ledger {
        #[command(flatten)]
        account: Account,
        /// How many
        #[arg(long, default_value_t = 50)]
        limit: u32,
        /// Accept a ledger that may lack the entries of nodes that are down
        #[arg(long)]
        partial: bool,
    },
    /// Pay in
    Pay {
        #[command(flatten)]
        payment: Payment,
        /// Put the money on this switch, because the account's home switch is down
        #[arg(long, value_name = "SWITCH")]
        at: Option<String>,
    },
    /// Take credit back, as far as it is not spent
    Withdraw(Payment),
    /// Give the money on a switch that is destroyed to the other switches
    WriteOff {
        /// The switch's name
        switch: String,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Args)]
pub(super) struct Account {
    /// The account's name or ID
    account: String,
}

#[derive(Args)]
struct Payment {
    #[command(flatten)]
    account: Account,
    /// Such as 20 or 12.50
    amount: Money,
    /// Your key for it, such as the number of an invoice. The same one counts once
    #[arg(long)]
    id: String,
    /// What the ledger says about it
    #[arg(long, default_value = "")]
    description: String,
}

#[derive(Subcommand)]
pub(super) enum Fraud {
    /// Show an account's fraud alarm. `fipple notices` lists all
    Show(Account),
    /// Clear the alarm, so that calls go through again
    Clear(Account),
}

impl Account {
    async fn path(&self, client: &Client) -> Result<String, Error> {
        Ok(path_of(&find_account(client, &self.account).await?))
    }
}

fn path_of(account: &Value) -> String {
    format!("/v2/accounts/{}", text(&account["id"]))
}

pub(super) async fn run(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let (account, change) = match wanted.command {
        None => return list_all(client, json).await,
        Some(Command::WriteOff { switch, yes }) => {
            return write_off(client, &switch, yes, json).await;
        }
        Some(Command::Ledger { account, limit, partial }) => {
            let path = format!("{}/ledgers?page_size={limit}", account.path(client).await?);
            let page = client.get_envelope(&path).await?;
            super::copies::Completeness::new(partial).check(&page)?;
            return ledger(&page["data"], json);
        }
        Some(Command::Pay { payment, at }) => {
            return record(client, payment, "credit", at, json).await;
        }
        Some(Command::Withdraw(payment)) => {
            return record(client, payment, "debit", None, json).await;
        }
        Some(Command::Show(account)) => (account, None),
        Some(Command::Enable(account)) => (account, Some(true)),
        Some(Command::Disable(account)) => (account, Some(false)),
    };
    let path = account.path(client).await?;
    if let Some(is_prepaid) = change {
        client.patch(&format!("{path}/limits"), json!({ "prepaid": is_prepaid })).await?;
    }
    let credit = client.get(&format!("{path}/credit")).await?;
    if credit["prepaid"] == true && credit["currency"] == "" {
        eprintln!(
            "warning: the account has no price list, and cannot call numbers without a price"
        );
    }
    if json { print_json(&credit) } else { show(&credit, client.now_ms()) }
}

fn amount(credit: &Value, name: &str) -> String {
    let currency = credit["currency"].as_str().unwrap_or_default();
    format!("{} {currency}", text(&credit[name])).trim_end().to_owned()
}

/// When the figures of a pot were true. One that was never opened has no copy.
fn as_of(pot: &Value, now_ms: u64) -> String {
    let at_ms = pot["as_of_ms"].as_u64().filter(|at_ms| *at_ms > 0);
    at_ms.map_or("-".to_owned(), |at_ms| moment(at_ms, now_ms))
}

fn show(credit: &Value, now_ms: u64) -> Result<(), Error> {
    let state = if credit["prepaid"] == true { "prepaid" } else { "not prepaid" };
    let [balance, reserved, paid, spent, withdrawn] =
        ["balance", "reserved", "paid", "spent", "withdrawn"].map(|name| amount(credit, name));
    print(&format!(
        "{state}: {balance}, of which running calls have reserved {reserved}\npaid {paid}, spent \
         {spent}, withdrawn {withdrawn}"
    ))?;
    let mut table = Table::new(["switch", "state", "free", "reserved", "as of"]);
    for pot in list(&credit["pots"]) {
        let [switch, state, free, reserved] =
            ["switch", "state", "free", "reserved"].map(|name| text(&pot[name]));
        table.row([switch, state.replace('_', " "), free, reserved, as_of(pot, now_ms)]);
    }
    if list(&credit["pots"]).next().is_none() { Ok(()) } else { print(&table.render()) }
}

/// Each account that is prepaid or has had money, with its credit.
async fn all(client: &Client) -> Result<Vec<(Value, Value)>, Error> {
    let mut found = Vec::new();
    for (count, account) in list(&client.get("/v2/accounts?paginate=false").await?).enumerate() {
        if count > 0 && count % 500 == 0 {
            eprintln!("read {count} accounts");
        }
        let credit = client.get(&format!("{}/credit", path_of(account))).await?;
        if credit["prepaid"] == true || credit["home_switch"].is_string() {
            found.push((account.clone(), credit));
        }
    }
    Ok(found)
}

fn named(accounts: &[(Value, Value)]) -> Value {
    let one = |(account, credit): &(Value, Value)| {
        let (id, name) = (&account["id"], &account["name"]);
        json!({ "account_id": id, "name": name, "credit": credit })
    };
    accounts.iter().map(one).collect()
}

async fn list_all(client: &Client, json: bool) -> Result<(), Error> {
    let accounts = all(client).await?;
    if json {
        return print_json(&named(&accounts));
    } else if accounts.is_empty() {
        return print("no account is prepaid. To make one:  fipple credit enable ACCOUNT");
    }
    let mut table = Table::new(["account", "prepaid", "balance", "reserved"]);
    for (account, credit) in &accounts {
        let prepaid = if credit["prepaid"] == true { "yes" } else { "no" }.to_owned();
        let name = text(&account["name"]);
        table.row([name, prepaid, amount(credit, "balance"), amount(credit, "reserved")]);
    }
    print(&table.render())
}

/// The amount of a ledger's entry, with its sign.
fn signed(entry: &Value) -> String {
    let amount = entry["amount"].as_f64().unwrap_or(0.0);
    format!("{}{}", if amount < 0.0 { "-" } else { "" }, Money::from_number(amount.abs()))
}

fn ledger(entries: &Value, json: bool) -> Result<(), Error> {
    if json {
        return print_json(entries);
    }
    let mut table = Table::new(["time", "amount", "service", "seconds", "description"]);
    for entry in list(entries) {
        let at_s = entry["created"].as_u64().unwrap_or(0).saturating_sub(GREGORIAN_1970_S);
        let is_call = entry["usage"]["unit"] == "sec";
        let seconds = if is_call { entry["usage"]["quantity"].to_string() } else { "-".to_owned() };
        let description = Some(&entry["description"]).filter(|own| **own != "");
        let description = text(description.unwrap_or(&entry["source"]["id"]));
        let service = text(&entry["source"]["service"]);
        table.row([time_text(at_s * 1_000), signed(entry), service, seconds, description]);
    }
    print(&table.render())
}

async fn record(
    client: &Client,
    Payment { account, amount: sum, id, description }: Payment,
    kind: &str,
    switch: Option<String>,
    json: bool,
) -> Result<(), Error> {
    if switch.is_some() {
        eprintln!("warning: repeat this payment only with the same --at, or it may count twice");
    }
    let path = account.path(client).await?;
    let source = json!({ "service": "payments", "id": id });
    let data =
        json!({ "amount": sum, "source": source, "description": description, "switch": switch });
    let entry = client.put(&format!("{path}/ledgers/{kind}"), data).await?;
    if json {
        return print_json(&entry);
    }
    let credit = client.get(&format!("{path}/credit")).await?;
    print(&format!("booked {}; the balance is {}", signed(&entry), amount(&credit, "balance")))
}

/// Writes a switch off without asking, in all accounts that have a balance there.
#[cfg(managed)]
pub(super) async fn write_off_all(client: &Client, switch: &str) -> Result<(), Error> {
    for (account, credit) in all(client).await? {
        if list(&credit["pots"]).any(|pot| pot["switch"] == switch) {
            let path = format!("{}/credit/{}", path_of(&account), segment(switch));
            client.send_for_data(Method::DELETE, &path).await?;
        }
    }
    Ok(())
}

async fn write_off(client: &Client, switch: &str, yes: bool, json: bool) -> Result<(), Error> {
    let is_lost = |pot: &&Value| pot["switch"] == switch && pot["state"] != "written_off";
    let mut accounts = all(client).await?;
    let mut table = Table::new(["account", "free", "reserved", "last copy"]);
    accounts.retain(|(account, credit)| {
        let Some(pot) = list(&credit["pots"]).find(is_lost) else { return false };
        let [name, free, reserved] = [&account["name"], &pot["free"], &pot["reserved"]].map(text);
        table.row([name, free, reserved, as_of(pot, client.now_ms())]);
        true
    });
    if accounts.is_empty() {
        return Err(Error::Usage(format!("no account has money on a switch named {switch:?}")));
    }
    eprintln!("{}", table.render());
    let question = format!(
        "What {switch} has spent since these copies is spent again, and no switch of this name \
         gets money any more. Is it destroyed?"
    );
    if !yes && !agrees(&question, "write it off")? {
        return Ok(());
    }
    for (account, credit) in &mut accounts {
        let path = format!("{}/credit/{}", path_of(account), segment(switch));
        *credit = client.send_for_data(Method::DELETE, &path).await?;
        eprintln!("{}: {}", text(&account["name"]), amount(credit, "balance"));
    }
    if json { print_json(&named(&accounts)) } else { print(&format!("{switch} is written off")) }
}

pub(super) async fn fraud(client: &Client, command: Fraud, json: bool) -> Result<(), Error> {
    let (account, method) = match command {
        Fraud::Show(account) => (account, Method::GET),
        Fraud::Clear(account) => (account, Method::DELETE),
    };
    let path = format!("{}/fraud", account.path(client).await?);
    let alarm = client.send_for_data(method, &path).await?;
    if json {
        return print_json(&alarm);
    }
    let Some(reason) = alarm["reason"].as_str() else { return print("no alarm") };
    let since = time_text(alarm["since_ms"].as_u64().unwrap_or(0));
    print(&match alarm["stops"].as_str() {
        Some("all") => format!("since {since}: {reason}. Outside calls are stopped"),
        Some(_) => format!("since {since}: {reason}. Calls abroad are stopped"),
        None => format!("since {since}: {reason}. Calls go on"),
    })
}
