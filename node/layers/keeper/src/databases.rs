//! Where FreeSWITCH keeps its SQLite databases.
//!
//! mod_sofia stores each nonce there, so on a full disk no phone could authenticate, not even for
//! an emergency call. In shared memory they survive that, and a crash of the switch. After a
//! reboot, phones are back with their next registration.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use fipple_cluster::net::DataDirectory;
use fipple_cluster::net::process::user_id;
use fipple_services::managed::folder::{Folder, Machine};

use super::is_systemd_running;

const SHARED_MEMORY: &str = "/dev/shm";

/// systemd empties the shared memory of any other user when they log out.
const SYSTEM_USER_MAX: u32 = 999;

pub(super) fn folder(switch: &Folder, machine: &Machine) -> Folder {
    Folder::at(&in_memory(switch, machine).unwrap_or_else(|| switch.path().join("db")))
}

fn in_memory(switch: &Folder, machine: &Machine) -> Option<PathBuf> {
    let memory = Path::new(SHARED_MEMORY);
    if !memory.is_dir() || user_id() > SYSTEM_USER_MAX && is_systemd_running() {
        return None;
    }
    // The password tells a new installation from an earlier one in the same place.
    let id = md5::compute(format!("{} {}", switch.path().display(), machine.password));
    let path = memory.join(format!("fipple-{id:x}"));
    DataDirectory::open(&path).ok()?;
    // Any user can have created it first.
    path.symlink_metadata().is_ok_and(|it| it.is_dir() && it.uid() == user_id()).then_some(path)
}
