//! `fipple switch drain`

use clap::Args;
use hyper::Method;
use serde_json::json;

use super::client::{Client, segment};
use super::output::{print, print_json};
use super::table::counted;
use crate::Error;

pub(super) const HELP: &str = "\
Calls on the switch go on. Phones move when they register again, and only if they come through a SIP
proxy: see docs/proxy.md. Repeat the command to see what is left.";

#[derive(Args)]
pub(super) struct Drain {
    /// The switch's name, as listed by `fipple switches`
    switch: String,
    /// Let it take phones and calls again
    #[arg(long)]
    undo: bool,
}

pub(super) async fn run(client: &Client, wanted: Drain, json: bool) -> Result<(), Error> {
    let Drain { switch, undo } = wanted;
    let path = format!("/v2/cluster/switches/{}", segment(&switch));
    let method = if undo { Method::DELETE } else { Method::PUT };
    let mut drain = client.send_for_data(method, &format!("{path}/drain")).await?;
    for what in ["channels", "registrations"] {
        let command = json!({ "command": format!("show {what} count") });
        // A switch that is down can be drained, too.
        let answer = client.post(&format!("{path}/api"), command).await.unwrap_or_default();
        let count = answer["result"].as_str().and_then(|text| text.split_whitespace().next());
        drain[what] = count.and_then(|count| count.parse::<u64>().ok()).into();
    }
    if json {
        return print_json(&drain);
    }
    print(&match drain["channels"].as_u64().zip(drain["registrations"].as_u64()) {
        _ if undo => format!("{switch} takes phones and calls again."),
        Some((channels, phones)) => format!(
            "{switch} is drained. It still has {} and {}.",
            counted(channels, "channel"),
            counted(phones, "registered phone")
        ),
        None => format!("{switch} is drained, and does not say what it still has."),
    })
}
