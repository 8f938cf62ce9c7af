//! Finds the backup that a command names.

use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use clap::Args;
#[cfg(feature = "server")]
use fipple_cluster::net::Host;
#[cfg(feature = "server")]
use fipple_services::backup::target::open_target;
use fipple_services::backup::{Input, Reader};
#[cfg(feature = "server")]
use fipple_services::backup::{RecoveryKey, Repository};

use crate::Error;
use crate::cli::files;

const READ_BYTES: usize = 256 * 1024;

#[derive(Args)]
pub(in crate::cli) struct Place {
    /// The backup: a file, a folder or s3://BUCKET/PREFIX
    pub(in crate::cli) file: PathBuf,
    /// The file with the folder's or bucket's recovery key
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) recovery_key: Option<PathBuf>,
    /// One of the snapshots that `fipple backup list` shows [default: the latest]
    #[arg(long, value_name = "ID", requires = "recovery_key")]
    #[cfg(feature = "server")]
    pub(in crate::cli) snapshot: Option<String>,
}

/// A backup, which can be read several times.
pub(in crate::cli) enum Found {
    File(PathBuf),
    #[cfg(feature = "server")]
    Snapshot(Box<Repository>, String),
}

/// Refuses a repository without a recovery key, and a file with one.
pub(super) fn check_kind(path: &Path, has_key: bool) -> Result<(), Error> {
    let name = path.to_string_lossy();
    let is_repository = path.is_dir() || name.ends_with('/') || name.contains("://");
    Err(Error::Usage(match has_key {
        true if !cfg!(feature = "server") => {
            "this build has only backup files. For snapshots, use a full member".into()
        }
        true if path.is_file() || name == "-" => {
            format!("{name} is a file, and --recovery-key is for a folder or bucket")
        }
        false if is_repository => {
            format!("{name} is a folder or bucket: add --recovery-key FILE, or name a file")
        }
        _ => return Ok(()),
    }))
}

impl Place {
    #[cfg_attr(not(feature = "server"), allow(clippy::unused_async, reason = "for snapshots"))]
    pub(in crate::cli) async fn find(&self) -> Result<Found, Error> {
        check_kind(&self.file, self.recovery_key.is_some())?;
        #[cfg(feature = "server")]
        if let Some(key_file) = &self.recovery_key {
            let repository = repository(&self.file, key_file).await?;
            let wanted = self.snapshot.as_deref().unwrap_or_default();
            let id = repository.ids().await?.into_iter().rfind(|id| id.starts_with(wanted));
            let none = format!("{} has no snapshot {wanted}", self.file.display());
            let id = id.ok_or_else(|| Error::Usage(none.trim_end().into()))?;
            return Ok(Found::Snapshot(Box::new(repository), id));
        }
        Ok(Found::File(self.file.clone()))
    }
}

impl Found {
    pub(in crate::cli) async fn read(&self) -> Result<Reader, Error> {
        match self {
            Self::File(path) => {
                let name = path.display().to_string();
                let file = files::open(path).map_err(Error::file("read", &name))?;
                Reader::open(name, Box::new(FileInput(file))).await
            }
            #[cfg(feature = "server")]
            Self::Snapshot(repository, id) => repository.read(id).await,
        }
    }
}

struct FileInput(Box<dyn BufRead + Send>);

#[async_trait]
impl Input for FileInput {
    async fn chunk(&mut self) -> Result<Option<Vec<u8>>, Error> {
        let mut chunk = vec![0; READ_BYTES];
        let length = self.0.read(&mut chunk).map_err(Error::io("read the backup"))?;
        chunk.truncate(length);
        Ok((length > 0).then_some(chunk))
    }

    fn is_file(&self) -> bool {
        true
    }
}

#[cfg(feature = "server")]
pub(super) async fn repository(target: &Path, key_file: &Path) -> Result<Repository, Error> {
    let host = Host::without_data().map_err(Error::io("start"))?;
    let store = open_target(&target.to_string_lossy(), &host)?;
    Repository::open(store, &read_key(key_file)?, &host).await
}

#[cfg(feature = "server")]
pub(super) fn read_key(file: &Path) -> Result<RecoveryKey, Error> {
    RecoveryKey::parse(&files::read(file)?).ok_or_else(|| Error::Damaged {
        file: file.display().to_string(),
        detail: "it is not a recovery key, or it has a typo".into(),
    })
}
