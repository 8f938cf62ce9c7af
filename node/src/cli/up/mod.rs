//! `fipple up` and `fipple down`: a node and its managed switch, with one command each.

mod membership;
mod pair;
mod prepare;
mod procd;
mod processes;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use fipple_cluster::JoinToken;
use fipple_cluster::net::{Host, process};
use fipple_keeper::freeswitch::Control;
use fipple_rest::operator::Switch;
use fipple_services::managed::folder::{Desired, Folder, Machine, Process};
use fipple_services::managed::pair::Role;
use fipple_services::notices::how_to_replace;
use processes::Processes;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

#[cfg(feature = "server")]
use super::backup::successor::Inheritance;
use super::client::Client;
use super::listings::all_switches;
use super::logging;
use super::output::{agrees, print, print_json};
use super::signals::StopSignals;
use super::switch_settings::{self, Flags};
use super::table::counted;
use crate::Error;
use crate::config::{Config, Settings};

pub(super) const HELP: &str = "\
Examples:
  fipple up                            an office: the phones are on this machine's network
  fipple up --public 203.0.113.7       a hosted server: the phones connect over the internet
  fipple up --seed HOST --token TOKEN  another machine: `fipple token create` prints this line
  sudo fipple up --pair 192.168.1.9    on two machines: they share a switch, and its calls
  fipple down

It creates or joins a cluster unless the data directory has a node, generates FreeSWITCH's
configuration, starts both, and returns when SIP works. Flags are remembered. Run it again at any
time, such as after a reboot or after upgrading fipple. Calls in progress continue.";

const IS_ROUTER: bool = !cfg!(feature = "server");

/// How long the node may take to start, and to attach to the switch.
const NODE_TIMEOUT: Duration = Duration::from_secs(90);

const POLL: Duration = Duration::from_millis(200);

#[derive(Args)]
pub(super) struct Up {
    /// The name of the node and its switch [default: the machine's host name]
    #[arg(long)]
    name: Option<String>,
    /// A full member of the cluster to join. Separate several with commas [env: FIPPLE_SEEDS]
    #[arg(long = "seed", value_name = "HOST[:PORT]", value_delimiter = ',')]
    seeds: Option<Vec<String>>,
    /// The join token, from `fipple token create` [env: FIPPLE_TOKEN]
    #[arg(long, conflicts_with = "token_file")]
    token: Option<JoinToken>,
    /// A file that contains the token [env: FIPPLE_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// The machine's site or data center [default: the token's, or `default`]
    #[arg(long)]
    zone: Option<String>,
    /// An unused address in this machine's subnet. Two machines with the same one share a switch,
    /// and calls continue if either fails. Needs root and keepalived. `none` ends that
    #[arg(long, value_name = "ADDRESS", value_parser = pair::parse)]
    pair: Option<pair::Shared>,
    /// The FreeSWITCH binary [default: the one on the PATH, or in a usual place]
    #[arg(long, value_name = "BINARY")]
    freeswitch: Option<PathBuf>,
    /// The directory with FreeSWITCH's sound files, which contains en/us/callie
    #[arg(long, value_name = "DIR")]
    sounds: Option<PathBuf>,
    /// Where the node serves the console and REST [default: 127.0.0.1:8000]
    #[arg(long, value_name = "ADDRESS:PORT")]
    api: Option<SocketAddr>,
    /// Where it serves them over HTTPS, once that is on [default: 0.0.0.0:443]
    #[arg(long, value_name = "ADDRESS:PORT")]
    https: Option<SocketAddr>,
    /// Where it accepts other nodes [default: UDP port 7400 on all addresses]
    #[arg(long, value_name = "ADDRESS:PORT")]
    listen: Option<SocketAddr>,
    /// Keep running and log to standard error, as in a container. SIGTERM then stops everything
    #[arg(long)]
    foreground: bool,
    #[command(flatten)]
    settings: Flags,
    /// What a restore has left for the switch.
    #[cfg(feature = "server")]
    #[arg(skip)]
    inheritance: Option<Inheritance>,
}

#[cfg(feature = "server")]
impl Up {
    /// Takes over what a restore has left in the data directory.
    fn inheriting(mut self, data_dir: &Path) -> Result<Self, Error> {
        super::backup::empty_machine::check_finished(data_dir)?;
        self.inheritance = Inheritance::pending(data_dir)?;
        for (name, value) in self.inheritance.iter().flat_map(|it| &it.settings) {
            self.settings.0.entry(name).or_insert_with(|| value.clone());
        }
        Ok(self)
    }
}

#[derive(Args)]
pub(super) struct Run {
    /// The switch's folder, if a service manager runs the node [default: the one in the data
    /// directory; the keeper then restarts the node too]
    #[arg(long, value_name = "DIR")]
    folder: Option<PathBuf>,
}

/// `fipple up`
pub(super) async fn up(data_dir: &Path, up: Up, json: bool) -> Result<(), Error> {
    let data_dir = std::path::absolute(data_dir).map_err(Error::io("find the data directory"))?;
    #[cfg(feature = "server")]
    let up = up.inheriting(&data_dir)?;
    let mut processes = Processes::new(&data_dir, up.foreground);
    if !up.foreground {
        return start(&mut processes, &up, json).await;
    }
    let mut stop = StopSignals::listen()?;
    let run = async {
        match start(&mut processes, &up, json).await {
            // The keeper retries, and what works already must keep working.
            Err(error) if processes.has_started() => eprintln!("error: {error}"),
            started => started?,
        }
        processes.watch().await
    };
    tokio::select! {
        biased;
        () = stop.next() => {}
        ended = Box::pin(run) => return ended,
    }
    processes.stop().await.map(drop)
}

async fn start(processes: &mut Processes, up: &Up, json: bool) -> Result<(), Error> {
    let mut prepared = prepare::prepare(processes, up).await?;
    #[cfg(feature = "server")]
    up.inheritance.iter().try_for_each(|it| it.write_files(&processes.folder()))?;
    if processes.run_as_root() {
        eprintln!(
            "warning: FreeSWITCH runs as root, so a flaw in it exposes the whole machine. Use the \
             Debian package, or a data directory that belongs to an unprivileged user."
        );
    }
    processes.start(&prepared).await?;
    let finished = finish(processes, &mut prepared, up, json).await;
    // A machine that was removed while it was off learns that only now.
    if let Ok(host) = Host::system(&processes.data_dir)
        && let Err(excluded @ Error::Excluded(_)) = membership::check_standing(&host)
    {
        return Err(excluded);
    }
    finished
}

async fn connect(processes: &Processes) -> Result<Client, Error> {
    let client = wait_for(processes, "start", async || {
        let client = Client::open(&processes.data_dir).ok()?.with_timeout(10 * POLL);
        client.get("/v2/cluster/switches").await.ok()?;
        Client::open(&processes.data_dir).ok()
    });
    client.await
}

/// Repeats a request about a new switch while the node catches up with its cluster.
async fn once_caught_up(
    processes: &Processes,
    request: impl AsyncFn() -> Result<Value, Error>,
) -> Result<(), Error> {
    let answered = async || {
        let answer = request().await;
        (!matches!(&answer, Err(Error::Answer { code, .. }) if code == "catching_up"))
            .then_some(answer)
    };
    wait_for(processes, "receive the cluster's configuration", answered).await?.map(drop)
}

/// Gives a new half of a pair the name of the switch that has its address.
async fn join_pair(
    processes: &mut Processes,
    prepared: &mut prepare::Prepared,
) -> Result<(), Error> {
    let (client, path) = (connect(processes).await?, switch_settings::path(&prepared.machine.name));
    once_caught_up(processes, async || client.get(&path).await).await?;
    let Some(name) = pair::existing_name(&client, &prepared.machine).await? else { return Ok(()) };
    prepared.machine.name = name;
    (prepared.is_keeper_outdated, prepared.is_node_outdated) = (true, true);
    processes.folder().write(&prepared.machine)?;
    processes.start(prepared).await
}

/// Waits for the node and the switch, and reports on them.
async fn finish(
    processes: &mut Processes,
    prepared: &mut prepare::Prepared,
    up: &Up,
    json: bool,
) -> Result<(), Error> {
    let is_paired = prepared.machine.pair.is_some();
    if is_paired && processes.folder().read::<Desired>()?.is_none() {
        join_pair(processes, prepared).await?;
    }
    let (client, name) = (connect(processes).await?, &prepared.machine.name);
    let path = switch_settings::path(name);
    once_caught_up(processes, async || client.patch(&path, up.settings.0.clone().into()).await)
        .await?;
    // Before the wait for FreeSWITCH, whose first start can take a minute.
    let (mut result, text) = match &prepared.joined {
        Some(text) => (json!({}), text.clone()),
        #[cfg(feature = "server")]
        None => super::server::console::invite(&client).await?,
        #[cfg(not(feature = "server"))]
        None => (json!({}), "This machine has created its cluster.".to_owned()),
    };
    if !json {
        print(&text)?;
    }
    if is_paired {
        pair::wait_for_role(&client, name).await?;
    }
    let (switch, response) = switch_settings::wait_until_applied(&client, name).await?;
    if switch.is_working() {
        let is_attached = |it: &Switch| it.name == **name && it.is_attached();
        let attached =
            async || all_switches(&client).await.ok()?.iter().any(is_attached).then_some(());
        wait_for(processes, "attach to the switch", attached).await?;
        #[cfg(feature = "server")]
        if let Some(inheritance) = &up.inheritance {
            inheritance.take_balances(&client, &processes.data_dir, name).await?;
        }
    }
    if json {
        let folder = processes.folder();
        result["keeper_pid"] = folder.pid(Process::Keeper)?.into();
        result["node_pid"] = folder.pid(Process::Node)?.into();
        result["switch_pid"] = folder.pid(Process::Switch)?.into();
        result["switch"] = response;
        print_json(&result)?;
    } else {
        print(&format!("\n{}", switch_settings::describe(&switch)))?;
        print(&format!("\nData: {}\nLog:  {}", processes.data_dir.display(), processes.log()))?;
    }
    switch_settings::warn_of_few_ports(&switch);
    if let Some(taken) = prepared.taken_name.as_ref().filter(|_| !is_paired) {
        warn_of_predecessor(&client, taken, name).await;
    }
    switch_settings::verdict(&switch)
}

/// A new machine with the host name of one that is down has probably been reinstalled.
async fn warn_of_predecessor(client: &Client, taken: &str, name: &str) {
    let all = all_switches(client).await.unwrap_or_default();
    let is_it = |it: &&Switch| it.name.eq_ignore_ascii_case(taken) && it.state == "machine_down";
    if let Some(Switch { name: old, .. }) = all.iter().find(is_it) {
        eprintln!(
            "\nwarning: this machine has joined as {name}, because {old} is still a member, \
             although it is down. Was it reinstalled? {}",
            how_to_replace(old, name).value
        );
    }
}

/// Waits until the node has done something, or the keeper reports that it does not start.
async fn wait_for<T>(
    processes: &Processes,
    action: &str,
    attempt: impl AsyncFn() -> Option<T>,
) -> Result<T, Error> {
    let wait = async {
        loop {
            if let Some(result) = attempt().await {
                return Ok(result);
            } else if let Some(problem) = processes.node_problem() {
                return Err(problem.title);
            } else if processes.folder().removed().is_some() {
                return Err("The switch was removed".to_owned());
            }
            sleep(POLL).await;
        }
    };
    let waited = timeout(NODE_TIMEOUT, wait).await;
    let waited = waited.unwrap_or_else(|_| Err(format!("The node did not {action} in time")));
    waited.map_err(|why| failed(format!("{why}\nThe log has details:  {}", processes.log())))
}

fn failed(why: impl ToString) -> Error {
    Error::io("bring fipple up")(std::io::Error::other(why.to_string()))
}

/// `fipple down`
pub(super) async fn down(data_dir: &Path, json: bool) -> Result<(), Error> {
    let processes = Processes::new(data_dir, false);
    let folder = processes.folder();
    let mut legs = 0;
    let has_standby = folder.pid(Process::Vrrp)?.is_some()
        && folder.read::<Role>().ok().flatten().is_some_and(|role| role.has_standby);
    if !has_standby
        && folder.pid(Process::Switch)?.is_some()
        && let Ok(Some(machine)) = &folder.read::<Machine>()
        && let Ok(host) = Host::without_data()
        && let Some(control) = Control::open(&host, machine).await
    {
        legs = control.status().await.map_or(0, |status| status.sessions);
    }
    let ended = counted(legs.into(), "call leg");
    let is_interactive = std::io::IsTerminal::is_terminal(&std::io::stdin());
    if legs > 0 && is_interactive && !agrees(&format!("This hangs up {ended}. Stop?"), "stop")? {
        return print("Nothing was stopped.");
    }
    let was_running = folder.path().exists() && processes.stop().await?;
    match (was_running, legs) {
        _ if json => print_json(&json!({ "was_running": was_running, "ended_legs": legs })),
        (false, _) => print(&format!(
            "Nothing that `fipple up` started is running in {}.",
            data_dir.display()
        )),
        _ if has_standby => {
            print("Stopped the node and FreeSWITCH. The other machine has the calls.")
        }
        (true, 0) => print("Stopped the node and FreeSWITCH."),
        (true, _) => print(&format!("Stopped the node and FreeSWITCH, and hung up {ended}.")),
    }
}

/// `fipple switch run`
pub(super) async fn run_keeper(data_dir: &Path, Run { folder }: Run) -> Result<(), Error> {
    process::detach();
    let mut stop = StopSignals::listen()?;
    let node = folder.is_none().then_some(data_dir);
    // The node's log is this one too. Its wrong settings must not keep the switch down.
    let config = node.and_then(|node| Config::load(Settings::default(), None, node).ok());
    let log_format = config.unwrap_or_default().log_format;
    logging::start(&Config { log_format, ..Config::default() })?;
    let folder = folder.map_or_else(|| Folder::of_node(data_dir), |path| Folder::at(&path));
    tokio::select! {
        biased;
        () = stop.next() => Ok(()),
        failed = Box::pin(fipple_keeper::run(&folder, node)) => match failed? {},
    }
}
