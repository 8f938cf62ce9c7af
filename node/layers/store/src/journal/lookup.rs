//! Reads lines by way of an index, and checks each against the other. An index alone would vouch
//! for a line that has been damaged since.

use std::io;

use fipple_cluster::net::BoxStorage;

use super::day_file::line_at;
use super::days::Days;
use super::head::{Head, Identity};
use super::series::Series;

/// What a day has about an entry.
pub(super) enum Lookup {
    Found {
        /// That of its latest line.
        mark: u64,
        /// Where that line starts, and its text; none without an index.
        stored: Option<(u64, String)>,
    },
    Absent,
    /// Damage was found, so the day has to be learned again.
    Unknown,
}

impl Days {
    /// Reads a line that the index of a day points to; none if it is damaged.
    pub(super) fn indexed_line(
        &mut self,
        day: u32,
        file: &BoxStorage,
        place: u64,
    ) -> io::Result<Option<(Head, String)>> {
        let line = line_at(file, place)?;
        match Head::read(&line) {
            Some(head) => Ok(Some((head, line))),
            None => self.damaged(day).map(|()| None),
        }
    }

    /// Finds the latest line about something. The day must have been learned. `file` has its lines,
    /// and is opened if it is needed.
    pub(super) fn look_up(
        &mut self,
        day: u32,
        file: &mut Option<BoxStorage>,
        identity: &Identity,
    ) -> io::Result<Lookup> {
        let Some(latest) = self.with_index(day, |index| index.latest(identity)) else {
            return Ok(match self.known_marks(day).map(|marks| marks.get(identity)) {
                Some(Some(&mark)) => Lookup::Found { mark, stored: None },
                Some(None) => Lookup::Absent,
                None => Lookup::Unknown,
            });
        };
        let Some((place, mark)) = latest else { return Ok(Lookup::Absent) };
        let file = match file {
            Some(file) => file,
            None => file.insert(self.open(day)?),
        };
        match self.indexed_line(day, file, place)? {
            Some((head, line)) if head.identity == *identity && head.mark == mark => {
                Ok(Lookup::Found { mark, stored: Some((place, line)) })
            }
            Some(_) => self.damaged(day).map(|()| Lookup::Unknown),
            None => Ok(Lookup::Unknown),
        }
    }

    /// The same, but after damage it learns the day again, however long that takes.
    pub(super) fn look_up_patiently(
        &mut self,
        day: u32,
        identity: &Identity,
    ) -> io::Result<Lookup> {
        let found = self.look_up(day, &mut None, identity)?;
        if !matches!(found, Lookup::Unknown) {
            return Ok(found);
        }
        while !self.learn(day)? {}
        self.look_up(day, &mut None, identity)
    }

    /// Whether an indexed line is the latest about its entry; none if damage was found.
    pub(super) fn is_latest(
        &mut self,
        day: u32,
        file: &BoxStorage,
        place: u64,
        head: &Head,
    ) -> io::Result<Option<bool>> {
        // Call records have no later lines.
        if self.series == Series::Calls {
            return Ok(Some(true));
        }
        let Some(latest) = self.with_index(day, |index| index.latest(&head.identity)) else {
            return Ok(None);
        };
        let Some((latest, _)) = latest else { return self.damaged(day).map(|()| None) };
        if latest == place {
            return Ok(Some(true));
        }
        match self.indexed_line(day, file, latest)? {
            Some((later, _)) if later.identity == head.identity => Ok(Some(false)),
            Some(_) => self.damaged(day).map(|()| None),
            None => Ok(None),
        }
    }
}
