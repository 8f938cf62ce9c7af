//! Files that the user names. They can be anywhere, and are not part of a node's data.

use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use fipple_base::encoding::decode;

use super::belonging::write_secret;
use crate::Error;

/// The byte order mark with which Windows programs begin a text.
pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

/// Opens a text. UTF-16, which Windows programs write, is read as a whole.
#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
pub(super) fn open(path: &Path) -> io::Result<Box<dyn BufRead + Send>> {
    let mut text = BufReader::new(File::open(path)?);
    let start = text.fill_buf()?;
    if start.starts_with(&[0xff, 0xfe]) || start.starts_with(&[0xfe, 0xff]) {
        let mut bytes = Vec::new();
        text.read_to_end(&mut bytes)?;
        let text = decode(&bytes);
        let text = text.map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))?;
        return Ok(Box::new(io::Cursor::new(text)));
    }
    if start.starts_with("\u{feff}".as_bytes()) {
        text.consume(BYTE_ORDER_MARK.len_utf8());
    }
    Ok(Box::new(text))
}

/// Reads a whole text.
pub(super) fn read(path: &Path) -> Result<String, Error> {
    let mut text = String::new();
    let read = open(path).and_then(|mut file| file.read_to_string(&mut text));
    read.map_err(Error::file("read", &path.display()))?;
    Ok(text)
}

/// Reads a whole file as it is.
#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
pub(super) fn read_bytes(path: &Path) -> Result<Vec<u8>, Error> {
    std::fs::read(path).map_err(Error::file("read", &path.display()))
}

/// Locks a file until the result is dropped. None if another process holds the lock.
#[cfg(feature = "server")]
#[expect(clippy::disallowed_methods, reason = "a command's own file, not a node's")]
pub(super) fn lock(path: &Path) -> io::Result<Option<File>> {
    let file = File::open(path).or_else(|_| File::create(path))?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(std::fs::TryLockError::WouldBlock) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// A file that a command writes for the user. It gets its name when it is complete.
pub(super) struct Saving {
    file: PathBuf,
    part: PathBuf,
}

impl Saving {
    /// Creates the incomplete file, which only the user can read.
    pub(super) fn begin(file: PathBuf) -> Result<(Self, File), Error> {
        if file.is_dir() {
            let folder = file.display();
            return Err(Error::Usage(format!("{folder} is a folder: name a file in it")));
        }
        // Next to a pipe or a device there may be no room for a file.
        let part = if replaces(&file) {
            PathBuf::from(format!("{}.part", file.display()))
        } else {
            std::env::temp_dir().join(format!("fipple-{}.part", std::process::id()))
        };
        write_secret(&part, b"")?;
        let out = append(&part).map_err(Error::file("write", &part.display()))?;
        Ok((Self { file, part }, out))
    }

    /// The incomplete file.
    pub(super) fn part(&self) -> &Path {
        &self.part
    }

    /// Whether the file is the command's own output, so that it must print nothing else there.
    pub(super) fn is_output(&self) -> bool {
        ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"]
            .iter()
            .any(|name| self.file == Path::new(name))
    }

    /// Gives the complete file its name, or writes its content to where the user wants it.
    pub(super) fn finish(self) -> Result<(), Error> {
        let failed = Error::file("write", &self.file.display());
        if self.is_output() {
            return copy(&self.part, &mut io::stdout().lock()).map_err(failed);
        }
        // A file that is mounted into a container cannot be replaced.
        if replaces(&self.file) && rename(&self.part, &self.file).is_ok() {
            return Ok(());
        }
        let copied = overwrite(&self.file).and_then(|mut file| copy(&self.part, &mut file));
        copied.map_err(failed)
    }
}

/// Whether a file is new or an ordinary one, rather than a pipe, a device or a link.
fn replaces(file: &Path) -> bool {
    file != Path::new("-") && std::fs::symlink_metadata(file).map_or(true, |found| found.is_file())
}

/// Writes a complete file somewhere else, and deletes it.
#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
fn copy(part: &Path, out: &mut impl Write) -> io::Result<()> {
    io::copy(&mut File::open(part)?, out)?;
    out.flush()?;
    std::fs::remove_file(part)
}

#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
fn overwrite(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).truncate(true).open(path)
}

#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
fn append(path: &Path) -> io::Result<File> {
    OpenOptions::new().append(true).open(path)
}

#[expect(clippy::disallowed_methods, reason = "the user's own file, not a node's")]
fn rename(from: &Path, to: &Path) -> io::Result<()> {
    std::fs::rename(from, to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_from_windows_are_read() {
        let path = std::env::temp_dir().join(format!("fipple-text-{}", std::process::id()));
        let read = |bytes: &[u8]| {
            write_secret(&path, bytes).unwrap();
            read(&path).map_err(|error| error.to_string())
        };
        assert_eq!(read(b"\xef\xbb\xbf{}").as_deref(), Ok("{}"));
        assert_eq!(read(b"").as_deref(), Ok(""));
        assert_eq!(read(b"\xff\xfe{\0}\0").as_deref(), Ok("{}"));
        std::fs::remove_file(path).unwrap();
    }

    #[cfg(unix)]
    #[test]
    fn links_and_folders_stay_what_they_are() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name| folder.path().join(name);
        let save = |file: PathBuf| {
            let (saving, mut out) = Saving::begin(file).map_err(|error| error.to_string())?;
            out.write_all(b"saved").unwrap();
            saving.finish().map_err(|error| error.to_string())
        };
        save(at("new")).unwrap();
        write_secret(&at("old"), b"a long text before").unwrap();
        std::os::unix::fs::symlink(at("old"), at("link")).unwrap();
        save(at("link")).unwrap();
        assert!(at("link").is_symlink());
        assert_eq!(read(&at("old")).unwrap(), "saved");
        assert!(save(folder.path().to_owned()).unwrap_err().contains("is a folder"));
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 3);
    }
}
