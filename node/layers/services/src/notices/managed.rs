//! What is wrong with the managed switch on this node's machine.

use super::{Notice, Notices};
use crate::managed::problem::Problem;

impl Notices {
    pub(super) fn about_local_switch(&self) -> Vec<Notice> {
        let Some(local) = &self.local_switch else { return Vec::new() };
        let notice = |Problem { key, is_critical, title, effect, remedy }| {
            let notice =
                Notice::new(key, format!("Switch {}: {title}", local.name), effect, remedy);
            if is_critical { notice.critical() } else { notice }
        };
        local.status().problems.into_iter().map(notice).collect()
    }
}
