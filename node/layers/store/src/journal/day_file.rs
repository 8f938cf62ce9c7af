//! A file with the entries of a day: one line of JSON for each, which ends with its checksum.
//!
//! Readers get the lines without it. A line that does not match its checksum reads as empty.

use std::io;

use fipple_cluster::net::BoxStorage;

use super::trailer;

/// How much of a file is read at once. Edges read all their files this way, and a router has
/// little memory to spare.
pub(super) const PART_BYTES: u64 = 64 * 1024;

/// The longest entry that is stored.
pub(super) const ENTRY_MAX_BYTES: usize = 64 * 1024;

/// The longest line that is read: an entry with its number and its checksum. Anything longer is
/// left from a power failure.
pub(super) const LINE_MAX_BYTES: usize = ENTRY_MAX_BYTES + 128;

fn verified(line: &[u8]) -> &str {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    trailer::strip(line).and_then(|line| str::from_utf8(line).ok()).unwrap_or_default()
}

/// Adds lines to a file, and returns where they start. They are on the disk when this returns.
pub(super) fn append(file: &BoxStorage, lines: &[String]) -> io::Result<u64> {
    let length = file.len()?;
    let mut last = *b"\n";
    if length > 0 {
        file.read(length - 1, &mut last)?;
    }
    // A power failure can leave half a line at the end. It must not become part of a record.
    let mut text = if last == *b"\n" { Vec::new() } else { vec![b'\n'] };
    for line in lines {
        text.extend(line.as_bytes());
        text.extend(trailer::of(line.as_bytes()));
        text.push(b'\n');
    }
    let written = file
        .set_len(length + text.len() as u64)
        .and_then(|()| file.write(length, &text))
        .and_then(|()| file.sync_data());
    if let Err(error) = written {
        // The next record has to start here, not after a gap. If this fails too, there is a gap,
        // which readers skip.
        let _ = file.set_len(length);
        return Err(error);
    }
    Ok(length)
}

/// Reads the lines of a file from the last to the first, part by part.
#[derive(Debug)]
pub(super) struct Backwards {
    /// Everything from here on has been read.
    end: u64,
    /// The end of a line that starts in the part before.
    rest: Vec<u8>,
}

impl Backwards {
    /// Starts at the end of a file of this length.
    pub(super) fn new(length: u64) -> Self {
        Self { end: length, rest: Vec::new() }
    }

    /// Whether the whole file has been read.
    pub(super) fn is_done(&self) -> bool {
        self.end == 0
    }

    /// Reads the next part, and hands over its lines.
    pub(super) fn read_part(
        &mut self,
        file: &BoxStorage,
        mut take: impl FnMut(&str),
    ) -> io::Result<()> {
        let start = self.end.saturating_sub(PART_BYTES);
        let mut bytes = vec![0; usize::try_from(self.end - start).unwrap_or_default()];
        file.read(start, &mut bytes)?;
        bytes.append(&mut self.rest);
        self.end = start;
        if start > 0 {
            let first_end = bytes.iter().position(|byte| *byte == b'\n');
            let complete = bytes.split_off(first_end.map_or(bytes.len(), |index| index + 1));
            self.rest = std::mem::replace(&mut bytes, complete);
            if self.rest.len() > LINE_MAX_BYTES {
                self.rest.clear();
            }
        }
        let lines = bytes.split(|byte| *byte == b'\n').rev();
        lines.map(verified).filter(|line| !line.is_empty()).for_each(&mut take);
        Ok(())
    }
}

/// Reads complete lines from `start` on, at most `max_bytes` of them, and returns where the rest
/// starts. The first line may be incomplete if `start` is in the middle of it.
pub(super) fn read_from(
    file: &BoxStorage,
    start: u64,
    max_bytes: usize,
) -> io::Result<(Vec<String>, u64)> {
    let mut lines = Vec::new();
    let next = read_places(file, start, max_bytes, |_, line| lines.push(line.to_owned()))?;
    Ok((lines, next))
}

/// Hands over the complete lines from `start` on, at most `max_bytes` of them, each with the place
/// where it starts. Returns where the rest starts.
pub(super) fn read_places(
    file: &BoxStorage,
    start: u64,
    max_bytes: usize,
    mut take: impl FnMut(u64, &str),
) -> io::Result<u64> {
    let length = file.len()?;
    let available = usize::try_from(length.saturating_sub(start)).unwrap_or(usize::MAX);
    let mut bytes = vec![0; available.min(max_bytes.max(LINE_MAX_BYTES))];
    file.read(start, &mut bytes)?;
    // Without a line break, this is left from a power failure.
    let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(bytes.len(), |index| index + 1);
    let mut place = start;
    for line in bytes[..end].split_inclusive(|byte| *byte == b'\n') {
        take(place, verified(line));
        place += line.len() as u64;
    }
    Ok(place)
}

/// Most lines are shorter, so that one read is enough.
const LINE_USUAL_BYTES: usize = 2048;

/// The bytes from a place to the end of its line; empty if it has no end.
fn rest_of_line(file: &BoxStorage, place: u64) -> io::Result<Vec<u8>> {
    let length = usize::try_from(file.len()?.saturating_sub(place)).unwrap_or(usize::MAX);
    if length == 0 {
        return Ok(Vec::new());
    }
    for size in [LINE_USUAL_BYTES, LINE_MAX_BYTES] {
        let mut bytes = vec![0; size.min(length)];
        file.read(place, &mut bytes)?;
        if let Some(end) = bytes.iter().position(|byte| *byte == b'\n') {
            bytes.truncate(end);
            return Ok(bytes);
        }
    }
    Ok(Vec::new())
}

/// Reads the line that starts at a place.
pub(super) fn line_at(file: &BoxStorage, place: u64) -> io::Result<String> {
    Ok(verified(&rest_of_line(file, place)?).to_owned())
}

/// Where the first line after a place starts.
pub(super) fn next_line(file: &BoxStorage, place: u64) -> io::Result<u64> {
    Ok(place + rest_of_line(file, place)?.len() as u64 + 1)
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;

    use super::*;

    fn all(file: &BoxStorage) -> Vec<String> {
        let (mut reader, mut lines) = (Backwards::new(file.len().unwrap()), Vec::new());
        while !reader.is_done() {
            reader.read_part(file, |line| lines.push(line.to_owned())).unwrap();
        }
        lines.reverse();
        lines
    }

    #[test]
    fn lines_are_read_from_both_ends_whatever_their_length() {
        let directory = TestDirectory::new("day-file");
        let file = directory.host().disk.open_storage("day").unwrap();
        let lines: Vec<_> =
            (0..700).map(|number| format!("{number}{}", "x".repeat(number * 7))).collect();
        for some in lines.chunks(100) {
            append(&file, some).unwrap();
        }
        assert!(file.len().unwrap() > PART_BYTES);
        assert_eq!(all(&file), lines);
        let (mut start, mut found) = (0, Vec::new());
        while start < file.len().unwrap() {
            let (more, next) = read_from(&file, start, 10_000).unwrap();
            found.extend(more);
            start = next;
        }
        assert_eq!(found, lines);
        let (mut start, mut found) = (0, Vec::new());
        while start < file.len().unwrap() {
            start = read_places(&file, start, 10_000, |place, line| {
                assert_eq!(line_at(&file, place).unwrap(), line);
                found.push(line.to_owned());
            })
            .unwrap();
        }
        assert_eq!(found, lines);
    }

    #[test]
    fn what_a_power_failure_leaves_spoils_no_other_line() {
        let directory = TestDirectory::new("day-file-power");
        let file = directory.host().disk.open_storage("day").unwrap();
        append(&file, &["first".to_owned()]).unwrap();
        let length = file.len().unwrap();
        file.set_len(length + 3 * PART_BYTES).unwrap();
        file.write(length, b"hal").unwrap();
        append(&file, &["second".to_owned()]).unwrap();
        let lines = all(&file);
        assert_eq!(
            (lines.first().unwrap().as_str(), lines.last().unwrap().as_str()),
            ("first", "second")
        );
    }
}
