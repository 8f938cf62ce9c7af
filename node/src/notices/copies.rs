//! Data that has only one copy.

use super::{Notice, Notices};

impl Notices {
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
