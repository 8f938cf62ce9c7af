//! What this node has verified about each of its day files: that it is intact, and which members
//! have copies of its entries. All of it can be found out again, so saving it may fail.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fipple_cluster::net::{BoxStorage, Disk, Host, Random};
use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};

use super::days::Days;
use super::series::Series;
use super::trailer;
use super::transfer::{DayFile, PART_BYTES};

/// The latest days get a new generation at each start. They are the ones that a disk image taken
/// earlier would have only in part, which nothing on that disk can reveal.
const RENEWED_DAYS: usize = 2;

/// The checksum of the beginning of a file. FNV-1a can be continued when the file grows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Checksum {
    #[n(0)]
    bytes: u64,
    #[n(1)]
    hash: u64,
}

impl Checksum {
    /// Adds the next part of a file, up to `end`.
    fn extended(self, file: &BoxStorage, end: u64) -> io::Result<Self> {
        const FNV_PRIME: u64 = 0x100_0000_01b3;
        let mut part = vec![0; end.saturating_sub(self.bytes).min(PART_BYTES as u64) as usize];
        file.read(self.bytes, &mut part)?;
        let add = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(FNV_PRIME);
        Ok(Self { bytes: self.bytes + part.len() as u64, hash: part.iter().fold(self.hash, add) })
    }
}

/// How far a day has been verified: first its lines, then its index.
#[derive(Clone, Debug)]
pub(super) enum Scrubbed {
    Lines(Checksum),
    /// The key of the last row.
    Index(Vec<u8>),
}

/// A member that has copies of some of a day's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Partner {
    /// The generation of its file when it said so.
    #[n(0)]
    pub(super) generation: u64,
    #[n(1)]
    pub(super) entries: u64,
}

/// Where the other copies of a day's entries are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Coverage {
    /// How much of the file has been checked.
    #[n(0)]
    pub(super) bytes: u64,
    /// Whether the check has reached the end once. Later entries are copied as they are written.
    #[n(1)]
    pub(super) is_complete: bool,
    /// How many other copies it has looked for.
    #[n(2)]
    pub(super) wanted: usize,
    #[n(3)]
    pub(super) partners: BTreeMap<NodeId, Partner>,
    /// Entries that no other member has.
    #[n(4)]
    pub(super) single: u64,
    /// Entries of the unchecked rest that are expected to have no other copy.
    #[n(5)]
    pub(super) expected: u64,
    /// Whether some entries have copies only in this node's zone.
    #[n(6)]
    pub(super) is_in_one_zone: bool,
}

#[derive(Clone, Debug, Default, Encode, Decode)]
pub(super) struct Audit {
    /// Changes whenever the file may have lost a line. Other members then check it again.
    #[n(0)]
    pub(super) generation: u64,
    #[n(1)]
    checksum: Checksum,
    #[n(2)]
    pub(super) coverage: Coverage,
}

/// The audits of a series, by day.
pub(super) struct Audits {
    disk: Arc<dyn Disk>,
    random: Arc<dyn Random>,
    file: String,
    /// None until the file has been read.
    all: Option<BTreeMap<u32, Audit>>,
    saved: Vec<u8>,
}

fn new_generation(random: &dyn Random) -> io::Result<u64> {
    let mut bytes = [0; 8];
    random.fill(&mut bytes)?;
    Ok(u64::from_be_bytes(bytes))
}

impl Audits {
    pub(super) fn new(host: &Host, series: Series) -> Self {
        let (disk, random) = (host.disk.clone(), host.random.clone());
        Self { disk, random, file: series.audits(), all: None, saved: Vec::new() }
    }

    fn all(&mut self) -> io::Result<&mut BTreeMap<u32, Audit>> {
        if self.all.is_none() {
            let bytes =
                trailer::read_file(&*self.disk, &self.file).ok().flatten().unwrap_or_default();
            let mut all: BTreeMap<u32, Audit> = minicbor::decode(&bytes).unwrap_or_default();
            for audit in all.values_mut().rev().take(RENEWED_DAYS) {
                audit.generation = new_generation(&*self.random)?;
            }
            self.all = Some(all);
        }
        Ok(self.all.get_or_insert_default())
    }

    pub(super) fn of(&mut self, day: u32) -> io::Result<&mut Audit> {
        let random = self.random.clone();
        let audit = self.all()?.entry(day).or_default();
        if audit.generation == 0 {
            audit.generation = new_generation(&*random)?;
        }
        Ok(audit)
    }

    /// Starts a new generation of a day.
    pub(super) fn forget(&mut self, day: u32) -> io::Result<()> {
        self.all()?.remove(&day);
        self.save();
        Ok(())
    }

    pub(super) fn save(&mut self) {
        let Some(all) = self.all.as_ref().filter(|all| all.len() + self.saved.len() > 0) else {
            return;
        };
        let bytes = minicbor::to_vec(all).unwrap_or_default();
        if bytes != self.saved && trailer::replace_file(&*self.disk, &self.file, &bytes).is_ok() {
            self.saved = bytes;
        }
    }
}

impl Days {
    /// All day files, the oldest first. This notices those that were deleted or truncated.
    pub(super) fn inventory(&mut self) -> io::Result<Vec<DayFile>> {
        let days = self.all()?;
        self.audits.all()?.retain(|day, _| days.binary_search(day).is_ok());
        let mut files = Vec::new();
        for day in days {
            let bytes = self.open(day)?.len()?;
            if bytes < self.audits.of(day)?.checksum.bytes {
                self.damaged(day)?;
            }
            let generation = self.audits.of(day)?.generation;
            files.push(DayFile { series: self.series, day, bytes, generation });
        }
        Ok(files)
    }

    pub(super) fn damaged(&mut self, day: u32) -> io::Result<()> {
        let file = self.series.lines(day);
        tracing::error!(file, "a log file is damaged: other members will restore missing entries");
        self.has_new_damage = true;
        self.rewritten(day)
    }

    /// Saves how far a check has come. Returns false if the file has changed under it.
    pub(super) fn checked(&mut self, file: DayFile, coverage: Coverage) -> io::Result<bool> {
        if self.audits.of(file.day)?.generation != file.generation {
            return Ok(false);
        }
        while !self.extend_checksum(file.day, coverage.bytes)? {}
        self.audits.of(file.day)?.coverage = coverage;
        Ok(true)
    }

    /// Adds the next part of a file to its checksum. Returns whether that now reaches `end`, or the
    /// end of the file.
    pub(super) fn extend_checksum(&mut self, day: u32, end: u64) -> io::Result<bool> {
        let storage = self.open(day)?;
        let end = end.min(storage.len()?);
        let checksum = &mut self.audits.of(day)?.checksum;
        if checksum.bytes < end {
            *checksum = checksum.extended(&storage, end)?;
        }
        Ok(checksum.bytes >= end)
    }

    /// Verifies the next part of a day. Returns how far that has come; none at the end.
    pub(super) fn scrub(&mut self, file: DayFile, done: Scrubbed) -> io::Result<Option<Scrubbed>> {
        let Audit { generation, checksum, .. } = *self.audits.of(file.day)?;
        if generation != file.generation {
            return Ok(None);
        }
        let lines = match done {
            Scrubbed::Lines(done) => done.extended(&self.open(file.day)?, checksum.bytes),
            Scrubbed::Index(last) => {
                let next = self.with_index(file.day, |index| index.verify_after(&last));
                return Ok(next.flatten().map(Scrubbed::Index));
            }
        };
        match lines {
            Ok(done) if done.bytes < checksum.bytes => Ok(Some(Scrubbed::Lines(done))),
            Ok(done) if done == checksum => Ok(Some(Scrubbed::Index(Vec::new()))),
            _ => self.damaged(file.day).map(|()| None),
        }
    }
}
