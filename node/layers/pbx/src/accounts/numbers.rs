//! Phone numbers in requests: how people write them, and who may add them.

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_model::{Account, Callflow, Document, PhoneNumber};
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use serde_json::{Map, Value, json};

use super::collections::LIST_BATCH_ROWS;
use super::types::CALLFLOW;
use super::{Accounts, Caller, Place, Problems, Rejection, Requester, Rights, Shown};
use crate::emergency_numbers;

/// The field of an account that says whether its admins may add any phone number. Only someone
/// above the account can change it.
pub(super) const MAY_ADD: &str = "wnm_allow_additions";

/// Marks a number that came with a person or phone. Programs that go on to add it must succeed.
pub(super) const PROVISIONAL: &str = "provisional";

/// The field of a call flow with its numbers.
const NUMBERS: &str = "numbers";

/// The index by which call flows with a number are found. Other documents with a field of this name
/// are in it too.
const NUMBER_INDEX: &str = "number";

/// Where numbers are from that name no country, in accounts that name none either. Kazoo does the
/// same.
const USUAL_COUNTRY: &str = "US";

/// Whether this is a phone number in E.164 format, such as +14155550100.
pub(super) fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('+').unwrap_or_default();
    (2..=15).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Checks a phone number, which is its own ID.
pub(super) fn number_of(text: &str) -> Result<String, Rejection> {
    let why = "must have the form +14155550100. In a path, write + as %2B";
    is_number(text)
        .then(|| text.to_owned())
        .ok_or_else(|| Rejection::Invalid(Problems::one("id", "pattern", why)))
}

/// The problem with an emergency number that a call flow has and did not have before, if there is
/// one.
pub(super) fn emergency_numbers(
    before: &Map<String, Value>,
    after: &Map<String, Value>,
    country: &str,
) -> Option<Problems> {
    let mut new = Callflow(after).numbers().filter(|number| !Callflow(before).has_number(number));
    new.find_map(|number| {
        let why = emergency_numbers::refusal(number, country)?;
        Some(Problems::coded(NUMBERS, "forbidden", why).caused_by(NUMBERS, "forbidden", number))
    })
}

/// The number that a login names.
pub(super) fn in_login(text: &str) -> String {
    normalized(text, USUAL_COUNTRY)
}

impl Accounts {
    /// The phone number that a client means, who may write it as people in the account's country
    /// do, such as `(415) 555-0100`.
    ///
    /// # Errors
    /// If the account cannot be read.
    pub async fn number_meant(&self, account: &str, text: &str) -> Result<String, Error> {
        if is_number(text) {
            return Ok(text.to_owned());
        }
        let number = normalized(text, &self.country(account).await?);
        Ok(if is_number(&number) { number } else { text.to_owned() })
    }

    /// Whether this is a phone number that no account has.
    pub async fn is_free(&self, number: &str) -> Result<bool, Error> {
        let owners = self.documents().claimants("phone_number", "", number).await?;
        Ok(is_number(number) && owners.is_empty())
    }

    /// Assigns a number to a sub-account without a trunk, which gets no calls to it otherwise. The
    /// number must be free or a spare one of an account above, and the requester entitled to it.
    /// Returns false if the account still needs it.
    pub(super) async fn assign_number(
        &self,
        requester: &Requester,
        to: Place<'_>,
    ) -> Result<bool, Error> {
        let Place { account, kind, id } = to;
        let fields = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        let is_top = Account::new(account, &fields).ancestors().next().is_none();
        let mut has_trunk = false;
        self.each(account, "resource", |_, it| has_trunk |= fipple_model::is_enabled(it)).await?;
        if is_top || has_trunk {
            return Ok(true);
        }
        let holder = self.holder_of(&requester.caller, id).await?;
        if holder
            .is_some_and(|(it, _)| Account::new(account, &fields).ancestors().any(|up| up == it))
        {
            self.fetch_number(requester, to).await?;
        } else if self.is_free(id).await? {
            let fields = Map::from_iter([(PROVISIONAL.to_owned(), true.into())]);
            self.create(requester, &Rights::All, account, kind, Some(id), fields).await?;
        }
        Ok(self.documents().get(&database_of(account), id).await?.is_some())
    }

    /// The account that has a number, if the caller may work in it, and whether it is provisional.
    pub async fn holder_of(
        &self,
        caller: &Caller,
        number: &str,
    ) -> Result<Option<(String, bool)>, Error> {
        let owners = self.documents().claimants("phone_number", "", number).await?;
        let owner = owners.first().and_then(|owner| owner.database.strip_prefix(ACCOUNT_DATABASE));
        let Some(account) = owner else { return Ok(None) };
        if !matches!(self.rights(caller, account).await, Ok(Rights::All)) {
            return Ok(None);
        }
        let entry = self.documents().get(&database_of(account), number).await?;
        Ok(entry.map(|it| (account.to_owned(), PhoneNumber(&it.fields()).is_provisional())))
    }

    /// Moves a number here from another account that the caller may work in. Does nothing if there
    /// is none: the caller does not learn who else has the number.
    pub async fn fetch_number(&self, requester: &Requester, to: Place<'_>) -> Result<(), Error> {
        let holder = self.holder_of(&requester.caller, to.id).await?;
        let Some((account, is_provisional)) = holder.filter(|(it, _)| it != to.account) else {
            return Ok(());
        };
        if !is_provisional && self.has_callflow(&account, to.id).await? {
            let why = "a callflow of its account uses this number: remove it there first";
            return Err(Rejection::Invalid(Problems::one("id", "forbidden", why)).into());
        }
        self.move_number(requester, &account, to, None).await.map(drop)
    }

    /// Recreates an account's number, with `data` or else its settings. A failure restores it.
    pub(super) async fn move_number(
        &self,
        requester: &Requester,
        account: &str,
        to: Place<'_>,
        data: Option<Map<String, Value>>,
    ) -> Result<Shown, Error> {
        if account != to.account {
            self.check_quantity(to.account, to.kind).await?;
        }
        let from = Place { account, ..to };
        let (fields, private) =
            (self.stored(&Rights::All, from).await?, json!({ "pvt_number": to.id }));
        // A number is in one account at a time.
        self.delete(requester, &Rights::All, from, None).await?;
        let unchecked = requester.unchecked();
        let (mover, data) = data.map_or_else(|| (&unchecked, fields.clone()), |it| (requester, it));
        if requester.scrutiny.is_dry_run {
            return self.create_at(mover, to, data, json!({})).await;
        }
        let moved = self.create_at(mover, to, data, private.clone()).await;
        if moved.is_err() {
            self.create_at(&unchecked, from, fields, private).await?;
        }
        moved
    }

    /// Whether a call flow of the account has exactly this number. Patterns do not count.
    pub async fn has_callflow(&self, account: &str, number: &str) -> Result<bool, Error> {
        let found = self
            .documents()
            .find_entries(&database_of(account), NUMBER_INDEX, number, None, LIST_BATCH_ROWS)
            .await?;
        Ok(found.iter().any(|entry| Document(&entry.fields()).kind() == CALLFLOW))
    }

    /// The country of an account, such as `US`.
    ///
    /// # Errors
    /// If the account cannot be read.
    pub async fn country(&self, account: &str) -> Result<String, Error> {
        let fields = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        let named = emergency_numbers::country(&fields);
        Ok(if named.is_empty() { USUAL_COUNTRY.to_owned() } else { named })
    }

    /// Refuses emergency numbers that a call flow gets. It keeps those that it has: they go on
    /// ringing, also if the account moves to another country.
    pub(super) async fn check_new_numbers(
        &self,
        account: &str,
        kind: &str,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Error> {
        if kind != CALLFLOW || before.get(NUMBERS) == after.get(NUMBERS) {
            return Ok(());
        }
        // A node that keeps only some documents knows what is an emergency number everywhere.
        let country = self.country(account).await.unwrap_or_default();
        let problem = emergency_numbers(before, after, &country);
        problem.map_or(Ok(()), |problem| Err(Rejection::Invalid(problem).into()))
    }

    /// Stores the new numbers of a call flow without the spaces and brackets that people write, and
    /// refuses one that another call flow has in another spelling. Only one of them would ring.
    pub(super) async fn tidy_new_numbers(
        &self,
        place: Place<'_>,
        before: &Map<String, Value>,
        after: &mut Map<String, Value>,
    ) -> Result<(), Error> {
        let had = before.get(NUMBERS).and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        let numbers = after.get_mut(NUMBERS).and_then(Value::as_array_mut);
        let numbers = numbers.filter(|_| place.kind.name == CALLFLOW).into_iter().flatten();
        for number in numbers.filter(|number| !had.contains(number)) {
            let written = number.as_str().unwrap_or_default();
            let account = self.account(place.account).await.ok().flatten();
            let country = account.map(|entry| emergency_numbers::country(&entry.fields()));
            let plain = normalized(written, &country.unwrap_or_default());
            if plain == written || !is_number(&plain) {
                continue;
            }
            if !written.bytes().all(|byte| byte.is_ascii_digit()) {
                *number = plain.into();
                continue;
            }
            let database = database_of(place.account);
            let holders = self.documents().claimants(NUMBER_INDEX, &database, &plain).await?;
            if let Some(holder) = holders.iter().find(|holder| holder.document != place.id) {
                return Err(Rejection::taken_by(NUMBERS, written, Some(&holder.document)).into());
            }
        }
        Ok(())
    }

    /// Refuses emergency numbers in fields that an operator writes without the other checks.
    pub async fn check_written_numbers(
        &self,
        database: &str,
        document: &str,
        fields: &Map<String, Value>,
    ) -> Result<(), Error> {
        let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { return Ok(()) };
        if !fields.contains_key(NUMBERS) {
            return Ok(());
        }
        let present = self.documents().get(database, document).await.ok().flatten();
        let present = present.map(|entry| entry.fields()).unwrap_or_default();
        let kind = [fields, &present].map(|fields| Document(fields).kind());
        let kind = kind.into_iter().find(|kind| !kind.is_empty()).unwrap_or_default();
        self.check_new_numbers(account, kind, &present, fields).await
    }

    /// Fails unless the caller may add phone numbers. Every account needs permission, because it
    /// would get the calls of the number's real owner.
    pub(super) async fn check_may_add_numbers(&self, caller: &Caller) -> Result<(), Error> {
        let Caller::Member(session) = caller else { return Ok(()) };
        let entry = self.account(&session.account).await?;
        match entry.is_some_and(|entry| may_add(&entry.fields())) {
            true => Ok(()),
            false => Err(Rejection::ForAccountAbove.into()),
        }
    }

    /// Fails if the caller gives an account this permission without having it.
    pub(super) async fn check_may_permit(
        &self,
        caller: &Caller,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Error> {
        match may_add(after) && !may_add(before) {
            true => self.check_may_add_numbers(caller).await,
            false => Ok(()),
        }
    }
}

fn may_add(account: &Map<String, Value>) -> bool {
    Account::new("", account).may_add_numbers()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_new_emergency_numbers_of_a_call_flow_are_refused() {
        let refused = |before: Value, after: Value| {
            let [before, after] =
                [before, after].map(|numbers| Map::from_iter([(NUMBERS.to_owned(), numbers)]));
            emergency_numbers(&before, &after, "DE").is_some()
        };
        assert!(refused(json!(null), json!(["100", "110"])));
        assert!(refused(json!(["110"]), json!(["110", "112"])));
        assert!(!refused(json!(["110"]), json!(["110", "111"])));
        assert!(!refused(json!(["110", "112"]), json!(["110"])));
        assert!(!refused(json!(null), json!(["100", "no_match", "*97", "+4930123456"])));
    }
}
