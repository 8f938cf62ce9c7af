//! Reads, lists and writes the documents of an account.

use std::collections::BTreeMap;
use std::sync::Arc;

use fipple_base::Error;
use fipple_callflow::carrier_problems;
use fipple_callflow::engine::useless_step;
pub(super) use fipple_callflow::schema::check::is_private;
use fipple_crdt::{Entry, Revision, Write};
use fipple_model::{Account, Callflow, Document, PhoneNumber, Step};
use fipple_rest::account::ReadOnly;
use fipple_rest::computed::{AccountExtras, NewApiKey, add_fields};
use fipple_store::documents::{
    HIDDEN, SECRET_FIELDS, TYPE_INDEX, database_of, newly_sealed, redacted,
};
use serde_json::{Map, Value, json};

use super::caller_ids::OWN_CALLER_IDS;
use super::checker::discarded;
use super::numbers::{MAY_ADD, PROVISIONAL, number_of};
use super::quantities::LIMITS;
use super::rights::check_from_above;
use super::types::{
    ACCOUNT, API_KEY, CALLFLOW, NUMBER, Naming, RATEDECK, RECORDING, RESOURCE, SMS_OPT_OUT, TASK,
    TYPES, Type, USER, WHITELABEL, type_of_collection, webhook_problem,
};
use super::validation::{correct, fill_in, validate};
use super::{
    Accounts, GREGORIAN_S, Problems, Query, Rejection, Requester, Rights, is_id, secret_urls,
    webhook_login,
};
use crate::location;

/// How many documents a list reads at a time. This takes less than a millisecond, so that calls do
/// not have to wait longer.
pub const LIST_BATCH_ROWS: usize = 100;

/// How many documents a request with filters checks. The next page continues from there.
pub const LIST_SCANNED_MAX: usize = 10_000;

/// How often a change is retried if others change the same document.
pub const WRITE_ATTEMPTS: usize = 8;

/// Identifies a document.
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    /// The ID of the account.
    pub account: &'a str,
    /// The kind of document.
    pub kind: &'static Type,
    /// The ID of the document.
    pub id: &'a str,
}

/// How to change a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit {
    /// Replace all fields.
    Replace,
    /// Change only the fields that are given; null removes a field.
    Patch,
}

/// A document as clients see it.
#[derive(Clone, Debug, PartialEq)]
pub struct Shown {
    /// Its fields and its ID, without secrets.
    pub data: Value,
    /// Its revision.
    pub revision: String,
}

/// A page of a list.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Page {
    /// The documents, with the fields that lists show.
    pub entries: Vec<Value>,
    /// The first ID of the next page, if there is one.
    pub next_start_key: Option<String>,
    /// How many entries all pages have. Only a search counts them.
    pub total: Option<usize>,
}

/// The fields of [`AccountExtras`].
const COMPUTED_FOR_ACCOUNTS: [&str; 5] =
    ["billing_mode", "created", "is_reseller", "reseller_id", "superduper_admin"];

/// The document as clients see it.
pub(super) fn show(id: &str, mut fields: Map<String, Value>) -> Value {
    webhook_login::hide(&mut fields);
    let (created, modified) = (Document(&fields).created(), Document(&fields).modified());
    let times = json!(ReadOnly { created, modified, conflicts: Vec::new() });
    let of_account = (Document(&fields).kind() == ACCOUNT).then(|| {
        json!(AccountExtras {
            billing_mode: "manual",
            created,
            is_reseller: true,
            superduper_admin: false,
            reseller_id: Account::new(id, &fields).reseller_id(),
        })
    });
    let public = fields.into_iter().filter(|(name, _)| !is_private(name));
    let mut shown: Map<_, _> = public.map(|(name, value)| (name, redacted(value))).collect();
    if let Some(Value::Object(computed)) = of_account {
        shown.extend(computed);
    }
    shown.insert("id".into(), id.into());
    shown.insert("_read_only".into(), times);
    Value::Object(shown)
}

/// The fields from a client, without those that it cannot write.
fn sent(kind: &Type, mut data: Map<String, Value>) -> Map<String, Value> {
    data.retain(|name, _| !is_private(name) && name != "id");
    if kind.name == ACCOUNT {
        // Clients send back what the node has computed.
        data.retain(|name, _| !COMPUTED_FOR_ACCOUNTS.contains(&name.as_str()));
    }
    if kind.name == API_KEY {
        // The node has chosen the key, and it never changes.
        data.remove(API_KEY);
    }
    data
}

/// Hides the secrets in a document that a client has sent, to send it back.
pub(super) fn without_secrets(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let hide = |(name, value): (String, Value)| {
                let is_secret = SECRET_FIELDS.contains(&name.as_str()) && !value.is_null();
                let value = if is_secret { HIDDEN.into() } else { without_secrets(value) };
                (name, value)
            };
            fields.into_iter().map(hide).collect()
        }
        Value::Array(elements) => elements.into_iter().map(without_secrets).collect(),
        other => other,
    }
}

/// Applies changes: objects are merged, null removes a field, and other values replace the old one.
fn merge(fields: &mut Map<String, Value>, changes: Map<String, Value>) {
    for (name, change) in changes {
        let change = match (fields.get_mut(&name), change) {
            (Some(Value::Object(present)), Value::Object(change)) => {
                merge(present, change);
                continue;
            }
            (_, change) => change,
        };
        if change.is_null() {
            fields.remove(&name);
        } else {
            fields.insert(name, without_nulls(change));
        }
    }
}

fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let present = fields.into_iter().filter(|(_, value)| !value.is_null());
            present.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        Value::Array(elements) => elements.into_iter().map(without_nulls).collect(),
        other => other,
    }
}

impl Accounts {
    /// The document, if it exists and has this kind.
    pub(super) async fn entry(&self, place: Place<'_>) -> Result<Option<Arc<Entry>>, Error> {
        if !is_id(place.account) || !is_id(place.id) {
            return Ok(None);
        }
        let entry = self.documents().get(&database_of(place.account), place.id).await?;
        Ok(entry.filter(|entry| Document(&entry.fields()).kind() == place.kind.name))
    }

    /// Reads a document.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], also if the caller may not read the document.
    pub async fn read(&self, rights: &Rights, place: Place<'_>) -> Result<Shown, Error> {
        if let Some(entry) = self.documents().get(&database_of(place.account), place.id).await? {
            let fields = entry.fields();
            if Document(&fields).kind() == place.kind.name
                && rights.covers(place.kind.name, place.id, &fields)
            {
                let data = show(place.id, fields);
                return Ok(Shown { data, revision: entry.revision.to_string() });
            }
        }
        if matches!(place.kind.naming, Naming::Single(id) if id == place.id)
            && *rights == Rights::All
        {
            return Ok(Shown {
                data: json!({ "id": place.id }),
                revision: Revision::default().to_string(),
            });
        }
        Err(unknown(place).into())
    }

    /// Lists the documents of a kind, sorted by ID unless the query searches or sorts. Recordings
    /// come newest first.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn list(
        &self,
        rights: &Rights,
        account: &str,
        kind: &'static Type,
        query: &Query,
    ) -> Result<Page, Error> {
        if kind.name == RECORDING {
            return Box::pin(self.list_recordings(rights, (account, kind), query, &|_| true)).await;
        }
        if query.is_search() {
            return Box::pin(self.search(rights, (account, kind), query)).await;
        }
        let database = database_of(account);
        let mut page = Page::default();
        let mut batch = Vec::new();
        if let Some(start) = &query.start_key {
            batch.extend(self.entry(Place { account, kind, id: start }).await?);
        }
        let (mut after, mut scanned) = (query.start_key.clone(), 0);
        loop {
            for entry in batch {
                let fields = entry.fields();
                let is_wanted =
                    rights.covers(kind.name, &entry.document, &fields) && query.admits(&fields);
                let is_full = page.entries.len() == query.page_size;
                if (is_wanted && is_full) || scanned == LIST_SCANNED_MAX {
                    page.next_start_key = Some(entry.document.clone());
                    return Ok(page);
                }
                scanned += 1;
                if is_wanted {
                    page.entries.push(query.shown(kind, &entry.document, fields));
                }
            }
            batch = self
                .documents()
                .find_entries(&database, TYPE_INDEX, kind.name, after, LIST_BATCH_ROWS)
                .await?;
            let Some(last) = batch.last() else { return Ok(page) };
            after = Some(last.document.clone());
        }
    }

    /// All documents of a kind that the caller may see, by their IDs, with their private fields.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn all_of(
        &self,
        rights: &Rights,
        account: &str,
        kind: &'static Type,
    ) -> Result<BTreeMap<String, Map<String, Value>>, Error> {
        let (database, mut all, mut after) = (database_of(account), BTreeMap::new(), None);
        loop {
            let documents = self.documents();
            let batch = documents
                .find_entries(&database, TYPE_INDEX, kind.name, after, LIST_BATCH_ROWS)
                .await?;
            let Some(last) = batch.last() else { return Ok(all) };
            after = Some(last.document.clone());
            let read = batch.iter().map(|entry| (entry.document.clone(), entry.fields()));
            all.extend(read.filter(|(id, fields)| rights.covers(kind.name, id, fields)));
        }
    }

    /// Creates a document. `id` is for phone numbers only.
    ///
    /// # Errors
    /// [`Rejection`], or if the document cannot be written.
    pub async fn create(
        &self,
        requester: &Requester,
        rights: &Rights,
        account: &str,
        kind: &'static Type,
        id: Option<&str>,
        data: Map<String, Value>,
    ) -> Result<Shown, Error> {
        if *rights != Rights::All || kind.naming == Naming::ReadOnly || kind.name == ACCOUNT {
            return Err(Rejection::Forbidden.into());
        }
        if kind.name == NUMBER {
            self.check_may_add_numbers(&requester.caller).await?;
        }
        match requester.scrutiny.is_dry_run {
            true => self.check_room(&requester.caller)?,
            false => self.count_new(&requester.caller, &data)?,
        }
        if let Some(id) = id.filter(|_| kind.name == NUMBER && !PhoneNumber(&data).is_provisional())
            && let Some((holder, true)) = self.holder_of(&requester.caller, id).await?
        {
            let to = Place { account, kind, id };
            return Box::pin(self.move_number(requester, &holder, to, Some(data))).await;
        }
        let rehearsed = requester.scrutiny.rehearsed().count(kind.name);
        self.check_quantity_for(account, kind, rehearsed + 1).await?;
        let id = match (kind.naming, id) {
            (Naming::Single(id), _) => id.to_owned(),
            (Naming::Number, id) => number_of(id.unwrap_or_default())?,
            (Naming::Random | Naming::ReadOnly, None) => self.new_id()?,
            (Naming::Random | Naming::ReadOnly, Some(_)) => return Err(Rejection::Forbidden.into()),
        };
        let place = Place { account, kind, id: &id };
        let private = if kind.name == NUMBER { json!({ "pvt_number": id }) } else { json!({}) };
        self.create_at(requester, place, data, private).await
    }

    /// Creates a document with additional private fields.
    pub async fn create_at(
        &self,
        requester: &Requester,
        place: Place<'_>,
        data: Map<String, Value>,
        private: Value,
    ) -> Result<Shown, Error> {
        let (scrutiny, lost) = (&requester.scrutiny, discarded(&data, place.id));
        let mut fields = match without_nulls(Value::Object(sent(place.kind, data))) {
            Value::Object(fields) => fields,
            _ => Map::new(),
        };
        correct(place.kind.fields, &mut fields);
        fill_in(place.kind.fields, &mut fields);
        self.preset_new_trunk(place, &mut fields);
        self.tidy_callbacks(place, &mut fields).await?;
        check(place.kind, &Map::new(), &fields)?;
        check_claims(place.kind, &Map::new(), &fields)?;
        self.check_site(place.account, &Map::new(), &fields).await?;
        self.check_effects(place, &Map::new(), &fields).await?;
        self.check_mac(scrutiny, place, [&Map::new(), &fields]).await?;
        self.check_phone_config(place.kind.name, &Map::new(), &fields)?;
        self.check_references(&Rights::All, place, &Map::new(), &fields).await?;
        self.check_new_numbers(place.account, place.kind.name, &Map::new(), &fields).await?;
        self.judge_write(scrutiny, place, (None, &fields), lost).await?;
        self.tidy_new_numbers(place, &Map::new(), &mut fields).await?;
        check_from_above(&requester.caller, place, &Map::new(), &fields)?;
        self.check_may_permit(&requester.caller, &Map::new(), &fields).await?;
        self.check_ratedeck(&requester.caller, place, &Map::new(), &fields).await?;
        if place.kind.name == LIMITS {
            self.check_caller_ids(&requester.caller, &Map::new(), &fields).await?;
        }
        self.count_large(&requester.caller, &fields)?;
        let at_s = self.now_ms()? / 1_000 + GREGORIAN_S;
        let own = json!({ TYPE_INDEX: place.kind.name, "pvt_created": at_s, "pvt_modified": at_s });
        for private in [own, private] {
            fields.extend(private.as_object().cloned().unwrap_or_default());
        }
        self.complete(place.account, place.kind.name, None, &mut fields).await?;
        if scrutiny.is_dry_run {
            return self.rehearse(scrutiny, place, None, fields).await;
        }
        // Clients see the key only in this response.
        let key = fields.get(API_KEY).filter(|_| place.kind.name == API_KEY).cloned();
        let names = public_names(&fields);
        let write =
            Write::new(database_of(place.account), place.id, fipple_crdt::Edit::Create(fields));
        let written = self.write_audited(requester, place, ("create", names), write).await;
        written.map_err(|error| refusal(error, place))?;
        let mut shown = self.read(&Rights::All, place).await?;
        if let Some(api_key) = key {
            add_fields(&mut shown.data, json!(NewApiKey { api_key }));
        }
        Ok(shown)
    }

    /// Changes a document, but only if it has the `expected` revision.
    ///
    /// # Errors
    /// [`Rejection`], or if the document cannot be written.
    pub async fn change(
        &self,
        requester: &Requester,
        rights: &Rights,
        place: Place<'_>,
        edit: Edit,
        data: Map<String, Value>,
        expected: Option<Revision>,
    ) -> Result<Shown, Error> {
        if place.kind.naming == Naming::ReadOnly {
            return Err(Rejection::Forbidden.into());
        }
        let (scrutiny, lost) = (&requester.scrutiny, discarded(&data, place.id));
        let data = sent(place.kind, data);
        self.count_large(&requester.caller, &data)?;
        for _ in 0..WRITE_ATTEMPTS {
            let Some(entry) = self.entry(place).await? else {
                if let Naming::Single(_) = place.kind.naming
                    && expected.is_none()
                {
                    scrutiny.judge(lost, &[])?;
                    return self
                        .create(requester, rights, place.account, place.kind, None, data)
                        .await;
                }
                return Err(unknown(place).into());
            };
            let mut before = entry.fields();
            correct(place.kind.fields, &mut before);
            if !rights.covers(place.kind.name, place.id, &before) {
                return Err(unknown(place).into());
            }
            if expected.is_some_and(|expected| expected != entry.revision) {
                return Err(Rejection::Changed {
                    requested: without_secrets(Value::Object(data)),
                    existing: requester.caller.masked(show(place.id, before)),
                    revision: entry.revision.to_string(),
                }
                .into());
            }
            let mut after = before.clone();
            if edit == Edit::Replace {
                after.retain(|name, _| {
                    is_private(name)
                        || (place.kind.name == API_KEY && name == API_KEY)
                        || (place.kind.name == ACCOUNT && name == MAY_ADD)
                        // Without it, none of the account's phones could register.
                        || (place.kind.name == ACCOUNT && name == "realm")
                        || (place.kind.name == LIMITS && name == OWN_CALLER_IDS)
                        // Changing a number's settings must not take it out of service.
                        || (place.kind.name == NUMBER && name == "state")
                });
            }
            merge(&mut after, data.clone());
            secret_urls::restore(&before, &mut after);
            if place.kind.name == NUMBER {
                after.remove(PROVISIONAL);
            }
            correct(place.kind.fields, &mut after);
            self.tidy_callbacks(place, &mut after).await?;
            rights.check_change(place.kind, &before, &after)?;
            check(place.kind, &before, &after)?;
            check_from_above(&requester.caller, place, &before, &after)?;
            self.check_may_permit(&requester.caller, &before, &after).await?;
            self.check_ratedeck(&requester.caller, place, &before, &after).await?;
            if place.kind.name == LIMITS {
                self.check_caller_ids(&requester.caller, &before, &after).await?;
            }
            check_claims(place.kind, &before, &after)?;
            self.check_site(place.account, &before, &after).await?;
            self.check_effects(place, &before, &after).await?;
            self.check_mac(scrutiny, place, [&before, &after]).await?;
            self.check_phone_config(place.kind.name, &before, &after)?;
            self.check_references(rights, place, &before, &after).await?;
            self.check_new_numbers(place.account, place.kind.name, &before, &after).await?;
            self.judge_write(scrutiny, place, (Some(&before), &after), lost.clone()).await?;
            self.tidy_new_numbers(place, &before, &mut after).await?;
            self.complete(place.account, place.kind.name, Some(&before), &mut after).await?;
            let names = changed_names(&before, &after);
            if names.is_empty() {
                return self.read(rights, place).await;
            }
            let renumbering = self.renumbering(place.account, &before, &after).await;
            Box::pin(self.warn_of_lost_numbers(requester, place, &renumbering)).await?;
            if scrutiny.is_dry_run {
                return self.rehearse(scrutiny, place, Some(&*entry), after).await;
            }
            self.count_change(&requester.caller, entry.json.len(), &after)?;
            self.count_history(&requester.caller, place, &entry).await?;
            self.retire_extensions(place.account, &renumbering).await?;
            after.insert("pvt_modified".into(), (self.now_ms()? / 1_000 + GREGORIAN_S).into());
            let replace =
                Write::new(database_of(place.account), place.id, fipple_crdt::Edit::Replace(after));
            // Writes only if nobody has changed the document since it was checked.
            let action = if edit == Edit::Patch { "patch" } else { "replace" };
            let replace = Write { expected: Some(entry.revision), ..replace };
            match self.write_audited(requester, place, (action, names), replace).await {
                Err(Error::Documents(fipple_crdt::Error::Changed { .. })) => {}
                Err(error) => return Err(refusal(error, place)),
                Ok(()) => {
                    let (all, spared) = ([renumbering], Default::default());
                    self.follow_renumbering(requester, place.account, &all, &spared).await;
                    return self.read(rights, place).await;
                }
            }
        }
        Err(Rejection::TooManyRequests.into())
    }

    /// Deletes a document, and returns its last state.
    ///
    /// # Errors
    /// [`Rejection`], or if the document cannot be written.
    pub async fn delete(
        &self,
        requester: &Requester,
        rights: &Rights,
        place: Place<'_>,
        expected: Option<Revision>,
    ) -> Result<Shown, Error> {
        let shown = self.read(rights, place).await?;
        let is_fixed = place.kind.naming == Naming::ReadOnly
            && ![RECORDING, SMS_OPT_OUT, TASK].contains(&place.kind.name);
        if *rights != Rights::All || is_fixed {
            return Err(Rejection::Forbidden.into());
        }
        if expected.is_some_and(|expected| expected.to_string() != shown.revision) {
            let Shown { data, revision } = shown;
            let existing = requester.caller.masked(data);
            return Err(Rejection::Changed { requested: Value::Null, existing, revision }.into());
        }
        check_from_above(&requester.caller, place, &Map::new(), &Map::new())?;
        match place.kind.name {
            USER => self.disable_phones(&requester.unchecked(), place).await?,
            RATEDECK => self.check_unused(place).await?,
            _ => {}
        }
        if requester.scrutiny.is_dry_run {
            return Ok(shown);
        }
        if place.kind.name == CALLFLOW {
            let before = self.stored(rights, place).await?;
            let renumbering = self.renumbering(place.account, &before, &Map::new()).await;
            self.retire_extensions(place.account, &renumbering).await?;
        }
        let write = Write::new(database_of(place.account), place.id, fipple_crdt::Edit::Delete);
        let write = Write { expected, ..write };
        self.write_audited(requester, place, ("delete", Vec::new()), write)
            .await
            .map_err(|error| refusal(error, place))?;
        self.delete_attachments(requester, place).await?;
        Ok(shown)
    }

    /// Without their user, they would go on calling at the account's expense, and without his
    /// restrictions.
    async fn disable_phones(&self, requester: &Requester, user: Place<'_>) -> Result<(), Error> {
        let kind = type_of_collection("devices").ok_or(Rejection::Forbidden)?;
        let own = Rights::Own(user.id.to_owned());
        for id in self.all_of(&own, user.account, kind).await?.keys() {
            let place = Place { kind, id, ..user };
            let disabled = Map::from_iter([("enabled".to_owned(), false.into())]);
            self.change(requester, &Rights::All, place, Edit::Patch, disabled, None).await?;
        }
        Ok(())
    }
}

pub(super) fn unknown(place: Place<'_>) -> Rejection {
    Rejection::Unknown(format!("{} {:?}", place.kind.name, place.id))
}

/// Checks the fields of a document. Encrypted secrets are checked as `(secret)`.
fn check(
    kind: &Type,
    before: &Map<String, Value>,
    after: &Map<String, Value>,
) -> Result<(), Rejection> {
    let [before, after] = [before, after].map(|fields| Value::Object(fields.clone()));
    if let Some(path) = newly_sealed(&before, &after) {
        let why = "only a node can encrypt a value: remove `$sealed`";
        return Err(Rejection::Invalid(Problems::one(&path, "forbidden", why)));
    }
    let [before, after] = [before, after].map(redacted);
    let Some(shown) = after.as_object() else { return Ok(()) };
    let problems = validate(kind.fields, shown).only_new(Some([&before, &after])).or_none();
    let useless = || {
        let [had, has] = [&before, &after]
            .map(|it| useless_steps(Callflow::of(it).first_step().unwrap_or_default()));
        let new = has.into_iter().find(|why| !had.contains(why))?;
        (kind.name == CALLFLOW).then(|| Problems::one("flow", "invalid", new))
    };
    let ignored = || {
        let before = before.as_object().filter(|_| kind.name == RESOURCE)?;
        let had = carrier_problems(before);
        let (field, why) = carrier_problems(shown).into_iter().find(|one| !had.contains(one))?;
        Some(Problems::one(field, "invalid", why))
    };
    let unheard = || {
        let (field, why) = webhook_problem(&before, &after).filter(|_| kind.name == "webhook")?;
        Some(Problems::coded(field, "invalid", why))
    };
    let unlocatable = || {
        let (field, why) = location::problem(&before, &after)?;
        Some(Problems::one(&field, "invalid", why))
    };
    let misspelled = || {
        let (field, why) = fipple_model::new_typo(before.as_object()?, after.as_object()?)?;
        Some(Problems::one(&field, "invalid", why))
    };
    problems
        .or_else(misspelled)
        .or_else(unlocatable)
        .or_else(unheard)
        .or_else(useless)
        .or_else(ignored)
        .map_or(Ok(()), |problems| Err(Rejection::Invalid(problems)))
}

/// Why steps of a flow can never work.
fn useless_steps(step: Step<'_>) -> Vec<String> {
    let own = step.written_data().and_then(|data| useless_step(step.module(), data));
    own.into_iter().chain(step.children().flat_map(|(_, child)| useless_steps(child))).collect()
}

/// The fields whose values only one document can have: the kinds that do not declare them would
/// keep them from those that do.
const CLAIMING_FIELDS: [&str; 3] = ["realm", "numbers", "mailbox"];

/// Refuses new values of such fields in other kinds of documents.
fn check_claims(
    kind: &Type,
    before: &Map<String, Value>,
    after: &Map<String, Value>,
) -> Result<(), Rejection> {
    let has = |kind: &Type, name: &str| kind.fields.iter().any(|field| field.name == name);
    let is_new = |name: &&str| after.get(*name).is_some() && before.get(*name) != after.get(*name);
    let wrong = CLAIMING_FIELDS.into_iter().find(|name| !has(kind, name) && is_new(name));
    wrong.map_or(Ok(()), |name| {
        let owners = TYPES.iter().find(|kind| has(kind, name)).map_or("others", |kind| kind.many);
        let why = format!("only {owners} have this field");
        Err(Rejection::Invalid(Problems::one(name, "forbidden", &why)))
    })
}

fn public_names(fields: &Map<String, Value>) -> Vec<String> {
    fields.keys().filter(|name| !is_private(name)).cloned().collect()
}

/// The names of the fields that differ, as clients know them.
pub(super) fn changed_names(
    before: &Map<String, Value>,
    after: &Map<String, Value>,
) -> Vec<String> {
    let all: std::collections::BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let changed = all.into_iter().filter(|name| before.get(*name) != after.get(*name));
    let public = changed.filter_map(|name| match name.as_str() {
        super::credentials::LOGIN => Some("password".to_owned()),
        name => (!is_private(name)).then(|| name.to_owned()),
    });
    public.collect()
}

/// Turns an error of the document store into one that reveals nothing about other accounts.
pub(super) fn refusal(error: Error, place: Place<'_>) -> Error {
    match error {
        Error::Documents(fipple_crdt::Error::Taken { index, value, database, document }) => {
            let field = match index.as_str() {
                "sip_username" => "sip.username",
                "number" => "numbers",
                "account_name" => "name",
                "plain_realm" if place.kind.name == WHITELABEL => "domain",
                "plain_realm" => "realm",
                "plain_username" => "username",
                "phone_number" => return Rejection::Exists(format!("phone number {value}")).into(),
                other => other,
            };
            let holder = (database == database_of(place.account)).then_some(document.as_str());
            Rejection::taken_by(field, &value, holder).into()
        }
        Error::Documents(fipple_crdt::Error::AlreadyExists { .. }) => {
            Rejection::Exists(format!("{} {}", place.kind.name, place.id)).into()
        }
        Error::Documents(fipple_crdt::Error::NotFound { .. }) => unknown(place).into(),
        Error::Documents(fipple_crdt::Error::InvalidDocument { reason, .. })
            if place.kind.name == CALLFLOW && reason == fipple_crdt::TOO_DEEP =>
        {
            let why = "has too many steps in a row: let a step `callflow` continue in another one";
            Rejection::Invalid(Problems::one("flow", "invalid", why)).into()
        }
        Error::Documents(fipple_crdt::Error::InvalidDocument { reason, .. }) => {
            Rejection::Invalid(Problems::one("data", "invalid", reason)).into()
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields(value: Value) -> Map<String, Value> {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn clients_can_neither_see_nor_write_private_fields() {
        let stored = fields(json!({
            "name": "Desk",
            "pvt_type": "device",
            "pvt_created": 1,
            "sip": { "password": { "$sealed": "x" } },
        }));
        let shown = show("d", stored);
        let expected = json!({
            "id": "d", "name": "Desk", "sip": { "password": "(secret)" },
            "_read_only": { "created": 1, "modified": null },
        });
        assert_eq!(shown, expected);
        let back = sent(super::super::types::type_of_collection("devices").unwrap(), fields(shown));
        assert_eq!(
            Value::Object(back),
            json!({ "name": "Desk", "sip": { "password": "(secret)" } })
        );
        let echoed = without_secrets(json!({ "sip": { "password": "open", "username": "desk" } }));
        assert_eq!(echoed, json!({ "sip": { "password": "(secret)", "username": "desk" } }));
    }

    #[test]
    fn a_patch_merges_and_null_removes() {
        let mut present = fields(json!({ "a": { "b": 1, "c": 2 }, "d": [1], "e": 1 }));
        merge(
            &mut present,
            fields(json!({ "a": { "b": null, "f": { "g": null, "h": 3 } }, "d": [2], "e": null })),
        );
        assert_eq!(Value::Object(present), json!({ "a": { "c": 2, "f": { "h": 3 } }, "d": [2] }));
    }

    #[test]
    fn the_error_for_a_taken_value_does_not_name_its_owner() {
        let kind = super::super::types::type_of_collection("devices").unwrap();
        let taken = fipple_crdt::Error::Taken {
            index: "sip_username".into(),
            value: "desk".into(),
            database: "account.secret".into(),
            document: "theirs".into(),
        };
        let said = refusal(taken.into(), Place { account: "a", kind, id: "d" });
        let Error::Rejected(Rejection::Invalid(problems)) = said else { panic!("{said}") };
        let unique = json!({ "message": "already in use", "cause": "desk" });
        let expected = json!({ "sip.username": { "unique": unique } });
        assert_eq!(problems.to_json(), expected);
    }

    #[test]
    fn in_the_same_account_it_does() {
        let kind = type_of_collection("devices").unwrap();
        let [index, value, database, document] =
            ["sip_username", "desk", "account.a", "old"].map(str::to_owned);
        let taken = fipple_crdt::Error::Taken { index, value, database, document };
        let said = refusal(taken.into(), Place { account: "a", kind, id: "d" }).to_string();
        assert!(said.contains("sip.username: already in use by the document old"), "{said}");
    }
}
