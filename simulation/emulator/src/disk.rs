//! The switch's disk, as far as scripts and call records need one, in memory.

use std::collections::{BTreeMap, BTreeSet};

use crate::lua::Answer;
use crate::switch::Switch;

/// Bytes of all files together: some 5,000 call records. A node collects them every few seconds.
pub const DISK_MAX_BYTES: usize = 64 << 20;

/// Files and folders, by their paths.
#[derive(Debug, Default)]
pub(crate) struct Disk {
    files: BTreeMap<String, Vec<u8>>,
    folders: BTreeSet<String>,
    size_bytes: usize,
}

impl Disk {
    pub(crate) fn make_folder(&mut self, path: &str) {
        if self.size_bytes + path.len() <= DISK_MAX_BYTES && self.folders.insert(path.to_owned()) {
            self.size_bytes += path.len();
        }
    }

    /// Replaces a file; `false` if there is no room for it.
    pub(crate) fn write(&mut self, path: &str, content: impl Into<Vec<u8>>) -> bool {
        let content = content.into();
        self.remove(path);
        let size_bytes = self.size_bytes + path.len() + content.len();
        if size_bytes > DISK_MAX_BYTES {
            return false;
        }
        self.size_bytes = size_bytes;
        self.files.insert(path.to_owned(), content);
        true
    }

    pub(crate) fn remove(&mut self, path: &str) -> Option<Vec<u8>> {
        let content = self.files.remove(path)?;
        self.size_bytes -= path.len() + content.len();
        Some(content)
    }

    fn rename(&mut self, from: &str, to: &str) -> bool {
        // Scripts rename something to its own name to see whether it exists.
        if from == to {
            let has_files = self.files(from, "").next().is_some();
            return self.files.contains_key(from) || self.folders.contains(from) || has_files;
        }
        self.remove(from).is_some_and(|content| self.write(to, content))
    }

    /// The files of a folder that begin with `prefix`: their names, and their text if any.
    pub(crate) fn files<'a>(
        &'a self,
        folder: &str,
        prefix: &str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let start = format!("{folder}/{prefix}");
        let skipped = folder.len() + 1;
        let here = self.files.range(start.clone()..);
        let here = here.take_while(move |(path, _)| path.starts_with(&start));
        here.filter_map(move |(path, text)| {
            Some((path.get(skipped..)?, str::from_utf8(text).unwrap_or_default()))
        })
        .filter(|(name, _)| !name.contains('/'))
    }

    /// Does what a script wants of its `io` and `os`.
    pub(crate) fn serve(&mut self, act: &str, path: &str, data: Vec<u8>) -> Answer {
        match act {
            "load" => self.files.get(path).cloned().map_or(Answer::Nothing, Answer::Bytes),
            "save" => Answer::Truth(self.write(path, data)),
            "rename" => Answer::Truth(self.rename(path, &String::from_utf8_lossy(&data))),
            "remove" => Answer::Truth(self.remove(path).is_some()),
            "list" => {
                Answer::Text(self.files(path, "").map(|(name, _)| format!("{name}\n")).collect())
            }
            _ => Answer::Nothing,
        }
    }
}

impl Switch {
    fn storage_path(&self, name: &str) -> String {
        format!("{}/{name}", self.config.global("storage_dir"))
    }

    /// Removes the CDRs, texts, recordings and copies from the disk, and returns them by path.
    pub fn take_spools(&mut self) -> Vec<(String, Vec<u8>)> {
        let folders = [
            format!("{}/", self.config.global("recordings_dir")),
            format!("{}/", self.records_folder()),
            self.storage_path("fipple_messages/"),
        ];
        let mut paths = Vec::from_iter(self.disk.files.keys().cloned());
        paths.retain(|path| folders.iter().any(|folder| path.starts_with(folder)));
        paths
            .into_iter()
            .filter_map(|path| Some((path.clone(), self.disk.remove(&path)?)))
            .collect()
    }

    /// Writes what [`Switch::take_spools`] has returned.
    pub fn put_spools(&mut self, files: Vec<(String, Vec<u8>)>) {
        for (path, content) in files {
            self.disk.write(&path, content);
        }
    }

    /// A file in the switch's storage folder.
    pub fn stored_file(&self, name: &str) -> Option<&str> {
        str::from_utf8(self.disk.files.get(&self.storage_path(name))?).ok()
    }

    /// Replaces such a file, or removes it.
    pub fn set_stored_file(&mut self, name: &str, text: Option<String>) {
        let path = self.storage_path(name);
        match text {
            Some(text) => drop(self.disk.write(&path, text)),
            None => drop(self.disk.remove(&path)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_written_listed_renamed_and_removed() {
        let mut disk = Disk::default();
        assert!(disk.write("/log/b", "2") && disk.write("/log/a", "1"));
        assert!(disk.write("/log/deeper/c", "3") && disk.write("/logs", "4"));
        assert_eq!(disk.files("/log", "").collect::<Vec<_>>(), [("a", "1"), ("b", "2")]);
        assert_eq!(disk.files("/log", "b").count(), 1);
        assert!(disk.rename("/log/a", "/log/b") && !disk.rename("/log/a", "/log/a"));
        assert_eq!(disk.serve("load", "/log/b", Vec::new()), Answer::Bytes("1".into()));
        disk.make_folder("/empty");
        assert!(disk.rename("/empty", "/empty"), "a folder exists too");
        assert!(!disk.write("/full", "x".repeat(DISK_MAX_BYTES)));
        for path in ["/log/b", "/log/deeper/c", "/logs"] {
            assert!(disk.remove(path).is_some());
        }
        assert_eq!(disk.size_bytes, "/empty".len());
    }
}
