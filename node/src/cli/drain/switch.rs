//! `fipple switch drain`

use clap::Args;
use fipple_rest::operator::SwitchApiResult;
use fipple_rest::read;
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::output::{print, print_json};
use crate::cli::table::counted;

pub(in crate::cli) const HELP: &str = "\
Calls on the switch go on. Phones move when they register again, and only if they come through a SIP
proxy: see docs/operator/proxy.md. Repeat the command to see what is left.";

#[derive(Args)]
pub(in crate::cli) struct Drain {
    /// The switch's name, as listed by `fipple switches`
    switch: String,
    /// Let it take phones and calls again
    #[arg(long)]
    undo: bool,
}

pub(in crate::cli) async fn run(client: &Client, wanted: Drain, json: bool) -> Result<(), Error> {
    let Drain { switch, undo } = wanted;
    let path = format!("/v2/cluster/switches/{}", segment(&switch));
    let mut drain = mark(client, &switch, !undo).await?;
    let mut counts = [None; 2];
    for (what, count) in ["channels", "registrations"].into_iter().zip(&mut counts) {
        let command = json!({ "command": format!("show {what} count") });
        // A switch that is down can be drained, too.
        let answer = client.post(&format!("{path}/api"), command).await.unwrap_or_default();
        let SwitchApiResult { result } = read(&answer)?;
        *count = result.split_whitespace().next().and_then(|count| count.parse::<u64>().ok());
        drain[what] = (*count).into();
    }
    if json {
        return print_json(&drain);
    }
    print(&match counts {
        _ if undo => format!("{switch} takes phones and calls again."),
        [Some(channels), Some(phones)] => format!(
            "{switch} is drained. It still has {} and {}.",
            counted(channels, "channel"),
            counted(phones, "registered phone")
        ),
        _ => format!("{switch} is drained, and does not say what it still has."),
    })
}

/// Drains a switch, or puts it back in service.
pub(super) async fn mark(client: &Client, switch: &str, is_drained: bool) -> Result<Value, Error> {
    let method = if is_drained { Method::PUT } else { Method::DELETE };
    client.send_for_data(method, &format!("/v2/cluster/switches/{}/drain", segment(switch))).await
}
