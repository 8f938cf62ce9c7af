//! `fipple switch vrrp`: the part of a pair that needs root.
//!
//! It runs `keepalived` with the rank that the keeper asks for, and tells the keeper whether the
//! router answers. The keeper's folder belongs to the user who runs FreeSWITCH, so nothing from
//! there reaches a command line or keepalived's configuration.

mod announcing;
mod keepalived;
pub(super) mod network;

use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::time::Duration;

use announcing::Announcing;
use clap::Args;
use fipple_cluster::net::{Host, process, takeover};
use fipple_keeper::addresses::Interfaces;
use fipple_protocol::pair::{Address, Rank};
use fipple_services::managed::folder::{Folder, Process};
use fipple_services::managed::pair::{Datagram, Role, Vrrp};
use keepalived::Keepalived;
pub(super) use keepalived::find as find_keepalived;
use network::Segment;
use tokio::time::{Instant, sleep};

use super::logging;
use super::signals::StopSignals;
use crate::Error;
use crate::config::Config;

/// Each of these delays a takeover.
const ROUND: Duration = Duration::from_millis(40);

/// How long a standby may rely on the router's answer.
const CONFIRMED_MAX: Duration = Duration::from_millis(500);

/// The pause after the network or keepalived has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

#[derive(Args)]
pub(super) struct Run {
    /// The address that the pair shares
    address: Ipv4Addr,
    /// The switch's folder [default: the one in the data directory]
    #[arg(long, value_name = "DIR")]
    folder: Option<PathBuf>,
}

pub(super) async fn run(data_dir: &Path, Run { address, folder }: Run) -> Result<(), Error> {
    process::detach();
    let mut stop = StopSignals::listen()?;
    logging::start(&Config::default())?;
    let folder = folder.map_or_else(|| Folder::of_node(data_dir), |path| Folder::at(&path));
    let busy = || Error::Usage(format!("{} has a VRRP process already", folder.path().display()));
    let _lock = folder.lock(Process::Vrrp)?.ok_or_else(busy)?;
    let host = Host::without_data().map_err(Error::io("start VRRP"))?;
    let mut keepalived = Keepalived::new(&folder)?;
    let work = async {
        while is_wanted(&folder, address) {
            if let Err(error) = follow(&host, &folder, address, &mut keepalived).await {
                tracing::warn!(%error, "VRRP has failed");
                let _full =
                    folder.write(&Vrrp { failure: Some(error.to_string()), ..Vrrp::default() });
                sleep(RETRY_PAUSE).await;
            }
        }
    };
    tokio::select! {
        biased;
        () = stop.next() => end_service(&folder).await,
        () = work => {}
    }
    keepalived.stop().await;
    Ok(())
}

/// A switch that has been removed keeps the address until its last call has ended.
fn is_wanted(folder: &Folder, address: Ipv4Addr) -> bool {
    match folder.machine() {
        Ok(Some(machine)) => machine.pair == Some(address),
        Ok(None) => runs(folder, Process::Switch),
        Err(_) => true,
    }
}

fn runs(folder: &Folder, process: Process) -> bool {
    !matches!(folder.pid(process), Ok(None))
}

fn role(folder: &Folder) -> Role {
    folder.read().ok().flatten().unwrap_or_default()
}

/// Returns once the machine has left the pair.
async fn follow(
    host: &Host,
    folder: &Folder,
    address: Ipv4Addr,
    keepalived: &mut Keepalived,
) -> Result<(), Error> {
    takeover::allow_foreign_addresses().map_err(Error::io("change the kernel's settings"))?;
    let segment = Segment::of(address)?;
    keepalived.start(&segment, address).await?;
    let (mut state, mut asked_at, mut was_reset) = (Address::Absent, Instant::now(), Vec::new());
    let (mut announcing, mut were_sent) = (Announcing::default(), Vec::new());
    while is_wanted(folder, address) {
        keepalived.check()?;
        let role = role(folder);
        let has_address = match Interfaces::now() {
            Ok(interfaces) => interfaces.has(address.into()),
            // Taking that for the loss of the address would kill the switch.
            Err(error) => {
                tracing::warn!(%error, "assuming that the shared address has not moved");
                state != Address::Absent
            }
        };
        let serves = role.rank >= Rank::Serving;
        // Without its keeper, a switch keeps the calls that it has, and takes no others.
        let is_attended = runs(folder, Process::Keeper) || serves && runs(folder, Process::Switch);
        keepalived.set_rank(if is_attended { role.rank } else { Rank::Unfit })?;
        if !has_address {
            if serves && state != Address::Absent {
                folder.kill(Process::Switch).await?;
            }
            state = Address::Absent;
        } else if serves {
            state = Address::Unconfirmed;
        } else if state != Address::Confirmed || asked_at.elapsed() > CONFIRMED_MAX {
            asked_at = Instant::now();
            state =
                if segment.has_router(host).await { Address::Confirmed } else { Address::CutOff };
        }
        let resets = !role.resets.is_empty() && role.resets != was_reset;
        was_reset.clone_from(&role.resets);
        let is_due = announcing.is_due(Instant::now(), has_address && serves, role.has_standby);
        if is_due || resets && has_address {
            segment
                .announce(address)
                .unwrap_or_else(|error| tracing::debug!(%error, "cannot send ARP"));
        }
        if resets {
            let sent = takeover::provoke_resets(address, &role.resets);
            sent.unwrap_or_else(|error| tracing::warn!(%error, "cannot reset the old connections"));
        }
        if has_address && role.farewells != were_sent {
            for Datagram { from, to, text } in &role.farewells {
                takeover::send_from(SocketAddrV4::new(address, from.port()), *to, text.as_bytes())
                    .unwrap_or_else(|error| tracing::warn!(%error, "cannot end a ringing call"));
            }
            were_sent = role.farewells;
        }
        // On a full disk the address stays where it is.
        let _full = folder.write(&Vrrp { address: state, failure: None });
        sleep(ROUND).await;
    }
    Ok(())
}

/// Before the address goes: the standby gets the calls, or else they are hung up.
async fn end_service(folder: &Folder) {
    let ended = match role(folder) {
        Role { rank, .. } if rank < Rank::Serving => return,
        Role { has_standby: true, .. } => folder.kill(Process::Switch).await,
        _ => folder.stop(Process::Switch).await,
    };
    if let Err(error) = ended {
        tracing::error!(%error, "cannot stop the switch");
    }
}
