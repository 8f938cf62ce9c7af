//! Restarts the node when it dies or hangs, on a machine where no service manager does.

use std::convert::Infallible;
use std::path::Path;
use std::process::Command;

use fipple_cluster::net::Host;
use fipple_services::managed::folder::{NodeApi, Process, Removed};
use fipple_services::managed::problem::Problem;
use fipple_services::runtime::http::published::PublishedApi;
use hyper::Request;
use tokio::time::sleep;

use super::child::{Child, last_line, rotate};
use super::{Keeper, ProblemSlot, ROUND, node_api};

/// The log of the node and the keeper, in the data directory.
pub const LOG_FILE: &str = "fipple.log";

/// How many health checks in a row a node may miss: 30 s of timeouts, as in `fipple.service`.
const MISSED_CHECKS_MAX: u32 = 10;

pub(super) async fn supervise(
    keeper: &Keeper<'_>,
    binary: &Path,
    data_dir: &Path,
    problem: &ProblemSlot,
) -> Infallible {
    let (mut child, mut missed, host) = (Child::default(), 0, Host::system(data_dir).ok());
    loop {
        if !child.is_alive() && matches!(keeper.folder.pid(Process::Node), Ok(None)) {
            if let Some(status) = child.failure.take() {
                let said = last_line(data_dir, LOG_FILE, |line| line.starts_with("error: "));
                let why = said.as_deref().map_or(&*status, |line| &line["error: ".len()..]);
                problem.send_replace(Some(Problem::node_fails(why)));
            }
            if child.may_start() && keeper.folder.removed() != Some(Removed::Machine) {
                missed = 0;
                child.start(Command::new(binary).arg("node").arg("--data-dir").arg(data_dir));
            }
        } else if let Some(host) = &host {
            match health(host).await {
                Ok(()) => {
                    missed = 0;
                    child.responded();
                    problem.send_replace(None);
                }
                Err(node_api::Failure::Timeout) => missed += 1,
                // It is starting or stopping. Repairing a large database can take minutes.
                Err(node_api::Failure::Other) => {}
            }
            if missed >= MISSED_CHECKS_MAX {
                let killed = keeper.folder.kill(Process::Node).await;
                tracing::error!(?killed, "the node does not respond: restarting it");
            }
        }
        if let Err(error) = rotate(data_dir, LOG_FILE) {
            tracing::debug!(%error, "cannot rotate the log");
        }
        sleep(ROUND).await;
    }
}

async fn health(host: &Host) -> Result<(), node_api::Failure> {
    let api = PublishedApi::read(host).ok().flatten().ok_or(node_api::Failure::Other)?;
    node_api::send(host, &NodeApi::from(api), Request::get("/health"), Vec::new()).await.map(drop)
}
