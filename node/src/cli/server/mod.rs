//! The commands that a router lacks. `groups` gives them their places in `--help`.

pub(super) mod allow;
pub(super) mod app;
pub(super) mod console;
pub(super) mod credit;
pub(super) mod emergency;
mod erase;
pub(super) mod erasing;
pub(super) mod example;
mod people;
mod people_import;
mod probes;
mod rabbitmq;
mod rates;
mod retention;
pub(super) mod sink;
mod sip;
mod spreadsheets;
pub(super) mod totals;
pub(super) mod wait;

use std::path::Path;

use clap::Subcommand;
use fipple_cluster::net::Host;

use super::{Client, agent};
use crate::Error;

#[derive(Subcommand)]
pub(super) enum Command {
    /// Print a link to the web console, with which you become an operator
    #[command(after_help = console::HELP)]
    Console,
    /// List the operators who can log in to the console, or remove one
    Operators {
        #[command(subcommand)]
        command: Option<console::Operators>,
    },
    /// Add, change or remove a person with phone, mailbox and numbers
    #[command(subcommand, after_help = people::EXAMPLES)]
    Person(people::Person),
    /// List the people of an account
    People {
        /// The account's name or ID
        account: String,
    },
    /// Point a number at an application that is written for Twilio
    #[command(subcommand, after_help = app::HELP)]
    App(app::Command),
    /// Run a relay beside a program that talks to callers, which hides the death of nodes from it
    #[command(after_help = agent::HELP)]
    Agent(agent::Agent),
    /// Hand events to a RabbitMQ server, and take commands from it
    #[command(after_help = rabbitmq::EXAMPLES)]
    Rabbitmq(rabbitmq::Options),
    /// Import rate decks, and say who uses them
    #[command(after_help = rates::EXAMPLES)]
    Rates(rates::Options),
    /// Prepaid credit: balances, payments and the ledger
    #[command(after_help = credit::EXAMPLES)]
    Credit(credit::Options),
    /// Show or clear an account's fraud alarm
    #[command(subcommand)]
    Fraud(credit::Fraud),
    /// Emergency calls: addresses, callback numbers and whom to alert
    #[command(subcommand, after_help = emergency::EXAMPLES)]
    Emergency(Box<emergency::Command>),
    /// Test calls: the up-time, delay and loss of each path
    #[command(after_help = probes::EXAMPLES)]
    Probes(probes::Options),
    /// Show the SIP ladder of a recent call or registration, or save it as a pcap
    #[command(after_help = sip::HELP)]
    Sip(sip::Options),
    /// Draw a PDF as a fax. A node runs this for each one
    #[command(name = fipple_services::faxes::COMMAND, hide = true)]
    DrawFax,
    /// Show or change how long each kind of data is kept
    #[command(after_help = retention::HELP)]
    Retention(retention::Options),
    /// Erase a caller or an account on all nodes
    #[command(subcommand, after_help = erase::HELP)]
    Erase(erase::Command),
}

pub(super) async fn run(data_dir: &Path, command: Command, json: bool) -> Result<(), Error> {
    let client = || Client::open(data_dir);
    match command {
        Command::Person(wanted) => {
            let host = Host::system(data_dir)
                .map_err(Error::file("open the data directory", &data_dir.display()))?;
            people::person(&client()?, &host, wanted, json).await
        }
        Command::People { account } => people::people(&client()?, &account, json).await,
        Command::Console => console::link(&client()?, json).await,
        Command::Operators { command } => console::operators(&client()?, command, json).await,
        Command::App(command) => app::run(&client()?, command, json).await,
        Command::Agent(wanted) => agent::run(wanted).await,
        Command::Rabbitmq(wanted) => rabbitmq::run(&client()?, data_dir, wanted).await,
        Command::Rates(wanted) => rates::run(&client()?, wanted, json).await,
        Command::Credit(wanted) => credit::run(&client()?, wanted, json).await,
        Command::Fraud(command) => credit::fraud(&client()?, command, json).await,
        Command::Emergency(command) => emergency::run(&client()?, *command, json).await,
        Command::Probes(wanted) => probes::run(&client()?, wanted, json).await,
        Command::Sip(wanted) => sip::run(&client()?, wanted, json).await,
        Command::DrawFax => fipple_services::faxes::serve(),
        Command::Retention(wanted) => retention::run(&client()?, wanted, json).await,
        Command::Erase(command) => erase::run(&client()?, command, json).await,
    }
}
