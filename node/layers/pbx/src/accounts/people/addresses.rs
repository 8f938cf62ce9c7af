//! Where admins have typed the email address of a person who is removed.

use fipple_base::Error;
use fipple_model::{Fields, User};
use serde_json::Value;

use super::kind;
use super::office::{Office, Person};
use crate::accounts::Accounts;
use crate::accounts::types::Type;
use crate::accounts::usage::name_of;

/// The collections whose documents have lists of recipients: of voicemail, faxes and alerts.
const WITH_RECIPIENTS: [&str; 4] = ["accounts", "callflows", "phone_numbers", "vmboxes"];

/// An address that goes, and the successor's.
pub(super) struct AddressChange {
    old: String,
    new: Option<String>,
}

/// A document that sends email to the old address.
pub(super) struct Sender {
    pub(super) kind: &'static Type,
    pub(super) id: String,
    pub(super) name: String,
}

impl AddressChange {
    /// None if the person has no address, or shares it with a colleague.
    pub(super) fn of(
        office: &Office,
        person: &Person<'_>,
        successor: Option<&Person<'_>>,
    ) -> Option<Self> {
        let old = person.user.email().filter(|it| !it.is_empty())?;
        let others = office.users.iter().filter(|(id, _)| *id != person.id);
        let mut addresses = others.filter_map(|(id, user)| User::new(id, user).email());
        let new = successor.and_then(|it| it.user.email()).filter(|it| !it.is_empty());
        let change = Self { old: old.to_owned(), new: new.map(str::to_owned) };
        (!addresses.any(|other| other.eq_ignore_ascii_case(old))).then_some(change)
    }

    /// Changes all lists in a document. Returns whether any had the old address.
    pub(super) fn apply(&self, fields: &mut Fields) -> bool {
        fields.values_mut().fold(false, |has_changed, value| self.apply_in(value) | has_changed)
    }

    fn apply_in(&self, value: &mut Value) -> bool {
        let is = |item: &Value, address: &str| {
            item.as_str().is_some_and(|text| text.trim().eq_ignore_ascii_case(address))
        };
        match value {
            Value::Object(fields) => self.apply(fields),
            Value::Array(list) if list.iter().any(|item| is(item, &self.old)) => {
                list.retain(|item| !is(item, &self.old));
                let new = self.new.as_deref().filter(|new| !list.iter().any(|item| is(item, new)));
                list.extend(new.map(Value::from));
                true
            }
            Value::Array(list) => {
                list.iter_mut().fold(false, |has_changed, item| self.apply_in(item) | has_changed)
            }
            _ => false,
        }
    }
}

impl Accounts {
    pub(super) async fn senders(
        &self,
        account: &str,
        change: &AddressChange,
    ) -> Result<Vec<Sender>, Error> {
        let mut found = Vec::new();
        for collection in WITH_RECIPIENTS {
            let kind = kind(collection)?;
            self.each(account, kind.name, |id, fields| {
                if change.apply(&mut fields.clone()) {
                    found.push(Sender { kind, id: id.to_owned(), name: name_of(id, fields) });
                }
            })
            .await?;
        }
        Ok(found)
    }
}
