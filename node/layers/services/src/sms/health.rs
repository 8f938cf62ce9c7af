//! SMSCs to which this node cannot bind.

use super::Inbox;
use crate::health::{HealthCheck, Notice};

impl HealthCheck for Inbox {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        let mut found = Vec::new();
        for ((account, carrier), (label, problem)) in self.problems() {
            let lost = Notice::new(
                format!("smsc/{account}/{carrier}"),
                format!("A carrier's SMSC is not connected: {problem}"),
                "No SMS arrive through it. Those to be sent wait for a day, or use another \
                 carrier.",
                format!("Check `smpp` of the carrier {label}, or ask the carrier."),
            );
            found.push(lost.of_account(&account));
        }
        found
    }
}
