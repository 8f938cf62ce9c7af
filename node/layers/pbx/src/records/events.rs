//! What programs learn of a leg that has ended.

use fipple_base::Error;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_rest::hooks::HangupHook;
use serde_json::{Value, json};

use super::record::Record;
use super::{Ended, Records};

/// The event for a webhook, with Kazoo's names.
pub(crate) fn ended(record: &Record) -> Value {
    let has_price = record.price.is_some();
    json!(HangupHook {
        hook_event: "channel_destroy",
        account_id: &record.account,
        call_id: &record.uuid,
        other_leg_call_id: &record.other_leg,
        authorizing_id: &record.device,
        call_direction: &record.direction,
        caller_id_name: &record.caller_id_name,
        caller_id_number: &record.caller_id_number,
        callee_id_name: &record.callee_id_name,
        callee_id_number: &record.callee_id_number,
        from: &record.from,
        to: &record.to,
        request: &record.request,
        dialed_number: &record.destination_number,
        hangup_cause: &record.hangup_cause,
        disposition: &record.disposition,
        duration_seconds: record.duration_seconds,
        ringing_seconds: record.ringing_seconds,
        billing_seconds: record.billing_seconds,
        timestamp: record.ended_at_ms / 1_000 + GREGORIAN_1970_S,
        term: record.term,
        custom_application_vars: record.custom_application_vars.clone(),
        price: record.price,
        currency: has_price.then_some(&*record.currency),
        rate_name: has_price.then_some(&*record.rate_name),
        charged_seconds: has_price.then_some(record.charged_seconds),
        // `add_parties` fills it in.
        owner_id: None,
    })
}

impl Records {
    /// Tells the accounts about their legs. `calls` has [`Ended::call`] for each.
    pub(super) async fn announce(
        &self,
        records: &[Record],
        calls: Vec<String>,
    ) -> Result<(), Error> {
        let Some(accounts) = self.inner.numbers.get() else { return Ok(()) };
        let known = records.iter().zip(calls).filter(|(record, _)| !record.account.is_empty());
        let leg = |(record, call): (&Record, String)| Ended {
            account: record.account.clone(),
            uuid: record.uuid.clone(),
            call,
            switch: record.switch.clone(),
            event: ended(record),
        };
        accounts.ended(known.map(leg).collect()).await?;
        accounts.rated(records).await
    }
}
