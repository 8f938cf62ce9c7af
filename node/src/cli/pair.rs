//! `fipple switch move`, and how commands describe a pair.

use std::time::Duration;

use clap::Args;
use fipple_rest::operator::{PairStatus, Readiness};
use fipple_rest::read;
use hyper::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::Client;
use super::listings::all_switches;
use super::output::{print, print_json};
use super::switch_settings::path;
use crate::Error;

pub(super) const MOVE_HELP: &str = "\
Answered calls continue after a second or two of silence. The move waits up to 15 s until nothing
rings. It is refused during an emergency call, and if SIP or RTP does not reach the standby.
Afterward you can upgrade or reboot the machine that had the switch. See docs/operator/pair.md.";

/// Longer than the node waits for the move.
const MOVE_TIMEOUT: Duration = Duration::from_secs(45);

#[derive(Args)]
pub(super) struct Move {
    /// The switch's name, as listed by `fipple switches` [default: the only pair's]
    switch: Option<String>,
    /// Move without testing the standby's ports
    #[arg(long)]
    force: bool,
}

#[derive(Deserialize)]
struct Moved {
    data: Value,
    #[serde(default)]
    untested: bool,
}

pub(super) async fn move_switch(client: Client, wanted: Move, json: bool) -> Result<(), Error> {
    let name = match wanted.switch {
        Some(name) => name,
        None => only_pair(&client).await?,
    };
    let moved = to_standby(&client, &name, wanted.force).await?;
    if json {
        return print_json(&moved);
    }
    print(&format!("Switch {name} has moved. The machine that had it is now the standby."))
}

/// Moves a pair's switch, and returns the node's answer.
pub(super) async fn to_standby(client: &Client, name: &str, force: bool) -> Result<Value, Error> {
    let client = client.clone().with_timeout(MOVE_TIMEOUT);
    let path = format!("{}/move", path(name));
    let wish = json!({ "force": force });
    let moved: Moved = read(&client.write(Method::POST, &path, &wish, None).await?)?;
    if moved.untested {
        eprintln!("warning: the standby's ports could not be tested first: make a test call");
    }
    Ok(moved.data)
}

async fn only_pair(client: &Client) -> Result<String, Error> {
    let all = all_switches(client).await?.into_iter();
    let pairs: Vec<_> = all.filter(|it| it.pair.is_some()).map(|it| it.name).collect();
    match &pairs[..] {
        [only] => Ok(only.clone()),
        [] => Err(Error::Usage("no switch has two machines: see `fipple up --pair`".into())),
        all => Err(Error::Usage(format!("name the switch to move: {}", all.join(" or ")))),
    }
}

/// `is_local` says whether the status is that of this machine.
pub(super) fn describe(
    PairStatus { role, term, standby, .. }: &PairStatus,
    is_local: bool,
) -> String {
    let standby = match standby {
        Readiness::Ready => "ready",
        Readiness::Lagging => "not ready",
        Readiness::Missing => "missing",
    };
    match (is_local, role == "active") {
        (true, true) => {
            format!("this machine is active, and the standby is {standby} (term {term})")
        }
        (true, false) if standby == "missing" => {
            "this machine is not active, and gets no copy of the calls: check the other one".into()
        }
        (true, false) => format!("this machine is the standby, and is {standby} (term {term})"),
        (false, _) => format!("the standby is {standby} (term {term})"),
    }
}
