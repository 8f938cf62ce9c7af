//! The keeper: the process that runs a managed switch, `fipple switch run`.
//!
//! It has no documents, and controls no calls. Once a second it makes a `plan` from the settings,
//! the `installation`, the machine's `addresses` and the `public` one. The `supervisor` brings
//! `freeswitch` in line with it, through the generated `configuration`. The keeper also relays
//! `directory` lookups, connects the nodes of other machines to the switch, and without a service
//! manager it restarts the `node`. Both other processes outlive it, and the next keeper adopts
//! them. It keeps a `capture` of the switch's recent SIP.
//!
//! When FreeSWITCH dies or is killed for a `hang`, `recovery` brings its calls back: on this
//! machine, or on the other one of a `pair`. A `router` does without these and the capture.

// It needs the signals and file locks of Unix.
#![cfg(unix)]
#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]
#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "routers do not link it"))]

pub mod addresses;
pub mod anchor;
mod capture;
mod changes;
mod child;
mod compat;
mod configuration;
mod databases;
mod directory;
pub mod freeswitch;
mod hang;
pub mod installation;
pub mod log_excerpt;
mod node;
mod node_api;
mod overrides;
mod packages;
mod pair;
pub mod plan;
pub mod ports;
mod public;
mod recordings;
mod recovery;
mod removal;
mod router;
mod shared_logins;
mod sip_ping;
mod supervisor;

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use capture::Capture;
use fipple_base::Error;
use fipple_cluster::keeper::Uplink;
use fipple_cluster::net::Host;
use fipple_control::switch::tunnel;
use fipple_pbx::catalog::PairMachine;
use fipple_services::managed::folder::{Desired, Folder, Machine, Process};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::Report;
use futures_util::FutureExt;
pub use node::LOG_FILE;
use pair::Half;
use plan::Plan;
use recovery::Recovery;
use supervisor::Supervisor;
use tokio::sync::watch;
use tokio::time::timeout;

/// How often the keeper checks on everything. Each round costs the switch a few status commands.
const ROUND: Duration = Duration::from_secs(1);

const IS_ROUTER: bool = !cfg!(feature = "server");

/// Runs the switch in `folder` until it is canceled, and the node in `data_dir` if that is given.
///
/// # Errors
/// If `fipple up` has not prepared the folder, if it has a keeper already, and after the
/// switch's `removal`.
pub async fn run(folder: &Folder, data_dir: Option<&Path>) -> Result<Infallible, Error> {
    let refused = |why| Error::Usage(format!("{} {why}", folder.path().display()));
    let machine: Machine =
        folder.read()?.ok_or_else(|| refused("has no switch yet: run `fipple up`"))?;
    let _lock = folder.lock(Process::Keeper)?.ok_or_else(|| refused("has a keeper already"))?;
    let host = Host::without_data().map_err(Error::io("start the keeper"))?;
    // This raises the limit on open files, which FreeSWITCH inherits.
    host.network.sockets_max();
    let binary = std::env::current_exe().map_err(Error::io("find the fipple binary"))?;
    let host = Host { disk: Arc::new(folder.create("")?), ..host };
    let (network, switch) = (host.clone(), freeswitch::login(&machine));
    let connect = move |_, node| tunnel::serve(network.clone(), switch.clone(), node).boxed();
    let (desired, uplink, recovery, half, capture) = Default::default();
    let keeper = Keeper { host, folder, machine, desired, uplink, recovery, half, capture };
    if IS_ROUTER {
        router::keep_flushing(&keeper.host, folder)?;
    } else {
        keeper.capture.start(&keeper.host, folder, &keeper.machine);
    }
    #[cfg(feature = "server")]
    let pairing = Box::pin(pair::run(&keeper));
    #[cfg(not(feature = "server"))]
    let pairing = std::future::pending::<Infallible>();
    let (lookup, node_problem, directory_problem, sip_problem) = Default::default();
    let node = async {
        match data_dir {
            Some(data_dir) => node::supervise(&keeper, &binary, data_dir, &node_problem).await,
            None => std::future::pending().await,
        }
    };
    let problems = [&node_problem, &directory_problem, &sip_problem];
    tokio::select! {
        biased;
        never = directory::serve(&keeper, &directory_problem) => match never {},
        never = keeper.uplink.run(&keeper.host, connect) => match never {},
        never = pairing => match never {},
        never = Box::pin(recovery::run(&keeper)) => match never {},
        never = hang::watch(&keeper, &sip_problem) => match never {},
        never = node => match never {},
        never = overrides::share(folder) => match never {},
        ended = removal::follow(&keeper, data_dir.is_some()) => Err(ended),
        never = public::follow(&keeper, &lookup) => match never {},
        never = Box::pin(keeper.keep(&binary, &lookup, problems)) => match never {},
    }
}

/// As sd_booted(3).
pub fn is_systemd_running() -> bool {
    Path::new("/run/systemd/system").exists()
}

/// What the keeper's tasks share.
struct Keeper<'a> {
    host: Host,
    folder: &'a Folder,
    machine: Machine,
    /// None until the node has written it for the first time.
    desired: watch::Sender<Option<Desired>>,
    uplink: Uplink,
    recovery: Recovery,
    half: Half,
    capture: Capture,
}

/// Where a task reports what is wrong with its part.
type ProblemSlot = watch::Sender<Option<Problem>>;

impl Keeper<'_> {
    /// The pair's other machine, if the cluster knows one.
    fn partner(&self) -> Option<PairMachine> {
        self.desired.borrow().as_ref()?.partner.clone()
    }

    /// Whether a switch with this plan is on the pair's address. It may predate the pair.
    fn is_paired(&self, plan: &Plan) -> bool {
        self.machine.pair.is_some_and(|address| plan.core.address == address)
    }

    /// False once its switch is removed, even if `fipple up` has set up the next one since.
    fn is_in_charge(&self) -> bool {
        let is_own = |machine: Machine| machine.password == self.machine.password;
        self.folder.removed().is_none() && self.folder.read().ok().flatten().is_none_or(is_own)
    }

    fn recovers_calls(&self) -> bool {
        self.machine.pair.is_some()
            || self.desired.borrow().as_ref().is_none_or(|desired| desired.settings.call_recovery)
    }

    async fn keep(
        &self,
        binary: &Path,
        lookup: &watch::Sender<Option<public::Lookup>>,
        problems: [&ProblemSlot; 3],
    ) -> Infallible {
        let (keeper_pid, release) = (std::process::id(), installation::stamp(binary));
        let (mut supervisor, mut previous) = (Supervisor::new(self), Vec::new());
        loop {
            let mut report = Report { keeper_pid, release: release.clone(), ..Report::default() };
            match self.folder.read() {
                Ok(None) => {}
                Ok(desired) => drop(self.desired.send_replace(desired)),
                Err(error) => report.status.problems.push(Problem::not_applied(error)),
            }
            let (desired, lookup) = (self.desired.borrow().clone(), lookup.borrow().clone());
            if let Some(desired) = desired.filter(|_| self.is_in_charge()) {
                tokio::select! {
                    biased;
                    // A command that it will never answer must not delay its restart.
                    () = self.recovery.died.notified() => continue,
                    () = supervisor.round(desired, lookup, &mut report) => {}
                }
            }
            report.status.problems.extend(problems.iter().filter_map(|it| it.borrow().clone()));
            let is_in_service = || !IS_ROUTER && self.folder.removed().is_none();
            if let Some(address) = self.machine.pair.filter(|_| is_in_service()) {
                let (pair, problems) = self.half.report(address);
                report.status.pair = Some(pair);
                report.status.problems.extend(problems);
            }
            report.diagnostics = self.capture.queries();
            if let Err(error) = self.folder.write(&report) {
                report.status.problems.push(Problem::not_applied(error));
            }
            for new in report.status.problems.iter().filter(|it| !previous.contains(*it)) {
                tracing::warn!("{}. {}", new.title, new.remedy);
            }
            previous = report.status.problems;
            let _elapsed = timeout(ROUND, self.recovery.died.notified()).await;
        }
    }
}
