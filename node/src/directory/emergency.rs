//! The emergency numbers that the phones of an account can dial. The switch gets them with each
//! phone, so that they work while no node does.

use fipple_callflow::number::emergency_numbers;
use serde_json::{Map, Value};

use super::Directory;
use crate::Error;
use crate::documents::{TYPE_INDEX, database_of};
use crate::emergency;

/// The index of the numbers of call flows, and how many documents with one of them are looked at: a
/// blacklist can have the same number.
pub(super) const NUMBER_INDEX: &str = "number";
const LOOKED_AT: usize = 10;

impl Directory {
    /// The emergency numbers of the account's country as alternatives of a regular expression, such
    /// as `110|112`. In some countries 101 is one of them: where a colleague has that number, it
    /// stays his.
    pub(super) async fn emergency_numbers(
        &self,
        account: &str,
        fields: &Map<String, Value>,
    ) -> Result<String, Error> {
        // Concurrent lookups wait for the lock, so no outdated result is cached.
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        if let Some(known) = book.emergency.get(account) {
            return Ok(known.clone());
        }
        let mut free = Vec::new();
        for number in emergency_numbers(&emergency::country(fields)) {
            if !self.is_extension(account, number).await? {
                free.push(number);
            }
        }
        let free = free.join("|");
        book.emergency.insert(account.to_owned(), free.clone());
        Ok(free)
    }

    /// Whether a call flow of the account has this number. It takes a look at the index, however
    /// many call flows there are.
    async fn is_extension(&self, account: &str, number: &str) -> Result<bool, Error> {
        let database = database_of(account);
        let found =
            self.documents.find_entries(&database, NUMBER_INDEX, number, None, LOOKED_AT).await?;
        let is_callflow = |fields: Map<String, Value>| {
            fields.get(TYPE_INDEX).is_some_and(|kind| kind == "callflow")
        };
        Ok(found.iter().any(|entry| is_callflow(entry.fields())))
    }

    /// Whether a call flow has or had an emergency number of its account's country. The phones of
    /// the account then have to be looked up again.
    pub(super) async fn had_emergency_number(
        &self,
        account: &str,
        callflow: &str,
    ) -> Result<bool, Error> {
        let database = database_of(account);
        let entry = match self.documents.get(&database, account).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        let country = entry.map(|entry| emergency::country(&entry.fields())).unwrap_or_default();
        let history = self.documents.history(&database, callflow).await?;
        let writes = history.into_iter().flat_map(|change| change.writes);
        let mut numbers = writes.filter_map(|(path, value)| {
            let (field, rest) = path.split_first()?;
            // A number can be part of the path or of the value.
            (field == "numbers").then(|| format!("{rest:?} {}", value.unwrap_or_default()))
        });
        let is_one = |digits: &str| emergency_numbers(&country).any(|number| number == digits);
        Ok(numbers.any(|text| text.split(|c: char| !c.is_ascii_digit()).any(is_one)))
    }
}
