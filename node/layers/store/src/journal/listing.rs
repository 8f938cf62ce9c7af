//! Which days of a series have entries.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use fipple_cluster::net::Disk;
use serde::{Deserialize, Serialize};

use super::series::Series;
use super::trailer;

/// How far back files are looked for if the listing is lost. Nobody keeps them for longer.
const LOOKED_FOR_DAYS: u32 = 3_660;

/// The days that have entries, counted from 1970-01-01.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Listing {
    pub(super) days: BTreeSet<u32>,
    /// Days whose files have been emptied. New days take over their files.
    pub(super) expired: Vec<u32>,
    /// Where the entries of a day start that may have no copy on another node.
    pub(super) uncopied: BTreeMap<u32, u64>,
}

impl Listing {
    /// Reads the listing. If it is missing or damaged, looks for the files.
    pub(super) fn load(disk: &dyn Disk, series: Series, today: u32) -> io::Result<Self> {
        let bytes = trailer::read_file(disk, &series.listing())?.unwrap_or_default();
        if let Ok(listing) = serde_json::from_slice(&bytes) {
            return Ok(listing);
        }
        let has_entries = |day: &u32| {
            let content = disk.read(&series.lines(*day)).ok().flatten();
            content.is_some_and(|bytes| !bytes.is_empty())
        };
        let days = today.saturating_sub(LOOKED_FOR_DAYS)..=today.saturating_add(1);
        Ok(Self { days: days.filter(has_entries).collect(), ..Self::default() })
    }

    pub(super) fn save(&self, disk: &dyn Disk, series: Series) -> io::Result<()> {
        // Sets and numbers always serialise.
        trailer::replace_file(
            disk,
            &series.listing(),
            &serde_json::to_vec(self).unwrap_or_default(),
        )
    }
}
