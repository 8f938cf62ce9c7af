//! Writes and removes files of the switch, and notes what it did.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::files::Present;
use crate::Error;

/// Ends the name of the copy of a file that was there before fipple. FreeSWITCH reads only files
/// that end in `.xml`.
const SAVED: &str = "before-fipple";

/// What was done, one line for each file.
#[derive(Default)]
pub(in crate::cli) struct Disk {
    pub(in crate::cli) report: Vec<String>,
}

/// Where the copy of a file is.
pub(super) fn saved(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".");
    name.push(SAVED);
    name.into()
}

/// Reads a file of the switch; none if it does not exist.
#[expect(clippy::disallowed_methods, reason = "the files are the switch's, not a node's")]
pub(super) fn read(path: &Path) -> Result<Option<String>, Error> {
    match fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::file("read", &path.display())(error)),
    }
}

/// Replaces a file atomically: a concurrent reader gets either the old or the new text. The new
/// file has the owner and the permissions of the old one, or of `model`.
#[expect(clippy::disallowed_methods, reason = "the files are the switch's, not a node's")]
fn write(path: &Path, text: &str, model: Option<&Path>) -> Result<(), Error> {
    let new_path = path.with_extension("fipple-new");
    let write = || -> io::Result<()> {
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder)?;
        }
        let mut file = File::create(&new_path)?;
        if let Some(model) = [Some(path), model].into_iter().flatten().find(|model| model.exists())
        {
            copy_permissions(model, &new_path)?;
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new_path, path)
    };
    write().map_err(Error::file("write", &path.display()))
}

/// Whether there was a file to rename, and none in its way.
#[expect(clippy::disallowed_methods, reason = "the files are the switch's, not a node's")]
fn rename_if_free(from: &Path, to: &Path) -> Result<bool, Error> {
    let is_possible = from.exists() && !to.exists();
    if is_possible {
        fs::rename(from, to).map_err(Error::file("rename", &from.display()))?;
    }
    Ok(is_possible)
}

#[cfg(unix)]
fn copy_permissions(from: &Path, to: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, chown};
    let model = fs::metadata(from)?;
    let own = fs::metadata(to)?;
    if (own.uid(), own.gid()) != (model.uid(), model.gid()) {
        chown(to, Some(model.uid()), Some(model.gid()))?;
    }
    fs::set_permissions(to, model.permissions())
}

#[cfg(not(unix))]
fn copy_permissions(_from: &Path, _to: &Path) -> io::Result<()> {
    Ok(())
}

impl Disk {
    fn note(&mut self, what: &str, path: &Path) {
        self.report.push(format!("{what:<8} {}", path.display()));
    }

    /// Writes a file that only its owner can read. That is the owner of the old file, or else of
    /// its folder.
    pub(super) fn put_key(&mut self, path: &Path, text: &str) -> Result<(), Error> {
        if !path.exists() {
            write(path, "", path.parent())?;
        }
        #[cfg(unix)]
        fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600))
            .map_err(Error::io(format!("protect {}", path.display())))?;
        self.put(path, Present::Replace, text, None)
    }

    /// Writes a file, unless the one that is there stays.
    pub(super) fn put(
        &mut self,
        path: &Path,
        present: Present,
        text: &str,
        model: Option<&Path>,
    ) -> Result<(), Error> {
        let before = read(path)?;
        match &before {
            Some(before) if before == text => {
                self.note("current", path);
                return Ok(());
            }
            Some(_) if present == Present::Keep => {
                self.note("kept", path);
                return Ok(());
            }
            Some(before) if present == Present::Save => self.save(path, before)?,
            _ => {}
        }
        write(path, text, model)?;
        self.note("wrote", path);
        Ok(())
    }

    /// Changes a file that is there, and keeps a copy of how it was before the first change.
    /// Whether there was anything to change.
    pub(in crate::cli) fn change(
        &mut self,
        path: &Path,
        change: impl FnOnce(&str) -> Option<String>,
    ) -> Result<bool, Error> {
        let Some(before) = read(path)? else {
            self.note("missing", path);
            return Ok(false);
        };
        let Some(after) = change(&before).filter(|after| *after != before) else {
            return Ok(false);
        };
        self.save(path, &before)?;
        write(path, &after, None)?;
        self.note("changed", path);
        Ok(true)
    }

    fn save(&mut self, path: &Path, text: &str) -> Result<(), Error> {
        let copy = saved(path);
        // An earlier release may have written the text, and nobody wants that back.
        if !copy.exists() && !text.contains("fipple") {
            write(&copy, text, Some(path))?;
            self.note("saved", &copy);
        }
        Ok(())
    }

    /// Renames a file so that FreeSWITCH ignores it, unless the operator has copied it back.
    pub(super) fn set_aside(&mut self, path: &Path) -> Result<(), Error> {
        if rename_if_free(path, &saved(path))? {
            self.note("disabled", path);
        }
        Ok(())
    }

    /// Undoes [`Disk::set_aside`].
    pub(super) fn put_back(&mut self, path: &Path) -> Result<(), Error> {
        if rename_if_free(&saved(path), path)? {
            self.note("restored", path);
        }
        Ok(())
    }

    /// Undoes [`Disk::put`].
    pub(super) fn remove(
        &mut self,
        path: &Path,
        present: Present,
        text: &str,
    ) -> Result<(), Error> {
        let Some(before) = read(path)? else { return Ok(()) };
        if present == Present::Keep && before != text {
            self.note("kept", path);
            return Ok(());
        }
        let copy = saved(path);
        let restored = read(&copy)?.filter(|_| present == Present::Save);
        if present == Present::Save && !before.contains("fipple") {
            return Ok(());
        }
        match &restored {
            Some(text) => write(path, text, None)?,
            None => fs::remove_file(path).map_err(Error::file("remove", &path.display()))?,
        }
        self.note(if restored.is_some() { "restored" } else { "removed" }, path);
        self.forget_copy(path)
    }

    /// Undoes [`Disk::change`], and keeps what others have changed since.
    pub(super) fn undo(&mut self, path: &Path, undo: fn(&str) -> String) -> Result<(), Error> {
        let Some(before) = read(path)? else { return Ok(()) };
        let after = undo(&before);
        if after != before {
            write(path, &after, None)?;
            self.note("restored", path);
        }
        match read(&saved(path))? {
            Some(copy) if copy == after => self.forget_copy(path),
            _ => Ok(()),
        }
    }

    fn forget_copy(&mut self, path: &Path) -> Result<(), Error> {
        let copy = saved(path);
        match fs::remove_file(&copy) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(Error::file("remove", &copy.display())(error))
            }
            _ => Ok(()),
        }
    }
}
