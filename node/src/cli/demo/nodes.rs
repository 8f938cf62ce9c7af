//! The nodes, which are processes of this same program.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_rest::operator::Member;
use fipple_rest::read;
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::Error;
use crate::cli::demo::show::DEMO_START_TIMEOUT;
use crate::cli::terminal::client::Client;

/// How long the demo waits for an answer from a node.
pub const DEMO_POLL_TIMEOUT: Duration = Duration::from_secs(3);

/// How many lines it shows from the end of a log.
pub const DEMO_LAST_WORDS_LINES: usize = 15;

/// How often it checks whether a node has started.
const START_POLL: Duration = Duration::from_millis(50);

/// All node processes and their files. However the demo ends, dropping this kills the processes.
pub(super) struct Nodes {
    directory: PathBuf,
    program: PathBuf,
    /// The values of `--switch`.
    switches: Vec<String>,
    /// The demo's own port, so that a recording's URL outlives its node.
    api_url: String,
    statuses: watch::Sender<Vec<NodeStatus>>,
    pub(super) all: Vec<Node>,
    /// How many times a node has been killed.
    pub(super) kills: usize,
}

/// What the demo has last done to a node.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum NodeState {
    Running,
    Killed,
    Restarting,
}

/// What the console knows of a node.
#[derive(Clone, Serialize)]
pub(super) struct NodeStatus {
    pub(super) name: String,
    pub(super) state: NodeState,
    #[serde(skip)]
    pub(super) client: Client,
    #[serde(skip)]
    started_at: Instant,
}

/// The nodes that are running, the oldest first: a restarted one may still be catching up.
pub(super) fn running(nodes: &watch::Receiver<Vec<NodeStatus>>) -> Vec<NodeStatus> {
    let mut nodes = nodes.borrow().clone();
    nodes.retain(|node| node.state == NodeState::Running);
    nodes.sort_by_key(|node| node.started_at);
    nodes
}

/// Waits until every running node has the document at this REST path.
pub(super) async fn replicate(
    nodes: &watch::Receiver<Vec<NodeStatus>>,
    path: &str,
) -> Result<(), Error> {
    let give_up_at = Instant::now() + DEMO_START_TIMEOUT;
    'again: loop {
        for NodeStatus { name, client, .. } in running(nodes) {
            let Err(error) = client.get(path).await else { continue };
            if Instant::now() > give_up_at {
                return Err(Error::Demo(format!("the office has not reached {name}: {error}")));
            }
            sleep(START_POLL).await;
            continue 'again;
        }
        return Ok(());
    }
}

/// One node process.
pub(super) struct Node {
    /// `node-1` and so on.
    pub(super) name: String,
    /// Its REST.
    pub(super) client: Client,
    /// Where the other nodes reach it.
    pub(super) address: SocketAddr,
    pub(super) state: NodeState,
    started_at: Instant,
    /// When it is due to be started again, once it has been killed.
    restart_at: Option<Instant>,
    log: PathBuf,
    process: Process,
}

impl Nodes {
    /// Creates an empty directory for them.
    pub(super) fn new() -> Result<Self, Error> {
        let directory = std::env::temp_dir().join(format!("fipple-demo-{}", std::process::id()));
        // An earlier process with the same ID may have left one.
        let _absent = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).map_err(Error::file("create", &directory.display()))?;
        let program =
            std::env::current_exe().map_err(Error::io("find the file of this program"))?;
        let statuses = watch::Sender::default();
        let (switches, api_url) = (Vec::new(), String::new());
        Ok(Self { directory, program, switches, api_url, statuses, all: Vec::new(), kills: 0 })
    }

    /// This machine, for what runs in the process of the demo.
    pub(super) fn host(&self) -> Result<Host, Error> {
        Host::system(&self.directory).map_err(Error::file("open", &self.directory.display()))
    }

    /// Creates a cluster and starts its first node.
    pub(super) async fn start_first(
        &mut self,
        switches: Vec<String>,
        api: SocketAddr,
    ) -> Result<(), Error> {
        (self.switches, self.api_url) = (switches, format!("http://{api}"));
        let data = self.first_data_dir();
        self.finish(["init", "--name", "node-1", "--cluster-name", "demo"], &data)?;
        let token = self.token_file();
        self.finish(
            ["token", "create", "--uses", "100", "--out", &token.to_string_lossy()],
            &data,
        )?;
        let node = self.spawn("node-1".into(), &[])?.wait().await?;
        self.add(node);
        Ok(())
    }

    /// Starts another node, which joins the first.
    pub(super) async fn start_next(&mut self) -> Result<(), Error> {
        let (seed, token) = (self.all[0].address.to_string(), self.token_file());
        let join = ["--seed", &seed, "--token-file", &token.to_string_lossy()];
        let node = self.spawn(format!("node-{}", self.all.len() + 1), &join)?.wait().await?;
        self.add(node);
        Ok(())
    }

    /// Starts a killed node again, with its data. [`Nodes::add`] takes it back once it answers.
    pub(super) fn restart(&mut self, name: &str) -> Result<Starting, Error> {
        let index = self.position(name)?;
        if self.all[index].state != NodeState::Killed {
            return Err(Error::Demo(format!("{name} is already running")));
        }
        // The addresses that it remembers are stale if the others have been restarted too.
        let other = self.alive().next().ok_or(Error::Demo("no node is running".into()))?;
        let starting = self.spawn(name.to_owned(), &["--seed", &other.address.to_string()])?;
        (self.all[index].state, self.all[index].restart_at) = (NodeState::Restarting, None);
        self.publish();
        Ok(starting)
    }

    /// A killed node whose downtime is over.
    pub(super) fn due_for_restart(&self) -> Option<String> {
        let is_due = |node: &&Node| node.restart_at.is_some_and(|at| at <= Instant::now());
        self.all.iter().find(is_due).map(|node| node.name.clone())
    }

    /// Kills a node (SIGKILL), so that it cannot tell anyone.
    pub(super) fn kill(&mut self, name: &str, downtime: Duration) -> Result<(), Error> {
        let index = self.position(name)?;
        if self.all[index].state != NodeState::Running {
            return Err(Error::Demo(format!("{name} is not running")));
        }
        if self.alive().count() == 1 {
            return Err(Error::Demo(format!("{name} is the last node, and the console needs one")));
        }
        self.all[index].process.kill();
        self.all[index].state = NodeState::Killed;
        self.all[index].restart_at = Some(Instant::now() + downtime);
        self.kills += 1;
        self.publish();
        Ok(())
    }

    /// Adds a node that has started, in place of its earlier process if it had one.
    pub(super) fn add(&mut self, node: Node) {
        match self.position(&node.name) {
            Ok(index) => self.all[index] = node,
            Err(_) => self.all.push(node),
        }
        self.publish();
    }

    /// Follows the states of the nodes.
    pub(super) fn watch(&self) -> watch::Receiver<Vec<NodeStatus>> {
        self.statuses.subscribe()
    }

    fn publish(&self) {
        let statuses = self.all.iter().map(|node| NodeStatus {
            name: node.name.clone(),
            state: node.state,
            client: node.client.clone(),
            started_at: node.started_at,
        });
        self.statuses.send_replace(statuses.collect());
    }

    fn position(&self, name: &str) -> Result<usize, Error> {
        let found = self.all.iter().position(|node| node.name == name);
        found.ok_or_else(|| Error::Demo(format!("there is no node {name:?}")))
    }

    /// The first node's data directory.
    pub(super) fn first_data_dir(&self) -> PathBuf {
        self.directory.join("node-1")
    }

    /// Its REST, with time for writes to a busy disk.
    pub(super) fn setup_client(&self) -> Result<Client, Error> {
        Client::open(&self.first_data_dir())
    }

    fn spawn(&self, name: String, join: &[&str]) -> Result<Starting, Error> {
        let data = self.directory.join(&name);
        let log = self.directory.join(format!("{name}.log"));
        let log_file = append_to(&log)?;
        let mut command = self.command(&data);
        command
            .args(["node", "--name", &name, "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0"])
            .args(["--api-url", &self.api_url, "--streams", "127.0.0.1:0"])
            .args(join);
        command.args(self.switches.iter().flat_map(|switch| ["--switch", switch]));
        command.stdout(Stdio::null()).stderr(Stdio::from(log_file));
        let process = Process(command.spawn().map_err(Error::io(format!("start {name}")))?);
        Ok(Starting { name, data, log, process })
    }

    /// The nodes that are running.
    pub(super) fn alive(&self) -> impl Iterator<Item = &Node> {
        self.all.iter().filter(|node| node.state == NodeState::Running)
    }

    /// Ends all processes at once.
    pub(super) fn kill_all(&mut self) {
        self.all.iter_mut().for_each(|node| node.process.kill());
    }

    /// Removes every trace, logs included.
    pub(super) fn remove_files(&self) {
        if let Err(error) = fs::remove_dir_all(&self.directory) {
            eprintln!("warning: cannot remove {}: {error}", self.directory.display());
        }
    }

    /// Where the logs are, and how each ends.
    pub(super) fn last_words(&self) -> String {
        let mut text =
            format!("The logs and data of the nodes are in {}", self.directory.display());
        for node in &self.all {
            text.push_str(&format!(
                "\n--- End of the log of {}:\n{}",
                node.name,
                end_of(&node.log)
            ));
        }
        text
    }

    fn token_file(&self) -> PathBuf {
        self.directory.join("join.token")
    }

    /// This program with a data directory, without the FIPPLE_* variables of the environment.
    fn command(&self, data: &Path) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("--data-dir").arg(data).stdin(Stdio::null());
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("FIPPLE_") {
                command.env_remove(name);
            }
        }
        // Ctrl-C must reach only the demo, which then stops its nodes.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command
    }

    /// Runs a command and waits for it to finish.
    fn finish<const N: usize>(&self, arguments: [&str; N], data: &Path) -> Result<(), Error> {
        let what = format!("fipple {}", arguments.join(" "));
        let output = self
            .command(data)
            .args(arguments)
            .output()
            .map_err(Error::io(format!("run {what}")))?;
        if output.status.success() {
            return Ok(());
        }
        Err(Error::Demo(format!(
            "{what} failed: {}",
            String::from_utf8_lossy(&output.stderr).trim_end()
        )))
    }
}

impl Node {
    /// The process's id.
    pub(super) fn pid(&self) -> u32 {
        self.process.0.id()
    }

    /// The exit status, if the process has ended.
    pub(super) fn ended(&mut self) -> Option<String> {
        self.process.ended()
    }
}

/// A node that does not answer yet.
pub(super) struct Starting {
    name: String,
    data: PathBuf,
    log: PathBuf,
    process: Process,
}

impl Starting {
    /// Waits until REST answers.
    pub(super) async fn wait(mut self) -> Result<Node, Error> {
        let give_up_at = Instant::now() + DEMO_START_TIMEOUT;
        loop {
            if let Some(status) = self.process.ended() {
                return Err(self.failed(&format!("stopped while starting ({status})")));
            }
            if let Ok(client) =
                Client::open(&self.data).map(|client| client.with_timeout(DEMO_POLL_TIMEOUT))
                && client.get("/health").await.is_ok()
                && let Some(address) = own_address(&client).await
            {
                let Self { name, log, process, .. } = self;
                let (state, started_at, restart_at) = (NodeState::Running, Instant::now(), None);
                return Ok(Node {
                    name,
                    client,
                    address,
                    state,
                    started_at,
                    restart_at,
                    log,
                    process,
                });
            }
            if Instant::now() > give_up_at {
                return Err(self
                    .failed(&format!("did not answer within {} s", DEMO_START_TIMEOUT.as_secs())));
            }
            sleep(START_POLL).await;
        }
    }

    fn failed(&self, how: &str) -> Error {
        Error::Demo(format!("{} {how}. End of its log:\n{}", self.name, end_of(&self.log)))
    }
}

/// A process that is killed when this is dropped.
struct Process(Child);

impl Process {
    /// It may already have ended.
    fn kill(&mut self) {
        let _ended = self.0.kill();
        let _reaped = self.0.wait();
    }

    fn ended(&mut self) -> Option<String> {
        self.0.try_wait().ok().flatten().map(|status| status.to_string())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

#[expect(clippy::disallowed_methods, reason = "the demo always runs on a real machine")]
fn append_to(path: &Path) -> Result<fs::File, Error> {
    let file = fs::File::options().create(true).append(true).open(path);
    file.map_err(Error::file("write", &path.display()))
}

#[expect(clippy::disallowed_methods, reason = "the demo always runs on a real machine")]
fn end_of(log: &Path) -> String {
    let text =
        fs::read(log).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(DEMO_LAST_WORDS_LINES)..].join("\n")
}

async fn own_address(client: &Client) -> Option<SocketAddr> {
    let members: Vec<Member> = read(&client.get("/v2/cluster/members").await.ok()?).ok()?;
    members.into_iter().find(|member| member.local)?.address?.parse().ok()
}
