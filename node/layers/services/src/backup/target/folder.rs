//! A repository in a folder, which is usually on another disk or a network share.
#![expect(clippy::disallowed_methods, reason = "the operator's folder, not a node's data")]

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use tokio::time::timeout;

use super::ObjectStore;

/// A network share whose server is gone blocks for ever.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(300);

/// The first object of a repository. If it disappears, the folder has been unmounted.
const FIRST_OBJECT: &str = "repository";

pub(super) struct Folder(Arc<Path>);

impl Folder {
    pub(super) fn new(root: PathBuf) -> Self {
        Self(std::path::absolute(&root).unwrap_or(root).into())
    }

    /// Runs on a thread that nothing else waits for.
    async fn run<T: Send + 'static>(
        &self,
        name: &str,
        operation: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Error> {
        let path = self.0.join(name);
        let task = tokio::task::spawn_blocking(move || operation(&path));
        let result = match timeout(OPERATION_TIMEOUT, task).await {
            Ok(ended) => ended.unwrap_or_else(|panic| Err(panic.into())),
            Err(elapsed) => Err(elapsed.into()),
        };
        result.map_err(|cause| Error::unusable(&self.0.display(), cause))
    }
}

#[async_trait]
impl ObjectStore for Folder {
    async fn put(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        let first = self.0.join(FIRST_OBJECT);
        self.run(name, move |path| {
            // Otherwise the backup would fill the disk below the mount point.
            if path != first && !first.try_exists()? {
                return Err(io::Error::other("the repository has disappeared: is it mounted?"));
            }
            write(path, &bytes)
        })
        .await
    }

    async fn get(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        self.run(name, |path| if_found(fs::read(path))).await
    }

    async fn size(&self, name: &str) -> Result<Option<u64>, Error> {
        self.run(name, |path| if_found(fs::metadata(path).map(|found| found.len()))).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<String>, Error> {
        let prefix = folder.to_owned();
        self.run(folder, move |path| {
            let mut names = Vec::new();
            for entry in if_found(fs::read_dir(path))?.into_iter().flatten() {
                let entry = entry?;
                // A NAS may add folders of its own.
                if !entry.file_type()?.is_dir() {
                    names.push(format!("{prefix}/{}", entry.file_name().to_string_lossy()));
                }
            }
            names.sort_unstable();
            Ok(names)
        })
        .await
    }

    async fn remove(&self, name: &str) -> Result<(), Error> {
        self.run(name, |path| if_found(fs::remove_file(path)).map(drop)).await
    }
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

/// Two machines may write the same object at once, so each uses a temporary name of its own.
fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().ok_or(ErrorKind::InvalidInput)?;
    create_folder(folder)?;
    let name = path.file_name().unwrap_or_default();
    let mut file = tempfile::Builder::new().prefix(name).suffix(".part").tempfile_in(folder)?;
    file.as_file_mut().write_all(bytes)?;
    file.as_file().sync_all()?;
    #[cfg(unix)]
    {
        let (user, group) = owner(folder)?;
        let _ = std::os::unix::fs::fchown(file.as_file(), Some(user), Some(group));
    }
    file.persist(path)?;
    sync(folder)
}

fn create_folder(folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.is_dir()) else { return Ok(()) };
    create_folder(parent)?;
    match fs::create_dir(folder) {
        Err(_) if folder.is_dir() => return Ok(()),
        created => created?,
    }
    #[cfg(unix)]
    {
        let (user, group) = owner(parent)?;
        let _ = std::os::unix::fs::lchown(folder, Some(user), Some(group));
    }
    sync(parent)
}

/// Who gets what root creates in a folder, so that the node can use it too. Giving it away fails
/// for other users, and on file systems without owners.
#[cfg(unix)]
fn owner(folder: &Path) -> io::Result<(u32, u32)> {
    use std::os::unix::fs::MetadataExt;
    fs::metadata(folder).map(|found| (found.uid(), found.gid()))
}

/// Makes a folder's new entries durable, except on Windows and on shares that cannot.
fn sync(folder: &Path) -> io::Result<()> {
    let unsupported = [ErrorKind::InvalidInput, ErrorKind::Unsupported];
    match fs::File::open(folder).and_then(|folder| folder.sync_all()) {
        Err(error) if cfg!(windows) || unsupported.contains(&error.kind()) => Ok(()),
        synced => synced,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn nothing_is_written_once_the_repository_has_disappeared() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("backups");
        let folder = Folder::new(root.clone());
        folder.put(FIRST_OBJECT, vec![1]).await.unwrap();
        folder.put("data/ab/x", vec![1, 2]).await.unwrap();
        assert_eq!(folder.list("data/ab").await.unwrap(), ["data/ab/x"]);
        assert_eq!(folder.size("data/ab/x").await.unwrap(), Some(2));

        fs::remove_dir_all(&root).unwrap();
        let error = folder.put("data/ab/y", vec![3]).await.unwrap_err();
        assert!(error.to_string().contains("mounted"), "{error}");
        assert!(!root.exists());
    }
}
