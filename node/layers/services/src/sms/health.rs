//! SMSCs to which this node cannot bind.

use fipple_base::message;
use fipple_base::message::Message;

use super::Inbox;
use crate::runtime::health::{HealthCheck, Notice};

impl HealthCheck for Inbox {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        let mut found = Vec::new();
        for ((account, carrier), (label, problem)) in self.problems() {
            let lost = Notice::new(
                format!("smsc/{account}/{carrier}"),
                message!("A carrier's SMSC is not connected: {0}", Message::plain(&problem)),
                "No SMS arrive through it. Those to be sent wait for a day, or use another \
                 carrier.",
                message!("Check `smpp` of the carrier {0}, or ask the carrier.", label),
            );
            found.push(lost.of_account(&account));
        }
        found
    }
}
