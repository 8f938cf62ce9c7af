//! Who may write which field, and what a reference may name. The cases follow from the schema.

use std::collections::BTreeSet;

use fipple_callflow::schema::{Field, Form, Kind, Target};
use fipple_crdt::Write;
use fipple_model::{self as model, Role};
use fipple_store::documents::{SCHEMA, database_of};
use serde_json::{Value, json};

use super::rights::UNDECLARED;
use super::tests::{Lab, by, fields, kind, lab, rejection};
use super::types::{Naming, TYPES, Type};
use super::*;

const MANUAL: &str = include_str!("../../../../../docs/office/logins.md");

/// An account with the employee Ann.
struct Office {
    lab: Lab,
    account: String,
    ann: String,
    session: Session,
}

impl Office {
    async fn new(name: &str) -> Self {
        let lab = lab(name);
        let account = lab.account(None, "Office").await;
        let (ann, token) = lab.user(&account, "ann", "user").await;
        let Caller::Member(session) = lab.authenticate(&token).await.unwrap() else { panic!() };
        let office = Self { lab, account, ann, session };
        office.store("some-media", json!({ "pvt_type": "media" })).await;
        office
    }

    /// Writes a document without the API's checks.
    async fn store(&self, id: &str, document: Value) {
        let (documents, database) = (self.lab.documents(), database_of(&self.account));
        let edit = match documents.get(&database, id).await.unwrap() {
            Some(_) => fipple_crdt::Edit::Replace(fields(document)),
            None => fipple_crdt::Edit::Create(fields(document)),
        };
        documents.write(Write::new(database, id, edit)).await.unwrap();
    }

    /// Gives Ann a document of this kind, with these fields.
    async fn own(&self, kind: &'static Type, mut document: Value) -> Place<'_> {
        let id = match kind.name {
            "account" => &self.account,
            "user" => &self.ann,
            other => other,
        };
        (document["pvt_type"], document["owner_id"]) = (kind.name.into(), self.ann.clone().into());
        self.store(id, document).await;
        Place { account: &self.account, kind, id }
    }

    fn admin(&self) -> Session {
        Session { is_admin: true, ..self.session.clone() }
    }

    async fn edit(
        &self,
        session: &Session,
        place: Place<'_>,
        edit: Edit,
        data: Value,
    ) -> Result<Shown, Error> {
        let caller = Caller::Member(session.clone());
        let rights = self.lab.rights(&caller, &self.account).await?;
        self.lab.change(&by(caller), &rights, place, edit, fields(data), None).await
    }
}

fn sample(kind: &Kind) -> Value {
    match kind {
        Kind::Text { form: Form::Email, .. } => json!("ann@office.example"),
        Kind::Text { form: Form::Timezone, .. } => json!("Europe/Vienna"),
        Kind::Text { form: Form::Mac, .. } => json!("80:5e:c0:12:34:56"),
        Kind::Text { form: Form::Network, .. } => json!("192.0.2.0/24"),
        Kind::Text { form: Form::WebSocket | Form::UrlOrWebSocket, .. } => {
            json!("wss://speech.example")
        }
        Kind::Text { .. } => json!("24680"),
        Kind::Word(words) => json!(words.last()),
        Kind::Integer { max, .. } => json!(max),
        Kind::Either(kinds) => sample(&kinds[0]),
        Kind::Amount | Kind::Any => json!(1),
        Kind::Flag => json!(true),
        Kind::Object([]) => json!({ "1": {} }),
        Kind::Object(inner) => inner
            .iter()
            .filter(|field| field.is_required)
            .map(|field| (field.name, sample(&field.kind)))
            .collect(),
        Kind::Map(kind) => json!({ "1": sample(kind) }),
        Kind::List(kind) => json!([sample(kind)]),
        Kind::Step => json!({ "module": "hangup" }),
    }
}

/// The path of each innermost field, and a patch that sets it.
fn patches(declared: &[Field]) -> Vec<(String, Value)> {
    let of = |field: &Field| {
        let value = match field.kind {
            Kind::Object(inner @ [_, ..]) => {
                let nest = |(path, patch)| {
                    let mut whole = fields(sample(&field.kind));
                    whole.extend(fields(patch));
                    (format!("{}.{path}", field.name), json!({ field.name: whole }))
                };
                return patches(inner).into_iter().map(nest).collect();
            }
            _ if field.link.is_some_and(|it| it.target == Target::Document("media")) => {
                json!("some-media")
            }
            _ if field.name == "outbound_privacy" => json!("full"),
            kind => sample(&kind),
        };
        vec![(field.name.to_owned(), json!({ field.name: value }))]
    };
    declared.iter().flat_map(of).collect()
}

/// The manual is the second source, so that no field opens by a slip in its declaration.
fn is_documented_as_open(kind: &Type, path: &str) -> bool {
    let rows = MANUAL.lines().filter_map(|row| row.strip_prefix("| ")?.split_once(" | "));
    rows.filter(|(kinds, _)| kinds.contains(&format!("`{}`", kind.collection)))
        .flat_map(|(_, open)| open.split('`').skip(1).step_by(2))
        .any(|open| path == open || path.starts_with(&format!("{open}.")))
}

#[tokio::test]
async fn every_field_with_every_role() {
    let office = Office::new("fields-and-roles").await;
    let users = [None, Some(Role::Receptionist), Some(Role::Supervisor)]
        .map(|role| Session { role, ..office.session.clone() });
    let (start, mut opened) = (json!({ "username": "ann" }), 0);
    for kind in &TYPES {
        for (path, patch) in patches(kind.fields) {
            let is_open = is_documented_as_open(kind, &path);
            opened += usize::from(is_open);
            for user in &users {
                let case = format!("{:?} with {}.{path}", user.role, kind.collection);
                let place = office.own(kind, start.clone()).await;
                match office.edit(user, place, Edit::Patch, patch.clone()).await {
                    Ok(_) => assert!(is_open, "{case}"),
                    Err(error) => {
                        assert!(
                            !is_open && error.to_string().contains("not allowed"),
                            "{case}: {error}"
                        );
                    }
                }
            }
            let place = office.own(kind, start.clone()).await;
            let refusal = office.edit(&office.admin(), place, Edit::Patch, patch).await.err();
            let is_refused = refusal.is_some_and(|it| it.to_string().contains("not allowed"));
            assert_eq!(is_refused, kind.naming == Naming::ReadOnly, "{}.{path}", kind.collection);
        }
    }
    assert!(opened > 40, "{opened}");
}

#[tokio::test]
async fn a_protected_field_can_be_sent_back_but_not_left_out() {
    let office = Office::new("sent-back").await;
    for kind in TYPES.iter().filter(|kind| kind.is_self_service()) {
        let undeclared = UNDECLARED.map(|name| (name.to_owned(), json!({ name: "1" })));
        for (path, document) in patches(kind.fields).into_iter().chain(undeclared) {
            if is_documented_as_open(kind, &path) {
                continue;
            }
            let place = office.own(kind, document).await;
            let mut shown = office.lab.read(&Rights::All, place).await.unwrap().data;
            shown["ui_flags"] = json!({ "colorblind": true });
            let saved = office.edit(&office.session, place, Edit::Replace, shown.clone()).await;
            assert_eq!(saved.expect(&path).data["ui_flags"], shown["ui_flags"]);
            shown.as_object_mut().unwrap().remove(path.split('.').next().unwrap());
            let refused =
                rejection(office.edit(&office.session, place, Edit::Replace, shown).await);
            assert!(refused.to_string().contains("not allowed"), "{path}: {refused}");
        }
    }
}

#[tokio::test]
async fn no_other_spelling_turns_recording_off() {
    let office = Office::new("spellings").await;
    let place = office.own(kind("users"), json!({})).await;
    let off = json!({ "any": { "any": {} } });
    for rule in [json!({ "endpoint": off }), json!({ "account": off }), off] {
        let patch = json!({ "call_recording": rule });
        let refused = rejection(office.edit(&office.session, place, Edit::Patch, patch).await);
        assert_eq!(refused, Rejection::read_only("call_recording"));
    }
}

#[test]
fn whatever_is_read_in_a_users_document_has_a_rule() {
    let (settings, mut open) = (model::Settings::ACCESSORS, BTreeSet::new());
    for (collection, accessors) in [
        ("users", [model::User::ACCESSORS, settings].concat()),
        ("devices", [model::Device::ACCESSORS, settings].concat()),
        ("vmboxes", model::Mailbox::ACCESSORS.to_vec()),
    ] {
        let read = accessors.iter().map(|(path, _)| path.split('.').next().unwrap());
        for name in read.chain(SCHEMA.indexes.iter().map(|index| index.path[0])) {
            let is_declared = kind(collection).fields.iter().any(|field| field.name == name);
            if !is_declared && !UNDECLARED.contains(&name) && !name.starts_with("pvt_") {
                open.insert((collection, name));
            }
        }
    }
    assert_eq!(open, BTreeSet::new());
}

#[tokio::test]
async fn a_greeting_is_the_accounts_media_or_ones_own() {
    let office = Office::new("greetings").await;
    office.store("own", json!({ "pvt_type": "media", "owner_id": office.ann })).await;
    office.store("bobs", json!({ "pvt_type": "media", "owner_id": "bob" })).await;
    for kind in ["message", "recording", "fax"] {
        office.store(kind, json!({ "pvt_type": kind })).await;
    }
    let mut count = 0;
    for kind in TYPES.iter().filter(|kind| kind.is_self_service()) {
        let patches = patches(kind.fields).into_iter().map(|(_, patch)| patch.to_string());
        for patch in patches.filter(|patch| patch.contains("some-media")) {
            count += 1;
            for (id, expected) in [
                ("some-media", [true, true]),
                ("own", [true, true]),
                ("silence_stream://100", [true, true]),
                ("not-yet", [false, true]),
                ("bobs", [false, false]),
                ("message", [false, false]),
                ("recording", [false, false]),
                ("fax", [false, false]),
            ] {
                let patch: Value = patch.replace("some-media", id).parse().unwrap();
                for (who, may) in [office.session.clone(), office.admin()].iter().zip(expected) {
                    let place = office.own(kind, json!({})).await;
                    let saved = office.edit(who, place, Edit::Patch, patch.clone()).await;
                    assert_eq!(saved.is_ok(), may, "{patch}, admin: {}", who.is_admin);
                }
                // A stored one does not block other edits.
                let (place, other) = (office.own(kind, patch).await, json!({ "timezone": "UTC" }));
                office.edit(&office.session, place, Edit::Patch, other).await.unwrap();
            }
        }
    }
    assert_eq!(count, 6);
}

#[tokio::test]
async fn a_reference_to_another_kind_is_refused() {
    let office = Office::new("other-kinds").await;
    office.store("m", json!({ "pvt_type": "message" })).await;
    let play = json!({ "module": "play", "data": { "id": "m" } });
    for (collection, mut document) in [
        ("devices", json!({ "owner_id": "m" })),
        ("devices", json!({ "hotdesk": { "users": { "m": {} } } })),
        ("queues", json!({ "agent_order": [office.ann, "m"] })),
        ("menus", json!({ "media": { "greeting": "m" } })),
        ("callflows", json!({ "flow": { "module": "answer", "children": { "_": play } } })),
    ] {
        document["name"] = "New".into();
        let refused = rejection(office.lab.make(&office.account, collection, document).await);
        assert!(refused.to_string().contains("m is not a"), "{refused}");
    }
}
