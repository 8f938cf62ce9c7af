//! The folder of a managed switch, and the files through which its processes talk.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Remedy;
use fipple_cluster::keeper::PASS_FILE;
use fipple_cluster::net::process::{self, Lock};
use fipple_cluster::net::{DataDirectory, Disk};
use fipple_pbx::catalog::PairMachine;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::pair::Role;
use super::settings::Settings;
use crate::runtime::http::published::PublishedApi;

/// A node needs up to 20 s to hand over its calls, and FreeSWITCH to hang up.
const STOP_GRACE: Duration = Duration::from_secs(30);

/// Where the English prompts are, among FreeSWITCH's sound files.
pub const PROMPTS: &str = "en/us/callie";

const SUPPLIED_SOUNDS: &str = "sounds";

/// A JSON file in the folder. Each has one writer.
pub trait File: Serialize + DeserializeOwned {
    const NAME: &str;
    /// What to do if it is damaged.
    const REMEDY: Remedy = Remedy::Discard("run `fipple up`");
}

/// What belongs to this machine, and not into a backup. `fipple up` writes it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// The switch's name.
    pub name: String,
    /// The Event Socket's password, which also authenticates directory lookups.
    pub password: String,
    pub event_socket: SocketAddr,
    /// Where the keeper answers directory lookups.
    pub directory: SocketAddr,
    /// The FreeSWITCH binary.
    pub freeswitch: PathBuf,
    /// The sound files, unless they are the installation's own.
    pub sounds: Option<PathBuf>,
    /// The switch's address, if two machines share it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair: Option<Ipv4Addr>,
    /// On a router: the network device of its LAN, to which the switch keeps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lan: Option<String>,
}

impl Machine {
    /// Whether its prompts come from full members, for lack of sound files.
    pub fn has_supplied_prompts(&self, folder: &Folder) -> bool {
        self.sounds.as_ref() == Some(&folder.supplied_sounds())
    }
}

impl File for Machine {
    const NAME: &str = "machine.json";
    const REMEDY: Remedy =
        Remedy::Discard("run `fipple down`, then `fipple up` with the flags of its first run");
}

/// What has been taken out of the cluster. The node writes it, and `fipple up` resets it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Removed {
    Switch,
    /// The node too.
    Machine,
}

impl File for Removed {
    const NAME: &str = "removed.json";
}

/// What the cluster wants of the switch. The node writes it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Desired {
    pub settings: Settings,
    pub certificate: Option<Certificate>,
    /// The nodes on this machine. They get directory lookups in this order, before any standby.
    pub nodes: Vec<NodeApi>,
    /// The other machine of its pair.
    pub partner: Option<PairMachine>,
}

impl File for Desired {
    const NAME: &str = "desired.json";
}

/// The console's certificate.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    pub name: String,
    /// The chain and its key.
    pub pem: String,
}

/// Where a node serves REST.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeApi {
    pub address: SocketAddr,
    /// Its certificate, if it uses TLS.
    pub certificate_pem: Option<String>,
}

impl From<PublishedApi> for NodeApi {
    fn from(PublishedApi { address, certificate_pem }: PublishedApi) -> Self {
        Self { address, certificate_pem }
    }
}

/// The processes of which only one runs for a folder.
#[derive(Clone, Copy, Debug)]
pub enum Process {
    Keeper,
    Node,
    Switch,
    /// Runs as root, in a pair.
    Vrrp,
    /// `fipple up` or `fipple down`.
    Command,
}

#[derive(Clone, Debug)]
pub struct Folder(PathBuf);

impl Folder {
    /// The folder in a data directory. The Debian package makes it a link to one that belongs to
    /// the switch's own user.
    pub fn of_node(data_dir: &Path) -> Self {
        Self::at(&data_dir.join("switch"))
    }

    pub fn at(path: &Path) -> Self {
        let full = path.canonicalize().or_else(|_| std::path::absolute(path));
        Self(full.unwrap_or_else(|_| path.to_owned()))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Where the node puts the sound files that full members supply.
    pub fn supplied_sounds(&self) -> PathBuf {
        self.0.join(SUPPLIED_SOUNDS)
    }

    pub fn read<T: File>(&self) -> Result<Option<T>, Error> {
        let path = self.0.join(T::NAME);
        let damaged = |error: serde_json::Error| {
            Error::damaged(&path.display().to_string(), &error, T::REMEDY)
        };
        self.bytes(T::NAME)?
            .map(|bytes| serde_json::from_slice(&bytes).map_err(damaged))
            .transpose()
    }

    pub fn removed(&self) -> Option<Removed> {
        self.read().ok().flatten()
    }

    /// None unless the machine has a switch in service.
    pub fn machine(&self) -> Result<Option<Machine>, Error> {
        Ok(self.read()?.filter(|_| self.removed().is_none()))
    }

    /// Sets aside what was said about an earlier switch.
    pub fn start_over(&self) -> Result<(), Error> {
        let mut left = [Desired::NAME, PASS_FILE, Removed::NAME, Role::NAME]
            .into_iter()
            .filter(|it| self.0.join(it).exists());
        left.try_for_each(|name| {
            let renamed = self.create("")?.rename(name, &format!("{name}.old"));
            renamed.map_err(Error::file("rename", &self.0.join(name).display()))
        })
    }

    pub fn write<T: File>(&self, content: &T) -> Result<(), Error> {
        self.put(T::NAME, &format!("{:#}\n", json!(content)))
    }

    pub fn bytes(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        if !self.0.exists() {
            return Ok(None);
        }
        let read = DataDirectory::open(&self.0).and_then(|folder| folder.read(name));
        read.map_err(Error::file("read", &self.0.join(name).display()))
    }

    /// Replaces a file atomically. One that has this text already is left alone, so a full disk
    /// does not keep the switch from starting.
    pub fn put(&self, name: &str, text: &str) -> Result<(), Error> {
        self.put_bytes(name, text.as_bytes())
    }

    pub fn put_bytes(&self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        if self.bytes(name).is_ok_and(|old| old.as_deref() == Some(bytes)) {
            return Ok(());
        }
        let (parent, file) = name.rsplit_once('/').unwrap_or(("", name));
        let written = self.create(parent)?.replace_shared(file, bytes);
        written.map_err(Error::file("write", &self.0.join(name).display()))
    }

    /// Creates the folder for supplied prompts. If FreeSWITCH did, the node could not write there.
    pub fn create_supplied_sounds(&self) -> Result<(), Error> {
        let created = self.create("")?.open_shared(SUPPLIED_SOUNDS);
        created.map(drop).map_err(Error::file("create", &self.supplied_sounds().display()))
    }

    /// Adds a stock file such as `digits/4.wav` to the supplied ones, for the switch to read.
    pub(super) fn put_prompt(&self, file: &str, audio: &[u8]) -> Result<(), Error> {
        let (kind, name) = file.split_once('/').unwrap_or(("", file));
        let directory =
            self.create("")?.open_shared(&format!("{SUPPLIED_SOUNDS}/{PROMPTS}/{kind}"));
        let written = directory.and_then(|directory| directory.replace_shared(name, audio));
        written.map_err(Error::file("write to", &self.supplied_sounds().display()))
    }

    /// The names in one of its directories.
    pub fn names(&self, directory: &str) -> impl Iterator<Item = String> + use<> {
        let entries = self.0.join(directory).read_dir().into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().into_string().ok())
    }

    /// Creates a directory in the folder, unless it exists.
    pub fn create(&self, name: &str) -> Result<DataDirectory, Error> {
        let path = self.0.join(name);
        DataDirectory::open(&path).map_err(Error::file("create", &path.display()))
    }

    fn lock_file(&self, process: Process) -> PathBuf {
        self.0.join(match process {
            Process::Keeper => "keeper.lock",
            Process::Node => "node.lock",
            Process::Switch => "run/freeswitch.pid",
            Process::Vrrp => "vrrp.lock",
            Process::Command => "command.lock",
        })
    }

    /// Makes this process the one of its kind; none if another one is.
    pub fn lock(&self, process: Process) -> Result<Option<Lock>, Error> {
        let path = self.lock_file(process);
        Lock::take(&path).map_err(Error::file("open", &path.display()))
    }

    /// The ID of another process, if it is running.
    pub fn pid(&self, process: Process) -> Result<Option<i32>, Error> {
        let path = self.lock_file(process);
        process::holder(&path).map_err(Error::file("read", &path.display()))
    }

    /// Ends another process, and waits for it. False if it was not running.
    pub async fn stop(&self, process: Process) -> Result<bool, Error> {
        self.end(process, STOP_GRACE).await
    }

    /// The same for a process that hangs.
    pub async fn kill(&self, process: Process) -> Result<bool, Error> {
        self.end(process, Duration::ZERO).await
    }

    async fn end(&self, process: Process, grace: Duration) -> Result<bool, Error> {
        let stopped = process::stop(&self.lock_file(process), grace).await;
        stopped.map_err(Error::io(format!("stop the {process:?}").to_lowercase()))
    }
}
