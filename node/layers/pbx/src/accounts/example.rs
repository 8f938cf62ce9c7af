//! An example company: a main number with hours, holidays, night service, a menu and a mailbox.

use fipple_base::{Error, message};
use fipple_callflow::REGIONS;
use fipple_cluster::OFFICES_FORMAT;
use fipple_model::Account;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::numbers::is_number;
use super::people::draft::Draft;
use super::types::type_of_collection;
use super::{Accounts, Place, Problems, Rejection, Requester, Rights};

/// The star codes that switch night service on and off.
const NIGHT_CODES: [(&str, &str); 2] = [("*80", "enable"), ("*81", "disable")];

/// Night service that is still on ends before the office opens. In seconds after midnight.
const NIGHT_END: u32 = 6 * 3_600;

/// Monday to Friday from 9:00 to 17:00, with an hour for lunch. In minutes after midnight.
const OPEN: [(u32, u32); 2] = [(9 * 60, 12 * 60 + 30), (13 * 60 + 30, 17 * 60)];

const RING_SECONDS: u32 = 20;

/// How long callers wait in the queue before the mailbox answers, in seconds.
const WAIT_SECONDS: u32 = 180;

/// What a client can choose.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Example {
    /// Of the main number and its mailbox. By default 100, or 200 where 100 is an emergency number.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    extension: Option<String>,
    /// The number that people outside call.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    number: Option<String>,
    /// Of the names: en or de. By default the account's.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    language: Option<String>,
}

/// What the example is made for.
struct Company {
    extension: String,
    number: Option<String>,
    /// Whose holidays it has.
    region: &'static str,
    users: Vec<String>,
    is_german: bool,
    /// Whether all nodes know a mailbox's members, reception and the end of night service.
    is_upgraded: bool,
}

impl Accounts {
    /// Adds the example to an account, all or nothing. Returns the callflow of the main number.
    ///
    /// # Errors
    /// [`Rejection`], such as for an extension that is taken.
    pub async fn add_example(
        &self,
        requester: &Requester,
        account: &str,
        Example { extension, number, language }: Example,
    ) -> Result<Value, Error> {
        let mut number = number.filter(|number| !number.trim().is_empty());
        if let Some(written) = &mut number {
            requester.scrutiny.judge_number("number", written)?;
            *written = self.number_meant(account, written.trim()).await?;
            if !is_number(written) {
                let why =
                    message!("{0} is not a phone number: write it like +14155550100", written);
                return Err(Rejection::Invalid(Problems::coded("number", "pattern", why)).into());
            }
        }
        let kind = |collection: &str| type_of_collection(collection).ok_or(Rejection::Forbidden);
        let fields = self.stored(&Rights::All, Place::of_account(account)).await?;
        let country = crate::emergency_numbers::country(&fields);
        let mut regions = REGIONS.iter().map(|(code, _)| *code);
        let usual =
            if crate::emergency_numbers::is_emergency("100", &country) { "200" } else { "100" };
        let company = Company {
            extension: extension.filter(|it| !it.is_empty()).unwrap_or_else(|| usual.to_owned()),
            number,
            region: regions.find(|code| code.split('-').next() == Some(&country)).unwrap_or(""),
            users: self.all_of(&Rights::All, account, kind("users")?).await?.into_keys().collect(),
            is_upgraded: self.documents().members_behind(OFFICES_FORMAT).is_empty(),
            is_german: language
                .as_deref()
                .or(Account::new(account, &fields).settings().language())
                .is_some_and(|tag| tag.starts_with("de")),
        };
        let mut draft = Draft::new(self, requester, account);
        let written = company.write(&mut draft).await;
        let id = draft.finish(written).await?;
        let (own, mut change) = (Account::new(account, &fields), Map::new());
        if let Some(number) = company.number
            && own.settings().caller_id("external").number.is_empty()
        {
            change.insert("caller_id".into(), json!({ "external": { "number": number } }));
        }
        if company.is_upgraded
            && own.operator_number().is_none()
            && !self.has_callflow(account, "0").await?
        {
            change.insert("operator_number".into(), company.extension.into());
        }
        if !change.is_empty() {
            let place = Place::of_account(account);
            self.change(requester, &Rights::All, place, super::Edit::Patch, change, None).await?;
        }
        let place = Place { account, kind: kind("callflows")?, id: &id };
        Ok(self.read(&Rights::All, place).await?.data)
    }
}

fn step(module: &str, data: Value, next: Option<&Value>) -> Value {
    let children: Map<_, _> = next.map(|next| ("_".to_owned(), next.clone())).into_iter().collect();
    json!({ "module": module, "data": data, "children": children })
}

impl Company {
    fn name(&self, english: &'static str, german: &'static str) -> &'static str {
        if self.is_german { german } else { english }
    }

    /// Returns the ID of the callflow.
    async fn write(&self, draft: &mut Draft<'_>) -> Result<String, Error> {
        let name = self.name("Main number", "Zentrale");
        let members = self.is_upgraded.then_some(&self.users);
        let mailbox = json!({ "name": name, "mailbox": self.extension, "members": members });
        let mailbox = draft.write("vmboxes", None, mailbox).await?;
        let message = step("voicemail", json!({ "id": mailbox }), None);
        let greeting =
            json!({ "name": self.name("Closed", "Geschlossen"), "prompt_id": "office-closed" });
        let greeting = draft.write("media", None, greeting).await?;
        let closed = step("play", json!({ "id": greeting }), Some(&message));
        let menu = self.write_menu(draft, &message).await?;
        let (night, open) = (self.write_night(draft).await?, self.write_hours(draft).await?);
        let holidays = json!({
            "name": self.name("Holidays", "Feiertage"), "cycle": "holidays", "region": self.region,
        });
        let holidays = draft.write("temporal_rules", None, holidays).await?;
        let flow = json!({
            "module": "temporal_route",
            "data": { "rules": [night, holidays, open] },
            "children": { open: menu, "_": closed, night: closed, holidays: closed },
        });
        let numbers: Vec<_> = std::iter::once(&self.extension).chain(&self.number).collect();
        let callflow = json!({ "name": name, "numbers": numbers, "flow": flow });
        draft.write("callflows", None, callflow).await
    }

    /// 1 rings everybody, and 2 leads to a queue. Returns the step.
    async fn write_menu(&self, draft: &mut Draft<'_>, message: &Value) -> Result<Value, Error> {
        let members = self.users.iter().map(|id| (id.clone(), json!({ "type": "user" })));
        let group = json!({
            "name": self.name("Sales", "Vertrieb"), "endpoints": members.collect::<Map<_, _>>(),
        });
        let group = draft.write("groups", None, group).await?;
        let group = json!({ "id": group, "endpoint_type": "group", "timeout": RING_SECONDS });
        let data = json!({ "endpoints": [group], "timeout": RING_SECONDS });
        let ring = step("ring_group", data, Some(message));
        let queue = json!({
            "name": "Support", "connection_timeout": WAIT_SECONDS, "enter_when_empty": false,
        });
        let queue = draft.write("queues", None, queue).await?;
        let name = self.name("Welcome", "Begrüßung");
        let greeting = json!({ "name": name, "prompt_id": "office-menu" });
        let greeting = draft.write("media", None, greeting).await?;
        let menu = json!({ "name": name, "media": { "greeting": greeting } });
        let menu = draft.write("menus", None, menu).await?;
        let wait = step("acdc_member", json!({ "id": queue }), Some(message));
        let children = json!({ "1": ring, "2": wait, "timeout": ring });
        Ok(json!({ "module": "menu", "data": { "id": menu }, "children": children }))
    }

    /// Returns the ID of the set of rules.
    async fn write_hours(&self, draft: &mut Draft<'_>) -> Result<String, Error> {
        let (name, mut rules) = (self.name("Open", "Geöffnet"), Vec::new());
        for (from, until) in OPEN {
            let rule = json!({
                "name": name,
                "cycle": "weekly",
                "wdays": ["monday", "tuesday", "wednesday", "thursday", "friday"],
                "time_window_start": from * 60,
                "time_window_stop": until * 60,
            });
            rules.push(draft.write("temporal_rules", None, rule).await?);
        }
        let set = json!({ "name": name, "temporal_rules": rules });
        draft.write("temporal_rules_sets", None, set).await
    }

    /// A rule without a day, which applies only while it is switched on. Returns its ID.
    async fn write_night(&self, draft: &mut Draft<'_>) -> Result<String, Error> {
        let name = self.name("Night service", "Nachtschaltung");
        let end = self.is_upgraded.then_some(NIGHT_END);
        let rule = json!({ "name": name, "cycle": "date", "enabled": false, "reset_time": end });
        let rule = draft.write("temporal_rules", None, rule).await?;
        for (code, action) in NIGHT_CODES {
            let callflow = json!({
                "name": name,
                "numbers": [code],
                "featurecode": { "name": format!("temporal_route[{action}]"), "number": code },
                "flow": step("temporal_route", json!({ "action": action, "rules": [rule] }), None),
            });
            draft.write("callflows", None, callflow).await?;
        }
        Ok(rule)
    }
}

#[cfg(test)]
fipple_schemas::generate!("example", reads: [Example]);
