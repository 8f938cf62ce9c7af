//! Restores on a machine without a node. The command creates a cluster and runs its node itself,
//! on loopback and without duties, so that nothing acts on half of the data.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use fipple_base::error::start_command;
use fipple_cluster::Identity;
use fipple_cluster::net::Host;

use super::restore::Plan;
use super::settings;
use crate::cli::client::Client;
use crate::cli::setup;
use crate::config::{Config, Settings};
use crate::{Error, Node, Surroundings};

/// This file exists until the restore is complete.
const MARKER: &str = "restoring";

pub(super) fn is_empty(data_dir: &Path) -> bool {
    let has = |name| data_dir.join(name).try_exists().ok();
    has("node.key") == Some(false) || has(MARKER) == Some(true)
}

/// Keeps a half-restored node from starting.
pub(in crate::cli) fn check_finished(data_dir: &Path) -> Result<(), Error> {
    let marker = data_dir.join(MARKER);
    if !marker.exists() {
        return Ok(());
    }
    Err(Error::Usage(format!(
        "`fipple restore` has not finished: run it again. To start with what is there, delete {}",
        marker.display()
    )))
}

pub(super) async fn restore(data_dir: &Path, mut plan: Plan) -> Result<(), Error> {
    let directory = data_dir.display().to_string();
    if !plan.is_confirmed(&format!("Create a cluster from it in {directory}?"))? {
        return plan.say("nothing changed");
    }
    let host = setup::open(data_dir)?;
    let node = start(&host, &plan).await.map_err(|error| error.in_directory(data_dir))?;
    #[cfg(unix)]
    let held_back = super::successor::Inheritance::leave_for_up(&plan, &host)?;
    #[cfg(not(unix))]
    let held_back = Vec::new();
    let done = plan.send(&Client::open(data_dir)?, &held_back, false, false).await;
    node.shutdown().await;
    let done = done?;
    if done.refusals > 0 {
        return plan.report(done);
    }
    host.disk.remove(MARKER).map_err(Error::file("remove", &format!("{directory}/{MARKER}")))?;
    if let Ok(config) = Config::load(Settings::default(), None, data_dir) {
        plan.warn_of_expiry(config.record_days, host.clock.unix_ms());
    }
    let reported = plan.report(done);
    let start = match (held_back.is_empty(), plan.machines.first().and_then(|it| it.pair)) {
        (true, _) => start_command(&directory),
        (false, None) => format!("fipple up --data-dir {directory}"),
        (false, Some(pair)) => format!("sudo fipple up --data-dir {directory} --pair {pair}"),
    };
    plan.say(&format!("This is a new cluster, with a new admin key. To start it:  {start}"))?;
    reported
}

async fn start(host: &Host, plan: &Plan) -> Result<Node, Error> {
    host.disk.replace(MARKER, b"").map_err(Error::file("write", &MARKER))?;
    settings::install(host, plan)?;
    // CDRs, trunks and balances refer to the switch's name, which `fipple up` takes from the node.
    let name = plan.machines.first().map(|it| it.switch.as_ref().unwrap_or(&it.name).clone());
    match Identity::load(host)? {
        Some(identity) => setup::furnish(host, &identity, name.as_deref()).await?,
        None => drop(setup::create(host, "fipple", name.as_deref()).await?),
    }
    // The thread of the last job may still have the database open.
    let (busy, mut idle) = tokio::sync::mpsc::channel::<()>(1);
    let reading = busy.clone();
    drop(host.store_thread.run(Box::new(move || drop(busy))));
    drop(host.store_thread.read(Box::new(move || drop(reading))));
    idle.recv().await;
    let unused = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let (listen, api, https, record_days) = (unused, unused, unused, u16::MAX);
    let config = Config { name, listen, api, https, record_days, ..Config::default() };
    let surroundings = Surroundings { is_restoring: true, ..Surroundings::default() };
    Node::start_with(host.clone(), config, surroundings).await
}
