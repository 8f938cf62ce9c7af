//! The keys of databases that edges hold, each wrapped for one edge.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_cluster::net::Random;
use fipple_crdt::{Edit, Store, Write};
use serde_json::{Map, Value, json};

use super::CLUSTER_DATABASE;
use super::secrets::{KEY_DOCUMENT, Key, Keyring, key_documents, key_of, wrap};

/// The name prefix of the documents in the cluster's database that hold a database's keys for
/// edges, by edge and by the id of the cluster key that they are derived from.
pub(super) const EDGE_KEYS_DOCUMENT: &str = "edge_secret.";

/// The field of a cluster key's document in which previous releases look for the keys of edges, by
/// database and edge.
const FOR_EDGES: &str = "for_edges";

/// The size to which keys for edges may grow that document, in bytes. A document can have 256 KB,
/// and new full members need room in it.
const SHARED_BYTES: usize = 64 * 1024;

/// How many bytes a key adds to its names and its text there.
const OVERHEAD_BYTES: usize = 12;

impl Keyring {
    /// The keys of a database that this node can open, by their ids.
    pub(super) fn keys_of(
        &self,
        store: &Store,
        database: &str,
    ) -> Result<BTreeMap<String, Key>, fipple_crdt::Error> {
        let mut keys = BTreeMap::new();
        for (id, fields) in key_documents(store)? {
            let key = match self.open_document(&fields) {
                Some(key) => Some(key_of(&key, database)),
                None => find(store, (&id, &fields), database, &self.own)?
                    .and_then(|wrapped| self.unwrap(&wrapped)),
            };
            keys.extend(key.map(|key| (id, key)));
        }
        Ok(keys)
    }
}

/// Hands out the database keys that are derived from one cluster key.
pub(super) struct EdgeKeys<'a> {
    random: &'a dyn Random,
    store: &'a Store,
    id: &'a str,
    key: &'a Key,
    /// The fields of the document with the cluster's key.
    fields: &'a Map<String, Value>,
    /// How long that document will be.
    bytes: usize,
    /// The databases whose own document will exist.
    created: BTreeSet<String>,
}

impl<'a> EdgeKeys<'a> {
    pub(super) fn new(
        random: &'a dyn Random,
        store: &'a Store,
        (id, key): (&'a str, &'a Key),
        fields: &'a Map<String, Value>,
    ) -> Self {
        let bytes = serde_json::to_string(fields).map_or(usize::MAX, |json| json.len());
        Self { random, store, id, key, fields, bytes, created: BTreeSet::new() }
    }

    /// The write that gives an edge the key of a database; none if it already has the key, or has
    /// not published its own yet.
    pub(super) fn keep(
        &mut self,
        database: &str,
        edge: &str,
        public: impl FnOnce() -> Option<Key>,
    ) -> Result<Option<Write>, Error> {
        if find(self.store, (self.id, self.fields), database, edge)?.is_some() {
            return Ok(None);
        }
        let Some(public) = public() else { return Ok(None) };
        let wrapped = wrap(self.random, &key_of(self.key, database), &public)?;
        let bytes = self.bytes + wrapped.len() + database.len() + edge.len() + OVERHEAD_BYTES;
        let (name, fields, is_new) = if bytes <= SHARED_BYTES {
            self.bytes = bytes;
            let fields = json!({ FOR_EDGES: { database: { edge: wrapped } } });
            (format!("{KEY_DOCUMENT}{}", self.id), fields, false)
        } else {
            let name = format!("{EDGE_KEYS_DOCUMENT}{database}");
            let exists = self.store.get(CLUSTER_DATABASE, &name)?.is_some();
            let is_new = !exists && self.created.insert(database.to_owned());
            (name, json!({ self.id: { edge: wrapped } }), is_new)
        };
        let fields = fields.as_object().cloned().unwrap_or_default();
        let edit = if is_new { Edit::Create(fields) } else { Edit::Patch(fields) };
        Ok(Some(Write::new(CLUSTER_DATABASE, name, edit)))
    }
}

/// The key of a database, wrapped for an edge. `key` is the id of a key of the cluster, with the
/// fields of its document.
fn find(
    store: &Store,
    key: (&str, &Map<String, Value>),
    database: &str,
    edge: &str,
) -> Result<Option<String>, fipple_crdt::Error> {
    let (id, fields) = key;
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let shared = fields.get(FOR_EDGES).and_then(|all| text(all.get(database)?.get(edge)?));
    if shared.is_some() {
        return Ok(shared);
    }
    let own = store.get(CLUSTER_DATABASE, &format!("{EDGE_KEYS_DOCUMENT}{database}"))?;
    Ok(own.and_then(|own| text(own.fields().get(id)?.get(edge)?)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::documents::Origin;
    use crate::documents::schema::SCHEMA;
    use crate::documents::secrets::tests::Chance;
    use crate::documents::tests::{create, signer};

    #[test]
    fn keys_for_many_edges_leave_room_for_new_full_members() {
        let (store, signer, key) = (Store::in_memory(SCHEMA).unwrap(), signer(1), [9; 32]);
        let name = format!("{KEY_DOCUMENT}k");
        create(&store, &signer, CLUSTER_DATABASE, &name, json!({ "for": {} }));
        let edge = Keyring::new("edge".into(), [5; 32]);
        // The keys of previous accounts are already there when a round begins.
        for round in [0..600, 600..1_200] {
            let fields = store.get(CLUSTER_DATABASE, &name).unwrap().unwrap().fields();
            let mut keys = EdgeKeys::new(&Chance, &store, ("k", &key), &fields);
            let writes = round.filter_map(|number| {
                keys.keep(&format!("account.{number}"), "edge", || Some(edge.public)).unwrap()
            });
            for write in writes.collect::<Vec<_>>() {
                store.write(&write, Origin { signer: &signer, time_ms: None }).unwrap();
            }
        }
        let length = store.get(CLUSTER_DATABASE, &name).unwrap().unwrap().json.len();
        assert!(length <= SHARED_BYTES, "{length}");
        for number in [0, 599, 600, 1_199] {
            let database = format!("account.{number}");
            let found = edge.keys_of(&store, &database).unwrap();
            assert_eq!(found.get("k"), Some(&key_of(&key, &database)), "{database}");
        }
    }
}
