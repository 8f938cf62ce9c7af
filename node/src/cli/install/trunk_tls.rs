//! `fipple switch install --trunk-tls`

use std::path::Path;

use fipple_control::switch::trunk_tls::{AUTHORITIES, Check, FRAGMENT, authorities, fragment};

use super::disk::{Disk, read};
use super::files::Present;
use crate::Error;

/// Without a `choice` the check stays as it is, and only the authorities are brought up to date.
pub(super) fn install(conf: &Path, choice: Option<&str>) -> Result<Vec<String>, Error> {
    let mut disk = Disk::default();
    match choice.map(Check::of) {
        Some(None) => return remove(conf),
        Some(check) => disk.put(&conf.join(FRAGMENT), Present::Replace, &fragment(check), None)?,
        None if read(&conf.join(FRAGMENT))?.is_none() => return Ok(Vec::new()),
        None => {}
    }
    let trusted = authorities();
    if trusted.is_empty() {
        disk.report.push("MISSING  certificate authorities. Install ca-certificates".to_owned());
    }
    disk.put(&conf.join(AUTHORITIES), Present::Replace, &trusted, None)?;
    Ok(disk.report)
}

pub(super) fn remove(conf: &Path) -> Result<Vec<String>, Error> {
    let mut disk = Disk::default();
    for name in [FRAGMENT, AUTHORITIES] {
        disk.remove(&conf.join(name), Present::Replace, "")?;
    }
    Ok(disk.report)
}
