//! How much the system can give a node: open files, and room on the disk.

use std::path::Path;

/// Raises the limit of open files as far as the system allows, and returns it. None if there is no
/// limit.
#[cfg(unix)]
pub(super) fn raise_open_files() -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let limit = getrlimit(Resource::Nofile);
    // If the system refuses, the lower limit stays.
    let _refused = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
    getrlimit(Resource::Nofile).current
}

#[cfg(not(unix))]
pub(super) fn raise_open_files() -> Option<u64> {
    None
}

/// How large a disk is, and how much of it a node can still use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Room {
    /// What a node can still write.
    pub free_bytes: u64,
    /// The size of the file system.
    pub total_bytes: u64,
}

/// The room on the disk with this directory; none if the system does not say.
#[cfg(unix)]
pub(super) fn room(directory: &Path) -> Option<Room> {
    let disk = rustix::fs::statvfs(directory).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
    Some(Room { free_bytes: bytes(disk.f_bavail), total_bytes: bytes(disk.f_blocks) })
}

#[cfg(not(unix))]
pub(super) fn room(_directory: &Path) -> Option<Room> {
    None
}
