//! Tests of people, on a single node.

use serde_json::Value;

use super::super::tests::{Lab, by, fields, kind, lab, rejection};
use super::super::{Caller, Edit, Place};
use super::*;

struct Company {
    lab: Lab,
    id: String,
}

impl Company {
    async fn new(name: &str) -> Self {
        let lab = lab(name);
        let account = fields(json!({ "name": name, "timezone": "Europe/Berlin" }));
        let shown = lab.create_account(&by(Caller::Operator), None, account).await.unwrap();
        Self { id: shown.data["id"].as_str().unwrap().to_owned(), lab }
    }

    async fn save(&self, id: Option<&str>, wanted: Value) -> Result<Value, Error> {
        let (requester, wanted) = (by(Caller::Operator), serde_json::from_value(wanted).unwrap());
        let saved = self.lab.save_person(&requester, &self.id, id, wanted).await?;
        Ok(json!(self.lab.person(&Rights::All, &self.id, &saved.id).await?))
    }

    /// Adds somebody with this first name, and returns the ID.
    async fn add(&self, name: &str, mut wanted: Value) -> String {
        (wanted["first_name"], wanted["last_name"]) = (name.into(), "Roth".into());
        self.save(None, wanted).await.unwrap()["id"].as_str().unwrap().to_owned()
    }

    async fn create(&self, collection: &str, data: Value) -> String {
        let (requester, kind) = (by(Caller::Operator), kind(collection));
        let shown = self.lab.create(&requester, &Rights::All, &self.id, kind, None, fields(data));
        shown.await.unwrap().data["id"].as_str().unwrap().to_owned()
    }

    async fn patch(&self, collection: &str, id: &str, data: Value) {
        let place = Place { account: &self.id, kind: kind(collection), id };
        let (requester, data) = (by(Caller::Operator), fields(data));
        self.lab.change(&requester, &Rights::All, place, Edit::Patch, data, None).await.unwrap();
    }

    /// The documents of a kind, by their IDs.
    async fn all(&self, collection: &str) -> Value {
        json!(self.lab.all_of(&Rights::All, &self.id, kind(collection)).await.unwrap())
    }

    async fn only(&self, collection: &str) -> (String, Value) {
        let Value::Object(all) = self.all(collection).await else { unreachable!() };
        assert_eq!(all.len(), 1, "{all:?}");
        all.into_iter().next().unwrap()
    }

    async fn everything(&self) -> Vec<Value> {
        let mut all = Vec::new();
        for collection in ["users", "devices", "vmboxes", "callflows"] {
            all.push(self.all(collection).await);
        }
        all
    }
}

#[tokio::test]
async fn a_new_person_has_a_phone_a_mailbox_and_numbers_that_lead_there() {
    let company = Company::new("people-new").await;
    let id =
        company.add("Eva", json!({ "numbers": ["030 23125 101"], "may_call": "inside" })).await;
    let ((mailbox, stored), (_, callflow)) =
        (company.only("vmboxes").await, company.only("callflows").await);
    assert_eq!(callflow["numbers"], json!(["101", "+493023125101"]));
    assert_eq!(callflow["flow"]["data"]["id"], id);
    assert_eq!(callflow["flow"]["children"]["_"]["data"]["id"], mailbox);
    assert_eq!((&stored["mailbox"], &stored["owner_id"]), (&json!("101"), &json!(id)));
    let (phone, _) = company.only("devices").await;
    let login = company.lab.phone_login(&company.id, &phone).await.unwrap();
    assert_eq!((&*login.username, login.password.len()), ("101", 16));
    let (_, user) = company.only("users").await;
    assert_eq!(user["caller_id"]["external"]["number"], "+493023125101");
    assert_eq!(user["call_restriction"]["mobile"]["action"], "deny");
    assert!(user["call_restriction"]["emergency"].is_null());
}

#[tokio::test]
async fn free_extensions_skip_the_emergency_numbers_of_the_country() {
    let company = Company::new("people-extensions").await;
    for _ in 0..11 {
        company.add("Eva", json!({ "phone": false, "voicemail": false })).await;
    }
    let people = company.lab.people(&Rights::All, &company.id, &Query::first(50)).await.unwrap();
    let mut all: Vec<_> =
        people.entries.iter().filter_map(|one| one["extension"].as_str()).collect();
    all.sort_unstable();
    assert_eq!(all[8..], ["109", "111", "113"]);
}

#[tokio::test]
async fn nothing_changes_if_anything_is_refused() {
    let company = Company::new("people-refused").await;
    let eva = company.add("Eva", json!({ "phone": false, "numbers": ["+493023125101"] })).await;
    // The phone is written last.
    company.patch("limits", "limits", json!({ "quantities": { "devices": 0 } })).await;
    let without_secrets = |all: Vec<Value>| fipple_store::documents::redacted(json!(all));
    let before = without_secrets(company.everything().await);
    for (mut wanted, said) in [
        (json!({}), "at most 0 devices"),
        (json!({ "extension": "101" }), "101 belongs to Eva Roth"),
        (json!({ "extension": "110" }), "emergency number"),
        (json!({ "numbers": ["030 23125 101"] }), "belongs to Eva Roth"),
        (json!({ "numbers": ["abc"] }), "not a phone number"),
        (json!({ "email": "jan" }), "an email address"),
        (json!({ "username": "jan", "password": "short" }), "at least 10"),
    ] {
        (wanted["first_name"], wanted["last_name"]) = ("Jan".into(), "Weber".into());
        let refusal = rejection(company.save(None, wanted).await).to_string();
        assert!(refusal.contains(said), "{refusal}");
    }
    let change = json!({ "first_name": "Eve", "extension": "200", "phone": true });
    rejection(company.save(Some(&eva), change).await);
    assert_eq!(without_secrets(company.everything().await), before);
}

#[tokio::test]
async fn a_change_reaches_all_documents_and_keeps_the_phone_connected() {
    let company = Company::new("people-change").await;
    let id = company.add("Eva", json!({ "numbers": ["+493023125101"] })).await;
    let (_, before) = company.only("devices").await;
    let change =
        json!({ "last_name": "Berg", "extension": "200", "numbers": [], "voicemail": false });
    let person = company.save(Some(&id), change).await.unwrap();
    assert_eq!((&person["extension"], &person["voicemail"]), (&json!("200"), &json!(false)));
    for collection in ["devices", "vmboxes", "callflows"] {
        assert_eq!(company.only(collection).await.1["name"], "Eva Berg");
    }
    assert_eq!(company.only("devices").await.1["sip"], before["sip"]);
    assert_eq!(company.only("vmboxes").await.1["mailbox"], "200");
    let caller_id = json!({ "internal": { "number": "200" }, "external": {} });
    assert_eq!(company.only("users").await.1["caller_id"], caller_id);
    let person = company.save(Some(&id), json!({ "voicemail": true })).await.unwrap();
    assert_eq!(person["voicemail"], true);
    company.only("vmboxes").await;
    let next = company.add("Jan", json!({ "extension": "101" })).await;
    let next = json!(company.lab.person(&Rights::All, &company.id, &next).await.unwrap());
    assert_eq!(next["phones"][0]["username"], "101-2");
}

#[tokio::test]
async fn removing_a_person_removes_all_of_his_and_nothing_of_others() {
    let company = Company::new("people-removal").await;
    let eva = company.add("Eva", json!({})).await;
    let ((mailbox, _), (phone, _)) = (company.only("vmboxes").await, company.only("devices").await);
    let jan = company.add("Jan", json!({})).await;
    let [own, shared] = [
        company.create("media", json!({ "name": "Own" })).await,
        company.create("media", json!({ "name": "Shared" })).await,
    ];
    company.patch("vmboxes", &mailbox, json!({ "media": { "name": own, "busy": shared } })).await;
    company.create("menus", json!({ "name": "Menu", "media": { "greeting": shared } })).await;
    let (documents, database) = (company.lab.documents(), format!("account.{}", company.id));
    documents.put(&database, "message", json!({ "mailbox_id": mailbox })).await.unwrap();
    company
        .create("groups", json!({ "name": "Sales", "endpoints": { &phone: {}, &jan: {} } }))
        .await;
    let queue = company.create("queues", json!({ "name": "Support" })).await;
    company.patch("users", &eva, json!({ "queues": [queue] })).await;
    let members = json!({ "endpoints": [{ "id": eva }, { "id": jan }] });
    let ring = json!({ "module": "ring_group", "data": members });
    let all = company.create("callflows", json!({ "name": "All", "flow": ring })).await;
    let ring = json!({ "module": "user", "data": { "id": eva } });
    let main = company.create("callflows", json!({ "numbers": ["100"], "flow": ring })).await;

    let removed = company
        .lab
        .remove_person(&by(Caller::Operator), &company.id, &eva, Default::default())
        .await;
    let removed = json!(removed.unwrap());
    let named = removed["named_by"].as_array().unwrap().iter();
    let mut named: Vec<_> =
        named.map(|one| (one["name"].as_str().unwrap(), one["needs_attention"] == true)).collect();
    named.sort_unstable();
    assert_eq!(named, [("100", true), ("All", false), ("Sales", false), ("Support", true)]);
    assert_eq!(removed["deleted_messages"], 1);
    assert!(documents.get(&database, "message").await.unwrap().is_none());
    assert_eq!(company.only("users").await.0, jan);
    for collection in ["devices", "vmboxes"] {
        assert_eq!(company.only(collection).await.1["owner_id"], jan);
    }
    assert_eq!(company.only("media").await.0, shared);
    assert_eq!(company.only("groups").await.1["endpoints"], json!({ &jan: {} }));
    let callflows = company.all("callflows").await;
    assert_eq!(callflows[&all]["flow"]["data"]["endpoints"], json!([{ "id": jan }]));
    assert!(callflows[&main].is_object() && callflows.as_object().unwrap().len() == 3);
}

#[tokio::test]
async fn deleting_only_the_user_disables_his_phone_and_no_other() {
    let company = Company::new("people-user-deleted").await;
    let (eva, jan) = (company.add("Eva", json!({})).await, company.add("Jan", json!({})).await);
    let place = Place { account: &company.id, kind: kind("users"), id: &eva };
    company.lab.delete(&by(Caller::Operator), &Rights::All, place, None).await.unwrap();
    let phones = company.all("devices").await;
    let is_enabled = |owner: &str| {
        let mut all = phones.as_object().unwrap().values();
        all.find(|phone| phone["owner_id"] == owner).unwrap()["enabled"] != false
    };
    assert_eq!([is_enabled(&eva), is_enabled(&jan)], [false, true]);
}

#[tokio::test]
async fn only_a_new_pin_opens_a_locked_mailbox() {
    let company = Company::new("people-locked").await;
    company.add("Eva", json!({})).await;
    let (id, _) = company.only("vmboxes").await;
    company.patch("vmboxes", &id, json!({ "locked_until": 99_999_999_999_u64 })).await;
    company.patch("vmboxes", &id, json!({ "name": "Eve", "pin": "(secret)" })).await;
    assert!(company.only("vmboxes").await.1["locked_until"].is_u64());
    company.patch("vmboxes", &id, json!({ "pin": "8642" })).await;
    assert_eq!(company.only("vmboxes").await.1.get("locked_until"), None);
}

#[tokio::test]
async fn an_extension_is_free_as_soon_as_it_was_changed() {
    let company = Company::new("people-swap").await;
    let eva = company.add("Eva", json!({ "extension": "200", "phone": false })).await;
    company.save(Some(&eva), json!({ "extension": "201" })).await.unwrap();
    let jan = json!({ "first_name": "Jan", "last_name": "Weber", "extension": "200" });
    assert_eq!(company.save(None, jan).await.unwrap()["extension"], "200");
}

#[tokio::test]
async fn the_example_is_added_whole_or_not_at_all() {
    let company = Company::new("people-example").await;
    let eva = company.add("Eva", json!({})).await;
    let add = async |wanted: Value| {
        let wanted = serde_json::from_value(wanted).unwrap();
        company.lab.add_example(&by(Caller::Operator), &company.id, wanted).await
    };
    // The number is checked last.
    let before = company.everything().await;
    rejection(add(json!({ "extension": "110" })).await);
    assert_eq!(company.everything().await, before);
    assert_eq!(company.all("temporal_rules").await, json!({}));

    let main = add(json!({ "number": "030 23125 100" })).await.unwrap();
    assert_eq!(main["numbers"], json!(["100", "+493023125100"]));
    assert_eq!(company.only("groups").await.1["endpoints"], json!({ eva: { "type": "user" } }));
    let rules = company.all("temporal_rules").await;
    assert!(rules.as_object().unwrap().values().any(|rule| rule["region"] == "DE"), "{rules}");
}

#[tokio::test]
async fn a_callflow_that_is_too_long_is_refused_with_a_way_out() {
    let company = Company::new("people-long-callflow").await;
    let create = async |steps: usize| {
        let step = |next| json!({ "module": "noop", "data": {}, "children": { "_": next } });
        let flow = (1..steps).fold(json!({ "module": "hangup", "data": {} }), |next, _| step(next));
        let data = fields(json!({ "numbers": [format!("2{steps}")], "flow": flow }));
        let (requester, kind) = (by(Caller::Operator), kind("callflows"));
        company.lab.create(&requester, &Rights::All, &company.id, kind, None, data).await
    };
    create(15).await.unwrap();
    assert!(rejection(create(16).await).to_string().contains("continue in another one"));
}

#[tokio::test]
async fn a_tenant_cannot_assign_itself_a_number_by_adding_a_person() {
    let Company { lab, id } = Company::new("people-numbers").await;
    let (shop, operator) = (lab.account(Some(&id), "Shop").await, by(Caller::Operator));
    let (_, token) = lab.user(&shop, "ada", "admin").await;
    let tenant = by(lab.authenticate(&token).await.unwrap());
    let numbers @ [spare, _free] = ["+13125550200", "+13125550201"];
    let kind = kind("phone_numbers");
    lab.create(&operator, &Rights::All, &id, kind, Some(spare), serde_json::Map::new())
        .await
        .unwrap();
    let person = json!({ "first_name": "Front", "last_name": "Desk", "numbers": numbers });
    let wanted = || serde_json::from_value(person.clone()).unwrap();
    let saved = lab.save_person(&tenant, &shop, None, wanted()).await.unwrap();
    assert_eq!(saved.unassigned, numbers);
    let saved = lab.save_person(&operator, &shop, Some(&saved.id), wanted()).await.unwrap();
    assert!(saved.unassigned.is_empty(), "an account above hands its spare number down");
}

#[tokio::test]
async fn the_limits_of_accounts_are_shown_beside_a_persons_own_settings() {
    let mut company = Company::new("people-limits").await;
    let parent = company.id.clone();
    let deny = |class: &str| json!({ "call_restriction": { class: { "action": "deny" } } });
    company.patch("accounts", &parent, deny("international")).await;
    company.id = company.lab.account(Some(&parent), "Shop").await;
    let id = company.add("Eva", json!({})).await;
    let shown = company.lab.person(&Rights::All, &company.id, &id).await.unwrap();
    assert_eq!((&*shown.may_call, shown.limited_to.as_deref()), ("everywhere", Some("national")));
    assert_eq!(shown.account_do_not_disturb, None);

    company.patch("accounts", &company.id, deny("national")).await;
    company.patch("accounts", &company.id, json!({ "do_not_disturb": { "enabled": true } })).await;
    let shown = company.lab.person(&Rights::All, &company.id, &id).await.unwrap();
    assert_eq!(shown.limited_to.as_deref(), Some("inside"));
    assert_eq!((shown.do_not_disturb, shown.account_do_not_disturb), (false, Some(true)));
    let shown = company.save(Some(&id), json!({ "may_call": "inside" })).await.unwrap();
    assert!(shown["limited_to"].is_null());
}
