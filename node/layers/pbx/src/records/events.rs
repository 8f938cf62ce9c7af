//! What programs learn of a leg that has ended.

use fipple_base::Error;
use fipple_callflow::GREGORIAN_1970_S;
use serde_json::{Value, json};

use super::record::Record;
use super::{Ended, Records};

/// The event for a webhook, with Kazoo's names.
pub(crate) fn ended(record: &Record) -> Value {
    let mut event = json!({
        "hook_event": "channel_destroy",
        "account_id": record.account,
        "call_id": record.uuid,
        "other_leg_call_id": record.other_leg,
        "authorizing_id": record.device,
        "call_direction": record.direction,
        "caller_id_name": record.caller_id_name,
        "caller_id_number": record.caller_id_number,
        "callee_id_name": record.callee_id_name,
        "callee_id_number": record.callee_id_number,
        "from": record.from,
        "to": record.to,
        "request": record.request,
        "dialed_number": record.destination_number,
        "hangup_cause": record.hangup_cause,
        "disposition": record.disposition,
        "duration_seconds": record.duration_seconds,
        "ringing_seconds": record.ringing_seconds,
        "billing_seconds": record.billing_seconds,
        "timestamp": record.ended_at_ms / 1_000 + GREGORIAN_1970_S,
    });
    if let Some(term) = record.term {
        event["term"] = term.into();
    }
    if !record.custom_application_vars.is_empty() {
        event["custom_application_vars"] = json!(record.custom_application_vars);
    }
    if let Some(price) = record.price {
        event["price"] = json!(price);
        event["currency"] = json!(record.currency);
        event["rate_name"] = json!(record.rate_name);
        event["charged_seconds"] = json!(record.charged_seconds);
    }
    event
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
