//! Finds references that lead nowhere.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::boxed;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::Numbering;
use fipple_callflow::schema::{Reference, Target};
use fipple_model::{CallRule, Device, Document, Fields, Group};
use fipple_rest::account::Usage;
use fipple_store::documents::{TYPE_INDEX, database_of};

use super::{is_number, is_ownership};
use crate::accounts::types::CALLFLOW;
use crate::accounts::{Accounts, is_id};

/// How many IDs are read from the index at a time.
const ID_BATCH: usize = 1_000;

/// What has been read so far to judge an account's references.
#[derive(Default)]
struct Known {
    /// The type of each document; none if it does not exist.
    kinds: BTreeMap<String, Option<String>>,
    numbering: Option<Numbering>,
}

/// Whether a call, a key or an alert can miss its target.
fn matters(document: &Fields, reference: &Reference) -> bool {
    match reference.segments.first().map_or("", String::as_str) {
        "call_failover" | "call_forward" => CallRule::at(&reference.path())
            .is_some_and(|rule| Device::new("", document).settings().call_rule(rule).is_some()),
        // Memberships end with the member, or with what it belonged to.
        "agent_order" | "apps" | "hotdesk" | "queues" | "users" => false,
        "allowed_users" | "members" => false,
        "directories" => !reference.is_key,
        _ => !is_ownership(reference),
    }
}

impl Accounts {
    /// Those of these references that lead nowhere, each with the reason. A node that keeps only a
    /// part of the account cannot tell.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn dangling(
        &self,
        account: &str,
        references: Vec<Reference>,
    ) -> Result<Vec<(Reference, Message)>, Error> {
        let (mut known, mut found) = (Known::default(), Vec::new());
        if self.documents().keeps_whole(&database_of(account)) {
            for reference in references {
                let fault = self.fault_of(account, &reference, &mut known).await?;
                found.extend(fault.map(|why| (reference, why)));
            }
        }
        Ok(found)
    }

    /// The account's references that lead nowhere, and need attention.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn dangling_in(&self, account: &str) -> Result<Vec<Usage>, Error> {
        let mut referrers = self.referrers(account, &[], matters).await?;
        referrers.retain(|one| !one.is_generated);
        let (mut known, mut found, mut kinds) = (Known::default(), Vec::new(), BTreeSet::new());
        let empty = self.empty_groups(account).await?;
        for one in &referrers {
            for reference in &one.references {
                for kind in reference.target.kinds() {
                    if kinds.insert(*kind) {
                        self.read_ids(account, kind, &mut known).await?;
                    }
                }
                let fault = self.fault_of(account, reference, &mut known).await?;
                let rings_nobody = one.kind.name == CALLFLOW && empty.contains(&reference.value);
                found.extend((fault.is_some() || rings_nobody).then(|| one.usage(reference)));
            }
        }
        Ok(found)
    }

    /// Whether a stored number names an extension that nobody has.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn is_vacant(&self, account: &str, number: &str) -> Result<bool, Error> {
        Ok(!self.has_callflow(account, number).await?
            && self.numbering(account).await?.is_vacant(number))
    }

    async fn empty_groups(&self, account: &str) -> Result<BTreeSet<String>, Error> {
        let mut empty = BTreeSet::new();
        self.each(account, "group", |id, fields| {
            if Group(fields).members().next().is_none() {
                empty.insert(id.to_owned());
            }
        })
        .await?;
        Ok(empty)
    }

    /// Saves one read for each reference.
    async fn read_ids(&self, account: &str, kind: &str, known: &mut Known) -> Result<(), Error> {
        let (database, mut after) = (database_of(account), None);
        loop {
            let ids = self.documents().find(&database, TYPE_INDEX, kind, after, ID_BATCH).await?;
            let Some(last) = ids.last() else { return Ok(()) };
            after = Some(last.clone());
            known.kinds.extend(ids.into_iter().map(|id| (id, Some(kind.to_owned()))));
        }
    }

    #[boxed]
    async fn fault_of(
        &self,
        account: &str,
        reference: &Reference,
        known: &mut Known,
    ) -> Result<Option<Message>, Error> {
        let Reference { target, value, has_effect, .. } = reference;
        if !has_effect || *target == Target::Number && value.starts_with('+') {
            return Ok(None);
        }
        if is_number(reference) {
            let numbering = match &mut known.numbering {
                Some(numbering) => numbering,
                None if self.has_callflow(account, value).await? => return Ok(None),
                unread => unread.insert(self.numbering(account).await?),
            };
            let is_lost = *target == Target::Extension && !numbering.takes(value);
            let why = || message!("{0} is not an extension of this account", value);
            return Ok((is_lost || numbering.seems_vacant(value)).then(why));
        }
        let wanted @ [first, ..] = target.kinds() else { return Ok(None) };
        if is_id(value) && !known.kinds.contains_key(value) {
            let entry = self.documents().get(&database_of(account), value).await?;
            let kind = entry.map(|entry| Document(&entry.fields()).kind().to_owned());
            known.kinds.insert(value.clone(), kind);
        }
        Ok(match known.kinds.get(value).and_then(Option::as_deref) {
            Some(kind) if kind.is_empty() || wanted.contains(&kind) => None,
            Some(_) => Some(message!("{0} is not a document of the type {1}", value, first)),
            None => Some(message!("this account has no {0} with the ID {1}", first, value)),
        })
    }
}
