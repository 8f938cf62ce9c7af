//! Repairs the files of accounts that nodes before 0.3.1 have left on the switch. One of them can
//! keep FreeSWITCH from starting, and no node can replace it then.

use std::path::{Path, PathBuf};

use fipple_control::switch::files::is_accounts_xml;
use fipple_protocol::inert::without_directives;

use crate::Error;
use crate::cli::install::disk::Disk;

/// Returns a line for each file that it has changed.
pub(in crate::cli) fn repair(conf: &Path) -> Result<Vec<String>, Error> {
    let mut disk = Disk::default();
    let entries = folder_beside(conf).and_then(|folder| folder.read_dir().ok());
    for entry in entries.into_iter().flatten().flatten() {
        if is_accounts_xml(&entry.file_name().to_string_lossy()) {
            disk.change(&entry.path(), without_directives)?;
        }
    }
    Ok(disk.report)
}

/// Where packages and source builds put `storage_dir`. A switch that does not start cannot say.
fn folder_beside(conf: &Path) -> Option<PathBuf> {
    let parent = conf.parent()?;
    Some(match conf.ends_with("etc/freeswitch") {
        true => parent.parent()?.join("var/lib/freeswitch/storage"),
        false => parent.join("storage"),
    })
}
