//! Finds the documents that together are a person.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::restriction::MayCall;
use super::{Fields, at, kind};
use crate::Error;
use crate::pbx::accounts::credentials::LOGIN;
use crate::pbx::accounts::{Accounts, Rejection, Rights, text_in};

/// Documents of one kind, by their IDs.
pub(super) type Documents = BTreeMap<String, Fields>;

/// A document with its ID.
pub(super) type Document<'a> = (&'a String, &'a Fields);

/// The documents of an account that people consist of.
pub(super) struct Office {
    pub(super) users: Documents,
    pub(super) devices: Documents,
    pub(super) mailboxes: Documents,
    pub(super) callflows: Documents,
}

pub(super) struct Person<'a> {
    pub(super) id: &'a str,
    pub(super) user: &'a Fields,
    pub(super) phones: Vec<Document<'a>>,
    pub(super) mailbox: Option<Document<'a>>,
    pub(super) callflow: Option<Document<'a>>,
}

pub(super) fn unknown(id: &str) -> Rejection {
    Rejection::Unknown(format!("person {id:?}"))
}

pub(super) fn owned<'a>(all: &'a Documents, user: &'a str) -> impl Iterator<Item = Document<'a>> {
    all.iter().filter(move |(_, fields)| text_in(fields, "owner_id") == user)
}

pub(super) fn numbers_of(callflow: &Fields) -> impl Iterator<Item = &str> {
    at(callflow, &["numbers"]).as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Whether the first step of a callflow rings this user.
pub(super) fn rings(callflow: &Fields, user: &str) -> bool {
    at(callflow, &["flow", "module"]) == "user" && at(callflow, &["flow", "data", "id"]) == user
}

/// Whether people outside can call this number.
pub(super) fn is_outside(number: &str) -> bool {
    number.starts_with('+')
}

pub(super) fn full_name(user: &Fields) -> String {
    format!("{} {}", text_in(user, "first_name"), text_in(user, "last_name"))
}

impl Office {
    pub(super) async fn read(accounts: &Accounts, account: &str) -> Result<Self, Error> {
        let all =
            async |collection| accounts.all_of(&Rights::All, account, kind(collection)?).await;
        Ok(Self {
            users: all("users").await?,
            devices: all("devices").await?,
            mailboxes: all("vmboxes").await?,
            callflows: all("callflows").await?,
        })
    }

    pub(super) fn person<'a>(&'a self, id: &'a str) -> Result<Person<'a>, Rejection> {
        // Callflows that were written by hand often have no owner.
        let unowned = || {
            let mut all = self.callflows.iter();
            all.find(|(_, one)| text_in(one, "owner_id").is_empty() && rings(one, id))
        };
        let own = owned(&self.callflows, id).max_by_key(|(_, callflow)| rings(callflow, id));
        let mut phones: Vec<_> = owned(&self.devices, id).collect();
        // Nobody sets that one up.
        phones.retain(|(id, _)| !id.starts_with(crate::store::documents::BROWSER_DEVICE));
        phones.sort_by_key(|(_, phone)| at(phone, &["sip", "username"]).as_str());
        Ok(Person {
            id,
            user: self.users.get(id).ok_or_else(|| unknown(id))?,
            phones,
            mailbox: owned(&self.mailboxes, id).next(),
            callflow: own.or_else(unowned),
        })
    }

    /// The name of the callflow or mailbox that has a number, unless it is this person's.
    pub(super) fn holder(&self, number: &str, person: Option<&Person<'_>>) -> Option<&str> {
        let own = person.into_iter().flat_map(|person| [person.callflow, person.mailbox]);
        let own: Vec<_> = own.flatten().map(|(id, _)| id).collect();
        let callflows =
            self.callflows.iter().filter(|(_, one)| numbers_of(one).any(|has| has == number));
        let mailboxes = self.mailboxes.iter().filter(|(_, one)| text_in(one, "mailbox") == number);
        let (id, holder) = callflows.chain(mailboxes).find(|(id, _)| !own.contains(id))?;
        Some(Some(text_in(holder, "name")).filter(|name| !name.is_empty()).unwrap_or(id))
    }

    pub(super) fn has_sip_username(&self, name: &str) -> bool {
        self.devices.values().any(|device| at(device, &["sip", "username"]) == name)
    }
}

impl Person<'_> {
    pub(super) fn numbers(&self) -> impl Iterator<Item = &str> {
        self.callflow.into_iter().flat_map(|(_, callflow)| numbers_of(callflow))
    }

    pub(super) fn extension(&self) -> Option<&str> {
        self.numbers().filter(|number| !is_outside(number)).min_by_key(|one| (one.len(), *one))
    }

    /// The step after his phones have rung in vain; null if there is none.
    pub(super) fn unanswered(&self) -> &Value {
        self.callflow.map_or(&Value::Null, |(_, one)| at(one, &["flow", "children", "_"]))
    }

    pub(super) fn has_voicemail(&self) -> bool {
        self.unanswered()["module"] == "voicemail"
    }

    /// The person as clients see him.
    pub(super) fn shown(&self) -> Value {
        let phones = self.phones.iter().map(|(id, phone)| {
            let username = at(phone, &["sip", "username"]);
            json!({ "id": id, "name": text_in(phone, "name"), "username": username })
        });
        let is_on = |setting: &str| at(self.user, &[setting, "enabled"]) == true;
        let mut shown = json!({
            "id": self.id,
            "first_name": text_in(self.user, "first_name"),
            "last_name": text_in(self.user, "last_name"),
            "email": text_in(self.user, "email"),
            "extension": self.extension().unwrap_or_default(),
            "numbers": self.numbers().filter(|number| is_outside(number)).collect::<Vec<_>>(),
            "voicemail": self.has_voicemail(),
            "may_call": MayCall::of(self.user),
            "is_admin": text_in(self.user, "priv_level") == "admin",
            "username": text_in(self.user, "username"),
            "can_log_in": self.user.contains_key(LOGIN),
            "is_forwarded": is_on("call_forward"),
            "do_not_disturb": is_on("do_not_disturb"),
            "phones": phones.collect::<Vec<_>>(),
        });
        let zone = text_in(self.user, "zone");
        if !zone.is_empty() {
            shown["zone"] = zone.into();
        }
        shown
    }
}
