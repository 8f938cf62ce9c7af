//! Decides whether an imported contact is new. An import only ever adds to what is stored.

use std::collections::BTreeMap;

use fipple_base::hex::to_hex;
use fipple_base::message;
use fipple_model::{Contact, Fields};
use fipple_sheet::{Omissions, plain};
use ring::digest::{SHA256, digest};
use serde_json::json;

use super::List;
use crate::contacts::{SMALLEST_DIRECTORY, canonical};

/// Outlook has 19 fields for numbers.
pub(super) const NUMBERS_PER_CONTACT: usize = 20;
pub(super) const TOO_MANY_NUMBERS: &str = "Numbers beyond 20 per contact are left out";

const NUMBER_FIELDS: [&str; 4] = ["number", "mobile", "fax", "other_numbers"];

/// An account's contacts as they were read, with those that were noted since.
pub struct PhoneBook {
    country: String,
    contacts: BTreeMap<String, Fields>,
    /// The IDs, by each of [`PhoneBook::keys`].
    ids: BTreeMap<String, String>,
}

/// What to write for a contact.
#[derive(Clone)]
pub struct Change {
    pub id: String,
    pub is_new: bool,
    /// Empty if the stored contact has everything.
    pub fields: Fields,
}

impl PhoneBook {
    pub fn new(country: String, stored: BTreeMap<String, Fields>) -> Self {
        let mut book = Self { country, contacts: BTreeMap::new(), ids: BTreeMap::new() };
        for (id, fields) in stored {
            book.note(Change { id, is_new: true, fields });
        }
        book
    }

    /// Two contacts are the same if they share the name, and a number or the company. A key also
    /// serves as a new contact's ID, so that two imports at once create it only once, and one that
    /// was renamed is recognized.
    fn keys(&self, contact: Contact<'_>) -> Vec<String> {
        let mut words: Vec<_> = contact.name().split_whitespace().map(plain).collect();
        words.sort();
        let numbers = contact.numbers().map(|it| canonical(it, &self.country));
        let company = Some(plain(contact.company())).filter(|it| !it.is_empty());
        let key = |part| digest(&SHA256, format!("{}/{part}", words.concat()).as_bytes());
        numbers.chain(company).map(|part| to_hex(&key(part).as_ref()[..16])).collect()
    }

    /// # Errors
    /// If the contact would get too many numbers.
    pub fn change_for(&self, wanted: Fields) -> Result<Change, &'static str> {
        let keys = self.keys(Contact(&wanted));
        let find = |key| self.contacts.get_key_value(self.ids.get(key).unwrap_or(key));
        let Some((id, stored)) = keys.iter().find_map(find) else {
            let id = keys.first().cloned().unwrap_or_default();
            return Ok(Change { id, is_new: true, fields: wanted });
        };
        let is_too_long = |it: &Fields| Contact(it).numbers().count() > NUMBERS_PER_CONTACT;
        let merged = (!is_too_long(&wanted)).then(|| self.merged(stored, &wanted));
        let mut fields = merged.filter(|it| !is_too_long(it)).ok_or(TOO_MANY_NUMBERS)?;
        fields.retain(|name, value| stored.get(name) != Some(value));
        Ok(Change { id: id.clone(), is_new: false, fields })
    }

    fn merged(&self, stored: &Fields, wanted: &Fields) -> Fields {
        let (mut merged, contact) = (stored.clone(), Contact(wanted));
        for (name, value) in wanted.iter().filter(|it| !NUMBER_FIELDS.contains(&it.0.as_str())) {
            if is_vacant(stored, name) {
                merged.insert(name.clone(), value.clone());
            }
        }
        let named = [contact.number(), contact.mobile(), contact.fax()];
        let others = contact.other_numbers().map(|number| ("number", number));
        for (field, number) in NUMBER_FIELDS.into_iter().zip(named).chain(others) {
            add_number(&mut merged, field, number, &self.country);
        }
        merged
    }

    pub fn note(&mut self, Change { id, fields, .. }: Change) {
        self.contacts.entry(id.clone()).or_default().extend(fields);
        let keys = self.keys(Contact(&self.contacts[&id]));
        self.ids.extend(keys.into_iter().map(|key| (key, id.clone())));
    }

    /// One change for each contact that a list adds or extends. The list gets further notes.
    pub fn changes_for(mut self, list: &mut List) -> Vec<Change> {
        let (mut all, mut omissions) = (BTreeMap::new(), Omissions::naming_all());
        for (row, contact) in &list.contacts {
            match self.change_for(contact.clone()) {
                Ok(change) if change.fields.is_empty() => {}
                Ok(change) => {
                    let whole = all.entry(change.id.clone()).or_insert_with(|| change.clone());
                    whole.fields.extend(change.fields.clone());
                    self.note(change);
                }
                Err(why) => omissions.add(why, &row.to_string()),
            }
        }
        list.notes.extend(omissions.notes());
        let numbers = self.contacts.values().flat_map(|it| Contact(it).voice_numbers()).count();
        if numbers > SMALLEST_DIRECTORY {
            list.notes.push(message!(
                "The contacts have {0} numbers, and some desk phones list only {1}. All of them \
                 name callers.",
                numbers,
                SMALLEST_DIRECTORY
            ));
        }
        all.into_values().collect()
    }
}

fn is_vacant(contact: &Fields, field: &str) -> bool {
    contact.get(field).is_none_or(|value| value == "")
}

/// Adds a number that the contact lacks: as its main one, in `field`, or to the others.
pub(super) fn add_number(contact: &mut Fields, field: &str, number: &str, country: &str) {
    let new = canonical(number, country);
    if number.is_empty() || Contact(contact).numbers().any(|it| canonical(it, country) == new) {
        return;
    }
    let others: Vec<_> = Contact(contact).other_numbers().chain([number]).collect();
    let (field, value) = match ["number", field].into_iter().find(|it| is_vacant(contact, it)) {
        Some(field) => (field, json!(number)),
        None => ("other_numbers", json!(others)),
    };
    contact.insert(field.to_owned(), value);
}
