//! The emergency numbers that the phones of an account can dial. The switch gets them with each
//! phone, so that they work while no node does.

use fipple_base::Error;
use fipple_callflow::number::{EmergencyAliases, emergency_numbers};
use fipple_model::{Document, is_enabled};
use fipple_store::documents::database_of;
use serde_json::{Map, Value};

use super::guessing::Attempt;
use super::phone::DIAL_STRING;
use super::{Directory, Entry, Found, tickets};
use crate::carriers::emergency::standard_test_number;
use crate::emergency_callback::EmergencyCaller;
use crate::emergency_numbers;

/// The index of the numbers of call flows, and how many documents with one of them are looked at: a
/// blacklist can have the same number.
pub(super) const NUMBER_INDEX: &str = "number";
const LOOKED_AT: usize = 10;

impl Found {
    /// Lifts the account's suspension for a request that calls an emergency number. Returns whether
    /// it did: the switch must not cache such an entry.
    pub(super) fn lift_suspension_for(&mut self, attempt: Option<&Attempt<'_>>) -> bool {
        let account = &mut self.account_fields;
        let is_emergency = |it: String| {
            emergency_numbers::may_be_emergency(&it, &emergency_numbers::country(account))
        };
        let is_lifted =
            !is_enabled(account) && attempt.and_then(Attempt::dialed).is_some_and(is_emergency);
        if is_lifted {
            account.remove("enabled");
        }
        is_lifted
    }
}

impl Entry {
    /// Allows only emergency calls. An older dialplan lacks the context, and so refuses all calls.
    pub(super) fn suspend(&mut self) {
        self.parameters.retain(|(name, _)| ![DIAL_STRING, tickets::PARAMETER].contains(name));
        self.parameters.push((DIAL_STRING, "error/USER_NOT_REGISTERED".to_owned()));
        for (name, value) in &mut self.variables {
            if ["user_context", "force_transfer_context"].contains(name) {
                "fipple_suspended".clone_into(value);
            }
        }
    }
}

impl Directory {
    /// Lets a suspended account's phone register and ring while a dispatcher may call it back.
    /// Returns whether the suspension was lifted.
    pub(super) async fn lift_suspension_for_callback(&self, found: &mut Found) -> bool {
        if is_enabled(&found.account_fields) {
            return false;
        }
        let all = EmergencyCaller::all(&self.documents, &found.account).await.unwrap_or_default();
        let now_ms = self.documents.now_ms().unwrap_or_default();
        all.iter().any(|it| it.device_id == found.device && it.is_recent(now_ms))
            && found.account_fields.remove("enabled").is_some()
    }

    /// The variables with the emergency numbers of the account's country, such as `110|112`, their
    /// aliases and its test number. An extension that has such a number keeps it.
    pub(super) async fn emergency_numbers(
        &self,
        account: &str,
        fields: &Map<String, Value>,
    ) -> Result<Vec<(&'static str, String)>, Error> {
        // Concurrent lookups wait for the lock, so no outdated result is cached.
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        if let Some(known) = book.emergency.get(account) {
            return Ok(known.clone());
        }
        let (country, mut variables) = (emergency_numbers::country(fields), Vec::new());
        for (name, numbers) in [
            ("fipple_emergency_numbers", emergency_numbers(&country).collect()),
            ("fipple_emergency_test_number", Vec::from_iter(standard_test_number(&country))),
        ] {
            let mut free = Vec::new();
            for number in numbers {
                if !self.is_extension(account, number).await? {
                    free.push(number);
                }
            }
            variables.extend((!free.is_empty()).then(|| (name, free.join("|"))));
        }
        let (aliases, mut extensions) = (EmergencyAliases::of(&country), Vec::new());
        let ranges = emergency_numbers::ranges(&self.documents, account, &country).await?;
        for number in aliases.possible_extensions() {
            if ranges.takes_alias(&number) || self.is_extension(account, &number).await? {
                extensions.push(number);
            }
        }
        variables.push(("fipple_emergency_aliases", aliases.pattern(&extensions)));
        book.emergency.insert(account.to_owned(), variables.clone());
        Ok(variables)
    }

    /// Whether a call flow of the account has this number. It takes a look at the index, however
    /// many call flows there are.
    async fn is_extension(&self, account: &str, number: &str) -> Result<bool, Error> {
        let database = database_of(account);
        let found =
            self.documents.find_entries(&database, NUMBER_INDEX, number, None, LOOKED_AT).await?;
        Ok(found.iter().any(|entry| Document(&entry.fields()).kind() == "callflow"))
    }

    /// Whether a callflow or trunk has or had an emergency number, or a pattern that may include
    /// one. The phones of the account then have to be looked up again.
    pub(super) async fn affects_emergency_numbers(
        &self,
        account: &str,
        document: &str,
    ) -> Result<bool, Error> {
        let database = database_of(account);
        let entry = match self.documents.get(&database, account).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        let country =
            entry.map(|entry| emergency_numbers::country(&entry.fields())).unwrap_or_default();
        let history = self.documents.history(&database, document).await?;
        let mut writes = history.into_iter().flat_map(|change| change.writes);
        let is_one = |digits: &str| {
            emergency_numbers::may_be_emergency(digits, &country)
                || standard_test_number(&country) == Some(digits)
        };
        Ok(writes.any(|(path, value)| {
            let Some((field, rest)) = path.split_first() else { return false };
            // An item can be part of the path or of the value.
            let value = value.unwrap_or_default();
            if field == "patterns" || field == "rules" {
                return !rest.is_empty() || value.get(0).is_some();
            }
            field == "numbers"
                && format!("{rest:?} {value}").split(|c: char| !c.is_ascii_digit()).any(is_one)
        }))
    }
}
