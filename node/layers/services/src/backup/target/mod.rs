//! Where a repository is stored: in a `folder`, or in an S3 `bucket`.

mod bucket;
mod folder;

use std::sync::Arc;

use fipple_base::Error;
use fipple_cluster::net::Host;

use self::bucket::Bucket;
use self::folder::Folder;
use super::ObjectStore;

/// The object that names the cluster whose schedule writes to a repository.
const OWNER: &str = "owner";

/// An S3 access key.
#[derive(Default)]
pub struct Credentials {
    pub access_key: String,
    pub secret: String,
}

impl Credentials {
    /// For commands only. A node uses no credentials but those of its schedule.
    pub fn from_environment() -> Self {
        let read = |name| std::env::var(name).unwrap_or_default();
        Self { access_key: read("AWS_ACCESS_KEY_ID"), secret: read("AWS_SECRET_ACCESS_KEY") }
    }
}

pub fn is_folder(target: &str) -> bool {
    !target.contains("://")
}

/// Opens a path, or a URL such as `s3://BUCKET/PREFIX?endpoint=URL&region=REGION`.
pub(crate) fn open(
    target: &str,
    credentials: &Credentials,
    host: &Host,
) -> Result<Arc<dyn ObjectStore>, Error> {
    if is_folder(target) {
        return Ok(Arc::new(Folder::new(target.into())));
    }
    Ok(Arc::new(Bucket::new(target, credentials, host).map_err(Error::Usage)?))
}

/// [`open`] for a command.
pub fn open_target(target: &str, host: &Host) -> Result<Arc<dyn ObjectStore>, Error> {
    open(target, &Credentials::from_environment(), host)
}

/// Whether this cluster has claimed a repository.
///
/// # Errors
/// If another one has. A restored copy of a cluster must neither prune the original's snapshots
/// nor add its own, which the next restore would take for the latest.
pub async fn is_claimed(store: &dyn ObjectStore, cluster: &str) -> Result<bool, Error> {
    match store.get(OWNER).await? {
        Some(owner) if owner != cluster.as_bytes() => Err(Error::Usage(
            "another cluster backs up to this target. Choose another target or, if that cluster \
             is gone for good, run `fipple backup schedule` with --take-over"
                .to_owned(),
        )),
        owner => Ok(owner.is_some()),
    }
}

pub(crate) async fn claim(store: &dyn ObjectStore, cluster: &str) -> Result<(), Error> {
    store.put(OWNER, cluster.into()).await
}
