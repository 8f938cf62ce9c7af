//! Totals that outlive CDRs and ledger entries.
//!
//! A node stores a day's totals before it deletes any of that day's charges. Each node writes its
//! own documents. One that closes later may find fewer calls, so the largest version counts.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_crdt::Edit;
use fipple_crdt::limits::{MAX_DOCUMENT_BYTES, MAX_PAGE_ROWS};
use fipple_protocol::NodeId;
use fipple_store::documents::{Documents, OPERATORS_DATABASE, TYPE_INDEX};
use fipple_store::journal::{day_of, start_of, time_text};
use fipple_store::retention::fingerprint;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The `pvt_type`, and the prefix of the documents' names.
const TOTALS: &str = "totals";

/// Takes the seller's place in the totals of a prepaid account's ledger.
pub const LEDGER: &str = "";

const QUARTER_HOUR_MS: u64 = 900_000;

/// Who has paid, and who has sold.
pub type Parties = (String, String);

/// Calls and seconds, then price, tax and cost in millionths, then the billed seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<u64>")]
pub struct Amounts(pub [u64; 6]);

/// Older totals lack the last.
impl From<Vec<u64>> for Amounts {
    fn from(stored: Vec<u64>) -> Self {
        Self(std::array::from_fn(|index| stored.get(index).copied().unwrap_or(0)))
    }
}

/// The content of a ledger entry in the log.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Booked {
    /// `call`, `lost`, `sms` or `debit`.
    pub kind: String,
    /// The called number.
    pub number: Option<String>,
    pub seconds: u64,
    pub amount: fipple_rates::Money,
}

impl Booked {
    pub fn amounts(&self) -> Amounts {
        Amounts([1, self.seconds, self.amount.0, 0, 0, 0])
    }
}

impl Amounts {
    pub fn include(&mut self, more: Self) {
        self.0.iter_mut().zip(more.0).for_each(|(sum, more)| *sum = sum.saturating_add(more));
    }
}

/// What the calls of a total have in common.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Item {
    /// The gateway or, in a ledger, the kind of entry.
    pub name: String,
    pub currency: String,
    pub cost_currency: String,
    /// Calls that have only a cost are not shown to the buyer.
    pub has_price: bool,
    /// Whether these calls have further totals, one for each level's sale.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_resold: bool,
    /// In such a total, the account that has made the calls.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub caller: String,
}

impl Item {
    /// Whose total it is stored as. Each caller's days are closed by themselves, so the sales of
    /// its calls are kept apart, under `SELLER/CALLER`.
    pub fn stored_under(&self, (account, seller): Parties) -> Parties {
        (account, if self.caller.is_empty() { seller } else { format!("{seller}/{}", self.caller) })
    }
}

/// The seller in what [`Item::stored_under`] returns.
pub(crate) fn seller_in(stored: &str) -> &str {
    stored.split_once('/').map_or(stored, |(seller, _)| seller)
}

/// The totals of two parties on one day, by the start of each slot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Day(pub Vec<(Item, BTreeMap<u64, Amounts>)>);

impl Day {
    pub fn add(&mut self, item: Item, at_ms: u64, amounts: Amounts) {
        let index = self.0.iter().position(|(known, _)| *known == item).unwrap_or_else(|| {
            self.0.push((item, BTreeMap::new()));
            self.0.len() - 1
        });
        self.0[index].1.entry(slot(at_ms).start).or_default().include(amounts);
    }

    fn size(&self) -> [u64; 6] {
        let mut sum = Amounts::default();
        self.0.iter().flat_map(|(_, slots)| slots.values()).for_each(|one| sum.include(*one));
        sum.0
    }
}

/// A day's month in UTC, such as `2026-12`.
pub fn month_of(day: u32) -> String {
    time_text(start_of(day)).chars().take("2026-12".len()).collect()
}

/// The time that one total covers: a day, or a quarter of an hour on a month's first and last day.
/// So months are exact in every time zone.
pub(crate) fn slot(at_ms: u64) -> std::ops::Range<u64> {
    let day = day_of(at_ms);
    let is_inner = month_of(day.saturating_sub(1)) == month_of(day.saturating_add(1));
    let length = if is_inner { start_of(1) } else { QUARTER_HOUR_MS };
    let start = at_ms - at_ms % length;
    start..start.saturating_add(length)
}

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    pvt_type: String,
    account: String,
    seller: String,
    /// Each [`Day`] as one string, which keeps the document's history short.
    days: BTreeMap<u32, String>,
}

/// An account in a document's name.
pub(crate) fn tag(account: &str) -> String {
    fingerprint(&[account])[..16].to_owned()
}

/// What the names of these parties' documents start with.
pub fn prefix((account, seller): &Parties) -> String {
    format!("{TOTALS}.{}.{}.", tag(account), tag(seller_in(seller)))
}

/// The closed days in the documents with such names. `is_wanted` gets the tags of the account and
/// the seller, and the month.
pub async fn read(
    documents: &Documents,
    prefix: &str,
    is_wanted: &(dyn Fn([&str; 3]) -> bool + Sync),
) -> Result<BTreeMap<(Parties, u32), Day>, Error> {
    let mut all = BTreeMap::<_, Day>::new();
    let mut after = Some(prefix.to_owned()).filter(|prefix| !prefix.is_empty());
    loop {
        let found = documents.find(OPERATORS_DATABASE, TYPE_INDEX, TOTALS, after, MAX_PAGE_ROWS);
        let mut names = found.await?;
        names.retain(|name| name.starts_with(prefix));
        for name in &names {
            let parts: Vec<_> = name.split('.').skip(1).collect();
            if !parts.first_chunk().is_some_and(|parts| is_wanted(*parts)) {
                continue;
            }
            let Stored { account, seller, days, .. } = stored(documents, name).await?;
            for (day, text) in days {
                let Ok(totals) = serde_json::from_str::<Day>(&text) else { continue };
                let known = all.entry(((account.clone(), seller.clone()), day)).or_default();
                if totals.size() > known.size() {
                    *known = totals;
                }
            }
        }
        if names.len() < MAX_PAGE_ROWS {
            return Ok(all);
        }
        after = names.pop();
    }
}

async fn stored(documents: &Documents, name: &str) -> Result<Stored, Error> {
    let entry = documents.get(OPERATORS_DATABASE, name).await?;
    Ok(entry.and_then(|entry| serde_json::from_str(&entry.json).ok()).unwrap_or_default())
}

/// Stores a day's totals, unless some node has stored at least as much.
pub async fn store(
    documents: &Documents,
    node: NodeId,
    key: (Parties, u32),
    totals: &Day,
) -> Result<(), Error> {
    let prefix = format!("{}{}.", prefix(&key.0), month_of(key.1));
    let known = read(documents, &prefix, &|_| true).await?;
    if known.get(&key).is_some_and(|known| known.size() >= totals.size()) {
        return Ok(());
    }
    let (((account, seller), day), text) = (key, json!(totals).to_string());
    let caller = &seller[seller_in(&seller).len()..];
    let mut name = format!("{prefix}{}", tag(&format!("{node}{caller}")));
    let days = stored(documents, &name).await?.days;
    if days.values().chain([&text]).map(String::len).sum::<usize>() > MAX_DOCUMENT_BYTES / 2 {
        name = format!("{name}.{day}");
    }
    let days = BTreeMap::from([(day, text)]);
    let document = json!(Stored { pvt_type: TOTALS.to_owned(), account, seller, days });
    // A patch leaves the other days as they are by then.
    let add = |current: Option<&_>| {
        let fields = document.as_object()?.clone();
        Some(if current.is_some() { Edit::Patch(fields) } else { Edit::Create(fields) })
    };
    documents.update(OPERATORS_DATABASE, &name, &add).await.map(drop)
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use fipple_cluster::{found, node_id};
    use fipple_store::journal::read_time;

    use super::*;

    #[test]
    fn a_slot_ends_where_a_month_does_in_kathmandu() {
        let time = |text| read_time(text, 0).unwrap();
        assert_eq!(slot(time("2026-12-31T18:14")).end, time("2026-12-31T18:15"));
        assert_eq!(slot(time("2026-12-30T18:14")), time("2026-12-30")..time("2026-12-31"));
    }

    #[tokio::test]
    async fn a_node_that_closes_after_others_have_deleted_changes_nothing() {
        let directory = TestDirectory::new("closed-days");
        let host = directory.host();
        let documents = Documents::open(&host, &found(&host, "lab", "one").unwrap()).unwrap();
        let key = (("shop".to_owned(), "carrier".to_owned()), 20_000);
        for (node, calls) in [(1, 2), (2, 5), (2, 1), (3, 3)] {
            let mut day = Day::default();
            day.add(Item::default(), start_of(key.1), Amounts([calls; 6]));
            store(&documents, node_id(&[node; 32]), key.clone(), &day).await.unwrap();
        }
        assert_eq!(read(&documents, "", &|_| true).await.unwrap()[&key].size(), [5; 6]);
    }
}
