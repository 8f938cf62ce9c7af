//! Hands a call's audio to the switch on this machine, as a file.

use std::sync::Arc;

use fipple_base::Error;
use fipple_cluster::net::Disk;

use super::LocalSwitch;
use crate::speech::LocalFolder;

pub(super) fn folder_of(switch: &LocalSwitch) -> Arc<dyn LocalFolder> {
    Arc::new(switch.clone())
}

impl LocalFolder for LocalSwitch {
    fn switch(&self) -> &str {
        &self.name
    }

    fn put(&self, name: &str, wav: &[u8]) -> Result<(), Error> {
        self.folder.put_bytes(name, wav)
    }

    fn remove_all(&self, prefix: &str) {
        for name in self.folder.names("").filter(|name| name.starts_with(prefix)) {
            drop(self.folder.create("").map(|directory| directory.remove(&name)));
        }
    }
}
