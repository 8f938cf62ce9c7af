//! `fipple clock`

use clap::Subcommand;
use fipple_cluster::is_off;
use fipple_rest::operator::{Clock, ClockState};
use fipple_rest::read;
use jiff::Timestamp;
use serde_json::json;

use super::client::Client;
use super::listings::clock;
use super::output::{print, print_json};
use crate::Error;

const CONFIRM: &str = "If the time above is right, run `fipple clock confirm`.";

#[derive(Subcommand)]
pub(super) enum Command {
    /// Confirm that this machine's clock is right. The node then deletes what has expired by it
    Confirm,
}

pub(super) async fn run(
    client: &Client,
    command: Option<Command>,
    json: bool,
) -> Result<(), Error> {
    let answer = match command {
        Some(Command::Confirm) => client.post("/v2/cluster/clock/confirm", json!({})).await?,
        None => client.get("/v2/cluster/clock").await?,
    };
    if json {
        return print_json(&answer);
    }
    let Clock { state, clock_ms, ahead_ms } = read(&answer)?;
    let off = clock(ahead_ms);
    let expiry = match state {
        ClockState::Confirmed if is_off(ahead_ms) => {
            format!("runs by the other members' time\n\nThis clock is {off}. Set it, and run NTP.")
        }
        ClockState::Confirmed => "runs: the time is confirmed".into(),
        ClockState::Unset => "paused: the clock is not set\n\nSet it, and run NTP.".into(),
        ClockState::Jumped => {
            format!("paused: the clock has jumped, and is {off}\n\n{CONFIRM} Otherwise, set it.")
        }
        ClockState::Disputed => "paused: the full members' clocks disagree\n\nSet the wrong one. \
                                 `fipple members` compares them."
            .into(),
        ClockState::Unwitnessed => format!("paused until most full members are up\n\n{CONFIRM}"),
        ClockState::Other => "paused for a reason that only a later release can explain".into(),
    };
    let time = Timestamp::from_second((clock_ms / 1_000).cast_signed()).unwrap_or(Timestamp::MAX);
    print(&format!("clock   {time}\nexpiry  {expiry}"))
}
