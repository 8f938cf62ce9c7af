//! The XML files that an operator adds to the generated configuration.
//!
//! One typo in them keeps FreeSWITCH from starting, and its error names no file. Its parser accepts
//! much that is not XML, so a file is blamed only after FreeSWITCH has refused the whole.

use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Disk;
use fipple_services::managed::folder::Folder;
use fipple_services::managed::operator_files::{FOLDERS, OperatorFiles};
use fipple_services::managed::problem::Problem;
use roxmltree::Document;

/// How often the node's copy of the files is brought up to date.
const COPY_INTERVAL: Duration = Duration::from_secs(10);

/// Added to the name of a file that was set aside.
const INVALID: &str = ".invalid";

/// Each file with this ending, as its folder and its name.
fn files(folder: &Folder, ending: &str) -> Vec<(&'static str, String)> {
    let all =
        FOLDERS.into_iter().flat_map(|parent| folder.names(parent).map(move |name| (parent, name)));
    all.filter(|(_, name)| name.ends_with(ending)).collect()
}

/// A file as one XML document.
fn document(folder: &Folder, parent: &str, name: &str) -> String {
    let bytes = folder.bytes(&format!("{parent}/{name}")).ok().flatten().unwrap_or_default();
    // FreeSWITCH drops declarations, and takes a bare ampersand.
    let text = String::from_utf8_lossy(&bytes).replace('&', "+");
    let lines: Vec<_> = text.lines().filter(|line| !line.contains("<?xml")).collect();
    format!("<file>{}</file>", lines.join("\n"))
}

fn malformed(folder: &Folder) -> impl Iterator<Item = (&'static str, String)> {
    let all = files(folder, ".xml").into_iter();
    all.filter(|(parent, name)| Document::parse(&document(folder, parent, name)).is_err())
}

/// Unlike other parameters, `rtp-ip` adds to the generated one.
fn adds_rtp_address(folder: &Folder, parent: &str, name: &str) -> bool {
    Path::new(parent).extension().is_some_and(|it| it == "d")
        && Document::parse(&document(folder, parent, name))
            .is_ok_and(|xml| xml.descendants().any(|it| it.attribute("name") == Some("rtp-ip")))
}

/// Names the likely cause of FreeSWITCH's complaint.
pub(super) fn blame(folder: &Folder, detail: String) -> Error {
    let name =
        malformed(folder).next().map_or("conf".into(), |(parent, name)| format!("{parent}/{name}"));
    Error::Damaged { file: folder.path().join(name).display().to_string(), detail }
}

/// Renames the malformed files, so that phones work without them.
pub(super) fn set_aside(folder: &Folder) -> Result<(), Error> {
    malformed(folder).try_for_each(|(parent, name)| {
        let renamed = folder.create(parent)?.rename(&name, &format!("{name}{INVALID}"));
        renamed.map_err(Error::file("rename", &format!("{parent}/{name}")))
    })
}

pub(super) async fn share(folder: &Folder) -> Infallible {
    loop {
        if let Err(error) = folder.write(&OperatorFiles::of(folder)) {
            tracing::debug!(%error, "cannot copy the operator's files for backups");
        }
        tokio::time::sleep(COPY_INTERVAL).await;
    }
}

/// One for each file that was set aside, or that breaks audio.
pub(super) fn problems(folder: &Folder) -> impl Iterator<Item = Problem> {
    let path = |(parent, name): (&str, String)| folder.path().join(parent).join(name);
    let mut harmful = files(folder, ".xml");
    harmful.retain(|(parent, name)| adds_rtp_address(folder, parent, name));
    let aside = files(folder, INVALID).into_iter().map(path).map(|it| Problem::file_set_aside(&it));
    aside.chain(harmful.into_iter().map(path).map(|it| Problem::second_rtp_address(&it)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_malformed_file_is_blamed_and_set_aside() {
        let directory = tempfile::tempdir().unwrap();
        let folder = Folder::at(directory.path());
        let good = "<?xml version=\"1.0\"?>\n<param value=\"a&b\"/>\n<param/>\n";
        for (name, text) in [("good.xml", good), ("typo.xml", "<param>"), ("notes.txt", "<")] {
            folder.put(&format!("{}/{name}", FOLDERS[0]), text).unwrap();
        }
        assert!(blame(&folder, String::new()).to_string().contains("internal.d/typo.xml"));
        set_aside(&folder).unwrap();
        assert_eq!(files(&folder, ".xml"), [(FOLDERS[0], "good.xml".into())]);
        assert_eq!(problems(&folder).count(), 1);
    }
}
