//! The XML files that an operator has added to the generated configuration, for backups.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::encoding::decode;
use fipple_cluster::net::Disk;
use fipple_control::switch::files::FRAGMENTS;
use serde::{Deserialize, Serialize};

use super::folder::{File, Folder};

pub const FOLDERS: [&str; 5] = [
    "conf/sip_profiles/internal.d",
    "conf/sip_profiles/external.d",
    "conf/sip_profiles/external",
    "conf/dialplan/public",
    "conf/dialplan/default",
];

/// Their texts by path; none for one that is unreadable. The keeper stores a copy, because the
/// package's node may not look into `conf`.
#[derive(Default, Serialize, Deserialize)]
pub struct OperatorFiles(pub(crate) BTreeMap<String, Option<String>>);

impl File for OperatorFiles {
    const NAME: &str = "operator-files.json";
}

/// The folder of such a file; none for any other path.
fn parent(path: &str) -> Option<&str> {
    let (parent, name) = path.rsplit_once('/')?;
    let is_generated = name == "00_fipple.xml" || FRAGMENTS.iter().any(|it| path.ends_with(it.0));
    let is_xml = name.ends_with(".xml") || name.ends_with(".xml.invalid");
    (FOLDERS.contains(&parent) && is_xml && !is_generated).then_some(parent)
}

impl OperatorFiles {
    pub fn of(folder: &Folder) -> Self {
        let listing = folder.path().join("conf").read_dir();
        if listing.is_err_and(|error| error.kind() == std::io::ErrorKind::PermissionDenied) {
            return folder.read().ok().flatten().unwrap_or(Self([("conf".into(), None)].into()));
        }
        let paths = |parent| folder.names(parent).map(move |name| format!("{parent}/{name}"));
        let own = FOLDERS.into_iter().flat_map(paths).filter(|path| parent(path).is_some());
        let text = |path: &str| decode(&folder.bytes(path).ok()??).ok();
        Self(own.map(|path| (path.clone(), text(&path))).collect())
    }
}

/// Writes one of them so that the switch's user owns it.
pub fn restore(folder: &Folder, path: &str, text: &str) -> Result<(), Error> {
    let foreign = || Error::Usage(format!("{path} is not a place for an operator's file"));
    let created = folder.create("")?.create_folder(parent(path).ok_or_else(foreign)?);
    created.map_err(Error::file("write", &folder.path().join(path).display()))?;
    folder.put(path, text)
}
