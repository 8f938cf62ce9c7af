//! Who holds the keys of secrets, and writing and reading secrets with them.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::hex::{from_hex, to_hex};
use fipple_cluster::net::Random;
use fipple_cluster::{Cluster, Role, Standing};
use fipple_crdt::{Edit, Store, Write};
use fipple_protocol::NodeId;
use serde_json::{Map, Value};

use super::edge_keys::EdgeKeys;
use super::secrets::{
    self, Key, MEMBER_KEY, Sealer, has_secrets, is_kept_for, keep_key, keeps_secrets,
    key_documents, key_id, public_key_of,
};
use super::{CLUSTER_DATABASE, Documents, Scope, document_of};

/// How many keys are drawn for one that replaces the present key. The more, the closer its ID is
/// to the present one, and the more replacements fit before it.
const KEY_DRAWS: usize = 4_096;

/// How often that is repeated if no ID is low enough, which happens in one of 4,096 clusters.
const KEY_ROUNDS: usize = 1_000;

impl Documents {
    /// Decrypts a secret from a field of a document in this database; none if this node has no key
    /// for it.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn open_secret(
        &self,
        database: &str,
        sealed: &Value,
    ) -> Result<Option<Value>, Error> {
        Ok(secrets::open_value(&self.keys_of(database).await?, database, sealed))
    }

    /// The keys of the cluster that this node holds, by their ids, in hexadecimal: what a backup
    /// needs for its secrets.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn export_keys(&self) -> Result<BTreeMap<String, String>, Error> {
        let inner = self.inner.clone();
        let keys = self.on_store_thread(move |store| inner.keyring.cluster_keys(store)).await?;
        Ok(keys.into_iter().map(|(id, key)| (id, to_hex(&key))).collect())
    }

    /// Imports keys from another cluster's [`Documents::export_keys`], so that its secrets can be
    /// read here.
    ///
    /// # Errors
    /// If a key is malformed, or cannot be written.
    pub async fn import_keys(&self, keys: &[String]) -> Result<(), Error> {
        let held = self.export_keys().await?;
        for text in keys {
            let key = read_key(text)?;
            if !held.contains_key(&key_id(&key)) {
                self.found_key(&key).await?;
            }
        }
        Ok(())
    }

    #[boxed]
    async fn keys_of(&self, database: &str) -> Result<BTreeMap<String, Key>, Error> {
        let (inner, database) = (self.inner.clone(), database.to_owned());
        self.on_read_thread(move |store| inner.keyring.keys_of(store, &database)).await
    }

    /// Keys for another purpose, derived from those of a database: all members that keep it derive
    /// the same ones. There is at least one if this node could seal a secret.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn derived_keys(
        &self,
        database: &str,
        purpose: &str,
    ) -> Result<Vec<[u8; 32]>, Error> {
        let keys = self.sealing_keys(database).await?;
        Ok(keys.values().map(|key| secrets::derive(key, purpose.as_bytes())).collect())
    }

    /// The keys of a database; the first is used for sealing. Creates one if the cluster has none
    /// yet.
    #[boxed]
    pub(super) async fn sealing_keys(
        &self,
        database: &str,
    ) -> Result<BTreeMap<String, Key>, Error> {
        let keys = self.keys_of(database).await?;
        if !keys.is_empty() {
            return Ok(keys);
        }
        // Otherwise the first writes, if they come together, would each create a key.
        let _one_at_a_time = self.inner.creating_key.lock().await;
        let keys = self.keys_of(database).await?;
        if !keys.is_empty() || !self.may_found_key().await? {
            return Ok(keys);
        }
        let mut key = [0; 32];
        self.inner.host.random.fill(&mut key).map_err(Error::io("generate a key"))?;
        self.found_key(&key).await?;
        // At once: if this node dies before the next round, no other one can open the secrets.
        if let Some(cluster) = self.cluster() {
            match self.share_keys(&cluster).await {
                Ok(()) => self.wait_for_second_holder(&cluster).await?,
                Err(error) => {
                    tracing::debug!(%error, "cannot share the new key for secrets, retrying");
                }
            }
        }
        self.keys_of(database).await
    }

    /// Seals new secrets with a new key, which only the current members get. Old secrets are not
    /// resealed: a holder of the old key has them already.
    ///
    /// # Errors
    /// If the key cannot be written.
    pub async fn replace_key(&self) -> Result<(), Error> {
        let present = self.on_store_thread(key_documents).await?;
        let Some(first) = present.into_iter().map(|(id, _)| id).min() else { return Ok(()) };
        self.found_key(&key_before(&*self.inner.host.random, &first)?).await?;
        match self.cluster() {
            Some(cluster) => self.share_keys(&cluster).await,
            None => Ok(()),
        }
    }

    /// Seals the secrets in a write. One that is unchanged keeps its stored form.
    ///
    /// # Errors
    /// If this node has no key, or a placeholder stands for no stored secret.
    pub async fn seal(&self, mut write: Write) -> Result<Write, Error> {
        let (Edit::Create(fields) | Edit::Replace(fields) | Edit::Patch(fields)) = &mut write.edit
        else {
            return Ok(write);
        };
        if !has_secrets(fields) {
            return Ok(write);
        }
        let keys = self.sealing_keys(&write.database).await?;
        let present = self.get(&write.database, &write.document).await?;
        if let Some(present) = present.as_ref().filter(|_| keeps_secrets(fields)) {
            // A secret that is kept must not have changed by the time of the write.
            write.expected.get_or_insert(present.revision);
        }
        let sealer =
            Sealer { random: &*self.inner.host.random, database: &write.database, keys: &keys };
        sealer.seal_fields(fields, present.map(|entry| entry.fields()).as_ref())?;
        Ok(write)
    }

    /// Whether there is no key of the cluster that a member can open, and this node may make one.
    async fn may_found_key(&self) -> Result<bool, Error> {
        let documents = self.on_store_thread(key_documents).await?;
        let Some(cluster) = self.cluster() else { return Ok(documents.is_empty()) };
        let registry = cluster.registry().borrow().clone();
        let is_full = |member| registry.standing(member) == Standing::Enrolled(Role::Full);
        let mut full =
            registry.members().map(|(member, _)| member).filter(|member| is_full(*member));
        let is_held = full.any(|member| {
            documents.iter().any(|(_, fields)| is_kept_for(fields, &member.to_string()))
        });
        Ok(is_full(cluster.local()) && !is_held)
    }

    /// Stores a cluster key, at first only for this node; the others get it from
    /// [`Documents::share_keys`].
    async fn found_key(&self, key: &Key) -> Result<(), Error> {
        let keyring = &self.inner.keyring;
        let own = BTreeMap::from([(keyring.own.clone(), keyring.public)]);
        match self.write_sealed(keep_key(&*self.inner.host.random, key, &own, true)?).await {
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => self
                .write_sealed(keep_key(&*self.inner.host.random, key, &own, false)?)
                .await
                .map(drop),
            written => written.map(drop),
        }
    }

    /// Whether a member has a key for secrets that no other living member has.
    pub async fn has_lone_key(&self, cluster: &Cluster, member: NodeId) -> Result<bool, Error> {
        let members = cluster.members().borrow().clone();
        let is_other = |holder: &NodeId| *holder != member && members.is_alive(*holder);
        let keys = self.key_holders(cluster).await?;
        Ok(keys.iter().any(|holders| holders.contains(&member) && !holders.iter().any(is_other)))
    }

    /// The members that hold each of the cluster's keys for secrets.
    pub async fn key_holders(&self, cluster: &Cluster) -> Result<Vec<BTreeSet<NodeId>>, Error> {
        let registry = cluster.registry().borrow().clone();
        let holders = |(_, key): (_, Map<String, Value>)| {
            let members = registry.members().map(|(member, _)| member);
            members.filter(|member| is_kept_for(&key, &member.to_string())).collect()
        };
        Ok(self.on_store_thread(key_documents).await?.into_iter().map(holders).collect())
    }

    /// Publishes this node's own key, and gives the keys of secrets to those members that should
    /// have them and do not.
    pub(super) async fn share_keys(&self, cluster: &Cluster) -> Result<(), Error> {
        let (inner, own) = (self.inner.clone(), self.inner.signer.id());
        let public = to_hex(&inner.keyring.public);
        let published = self.get(CLUSTER_DATABASE, &document_of(own)).await?;
        if published.as_ref().is_none_or(|entry| {
            entry.fields().get(MEMBER_KEY) != Some(&Value::from(public.as_str()))
        }) {
            self.set_own_field(MEMBER_KEY, public.into()).await?;
        }
        let (scope, members) = (self.scope(cluster), cluster.members().borrow().clone());
        let mut able: Vec<_> =
            members.all.keys().copied().filter(|it| members.is_alive(*it)).collect();
        cluster.prefer_storing(&mut able, |node| *node);
        let writes = self
            .on_store_thread(move |store| {
                let is_alive = |member| member == own || able.contains(&member);
                Ok(missing_keys(&inner, store, &scope, &is_alive))
            })
            .await??;
        for write in writes {
            self.write_sealed(write).await?;
        }
        Ok(())
    }
}

pub(super) fn read_key(text: &str) -> Result<Key, Error> {
    from_hex(text).and_then(|bytes| bytes.try_into().ok()).ok_or_else(|| Error::Damaged {
        file: "the key file".into(),
        detail: "each key must have 64 hexadecimal digits".into(),
    })
}

/// A key whose ID comes before this one. All releases seal with the key that has the lowest ID.
fn key_before(random: &dyn Random, id: &str) -> Result<Key, Error> {
    let mut drawn = vec![Key::default(); KEY_DRAWS];
    for _ in 0..KEY_ROUNDS {
        random.fill(drawn.as_flattened_mut()).map_err(Error::io("generate a key"))?;
        let lower = drawn.iter().map(|key| (key_id(key), *key)).filter(|(own, _)| **own < *id);
        if let Some((_, key)) = lower.max() {
            return Ok(key);
        }
    }
    Err(Error::Usage("no new key for secrets was found: try again".to_owned()))
}

/// The writes that give every member the keys that it should have. The first live member that can
/// make them does so.
fn missing_keys(
    inner: &super::Inner,
    store: &Store,
    scope: &Scope,
    is_alive: &dyn Fn(NodeId) -> bool,
) -> Result<Vec<Write>, Error> {
    let (random, mut writes) = (&*inner.host.random, Vec::new());
    let keys = inner.keyring.cluster_keys(store)?;
    for (id, fields) in key_documents(store)? {
        let Some(key) = keys.get(&id) else { continue };
        let full = scope
            .registry()
            .members()
            .filter(|(_, member)| member.role == Role::Full)
            .map(|(member, _)| member);
        let (having, lacking): (Vec<_>, Vec<_>) =
            full.partition(|member| is_kept_for(&fields, &member.to_string()));
        if having.into_iter().find(|member| is_alive(*member)) != Some(inner.signer.id()) {
            continue;
        }
        let lacking = lacking
            .into_iter()
            .filter_map(|member| Some((member.to_string(), public_key_of(store, member)?)));
        let lacking: BTreeMap<_, _> = lacking.collect();
        if !lacking.is_empty() {
            writes.push(keep_key(random, key, &lacking, false)?);
        }
        let mut edge_keys = EdgeKeys::new(random, store, (&id, key), &fields);
        for (edge, database) in scope.databases_of_edges() {
            let public = || public_key_of(store, edge);
            writes.extend(edge_keys.keep(database, &edge.to_string(), public)?);
        }
    }
    Ok(writes)
}
