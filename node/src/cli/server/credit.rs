//! `fipple credit` and `fipple fraud`

use clap::{Args, Subcommand};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::Summary;
use fipple_rates::Money;
use fipple_rest::account::{Credit, FraudAlarm, LedgerEntry, SwitchBalance};
use fipple_rest::{read, read_data};
use fipple_store::journal::time_text;
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::lookup::{ListedAccount, find_account, list_accounts};
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{Table, cell, moment, or_dash};

pub(crate) const EXAMPLES: &str = "\
Examples:
  fipple credit enable Bakery
  fipple credit pay Bakery 20 --id invoice-1017
  fipple credit show Bakery
  fipple credit ledger Bakery
  fipple credit write-off fs3

A prepaid account needs a rate deck: see `fipple rates`.";

#[derive(Args)]
pub(crate) struct Options {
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
        /// Put the money on this switch, because the account's top-up switch is down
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
pub(crate) struct Account {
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
pub(crate) enum Fraud {
    /// Show an account's fraud alarm. `fipple notices` lists all
    Show(Account),
    /// Clear the alarm, so that calls go through again
    Clear(Account),
}

impl Account {
    async fn path(&self, client: &Client) -> Result<String, Error> {
        Ok(find_account(client, &self.account).await?.path())
    }
}

pub(crate) async fn run(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let (account, change) = match wanted.command {
        None => return list_all(client, json).await,
        Some(Command::WriteOff { switch, yes }) => {
            return write_off(client, &switch, yes, json).await;
        }
        Some(Command::Ledger { account, limit, partial }) => {
            let path = format!("{}/ledgers?page_size={limit}", account.path(client).await?);
            let page = crate::cli::copies::Completeness::new(partial).get(client, &path).await?;
            return if json { print_json(&read_data(&page)?) } else { ledger(read_data(&page)?) };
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
    let sent = client.get(&format!("{path}/credit")).await?;
    let credit: Credit = read(&sent)?;
    if credit.prepaid && credit.currency.is_empty() {
        eprintln!("warning: the account has no rate deck, and cannot call numbers without a price");
    }
    if json { print_json(&sent) } else { show(&credit, client.now_ms()) }
}

fn amount(credit: &Credit, money: Money) -> String {
    format!("{money} {}", credit.currency).trim_end().to_owned()
}

/// When the figures of a pot were true. One that was never opened has no copy.
fn as_of(pot: &SwitchBalance, now_ms: u64) -> String {
    or_dash((pot.as_of_ms > 0).then(|| moment(pot.as_of_ms, now_ms)))
}

fn show(credit: &Credit, now_ms: u64) -> Result<(), Error> {
    let state = if credit.prepaid { "prepaid" } else { "not prepaid" };
    let [balance, reserved, paid, spent, withdrawn] =
        [credit.balance, credit.reserved, credit.paid, credit.spent, credit.withdrawn]
            .map(|money| amount(credit, money));
    print(&format!(
        "{state}: {balance}, of which running calls have reserved {reserved}\npaid {paid}, spent \
         {spent}, withdrawn {withdrawn}"
    ))?;
    let mut table = Table::new(["switch", "state", "free", "reserved", "as of"]);
    for pot in &credit.pots {
        let (state, as_of) = (pot.state.replace('_', " "), as_of(pot, now_ms));
        let [free, reserved] = [pot.free, pot.reserved].map(|money| money.to_string());
        table.row([pot.switch.clone(), state, free, reserved, as_of]);
    }
    if credit.pots.is_empty() { Ok(()) } else { print(&table.render()) }
}

/// An account that is prepaid or has had money.
struct Customer {
    account: ListedAccount,
    credit: Credit,
    /// The credit as the node sent it.
    sent: Value,
}

async fn all(client: &Client) -> Result<Vec<Customer>, Error> {
    let (accounts, mut found) = (list_accounts(client).await?, Vec::new());
    for (count, account) in Summary::all(&accounts).enumerate() {
        if count > 0 && count % 500 == 0 {
            eprintln!("read {count} accounts");
        }
        let account = ListedAccount::of(account);
        let sent = client.get(&format!("{}/credit", account.path())).await?;
        let credit: Credit = read(&sent)?;
        if credit.prepaid || credit.home_switch.is_some() {
            found.push(Customer { account, credit, sent });
        }
    }
    Ok(found)
}

fn named(accounts: &[Customer]) -> Value {
    let one = |Customer { account, sent, .. }: &Customer| {
        let ListedAccount { id, name, .. } = account;
        json!({ "account_id": id, "name": name, "credit": sent })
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
    for Customer { account, credit, .. } in &accounts {
        let prepaid = if credit.prepaid { "yes" } else { "no" }.to_owned();
        let [balance, reserved] = [credit.balance, credit.reserved].map(|it| amount(credit, it));
        table.row([cell(&account.name), prepaid, balance, reserved]);
    }
    print(&table.render())
}

/// The amount of a ledger's entry, with its sign.
fn signed(&LedgerEntry { amount, .. }: &LedgerEntry) -> String {
    format!("{}{}", if amount < 0.0 { "-" } else { "" }, Money::from_number(amount.abs()))
}

fn ledger(entries: Vec<LedgerEntry>) -> Result<(), Error> {
    let mut table = Table::new(["time", "amount", "service", "seconds", "description"]);
    for entry in entries {
        let description = match entry.description.as_deref() {
            Some("") => &entry.source.id,
            own => own.unwrap_or_default(),
        };
        table.row([
            time_text(entry.created.saturating_sub(GREGORIAN_1970_S) * 1_000),
            signed(&entry),
            cell(&entry.source.service),
            or_dash(entry.seconds()),
            cell(description),
        ]);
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
    let before = client.get(&format!("{path}/credit")).await.ok();
    let before: Option<Credit> = before.and_then(|sent| read(&sent).ok());
    let entry = client.put(&format!("{path}/ledgers/{kind}"), data).await?;
    if json {
        return print_json(&entry);
    }
    let credit: Credit = read(&client.get(&format!("{path}/credit")).await?)?;
    if kind == "credit" && before.is_some_and(|before| before.paid == credit.paid) {
        eprintln!("warning: a payment with this --id was already booked, so nothing was added");
    }
    let (booked, balance) = (signed(&read(&entry)?), amount(&credit, credit.balance));
    print(&format!("booked {booked}; the balance is {balance}"))
}

/// Writes a switch off without asking, in all accounts that have a balance there.
#[cfg(unix)]
pub(crate) async fn write_off_all(client: &Client, switch: &str) -> Result<(), Error> {
    for Customer { account, credit, .. } in all(client).await? {
        if credit.pots.iter().any(|pot| pot.switch == switch) {
            let path = format!("{}/credit/{}", account.path(), segment(switch));
            client.send_for_data(Method::DELETE, &path).await?;
        }
    }
    Ok(())
}

async fn write_off(client: &Client, switch: &str, yes: bool, json: bool) -> Result<(), Error> {
    let is_lost = |pot: &&SwitchBalance| pot.switch == switch && !pot.is_written_off();
    let mut accounts = all(client).await?;
    let mut table = Table::new(["account", "free", "reserved", "last copy"]);
    accounts.retain(|Customer { account, credit, .. }| {
        let Some(pot) = credit.pots.iter().find(is_lost) else { return false };
        let [free, reserved] = [pot.free, pot.reserved].map(|money| money.to_string());
        table.row([cell(&account.name), free, reserved, as_of(pot, client.now_ms())]);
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
    for Customer { account, credit, sent } in &mut accounts {
        let path = format!("{}/credit/{}", account.path(), segment(switch));
        *sent = client.send_for_data(Method::DELETE, &path).await?;
        *credit = read(sent)?;
        eprintln!("{}: {}", cell(&account.name), amount(credit, credit.balance));
    }
    if json { print_json(&named(&accounts)) } else { print(&format!("{switch} is written off")) }
}

pub(crate) async fn fraud(client: &Client, command: Fraud, json: bool) -> Result<(), Error> {
    let (account, method) = match command {
        Fraud::Show(account) => (account, Method::GET),
        Fraud::Clear(account) => (account, Method::DELETE),
    };
    let path = format!("{}/fraud", account.path(client).await?);
    let alarm = client.send_for_data(method, &path).await?;
    if json {
        return print_json(&alarm);
    }
    let FraudAlarm { reason, stops, since_ms, .. } = read(&alarm)?;
    let Some(reason) = reason else { return print("no alarm") };
    let since = time_text(since_ms.unwrap_or(0));
    print(&match stops.as_deref() {
        Some("all") => format!("since {since}: {reason}. Outside calls are stopped"),
        Some(_) => format!("since {since}: {reason}. Calls abroad are stopped"),
        None => format!("since {since}: {reason}. Calls go on"),
    })
}
