//! Blocks single callers, without the detour of choosing a blacklist.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_model::{Account, Blacklist, Document, Fields};
use serde_json::{Value, json};

use super::people::draft::fields;
use super::types::type_of_collection;
use super::{Accounts, Edit, Place, Problems, Rejection, Requester, Rights};
use crate::emergency_numbers;

/// Stands for all callers who withhold their number.
const ANONYMOUS: &str = "anonymous";

/// Shorter numbers are extensions, which no blacklist stops.
const DIGITS: std::ops::RangeInclusive<usize> = 5..=20;

impl Accounts {
    /// The account's blacklists that are in use, by their IDs.
    async fn blacklists(&self, account: &str) -> Result<BTreeMap<String, Fields>, Error> {
        let kind = type_of_collection("blacklists").ok_or(Rejection::Forbidden)?;
        let own = self.stored(&Rights::All, Place::of_account(account)).await?;
        let mut all = self.all_of(&Rights::All, account, kind).await?;
        all.retain(|id, _| Account::new(account, &own).blacklist_ids().any(|used| used == id));
        Ok(all)
    }

    /// # Errors
    /// If the disk cannot be read.
    pub async fn blocked_callers(&self, account: &str) -> Result<Vec<String>, Error> {
        let (country, mut all) = (self.country(account).await?, Vec::new());
        for list in self.blacklists(account).await?.values().map(Blacklist) {
            all.extend(list.numbers().keys().map(|number| normalized(number, &country)));
            all.extend(list.blocks_anonymous().then(|| ANONYMOUS.to_owned()));
        }
        all.sort_unstable();
        all.dedup();
        Ok(all)
    }

    /// Puts a number on a blacklist that is in use, or takes it off all of them.
    ///
    /// # Errors
    /// [`Rejection::Invalid`] if no outside caller has such a number.
    pub async fn block(
        &self,
        requester: &Requester,
        account: &str,
        (typed, is_blocked): (&str, bool),
    ) -> Result<(), Error> {
        let kind = type_of_collection("blacklists").ok_or(Rejection::Forbidden)?;
        let (country, lists) = (self.country(account).await?, self.blacklists(account).await?);
        let patch = async |place, change| {
            self.change(requester, &Rights::All, place, Edit::Patch, fields(change), None).await
        };
        let number = normalized(typed, &country);
        if !is_blocked {
            for (id, list) in &lists {
                let keys = Blacklist(list).numbers().keys();
                let same = keys.filter(|key| normalized(key, &country) == number);
                let same: Fields = same.map(|key| (key.to_owned(), Value::Null)).collect();
                let place = Place { account, kind, id };
                match typed {
                    ANONYMOUS => patch(place, json!({ "should_block_anonymous": false })).await?,
                    _ if same.is_empty() => continue,
                    _ => patch(place, json!({ "numbers": same })).await?,
                };
            }
            return Ok(());
        }
        let digits = number.strip_prefix('+').unwrap_or(&number);
        let is_number =
            DIGITS.contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
        let mut change = match typed {
            ANONYMOUS => json!({ "should_block_anonymous": true }),
            _ if is_number && !emergency_numbers::is_emergency(&number, &country) => {
                json!({ "numbers": { number: {} } })
            }
            _ => {
                let why = "must be the number of an outside caller";
                return Err(Rejection::Invalid(Problems::one("number", "invalid", why)).into());
            }
        };
        if let Some(id) = lists.keys().next() {
            return patch(Place { account, kind, id }, change).await.map(drop);
        }
        change["name"] = "Blocked callers".into();
        let list =
            self.create(requester, &Rights::All, account, kind, None, fields(change)).await?;
        let used = json!({ "blacklists": [Document::of(&list.data).id()] });
        patch(Place::of_account(account), used).await.map(drop)
    }
}
