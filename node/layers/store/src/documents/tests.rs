//! This node's documents by themselves.

use std::collections::BTreeSet;

use fipple_base::testing::TestDirectory;
use fipple_crdt::{Edit, Signer};
use serde_json::{Map, Value, json};

use super::trust::NodeSigner;
use super::*;

pub(super) fn signer(seed: u8) -> NodeSigner {
    NodeSigner::of_seed(seed)
}

pub(super) fn write(database: &str, document: &str, fields: Value) -> Write {
    let Value::Object(fields) = fields else { panic!("{fields} is no object") };
    Write::new(database, document, Edit::Create(fields))
}

pub(super) fn create(
    store: &Store,
    signer: &dyn Signer,
    database: &str,
    document: &str,
    fields: Value,
) {
    store.write(&write(database, document, fields), Origin { signer, time_ms: None }).unwrap();
}

pub(super) fn open(directory: &TestDirectory) -> Documents {
    let host = directory.host();
    let identity = Identity::load(&host).unwrap();
    let identity = identity.unwrap_or_else(|| fipple_cluster::found(&host, "lab", "one").unwrap());
    // The thread of a store that was just dropped may hold its file for a moment.
    let attempts = (0..100_000).map(|_| Documents::open(&host, &identity));
    attempts.filter_map(Result::ok).next().expect("the documents can be opened")
}

#[tokio::test]
async fn a_damaged_store_is_put_aside_and_the_node_starts() {
    let directory = TestDirectory::new("damaged-store");
    drop(open(&directory));
    let disk = directory.host().disk;
    disk.replace(STORE_FILE, &[7; 8192]).unwrap();
    let documents = open(&directory);
    assert_eq!(disk.read(DAMAGED_FILE).unwrap().unwrap(), [7; 8192]);

    // Its new file is sound, and still says nothing about what exists.
    drop(documents);
    let documents = open(&directory);
    let new = || write("account.1", "a", json!({"x": 1}));
    let outcomes = [
        documents.get("account.1", "a").await.map(drop),
        documents.list("account.1", None, 1).await.map(drop),
        documents.find_all("account.1", TYPE_INDEX, "user").await.map(drop),
        documents.claimants("realm", CLUSTER_DATABASE, "a").await.map(drop),
        documents.databases(None, 1).await.map(drop),
        documents.back_up().await.map(drop),
        documents.write(new()).await.map(drop),
    ];
    assert!(outcomes.iter().all(|outcome| matches!(outcome, Err(Error::CatchingUp))));

    disk.remove(completeness::INCOMPLETE_FILE).unwrap();
    documents.watch_incomplete_file().await.unwrap();
    documents.write(new()).await.unwrap();
}

#[tokio::test]
async fn writes_that_come_together_are_committed_together_and_each_is_answered() {
    let directory = TestDirectory::new("group-commit");
    let documents = open(&directory);
    let writes = (0..300).map(|number| {
        documents.write(write("a", &format!("d{}", number % 200), json!({ "n": number })))
    });
    let outcomes = futures_util::future::join_all(writes).await;
    assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 200);
    let refused = outcomes[299].as_ref().unwrap_err().to_string();
    assert!(refused.contains("d99 already exists"), "{refused}");
    drop(documents);
    let documents = open(&directory);
    assert_eq!(documents.list("a", None, 999).await.unwrap().len(), 200);
    let entry = documents.get("a", "d7").await.unwrap().unwrap();
    assert_eq!(entry.fields(), Map::from_iter([("n".to_owned(), Value::from(7))]));
    assert_eq!(documents.changes("a", 199, 9).await.unwrap().len(), 1);
}

/// Everything in a backup.
async fn saved(documents: &Documents) -> Vec<SavedDocument> {
    let (backup, mut saved) = (documents.back_up().await.unwrap(), Vec::new());
    loop {
        let page = backup.next_page().await.unwrap();
        if page.is_empty() {
            return saved;
        }
        let documents = page.into_iter().map(|(database, entry)| {
            let fields = entry.fields();
            SavedDocument { database, document: entry.document, fields }
        });
        saved.extend(documents);
    }
}

#[tokio::test]
async fn secrets_come_back_from_a_backup_to_those_who_have_the_keys() {
    let [first, second, third] =
        ["secrets-first", "secrets-second", "secrets-third"].map(TestDirectory::new);
    let (old, new, other) = (open(&first), open(&second), open(&third));
    old.write(write("account.1", "desk", json!({"password": "x"}))).await.unwrap();
    let backup = saved(&old).await;
    assert!(!serde_json::to_string(&backup).unwrap().contains("\"x\""));
    let keys: Vec<String> = old.export_keys().await.unwrap().into_values().collect();
    let password = async |documents: &Documents| {
        let entry = documents.get("account.1", "desk").await.unwrap().unwrap();
        documents.open_secret("account.1", &entry.fields()["password"]).await.unwrap()
    };

    new.import_keys(&keys).await.unwrap();
    assert!(new.restore(backup.clone(), false).await.unwrap().iter().all(Result::is_ok));
    assert_eq!(password(&new).await, Some(json!("x")));

    // Without the keys the secrets are lost, and nothing else is.
    assert!(other.restore(backup.clone(), false).await.unwrap().iter().all(Result::is_ok));
    assert_eq!(password(&other).await, None);
    let again = Edit::Patch(Map::from_iter([("password".to_owned(), json!("y"))]));
    other.write(Write::new("account.1", "desk", again)).await.unwrap();
    assert_eq!(password(&other).await, Some(json!("y")));

    // A node that has lost its documents but kept its own key needs no other key.
    drop(old);
    first.host().disk.rename(STORE_FILE, "lost").unwrap();
    let old = open(&first);
    assert!(old.restore(backup, false).await.unwrap().iter().all(Result::is_ok));
    assert_eq!(password(&old).await, Some(json!("x")));
}

/// Accepts every change.
pub(super) struct Credulous;

impl fipple_crdt::Verifier for Credulous {
    fn verify(&self, _: &fipple_crdt::Authorship<'_>) -> Result<(), fipple_crdt::Error> {
        Ok(())
    }

    fn shares(&self, _: &str) -> bool {
        true
    }
}

#[tokio::test]
async fn a_number_that_two_sites_gave_away_is_left_to_whom_an_operator_says() {
    let directory = TestDirectory::new("conflict");
    let documents = open(&directory);
    let sales = json!({"pvt_type": "callflow", "numbers": ["100", "200"], "pin": 1});
    documents.write(write("account.1", "sales", sales)).await.unwrap();
    let elsewhere = Store::in_memory(schema::SCHEMA).unwrap();
    let support =
        write("account.1", "support", json!({"pvt_type": "callflow", "numbers": ["100"]}));
    let signer = signer(2);
    let written = elsewhere.write(&support, Origin { signer: &signer, time_ms: None }).unwrap();
    documents.inner.store.merge(vec![written.change.unwrap()], &Credulous).unwrap();
    let found = documents.find_entries("account.1", TYPE_INDEX, "callflow", None, 9).await.unwrap();
    assert_eq!(
        found.iter().map(|entry| &*entry.document).collect::<Vec<_>>(),
        ["sales", "support"]
    );

    let [conflict] = &documents.conflicts().await.unwrap()[..] else { panic!("one conflict") };
    assert_eq!(
        (conflict.index.as_str(), conflict.claimants[0].document.as_str()),
        ("number", "sales")
    );
    let resolve =
        async |value, document| documents.resolve("number", value, "account.1", document).await;
    assert!(resolve("200", "support").await.is_err(), "it does not have it");
    assert_eq!(
        resolve("100", "support").await.unwrap(),
        [("account.1".to_owned(), "sales".to_owned())]
    );
    assert!(documents.conflicts().await.unwrap().is_empty());
    let sales = documents.get("account.1", "sales").await.unwrap().unwrap().fields();
    assert_eq!(sales["numbers"], json!(["200"]));
    assert_eq!(documents.open_secret("account.1", &sales["pin"]).await.unwrap(), Some(json!(1)));
}

#[tokio::test]
async fn who_leaves_a_secret_as_it_is_does_not_undo_another_change_of_it() {
    let directory = TestDirectory::new("kept-secret");
    let documents = open(&directory);
    documents.write(write("a", "desk", json!({"password": "old"}))).await.unwrap();
    let fields = Map::from_iter([
        ("password".to_owned(), Value::from(HIDDEN)),
        ("name".to_owned(), "Desk".into()),
    ]);
    let kept = documents.seal(Write::new("a", "desk", Edit::Replace(fields))).await.unwrap();
    let fields = Map::from_iter([("password".to_owned(), Value::from("new"))]);
    documents.write(Write::new("a", "desk", Edit::Patch(fields))).await.unwrap();
    let refused = documents.write_sealed(kept).await.unwrap_err();
    assert!(matches!(refused, Error::Documents(fipple_crdt::Error::Changed { .. })), "{refused}");
}

#[tokio::test]
async fn after_a_revocation_new_secrets_are_sealed_with_a_key_that_the_thief_lacks() {
    let directories = ["key-owner", "key-thief"].map(TestDirectory::new);
    let [documents, thief] = [open(&directories[0]), open(&directories[1])];
    documents.write(write("account.1", "old", json!({"password": "x"}))).await.unwrap();
    for round in 0..5 {
        let stolen: Vec<_> = documents.export_keys().await.unwrap().into_values().collect();
        thief.import_keys(&stolen).await.unwrap();
        documents.replace_key().await.unwrap();
        let name = format!("new{round}");
        documents.write(write("account.1", &name, json!({"password": "y"}))).await.unwrap();
        let password = async |reader: &Documents, name: &str| {
            let entry = documents.get("account.1", name).await.unwrap().unwrap();
            reader.open_secret("account.1", &entry.fields()["password"]).await.unwrap()
        };
        assert_eq!(password(&documents, "old").await, Some(json!("x")));
        assert_eq!(password(&documents, &name).await, Some(json!("y")));
        assert_eq!(password(&thief, &name).await, None);
    }
}

#[tokio::test]
async fn a_restart_forgets_neither_unsent_changes_nor_former_zones() {
    let directory = TestDirectory::new("unsent");
    let documents = open(&directory);
    let about = |zone| json!({ "zones": [zone] }).as_object().unwrap().clone();
    for edit in [Edit::Create(about("west")), Edit::Replace(about("east"))] {
        documents.write(Write::new(CLUSTER_DATABASE, "database.account.1", edit)).await.unwrap();
    }
    documents.write(write("account.1", "desk", json!({"name": "Desk"}))).await.unwrap();
    create(&documents.inner.store, &signer(2), "account.2", "desk", json!({"name": "Theirs"}));
    drop(documents);
    let inner = open(&directory).inner;
    assert_eq!(inner.said().former_zones["account.1"], BTreeSet::from(["west".to_owned()]));
    assert!(inner.may_have_unsent("account.1").unwrap());
    assert!(!inner.may_have_unsent("account.2").unwrap());
    inner.store.forget("account.1", u64::MAX, 1).unwrap();
    assert!(!inner.may_have_unsent("account.1").unwrap());
}

#[tokio::test]
async fn searches_go_on_beyond_the_first_page() {
    let directory = TestDirectory::new("many-found");
    let documents = open(&directory);
    let waiting = |number| write("account.1", &format!("m{number}"), json!({"notify": "email"}));
    let written =
        documents.in_bulk((0..2_100).map(|number| documents.write(waiting(number)))).await;
    assert!(written.iter().all(Result::is_ok));
    assert_eq!(documents.find_all("account.1", NOTIFY_INDEX, "email").await.unwrap().len(), 2_100);
    assert_eq!(documents.find_everywhere(NOTIFY_INDEX, "email").await.unwrap().len(), 2_100);
}
