//! Each call to a carrier has a phone that pays for it: the one that dials, forwards or transfers.
//! Only where a callflow itself sends callers to a carrier, nobody but the account does. A customer
//! whom a phone has sent to one number has its rights for that number only.

use fipple_emulator::journal::Entry;

use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::office::{ABROAD, GATEWAY};

pub(super) struct SomebodyPays;

impl Checker for SomebodyPays {
    fn invariant(&self) -> &'static str {
        "somebody pays"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        let Entry::Created { uuid, outbound: true } = entry else { return Ok(()) };
        let of = |uuid: &str, name| seen.state.channel_variable(uuid, name).unwrap_or_default();
        if !of(uuid, "channel_name").ends_with(GATEWAY) {
            return Ok(());
        }
        cases::judged(self.invariant());
        let number = seen.state.ledger().call(uuid).map_or("", |call| &call.destination);
        let caller = of(uuid, "originating_leg_uuid");
        let payer = of(uuid, "fipple_payer");
        let place = Place::Switch(seen.switch);
        // The callflow of this number sends its callers there, and the account pays for that.
        let account_pays = number == ABROAD && of(caller, "sip_gateway") == GATEWAY;
        if account_pays && !payer.is_empty() {
            return Err(Finding::new(format!(
                "customer {caller} on {place} calls {number} with the rights of {payer}, which has \
                 transferred him to another number"
            )));
        }
        if !account_pays && payer.is_empty() {
            return Err(Finding::new(format!(
                "call {caller} on {place} reaches {number} through a carrier, and nobody pays"
            )));
        }
        Ok(())
    }
}
