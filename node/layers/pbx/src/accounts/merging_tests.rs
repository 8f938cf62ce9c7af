//! Tests how documents of each kind merge after two sites have changed them while disconnected.

use fipple_callflow::schema::{Field, Form, Kind};
use fipple_crdt::{Authorship, Edit, Origin, SignedChange, Signer, Store, Verifier, Write};
use fipple_protocol::NodeId;
use fipple_store::documents::SCHEMA;
use serde_json::{Map, Value, json};

use super::types::{TYPES, Type};

/// A node that all others trust.
struct Site(u8);

impl Signer for Site {
    fn author(&self) -> NodeId {
        NodeId::from_bytes([self.0; 16])
    }

    fn public_key(&self) -> [u8; 32] {
        [self.0; 32]
    }

    fn sign(&self, bytes: &[u8]) -> [u8; 64] {
        // Different changes must have different signatures.
        let mut signature = [0; 64];
        signature.copy_from_slice(ring::digest::digest(&ring::digest::SHA512, bytes).as_ref());
        signature
    }
}

impl Verifier for Site {
    fn verify(&self, _authorship: &Authorship<'_>) -> Result<(), fipple_crdt::Error> {
        Ok(())
    }

    fn shares(&self, _database: &str) -> bool {
        true
    }
}

/// A valid value for a field. Each number gives a different one.
fn sample(kind: &Kind, number: usize) -> Value {
    match kind {
        Kind::Text { form: Form::Email, .. } => json!(format!("a{number}@example.com")),
        Kind::Text { form: Form::Url, .. } => json!(format!("https://example.com/{number}")),
        Kind::Text { form: Form::WebSocket | Form::UrlOrWebSocket, .. } => {
            json!(format!("wss://example.com/{number}"))
        }
        Kind::Text { min, .. } => json!(format!("{number}{}", "x".repeat(*min))),
        Kind::Word(words) => json!(words[number % words.len()]),
        Kind::Integer { min, .. } => json!(min + number as i64),
        Kind::Amount => json!(number as f64 + 0.5),
        Kind::Flag => json!(number.is_multiple_of(2)),
        Kind::Object(fields) => {
            fields.iter().map(|one| (one.name.to_owned(), sample(&one.kind, number))).collect()
        }
        Kind::Map(kind) => json!({ format!("key{number}"): sample(kind, number) }),
        Kind::List(kind) => json!([sample(kind, number)]),
        Kind::Either(kinds) => sample(&kinds[0], number),
        Kind::Any => json!(number),
        Kind::Step => {
            let next = json!({ "module": format!("next{number}") });
            json!({ "module": format!("first{number}"), "data": {}, "children": { "_": next } })
        }
    }
}

/// Two sites with the same document, and what each has written since they last synchronized.
struct Sites {
    stores: [Store; 2],
    changes: [Vec<SignedChange>; 2],
}

impl Sites {
    fn with(document: &Map<String, Value>) -> Self {
        let stores = [(); 2].map(|()| Store::in_memory(SCHEMA).unwrap());
        let mut sites = Self { stores, changes: [Vec::new(), Vec::new()] };
        sites.write(0, Edit::Create(document.clone()));
        sites.synchronize();
        sites
    }

    fn write(&mut self, site: usize, edit: Edit) {
        let (signer, write) = (Site(site as u8 + 1), Write::new("account.1", "d", edit));
        let written =
            self.stores[site].write(&write, Origin { signer: &signer, time_ms: Some(1) }).unwrap();
        self.changes[site].extend(written.change);
    }

    fn patch(&mut self, site: usize, fields: Value) {
        self.write(site, Edit::Patch(fields.as_object().unwrap().clone()));
    }

    /// Synchronizes the sites, and returns the document, which must be the same at both.
    fn synchronize(&mut self) -> Map<String, Value> {
        let [ours, theirs] = std::mem::take(&mut self.changes);
        self.stores[0].merge(theirs, &Site(0)).unwrap();
        self.stores[1].merge(ours, &Site(0)).unwrap();
        let [one, other] = self
            .stores
            .each_ref()
            .map(|store| store.get("account.1", "d").unwrap().unwrap().fields());
        assert_eq!(one, other);
        one
    }
}

/// Whether the additions of both sites are merged, as in sets and maps.
fn is_united(field: &Field) -> bool {
    SCHEMA.sets.contains(&field.name) || matches!(field.kind, Kind::Map(_))
}

fn whole(kind: &Type) -> Map<String, Value> {
    kind.fields.iter().map(|field| (field.name.to_owned(), sample(&field.kind, 0))).collect()
}

#[test]
fn changes_to_different_fields_both_stay_and_removed_fields_stay_removed() {
    for kind in TYPES.iter().filter(|kind| kind.fields.len() > 2) {
        for pair in kind.fields.windows(2) {
            let [one, other] = pair else { continue };
            let mut sites = Sites::with(&whole(kind));
            sites.patch(0, json!({ one.name: sample(&one.kind, 1) }));
            sites.patch(1, json!({ other.name: null }));
            let merged = sites.synchronize();
            let about = format!("{}: {} and {}", kind.name, one.name, other.name);
            assert!(!merged.contains_key(other.name), "{about}");
            if !is_united(one) {
                let expected = sample(&one.kind, 1);
                let is_there = match &expected {
                    Value::Object(fields) if !SCHEMA.registers.contains(&one.name) => {
                        fields.iter().all(|(name, value)| {
                            value.is_object() || merged[one.name].get(name) == Some(value)
                        })
                    }
                    expected => merged[one.name] == *expected,
                };
                assert!(is_there, "{about}: {}", merged[one.name]);
            }
        }
    }
}

#[test]
fn additions_to_a_set_are_merged_and_call_flows_are_not() {
    let flow = TYPES.iter().find(|kind| kind.name == "callflow").unwrap();
    let mut sites = Sites::with(&whole(flow));
    let flows = [1, 2].map(|number| sample(&Kind::Step, number));
    for (site, flow) in flows.iter().enumerate() {
        sites.patch(site, json!({ "numbers": ["0", format!("10{site}")], "flow": flow }));
    }
    let merged = sites.synchronize();
    let mut numbers: Vec<_> =
        merged["numbers"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, ["0", "100", "101"]);
    assert!(flows.contains(&merged["flow"]), "{}", merged["flow"]);

    let group = TYPES.iter().find(|kind| kind.name == "group").unwrap();
    let mut sites = Sites::with(&whole(group));
    sites.patch(0, json!({ "endpoints": { "ada": { "type": "user" }, "key0": null } }));
    sites.patch(1, json!({ "endpoints": { "bob": { "type": "user" } } }));
    let merged = sites.synchronize();
    let members: Vec<_> = merged["endpoints"].as_object().unwrap().keys().collect();
    assert_eq!(members, ["ada", "bob"]);
}
