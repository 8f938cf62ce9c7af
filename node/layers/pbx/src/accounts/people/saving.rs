//! Adds and changes people.

use std::collections::BTreeSet;

use fipple_base::message::Message;
use fipple_base::{Error, message, passwords};
use fipple_model::{Document, Fields, Mailbox, Role, User, full_name};
use serde::Deserialize;
use serde_json::{Value, json};

use super::draft::Draft;
use super::kind;
use super::office::{Office, Person, is_outside, rings};
use super::phones::NewPhone;
use super::restriction::MayCall;
use crate::accounts::numbers::is_number;
use crate::accounts::passwords::check_password;
use crate::accounts::{Accounts, Place, Problems, Rejection, Requester, usage};
use crate::emergency_numbers;

/// The extensions from which a new person gets the first free one.
const EXTENSIONS: std::ops::Range<u32> = 101..1_000_000;

/// How long a person's phones ring before the mailbox answers, in seconds.
const RING_SECONDS: u32 = 20;

/// Private, because nodes of earlier releases let users write any public field that they do not
/// know.
const ROLE: &str = "pvt_role";

const PIN_DIGITS: usize = 6;

/// The longest name of a phone, mailbox or callflow, in characters.
const NAME_MAX: usize = 128;

/// What a client says about a person. What it leaves out stays as it is.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PersonSettings"))]
#[serde(deny_unknown_fields)]
pub struct PersonChange {
    /// Required for a new person.
    first_name: Option<String>,
    /// Required for a new person.
    last_name: Option<String>,
    email: Option<String>,
    /// 2 to 6 digits. A new person gets the first free one from 101.
    extension: Option<String>,
    /// Numbers in the public network. People outside see the first one.
    numbers: Option<Vec<String>>,
    /// Whether their mailbox answers after 20 seconds. True for a new person.
    voicemail: Option<bool>,
    /// The PIN of the mailbox. The node chooses one for a new mailbox.
    pin: Option<String>,
    may_call: Option<MayCall>,
    is_admin: Option<bool>,
    /// Empty for none.
    #[cfg_attr(test, schemars(extend("enum" = ["receptionist", "supervisor", ""])))]
    role: Option<String>,
    /// Their console username. An empty one removes the login.
    username: Option<String>,
    /// Their console password, of at least 10 characters.
    password: Option<String>,
    /// Needed to change your own password or email address.
    pub current_password: Option<String>,
    /// Whether to add a phone if they have none. True for a new person.
    phone: Option<bool>,
    /// The MAC address of the new desk phone.
    mac_address: Option<String>,
    /// The login of the new phone, if it is to keep one.
    sip_username: Option<String>,
    sip_password: Option<String>,
    /// The zone whose switches the phones are given; empty or absent for the main zone. At an edge,
    /// a new person gets its zone.
    pub zone: Option<String>,
}

/// What has become of a person.
#[derive(Debug, Default)]
pub struct Saved {
    pub id: String,
    /// The ID of a new phone.
    pub phone: Option<String>,
    /// The PIN that the node has chosen for a new mailbox.
    pub pin: Option<String>,
    /// The numbers that will not ring until the provider assigns them to the account.
    pub unassigned: Vec<String>,
}

/// An account's people as they were read, with those that were saved since. A document that
/// somebody else writes meanwhile is still protected by its unique fields.
pub struct Roster {
    office: Office,
    reserved: BTreeSet<String>,
}

impl Roster {
    /// Everybody in it.
    pub fn people(&self) -> Vec<fipple_rest::account::Person> {
        self.office.people(|_| true).iter().map(Person::shown).collect()
    }

    /// What new people get who ask for no extension, in turn.
    pub fn free_extensions(&self, country: &str) -> impl Iterator<Item = String> {
        EXTENSIONS.map(|number| number.to_string()).filter(move |number| {
            !self.office.has_used(number)
                && !self.reserved.contains(number)
                && !emergency_numbers::is_emergency(number, country)
        })
    }
}

/// The numbers that a person is to have, after they were checked.
struct Numbers {
    extension: Option<String>,
    outside: Vec<String>,
}

pub(super) fn invalid(field: &str, rule: &str, why: impl Into<Message>) -> Error {
    Rejection::Invalid(Problems::coded(field, rule, why.into())).into()
}

fn is_digits(text: &str, lengths: std::ops::RangeInclusive<usize>) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

pub(super) fn is_pin(text: &str) -> bool {
    is_digits(text, 4..=15)
}

/// A person's name, as far as it fits into another document.
pub(super) fn label(name: &str) -> String {
    name.chars().take(NAME_MAX).collect()
}

impl PersonChange {
    pub fn check_zone(&self, has_switch: impl Fn(&str) -> bool) -> Result<(), Error> {
        match self.zone.as_deref().map(str::trim) {
            Some(zone) if !zone.is_empty() && !has_switch(zone) => {
                Err(invalid("zone", "enum", message!("the account has no switch in {0}", zone)))
            }
            _ => Ok(()),
        }
    }
}

impl Accounts {
    /// Adds a person, or changes the one with this ID. If anything is refused, nothing changes.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn save_person(
        &self,
        requester: &Requester,
        account: &str,
        id: Option<&str>,
        wanted: PersonChange,
    ) -> Result<Saved, Error> {
        let mut roster = self.roster(account, BTreeSet::new()).await?;
        self.save_in(&mut roster, requester, (account, id), wanted).await
    }

    /// Reads an account's people. Nobody gets a `reserved` extension without asking for it, nor
    /// one that something still dials.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn roster(
        &self,
        account: &str,
        mut reserved: BTreeSet<String>,
    ) -> Result<Roster, Error> {
        let dialing = self.referrers(account, &[], |_, it| usage::is_number(it)).await?;
        if !dialing.is_empty() {
            let numbering = self.numbering(account).await?;
            let references = dialing.iter().flat_map(|one| &one.references);
            reserved.extend(references.map(|it| numbering.split(&it.value).1));
        }
        Ok(Roster { office: Office::read(self, account).await?, reserved })
    }

    /// As [`Accounts::save_person`], without reading all people again. In a dry run, the roster
    /// still gets the person.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn save_in(
        &self,
        roster: &mut Roster,
        requester: &Requester,
        (account, id): (&str, Option<&str>),
        wanted: PersonChange,
    ) -> Result<Saved, Error> {
        let person = id.map(|id| roster.office.person(id)).transpose()?;
        let numbers = self.numbers_for(account, roster, person.as_ref(), &wanted).await?;
        let saving = Saving { office: &roster.office, person, wanted, numbers };
        saving.check()?;
        for typed in saving.wanted.numbers.iter().flatten() {
            if !saving.person.iter().flat_map(Person::numbers).any(|own| own == typed) {
                requester.scrutiny.judge_number("numbers", typed)?;
            }
        }
        let mut draft = Draft::new(self, requester, account);
        let saved = saving.write(&mut draft).await;
        let written = draft.written();
        let mut saved = draft.finish(saved).await?;
        if !requester.scrutiny.is_dry_run {
            saved.unassigned = self.follow_up(requester, (account, &saved.id), &saving).await?;
        }
        for (kind, id, fields) in written {
            roster.office.note(kind, id, fields);
        }
        Ok(saved)
    }

    pub(super) fn new_pin(&self) -> Result<String, Error> {
        passwords::drawn(&*self.inner.host.random, b"0123456789", PIN_DIGITS)
    }

    /// Gives a person who has been saved their role and DIDs. Returns the DIDs that it could not.
    async fn follow_up(
        &self,
        requester: &Requester,
        (account, user): (&str, &str),
        Saving { wanted, numbers, .. }: &Saving<'_>,
    ) -> Result<Vec<String>, Error> {
        if let Some(name) = &wanted.role {
            let role = Role::named(name).map(|role| role.name().into());
            self.set_private(requester, Place::of_user(account, user), (ROLE, role)).await?;
        }
        let mut unassigned = Vec::new();
        for id in numbers.outside.iter().filter(|_| wanted.numbers.is_some()) {
            let place = Place { account, kind: kind("phone_numbers")?, id };
            if !Box::pin(self.assign_number(requester, place)).await.unwrap_or(false) {
                unassigned.push(id.clone());
            }
        }
        Ok(unassigned)
    }

    async fn numbers_for(
        &self,
        account: &str,
        roster: &Roster,
        person: Option<&Person<'_>>,
        wanted: &PersonChange,
    ) -> Result<Numbers, Error> {
        let country = self.country(account).await?;
        let check_free = |field: &str, number: &str| match roster.office.holder(number, person) {
            Some(holder) => {
                Err(invalid(field, "unique", message!("{0} belongs to {1}", number, holder)))
            }
            None => Ok(()),
        };
        let present = person.and_then(Person::extension);
        let extension = match wanted.extension.as_deref().map(str::trim) {
            Some(extension) if Some(extension) != present && !extension.is_empty() => {
                if !is_digits(extension, 2..=6) {
                    return Err(invalid("extension", "pattern", "must have 2 to 6 digits"));
                }
                if let Some(why) = emergency_numbers::refusal(extension, &country) {
                    return Err(invalid("extension", "forbidden", why));
                }
                check_free("extension", extension)?;
                Some(extension.to_owned())
            }
            None if person.is_some() => present.map(str::to_owned),
            _ => present.map(str::to_owned).or_else(|| roster.free_extensions(&country).next()),
        };
        let Some(typed) = &wanted.numbers else {
            let present = person.into_iter().flat_map(Person::numbers);
            let outside = present.filter(|number| is_outside(number)).map(str::to_owned).collect();
            return Ok(Numbers { extension, outside });
        };
        let mut outside = Vec::new();
        for typed in typed {
            let number = self.number_meant(account, typed.trim()).await?;
            if !is_number(&number) {
                let why = message!("{0} is not a phone number: write it like +14155550100", typed);
                return Err(invalid("numbers", "pattern", why));
            }
            check_free("numbers", &number)?;
            if !outside.contains(&number) {
                outside.push(number);
            }
        }
        Ok(Numbers { extension, outside })
    }
}

struct Saving<'a> {
    office: &'a Office,
    /// None if he is new.
    person: Option<Person<'a>>,
    wanted: PersonChange,
    numbers: Numbers,
}

impl Saving<'_> {
    fn has_voicemail(&self) -> bool {
        let present = || self.person.as_ref().is_none_or(Person::has_voicemail);
        self.wanted.voicemail.unwrap_or_else(present)
    }

    /// Refuses what the checks of the single documents would accept, or would name badly.
    fn check(&self) -> Result<(), Error> {
        let PersonChange { pin, password, phone, .. } = &self.wanted;
        password.as_deref().map_or(Ok(()), check_password)?;
        if self.wanted.role.as_ref().is_some_and(|it| !it.is_empty() && Role::named(it).is_none()) {
            return Err(invalid("role", "enum", "must be receptionist, supervisor or empty"));
        }
        if pin.as_ref().is_some_and(|pin| !is_pin(pin)) {
            return Err(invalid("pin", "pattern", "must have 4 to 15 digits"));
        }
        let PersonChange { mac_address, sip_username, sip_password, .. } = &self.wanted;
        let of_phone = [
            ("mac_address", mac_address),
            ("sip_username", sip_username),
            ("sip_password", sip_password),
        ];
        if let Some((field, _)) =
            of_phone.iter().find(|(_, it)| it.is_some() && !self.wants_phone())
        {
            return Err(invalid(field, "forbidden", "is only for a new phone"));
        }
        let person = self.person.as_ref();
        if pin.is_some() && !self.has_voicemail() && person.is_none_or(|one| one.mailbox.is_none())
        {
            return Err(invalid("pin", "forbidden", "needs a mailbox"));
        }
        let Some(person) = person else { return Ok(()) };
        if self.numbers.extension.is_none() && (self.wants_phone() || self.wants_mailbox()) {
            return Err(invalid("extension", "required", "a phone or a mailbox needs one"));
        }
        if *phone == Some(false) && !person.phones.is_empty() {
            return Err(invalid("phone", "forbidden", "to remove a phone, delete its device"));
        }
        let is_plain = person.callflow.is_none_or(|(_, callflow)| rings(callflow, person.id))
            && (person.unanswered().is_none() || person.has_voicemail());
        if self.has_voicemail() != person.has_voicemail() && !is_plain {
            let why = "the callflow of this person has other steps: change it there";
            return Err(invalid("voicemail", "forbidden", why));
        }
        Ok(())
    }

    fn wants_phone(&self) -> bool {
        let person = self.person.as_ref();
        self.wanted.phone.unwrap_or(person.is_none())
            && person.is_none_or(|person| person.phones.is_empty())
    }

    fn wants_mailbox(&self) -> bool {
        self.person.as_ref().is_none_or(|one| one.mailbox.is_none() && !one.has_voicemail())
            && self.has_voicemail()
    }

    /// The user comes first: if the node dies half-way, people see the person and can remove him.
    async fn write(&self, draft: &mut Draft<'_>) -> Result<Saved, Error> {
        let present = self.person.as_ref().and_then(|one| self.office.users.get_key_value(one.id));
        let id = draft.write("users", present, self.user()).await?;
        let name = self.name();
        let mut saved = Saved { id, ..Saved::default() };
        let mailbox = self.write_mailbox(draft, &mut saved).await?;
        for phone in self.person.iter().flat_map(|person| &person.phones) {
            if let Some(name) = self.renamed(phone.1) {
                draft.write("devices", Some(*phone), json!({ "name": name })).await?;
            }
        }
        if let Some(extension) = self.numbers.extension.as_ref().filter(|_| self.wants_phone()) {
            let PersonChange { mac_address, sip_username, sip_password, .. } = &self.wanted;
            let [mac, username, password] =
                [mac_address, sip_username, sip_password].map(Option::as_deref);
            let (owner, given) = ((&*saved.id, &*name), NewPhone { mac, username, password });
            saved.phone = Some(draft.add_phone(self.office, owner, extension, given).await?);
        }
        // Last, because what follows a new extension is not taken back.
        self.write_callflow(draft, &saved.id, mailbox).await?;
        Ok(saved)
    }

    fn name(&self) -> String {
        let present = self.person.as_ref().map(|person| person.user);
        let first =
            self.wanted.first_name.as_deref().map(str::trim).or(present.map(User::first_name));
        let last = self.wanted.last_name.as_deref().map(str::trim).or(present.map(User::last_name));
        label(&full_name(first.unwrap_or_default(), last.unwrap_or_default()))
    }

    /// The new name of a document that was named after the person.
    fn renamed(&self, document: &Fields) -> Option<String> {
        let (former, name) = (self.person.as_ref()?.user.full_name(), self.name());
        let rest = Document(document).name().strip_prefix(&former)?;
        (!former.is_empty() && former != name).then(|| label(&format!("{name}{rest}")))
    }

    /// The patch for the user.
    fn user(&self) -> Value {
        let PersonChange { first_name, last_name, email, username, password, .. } = &self.wanted;
        let mut user = json!({});
        for (field, text) in [("first_name", first_name), ("last_name", last_name)] {
            text.iter().for_each(|text| user[field] = text.trim().into());
        }
        for (field, text) in [("email", email), ("username", username), ("zone", &self.wanted.zone)]
        {
            let filled = |text: &String| json!(Some(text.trim()).filter(|text| !text.is_empty()));
            text.iter().for_each(|text| user[field] = filled(text));
        }
        password.iter().for_each(|password| user["password"] = password.as_str().into());
        if let Some(is_admin) = self.wanted.is_admin {
            user["priv_level"] = if is_admin { "admin" } else { "user" }.into();
        }
        let person = self.person.as_ref();
        let present = person.map_or(MayCall::Everywhere, |person| MayCall::of(person.user.fields));
        if let Some(may_call) = self.wanted.may_call.filter(|may_call| *may_call != present) {
            user["call_restriction"] = may_call.restriction();
        }
        let Numbers { extension, outside } = &self.numbers;
        if extension.as_deref() != person.and_then(Person::extension) {
            // His phones keep their usernames, so that they need not be set up again.
            user["presence_id"] = json!(extension);
            user["caller_id"]["internal"]["number"] = json!(extension);
        }
        let shown = person.map(|one| one.user.settings().caller_id("external").number);
        let was_own = |shown: &str| person.is_some_and(|one| one.numbers().any(|own| own == shown));
        let follows_numbers = match shown.filter(|number| !number.is_empty()) {
            Some(shown) => was_own(shown) && !outside.iter().any(|own| own == shown),
            None => outside.iter().any(|own| !was_own(own)),
        };
        if follows_numbers {
            user["caller_id"]["external"]["number"] = json!(outside.first());
        }
        user
    }

    /// Returns the ID of the mailbox, if he has one.
    async fn write_mailbox(
        &self,
        draft: &mut Draft<'_>,
        saved: &mut Saved,
    ) -> Result<Option<String>, Error> {
        let (person, extension) = (self.person.as_ref(), &self.numbers.extension);
        let present = person.and_then(|person| person.mailbox);
        let mut change = match present {
            Some((_, mailbox)) => {
                let mut change = json!({});
                self.renamed(mailbox).into_iter().for_each(|name| change["name"] = name.into());
                if Some(Mailbox::new("", mailbox).number()) == person.and_then(Person::extension) {
                    change["mailbox"] = json!(extension);
                }
                change
            }
            None if self.wants_mailbox() => {
                if self.wanted.pin.is_none() {
                    saved.pin = Some(draft.accounts.new_pin()?);
                }
                let (name, owner, pin) = (self.name(), &saved.id, &saved.pin);
                json!({ "name": name, "owner_id": owner, "mailbox": extension, "pin": pin })
            }
            None => return Ok(None),
        };
        self.wanted.pin.iter().for_each(|pin| change["pin"] = pin.as_str().into());
        draft.write("vmboxes", present, change).await.map(Some)
    }

    async fn write_callflow(
        &self,
        draft: &mut Draft<'_>,
        user: &str,
        mailbox: Option<String>,
    ) -> Result<(), Error> {
        let (person, Numbers { extension, outside }) = (self.person.as_ref(), &self.numbers);
        let former = person.and_then(Person::extension);
        let others = person.into_iter().flat_map(Person::numbers);
        let others = others.filter(|number| !is_outside(number) && Some(*number) != former);
        let numbers: Vec<_> =
            extension.iter().chain(outside).map(String::as_str).chain(others).collect();
        let present = person.and_then(|person| person.callflow);
        let mut change = json!({ "numbers": numbers });
        match present {
            Some((_, callflow)) => {
                self.renamed(callflow).into_iter().for_each(|name| change["name"] = name.into());
            }
            None if numbers.is_empty() => return Ok(()),
            None => {
                let data = json!({ "id": user, "timeout": RING_SECONDS });
                change["flow"] = json!({ "module": "user", "data": data, "children": {} });
                (change["name"], change["owner_id"]) = (self.name().into(), user.into());
            }
        }
        if self.has_voicemail() != person.is_some_and(Person::has_voicemail) {
            let step = |id| json!({ "module": "voicemail", "data": { "id": id }, "children": {} });
            let step = mailbox.filter(|_| self.has_voicemail()).map(step);
            change["flow"]["children"]["_"] = json!(step);
        }
        draft.write("callflows", present, change).await.map(drop)
    }
}

#[cfg(test)]
fipple_schemas::generate!("person_settings", reads: [PersonChange]);
