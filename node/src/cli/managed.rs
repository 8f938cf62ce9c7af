//! The `fipple switch` commands for a switch that `fipple up` runs.

use std::path::Path;

use clap::Subcommand;

use super::{Client, switch_settings, up};
#[cfg(feature = "server")]
use super::{pair, vrrp};
use crate::Error;

#[derive(Subcommand)]
pub(super) enum Command {
    /// Show the settings and status of a switch that `fipple up` runs
    Show(switch_settings::Show),
    /// Change its settings: addresses, local networks, TLS, codecs, emergency gateways
    #[command(after_help = switch_settings::HELP)]
    Set(switch_settings::Set),
    /// Run its keeper, which supervises FreeSWITCH. `fipple up` or a service manager starts this
    Run(up::Run),
    /// Move a pair's switch and its calls to the standby machine
    #[cfg(feature = "server")]
    #[command(after_help = pair::MOVE_HELP)]
    Move(pair::Move),
    /// Run a pair's keepalived, as root. `fipple up --pair` or a service manager starts this
    #[cfg(feature = "server")]
    Vrrp(vrrp::Run),
}

pub(super) async fn run(data_dir: &Path, command: Command, json: bool) -> Result<(), Error> {
    let client = || Client::open(data_dir);
    match command {
        Command::Run(wanted) => up::run_keeper(data_dir, wanted).await,
        #[cfg(feature = "server")]
        Command::Vrrp(wanted) => vrrp::run(data_dir, wanted).await,
        #[cfg(feature = "server")]
        Command::Move(wanted) => pair::move_switch(client()?, wanted, json).await,
        Command::Show(wanted) => switch_settings::show(&client()?, wanted, json).await,
        Command::Set(wanted) => switch_settings::set(&client()?, wanted, json).await,
    }
}
