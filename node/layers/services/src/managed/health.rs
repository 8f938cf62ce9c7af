//! What is wrong with the managed switch on this node's machine.

use super::LocalSwitch;
use super::problem::Problem;
use crate::health::{HealthCheck, Notice};

impl HealthCheck for LocalSwitch {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        let notice = |Problem { key, is_critical, title, effect, remedy }| {
            let notice = Notice::new(key, format!("Switch {}: {title}", self.name), effect, remedy);
            if is_critical { notice.critical() } else { notice }
        };
        self.status().problems.into_iter().map(notice).collect()
    }
}
