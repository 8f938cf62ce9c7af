//! Taxes on the prices of calls. They come later than the records, so the log has them in entries
//! of their own, in the seller's account.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_protocol::NodeId;
use fipple_rates::Money;
use fipple_store::journal::{Key, Kind, Search, Term};
use serde::{Deserialize, Serialize};

use super::{Record, Records};

/// The field of an entry with the taxes of the leg whose UUID is the entry's ID.
pub const TAXES: &str = "taxes";

/// One tax on one leg, in the currency of its price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Tax {
    pub name: String,
    pub jurisdiction: String,
    #[cfg_attr(test, schemars(with = "String"))]
    pub amount: Money,
}

impl Record {
    /// Whether a tax engine is asked about it.
    pub(crate) fn is_taxable(&self) -> bool {
        self.price.is_some_and(|price| price > Money(0))
    }

    /// The sum of its taxes, if they are known.
    pub(crate) fn tax(&self) -> Option<Money> {
        Some(self.taxes.as_ref()?.iter().map(|tax| tax.amount).sum())
    }
}

impl Records {
    /// Adds to records the taxes that are known. Returns the nodes whose taxes may be missing.
    pub(super) async fn add_taxes(&self, records: &mut [Record]) -> Result<Vec<NodeId>, Error> {
        let mut unanswered = Vec::new();
        let taxable = records.iter().filter(|record| record.is_taxable());
        for seller in taxable.map(|record| record.seller.clone()).collect::<BTreeSet<_>>() {
            let sold = records.iter_mut().filter(|one| one.is_taxable() && one.seller == seller);
            let mut sold: BTreeMap<Key, _> = sold.map(|record| (record.key(), record)).collect();
            let times = sold.keys().map(|key| key.at_ms);
            let last_ms = times.clone().max().unwrap_or_default();
            let mut search = Search {
                kind: Some(Kind::Tax.name().to_owned()),
                terms: vec![sold.keys().map(|key| Term::of_id(&key.id)).collect()],
                since_ms: times.min().unwrap_or_default(),
                before: Key { at_ms: last_ms + 1, id: String::new() },
                ..Search::all(Some(seller.clone()))
            };
            loop {
                let page = self.inner.log.page(search.clone()).await?;
                for mut entry in page.entries() {
                    let taxes = entry.content.remove(TAXES).unwrap_or_default();
                    if let Some(record) = sold.get_mut(&Key { at_ms: entry.at_ms, id: entry.id }) {
                        record.taxes = serde_json::from_value(taxes).ok();
                    }
                }
                unanswered.extend(page.unanswered);
                let Some(next) = page.next else { break };
                search.before = next;
            }
        }
        Ok(unanswered)
    }
}
