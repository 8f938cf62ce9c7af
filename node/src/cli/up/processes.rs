//! Starts and stops the keeper, the node, the switch and a pair's VRRP process: through systemd or
//! procd if a package has set that up, and otherwise directly.

use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fipple_base::error::has_unit;
use fipple_cluster::net::process::{Lock, open_log, user_id};
use fipple_cluster::net::{DataDirectory, Disk};
use fipple_keeper::installation::stamp;
use fipple_keeper::{LOG_FILE, is_systemd_running};
use fipple_services::managed::folder::{Folder, Machine, Process};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::Report;
use tokio::time::{sleep, timeout};

use super::prepare::Prepared;
use super::{POLL, failed, procd};
use crate::Error;

const NODE_UNIT: &str = "fipple.service";
const KEEPER_UNIT: &str = "fipple-switch.service";

/// The folder of that unit's user, who cannot read the node's keys.
const UNIT_FOLDER: &str = "/var/lib/fipple-switch";

/// How long a command waits for another `up` or `down`: longer than either takes.
const LOCK_TIMEOUT: Duration = Duration::from_secs(400);

/// How long a new keeper may take to lock the folder.
const KEEPER_TIMEOUT: Duration = Duration::from_secs(30);

const ROOT: u32 = 0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Systemd,
    Procd,
    Background,
    Foreground,
}

pub(super) struct Processes {
    pub(super) data_dir: PathBuf,
    mode: Mode,
    /// The keeper, if this command has started it.
    keeper: Option<Child>,
}

impl Processes {
    pub(super) fn new(data_dir: &Path, is_foreground: bool) -> Self {
        let folder = Folder::of_node(data_dir);
        let is_packaged = has_unit(data_dir, KEEPER_UNIT)
            && is_systemd_running()
            && (!folder.path().exists()
                || folder.path() == Folder::at(UNIT_FOLDER.as_ref()).path());
        let mode = match (is_foreground, is_packaged) {
            (true, _) => Mode::Foreground,
            (_, true) => Mode::Systemd,
            _ if procd::serves(data_dir) => Mode::Procd,
            _ => Mode::Background,
        };
        Self { data_dir: data_dir.to_owned(), mode, keeper: None }
    }

    pub(super) fn folder(&self) -> Folder {
        Folder::of_node(&self.data_dir)
    }

    /// Whether a service manager runs the keeper and the node.
    fn are_services(&self) -> bool {
        matches!(self.mode, Mode::Systemd | Mode::Procd)
    }

    /// Comes before anything is written. Debian's package has done this when it was installed.
    pub(super) fn create_directories(&self) -> Result<(), Error> {
        if self.mode == Mode::Procd { procd::create_directories() } else { Ok(()) }
    }

    /// None unless this is a router with OpenWrt.
    pub(super) fn lan_device(&self) -> Option<String> {
        (self.mode == Mode::Procd).then(procd::lan_device)?
    }

    /// The data directory's user and group, if root runs the command for them.
    fn owner(&self) -> Option<(u32, u32)> {
        let directory = self.data_dir.metadata().ok()?;
        (user_id() == ROOT && directory.uid() != ROOT).then(|| (directory.uid(), directory.gid()))
    }

    pub(super) fn run_as_root(&self) -> bool {
        !self.are_services() && user_id() == ROOT && self.owner().is_none()
    }

    /// The unit's environment file reaches the node, but not this command.
    pub(super) fn unit_variable(&self, name: &str) -> Option<String> {
        let directory = (self.mode == Mode::Systemd).then_some(Path::new("/etc/default"))?;
        let bytes = DataDirectory::open(directory).ok()?.read("fipple").ok()??;
        let (text, start) = (String::from_utf8_lossy(&bytes), format!("{name}="));
        let value = text.lines().rev().find_map(|line| line.trim().strip_prefix(&start))?;
        value.contains(char::is_alphanumeric).then(|| value.trim_matches(['"', '\'']).to_owned())
    }

    /// Refuses what would conflict with the package's units.
    fn check_units(&self, has_token: bool) -> Result<(), Error> {
        let creates = !has_token && !self.data_dir.join("node.key").exists();
        let is_linked = self.folder().path() == Folder::at(UNIT_FOLDER.as_ref()).path();
        let conflict = match self.mode {
            Mode::Foreground if is_linked => "systemd runs this switch: leave out --foreground",
            Mode::Systemd if user_id() != ROOT => "starting the services needs root: use sudo",
            Mode::Systemd if creates && self.unit_variable("FIPPLE_SEEDS").is_some() => {
                "/etc/default/fipple has seeds, but this node has not joined their cluster: add \
                 --seed and --token, or remove the seeds to create a new cluster"
            }
            _ => return Ok(()),
        };
        Err(Error::Usage(conflict.into()))
    }

    pub(super) fn create_folder(&self, has_token: bool) -> Result<Folder, Error> {
        self.check_units(has_token)?;
        let folder = self.folder();
        let (path, owner) = (folder.path(), self.owner().unzip());
        let cannot = || Error::file("create", &path.display());
        if !path.exists() {
            match self.mode {
                Mode::Systemd => symlink(UNIT_FOLDER, path).map_err(cannot())?,
                _ => drop(folder.create("")?),
            }
            lchown(path, owner.0, owner.1).map_err(cannot())?;
        }
        Ok(self.folder())
    }

    /// Waits until no other `up` or `down` is at work.
    pub(super) async fn lock(&self) -> Result<Lock, Error> {
        let wait = async {
            loop {
                match self.folder().lock(Process::Command)? {
                    Some(lock) => return Ok(lock),
                    None => sleep(POLL).await,
                }
            }
        };
        let busy = |_| Error::Usage("another `fipple up` or `fipple down` does not finish".into());
        timeout(LOCK_TIMEOUT, wait).await.map_err(busy)?
    }

    /// Where people read the log.
    pub(super) fn log(&self) -> String {
        match self.mode {
            Mode::Systemd => "journalctl -u fipple -u fipple-switch".into(),
            Mode::Procd => procd::LOG_COMMAND.into(),
            Mode::Background => self.data_dir.join(LOG_FILE).display().to_string(),
            Mode::Foreground => "standard error".into(),
        }
    }

    pub(super) fn has_started(&self) -> bool {
        self.keeper.is_some()
    }

    /// False for a node that was started by hand before there was a managed switch.
    pub(super) fn can_restart_node(&self) -> Result<bool, Error> {
        Ok(self.are_services() || self.folder().pid(Process::Node)?.is_some())
    }

    pub(super) fn node_problem(&self) -> Option<Problem> {
        let key = Problem::node_fails("").key;
        Report::current(&self.folder())?.status.problems.into_iter().find(|it| it.key == key)
    }

    /// Starts what is not running, and restarts the keeper and the node if they are out of date.
    /// The switch is the keeper's business.
    pub(super) async fn start(&mut self, prepared: &Prepared) -> Result<(), Error> {
        let folder = self.folder();
        let report: Report = folder.read().ok().flatten().unwrap_or_default();
        // A package restarts its services when it is upgraded.
        let is_upgrade = !self.are_services() && report.release != stamp(&binary()?);
        let restarts_node = prepared.is_node_outdated || is_upgrade;
        // A new keeper retries at once, and reports no failure from before the operator's fix.
        let restarts_keeper = prepared.is_keeper_outdated
            || is_upgrade
            || self.mode == Mode::Foreground
            || report.installation != prepared.installation.fingerprint()
            || report.status.problems.iter().any(|problem| problem.is_critical);
        if let Some(former) = prepared.former_pair {
            self.stop_vrrp(former).await?;
        }
        prepared.machine.pair.map_or(Ok(()), |address| self.start_vrrp(address))?;
        if self.mode == Mode::Systemd {
            systemctl(&["enable", "--quiet", KEEPER_UNIT, NODE_UNIT])?;
            for (unit, restarts) in [(KEEPER_UNIT, restarts_keeper), (NODE_UNIT, restarts_node)] {
                systemctl(&[if restarts { "restart" } else { "start" }, unit])?;
            }
        } else if self.mode == Mode::Procd {
            let instances = [(procd::KEEPER, restarts_keeper), (procd::NODE, restarts_node)];
            procd::start(
                instances.into_iter().filter_map(|(name, is_old)| is_old.then_some(name)),
            )?;
        } else {
            for (process, restarts) in
                [(Process::Keeper, restarts_keeper), (Process::Node, restarts_node)]
            {
                if restarts {
                    folder.stop(process).await?;
                }
            }
            if folder.pid(Process::Keeper)?.is_none() {
                self.spawn_keeper()?;
            }
        }
        let locked = async {
            while !matches!(folder.pid(Process::Keeper), Ok(Some(_))) {
                sleep(POLL).await;
            }
        };
        let silent =
            |_| failed(format!("the keeper does not start. The log has details:  {}", self.log()));
        timeout(KEEPER_TIMEOUT, locked).await.map_err(silent)
    }

    /// One that is running is left alone, also by an upgrade: it holds the address.
    fn start_vrrp(&self, address: Ipv4Addr) -> Result<(), Error> {
        if self.mode == Mode::Systemd {
            systemctl(&["enable", "--quiet", "--now", &vrrp_unit(address)])?;
        } else if self.folder().pid(Process::Vrrp)?.is_none() {
            let spawned = self.command("vrrp")?.arg(address.to_string()).spawn();
            spawned.map_err(Error::io("start the VRRP process"))?;
        }
        Ok(())
    }

    /// It leaves the calls to the standby, or else hangs them up.
    async fn stop_vrrp(&self, address: Ipv4Addr) -> Result<(), Error> {
        if self.mode == Mode::Systemd {
            systemctl(&["disable", "--quiet", "--now", &vrrp_unit(address)])?;
        } else if user_id() != ROOT && self.folder().pid(Process::Vrrp)?.is_some() {
            return Err(Error::Usage("stopping a pair's machine needs root: use sudo".into()));
        }
        self.folder().stop(Process::Vrrp).await.map(drop)
    }

    /// `fipple switch SUBCOMMAND`, with the node's log.
    fn command(&self, subcommand: &str) -> Result<Command, Error> {
        let mut command = Command::new(binary()?);
        command.args(["switch", subcommand, "--data-dir"]).arg(&self.data_dir);
        // FreeSWITCH would inherit the token.
        command.env_remove("FIPPLE_TOKEN").stdin(Stdio::null()).stdout(Stdio::null());
        if self.mode == Mode::Background {
            let path = self.data_dir.join(LOG_FILE);
            command.stderr(open_log(&path).map_err(Error::file("open", &path.display()))?);
        }
        Ok(command)
    }

    fn spawn_keeper(&mut self) -> Result<(), Error> {
        let mut command = self.command("run")?;
        if let Some((user, group)) = self.owner() {
            command.uid(user).gid(group);
        }
        self.keeper = Some(command.spawn().map_err(Error::io("start the keeper"))?);
        Ok(())
    }

    /// Restarts the keeper whenever it dies, until `fipple down` has stopped everything.
    pub(super) async fn watch(&mut self) -> Result<(), Error> {
        let folder = self.folder();
        loop {
            sleep(5 * POLL).await;
            let is_alive = self.keeper.as_mut().is_some_and(|it| matches!(it.try_wait(), Ok(None)));
            if is_alive || folder.pid(Process::Keeper)?.or(folder.pid(Process::Command)?).is_some()
            {
                continue;
            }
            match folder.pid(Process::Switch)?.or(folder.pid(Process::Node)?) {
                Some(_) => self.spawn_keeper()?,
                None => return Ok(()),
            }
        }
    }

    /// False if nothing was running.
    pub(super) async fn stop(&self) -> Result<bool, Error> {
        // The keeper is first, or it would restart the others. The node sees the calls end.
        const ORDER: [Process; 3] = [Process::Keeper, Process::Switch, Process::Node];
        let (folder, _lock) = (self.folder(), self.lock().await?);
        let was_running = ORDER.iter().any(|it| matches!(folder.pid(*it), Ok(Some(_))));
        if let Ok(Some(Machine { pair: Some(address), .. })) = folder.read() {
            self.stop_vrrp(address).await?;
        }
        if self.mode == Mode::Systemd {
            systemctl(&["disable", "--quiet", "--now", KEEPER_UNIT, NODE_UNIT])?;
        } else if self.mode == Mode::Procd {
            procd::stop()?;
        }
        // A process that the keeper had only just started holds its lock by the second pass.
        for pause in [Duration::ZERO, 5 * POLL].into_iter().filter(|_| was_running) {
            sleep(pause).await;
            for process in ORDER {
                folder.stop(process).await?;
            }
        }
        Ok(was_running)
    }
}

fn vrrp_unit(address: Ipv4Addr) -> String {
    format!("fipple-pair@{address}.service")
}

fn binary() -> Result<PathBuf, Error> {
    std::env::current_exe().map_err(Error::io("find the fipple binary"))
}

fn systemctl(arguments: &[&str]) -> Result<(), Error> {
    run("systemctl", arguments).map(drop)
}

/// Returns what the program has printed.
pub(super) fn run(program: &str, arguments: &[&str]) -> Result<String, Error> {
    let done = Command::new(program).args(arguments).output().and_then(|output| {
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim())),
        }
    });
    done.map_err(Error::io(format!("run `{program} {}`", arguments.join(" "))))
}
