//! Finds the copies of an item in the bytes on the disks, without asking any node.

use fipple_emulator::Time;

use crate::engine::World;

/// What a copy looks like on a disk.
#[derive(Clone, Debug)]
pub(crate) enum Mark {
    /// A line of the log with all of these texts.
    Line(Vec<String>),
    /// A text in the store of documents.
    Document(String),
    /// A text in the samples of an audio file.
    Audio(String),
}

impl Mark {
    pub(crate) fn cdr(uuid: &str) -> Self {
        Self::Line(vec![format!("\"uuid\":\"{uuid}\""), "\"ended_at_ms\"".to_owned()])
    }
}

/// The text on one disk at one moment.
#[derive(Default)]
pub(crate) struct Contents {
    pub(crate) log: String,
    /// The webhooks and emails.
    pub(crate) queue: String,
    pub(crate) documents: String,
    pub(crate) audio: String,
}

impl Contents {
    /// Reads the disks of all nodes, whether they run or not.
    pub(crate) fn of_all(world: &World) -> Vec<Self> {
        (0..world.node_count()).map(|node| Self::of(world, node)).collect()
    }

    pub(crate) fn of(world: &World, node: usize) -> Self {
        let mut contents = Self::default();
        world.disk(node).for_each_file(|name, bytes| contents.add(name, bytes));
        contents
    }

    fn add(&mut self, name: &str, bytes: &[u8]) {
        let text = match name {
            "documents.redb" => &mut self.documents,
            "sounds.redb" => &mut self.audio,
            // Hidden folders have unfinished and damaged files.
            _ if name.starts_with("audio/") && !name.contains("/.") => &mut self.audio,
            _ if name.ends_with(".jsonl") && name.starts_with("queue") => &mut self.queue,
            _ if name.ends_with(".jsonl") => &mut self.log,
            _ => return,
        };
        text.extend(bytes.iter().filter(|byte| matches!(byte, 1..128)).map(|it| char::from(*it)));
    }

    pub(crate) fn has(&self, mark: &Mark) -> bool {
        match mark {
            Mark::Line(texts) => {
                self.log.lines().any(|line| texts.iter().all(|text| line.contains(text)))
            }
            Mark::Document(text) => self.documents.contains(text),
            Mark::Audio(text) => self.audio.contains(text),
        }
    }
}

/// A disk that is gone for good.
pub(crate) struct Loss {
    pub(crate) at: Time,
    pub(crate) node: usize,
    /// Whether its node had left the cluster, and so could hand everything over.
    pub(crate) has_left: bool,
    /// All disks just before, by node.
    pub(crate) disks: Vec<Contents>,
}
