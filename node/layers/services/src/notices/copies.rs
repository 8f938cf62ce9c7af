//! Data that has only one copy, or none.

use super::{Notice, Notices};

impl Notices {
    pub(super) fn about_losses(&self) -> Vec<Notice> {
        let notices = self.log.losses().into_iter().map(|(node, loss)| {
            let name = loss.name;
            Notice::new(
                format!("records_lost/{node}"),
                format!("Records may have been lost with node {name}"),
                "Sums and exports that cover its time are marked as incomplete.",
                format!("Restore a backup, then run `fipple members accept-loss {name}`."),
            )
        });
        notices.collect()
    }

    pub(super) fn about_copies(&self) -> Option<Notice> {
        let redundancy = self.copies.redundancy();
        let total = redundancy.total;
        (total > 0 && !redundancy.is_alone).then(|| {
            Notice::new(
                "single_copies",
                format!("Records and audio files with only one copy: {total}"),
                "They will be lost if the disk that holds them fails.",
                "Keep two full members running with free disk space. They restore the copies.",
            )
        })
    }
}
