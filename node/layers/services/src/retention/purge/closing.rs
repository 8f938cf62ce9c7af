//! Adds up a day's charges on all nodes, before this one deletes its part.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_pbx::records::closed::{self, Booked, Day, Item, LEDGER, Parties};
use fipple_pbx::records::words;
use fipple_store::journal::{Key, Kind, Search, start_of};
use fipple_store::retention::Book;
use serde::Deserialize;

use super::Purge;

impl Purge {
    /// Whether a day can be whole. Even an edge may have CDRs that it could not copy yet.
    pub(super) fn can_close(&self) -> bool {
        let members = self.cluster.members().borrow().clone();
        let registry = self.cluster.registry().borrow().clone();
        registry.members().all(|(node, _)| members.is_alive(node)) && !self.log.is_being_restored()
    }

    /// Stores the totals, and returns true, only if every member has answered.
    pub(super) async fn close(&self, book: &Book, day: u32) -> Result<bool, Error> {
        let mut totals = BTreeMap::<Parties, Day>::new();
        let mut next = Some(Key { at_ms: start_of(day.saturating_add(1)), id: String::new() });
        while let Some(before) = next {
            let search = Search { since_ms: start_of(day), before, ..Search::all(None) };
            let unanswered;
            (next, unanswered) = match book {
                Book::Ledger(account) => {
                    let kind = Some(Kind::Booking.name().to_owned());
                    let search = Search { account: Some(account.clone()), kind, ..search };
                    let page = self.log.page(search).await?;
                    for entry in page.entries() {
                        let booked = Booked::deserialize(&entry.content).unwrap_or_default();
                        let item = Item { name: booked.kind.clone(), ..Item::default() };
                        let sums = totals.entry((entry.account, LEDGER.to_owned())).or_default();
                        sums.add(item, start_of(day), booked.amounts());
                    }
                    (page.next, page.unanswered)
                }
                Book::Purchases(party) | Book::Sales(party) => {
                    let account = matches!(book, Book::Purchases(_)).then(|| party.clone());
                    let search = Search { account, terms: vec![words::charged(party)], ..search };
                    let page = self.records.page(search).await?;
                    for record in page.records {
                        for (parties, item, amounts) in record.charges() {
                            let sums = totals.entry(item.stored_under(parties)).or_default();
                            sums.add(item, record.ended_at_ms, amounts);
                        }
                    }
                    (page.next, page.unanswered)
                }
            };
            if !unanswered.is_empty() || !self.can_close() {
                return Ok(false);
            }
        }
        for (parties, sums) in totals {
            closed::store(&self.documents, self.cluster.local(), (parties, day), &sums).await?;
        }
        Ok(true)
    }
}
