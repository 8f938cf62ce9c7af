//! The command line of a managed FreeSWITCH, and the commands with which the keeper controls it.

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use fipple_base::{Error, pinned};
use fipple_cluster::net::Host;
use fipple_cluster::net::process::open_log;
use fipple_control::switch::connection::{Connection, EventSink, Traffic};
use fipple_control::switch::files::SCRIPTS;
use fipple_control::switch::scripts::{self, Reply, Script};
use fipple_control::switch::sofia::is_profile_missing;
use fipple_control::switch::{Fallback, SwitchConfig, script_errors};
use fipple_protocol::{Inert, inert};
use fipple_services::managed::folder::{Folder, Machine};
use fipple_services::managed::report::{Listener, Profile};
use tokio::time::timeout;

use super::installation::{self, Installation};
use super::{IS_ROUTER, databases, overrides};

/// What FreeSWITCH prints before its own log is open, in the log folder.
pub(super) const CONSOLE_LOG: &str = "console.log";

/// Each has a flag of this name. Without it, FreeSWITCH would use the installation's folder.
const FOLDERS: &str = "conf log run scripts storage cache certs recordings htdocs grammar";

/// If the operator has set it, even to nothing, it stays as it is.
const PRELOAD: &str = "LD_PRELOAD";

/// The limit for a command that reads the configuration, or stops a profile. Those take seconds.
const JOB_TIMEOUT: Duration = Duration::from_secs(30);

/// The limit for a TLS handshake on the same machine.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) fn command(
    folder: &Folder,
    machine: &Machine,
    installation: &Installation,
) -> Result<Command, Error> {
    let mut command = Command::new(&installation.binary);
    // No fork, no console, no UPnP, and no clock calibration, which takes up to a minute.
    command.args(["-nf", "-nc", "-nonat", "-nocal"]).current_dir(folder.path());
    // Root's switch would run in real time, and could starve the node. Without -nf, this flag would
    // leave it at the nice 19 of a forked process.
    command.arg("-np");
    command.arg("-base").arg(folder.path()).arg("-mod").arg(&installation.module_folder);
    command.arg("-sounds").arg(&installation.sounds);
    let databases = databases::prepare(folder, machine);
    databases.create("")?;
    command.arg("-db").arg(databases.path());
    // Probes record there every other minute, which would wear out a router's flash.
    let temp_parent = if IS_ROUTER { &databases } else { folder };
    temp_parent.create("temp")?;
    command.arg("-temp").arg(temp_parent.path().join("temp"));
    for name in FOLDERS.split(' ') {
        folder.create(name)?;
        command.arg(format!("-{name}")).arg(folder.path().join(name));
    }
    // The node's variables can hold secrets.
    let names = std::env::vars_os().map(|(name, _)| name);
    for name in names.filter(|name| name.to_string_lossy().starts_with("FIPPLE_")) {
        command.env_remove(name);
    }
    if std::env::var_os(PRELOAD).is_none() {
        command.envs(installation::allocator().map(|library| (PRELOAD, library)));
    }
    let path = folder.path().join("log").join(CONSOLE_LOG);
    let log = || open_log(&path).map_err(Error::file("open", &path.display()));
    command.stdout(log()?).stderr(log()?);
    Ok(command)
}

/// A connection to its Event Socket.
pub struct Control(Connection);

/// From the answer to `status`.
#[derive(Debug, PartialEq, Eq)]
pub struct Running {
    pub(super) version: String,
    pub sessions: u32,
}

impl Running {
    /// None while the switch starts or shuts down.
    fn parse(status: &str) -> Option<Self> {
        let ready = status.lines().find(|line| line.ends_with("is ready"))?;
        let version = ready.split_once("(Version ")?.1.split([' ', '-', '+', ')']).next()?.into();
        let (sessions, _) =
            status.lines().find_map(|line| line.split_once(" session(s) - peak"))?;
        Some(Self { version, sessions: sessions.parse().ok()? })
    }
}

/// How to reach the switch from its own machine.
pub(super) fn login(machine: &Machine) -> SwitchConfig {
    SwitchConfig {
        name: machine.name.clone(),
        zone: String::new(),
        address: machine.event_socket.to_string(),
        password: machine.password.clone(),
        fallback: Fallback::default(),
        fence: None,
    }
}

impl Control {
    pub async fn open(host: &Host, machine: &Machine) -> Option<Self> {
        Self::listen(host, machine, Box::new(|_| {})).await
    }

    /// A connection that hears of Lua errors, which also happen while no node is attached.
    pub(super) async fn open_with_log(host: &Host, machine: &Machine) -> Option<Self> {
        let control = Self::open(host, machine).await?;
        script_errors::listen(&control.0).await.ok().map(|()| control)
    }

    pub(super) async fn store_script_error(&self) -> Option<()> {
        script_errors::store(&self.0).await.ok()
    }

    /// A connection whose events go to `sink`.
    pub(super) async fn listen(host: &Host, machine: &Machine, sink: EventSink) -> Option<Self> {
        Connection::open(host, &login(machine), Traffic::default(), sink).await.ok().map(Self)
    }

    pub(super) async fn listen_to(&self, events: &[&str], subclasses: &[&str]) -> Option<()> {
        self.0.subscribe(events, subclasses).await.ok()
    }

    pub(super) async fn lost(&self) {
        self.0.lost().await;
    }

    /// The answer to a short command; none if the switch gives none.
    pub(super) async fn api(&self, command: impl Into<Inert>) -> Option<String> {
        self.0.api(command).await.ok()
    }

    /// A global variable; empty if it is not set.
    pub(super) async fn variable(&self, name: &str) -> Option<String> {
        let value = self.api(inert!("global_getvar {}", name)).await?;
        Some(if value.starts_with("-ERR") { "" } else { value.trim() }.to_owned())
    }

    /// A connection for the methods that change something. It gets the results of the nodes' jobs
    /// too, so it is not kept open.
    pub(super) async fn open_for_changes(host: &Host, machine: &Machine) -> Option<Self> {
        let control = Self::open(host, machine).await?;
        control.0.subscribe(&["BACKGROUND_JOB"], &[]).await.ok().map(|()| control)
    }

    pub async fn status(&self) -> Option<Running> {
        Running::parse(&self.0.api("status").await.ok()?)
    }

    /// Its version, load, profiles and gateways, in its own words.
    pub async fn overview(&self) -> Option<String> {
        Some(format!("{}\n{}", self.api("status").await?, self.api("sofia status").await?))
    }

    /// Those of the profiles that are running.
    pub(super) async fn running(&self, listeners: &[Listener]) -> Option<Vec<Listener>> {
        let mut running = Vec::new();
        for listener in listeners {
            // Unlike `sofia status`, this neither lists gateways nor counts registrations.
            let command = inert!("sofia profile {} gwlist down", listener.profile.name());
            let answer = self.0.api(&command).await.ok()?;
            if !is_profile_missing(&answer) && !answer.contains("Command not found") {
                running.push(*listener);
            }
        }
        Some(running)
    }

    /// How many phones have registered at the main address.
    pub(super) async fn phones(&self) -> Option<u32> {
        let answer = self.api(Script::STATE.verb("phones").line()).await?;
        Reply(&answer).text()?.trim().parse().ok()
    }

    /// Whether a profile is known to have no calls.
    pub(super) async fn is_idle(&self, profile: Profile) -> bool {
        let status = self.api("sofia status").await.unwrap_or_default();
        let is_own = |line: &&str| line.split_whitespace().next() == Some(profile.name());
        status.lines().find(is_own).is_some_and(|line| line.contains("RUNNING (0)"))
    }

    pub(super) async fn run(&self, command: impl Into<Inert>) -> Result<String, Error> {
        Ok(self.0.background(&command.into(), JOB_TIMEOUT).await?)
    }

    pub(super) async fn profile(
        &self,
        profile: Profile,
        command: impl Into<Inert>,
    ) -> Result<(), Error> {
        self.run(inert!("sofia profile {} {}", profile.name(), command.into())).await.map(drop)
    }

    /// # Errors
    /// If the XML is malformed, which only a file of the operator's can be.
    pub(super) async fn reload_xml(&self, folder: &Folder) -> Result<(), Error> {
        let answer = self.run("reloadxml").await?;
        if !answer.contains("[Success]") {
            let detail = answer.trim_start_matches("+OK").trim().to_owned();
            return Err(overrides::blame(folder, detail));
        }
        self.run("reloadacl").await.map(drop)
    }

    /// Replaces each script by a loader for its bytecode, which saves every call some milliseconds.
    /// The switch's own Lua compiles it, so it always fits. If that fails, the source stays, and
    /// the self-test tells whether it loads.
    ///
    /// Lua would open bytecode itself with `freopen`, which can deadlock in glibc with the
    /// `fflush(NULL)` of `io.popen`. Every script would then hang.
    pub(super) async fn compile_scripts(&self, folder: &Folder) -> Result<(), Error> {
        let names = SCRIPTS.map(|(name, _)| format!("'{name}'")).join(",");
        let loader = "local file=assert(io.open(%q,'rb')) local code=file:read('*a') file:close() \
                      return assert((loadstring or load)(code))(...)";
        let lua = format!(
            "local function put(path,text) local new=path..'.new' \
             local file=assert(io.open(new,'wb')) assert(file:write(text)) assert(file:close()) \
             assert(os.rename(new,path)) end \
             local function compile(path) \
             local file=assert(io.open(path,'rb')) local source=file:read('*a') file:close() \
             local loader=([[{loader}]]):format(path..'c') if source~=loader then \
             put(path..'c',string.dump(assert((loadstring or load)(source,'@'..path)))) \
             put(path,loader) end end \
             for _,name in ipairs({{{names}}}) do \
             local ok,problem=pcall(compile,[[{}/scripts/]]..name) \
             if not ok then stream:write(problem..'; ') end end stream:write('+OK')",
            folder.path().display()
        );
        let answer = self.run(scripts::Command::inline(&Inert::trusted(lua)).line()).await?;
        if !Reply(&answer).is_ok() {
            tracing::warn!("cannot compile all scripts: {}", answer.trim_end_matches("; +OK"));
        }
        Ok(())
    }
}

/// Whether all TLS ports of a profile present this certificate. `reloadcert` proves nothing: it
/// succeeds even if the SIP stack is too old for it.
pub(super) async fn presents(host: &Host, listener: Listener, pem: &str) -> bool {
    for port in listener.secure_ports() {
        let handshake = async {
            let stream = host.network.connect_tcp(SocketAddr::new(listener.address, port)).await?;
            pinned::connect(stream, pem, listener.address).await
        };
        if !matches!(timeout(HANDSHAKE_TIMEOUT, handshake).await, Ok(Ok(_))) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_gives_the_current_sessions_once_the_switch_is_ready() {
        let status = "UP 0 years, 0 days\nFreeSWITCH (Version 1.10.12-release git 64bit) is ready\n\
                      70 session(s) since startup\n2 session(s) - peak 9, last 5min 4\n\
                      0 session(s) per Sec out of max 30, peak 3, last 5min 1\n";
        assert_eq!(
            Running::parse(status),
            Some(Running { version: "1.10.12".into(), sessions: 2 })
        );
        assert_eq!(Running::parse(&status.replace("is ready", "is not ready")), None);
    }
}
