//! OpenWrt's service manager, through the init script of fipple's package.

use std::path::Path;

use serde::Deserialize;

use super::processes::run;
use crate::Error;

const INIT_SCRIPT: &str = "/etc/init.d/fipple";

pub(super) const LOG_COMMAND: &str = "logread -e fipple";

/// The instances of the service.
pub(super) const NODE: &str = "node";
pub(super) const KEEPER: &str = "keeper";

/// Whether the package runs the node in this data directory.
pub(super) fn serves(data_dir: &Path) -> bool {
    Path::new("/sbin/procd").exists()
        && run(INIT_SCRIPT, &["data_dir"]).is_ok_and(|own| Path::new(own.trim()) == data_dir)
}

/// Creates the node's directory and the switch's, each for its own user.
pub(super) fn create_directories() -> Result<(), Error> {
    run(INIT_SCRIPT, &["prepare"]).map(drop)
}

/// Starts what is not running, now and at each boot. The `outdated` instances restart.
pub(super) fn start(outdated: impl Iterator<Item = &'static str>) -> Result<(), Error> {
    set_enabled("1")?;
    run(INIT_SCRIPT, &["enable"])?;
    for instance in outdated {
        run(INIT_SCRIPT, &["stop", instance])?;
    }
    run(INIT_SCRIPT, &["start"]).map(drop)
}

pub(super) fn stop() -> Result<(), Error> {
    set_enabled("0")?;
    run(INIT_SCRIPT, &["stop"]).map(drop)
}

fn set_enabled(value: &str) -> Result<(), Error> {
    run("uci", &["set", &format!("fipple.node.enabled={value}")])?;
    run("uci", &["commit", "fipple"]).map(drop)
}

/// What netifd says about an interface.
#[derive(Deserialize)]
struct InterfaceStatus {
    /// The device with its addresses, while it is up.
    l3_device: Option<String>,
    device: Option<String>,
}

/// The network device of the interface `lan`, if the router has one.
pub(super) fn lan_device() -> Option<String> {
    let status = run("ubus", &["call", "network.interface.lan", "status"]).ok()?;
    let status: InterfaceStatus = serde_json::from_str(&status).ok()?;
    status.l3_device.or(status.device)
}
