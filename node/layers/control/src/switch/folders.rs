//! Where the FreeSWITCH on this machine keeps its files.

use std::path::{Path, PathBuf};

use fipple_cluster::net::Host;
use fipple_protocol::inert;

use super::SwitchConfig;
use super::connection::{Connection, EventSink, Traffic};

/// The directories of a switch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folders {
    /// Its configuration, with `freeswitch.xml`.
    pub conf: PathBuf,
    /// Its Lua scripts.
    pub scripts: PathBuf,
    /// Its modules.
    pub modules: PathBuf,
}

/// Where packages and source builds put them: configuration, scripts, modules.
const USUAL: [[&str; 3]; 3] = [
    ["/etc/freeswitch", "/usr/share/freeswitch/scripts", "/usr/lib/freeswitch/mod"],
    ["/usr/local/freeswitch/conf", "/usr/local/freeswitch/scripts", "/usr/local/freeswitch/mod"],
    [
        "/usr/local/freeswitch/etc/freeswitch",
        "/usr/local/freeswitch/share/freeswitch/scripts",
        "/usr/local/freeswitch/lib/freeswitch/mod",
    ],
];

impl Folders {
    /// Asks the switch. If it does not answer, looks in the usual places. None if the files are not
    /// on this machine.
    pub async fn find(host: &Host, config: &SwitchConfig) -> Option<Self> {
        let told = Self::ask(host, config).await;
        let usual = USUAL.map(|places| {
            let [conf, scripts, modules] = places.map(PathBuf::from);
            Self { conf, scripts, modules }
        });
        told.into_iter().chain(usual).find(|folders| is_configuration(&folders.conf))
    }

    async fn ask(host: &Host, config: &SwitchConfig) -> Option<Self> {
        let nobody: EventSink = Box::new(|_event| {});
        let connection = Connection::open(host, config, Traffic::default(), nobody).await.ok()?;
        let folder = async |name: &str| {
            let told = connection.api(inert!("global_getvar {}", name)).await.ok()?;
            Some(PathBuf::from(told.trim())).filter(|path| path.is_absolute())
        };
        Some(Self {
            conf: folder("conf_dir").await?,
            scripts: folder("script_dir").await?,
            modules: folder("mod_dir").await?,
        })
    }
}

fn is_configuration(folder: &Path) -> bool {
    folder.join("freeswitch.xml").is_file()
}
