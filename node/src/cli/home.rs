//! The data directory of a user who runs `fipple up`, or joins a cluster, without root.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use fipple_cluster::net::process::user_id;

use super::arguments::{Command, DEFAULT_DATA_DIR};

/// The user's own directory, if it takes the place of the machine's.
pub(super) fn data_dir(command: &Command) -> Option<PathBuf> {
    let creates = match command {
        Command::Up(_) | Command::Restore(_) => true,
        Command::Node(node) => node.token.is_some() || node.token_file.is_some(),
        _ => false,
    };
    let owner = Path::new(DEFAULT_DATA_DIR).metadata().ok().map(|directory| directory.uid());
    if user_id() == 0 || owner == Some(user_id()) {
        return None;
    }
    let named = std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|it| it.is_absolute());
    let own = named.or_else(|| Some(std::env::home_dir()?.join(".local/share")))?.join("fipple");
    // Beside an installed package, a forgotten `sudo` must not create a second phone system.
    (own.exists() || creates && owner.is_none()).then_some(own)
}
