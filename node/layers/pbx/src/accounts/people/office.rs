//! Finds the documents that together are a person.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_model::{Account, Callflow, Device, Fields, Mailbox, Principal, Settings, Step, User};
use fipple_rest::account::{self as rest, PersonPhone};
use fipple_store::documents::BROWSER_DEVICE;

use super::kind;
use super::restriction::MayCall;
use crate::accounts::types::Type;
use crate::accounts::{Accounts, Rejection, Rights};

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
    /// The account, then those above it.
    chain: Vec<Fields>,
    /// The numbers and SIP usernames that any of them has had since they were read.
    used: BTreeSet<String>,
}

pub(super) struct Person<'a> {
    pub(super) id: &'a str,
    pub(super) user: User<'a>,
    pub(super) phones: Vec<Document<'a>>,
    pub(super) mailbox: Option<Document<'a>>,
    pub(super) callflow: Option<Document<'a>>,
    chain: &'a [Fields],
}

pub(super) fn unknown(id: &str) -> Rejection {
    Rejection::Unknown(format!("person {id:?}"))
}

pub(super) fn owned<'a>(all: &'a Documents, user: &'a str) -> impl Iterator<Item = Document<'a>> {
    all.iter().filter(move |(_, fields)| fipple_model::Document(fields).owner_id() == Some(user))
}

fn owner((_, fields): Document<'_>) -> &str {
    fipple_model::Document(fields).owner_id().unwrap_or_default()
}

/// The user whom the first step of a callflow rings.
fn rung_by(callflow: &Fields) -> Option<&str> {
    let step = Callflow(callflow).first_step().filter(|step| step.module() == "user")?;
    Some(step.data().id())
}

pub(super) fn rings(callflow: &Fields, user: &str) -> bool {
    rung_by(callflow) == Some(user)
}

/// Whether people outside can call this number.
pub(super) fn is_outside(number: &str) -> bool {
    number.starts_with('+')
}

impl Office {
    pub(super) async fn read(accounts: &Accounts, account: &str) -> Result<Self, Error> {
        let own = accounts.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        let mut chain = vec![own.clone()];
        for id in Account::new(account, &own).ancestors() {
            // An edge may not keep the accounts above.
            if let Ok(Some(above)) = accounts.account(id).await {
                chain.push(above.fields());
            }
        }
        let [users, devices, mailboxes, callflows] = Default::default();
        let mut office =
            Self { users, devices, mailboxes, callflows, chain, used: BTreeSet::new() };
        for collection in ["users", "devices", "vmboxes", "callflows"] {
            let kind = kind(collection)?;
            for (id, fields) in accounts.all_of(&Rights::All, account, kind).await? {
                office.note(kind, id, fields);
            }
        }
        Ok(office)
    }

    pub(super) fn person<'a>(&'a self, id: &'a str) -> Result<Person<'a>, Rejection> {
        self.people(|user| user == id).pop().ok_or_else(|| unknown(id))
    }

    /// Reads each document once, however many people are wanted.
    pub(super) fn people(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<Person<'_>> {
        let wanted = self.users.iter().filter(|(id, _)| is_wanted(id));
        let mut all: BTreeMap<&str, Person<'_>> = wanted
            .map(|(id, user)| {
                let (user, chain) = (User::new(id, user), &self.chain[..]);
                let (phones, mailbox, callflow) = Default::default();
                (id.as_str(), Person { id, user, phones, mailbox, callflow, chain })
            })
            .collect();
        // Nobody sets up the phone in the browser.
        for phone in self.devices.iter().filter(|(id, _)| !id.starts_with(BROWSER_DEVICE)) {
            all.get_mut(owner(phone)).into_iter().for_each(|person| person.phones.push(phone));
        }
        for mailbox in self.mailboxes.iter().rev() {
            all.get_mut(owner(mailbox)).into_iter().for_each(|it| it.mailbox = Some(mailbox));
        }
        for callflow in &self.callflows {
            let Some(person) = all.get_mut(owner(callflow)) else { continue };
            let is_direct = |(_, fields): Document<'_>| rings(fields, person.id);
            if is_direct(callflow) || !person.callflow.is_some_and(is_direct) {
                person.callflow = Some(callflow);
            }
        }
        // Callflows that were written by hand often have no owner.
        for callflow in self.callflows.iter().filter(|one| owner(*one).is_empty()) {
            if let Some(person) = rung_by(callflow.1).and_then(|user| all.get_mut(user)) {
                person.callflow.get_or_insert(callflow);
            }
        }
        let mut all: Vec<_> = all.into_values().collect();
        for person in &mut all {
            person.phones.sort_by_key(|&(id, phone)| Device::new(id, phone).sip_username());
        }
        all
    }

    /// The name of the callflow or mailbox that has a number, unless it is this person's.
    pub(super) fn holder(&self, number: &str, person: Option<&Person<'_>>) -> Option<&str> {
        if !self.has_used(number) {
            return None;
        }
        let own = person.into_iter().flat_map(|person| [person.callflow, person.mailbox]);
        let own: Vec<_> = own.flatten().map(|(id, _)| id).collect();
        let callflows = self.callflows.iter().filter(|(_, one)| Callflow(one).has_number(number));
        let mailboxes =
            self.mailboxes.iter().filter(|(id, one)| Mailbox::new(id, one).number() == number);
        let (id, holder) = callflows.chain(mailboxes).find(|(id, _)| !own.contains(id))?;
        Some(
            Some(fipple_model::Document(holder).name())
                .filter(|name| !name.is_empty())
                .unwrap_or(id),
        )
    }

    /// Takes a document that has just been read or written.
    pub(super) fn note(&mut self, kind: &Type, id: String, fields: Fields) {
        let (all, used) = match kind.collection {
            "users" => (&mut self.users, Vec::new()),
            "devices" => {
                (&mut self.devices, Vec::from_iter(Device::new(&id, &fields).sip_username()))
            }
            "vmboxes" => (&mut self.mailboxes, vec![Mailbox::new(&id, &fields).number()]),
            _ => (&mut self.callflows, Callflow(&fields).numbers().collect()),
        };
        self.used.extend(used.into_iter().map(str::to_owned));
        all.insert(id, fields);
    }

    /// Whether a new extension must differ from this.
    pub(super) fn has_used(&self, number: &str) -> bool {
        self.used.contains(number)
    }

    pub(super) fn has_sip_username(&self, name: &str) -> bool {
        let mut devices = self.devices.iter().map(|(id, device)| Device::new(id, device));
        self.has_used(name) && devices.any(|device| device.sip_username() == Some(name))
    }
}

impl Person<'_> {
    pub(super) fn numbers(&self) -> impl Iterator<Item = &str> {
        self.callflow.into_iter().flat_map(|(_, callflow)| Callflow(callflow).numbers())
    }

    /// Of several, the one that colleagues see: another may be that of a predecessor.
    pub(super) fn extension(&self) -> Option<&str> {
        let shown = self.user.settings().caller_id("internal").number;
        let extensions = self.numbers().filter(|number| !is_outside(number));
        extensions.min_by_key(|one| (*one != shown, one.len(), *one))
    }

    /// The step for calls that the phones do not answer.
    pub(super) fn unanswered(&self) -> Option<Step<'_>> {
        Callflow(self.callflow?.1).first_step()?.next()
    }

    pub(super) fn has_voicemail(&self) -> bool {
        self.unanswered().is_some_and(|step| step.module() == "voicemail")
    }

    /// The person as clients see him.
    pub(super) fn shown(&self) -> rest::Person {
        let phones = self.phones.iter().map(|(id, phone)| {
            let phone = Device::new(id, phone);
            let username = phone.sip_username().map(str::to_owned);
            PersonPhone { id: phone.id.to_owned(), name: phone.name().to_owned(), username }
        });
        let settings = self.user.settings();
        let may_call = MayCall::of(self.user.fields);
        let in_effect = MayCall::in_effect(self.user, self.chain);
        let account = self.chain.first().map(|account| Account::new("", account).settings());
        let is_other = |number: &&str| !is_outside(number) && Some(*number) != self.extension();
        rest::Person {
            other_extensions: self.numbers().filter(is_other).map(str::to_owned).collect(),
            id: self.id.to_owned(),
            first_name: self.user.first_name().to_owned(),
            last_name: self.user.last_name().to_owned(),
            email: self.user.email().unwrap_or_default().to_owned(),
            extension: self.extension().unwrap_or_default().to_owned(),
            numbers: self.numbers().filter(|it| is_outside(it)).map(str::to_owned).collect(),
            voicemail: self.has_voicemail(),
            may_call: may_call.word().to_owned(),
            limited_to: (in_effect != may_call).then(|| in_effect.word().to_owned()),
            is_admin: self.user.is_admin(),
            role: Principal(self.user.fields).role().map(|role| role.name().to_owned()),
            has_second_factor: Principal(self.user.fields).second_factor().map(|_| true),
            username: self.user.username().unwrap_or_default().to_owned(),
            can_log_in: Principal(self.user.fields).login().is_some(),
            is_forwarded: settings.forwarding().unwrap_or_default().is_enabled(),
            do_not_disturb: settings.is_on_dnd(),
            account_do_not_disturb: account.is_some_and(Settings::is_on_dnd).then_some(true),
            phones: phones.collect(),
            zone: settings.zone().map(str::to_owned),
            ..rest::Person::default()
        }
    }
}
