//! `fipple rates`

mod import;

use clap::{Args, Subcommand};
use fipple_model::Summary;
use fipple_pbx::rates::{RATEDECK_ID, SMS_RATEDECK_ID};
use fipple_rest::account::{Rate, RatedeckUser, Tariff};
use fipple_rest::read;
use fipple_store::journal::time_text;
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::lookup::{ListedAccount, find_account, list_accounts};
use crate::cli::output::{print, print_json};
use crate::cli::table::{Table, cell, or_dash};

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple rates import telco-2027-01.xlsx --deck telco --dry-run
  fipple rates import telco-2027-01.xlsx --deck telco --carrier telco
  fipple rates import retail.csv --deck retail --currency EUR --for Bakery
  fipple rates show telco +4915112345678
  fipple rates

A carrier's list says what calls cost you. An account's list says what it pays you, and so do the
accounts below it that have none. `fipple records --since 30d --by account` adds up.";

#[derive(Args)]
pub(crate) struct Options {
    /// The account that has the carriers and the lists [default: the only one at the top]
    #[arg(long, global = true, value_name = "ACCOUNT")]
    account: Option<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Read a rate deck from a CSV or XLSX file, show what would change, and store it
    #[command(after_help = EXAMPLES)]
    Import(Box<import::Options>),
    /// Show what a list charges for calls to a number
    Show {
        /// The list's name
        deck: String,
        /// The called number
        number: String,
    },
    /// Give a list to carriers or accounts
    #[command(arg_required_else_help = true)]
    Use {
        /// The list's name
        deck: String,
        #[command(flatten)]
        users: Users,
    },
    /// Take their lists away from carriers or accounts
    #[command(arg_required_else_help = true)]
    Unset(Users),
    /// Delete a list that nobody uses
    Remove {
        /// The list's name
        deck: String,
    },
}

/// Who uses a list.
#[derive(Args)]
struct Users {
    /// A carrier that charges these prices. Repeat it for more
    #[arg(long, value_name = "CARRIER")]
    carrier: Vec<String>,
    /// An account that pays these prices. Repeat it for more
    #[arg(long = "for", value_name = "ACCOUNT")]
    customers: Vec<String>,
    /// The accounts pay these prices for each SMS, not for calls
    #[arg(long, requires = "customers", conflicts_with = "carrier")]
    sms: bool,
}

/// The account that has the lists.
struct Seller<'a> {
    client: &'a Client,
    /// Its path in REST.
    path: String,
    json: bool,
}

pub(super) async fn run(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let account = match &wanted.account {
        Some(account) => find_account(client, account).await?,
        None => only_account(client).await?,
    };
    let seller = Seller { client, path: account.path(), json };
    match wanted.command {
        None => seller.list().await,
        Some(Command::Import(wanted)) => seller.import(*wanted).await,
        Some(Command::Show { deck, number }) => seller.show(&deck, &number).await,
        Some(Command::Use { deck, users }) => {
            seller.change(&users, Some(&seller.deck(&deck).await?)).await
        }
        Some(Command::Unset(users)) => seller.change(&users, None).await,
        Some(Command::Remove { deck }) => {
            let path = format!("{}/ratedecks/{}", seller.path, seller.deck(&deck).await?);
            let removed = client.send_for_data(Method::DELETE, &path).await?;
            if json { print_json(&removed) } else { print(&format!("removed rate deck {deck}")) }
        }
    }
}

async fn only_account(client: &Client) -> Result<ListedAccount, Error> {
    let accounts = list_accounts(client).await?;
    let mut top = Summary::all(&accounts).filter(|one| one.ancestors().next().is_none());
    match (top.next(), top.next()) {
        (Some(only), None) => Ok(ListedAccount::of(only)),
        _ => Err(Error::Usage("name the account that has the carriers, with --account".into())),
    }
}

/// The ID of the one with this name or ID, among pairs of ID and name.
fn named<'a>(
    all: impl Iterator<Item = (&'a str, &'a str)>,
    kind: &str,
    name: &str,
) -> Result<String, Error> {
    let found = all.filter(|(id, own)| *id == name || own.to_lowercase() == name.to_lowercase());
    match found.collect::<Vec<_>>()[..] {
        [(id, _)] => Ok(id.to_owned()),
        [] => Err(Error::Usage(format!("there is no {kind} {name:?}: check it, and --account"))),
        _ => Err(Error::Usage(format!("more than one {kind} is named {name:?}: use its ID"))),
    }
}

/// A rate in the notation of price lists, such as `0.012 60/1`.
fn rate_text(rate: &Rate) -> String {
    let Rate { per_minute, connection_fee, minimum_seconds, increment_seconds, .. } = rate;
    let fee = if connection_fee.0 == 0 { String::new() } else { format!(" + {connection_fee}") };
    format!("{per_minute} {minimum_seconds}/{increment_seconds}{fee}")
}

impl Seller<'_> {
    async fn decks(&self) -> Result<Value, Error> {
        self.client.get(&format!("{}/ratedecks?paginate=false", self.path)).await
    }

    /// The ID of a list.
    async fn deck(&self, name: &str) -> Result<String, Error> {
        let decks = self.decks().await?;
        named(Summary::all(&decks).map(|deck| (deck.id(), deck.name())), "rate deck", name)
    }

    async fn users(&self) -> Result<Value, Error> {
        self.client.get(&format!("{}/ratedecks/users", self.path)).await
    }

    async fn list(&self) -> Result<(), Error> {
        let (mut decks, users) = (self.decks().await?, self.users().await?);
        let (users, sent): (Vec<RatedeckUser>, Vec<Value>) = (read(&users)?, read(&users)?);
        let mut table =
            Table::new(["LIST", "PREFIXES", "CURRENCY", "IMPORTED", "CARRIERS", "ACCOUNTS"]);
        for deck in decks.as_array_mut().into_iter().flatten() {
            let summary = Summary::of(deck);
            let has_it = |user: &RatedeckUser| {
                user.ratedeck_id == summary.id() || user.sms_ratedeck_id == summary.id()
            };
            let (own, sent): (Vec<_>, Vec<_>) =
                users.iter().zip(&sent).filter(|(user, _)| has_it(user)).unzip();
            let names = |kind: &str| {
                let names = own.iter().filter(|user| user.kind == kind).map(|it| cell(&it.name));
                or_dash(names.reduce(|all, name| format!("{all}, {name}")))
            };
            table.row([
                cell(summary.name()),
                summary.prefixes().to_string(),
                or_dash(summary.currency()),
                or_dash(summary.imported_at_ms().map(time_text)),
                names("carrier"),
                names("account"),
            ]);
            deck["users"] = json!(sent);
        }
        match Summary::all(&decks).next() {
            _ if self.json => print_json(&decks),
            Some(_) => print(&table.render()),
            None => {
                print("there are no rate decks. To add one:  fipple rates import FILE --deck NAME")
            }
        }
    }

    async fn show(&self, deck: &str, number: &str) -> Result<(), Error> {
        let (id, number) = (self.deck(deck).await?, segment(number));
        let found =
            self.client.get(&format!("{}/ratedecks/{id}/number/{number}", self.path)).await?;
        if self.json {
            return print_json(&found);
        }
        let mut table = Table::new(["NUMBER", "DESTINATION", "CURRENCY", "RATE"]);
        let Tariff { number, name, currency, rate } = read(&found)?;
        table.row([number, cell(&name), cell(&currency), rate_text(&rate)]);
        print(&table.render())
    }

    /// The documents and fields that name the lists of these users.
    async fn documents_of(&self, wanted: &Users) -> Result<Vec<(String, &'static str)>, Error> {
        let users: Vec<RatedeckUser> = read(&self.users().await?)?;
        let mut paths = Vec::new();
        let id = |kind: &str, name: &str| {
            let users = users.iter().filter(|user| user.kind == kind);
            named(users.map(|user| (user.id.as_str(), user.name.as_str())), kind, name)
        };
        for name in &wanted.carrier {
            paths.push(format!("{}/resources/{}", self.path, id("carrier", name)?));
        }
        for name in &wanted.customers {
            paths.push(format!("/v2/accounts/{}/limits", id("account", name)?));
        }
        let field = if wanted.sms { SMS_RATEDECK_ID } else { RATEDECK_ID };
        Ok(paths.into_iter().map(|path| (path, field)).collect())
    }

    async fn assign(&self, documents: &[(String, &str)], deck: Option<&str>) -> Result<(), Error> {
        for (path, field) in documents {
            self.client.patch(path, json!({ *field: deck })).await?;
        }
        Ok(())
    }

    async fn change(&self, users: &Users, deck: Option<&str>) -> Result<(), Error> {
        let documents = self.documents_of(users).await?;
        if documents.is_empty() {
            return Err(Error::Usage(
                "name a carrier with --carrier, or an account with --for".into(),
            ));
        }
        self.assign(&documents, deck).await?;
        self.list().await
    }
}
