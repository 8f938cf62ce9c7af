//! Reservations, also at a home that lags behind.

use std::sync::Arc;

use fipple_base::testing::TestDirectory;
use fipple_cluster::{Members, Registry, Role, node_id};

use super::*;
use crate::documents::tests::{create, open, signer, write};

#[test]
fn an_edge_asks_for_its_own_zone_only() {
    let keys = [[1; 32], [2; 32]];
    let registry = Registry::of(&[(keys[0], Role::Full), (keys[1], Role::Edge)]);
    let scope = Scope::new(Arc::new(registry), &Members::default(), Arc::default());
    let [index, value, database, document] =
        ["number", "100", "account.1", "desk"].map(str::to_owned);
    let claim = Claim { index, value, database, document };
    assert_eq!(keys.map(|key| claim.may_come_from(node_id(&key), &scope)), [true, false]);
}

#[test]
fn the_bytes_are_those_of_0_3_0() {
    let [index, value, database, document] = ["i", "v", "a", "d"].map(str::to_owned);
    let claim = Claim { index, value, database, document };
    let request = b"\x82\x01\x82\x07\x81\x84\x61i\x61v\x61a\x61d";
    PROTOCOL.assert_request_bytes(&vec![claim.clone()], request);
    PROTOCOL.assert_response_bytes(&Some(claim), b"\x82\x02\x82\x07\x84\x61i\x61v\x61a\x61d");
    PROTOCOL.assert_response_bytes(&None, b"\x82\x02\x81\x07");
}

#[tokio::test]
async fn a_value_is_free_after_its_document_is_deleted_and_forgotten() {
    let directory = TestDirectory::new("forgotten-reservation");
    let documents = open(&directory);
    let holder = async |document: &str| {
        let [index, value, database, document] =
            ["number", "100", "account.1", document].map(str::to_owned);
        let taken = documents.promise(vec![Claim { index, value, database, document }]).await;
        taken.unwrap().map(|claim| claim.document)
    };
    assert_eq!(holder("sales").await, None);
    documents.write(write("account.1", "other", json!({"name": "Other"}))).await.unwrap();
    assert_eq!(holder("support").await.as_deref(), Some("sales"));
    documents.write(write("account.1", "sales", json!({"numbers": ["100"]}))).await.unwrap();
    documents.write(Write::new("account.1", "sales", Edit::Delete)).await.unwrap();
    documents.inner.store.forget("account.1", u64::MAX, 1).unwrap();
    assert!(!documents.is_deleted("account.1", "sales").await.unwrap(), "it is forgotten");
    assert_eq!(holder("support").await, None);
}

#[tokio::test(start_paused = true)]
async fn a_value_is_promised_to_one_document_for_a_while() {
    let store = Store::in_memory(SCHEMA).unwrap();
    create(&store, &signer(1), "account.1", "sales", json!({"numbers": ["100"]}));
    let claim = |database: &str, document: &str, value: &str| Claim {
        index: "number".into(),
        value: value.into(),
        database: database.into(),
        document: document.into(),
    };
    let mut reservations = Reservations::default();
    let mut promise = |claim: Claim| {
        let claims = vec![claim.with_owner(&store).unwrap()];
        reservations.promise(claims, None, 0, Instant::now())
    };
    let taken = promise(claim("account.1", "support", "100")).unwrap();
    assert_eq!(taken.document, "sales");
    assert_eq!(promise(claim("account.2", "support", "100")), None, "numbers are an account's own");
    assert_eq!(promise(claim("account.1", "support", "200")), None);
    assert_eq!(promise(claim("account.1", "support", "200")), None, "asked again");
    assert_eq!(promise(claim("account.1", "other", "200")).unwrap().document, "support");
    tokio::time::advance(RESERVATION).await;
    assert_eq!(promise(claim("account.1", "other", "200")), None, "it was never written");
}

/// A node, and a home that gets none of its changes.
struct Lagging {
    node: Documents,
    home: Documents,
    _directories: [TestDirectory; 2],
}

impl Lagging {
    fn new(name: &str) -> Self {
        let directories = ["node", "home"].map(|it| TestDirectory::new(&format!("{name}-{it}")));
        let [node, home] = directories.each_ref().map(open);
        Self { node, home, _directories: directories }
    }

    async fn create_on_both(&self, document: &str, fields: serde_json::Value) {
        for documents in [&self.node, &self.home] {
            documents.write(write("account.1", document, fields.clone())).await.unwrap();
        }
    }

    /// The document that keeps another from reserving these values.
    async fn holder(&self, document: &str, index: &str, values: &[&str]) -> Option<String> {
        let claims = values.iter().map(|value| {
            let [index, value, database, document] =
                [index, value, "account.1", document].map(str::to_owned);
            Claim { index, value, database, document }
        });
        match self.node.reserve_at(claims.collect(), |claims| self.home.promise(claims)).await {
            Err(Error::Documents(fipple_crdt::Error::Taken { document, .. })) => Some(document),
            other => other.map(|()| None).unwrap(),
        }
    }
}

#[tokio::test]
async fn every_unique_value_is_free_as_soon_as_this_node_has_freed_it() {
    let lab = Lagging::new("freed");
    for index in SCHEMA.indexes.iter().filter(|index| index.unique.is_some()) {
        let fields = |value: &str| {
            let is_list = ["number", "api_key"].contains(&index.name);
            let value = if is_list { json!([value]) } else { json!(value) };
            index.path.iter().rfold(value, |inner, name| json!({ *name: inner }))
        };
        let changed = Edit::Patch(fields("other").as_object().unwrap().clone());
        let emptied = Edit::Replace(Default::default());
        for (value, edit) in [("1", Edit::Delete), ("2", changed), ("3", emptied)] {
            let old = format!("{}-{value}", index.name);
            lab.create_on_both(&old, fields(value)).await;
            assert_eq!(lab.holder("new", index.name, &[value]).await, Some(old.clone()));
            lab.node.write(Write::new("account.1", &old, edit)).await.unwrap();
            assert_eq!(lab.holder("new", index.name, &[value]).await, None);
        }
    }
}

#[tokio::test]
async fn a_freed_value_hides_none_that_was_just_taken_at_another_node() {
    let lab = Lagging::new("taken");
    lab.create_on_both("old", json!({"numbers": ["100"]})).await;
    lab.create_on_both("known", json!({"numbers": ["200"]})).await;
    lab.node.write(Write::new("account.1", "old", Edit::Delete)).await.unwrap();
    let renumbered = Edit::Patch(json!({"numbers": ["201"]}).as_object().unwrap().clone());
    lab.home.write(Write::new("account.1", "known", renumbered)).await.unwrap();
    lab.home.write(write("account.1", "unknown", json!({"numbers": ["300"]}))).await.unwrap();
    for (number, holder) in [("201", "known"), ("300", "unknown")] {
        assert_eq!(lab.holder("new", "number", &["100", number]).await.as_deref(), Some(holder));
    }
}

#[tokio::test]
async fn a_write_that_has_failed_does_not_block_the_next_attempt() {
    let lab = Lagging::new("failed");
    for attempt in ["first", "second"] {
        assert_eq!(lab.holder(attempt, "number", &["100"]).await, None);
    }
}
