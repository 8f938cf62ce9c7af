//! The command line: `fipple` and its commands.
//!
//! Code belongs here if it parses arguments, prints, or runs as a process of its own. Commands
//! reach a running node only through REST.

mod account_audio;
mod account_file;
mod account_switches;
mod accounts;
mod added_switches;
#[cfg(feature = "server")]
mod agent;
mod arguments;
pub(crate) mod backup;
mod belonging;
mod call;
mod call_arguments;
mod carriers;
mod check;
mod clock;
mod compat;
mod config_file;
mod conflicts;
mod copies;
mod daemon;
#[cfg(feature = "demo")]
pub mod demo;
pub(crate) mod documents;
mod drain;
mod edit;
mod events;
mod existing;
mod failover;
mod features;
mod files;
mod flow;
mod formats;
mod groups;
#[cfg(all(unix, feature = "server"))]
mod home;
mod import;
mod install;
pub(crate) mod listings;
#[doc(hidden)]
pub mod log_filter;
mod logging;
mod lookup;
#[cfg(unix)]
mod managed;
#[cfg(feature = "manual")]
mod manual;
mod notices;
#[cfg(unix)]
mod pair;
mod paths;
mod permissions;
mod phones;
mod provision;
mod records;
mod registrations;
mod route;
#[cfg(all(feature = "planted", feature = "server"))]
#[doc(hidden)]
pub mod saved;
#[cfg(feature = "server")]
mod server;
mod service;
mod setup;
#[cfg(feature = "server")]
mod sinks;
mod status;
mod story;
mod support;
#[cfg(unix)]
mod switch_settings;
pub(crate) mod terminal;
mod trace;
#[cfg(unix)]
mod up;
#[cfg(unix)]
mod vrrp;
mod zones;

use std::process::ExitCode;

use arguments::{Arguments, Ca, Calls, Command, Members, Switch};
use clap::{CommandFactory, FromArgMatches};
use fipple_cluster::net::Host;

use crate::Error;
pub use crate::cli::terminal::client::{Client, Reply};
use crate::cli::terminal::{client, output, signals, table};

/// Exit status of a command that failed for a reason not listed below.
const FAILED: u8 = 1;
/// Exit status for a wrong command line or configuration. clap uses it too.
const USAGE: u8 = 2;
/// Exit status if there is no such call, channel, switch or document.
const UNKNOWN: u8 = 3;
/// Exit status if the node, the cluster or the switch refused, and would refuse again.
const REFUSED: u8 = 4;
/// Exit status if nothing was done, and trying again makes sense.
const NOT_NOW: u8 = 5;
/// Exit status if nobody knows whether the command ran.
const NO_ANSWER: u8 = 6;

/// Runs the command line, and returns the exit status.
pub fn main() -> ExitCode {
    if std::env::args_os().len() <= 1 {
        eprintln!("{}", arguments::FIRST_STEPS);
        return ExitCode::from(USAGE);
    }
    let arguments = parse();
    let data_dir = arguments.data_dir.clone();
    let creates_files =
        matches!(arguments.command, Command::Init(_) | Command::Node(_) | Command::Token(_));
    match run(arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            if let Some(remedy) = permissions::remedy(&error, &data_dir, creates_files) {
                eprintln!("{remedy}");
            }
            ExitCode::from(exit_status(&error))
        }
    }
}

fn parse() -> Arguments {
    let matches = groups::grouped(Arguments::command()).get_matches();
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    #[cfg(all(unix, feature = "server"))]
    if matches.value_source("data_dir") == Some(clap::parser::ValueSource::DefaultValue)
        && let Some(data_dir) = home::data_dir(&arguments.command)
    {
        return Arguments { data_dir, ..arguments };
    }
    arguments
}

/// The exit status, by which scripts can distinguish failures.
fn exit_status(error: &Error) -> u8 {
    match error {
        Error::Usage(_) | Error::Configuration { .. } | Error::OtherCluster { .. } => USAGE,
        Error::Answer { status: 404, .. } => UNKNOWN,
        Error::Answer { status: 400 | 409, .. }
        | Error::NotAdmitted { .. }
        | Error::Excluded(_) => REFUSED,
        Error::Answer { status: 429 | 503, .. } => NOT_NOW,
        Error::Answer { status: 504, .. } => NO_ANSWER,
        _ => FAILED,
    }
}

fn run(arguments: Arguments) -> Result<(), Error> {
    check_environment()?;
    fipple_base::tasks::run_main(Box::pin(dispatch(arguments)))
}

async fn dispatch(arguments: Arguments) -> Result<(), Error> {
    let Arguments { data_dir, json, command } = arguments;
    let client = || Client::open(&data_dir);
    match command {
        #[cfg(unix)]
        Command::Up(wanted) => Box::pin(up::up(&data_dir, *wanted, json)).await,
        #[cfg(unix)]
        Command::Down => up::down(&data_dir, json).await,
        #[cfg(unix)]
        Command::Switch(Switch::Managed(command)) => managed::run(&data_dir, command, json).await,
        #[cfg(feature = "server")]
        Command::Server(command) => server::run(&data_dir, command, json).await,
        Command::Init(init) => setup::init(&data_dir, init, json).await,
        Command::Token(token) => belonging::token(&data_dir, token, json).await,
        Command::Node(node) => daemon::run(&data_dir, *node).await,
        Command::Members { command: None | Some(Members::List) } => {
            listings::members(&client()?, json).await
        }
        Command::Members { command: Some(Members::Remove { node }) } => {
            belonging::act(&client()?, &node, "remove", json).await
        }
        Command::Members { command: Some(Members::AcceptLoss { node }) } => {
            copies::accept_loss(&client()?, &node, json).await
        }
        Command::Revoke { node } => belonging::act(&client()?, &node, "revoke", json).await,
        Command::Drain(wanted) => drain::run(&client()?, wanted, json).await,
        Command::Leave { force } => copies::leave(client()?, force, json).await,
        Command::Ca(Ca::Rotate) => belonging::rotate_authority(&client()?, json).await,
        Command::Switches => listings::switches(&client()?, json).await,
        Command::Switch(Switch::Install(wanted)) => install::install(&data_dir, wanted).await,
        Command::Switch(Switch::Add(wanted)) => added_switches::add(&client()?, wanted, json).await,
        Command::Switch(Switch::Remove { switch }) => {
            added_switches::remove(&client()?, &switch, json).await
        }
        Command::Switch(Switch::Drain(wanted)) => {
            drain::switch::run(&client()?, wanted, json).await
        }
        Command::Switch(Switch::Check(switch)) => {
            check::run(&data_dir, client().ok(), switch, json).await
        }
        Command::Calls { command: None | Some(Calls::List) } => {
            listings::calls(&client()?, json).await
        }
        Command::Calls { command: Some(Calls::Trace { uuid }) } => {
            trace::show(&client()?, &uuid, json).await
        }
        Command::Calls { command: Some(Calls::Story(wanted)) } => {
            story::tell(&client()?, wanted, json).await
        }
        Command::Zones { command } => zones::run(&client()?, command, json).await,
        Command::Route(wanted) => route::show(&client()?, wanted, json).await,
        Command::Clock { command } => clock::run(&client()?, command, json).await,
        Command::Notices => notices::show(&client()?, json).await,
        Command::Docs(docs) => documents::run(client()?, docs, json).await,
        Command::Backup(wanted) => Box::pin(backup::run(&data_dir, wanted, json)).await,
        Command::Restore(wanted) => Box::pin(backup::restore::run(&data_dir, wanted, json)).await,
        Command::Account(wanted) => {
            let host = Host::system(&data_dir)
                .map_err(Error::file("open the data directory", &data_dir.display()))?;
            phones::account(&client()?, &host, wanted, json).await
        }
        Command::Phone(wanted) => {
            let host = Host::system(&data_dir)
                .map_err(Error::file("open the data directory", &data_dir.display()))?;
            phones::phone(&client()?, &host, wanted, json).await
        }
        Command::Carrier(wanted) => {
            let host = Host::system(&data_dir)
                .map_err(Error::file("open the data directory", &data_dir.display()))?;
            carriers::carrier(&client()?, &host, wanted, json).await
        }
        Command::Carriers { account } => carriers::carriers(&client()?, account, json).await,
        Command::Phones { account } => registrations::list(&client()?, account, json).await,
        Command::Flow(wanted) => flow::run(&data_dir, wanted, json).await,
        Command::Events(wanted) => events::listen(&client()?, wanted).await,
        Command::Records(wanted) => match *wanted {
            #[cfg(feature = "server")]
            records::Options { command: Some(command), .. } => {
                server::sink::run(&client()?, &data_dir, command, json).await
            }
            wanted => records::show(&client()?, wanted, json).await,
        },
        Command::Export(wanted) => accounts::export(&client()?, wanted, json).await,
        Command::Import(wanted) => {
            let client = client()?;
            terminal::progress::with_progress(&client, import::run(&client, wanted, json)).await
        }
        Command::Status { machine: Some(it), .. } => failover::show(&client()?, &it, json).await,
        Command::Status { check: true, .. } => status::check(&client()?, json).await,
        Command::Status { .. } => status::status(&client()?, json).await,
        Command::Support { out } => support::gather(&data_dir, out.as_deref(), json).await,
        Command::Call { uuid, key, action } => {
            call::command(&client()?, &uuid, key, action, json).await
        }
        Command::Originate(originate) => call::originate(&client()?, originate, json).await,
        Command::Api { switch, command } => {
            call::switch_api(&client()?, &switch, &command, json).await
        }
        #[cfg(feature = "manual")]
        Command::Completions(wanted) => manual::completions(&wanted),
        #[cfg(feature = "manual")]
        Command::Manual(wanted) => manual::manual(&wanted),
        #[cfg(feature = "demo")]
        Command::Demo(demo) => crate::cli::demo::run(demo, json).await,
    }
}

/// Refuses a mistyped `FIPPLE_*` variable, which would otherwise have no effect.
fn check_environment() -> Result<(), Error> {
    let known = known_variables();
    let set = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    match unknown_variable(set, &known) {
        None => Ok(()),
        Some(name) => Err(Error::Configuration {
            origin: format!("environment variable {name}"),
            detail: format!("there is no such setting. The settings are {}", known.join(", ")),
        }),
    }
}

/// All variables that set a flag of some command, in alphabetical order.
fn known_variables() -> Vec<String> {
    let root = Arguments::command();
    let commands = root.get_subcommands().flat_map(clap::Command::get_subcommands);
    let commands = commands.chain(root.get_subcommands()).chain([&root]);
    let variables = commands.flat_map(clap::Command::get_arguments).filter_map(clap::Arg::get_env);
    let mut known: Vec<_> = variables.map(|name| name.to_string_lossy().into_owned()).collect();
    known.sort();
    known.dedup();
    known
}

fn unknown_variable(
    set: impl IntoIterator<Item = (String, String)>,
    known: &[String],
) -> Option<String> {
    let mut names = set
        .into_iter()
        .filter(|(name, value)| !is_from_kubernetes(name, value))
        .map(|(name, _)| name);
    names.find(|name| name.starts_with("FIPPLE_") && !known.contains(name))
}

/// Kubernetes sets such variables in every container, for each service whose name starts with
/// `fipple`.
fn is_from_kubernetes(name: &str, value: &str) -> bool {
    name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.contains("_PORT_")
        || name.ends_with("_PORT") && value.contains("://")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn each_kind_of_failure_has_an_exit_status_of_its_own() {
        let answered = |status| {
            exit_status(&Error::Answer { status, code: String::new(), message: String::new() })
        };
        let statuses = [404, 400, 409, 429, 503, 504, 500, 401].map(answered);
        assert_eq!(statuses, [3, 4, 4, 5, 5, 6, 1, 1]);
        assert_eq!(exit_status(&Error::Usage(String::new())), 2);
    }

    #[test]
    fn every_key_has_a_variable_and_a_mistyped_one_is_found() {
        let known = known_variables();
        for key in [
            "DATA_DIR",
            "NAME",
            "LISTEN",
            "API",
            "SEEDS",
            "SWITCH",
            "FLOW",
            "LOG_LEVEL",
            "API_TLS_KEY",
        ] {
            assert!(known.contains(&format!("FIPPLE_{key}")), "{key}");
        }
        let found =
            |name: &str, value: &str| unknown_variable([(name.into(), value.into())], &known);
        assert_eq!(found("FIPPLE_LISTN", "x").as_deref(), Some("FIPPLE_LISTN"));
        assert_eq!(found("FIPPLE_API_PORT", "8000").as_deref(), Some("FIPPLE_API_PORT"));
        for (name, value) in [
            ("FIPPLE_LISTEN", "x"),
            ("FIPPLE_SERVICE_HOST", "10.96.0.7"),
            ("FIPPLE_WEST_1_SERVICE_PORT_REST", "8000"),
            ("FIPPLE_API_PORT", "tcp://10.96.0.7:8000"),
            ("FIPPLE_API_PORT_8000_TCP_ADDR", "10.96.0.7"),
            ("PATH", "x"),
        ] {
            assert_eq!(found(name, value), None);
        }
    }
}
