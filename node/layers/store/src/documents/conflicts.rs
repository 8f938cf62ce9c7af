//! Values that several documents claim. The first claim wins every lookup, until an operator
//! removes the value from all documents but one.

use std::collections::BTreeMap;
use std::sync::Arc;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_crdt::{Claimant, Edit, Entry, Write};
use fipple_model::Fields;
use serde_json::{Map, Value};

use super::Documents;
use super::schema::{SCHEMA, TYPE_INDEX};

/// The fewest digits of a node's ID in a generated name. People type it on a phone.
const SUFFIX_MIN: usize = 4;

impl Documents {
    /// What this node appends to the names that it generates, so that no other node can generate
    /// the same during a partition. The cluster's first node appends nothing.
    pub fn name_suffix(&self) -> String {
        let Some(cluster) = self.cluster() else { return String::new() };
        let (own, registry) = (cluster.local(), cluster.registry().borrow().clone());
        if registry.member(own).is_some_and(|member| member.enrolled_by == own) {
            return String::new();
        }
        let id = own.to_string();
        let shared =
            |other: String| id.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
        let others = registry.members().filter(|(other, _)| *other != own);
        let length =
            others.map(|(other, _)| shared(other.to_string()) + 1).fold(SUFFIX_MIN, usize::max);
        format!("-{}", &id[..length])
    }

    /// The document that gets a value which is unique in its database: the first to claim it.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    #[boxed]
    pub async fn holder(
        &self,
        database: &str,
        index: &str,
        value: &str,
    ) -> Result<Option<Arc<Entry>>, Error> {
        match self.claimants(index, database, value).await?.first() {
            Some(first) => self.get(&first.database, &first.document).await,
            None => Ok(None),
        }
    }

    /// The documents of a kind by ID, each without the unique values that another one had first.
    /// Read them this way to look a value up among them.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    #[boxed]
    pub async fn without_lost_values(
        &self,
        database: &str,
        kind: &str,
    ) -> Result<BTreeMap<String, Fields>, Error> {
        let mut all = BTreeMap::new();
        let mut claims: BTreeMap<_, usize> = BTreeMap::new();
        for entry in self.find_all(database, TYPE_INDEX, kind).await? {
            let fields = entry.fields();
            for claim in SCHEMA.unique_values(&fields) {
                *claims.entry(claim).or_default() += 1;
            }
            all.insert(entry.document.clone(), fields);
        }
        for ((index, value), _) in claims.into_iter().filter(|(_, count)| *count > 1) {
            let Some(declared) = SCHEMA.indexes.iter().find(|one| one.name == index) else {
                continue;
            };
            for later in self.claimants(index, database, &value).await?.iter().skip(1) {
                if let Some(fields) = all.get_mut(&later.document) {
                    remove(fields, declared.path, &value);
                }
            }
        }
        Ok(all)
    }

    /// Sorts documents by when they got a value in one of these fields, the first claim first. This
    /// is for values that no unique index covers, such as hotdesk IDs.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    #[boxed]
    pub async fn by_claim(
        &self,
        database: &str,
        mut documents: Vec<(String, Fields)>,
        fields: &'static [&'static [&'static str]],
        value: &str,
    ) -> Result<Vec<(String, Fields)>, Error> {
        if documents.len() < 2 {
            return Ok(documents);
        }
        let names: Vec<String> = documents.iter().map(|(name, _)| name.clone()).collect();
        let [database, value] = [database, value].map(str::to_owned);
        let claimants = self
            .on_read_thread(move |store| store.claimants_among(&database, &names, fields, &value))
            .await?;
        documents.sort_by_key(|(name, _)| {
            claimants.iter().position(|claimant| claimant.document == *name).unwrap_or(usize::MAX)
        });
        Ok(documents)
    }

    /// The unique values of a document that do not work, because another one had them first. Each
    /// comes after the name of its index. A new conflict shows within a round of maintenance.
    pub async fn lost_values(
        &self,
        database: &str,
        document: &str,
    ) -> Result<Vec<(&'static str, String)>, Error> {
        let mut lost = Vec::new();
        if self.inner.metrics.conflicts.get() == 0 {
            return Ok(lost);
        }
        let Some(entry) = self.get(database, document).await? else { return Ok(lost) };
        let mut values: Vec<_> = SCHEMA.unique_values(&entry.fields()).collect();
        // No interface shows what is derived from a secret.
        values.retain(|(index, _)| *index != "api_key");
        for (index, value) in values {
            let claimants = self.claimants(index, database, &value).await?;
            if claimants
                .first()
                .is_some_and(|it| it.database != database || it.document != document)
            {
                lost.push((index, value));
            }
        }
        Ok(lost)
    }

    /// Lets one document keep a value that several have, and takes it from the others, which are
    /// returned with their databases.
    ///
    /// # Errors
    /// [`Error::Usage`] if that document does not have the value. Also if a document cannot be
    /// written: those before it have already lost the value.
    pub async fn resolve(
        &self,
        index: &str,
        value: &str,
        database: &str,
        document: &str,
    ) -> Result<Vec<(String, String)>, Error> {
        let claimants = self.claimants(index, database, value).await?;
        let keeps = |claimant: &Claimant| {
            (claimant.database.as_str(), claimant.document.as_str()) == (database, document)
        };
        let declared = SCHEMA.indexes.iter().find(|declared| declared.name == index);
        let Some(declared) = declared.filter(|_| claimants.iter().any(keeps)) else {
            let message = format!(
                "document {document} in database {database} does not have the {index} {value:?}"
            );
            return Err(Error::Usage(message));
        };
        let mut taken_from = Vec::new();
        for Claimant { database, document, .. } in
            claimants.iter().filter(|claimant| !keeps(claimant))
        {
            let Some(entry) = self.get(database, document).await? else { continue };
            let mut fields = entry.fields();
            remove(&mut fields, declared.path, value);
            if index == "phone_number" {
                // The account would otherwise go on seeing the number in service.
                fields.insert("state".to_owned(), "port_out".into());
            }
            let write = Write::new(database.as_str(), document.as_str(), Edit::Replace(fields));
            self.write_sealed(Write { expected: Some(entry.revision), ..write }).await?;
            taken_from.push((database.clone(), document.clone()));
        }
        Ok(taken_from)
    }
}

/// Removes a value from where an index finds it.
fn remove(fields: &mut Map<String, Value>, path: &[&str], value: &str) {
    let Some((name, rest)) = path.split_first() else { return };
    match (fields.get_mut(*name), rest.is_empty()) {
        (Some(Value::Object(inner)), false) => remove(inner, rest, value),
        (Some(Value::Object(inner)), true) => drop(inner.remove(value)),
        (Some(Value::Array(elements)), true) => elements.retain(|element| {
            let known_by = element.get("id").unwrap_or(element);
            known_by.as_str().map_or_else(|| known_by.to_string(), str::to_owned) != value
        }),
        _ => drop(fields.remove(*name)),
    }
}
