//! What the node's process owes the keeper beside it, also once the switch is removed.

use std::path::Path;

use fipple_base::Error;
use fipple_cluster::net::process::Lock;

use super::LocalSwitch;
use super::folder::{Folder, Process, Removed};

pub struct Beside {
    pub switch: Option<LocalSwitch>,
    folder: Folder,
    /// Shows the keeper that the node is running. A second node fails at its database.
    lock: Option<Lock>,
}

impl Beside {
    pub fn open(data_dir: &Path) -> Result<Self, Error> {
        let folder = Folder::of_node(data_dir);
        let switch = folder.machine()?.map(|it| LocalSwitch::new(it, folder.clone()));
        let has_keeper = switch.is_some() || folder.removed().is_some();
        let lock = if has_keeper { folder.lock(Process::Node)? } else { None };
        Ok(Self { switch, folder, lock })
    }

    /// Waits for `fipple switch remove`.
    pub async fn switch_removed(&self) {
        match &self.switch {
            Some(switch) => switch.removal.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Takes the machine out of service, because the node is no longer a member.
    pub async fn retire(&self) {
        let retire = async {
            self.folder.write(&Removed::Machine)?;
            match self.folder.pid(Process::Keeper)? {
                Some(_) => Ok(()),
                None => self.folder.stop(Process::Switch).await.map(drop),
            }
        };
        if self.lock.is_some()
            && let Err(error) = retire.await
        {
            tracing::error!(%error, "cannot stop the switch: run `fipple down`");
        }
    }
}
