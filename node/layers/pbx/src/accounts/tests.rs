//! Tests of accounts on a single node.

use std::collections::BTreeSet;

use fipple_base::testing::TestDirectory;
use fipple_cluster::found;
use serde_json::{Map, Value, json};

use super::types::{Type, type_of_collection};
use super::*;

/// Accounts, and the data directory that they are in.
pub(super) struct Lab {
    accounts: Accounts,
    _directory: TestDirectory,
}

impl std::ops::Deref for Lab {
    type Target = Accounts;

    fn deref(&self) -> &Accounts {
        &self.accounts
    }
}

pub(super) fn lab(name: &str) -> Lab {
    lab_on(name, |host| host)
}

/// The same on a changed machine.
pub(super) fn lab_on(name: &str, change: impl FnOnce(Host) -> Host) -> Lab {
    let directory = TestDirectory::new(name);
    let host = change(directory.host());
    let identity = found(&host, "lab", "one").unwrap();
    let node = identity.id();
    let documents = Documents::open(&host, &identity).unwrap();
    Lab { accounts: Accounts::new(host, documents, node), _directory: directory }
}

pub(super) fn kind(collection: &str) -> &'static Type {
    type_of_collection(collection).unwrap()
}

pub(super) fn fields(value: Value) -> Map<String, Value> {
    value.as_object().unwrap().clone()
}

pub(super) fn by(caller: Caller) -> Requester {
    Requester {
        caller,
        operator: None,
        request_id: "r1".into(),
        address: "192.0.2.1".into(),
        scrutiny: super::Scrutiny::default(),
    }
}

pub(super) fn rejection<T: std::fmt::Debug>(outcome: Result<T, Error>) -> Rejection {
    match outcome {
        Err(Error::Rejected(rejection)) => rejection,
        other => panic!("{other:?}"),
    }
}

impl Lab {
    pub(super) async fn account(&self, parent: Option<&str>, name: &str) -> String {
        let data = fields(json!({ "name": name }));
        let shown = self.create_account(&by(Caller::Operator), parent, data).await.unwrap();
        shown.data["id"].as_str().unwrap().to_owned()
    }

    pub(super) async fn make(
        &self,
        account: &str,
        collection: &str,
        data: Value,
    ) -> Result<Value, Error> {
        let operator = by(Caller::Operator);
        let made = self
            .create(&operator, &Rights::All, account, kind(collection), None, fields(data))
            .await;
        made.map(|shown| shown.data)
    }

    /// Creates a user and logs in. Returns the user's ID and the token.
    pub(super) async fn user(&self, account: &str, name: &str, level: &str) -> (String, String) {
        let user = json!({
            "first_name": name,
            "last_name": "Test",
            "username": name,
            "password": "secret",
            "priv_level": level,
        });
        let id =
            self.make(account, "users", user).await.unwrap()["id"].as_str().unwrap().to_owned();
        let account_name =
            self.read(&Rights::All, Place::of_account(account)).await.unwrap().data["name"].clone();
        let login = self
            .log_in(&login(account_name.as_str().unwrap(), name, "secret"), "192.0.2.1")
            .await
            .unwrap();
        (id, login.token)
    }
}

pub(super) fn login(account: &str, username: &str, password: &str) -> UserLogin {
    let credentials = format!("{:x}", md5::compute(format!("{username}:{password}")));
    UserLogin { credentials, account_name: Some(account.into()), ..UserLogin::default() }
}

#[tokio::test]
async fn admins_control_their_account_and_those_below_and_users_what_they_own() {
    let lab = lab("rights");
    let top = lab.account(None, "Top").await;
    let (below, other) = (lab.account(Some(&top), "Below").await, lab.account(None, "Other").await);
    let (_, admin) = lab.user(&top, "ada", "admin").await;
    let (bob, user) = lab.user(&top, "bob", "user").await;
    let admin = lab.authenticate(&admin).await.unwrap();
    let user = lab.authenticate(&user).await.unwrap();
    assert_eq!(lab.rights(&admin, &top).await.unwrap(), Rights::All);
    assert_eq!(lab.rights(&admin, &below).await.unwrap(), Rights::All);
    assert_eq!(lab.rights(&user, &top).await.unwrap(), Rights::Own(bob.clone()));
    // An account that exists looks like one that does not.
    for (caller, account) in
        [(&admin, &other), (&admin, &"no-such".to_owned()), (&user, &below), (&user, &other)]
    {
        assert_eq!(rejection(lab.rights(caller, account).await), Rejection::Forbidden);
    }

    let own = lab.make(&top, "devices", json!({ "name": "Own", "owner_id": bob })).await.unwrap();
    let theirs = lab.make(&top, "devices", json!({ "name": "Theirs" })).await.unwrap();
    let (rights, requester) = (Rights::Own(bob.clone()), by(user));
    let listed = lab.list(&rights, &top, kind("devices"), &Query::default()).await.unwrap();
    assert_eq!(listed.entries.len(), 1);
    let place = |device: &'static str, id| Place { account: &top, kind: kind(device), id };
    let change =
        |place, data| lab.change(&requester, &rights, place, Edit::Patch, fields(data), None);
    let own = place("devices", own["id"].as_str().unwrap());
    assert_eq!(change(own, json!({ "name": "Mine" })).await.unwrap().data["name"], "Mine");
    let theirs = place("devices", theirs["id"].as_str().unwrap());
    assert!(matches!(
        rejection(change(theirs, json!({ "name": "Mine" })).await),
        Rejection::Unknown(_)
    ));
    let myself = place("users", &bob);
    let raised = rejection(change(myself, json!({ "priv_level": "admin" })).await);
    assert_eq!(raised, Rejection::read_only("priv_level"));
    let claimed = rejection(change(myself, json!({ "numbers": ["911"] })).await);
    assert_eq!(claimed, Rejection::read_only("numbers"));
    assert_eq!(rejection(lab.delete(&requester, &rights, own, None).await), Rejection::Forbidden);
    assert_eq!(
        rejection(change(Place::of_account(&top), json!({ "name": "Mine" })).await),
        Rejection::Forbidden
    );
}

#[tokio::test]
async fn a_client_cannot_forge_an_encrypted_value() {
    let lab = lab("forged");
    let (account, operator) = (lab.account(None, "Office").await, by(Caller::Operator));
    for data in [json!({ "name": { "$sealed": "x" } }), json!({ "mine": [{ "$sealed": "x" }] })] {
        let place = Place::of_account(&account);
        let changed = lab.change(&operator, &Rights::All, place, Edit::Patch, fields(data), None);
        assert!(rejection(changed.await).to_string().contains("only a node can encrypt"));
    }
}

#[tokio::test]
async fn only_the_account_above_deletes_what_only_it_may_change() {
    let lab = lab("from-above");
    let account = lab.account(None, "Office").await;
    let (_, token) = lab.user(&account, "ada", "admin").await;
    let admin = by(lab.authenticate(&token).await.unwrap());
    let brand = lab.make(&account, "whitelabel", json!({ "domain": "a.example" })).await.unwrap();
    let place =
        Place { account: &account, kind: kind("whitelabel"), id: brand["id"].as_str().unwrap() };
    let deleted = lab.delete(&admin, &Rights::All, place, None).await;
    assert_eq!(rejection(deleted), Rejection::ForAccountAbove);
    lab.delete(&by(Caller::Operator), &Rights::All, place, None).await.unwrap();
}

#[tokio::test]
async fn values_that_must_be_unique_are_refused_if_they_are_taken() {
    let lab = lab("unique");
    let (one, two) = (lab.account(None, "One").await, lab.account(None, "Two").await);
    let twice = [
        (
            "devices",
            json!({ "name": "a", "sip": { "username": "desk", "password": "secret" } }),
            "sip.username",
        ),
        ("callflows", json!({ "numbers": ["100"], "flow": { "module": "hangup" } }), "numbers"),
        ("vmboxes", json!({ "name": "a", "mailbox": "100" }), "mailbox"),
        ("users", json!({ "first_name": "a", "last_name": "b", "username": "ada" }), "username"),
    ];
    for (collection, data, path) in twice {
        lab.make(&one, collection, data.clone()).await.unwrap();
        lab.make(&two, collection, data.clone()).await.unwrap();
        let Rejection::Invalid(problems) = rejection(lab.make(&one, collection, data).await) else {
            panic!()
        };
        assert!(problems.to_json()[path]["unique"].is_object(), "{collection}: {problems}");
    }
    let operator = by(Caller::Operator);
    let create = |data| lab.create_account(&operator, None, fields(data));
    create(json!({ "name": "Three", "realm": "a.example" })).await.unwrap();
    let taken = [
        (json!({ "name": "ONE" }), "name"),
        (json!({ "name": "Four", "realm": "a.example" }), "realm"),
    ];
    for (data, path) in taken {
        let Rejection::Invalid(problems) = rejection(create(data).await) else { panic!() };
        assert!(problems.to_json()[path]["unique"].is_object(), "{problems}");
    }
    let number = |account| {
        lab.create(
            &operator,
            &Rights::All,
            account,
            kind("phone_numbers"),
            Some("+14155550100"),
            Map::new(),
        )
    };
    number(&one).await.unwrap();
    assert!(matches!(rejection(number(&two).await), Rejection::Exists(_)));
}

#[tokio::test]
async fn a_change_of_an_outdated_revision_returns_both_versions() {
    let lab = lab("stale");
    let account = lab.account(None, "Office").await;
    let desk =
        lab.make(&account, "devices", json!({ "name": "Desk", "colour": "red" })).await.unwrap();
    let place =
        Place { account: &account, kind: kind("devices"), id: desk["id"].as_str().unwrap() };
    let seen = lab.read(&Rights::All, place).await.unwrap();
    let expected = seen.revision.parse().ok();
    let operator = by(Caller::Operator);
    let change =
        |edit, data| lab.change(&operator, &Rights::All, place, edit, fields(data), expected);
    change(Edit::Patch, json!({ "name": "Reception" })).await.unwrap();
    let late = rejection(
        change(Edit::Replace, json!({ "name": "Lobby", "sip": { "password": "secret" } })).await,
    );
    let Rejection::Changed { requested, existing, revision } = late else { panic!("{late}") };
    assert_eq!(requested, json!({ "name": "Lobby", "sip": { "password": "(secret)" } }));
    assert_eq!(
        (existing["name"].as_str(), existing["colour"].as_str()),
        (Some("Reception"), Some("red"))
    );
    assert_ne!(revision, seen.revision);
}

#[tokio::test]
async fn the_pages_of_a_list_contain_every_document_once() {
    let lab = lab("pages");
    let account = lab.account(None, "Office").await;
    let make = |number: usize| {
        lab.make(
            &account,
            "devices",
            json!({ "name": format!("d{number}"), "even": number.is_multiple_of(2) }),
        )
    };
    let made = futures_util::future::join_all((0..250).map(make)).await;
    assert!(made.iter().all(Result::is_ok));
    for (filter, expected) in [("", 250), ("filter_even", 125)] {
        let (mut seen, mut start) = (Vec::new(), None);
        loop {
            let mut pairs = vec![
                ("page_size".to_owned(), "30".to_owned()),
                (filter.to_owned(), "true".to_owned()),
            ];
            pairs.extend(start.take().map(|start| ("start_key".to_owned(), start)));
            let page = lab
                .list(&Rights::All, &account, kind("devices"), &Query::read(&pairs).unwrap())
                .await
                .unwrap();
            assert!(page.entries.len() == 30 || page.next_start_key.is_none());
            seen.extend(page.entries.iter().map(|entry| entry["id"].to_string()));
            start = page.next_start_key;
            if start.is_none() {
                break;
            }
        }
        assert_eq!(seen.len(), expected, "{filter}");
        assert!(seen.is_sorted());
        seen.dedup();
        assert_eq!(seen.len(), expected, "each document appears once");
    }
}

#[tokio::test]
async fn an_export_restores_the_account_in_any_cluster() {
    let (one, two) = (lab("export"), lab("import"));
    let account = one.account(None, "Office").await;
    one.user(&account, "ada", "admin").await;
    let device = json!({
        "name": "Desk", "sip": { "username": "desk", "password": "secret" }, "own": [1.5, null],
    });
    one.make(&account, "devices", device).await.unwrap();
    let (exported, last) = one.export(&account, None, true).await.unwrap();
    assert!(one.export(&account, last, true).await.unwrap().0.is_empty());
    let ids: Vec<_> = exported.iter().map(|one| one["fields"]["pvt_type"].clone()).collect();
    assert_eq!(ids.len(), 4, "{ids:?}");
    let operator = by(Caller::Operator);
    for (lab, outcome) in [(&two, "new"), (&one, "same"), (&two, "same")] {
        let imported = lab.import(&operator, &account, exported.clone()).await.unwrap();
        assert!(imported.iter().all(|one| one.outcome == outcome), "{imported:?}");
        assert_eq!(lab.export(&account, None, true).await.unwrap().0, exported);
    }
    two.log_in(&login("Office", "ada", "secret"), "192.0.2.1").await.unwrap();

    let hidden = one.export(&account, None, false).await.unwrap().0;
    assert!(!json!(hidden).to_string().contains(&format!("{:x}", md5::compute("ada:secret"))));
    assert!(!json!(hidden).to_string().contains("\"password\":\"secret\""));
    let imported = two.import(&operator, &account, hidden).await.unwrap();
    assert!(
        imported.iter().all(|one| one.outcome == "same"),
        "a placeholder leaves the secret as it is: {imported:?}"
    );
}

#[tokio::test]
async fn an_import_of_a_thousand_documents_is_complete() {
    let lab = lab("thousand");
    let device = |number: usize| {
        let sip = json!({ "username": format!("u{number}"), "password": "secret" });
        let fields = json!({ "pvt_type": "device", "name": "Phone", "sip": sip });
        json!({ "id": format!("d{number}"), "fields": fields })
    };
    let documents = (0..1_000).map(device).collect();
    let imported = lab.import(&by(Caller::Operator), "a1", documents).await.unwrap();
    assert_eq!(imported.len(), 1_000);
    let refused: Vec<_> = imported.iter().filter(|one| one.outcome != "new").collect();
    assert!(refused.is_empty(), "{refused:?}");
}

#[tokio::test]
async fn what_was_deleted_in_kazoo_is_not_imported() {
    let lab = lab("deleted");
    let documents = vec![
        json!({ "_id": "u1", "pvt_type": "user", "username": "ada", "pvt_deleted": true }),
        json!({ "_id": "u2", "pvt_type": "user", "username": "ada", "pvt_deleted": false }),
    ];
    let imported = lab.import(&by(Caller::Operator), "a1", documents).await.unwrap();
    let outcomes: Vec<_> = imported.iter().map(|one| (&*one.id, one.outcome)).collect();
    assert_eq!(outcomes, [("u2", "new"), ("u1", "skipped")]);
}

#[tokio::test]
async fn changes_appear_in_the_audit_log_and_in_the_feed() {
    let lab = lab("audit");
    let account = lab.account(None, "Office").await;
    let (_, token) = lab.user(&account, "ada", "admin").await;
    let requester = by(lab.authenticate(&token).await.unwrap());
    let feed = lab.feed(&account, true).unwrap();
    let now = tokio::time::Instant::now();
    let before = feed.next("0", 99, now).await.unwrap();
    let device = fields(json!({ "name": "Desk", "sip": { "password": "secret" } }));
    let made = lab
        .create(&requester, &Rights::All, &account, kind("devices"), None, device)
        .await
        .unwrap();
    let place =
        Place { account: &account, kind: kind("devices"), id: made.data["id"].as_str().unwrap() };
    lab.change(
        &requester,
        &Rights::All,
        place,
        Edit::Patch,
        fields(json!({ "name": "Lobby" })),
        None,
    )
    .await
    .unwrap();

    let audit =
        lab.list(&Rights::All, &account, kind("audit"), &Query::default()).await.unwrap().entries;
    assert_eq!(
        (audit[0]["action"].as_str(), &audit[0]["fields"]),
        (Some("patch"), &json!(["name"]))
    );
    assert_eq!(
        (audit[1]["action"].as_str(), audit[1]["by"]["name"].as_str()),
        (Some("create"), Some("ada"))
    );
    assert!(!json!(audit).to_string().contains("secret"));
    // A change that fails leaves no entry.
    let taken = json!({ "username": "ada", "password": "secret", "first_name": "A" });
    let user = (kind("users"), fields(taken));
    let refused = lab.create(&requester, &Rights::All, &account, user.0, None, user.1).await;
    assert!(matches!(rejection(refused), Rejection::Invalid(_)));
    let entries = lab.list(&Rights::All, &account, kind("audit"), &Query::default()).await.unwrap();
    assert_eq!(entries.entries.len(), audit.len());

    let changes = feed.next(&before.last_seq, 99, now).await.unwrap();
    let changed = json!(changes.results);
    assert_eq!(changed.as_array().unwrap().len(), 1, "{changed}");
    assert_eq!(changed[0]["doc"]["name"], "Lobby");
    assert!(feed.next(&changes.last_seq, 99, now).await.unwrap().results.is_empty());
    // A position from another node starts the feed again from the beginning.
    assert!(feed.next("99-another", 99, now).await.unwrap().results.len() > 1);
}

#[tokio::test]
async fn a_list_has_the_accounts_below_and_no_others() {
    let lab = lab("below");
    let top = lab.account(None, "Top").await;
    let middle = lab.account(Some(&top), "Middle").await;
    let low = lab.account(Some(&middle), "Low").await;
    let other = lab.account(None, "Other").await;
    let ids = async |below: Below<'_>| {
        let page = lab.accounts(below, &Query::default()).await.unwrap();
        let ids = page.entries.iter().map(|entry| entry["id"].as_str().unwrap().to_owned());
        ids.collect::<BTreeSet<_>>()
    };
    let set = |ids: &[&String]| ids.iter().copied().cloned().collect::<BTreeSet<_>>();
    assert_eq!(ids(Below::Everything).await, set(&[&top, &middle, &low, &other]));
    assert_eq!(ids(Below::From(&middle)).await, set(&[&middle, &low]));
    assert_eq!(ids(Below::Children(&top)).await, set(&[&middle]));
    assert_eq!(ids(Below::Descendants(&top)).await, set(&[&middle, &low]));
    lab.delete_account(&by(Caller::Operator), &low, None).await.unwrap();
    assert_eq!(ids(Below::Descendants(&top)).await, set(&[&middle]));
    assert!(ids(Below::Descendants(&other)).await.is_empty());
}

#[tokio::test]
async fn an_account_is_deleted_with_everything_in_it_but_only_after_those_below() {
    let lab = lab("deletion");
    let top = lab.account(None, "Top").await;
    let below = lab.account(Some(&top), "Below").await;
    lab.make(&below, "devices", json!({ "name": "Desk" })).await.unwrap();
    let operator = by(Caller::Operator);
    assert_eq!(
        rejection(lab.delete_account(&operator, &top, None).await),
        Rejection::HasDescendants
    );
    lab.delete_account(&operator, &below, None).await.unwrap();
    assert!(lab.documents().list(&database_of(&below), None, 9).await.unwrap().is_empty());
    lab.delete_account(&operator, &top, None).await.unwrap();
    assert_eq!(lab.accounts(Below::Everything, &Query::default()).await.unwrap().entries.len(), 0);
}

#[tokio::test]
async fn an_account_can_neither_raise_its_limits_nor_take_any_number() {
    let lab = lab("from-above");
    let parent = lab.account(None, "Reseller").await;
    let child = lab.account(Some(&parent), "Office").await;
    let (_, token) = lab.user(&parent, "ada", "admin").await;
    let above = by(lab.authenticate(&token).await.unwrap());
    let (_, token) = lab.user(&child, "bob", "admin").await;
    let own = by(lab.authenticate(&token).await.unwrap());
    let limits = Place { account: &child, kind: kind("limits"), id: "limits" };
    let patch = async |by: &Requester, place: Place<'_>, data: Value| {
        lab.change(by, &Rights::All, place, Edit::Patch, fields(data), None).await
    };
    patch(&above, limits, json!({ "calls": 2 })).await.unwrap();
    let refused = patch(&own, limits, json!({ "calls": 500 })).await;
    assert_eq!(rejection(refused), Rejection::ForAccountAbove);

    let add = async |by: &Requester, number: &str| {
        let numbers = kind("phone_numbers");
        lab.create(by, &Rights::All, &child, numbers, Some(number), Map::new()).await
    };
    assert_eq!(rejection(add(&own, "+14155550100").await), Rejection::ForAccountAbove);
    assert_eq!(rejection(add(&above, "+14155550100").await), Rejection::ForAccountAbove);
    let (account, permission) = (Place::of_account(&child), json!({ "wnm_allow_additions": true }));
    let refused = patch(&above, account, permission.clone()).await;
    assert_eq!(rejection(refused), Rejection::ForAccountAbove, "it gives only what it has");
    patch(&by(Caller::Operator), Place::of_account(&parent), permission.clone()).await.unwrap();
    add(&above, "+14155550100").await.unwrap();
    let refused = patch(&own, account, permission.clone()).await;
    assert_eq!(rejection(refused), Rejection::ForAccountAbove);
    patch(&above, account, permission).await.unwrap();
    add(&own, "+14155550101").await.unwrap();
}

#[tokio::test]
async fn a_document_cannot_claim_what_belongs_to_another_kind() {
    let lab = lab("claims");
    let account = lab.account(None, "Office").await;
    for (name, value, owners) in [
        ("realm", json!("new-customer.example"), "accounts"),
        ("numbers", json!(["911"]), "call flows"),
        ("mailbox", json!("1"), "mailboxes"),
    ] {
        let refused = lab.make(&account, "menus", json!({ "name": "Main", name: value })).await;
        let refused = rejection(refused).to_string();
        assert!(refused.contains(&format!("only {owners} have this field")), "{refused}");
    }
    let sip = json!({ "username": "102", "password": "secret77" });
    let user = json!({ "first_name": "Eve", "last_name": "Early", "sip": sip });
    lab.make(&account, "users", user).await.unwrap();
    lab.make(&account, "devices", json!({ "name": "Desk", "sip": sip })).await.unwrap();
    for name in ["Sales calls", "Former customers"] {
        let list = json!({ "name": name, "numbers": { "+14155550100": {} } });
        lab.make(&account, "blacklists", list).await.unwrap();
    }
    let flow = json!({ "numbers": ["+14155550100"], "flow": { "module": "hangup" } });
    lab.make(&account, "callflows", flow.clone()).await.unwrap();
    assert!(lab.make(&account, "callflows", flow).await.is_err());
}

#[tokio::test]
async fn the_audit_log_keeps_the_latest_entries() {
    let lab = lab("audit-surplus");
    let account = lab.account(None, "Office").await;
    for name in ["a", "b", "c", "d"] {
        lab.make(&account, "devices", json!({ "name": name })).await.unwrap();
    }
    let entries = async || {
        let query = Query::default();
        lab.list(&Rights::All, &account, kind("audit"), &query).await.unwrap().entries
    };
    let before = entries().await;
    // This node has no confirmed time, so nothing is old.
    lab.forget_old(&database_of(&account)).await.unwrap();
    lab.forget_surplus(&database_of(&account), 9).await.unwrap();
    assert_eq!(entries().await, before);
    lab.forget_surplus(&database_of(&account), 3).await.unwrap();
    assert_eq!(entries().await, before[..3]);
}

#[tokio::test]
async fn a_phone_number_can_be_written_as_people_do() {
    let lab = lab("numbers-meant");
    let account = lab.account(None, "Office").await;
    let meant = async |text: &str| lab.number_meant(&account, text).await.unwrap();
    assert_eq!(meant("(415) 555-0100").await, "+14155550100");
    assert_eq!(meant("100").await, "100");
    let place = Place::of_account(&account);
    let berlin = fields(json!({ "timezone": "Europe/Berlin" }));
    lab.change(&by(Caller::Operator), &Rights::All, place, Edit::Patch, berlin, None)
        .await
        .unwrap();
    assert_eq!(meant("030 1234567").await, "+49301234567");
}

#[tokio::test]
async fn no_new_extension_is_an_emergency_number_and_existing_ones_stay() {
    let lab = lab("emergency");
    let operator = by(Caller::Operator);
    let account = lab.account(None, "Office").await;
    let callflow = |numbers: Value| json!({ "numbers": numbers, "flow": { "module": "menu" } });
    let change = async |place: Place<'_>, edit: Edit, data: Value| {
        lab.change(&operator, &Rights::All, place, edit, fields(data), None).await
    };
    for number in ["112", "9-1-1", "0112"] {
        let refused = lab.make(&account, "callflows", callflow(json!(["100", number]))).await;
        let refused = rejection(refused).to_string();
        assert!(refused.contains("emergency number") && refused.contains("such as 2"), "{refused}");
    }
    // It is one in Germany only.
    let police = lab.make(&account, "callflows", callflow(json!(["110"]))).await.unwrap();
    let place = |id| Place { account: &account, kind: kind("callflows"), id };
    let police = place(police["id"].as_str().unwrap());
    let berlin = json!({ "timezone": "Europe/Berlin" });
    change(Place::of_account(&account), Edit::Patch, berlin).await.unwrap();
    change(police, Edit::Patch, json!({ "name": "Ann", "numbers": ["110", "120"] })).await.unwrap();
    change(police, Edit::Replace, callflow(json!(["110"]))).await.unwrap();
    let both = change(police, Edit::Replace, callflow(json!(["110", "112"]))).await;
    assert!(matches!(rejection(both), Rejection::Invalid(_)));
    change(police, Edit::Patch, json!({ "numbers": ["130"] })).await.unwrap();
    let again = change(police, Edit::Patch, json!({ "numbers": ["110"] })).await;
    assert!(matches!(rejection(again), Rejection::Invalid(_)));

    let written = async |document: &str, data: Value| {
        lab.check_written_numbers(&database_of(&account), document, &fields(data)).await
    };
    assert!(written("new", json!({ "pvt_type": "callflow", "numbers": ["110"] })).await.is_err());
    assert!(written(police.id, json!({ "numbers": ["110"] })).await.is_err());
    written(police.id, json!({ "numbers": ["130", "131"] })).await.unwrap();
    written("new", json!({ "pvt_type": "blacklist", "numbers": { "110": {} } })).await.unwrap();
}

#[tokio::test]
async fn a_call_flow_from_kazoo_keeps_its_emergency_number_and_a_note_says_so() {
    let lab = lab("emergency-import");
    let flow = json!({ "module": "menu" });
    let documents = vec![
        json!({ "_id": "c1", "pvt_type": "callflow", "numbers": ["110"], "flow": flow }),
        json!({ "_id": "a1", "pvt_type": "account", "name": "Old", "timezone": "Europe/Berlin" }),
    ];
    let imported = lab.import(&by(Caller::Operator), "a1", documents).await.unwrap();
    assert_eq!(imported[0].outcome, "new");
    assert!(imported[0].note.as_ref().unwrap().contains("110 is an emergency number"));
    assert!(lab.has_callflow("a1", "110").await.unwrap());
    assert_eq!(imported[1].note, None, "{imported:?}");
}

#[tokio::test]
async fn a_new_account_can_make_ten_calls_that_cost_money_unless_the_client_wants_otherwise() {
    let lab = lab("paid-calls");
    let operator = by(Caller::Operator);
    let limits = async |name: &str, limits: Value| {
        let data = fields(json!({ "name": name, "limits": limits }));
        let shown = lab.create_account(&operator, None, data).await?;
        assert_eq!(shown.data.get("limits"), None);
        let id = shown.data["id"].as_str().unwrap();
        // The callflow engine reads it like this.
        let entry = lab.documents().get(&database_of(id), "limits").await?.unwrap();
        Ok::<_, Error>(entry.fields().get("resource_consuming_calls").cloned())
    };
    assert_eq!(limits("a", json!(null)).await.unwrap(), Some(json!(10)));
    assert_eq!(limits("b", json!({ "calls": 5 })).await.unwrap(), Some(json!(10)));
    let more = json!({ "resource_consuming_calls": "30" });
    assert_eq!(limits("c", more).await.unwrap(), Some(json!(30)));
    let none = json!({ "resource_consuming_calls": null });
    assert_eq!(limits("d", none).await.unwrap(), None);
    for wrong in [json!(7), json!({ "resource_consuming_calls": "many" })] {
        assert!(matches!(rejection(limits("e", wrong).await), Rejection::Invalid(_)));
    }
    let all = lab.accounts(Below::Everything, &Query::default()).await.unwrap();
    assert_eq!(all.entries.len(), 4, "a refused account is not there");
}

#[tokio::test]
async fn the_operator_learns_what_to_mend_in_accounts_and_only_changed_ones_are_read_again() {
    let lab = lab("reviews");
    let review = async || {
        lab.review().await.unwrap();
        lab.reviewed()
    };
    assert_eq!(review().await, super::reviews::Review::default());
    let well = lab.account(None, "Well").await;
    let number = json!({ "caller_id": { "external": { "number": "(312) 555-0100" } } });
    let change = async |place: Place<'_>, data: Value| {
        let operator = by(Caller::Operator);
        lab.change(&operator, &Rights::All, place, Edit::Patch, fields(data), None).await.unwrap()
    };
    change(Place::of_account(&well), number.clone()).await;
    let phone =
        |user: &str| json!({ "name": user, "sip": { "username": user, "password": "secret" } });
    lab.make(&well, "devices", phone("101")).await.unwrap();
    lab.make(&well, "devices", json!({ "name": "no login" })).await.unwrap();
    let found = review().await;
    assert_eq!((found.phones, found.without_number.count, found.unlimited.count), (1, 0, 0));

    let shown = json!({ "emergency": { "number": "+13125550100" }, "external": { "number": "7" } });
    let device = |id: &str, user: &str, others: Value| {
        let mut device =
            json!({ "_id": id, "pvt_type": "device", "name": id, "sip": { "username": user } });
        device.as_object_mut().unwrap().extend(fields(others));
        device
    };
    let old = vec![
        json!({ "_id": "old", "pvt_type": "account", "name": "Old", "realm": "old.example" }),
        json!({ "_id": "c1", "pvt_type": "callflow", "numbers": ["112"] }),
        json!({
            "_id": "site", "pvt_type": "user", "pvt_emergency_gateway": "boston",
            "caller_id": shown,
        }),
        device("d1", "201", json!({})),
        device("d2", "202", json!({ "owner_id": "site" })),
        device("d3", "203", json!({ "enabled": false })),
    ];
    lab.import(&by(Caller::Operator), "old", old).await.unwrap();
    let found = review().await;
    assert_eq!((found.phones, found.unread), (3, 0));
    assert_eq!(found.emergency_extensions.to_string(), "112 (Old)");
    assert!(found.without_emergency_numbers.to_string().contains("Old"));
    assert_eq!(found.without_number.to_string(), "201 (Old)");
    assert_eq!(found.without_external.to_string(), "202 (Old)");
    assert_eq!(found.unlimited.to_string(), "Old");
    assert_eq!(found.gateways, [("boston".to_owned(), 1)].into());

    change(Place::of_account("old"), number).await;
    let limits = Place { account: "old", kind: kind("limits"), id: "limits" };
    change(limits, json!({ "resource_consuming_calls": 5 })).await;
    let found = review().await;
    assert_eq!((found.without_number.count, found.unlimited.count), (0, 0));
    change(Place::of_account("old"), json!({ "enabled": false })).await;
    assert_eq!(review().await.phones, 1);
}

#[tokio::test]
async fn a_program_that_edits_one_document_without_end_slows_only_that_down() {
    let lab = lab("history");
    lab.documents().upgrade_format().await.unwrap();
    let account = lab.account(None, "Office").await;
    let (ada, token) = lab.user(&account, "ada", "admin").await;
    let requester = by(lab.authenticate(&token).await.unwrap());
    let device = lab.make(&account, "devices", json!({ "name": "Desk" })).await.unwrap();
    let edit = async |collection, id, number: usize| {
        let place = Place { account: &account, kind: kind(collection), id };
        let data = fields(json!({ "notes": format!("{number:20000}") }));
        lab.change(&requester, &Rights::All, place, Edit::Patch, data, None).await
    };
    let device = device["id"].as_str().unwrap();
    let mut edits = 0;
    while edits < 100 && edit("devices", device, edits).await.is_ok() {
        edits += 1;
    }
    assert!((13..20).contains(&edits), "{edits} edits");
    assert_eq!(rejection(edit("devices", device, edits).await), Rejection::TooManyRequests);
    edit("users", &ada, 0).await.unwrap();
}

#[tokio::test]
async fn a_review_judges_the_caller_ids_that_calls_present() {
    let lab = lab("review-inheritance");
    let shows = |number: &str| json!({ "external": { "number": number } });
    let documents = vec![
        json!({
            "_id": "a", "pvt_type": "account", "name": "A", "caller_id": shows("+13125550100"),
            "emergency_sites": { "west": { "callback_number": "+13125550199" } },
        }),
        json!({ "_id": "ann", "pvt_type": "user", "zone": "west", "caller_id": shows("101") }),
        json!({ "_id": "d", "pvt_type": "device", "owner_id": "ann", "sip": { "username": "d1" } }),
    ];
    lab.import(&by(Caller::Operator), "a", documents).await.unwrap();
    lab.review().await.unwrap();
    let found = lab.review_of("a");
    assert_eq!(found.without_number.count, 0, "the owner's site has a callback number");
    assert_eq!(found.without_external.count, 1, "the owner's extension overrides the DID");
}

#[tokio::test]
async fn an_account_whose_flag_is_text_stays_below_its_reseller() {
    let lab = lab("flag-as-text");
    let top = lab.account(None, "Top").await;
    let below = lab.account(Some(&top), "Below").await;
    let reseller = lab.authenticate(&lab.user(&top, "ada", "admin").await.1).await.unwrap();
    let (_, tenant) = lab.user(&below, "bob", "admin").await;
    for is_enabled in [true, false] {
        let patch = fipple_crdt::Edit::Patch(fields(json!({ "enabled": is_enabled.to_string() })));
        let write = fipple_crdt::Write::new(format!("account.{below}"), &below, patch);
        lab.documents().write(write).await.unwrap();
        assert_eq!(lab.authenticate(&tenant).await.is_ok(), is_enabled);
        assert_eq!(lab.rights(&reseller, &below).await.unwrap(), Rights::All);
    }
}
