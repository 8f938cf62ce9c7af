//! Reads what a tax engine answers.

use std::collections::BTreeMap;

use fipple_model::{Fields, TaxBatch};
use fipple_pbx::records::taxes::{TAXES, Tax};
use fipple_rates::Money;
use fipple_store::journal::{Entry, Kind};
use serde::Deserialize;
use serde_json::{Value, json};

/// The longest answer: all taxes of a whole batch.
pub(super) const ANSWER_MAX_BYTES: usize = 1024 * 1024;

/// The most taxes on one call, and the longest name. A call in the United States has up to twenty.
const TAXES_MAX: usize = 50;
const NAME_MAX_BYTES: usize = 128;

#[derive(Deserialize)]
struct TaxAnswer {
    taxes: Vec<Line>,
}

#[derive(Deserialize)]
struct Line {
    uuid: String,
    name: String,
    #[serde(default)]
    jurisdiction: String,
    amount: Value,
}

/// An entry for each record of a batch, also for those without taxes.
///
/// # Errors
/// What is wrong with the answer.
pub(super) fn entries(seller: &str, batch: &Fields, answer: &[u8]) -> Result<Vec<Entry>, String> {
    let answer: TaxAnswer = serde_json::from_slice(answer)
        .map_err(|error| format!("the answer must be JSON with a list of taxes: {error}"))?;
    let asked = TaxBatch(batch).legs().filter_map(|leg| leg.uuid().zip(leg.ended_at_ms()));
    let mut all: BTreeMap<_, _> = asked.map(|(uuid, at_ms)| (uuid, (at_ms, Vec::new()))).collect();
    for Line { uuid, name, jurisdiction, amount } in answer.taxes {
        let Some((_, taxes)) = all.get_mut(uuid.as_str()) else {
            return Err("the answer has a tax on a call that is not in the batch".to_owned());
        };
        let amount = match amount {
            Value::String(text) => text.parse().ok(),
            number => number.as_f64().filter(|number| *number >= 0.0).map(Money::from_number),
        };
        let amount = amount.ok_or("each amount in the answer must be such as \"0.0123\"")?;
        if taxes.len() == TAXES_MAX || name.len().max(jurisdiction.len()) > NAME_MAX_BYTES {
            return Err(format!(
                "a call can have {TAXES_MAX} taxes, with names of {NAME_MAX_BYTES} bytes"
            ));
        }
        taxes.push(Tax { name, jurisdiction, amount });
    }
    let entries = all.into_iter().map(|(uuid, (at_ms, taxes))| {
        let content = Fields::from_iter([(TAXES.to_owned(), json!(taxes))]);
        Entry::new(seller, Kind::Tax, uuid, at_ms, content)
    });
    Ok(entries.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(answer: Value) -> Result<Vec<Value>, String> {
        let records = json!([{ "uuid": "a", "ended_at_ms": 1 }, { "uuid": "b", "ended_at_ms": 2 }]);
        let batch = Fields::from_iter([("records".to_owned(), records)]);
        let entries = entries("seller", &batch, answer.to_string().as_bytes())?;
        Ok(entries.iter().map(|one| json!([one.id, one.at_ms, one.content[TAXES]])).collect())
    }

    #[test]
    fn each_record_gets_its_taxes_or_none() {
        let tax = |amount: Value| json!({ "uuid": "b", "name": "VAT", "amount": amount });
        let kept = |amount: &str| json!({ "name": "VAT", "jurisdiction": "", "amount": amount });
        assert_eq!(
            read(json!({ "taxes": [tax(json!("0.0076")), tax(json!(0.07))] })).unwrap(),
            [json!(["a", 1, []]), json!(["b", 2, [kept("0.0076"), kept("0.07")]])]
        );
        for (answer, why) in [
            (json!("OK"), "must be JSON"),
            (json!({ "taxes": [tax(json!(-1))] }), "each amount"),
            (json!({ "taxes": [tax(json!("1,5"))] }), "each amount"),
            (json!({ "taxes": vec![tax(json!(1)); 51] }), "can have 50"),
            (json!({ "taxes": [{ "uuid": "c", "name": "", "amount": 1 }] }), "not in the batch"),
        ] {
            assert!(read(answer).unwrap_err().contains(why), "{why}");
        }
    }
}
