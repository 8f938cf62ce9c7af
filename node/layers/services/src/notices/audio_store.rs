//! Problems with the audio on this node's disk.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_pbx::media::Sounds;

use crate::runtime::health::{HealthCheck, Notice};

impl HealthCheck for Sounds {
    fn on_node(&self, node: &str) -> Vec<Notice> {
        let state = self.store_state();
        let migration = state.migration.unwrap_or_default();
        let room = migration.needs_free_bytes.map(|bytes| {
            let megabytes = bytes.div_ceil(1_000_000);
            message!(
                "Node {0} needs {1} MB of free space to move its audio to files",
                node,
                megabytes
            )
        });
        let failed = |error| {
            message!("Node {0} cannot move its audio to files: {1}", node, Message::plain(&error))
        };
        let mut found = Vec::from_iter(room.or(migration.error.map(failed)).map(|title| {
            Notice::new(
                "audio_migration",
                title,
                "The rest of its audio stays in sounds.redb, at twice the size.",
                "Check the disk with its data directory. The migration resumes automatically.",
            )
        }));
        if let count @ 1.. = state.damaged_files {
            found.push(Notice::new(
                "audio_damaged",
                message!("Node {0} has damaged audio files with no other copy: {1}", node, count),
                "These prompts, messages, recordings or faxes are unavailable.",
                "Start the nodes that are down, or restore a backup. The files are in \
                 audio/.damaged in its data directory.",
            ));
        }
        found
    }
}
