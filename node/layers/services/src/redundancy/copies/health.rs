//! Data that has only one copy, or none.

use async_trait::async_trait;
use fipple_base::{Error, message};

use super::Copies;
use crate::runtime::health::{HealthCheck, Notice};

#[async_trait]
impl HealthCheck for Copies {
    async fn in_cluster(&self) -> Result<Vec<Notice>, Error> {
        Ok(self.about_copies().into_iter().chain(self.about_losses()).collect())
    }
}

impl Copies {
    fn about_losses(&self) -> Vec<Notice> {
        let notices = self.log.losses().into_iter().map(|(node, loss)| {
            let name = loss.name;
            Notice::new(
                format!("records_lost/{node}"),
                message!("Records may have been lost with node {0}", name),
                "Sums and exports that cover its time are marked as incomplete.",
                message!("Restore a backup, then run `fipple members accept-loss {0}`.", name),
            )
        });
        notices.collect()
    }

    fn about_copies(&self) -> Option<Notice> {
        let redundancy = self.redundancy();
        let total = redundancy.total;
        (total > 0 && !redundancy.is_alone).then(|| {
            Notice::new(
                "single_copies",
                message!("Records and audio files with only one copy: {0}", total),
                "They will be lost if the disk that holds them fails.",
                "Keep two full members running with free disk space. They restore the copies.",
            )
        })
    }
}
