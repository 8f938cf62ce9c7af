//! Records as the command line and sinks write them.

use fipple_store::journal::time_text;
use serde_json::{Value, json};

use super::{Record, csv};

/// The columns of the CSV.
pub const COLUMNS: [&str; 36] = [
    "ended_at",
    "uuid",
    "call",
    "other_leg",
    "account",
    "device",
    "switch",
    "direction",
    "caller_id_name",
    "caller_id_number",
    "destination_number",
    "callee_id_number",
    "created_at",
    "answered_at",
    "duration_seconds",
    "ringing_seconds",
    "billing_seconds",
    "disposition",
    "hangup_cause",
    "source",
    "hung_up_by",
    "lost_percent",
    "jitter_ms",
    "mos",
    "carrier",
    "seller",
    "rated_number",
    "rate_name",
    "ratedeck",
    "rate",
    "charged_seconds",
    "price",
    "currency",
    "cost",
    "cost_currency",
    "tax",
];

/// The line of the CSV for a record that a node has listed.
pub fn csv_line(record: &Value) -> String {
    let tax = Record::read(&record.to_string()).and_then(|record| record.tax());
    let mut record = with_times(record);
    record["tax"] = json!(tax);
    csv::line(&record, &COLUMNS)
}

/// A record with times that people can read.
pub fn with_times(record: &Value) -> Value {
    let mut record = record.clone();
    for name in ["created_at", "answered_at", "ended_at"] {
        if let Some(at_ms) = record[format!("{name}_ms")].as_u64() {
            record[name] = time_text(at_ms).into();
        }
    }
    record
}
