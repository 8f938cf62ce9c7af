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
use fipple_services::managed::problem::Problem;

use super::is_systemd_running;

const SHARED_MEMORY: &str = "/dev/shm";

/// systemd empties the shared memory of any other user when they log out, unless they linger.
const SYSTEM_USER_MAX: u32 = 999;
const LINGERING: &str = "/var/lib/systemd/linger";

/// Chooses the folder for a switch that is about to start.
pub(super) fn prepare(switch: &Folder, machine: &Machine) -> Folder {
    if is_memory_kept() {
        // If this fails, `problem` reports it.
        let _ = DataDirectory::open(&path_in_memory(switch, machine));
    }
    folder(switch, machine)
}

pub(super) fn folder(switch: &Folder, machine: &Machine) -> Folder {
    Folder::at(&in_memory(switch, machine).unwrap_or_else(|| switch.path().join("db")))
}

pub(super) fn problem(switch: &Folder, machine: &Machine) -> Option<Problem> {
    (in_memory(switch, machine).is_none() || !is_memory_kept()).then(Problem::databases_at_risk)
}

fn is_memory_kept() -> bool {
    let lingers = |user| Path::new(LINGERING).join(user).is_file();
    Path::new(SHARED_MEMORY).is_dir()
        && (user_id() <= SYSTEM_USER_MAX
            || !is_systemd_running()
            || std::env::var_os("USER").is_some_and(lingers))
}

fn path_in_memory(switch: &Folder, machine: &Machine) -> PathBuf {
    // The password tells a new installation from an earlier one in the same place.
    let id = md5::compute(format!("{} {}", switch.path().display(), machine.password));
    Path::new(SHARED_MEMORY).join(format!("fipple-{id:x}"))
}

fn in_memory(switch: &Folder, machine: &Machine) -> Option<PathBuf> {
    let path = path_in_memory(switch, machine);
    // Any user can have created it first.
    path.symlink_metadata().is_ok_and(|it| it.is_dir() && it.uid() == user_id()).then_some(path)
}
