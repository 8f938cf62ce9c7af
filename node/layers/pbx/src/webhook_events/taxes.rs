//! Asks a seller's tax engine about the calls that have a price, and reads its answers.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_callflow::number::{Class, account_country, country_code, normalized};
use fipple_model::{Account, Address, Fields, Limits, TaxBatch};
use fipple_rates::Money;
use fipple_rest::hooks::{TaxHook, TaxedAccount, TaxedCall};
use fipple_store::documents::database_of;
use fipple_store::journal::time_text;
use serde_json::{Value, json};

use super::{Announcement, Announcer, TAX};
use crate::records::Record;

/// How many records one request has. An entry of the log has room for 64 KB, and the longest record
/// takes 1 KB here.
const BATCH_RECORDS: usize = 50;

impl Announcer {
    /// Asks about records, in batches for each customer. Asking again about the same ones changes
    /// nothing.
    ///
    /// # Errors
    /// As for [`Announcer::announce`].
    pub(crate) async fn ask_for_taxes(&self, records: &[Record]) -> Result<(), Error> {
        let mut sold: BTreeMap<(&str, &str), Vec<&Record>> = BTreeMap::new();
        for record in records.iter().filter(|record| record.is_taxable()) {
            sold.entry((&record.seller, &record.account)).or_default().push(record);
        }
        let mut batches = Vec::new();
        for ((seller, customer), records) in sold {
            if !self.has_hook(seller, TAX).await? {
                continue;
            }
            let account = self.fields(customer, customer).await?;
            let limits = self.fields(customer, Limits::ID).await?;
            batches.extend(records.chunks(BATCH_RECORDS).map(|records| {
                let event = batch(Account::new(customer, &account), Limits(&limits), records);
                let id = TaxBatch::of(&event).id().to_owned();
                let (account, switch) = (seller.to_owned(), records[0].switch.clone());
                Announcement { account, group: id.clone(), id, switch, event }
            }));
        }
        self.announce(batches).await
    }

    /// The fields of a document; none if this node does not have it.
    async fn fields(&self, account: &str, id: &str) -> Result<Fields, Error> {
        match self.documents.get(&database_of(account), id).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(Fields::new()),
            found => Ok(found?.map(|entry| entry.fields()).unwrap_or_default()),
        }
    }
}

/// The request about some records of one customer.
fn batch(customer: Account<'_>, limits: Limits<'_>, records: &[&Record]) -> Value {
    let country = account_country(customer.fields);
    let uuids: String = records.iter().map(|record| record.uuid.as_str()).collect();
    let records = records.iter().map(|record| {
        let (from, to) = (normalized(&record.caller_id_number, &country), &record.rated_number);
        TaxedCall {
            uuid: &record.uuid,
            answered_at: record.answered_at_ms.map(time_text),
            ended_at_ms: record.ended_at_ms,
            charged_seconds: record.charged_seconds,
            from_country_code: country_code(&from),
            to_country_code: country_code(to),
            from,
            to,
            class: Class::of(to, &country).name(),
            price: record.price,
            currency: &record.currency,
        }
    });
    json!(TaxHook {
        hook_event: TAX,
        batch: format!("tax-{:x}", md5::compute(uuids)),
        account: TaxedAccount {
            id: customer.id,
            name: Some(customer.name()).filter(|name| !name.is_empty()),
            country: &country,
            address: known_lines(limits.billing_address()),
            customer_type: limits.customer_type(),
        },
        records: records.collect(),
    })
}

/// An address without the fields that clients have added, which may have any length.
fn known_lines(Address(address): Address<'_>) -> Option<Fields> {
    let lines = ["street_address", "locality", "region", "postal_code", "country"];
    let lines = lines.into_iter().map(|name| (name.to_owned(), address.get(name).cloned().into()));
    (!address.is_empty()).then(|| lines.collect())
}

/// An example of a request.
pub(super) fn sample(now_ms: u64) -> Value {
    let record = Record {
        uuid: "0b9a6c1e-52d4-4f7b-8e3a-7c5d9f10a2b4".to_owned(),
        answered_at_ms: Some(now_ms.saturating_sub(90_000)),
        ended_at_ms: now_ms,
        charged_seconds: Some(120),
        caller_id_number: "+13125550100".to_owned(),
        rated_number: "+12125550123".to_owned(),
        price: Some(Money(40_000)),
        currency: "USD".to_owned(),
        ..Record::default()
    };
    let account = [("name", "Office"), ("country", "US")];
    let account = account.into_iter().map(|(name, value)| (name.to_owned(), value.into()));
    batch(Account::new("", &account.collect()), Limits::default(), &[&record])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_zone_replaces_an_unknown_country() {
        let account = json!({ "country": "USA", "timezone": "America/Chicago" });
        let request =
            batch(Account::new("a", account.as_object().unwrap()), Limits::default(), &[]);
        assert_eq!(request["account"]["country"], "US");
    }
}
