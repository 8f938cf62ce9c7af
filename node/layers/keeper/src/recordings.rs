//! The recordings that wait on a switch for a node.

use fipple_cluster::net::Disk;
use fipple_pbx::media::wav;
use fipple_services::managed::folder::Folder;

/// More than the header of any file that the switch writes.
const HEAD_BYTES: usize = 4_096;

/// Their paths in the folder: `recordings/fipple/ACCOUNT/KIND/FILE`.
pub(super) fn all(folder: &Folder) -> Vec<String> {
    let within = |parent: String| folder.names(&parent).map(move |it| format!("{parent}/{it}"));
    within("recordings/fipple".to_owned()).flat_map(within).flat_map(within).collect()
}

/// Writes the lengths into the files that a dead switch has left open. Nodes would otherwise wait
/// for that forever.
pub(super) fn finish(folder: &Folder, disk: &dyn Disk) {
    for name in all(folder).into_iter().filter(|name| name.ends_with(".wav")) {
        let finished = disk.read_at(&name, 0, HEAD_BYTES).and_then(|head| {
            let bytes = disk.info(&name)?.map_or(0, |info| info.bytes);
            let Some(header) = wav::finished_header(&head, bytes) else { return Ok(()) };
            disk.open_storage(&name)?.write(0, &header)
        });
        if let Err(error) = finished {
            tracing::warn!(%error, name, "cannot finish an interrupted recording");
        }
    }
}
