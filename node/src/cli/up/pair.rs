//! `fipple up --pair`: what it checks, and how a second machine finds its switch.

use std::net::Ipv4Addr;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_cluster::net::process::user_id;
use fipple_keeper::addresses::Interfaces;
use fipple_keeper::freeswitch::Control;
use fipple_rest::operator::{Readiness, Switch};
use fipple_services::managed::folder::{Desired, Folder, Machine, Process};
use tokio::time::{Instant, sleep};

use super::{IS_ROUTER, POLL, Up, failed};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::listings::all_switches;
use crate::cli::switch_settings;
use crate::cli::vrrp::find_keepalived;
use crate::cli::vrrp::network::Segment;

/// How long a machine may take to become active, or to copy its partner's files.
const ROLE_TIMEOUT: Duration = Duration::from_secs(30);

/// The value of `--pair`.
#[derive(Clone, Copy)]
pub(super) struct Shared(Option<Ipv4Addr>);

pub(super) fn parse(text: &str) -> Result<Shared, String> {
    match text {
        "none" => Ok(Shared(None)),
        _ => {
            text.parse().map(Some).map(Shared).map_err(|_| "give an IPv4 address, or `none`".into())
        }
    }
}

/// The address that the switch is to share, if any.
pub(super) async fn choose(
    host: &Host,
    folder: &Folder,
    up: &Up,
    known: Option<&Machine>,
) -> Result<Option<Ipv4Addr>, Error> {
    let before = known.and_then(|known| known.pair);
    let wanted = up.pair.map_or(before, |Shared(address)| address);
    let usage = |why: &str| Err(Error::Usage(why.to_owned()));
    let is_unchanged = wanted == before;
    if is_unchanged && (wanted.is_none() || folder.pid(Process::Vrrp)?.is_some()) {
        return Ok(wanted);
    } else if IS_ROUTER {
        return usage("a router cannot be part of a pair: leave out --pair");
    } else if user_id() != 0 {
        return usage("a pair needs root, which moves its address: use sudo");
    }
    let desired = known.and_then(|_| folder.read::<Desired>().ok().flatten());
    if let Some(known) = known.filter(|_| !is_unchanged) {
        if desired.as_ref().is_some_and(|desired| desired.partner.is_some()) {
            return usage(
                "the pair's other machine has the old address. Run `fipple switch remove NAME` on \
                 the standby first",
            );
        }
        let control = Control::open(host, known).await;
        if let Some(control) = control
            && control.status().await.is_some_and(|it| it.sessions > 0)
        {
            return usage(
                "the switch gets another address, which would end its calls: try again later",
            );
        }
    }
    let Some(address) = wanted else {
        eprintln!(
            "The switch moves to this machine's own address: point phones and carriers there."
        );
        return Ok(None);
    };
    find_keepalived()?;
    // After a reboot the network may not be up yet, and the VRRP process keeps trying.
    if !is_unchanged {
        if Interfaces::now()?.has(address.into()) {
            return usage(
                "that is this machine's own address. Choose an unused one, or keep this one for \
                 the phones by giving the machine another address first",
            );
        }
        let segment = Segment::of(address)?;
        if desired.is_some() && segment.has_neighbor(host, address).await {
            return Err(Error::Usage(format!(
                "{address} is in use: choose an unused address. If it is another pair's, and this \
                 machine is to be its standby, first remove this machine's own switch"
            )));
        }
    }
    Ok(wanted)
}

/// The name of the switch that has a new machine's address, if that is not its own.
///
/// # Errors
/// If the address is not free for this machine.
pub(super) async fn existing_name(client: &Client, own: &Machine) -> Result<Option<String>, Error> {
    let Some(address) = own.pair else { return Ok(None) };
    let has_address = |it: &Switch| it.pair.as_ref().is_some_and(|pair| pair.address == address);
    let (all, others): (Vec<_>, Vec<_>) =
        all_switches(client).await?.into_iter().partition(has_address);
    match all.iter().find(|switch| switch.name != own.name) {
        Some(Switch { name, pair: Some(pair), .. }) if pair.standby.is_some() => {
            Err(failed(format!(
                "switch {name} has two machines already. If one is gone for good, remove it with \
             `fipple members remove`"
            )))
        }
        Some(switch) => Ok(Some(switch.name.clone())),
        None if all.iter().flat_map(|it| &it.pair).any(|pair| pair.standby.is_some()) => Ok(None),
        None => {
            let host = Host::without_data().map_err(Error::io("test the address"))?;
            match Segment::of(address)?.has_neighbor(&host, address).await {
                true => Err(failed(format!(
                    "{address} is in use, but by no pair of this cluster. Run `fipple up --pair` \
                     again with an unused address"
                ))),
                false => {
                    others.iter().filter(|it| it.name != own.name).for_each(warn_of_half_pair);
                    Ok(None)
                }
            }
        }
    }
}

/// For a machine that founds a pair: its address may be mistyped.
fn warn_of_half_pair(Switch { name, pair, .. }: &Switch) {
    if let Some(pair) = pair.as_ref().filter(|pair| pair.standby.is_none()) {
        eprintln!(
            "warning: this machine begins a new pair, although switch {name} at {} has no standby. \
             To be that standby, run `fipple switch remove` for this machine's switch, and then \
             `fipple up --pair {0}`",
            pair.address
        );
    }
}

/// Waits until this machine is active, or ready to take over.
pub(super) async fn wait_for_role(client: &Client, name: &str) -> Result<(), Error> {
    let began = Instant::now();
    while began.elapsed() < ROLE_TIMEOUT {
        let (switch, _) = switch_settings::wait_until_applied(client, name).await?;
        let pair = switch.status.as_ref().and_then(|status| status.pair.as_ref());
        if pair.is_some_and(|it| it.role == "active" || it.standby == Readiness::Ready) {
            return Ok(());
        } else if !switch.is_working() && switch.status.is_some_and(|it| !it.problems.is_empty()) {
            // The caller reports these.
            return Ok(());
        }
        sleep(POLL).await;
    }
    Err(failed(
        "this machine is neither active nor a ready standby. `fipple switch show` on both machines \
         says what is wrong",
    ))
}
