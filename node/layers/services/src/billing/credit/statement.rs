//! What a statement takes from the ledger, because no CDR has it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fipple_base::Error;
use fipple_pbx::records::closed::{self, Amounts, Booked, LEDGER};
use fipple_protocol::NodeId;
use fipple_rest::account::LedgerEntry;
use fipple_store::journal::{Kind, Search, Term, day_of, start_of};
use serde::Deserialize;

use super::books::{PAYMENT, Payment};
use super::{Credit, SMS_SERVICE};

/// The kinds of entries, and what a statement calls them.
const ITEMS: [(&str, &str); 2] = [("lost", "lost_calls"), ("sms", "sms")];

impl Credit {
    /// Top-ups and withdrawals, the oldest first.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn payments_in(
        &self,
        account: &str,
        times: &Range<u64>,
    ) -> Result<Vec<LedgerEntry>, Error> {
        let mut all = self.all::<Payment>(account, PAYMENT).await?;
        all.retain(|one| times.contains(&one.at_ms) && one.source.service != SMS_SERVICE);
        all.sort_by_key(|one| one.at_ms);
        Ok(all.iter().map(Payment::shown).collect())
    }

    /// The sums of the calls that were lost with a switch, and of the SMS that were not refunded,
    /// in the account and the time of a search. Also returns the nodes that did not answer.
    ///
    /// # Errors
    /// If the documents or the log cannot be read.
    pub async fn booked_without_cdrs(
        &self,
        mut search: Search,
    ) -> Result<(BTreeMap<&'static str, Amounts>, Vec<NodeId>), Error> {
        let account = search.account.clone().unwrap_or_default();
        let (times, mut unanswered) = (search.since_ms..search.before.at_ms, BTreeSet::new());
        let mut sums = BTreeMap::<_, Amounts>::new();
        let mut add = |kind: &str, amounts| {
            if let Some((_, item)) = ITEMS.iter().find(|(own, _)| *own == kind) {
                sums.entry(*item).or_default().include(amounts);
            }
        };
        let prefix = closed::prefix(&(account.clone(), LEDGER.to_owned()));
        let mut closed_days = BTreeSet::new();
        for ((_, day), totals) in closed::read(&self.documents, &prefix, &|_| true).await? {
            closed_days.insert(day);
            // Expired entries are summed by UTC day, which counts for the month of its noon.
            let noon_ms = start_of(day) + start_of(1) / 2;
            for (item, slots) in totals.0.into_iter().filter(|_| times.contains(&noon_ms)) {
                slots.into_values().for_each(|amounts| add(&item.name, amounts));
            }
        }
        search.kind = Some(Kind::Booking.name().to_owned());
        search.terms = vec![ITEMS.map(|(kind, _)| Term::whole(format!("b{kind}"))).into()];
        loop {
            let page = self.log.page(search.clone()).await?;
            for entry in page.entries().filter(|it| !closed_days.contains(&day_of(it.at_ms))) {
                let booked = Booked::deserialize(&entry.content).unwrap_or_default();
                add(&booked.kind, booked.amounts());
            }
            unanswered.extend(page.unanswered);
            let Some(next) = page.next else { break };
            search.before = next;
        }
        for refund in self.all::<Payment>(&account, PAYMENT).await? {
            if let Some(Amounts([count, _, amount, ..])) = sums.get_mut("sms")
                && refund.source.service == SMS_SERVICE
                && times.contains(&refund.at_ms)
            {
                (*count, *amount) =
                    (count.saturating_sub(1), amount.saturating_sub(refund.amount.0));
            }
        }
        Ok((sums, unanswered.into_iter().collect()))
    }
}
