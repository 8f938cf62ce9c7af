//! Asks the outbound policy for the calls that the switch makes by itself: faxes and probes.

use fipple_base::Error;
use fipple_callflow::NO_CREDIT;
use fipple_callflow::engine::Facts;
use fipple_callflow::policy::{Denial, Originated, Origination, Quote, originate};
use fipple_rates::Tariff;

use super::Router;

/// A call without a caller.
pub struct Outgoing<'a> {
    pub account: &'a str,
    /// What calls, such as `fax`. The record names it in place of a device.
    pub device: &'a str,
    /// The caller ID; empty for that of the account.
    pub from: &'a str,
    pub to: &'a str,
    /// The only carrier that may take it; empty for all.
    pub through: &'a str,
}

/// What people read for the cause with which such a call has failed.
pub fn reason_for(cause: &str) -> String {
    let known = match cause {
        NO_CREDIT => "the account has no credit left",
        "GATEWAY_DOWN" => "the carrier is down",
        "INVALID_GATEWAY" => "the switch does not have the carrier",
        "NO_ANSWER" | "NO_USER_RESPONSE" => "nobody answers",
        "NORMAL_CLEARING" => "the other side has hung up",
        "NORMAL_TEMPORARY_FAILURE" => "the other side is out of service",
        "NO_ROUTE_DESTINATION" => "no carrier takes calls to this number",
        "OUTGOING_CALL_BARRED" => "the account has reached its limit of concurrent calls",
        "RECOVERY_ON_TIMER_EXPIRE" => "the other side does not respond",
        "UNALLOCATED_NUMBER" | "INVALID_NUMBER_FORMAT" => "the number does not exist",
        "USER_BUSY" => "the line is busy",
        other => other,
    };
    known.to_owned()
}

/// The limit on concurrent calls as a script's argument.
pub fn limit_argument(call: &Originated) -> &str {
    if call.places.is_empty() { "-" } else { &call.places }
}

impl Router {
    /// The dial strings in the order in which to try them, or why the call is refused.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn authorize(
        &self,
        call: &Outgoing<'_>,
    ) -> Result<Result<Originated, Denial>, Error> {
        let Outgoing { account, device, from, to, through } = *call;
        let (account, mut facts) = (self.account(account).await?, Facts::default());
        let call = Origination { device, from, to, through };
        self.settle(&account, &mut facts, |facts| originate(&account, &call, facts)).await
    }

    /// What the account pays for such a call: the tariff of its own carrier, or else its price.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn tariff_of(&self, call: &Outgoing<'_>) -> Result<Option<Tariff>, Error> {
        let tariffs = self.tariffs(&self.account(call.account).await?, call.to, None).await?;
        let of = |payee: &str| {
            let (_, found) = tariffs.iter().find(|(id, _)| id == payee)?;
            Quote(found).tariff()
        };
        Ok(of(call.through).or_else(|| of("")))
    }
}
