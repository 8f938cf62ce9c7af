//! Erases SIP from the capture of the managed switch on this machine.

use fipple_base::Error;
use fipple_rest::operator::SipGapReason;
use fipple_store::retention::{Order, Rules, Subject};

use super::Purge;
use super::progress::Mark;
use crate::managed::diagnostics::Query;

/// How many orders one query has: 500 KB.
const ORDERS_AT_ONCE: usize = 2_000;

impl Purge {
    pub(super) async fn purge_captures(&self, rules: &Rules, done: Mark) -> Result<(), Error> {
        let Some((host, switch)) = &self.local_switch else { return Ok(()) };
        let pending = done.pending(rules.orders()).into_iter().filter(|order| !order.is_audio());
        let orders: Vec<_> = pending.cloned().map(without_ids).collect();
        for some in orders.chunks(ORDERS_AT_ONCE) {
            // For any other reason, nothing is captured.
            if let Err(SipGapReason::NoAnswer) = switch.ask(host, &Query::Erase(some.into())).await
            {
                return Err(Error::Usage("the keeper, which has SIP traces, is silent".into()));
            }
        }
        Ok(())
    }
}

/// They can be thousands, and are in no SIP message.
fn without_ids(mut order: Order) -> Order {
    if let Subject::Caller(caller) = &mut order.subject {
        (caller.calls, caller.payers, caller.charges) = Default::default();
    }
    order
}
