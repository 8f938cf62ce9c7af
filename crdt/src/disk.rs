//! What redb writes to: a file, or one that takes no more writes.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, MutexGuard};

use crate::StorageBackend;
use crate::limits::OVERLAY_BYTES;
use crate::locked::locked;

/// A file for redb, which takes a backend by its type.
#[derive(Debug)]
pub struct Backend(pub Box<dyn StorageBackend>);

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.0.write(offset, data)
    }

    fn close(&self) -> io::Result<()> {
        self.0.close()
    }
}

/// A file that can be read, with what would have been written to it in memory. redb writes when it
/// opens a file that was not closed, and could not read a full disk otherwise.
#[derive(Debug)]
pub struct Overlay {
    file: Box<dyn StorageBackend>,
    written: Mutex<Written>,
}

#[derive(Debug, Default)]
struct Written {
    /// The length, if it was set.
    len: Option<u64>,
    /// Pages of [`PAGE_BYTES`] by their number.
    pages: BTreeMap<u64, Box<[u8]>>,
}

const PAGE_BYTES: usize = 4096;

impl Overlay {
    /// Never writes to `file`.
    pub fn over(file: Box<dyn StorageBackend>) -> Self {
        Self { file, written: Mutex::default() }
    }

    fn written(&self) -> MutexGuard<'_, Written> {
        locked(&self.written)
    }

    /// Reads a page of the file, which may end within.
    fn page(&self, number: u64) -> io::Result<Box<[u8]>> {
        let mut page = vec![0; PAGE_BYTES].into_boxed_slice();
        let start = number * PAGE_BYTES as u64;
        let there = self.file.len()?.saturating_sub(start).min(PAGE_BYTES as u64) as usize;
        if there > 0 {
            self.file.read(start, &mut page[..there])?;
        }
        Ok(page)
    }
}

/// The pages that a stretch lies on: the number of each, where it begins on it, and how long it is
/// there.
fn pieces(offset: u64, len: usize) -> impl Iterator<Item = (u64, usize, usize)> {
    let mut at = offset;
    let end = offset + len as u64;
    std::iter::from_fn(move || {
        let start = (at % PAGE_BYTES as u64) as usize;
        let length = (end - at).min((PAGE_BYTES - start) as u64) as usize;
        let piece = (at / PAGE_BYTES as u64, start, length);
        at += length as u64;
        (length > 0).then_some(piece)
    })
}

impl StorageBackend for Overlay {
    fn len(&self) -> io::Result<u64> {
        self.written().len.map_or_else(|| self.file.len(), Ok)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let written = self.written();
        let mut rest = out;
        for (number, start, length) in pieces(offset, rest.len()) {
            let (piece, after) = rest.split_at_mut(length);
            match written.pages.get(&number) {
                Some(page) => piece.copy_from_slice(&page[start..start + length]),
                None => piece.copy_from_slice(&self.page(number)?[start..start + length]),
            }
            rest = after;
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.written().len = Some(len);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut written = self.written();
        let mut rest = data;
        for (number, start, length) in pieces(offset, data.len()) {
            if !written.pages.contains_key(&number) {
                if written.pages.len() * PAGE_BYTES >= OVERLAY_BYTES {
                    return Err(io::ErrorKind::StorageFull.into());
                }
                let page = self.page(number)?;
                written.pages.insert(number, page);
            }
            let (piece, after) = rest.split_at(length);
            if let Some(page) = written.pages.get_mut(&number) {
                page[start..start + length].copy_from_slice(piece);
            }
            rest = after;
        }
        Ok(())
    }

    fn close(&self) -> io::Result<()> {
        self.file.close()
    }
}

#[cfg(test)]
mod tests {
    use redb::backends::InMemoryBackend;

    use super::*;

    #[test]
    fn what_is_written_over_a_file_is_read_and_the_file_stays() {
        let file = InMemoryBackend::new();
        file.set_len(10_000).unwrap();
        file.write(0, &[1; 10_000]).unwrap();
        let overlay = Overlay::over(Box::new(file));
        overlay.write(4_000, &[2; 5_000]).unwrap();
        overlay.set_len(12_288).unwrap();
        let mut bytes = vec![9; 12_288];
        overlay.read(0, &mut bytes).unwrap();
        let expected = [vec![1; 4_000], vec![2; 5_000], vec![1; 1_000], vec![0; 2_288]].concat();
        assert!(bytes == expected && overlay.len().unwrap() == 12_288);
        overlay.file.read(0, &mut bytes[..10_000]).unwrap();
        assert!(bytes[..10_000] == [1; 10_000]);
    }

    #[test]
    fn an_empty_file_on_a_full_disk_can_grow() {
        let overlay = Overlay::over(Box::new(InMemoryBackend::new()));
        overlay.set_len(20_000).unwrap();
        overlay.write(10_000, &[2]).unwrap();
        let mut bytes = [9; 2];
        overlay.read(10_000, &mut bytes).unwrap();
        assert_eq!(bytes, [2, 0]);
    }
}
