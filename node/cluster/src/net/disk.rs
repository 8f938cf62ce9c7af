//! A node's data directory.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::{Bound, Range};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use redb::StorageBackend;
use redb::backends::FileBackend;

use super::capacity::{self, Room};

/// How often to retry replacing a file that Windows reports as in use. A fipple command holds it
/// for less than a millisecond, a virus scanner for some ten.
#[cfg(windows)]
pub const FILE_BUSY_RETRIES: u32 = 25;

/// The pause before each retry. It blocks the node: a quarter of a second for all retries, a third
/// of the time after which peers declare it dead.
#[cfg(windows)]
pub const FILE_BUSY_PAUSE: Duration = Duration::from_millis(10);

/// What [`Disk::info`] says about a file or folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileInfo {
    /// A file's length.
    pub bytes: u64,
    /// When it was last written, in Unix milliseconds.
    pub modified_ms: u64,
    /// Whether it is a folder.
    pub is_folder: bool,
}

/// A node's data directory. Small files are read and replaced whole. Large ones are written through
/// [`Disk::open_storage`].
///
/// Names are relative to the directory, with `/` after each folder. A disk without folders leaves
/// the methods from [`Disk::list`] on as they are, and they fail as unsupported.
pub trait Disk: Send + Sync {
    /// The whole file, or none if there is no such file.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the file: after a crash it holds either the old bytes or the new ones. It is on the
    /// disk when this returns, and only the node's user may read it.
    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Gives a file another name, in place of whatever had it.
    fn rename(&self, name: &str, new_name: &str) -> io::Result<()>;

    /// Opens a file for the database, which is created empty if there is none. Fails if another
    /// process has it open.
    fn open_storage(&self, name: &str) -> io::Result<Box<dyn StorageBackend>>;

    /// How full the disk is; none if it does not say.
    fn room(&self) -> Option<Room> {
        None
    }

    /// The names in a folder, sorted; none if there is no such folder. `""` is the directory.
    fn list(&self, _folder: &str) -> io::Result<Vec<String>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Creates a folder and its parents, unless they exist. They are on the disk when this returns.
    fn create_folder(&self, _folder: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Removes a file or an empty folder, if it exists. A power failure may bring it back.
    fn remove(&self, _name: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// None if there is no such file or folder.
    fn info(&self, _name: &str) -> io::Result<Option<FileInfo>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Sets [`FileInfo::modified_ms`] of a file.
    fn set_modified(&self, _name: &str, _unix_ms: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Frees the space of part of a file, which then reads as zeros. Not all file systems can.
    fn discard(&self, _name: &str, _bytes: Range<u64>) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Part of a file, which is shorter than `max_bytes` only at the file's end.
    fn read_at(&self, _name: &str, _offset: u64, _max_bytes: usize) -> io::Result<Vec<u8>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// A real directory.
pub struct DataDirectory {
    path: PathBuf,
}

#[expect(clippy::disallowed_methods, reason = "this is the seam")]
impl DataDirectory {
    /// Opens the directory and makes it where there is none, readable by its owner only.
    ///
    /// # Errors
    /// If it cannot be made.
    pub fn open(path: &Path) -> io::Result<Self> {
        let mut builder = fs::DirBuilder::new();
        builder.recursive(true);
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        #[cfg(windows)]
        let is_new = !path.exists();
        builder.create(path)?;
        #[cfg(windows)]
        if is_new {
            super::access_list::keep_private(path)?;
        }
        Ok(Self { path: path.to_owned() })
    }

    /// Makes a file that was not there: one that another user has put there, or a link, would give
    /// our secrets away. What an earlier attempt has left is removed.
    fn new_file(&self, name: &str) -> io::Result<File> {
        let path = self.path.join(name);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        // No other process can open it until it is closed, and by then its permissions are set.
        #[cfg(windows)]
        std::os::windows::fs::OpenOptionsExt::share_mode(&mut options, 0);
        let file = options.open(&path)?;
        #[cfg(unix)]
        give_to_owner(&file, &self.path)?;
        #[cfg(windows)]
        super::access_list::keep_private(&path)?;
        Ok(file)
    }

    /// Opens a folder in this directory. A new one has the same permissions, also for its group.
    ///
    /// # Errors
    /// If it cannot be made.
    #[cfg(unix)]
    pub fn open_shared(&self, folder: &str) -> io::Result<Self> {
        use rustix::fs::{Mode, OFlags, open};

        let permissions = fs::metadata(&self.path)?.permissions();
        let mut path = self.path.clone();
        for name in folder.split('/') {
            path.push(name);
            if !path.is_dir() {
                fs::create_dir(&path)?;
                // The group may have put a link in its place.
                let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
                let created = File::from(open(&path, flags, Mode::empty())?);
                created.set_permissions(permissions.clone())?;
            }
        }
        Ok(Self { path })
    }

    /// Writes out whatever any process has left in the cache of this directory's file system.
    ///
    /// # Errors
    /// If the disk fails, or the system is not Linux.
    pub fn flush_file_system(&self) -> io::Result<()> {
        #[cfg(target_os = "linux")]
        return Ok(rustix::fs::syncfs(File::open(&self.path)?)?);
        #[cfg(not(target_os = "linux"))]
        Err(io::ErrorKind::Unsupported.into())
    }

    /// [`Disk::replace`] for a file that the directory's group may use too.
    ///
    /// # Errors
    /// If it cannot be written.
    #[cfg(unix)]
    pub fn replace_shared(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let new_name = format!("{name}.new");
        let mut file = self.new_file(&new_name)?;
        share(&file, &self.path)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        self.rename(&new_name, name)
    }
}

/// Gives a file of root's to the owner of the directory. Otherwise the node, which runs as that
/// user, could not read what a command has written as root.
#[cfg(unix)]
fn give_to_owner(file: &File, directory: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, fchown};

    let directory = fs::metadata(directory)?;
    if file.metadata()?.uid() == 0 && directory.uid() != 0 {
        fchown(file, Some(directory.uid()), Some(directory.gid()))?;
    }
    Ok(())
}

/// Lets a directory's owner use a new file in it, and its group too if that may write there.
#[cfg(unix)]
pub(super) fn share(file: &File, directory: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};

    const GROUP_WRITES: u32 = 0o020;
    if fs::metadata(directory)?.mode() & GROUP_WRITES != 0 {
        file.set_permissions(fs::Permissions::from_mode(0o660))?;
    }
    give_to_owner(file, directory)
}

#[expect(clippy::disallowed_methods, reason = "this is the seam")]
impl Disk for DataDirectory {
    fn room(&self) -> Option<Room> {
        capacity::room(&self.path)
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        if_found(fs::read(self.path.join(name)))
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in if_found(fs::read_dir(self.path.join(folder)))?.into_iter().flatten() {
            names.extend(entry?.file_name().into_string().ok());
        }
        names.sort_unstable();
        Ok(names)
    }

    fn create_folder(&self, folder: &str) -> io::Result<()> {
        let mut parent = self.path.clone();
        for name in folder.split('/') {
            let path = parent.join(name);
            if !path.is_dir() {
                Self::open(&path)?;
                #[cfg(unix)]
                {
                    use rustix::fs::{Mode, OFlags, open};

                    // The owner may have put a link to a folder of root's in its place.
                    let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
                    give_to_owner(&File::from(open(&path, flags, Mode::empty())?), &self.path)?;
                    File::open(&parent)?.sync_all()?;
                }
            }
            parent = path;
        }
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let path = self.path.join(name);
        if_found(if path.is_dir() { fs::remove_dir(path) } else { fs::remove_file(path) }).map(drop)
    }

    fn info(&self, name: &str) -> io::Result<Option<FileInfo>> {
        let Some(found) = if_found(fs::metadata(self.path.join(name)))? else { return Ok(None) };
        let modified = found.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        let modified_ms = u64::try_from(modified.as_millis()).unwrap_or(u64::MAX);
        Ok(Some(FileInfo { bytes: found.len(), modified_ms, is_folder: found.is_dir() }))
    }

    fn set_modified(&self, name: &str, unix_ms: u64) -> io::Result<()> {
        let file = OpenOptions::new().write(true).open(self.path.join(name))?;
        file.set_modified(UNIX_EPOCH + Duration::from_millis(unix_ms))
    }

    #[cfg(target_os = "linux")]
    fn discard(&self, name: &str, bytes: Range<u64>) -> io::Result<()> {
        use rustix::fs::{FallocateFlags, fallocate};

        let file = OpenOptions::new().write(true).open(self.path.join(name))?;
        let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        Ok(fallocate(file, flags, bytes.start, bytes.end - bytes.start)?)
    }

    fn read_at(&self, name: &str, offset: u64, max_bytes: usize) -> io::Result<Vec<u8>> {
        let mut file = File::open(self.path.join(name))?;
        file.seek(SeekFrom::Start(offset))?;
        let mut bytes = Vec::with_capacity(max_bytes);
        file.take(max_bytes as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let new_name = format!("{name}.new");
        let mut file = self.new_file(&new_name)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        // Windows does not rename a file that nobody else can open.
        drop(file);
        self.rename(&new_name, name)
    }

    fn rename(&self, name: &str, new_name: &str) -> io::Result<()> {
        let new_path = self.path.join(new_name);
        #[cfg(unix)]
        fs::rename(self.path.join(name), &new_path)?;
        #[cfg(windows)]
        rename_when_unread(&self.path.join(name), &new_path)?;
        // The rename itself lasts only once the directory is on the disk.
        #[cfg(unix)]
        File::open(new_path.parent().unwrap_or(&self.path))?.sync_all()?;
        // Windows cannot flush a directory, but flushing the file also flushes the journal with its
        // rename. If a virus scanner holds the file, Windows does that itself some seconds later.
        #[cfg(windows)]
        if let Ok(renamed) = OpenOptions::new().write(true).open(new_path) {
            renamed.sync_all()?;
        }
        Ok(())
    }

    fn open_storage(&self, name: &str) -> io::Result<Box<dyn StorageBackend>> {
        let path = self.path.join(name);
        let (mut reading, mut writing) = (OpenOptions::new(), OpenOptions::new());
        reading.read(true);
        writing.read(true).write(true).create(true).truncate(false);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut writing, 0o600);
        #[cfg(windows)]
        let is_new = !path.exists();
        // Only a new file is given away: an existing one can be a link to a file of root's.
        #[cfg(unix)]
        if let Ok(file) = writing.clone().create_new(true).open(&path) {
            give_to_owner(&file, &self.path)?;
        }
        let (file, is_writable) = match writing.open(&path) {
            // What is there can still be read.
            Err(error) if is_read_only(&error) => (reading.open(&path)?, false),
            opened => (opened?, true),
        };
        #[cfg(windows)]
        if is_new {
            super::access_list::keep_private(&path)?;
        }
        let storage = FileBackend::new(file).map_err(io::Error::other)?;
        // The lock ends when the database is closed, though a backup may still hold the file; redb
        // does not lock what it reaches through a `dyn`.
        let (start, end) = (Bound::Unbounded, Bound::Unbounded);
        let locked = if is_writable {
            storage.try_lock_range(start, end)
        } else {
            storage.try_lock_shared_range(start, end)
        };
        if !locked.map_err(io::Error::other)? {
            let detail = format!(
                "another fipple runs with the data directory {}: stop it first",
                self.path.display()
            );
            return Err(io::Error::new(io::ErrorKind::WouldBlock, detail));
        }
        Ok(if is_writable { Box::new(storage) } else { Box::new(ReadOnly(storage)) })
    }
}

/// Windows cannot replace a file while another process reads it.
#[cfg(windows)]
#[expect(clippy::disallowed_methods, reason = "this is the seam")]
fn rename_when_unread(path: &Path, new_path: &Path) -> io::Result<()> {
    use windows_sys::Win32::Foundation::{ERROR_ACCESS_DENIED, ERROR_SHARING_VIOLATION};

    let is_busy = |error: &io::Error| {
        matches!(
            error.raw_os_error().map(i32::cast_unsigned),
            Some(ERROR_ACCESS_DENIED | ERROR_SHARING_VIOLATION)
        )
    };
    for _ in 0..FILE_BUSY_RETRIES {
        match fs::rename(path, new_path) {
            Err(error) if is_busy(&error) => std::thread::sleep(FILE_BUSY_PAUSE),
            renamed => return renamed,
        }
    }
    fs::rename(path, new_path)
}

/// A database that can only be read, and says so.
#[derive(Debug)]
struct ReadOnly(FileBackend);

impl StorageBackend for ReadOnly {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, out)
    }

    fn set_len(&self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, _offset: u64, _data: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn close(&self) -> io::Result<()> {
        self.0.close()
    }
}

/// None if the path does not exist, or leads through a file.
fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(error) => match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Ok(None),
            _ => Err(error),
        },
    }
}

fn is_read_only(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_replaced_whole_and_kept_private() {
        let path = std::env::temp_dir().join(format!("fipple-disk-{}", std::process::id()));
        let disk = DataDirectory::open(&path).unwrap();
        assert_eq!(disk.read("admin.key").unwrap(), None);
        disk.replace("admin.key", b"first").unwrap();
        disk.replace("admin.key", b"second").unwrap();
        assert_eq!(disk.read("admin.key").unwrap().as_deref(), Some(&b"second"[..]));
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
            assert_eq!((mode(&path), mode(&path.join("admin.key"))), (0o700, 0o600));
        }
        fs::remove_dir_all(path).unwrap();
    }

    #[cfg(unix)]
    #[test]
    #[expect(clippy::disallowed_methods, reason = "what another user does")]
    fn what_lies_in_a_new_files_place_gets_no_secret() {
        use std::os::unix::fs::{PermissionsExt, symlink};

        let path = std::env::temp_dir().join(format!("fipple-disk-links-{}", std::process::id()));
        let disk = DataDirectory::open(&path).unwrap();
        let elsewhere = path.join("elsewhere");
        fs::write(&elsewhere, "theirs").unwrap();
        symlink(&elsewhere, path.join("token.new")).unwrap();
        disk.replace("token", b"secret").unwrap();
        assert_eq!(fs::read(&elsewhere).unwrap(), b"theirs");
        // Readable by all, and perhaps held open by another user.
        fs::write(path.join("token.new"), "theirs").unwrap();
        fs::set_permissions(path.join("token.new"), fs::Permissions::from_mode(0o666)).unwrap();
        disk.replace("token", b"secret").unwrap();
        assert_eq!(fs::metadata(path.join("token")).unwrap().permissions().mode() & 0o777, 0o600);
        fs::remove_dir_all(path).unwrap();
    }

    #[cfg(unix)]
    #[test]
    #[expect(clippy::disallowed_methods, reason = "what another user does")]
    #[ignore = "needs root"]
    fn what_root_writes_belongs_to_the_owner_of_the_directory() {
        use std::os::unix::fs::{MetadataExt, chown, symlink};

        let path = std::env::temp_dir().join(format!("fipple-disk-owner-{}", std::process::id()));
        let disk = DataDirectory::open(&path).unwrap();
        chown(&path, Some(7_400), Some(7_401)).expect("this test needs root");
        disk.replace("tokens", b"one").unwrap();
        disk.open_storage("documents.redb").unwrap();
        for name in ["tokens", "documents.redb"] {
            let file = fs::metadata(path.join(name)).unwrap();
            assert_eq!((file.uid(), file.gid()), (7_400, 7_401), "{name}");
        }
        let roots = path.join("roots");
        fs::write(&roots, "").unwrap();
        symlink(&roots, path.join("link.redb")).unwrap();
        drop(disk.open_storage("link.redb"));
        assert_eq!(fs::metadata(roots).unwrap().uid(), 0, "the target of a link keeps its owner");
        fs::remove_dir_all(path).unwrap();
    }

    #[test]
    fn files_in_folders_are_listed_read_in_parts_and_removed() {
        let path = std::env::temp_dir().join(format!("fipple-disk-tree-{}", std::process::id()));
        let disk = DataDirectory::open(&path).unwrap();
        assert!(disk.list("a/b").unwrap().is_empty());
        disk.create_folder("a/b").unwrap();
        disk.replace("a/b/2", b"second").unwrap();
        disk.replace("a/b/1", b"first").unwrap();
        assert_eq!(disk.list("a/b").unwrap(), ["1", "2"]);
        assert_eq!(disk.read_at("a/b/2", 3, 10).unwrap(), b"ond");
        disk.set_modified("a/b/2", 7_000).unwrap();
        let info = FileInfo { bytes: 6, modified_ms: 7_000, is_folder: false };
        assert_eq!(disk.info("a/b/2").unwrap(), Some(info));
        assert!(disk.remove("a/b").is_err(), "it is not empty");
        for name in ["a/b/1", "a/b/1", "a/b/2", "a/b"] {
            disk.remove(name).unwrap();
            assert_eq!(disk.info(name).unwrap(), None);
        }
        fs::remove_dir_all(path).unwrap();
    }

    #[test]
    fn a_database_is_open_once_only() {
        let path = std::env::temp_dir().join(format!("fipple-disk-lock-{}", std::process::id()));
        let disk = DataDirectory::open(&path).unwrap();
        let open = disk.open_storage("documents.redb").unwrap();
        let refused = disk.open_storage("documents.redb").err().unwrap();
        assert!(refused.to_string().contains("another fipple runs"), "{refused}");
        // A backup may still hold the file.
        open.close().unwrap();
        let again = disk.open_storage("documents.redb").unwrap();
        drop(open);
        assert!(disk.open_storage("documents.redb").is_err());
        drop(again);
        assert!(disk.open_storage("documents.redb").is_ok());
        fs::remove_dir_all(path).unwrap();
    }
}
