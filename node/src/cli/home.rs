//! The data directory of a user who runs `fipple up` without root.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::arguments::DEFAULT_DATA_DIR;
use crate::net::process::user_id;

/// The user's own directory, if it takes the place of the machine's. `creates` is for `fipple up`.
pub(super) fn data_dir(creates: bool) -> Option<PathBuf> {
    let owner = Path::new(DEFAULT_DATA_DIR).metadata().ok().map(|directory| directory.uid());
    if user_id() == 0 || owner == Some(user_id()) {
        return None;
    }
    let named = std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|it| it.is_absolute());
    let own = named.or_else(|| Some(std::env::home_dir()?.join(".local/share")))?.join("fipple");
    // Beside an installed package, a forgotten `sudo` must not create a second phone system.
    (own.exists() || creates && owner.is_none()).then_some(own)
}
