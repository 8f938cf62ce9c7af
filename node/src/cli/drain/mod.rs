//! `fipple drain`, for a node or its whole machine, and `fipple switch drain`.

pub(super) mod machine;
mod remaining;
pub(super) mod switch;

use clap::Args;
use fipple_rest::operator::{ChangedMember, Health};
use fipple_rest::read;
use serde_json::Value;

use super::belonging;
use super::client::Client;
use super::output::{print, print_json};
use crate::Error;

#[derive(Args)]
pub(super) struct Drain {
    /// Also drain the switches on this machine, and wait until it is idle
    #[arg(long)]
    machine: bool,
    /// How long to wait at most
    #[arg(
        long,
        value_name = "SECONDS",
        default_value_t = 600,
        requires = "machine",
        conflicts_with = "undo"
    )]
    timeout: u32,
    /// Another self-managed switch that stops with this machine, such as one in a container
    #[arg(long = "switch", value_name = "NAME", requires = "machine")]
    switches: Vec<String>,
    /// Take calls and switches again
    #[arg(long)]
    undo: bool,
}

pub(super) async fn run(client: &Client, wanted: Drain, json: bool) -> Result<(), Error> {
    if wanted.machine {
        return machine::run(client, &wanted, json).await;
    }
    let changed = mark_node(client, !wanted.undo).await?;
    if json {
        return print_json(&changed);
    }
    print(&format!("this node: {}", ChangedMember::read(&changed)?.state))
}

/// Drains or resumes the local node.
async fn mark_node(client: &Client, is_drained: bool) -> Result<Value, Error> {
    let health: Health = read(&client.get("/health").await?)?;
    belonging::request(client, &health.node, if is_drained { "drain" } else { "resume" }).await
}
