//! What is wrong with the managed switch on this node's machine.

use fipple_base::message;
use fipple_base::message::Message;

use super::LocalSwitch;
use super::problem::Problem;
use crate::runtime::health::{HealthCheck, Notice};

impl HealthCheck for LocalSwitch {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        let notice = |problem: Problem| {
            let codes = problem.codes();
            let Problem { key, is_critical, title, effect, remedy, .. } = problem;
            // The title brings the codes of all three.
            let title = Message { value: title, codes };
            let notice =
                Notice::new(key, message!("Switch {0}: {1}", self.name, title), effect, remedy);
            if is_critical { notice.critical() } else { notice }
        };
        self.status().problems.into_iter().map(notice).collect()
    }
}
