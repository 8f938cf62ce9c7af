//! `fipple drain --machine`: drains a node and the switches beside it, and waits for their calls.
//!
//! Nothing here refuses a call. FreeSWITCH's own pause would refuse emergency calls too, and a
//! phone without a backup has nowhere else to go.

use std::time::Duration;

use fipple_base::own_addresses;
use fipple_cluster::net::Host;
use fipple_rest::operator::{Channel, Member, Switch};
use fipple_rest::{read, read_data};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::remaining::{Remaining, View};
use super::{Drain, mark_node, switch};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::listings::all_switches;
use crate::cli::output::{print, print_json};
use crate::cli::table::{Table, cell, counted, moment};

pub(in crate::cli) const HELP: &str = "\
Examples:
  fipple drain --machine && sudo reboot
  fipple drain --machine --undo             after the reboot

With --machine, trunks and SIP proxies prefer the other switches, and a pair's switch moves to its
standby. No call is refused or hung up. If calls remain at the timeout, they are listed, the machine
stays drained, and the exit status is 6. You can repeat the command.";

/// The pause before each look. It also lets the other members hear of the drain first.
const POLL: Duration = Duration::from_secs(1);

pub(super) async fn run(client: &Client, wanted: &Drain, json: bool) -> Result<(), Error> {
    let view = look(client).await?;
    let own = own_switches(&view, &wanted.switches).await?;
    if wanted.undo {
        return undo(client, &view, &own, json).await;
    }
    let deadline = Instant::now() + Duration::from_secs(wanted.timeout.into());
    // A pair's switch stays in service, on its other machine.
    let stopping = view.named(&own).filter(|switch| view.partner(switch).is_none());
    for Switch { name, .. } in stopping {
        if view.local.is_full() {
            switch::mark(client, name, true).await?;
        } else {
            eprintln!(
                "warning: an edge cannot drain its switch. If the site has another one, run \
                 `fipple switch drain {name}` on a full member"
            );
        }
    }
    mark_node(client, true).await?;
    wait(client, &own, deadline, json).await
}

async fn undo(client: &Client, view: &View, own: &[String], json: bool) -> Result<(), Error> {
    mark_node(client, false).await?;
    for Switch { name, .. } in view.named(own).filter(|switch| switch.is_drained) {
        if view.local.is_full() {
            switch::mark(client, name, false).await?;
        } else {
            eprintln!(
                "warning: switch {name} stays drained until you run `fipple switch drain {name} \
                 --undo` on a full member"
            );
        }
    }
    if json {
        return print_json(&json!({ "node": view.local.id, "switches": own }));
    }
    print(&format!("This machine is back in service, with {}.", parts(own)))
}

async fn look(client: &Client) -> Result<View, Error> {
    let members: Vec<Member> = read(&client.get("/v2/cluster/members").await?)?;
    let (local, others): (Vec<_>, _) = members.into_iter().partition(|member| member.local);
    let local = local.into_iter().next().ok_or_else(|| Error::Answer {
        status: 503,
        code: "not_ready".to_owned(),
        message: "the node is starting: try again".to_owned(),
    })?;
    Ok(View { local, others, switches: all_switches(client).await? })
}

/// The names of the switches that stop with this machine: those that run on it, and `named`.
async fn own_switches(view: &View, named: &[String]) -> Result<Vec<String>, Error> {
    let is_listed = |name: &String| view.switches.iter().any(|switch| switch.name == *name);
    if let Some(name) = named.iter().find(|name| !is_listed(name)) {
        let message = format!("there is no switch {name}: see `fipple switches`");
        return Err(Error::Answer { status: 404, code: "unknown_switch".to_owned(), message });
    }
    let mut own = Vec::new();
    for switch in &view.switches {
        let is_named = named.contains(&switch.name);
        let is_own = match (&switch.home, view.address_of(switch)) {
            (Some(_), _) if view.hosts(switch) => true,
            (Some(_), _) if is_named => {
                let name = &switch.name;
                return Err(Error::Usage(format!("switch {name} runs on another machine")));
            }
            (Some(_), _) => false,
            (None, _) if is_named => true,
            (None, Some(address)) => is_this_machine(address).await?,
            (None, None) => false,
        };
        if is_own {
            own.push(switch.name.clone());
        }
    }
    Ok(own)
}

/// A name that does not resolve counts as another machine's: the node cannot reach it either.
async fn is_this_machine(address: &str) -> Result<bool, Error> {
    let host = Host::without_data().map_err(Error::io("look up the switches' addresses"))?;
    let own = own_addresses::ips()?;
    let resolved = host.network.resolve(address).await.unwrap_or_default();
    let mut ips = resolved.iter().map(|address| address.ip().to_canonical());
    Ok(ips.any(|ip| ip.is_loopback() || own.contains(&ip)))
}

async fn wait(client: &Client, own: &[String], deadline: Instant, json: bool) -> Result<(), Error> {
    let mut was_idle = false;
    let mut reported = String::new();
    loop {
        sleep(POLL).await;
        let view = look(client).await?;
        let refusal = match view.named(own).find(|switch| view.should_move(switch)) {
            None => None,
            Some(switch) => match move_away(client, &switch.name).await {
                Ok(()) => continue,
                Err(Error::Answer { message, .. }) => Some(message),
                Err(error) => return Err(error),
            },
        };
        let listing = client.get_envelope("/v2/channels").await?;
        let mut remaining = view.remaining(own, read_data(&listing)?, &read(&listing)?);
        remaining.obstacles.extend(refusal);
        // One look can miss the calls of a switch that is changing hands.
        if remaining.is_idle() && !was_idle {
            was_idle = true;
            continue;
        }
        if remaining.is_idle() || Instant::now() >= deadline {
            return report(client, &view, own, &remaining, json);
        }
        was_idle = false;
        let progress = summary(&remaining);
        if progress != reported {
            eprintln!("Waiting. {progress}");
            reported = progress;
        }
    }
}

#[cfg(all(unix, feature = "server"))]
async fn move_away(client: &Client, switch: &str) -> Result<(), Error> {
    crate::cli::pair::to_standby(client, switch, false).await?;
    eprintln!("Switch {switch} has moved to its other machine.");
    Ok(())
}

#[cfg(not(all(unix, feature = "server")))]
fn move_away(_client: &Client, switch: &str) -> impl Future<Output = Result<(), Error>> {
    std::future::ready(Err(Error::Usage(format!("this build cannot move switch {switch}"))))
}

fn report(
    client: &Client,
    view: &View,
    own: &[String],
    remaining: &Remaining<'_>,
    json: bool,
) -> Result<(), Error> {
    for Switch { name, .. } in view.dependents(own) {
        eprintln!(
            "warning: no other node controls switch {name}. While this machine is down, new calls \
             fail there, except emergency calls"
        );
    }
    if json {
        print_json(&json!({
            "node": view.local.id,
            "switches": own,
            "is_idle": remaining.is_idle(),
            "channels": remaining.channels,
            "obstacles": remaining.obstacles,
        }))?;
    } else if remaining.is_idle() {
        print(&format!(
            "This machine is idle, with {}. To put it back in service:  fipple drain --machine \
             --undo",
            parts(own)
        ))?;
    } else if !remaining.channels.is_empty() {
        print(&table(&remaining.channels, client.now_ms()).render())?;
    }
    if remaining.is_idle() {
        return Ok(());
    }
    let message = format!(
        "this machine is not idle yet. {}\nRepeat the command to keep waiting, or end the drain \
         with --undo.",
        summary(remaining)
    );
    Err(Error::Answer { status: 504, code: "timed_out".to_owned(), message })
}

/// What the machine runs.
fn parts(own: &[String]) -> String {
    match own {
        [] => "its node and no switch".to_owned(),
        [only] => format!("its node and switch {only}"),
        all => format!("its node and the switches {}", all.join(", ")),
    }
}

fn summary(Remaining { channels, obstacles }: &Remaining<'_>) -> String {
    let legs = counted(channels.len() as u64, "call leg");
    let calls = (!channels.is_empty()).then(|| format!("It has {legs}."));
    let sentences = obstacles.iter().map(|obstacle| format!("{}.", obstacle.trim_end_matches('.')));
    calls.into_iter().chain(sentences).collect::<Vec<_>>().join(" ")
}

fn table(channels: &[Channel<'_>], now_ms: u64) -> Table {
    let mut table = Table::new(["UUID", "SWITCH", "STATE", "FROM", "TO", "STARTED"]);
    for channel in channels {
        table.row([
            cell(channel.uuid),
            cell(channel.switch),
            cell(channel.state),
            cell(channel.caller_id_number),
            cell(channel.destination_number),
            moment(channel.created_at_ms.min(now_ms.saturating_sub(1)), now_ms),
        ]);
    }
    table
}
