//! The faxes that callers have sent. Like a voicemail message, each is named by its leg's record.

use fipple_callflow::{FAX, GREGORIAN_1970_S, Privacy};
use fipple_crdt::{Edit, Write};
use fipple_model::SwitchCdr;
use fipple_store::documents::{NOTIFY_INDEX, UNCOLLECTED_INDEX, database_of};
use serde_json::{Value, json};

use super::record::Record;

/// The document for the fax of a leg; none if not even one page has arrived.
pub(super) fn read(cdr: &Value, record: &Record) -> Option<Write> {
    let variables = SwitchCdr::of(cdr).variables();
    let mut words = variables.named(FAX).split(' ');
    let (path, owner) = (words.next()?, words.next()?);
    let pages = Some(variables.fax_pages()).filter(|it| *it > 0)?;
    let is_whole = variables.is_fax_complete();
    let privacy = Privacy::of_channel(|name| Some(variables.named(name)));
    let (name, number) =
        privacy.shown(record.caller_id_name.clone(), record.caller_id_number.clone());
    let mut fields = json!({
        "pvt_type": "fax",
        "direction": "inbound",
        "status": if is_whole { "completed" } else { "failed" },
        "error": if is_whole { "" } else { variables.fax_result() },
        "pages": pages,
        "from_number": number,
        "from_name": name,
        "to_number": record.destination_number,
        "timestamp": record.ended_at_ms / 1_000 + GREGORIAN_1970_S,
        "emails": words.collect::<Vec<_>>(),
        "call": record.call,
        UNCOLLECTED_INDEX: record.switch,
        "path": path,
        NOTIFY_INDEX: "fax",
    });
    if owner != "-" {
        fields["owner_id"] = owner.into();
    }
    let (account, edit) = (path.rsplit('/').nth(2)?, Edit::Create(fields.as_object()?.clone()));
    Some(Write::new(database_of(account), format!("fax-{}", record.uuid), edit))
}
