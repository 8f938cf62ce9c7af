//! The documents about an account's credit. Their names begin with `payment-`, which edges cannot
//! write.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_crdt::{Edit, Write};
use fipple_model::Limits;
use fipple_rates::Money;
use fipple_store::documents::{PAYMENT_DOCUMENT, TYPE_INDEX, database_of};
use ring::digest::{SHA256, digest};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::Credit;
use super::pot::Pot;

/// The `pvt_type` of each kind of document.
pub(super) const PAYMENT: &str = "payment";
pub(super) const HOME: &str = "credit_home";
pub(super) const CHECKPOINT: &str = "pot";
pub(super) const WRITE_OFF: &str = "write_off";

/// Who has paid, and the key by which a repeated payment is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub service: String,
    pub id: String,
}

impl Source {
    /// The source of the balance that an exported account takes along.
    pub(super) fn import() -> Self {
        Self { service: "import".to_owned(), id: "balance".to_owned() }
    }

    /// The ID of the payment's document. Two sites that are cut off write the same one.
    pub(crate) fn document(&self) -> String {
        let key = digest(&SHA256, format!("{}\n{}", self.service, self.id).as_bytes());
        format!("{PAYMENT_DOCUMENT}{}", to_hex(&key.as_ref()[..16]))
    }
}

/// Money that was paid in, or taken back. It is written once and never changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Payment {
    pub amount: Money,
    /// Whether the money was taken back. A pot has booked that already.
    pub is_debit: bool,
    pub source: Source,
    pub description: String,
    /// The switch whose pot gets it, if that is not the account's home switch.
    pub switch: Option<String>,
    pub at_ms: u64,
    /// Kazoo's `usage`, `period` and `metadata`, which the ledger shows.
    pub details: Map<String, Value>,
}

/// A document about one switch: the home switch, an old copy of a pot, or a write-off.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct AboutSwitch {
    pub(super) switch: String,
    pub(super) at_ms: u64,
    /// The text of the pot.
    pub(super) pot: String,
    /// The switch that gets the money of one that is written off.
    pub(super) heir: String,
    /// How many checkpoints in a row were written while a member was down.
    pub(super) outage_writes: Option<u32>,
}

impl AboutSwitch {
    pub(super) fn pot(&self) -> Pot {
        Pot::read(&self.pot).unwrap_or_default()
    }
}

/// All documents about an account's credit.
#[derive(Debug, Default)]
pub(super) struct Books {
    /// The switch whose pot gets the payments. It never depends on which switches are reachable: a
    /// payment that is repeated at another site would go into two pots.
    pub(super) home: Option<String>,
    pub(super) payments: Vec<Payment>,
    /// A copy of each pot that was ever opened. It outlives the log, and is part of backups.
    pub(super) checkpoints: BTreeMap<String, AboutSwitch>,
    /// The earliest comes first.
    pub(super) write_offs: Vec<AboutSwitch>,
    /// The percentage of the money that zones get beforehand.
    pub(super) shares: BTreeMap<String, u64>,
}

impl Books {
    fn credits(&self) -> impl Iterator<Item = (Option<&String>, u64)> {
        let credits = self.payments.iter().filter(|payment| !payment.is_debit);
        credits.map(|payment| (payment.switch.as_ref().or(self.home.as_ref()), payment.amount.0))
    }

    /// The sum of all payments.
    pub(super) fn paid(&self) -> u64 {
        self.credits().map(|(_, amount)| amount).sum()
    }

    /// The sum of the payments for one pot.
    pub(super) fn paid_to(&self, switch: &str) -> u64 {
        let own = self.credits().filter(|(to, _)| to.is_some_and(|to| to == switch));
        own.map(|(_, amount)| amount).sum()
    }

    /// The switches that have a pot or a payment.
    pub(super) fn switches(&self) -> BTreeSet<String> {
        let paid = self.credits().filter_map(|(switch, _)| switch);
        self.checkpoints.keys().chain(paid).cloned().collect()
    }

    pub(super) fn is_written_off(&self, switch: &str) -> bool {
        self.write_offs.iter().any(|lost| lost.switch == switch)
    }

    /// Where payments end up: at the home switch, or at its heir.
    pub(super) fn seat(&self) -> Option<&String> {
        let mut seat = self.home.as_ref()?;
        for lost in &self.write_offs {
            if lost.switch == *seat {
                seat = &lost.heir;
            }
        }
        Some(seat)
    }
}

impl Credit {
    /// # Errors
    /// If this node does not keep the account, or cannot read its documents.
    pub(super) async fn books(&self, account: &str) -> Result<Books, Error> {
        let home: Vec<AboutSwitch> = self.all(account, HOME).await?;
        let checkpoints: Vec<AboutSwitch> = self.all(account, CHECKPOINT).await?;
        let mut write_offs: Vec<AboutSwitch> = self.all(account, WRITE_OFF).await?;
        write_offs.sort_by_key(|lost| lost.at_ms);
        let limits = self.documents.get(&database_of(account), "limits").await?;
        let limits = limits.map(|limits| limits.fields()).unwrap_or_default();
        let shares = Limits(&limits).credit_share();
        Ok(Books {
            home: home.into_iter().next().map(|home| home.switch),
            payments: self.all(account, PAYMENT).await?,
            checkpoints: checkpoints.into_iter().map(|one| (one.switch.clone(), one)).collect(),
            write_offs,
            shares: shares.map(|(name, share)| (name.to_owned(), share)).collect(),
        })
    }

    /// The switches that have left the cluster, and whose pots are not written off.
    pub(crate) async fn removed_switches(&self) -> BTreeSet<String> {
        let accounts = self.accounts().clone();
        let mut removed = BTreeSet::new();
        for account in accounts {
            // Reconciling reports books that cannot be read.
            let books = self.books(&account).await.unwrap_or_default();
            removed.extend(books.switches().into_iter().filter(|it| !books.is_written_off(it)));
        }
        &removed - &self.stewards.switches()
    }

    pub(super) async fn all<T: DeserializeOwned>(
        &self,
        account: &str,
        kind: &str,
    ) -> Result<Vec<T>, Error> {
        let found = self.documents.find_all(&database_of(account), TYPE_INDEX, kind).await?;
        let believed = found.iter().filter(|entry| entry.document.starts_with(PAYMENT_DOCUMENT));
        Ok(believed.filter_map(|entry| serde_json::from_str(&entry.json).ok()).collect())
    }

    /// Writes a document about a switch, unless it is there.
    pub(super) async fn note(
        &self,
        account: &str,
        kind: &str,
        about: AboutSwitch,
    ) -> Result<(), Error> {
        let name = name_of(kind, &about.switch);
        let fields = typed(kind, &AboutSwitch { at_ms: self.log.now_ms(), ..about });
        let write = Write::new(database_of(account), name, Edit::Create(fields));
        once(self.documents.write(write).await.map(drop))
    }

    /// Replaces a switch's checkpoint, unless a later one has arrived since `books` were read.
    pub(super) async fn note_checkpoint(
        &self,
        account: &str,
        about: AboutSwitch,
        books: &Books,
    ) -> Result<(), Error> {
        let name = name_of(CHECKPOINT, &about.switch);
        let seen = books.checkpoints.get(&about.switch).map(|seen| seen.pot().version);
        let latest = seen.unwrap_or_default().max(about.pot().version);
        let fields = typed(CHECKPOINT, &AboutSwitch { at_ms: self.log.now_ms(), ..about });
        let replace = |current: Option<&Map<String, Value>>| {
            let Some(current) = current else { return Some(Edit::Create(fields.clone())) };
            let stored = AboutSwitch::deserialize(current).unwrap_or_default();
            (stored.pot().version <= latest).then(|| Edit::Replace(fields.clone()))
        };
        self.documents.update(&database_of(account), &name, &replace).await.map(drop)
    }
}

/// The ID of a document about a switch.
fn name_of(kind: &str, switch: &str) -> String {
    if kind == HOME {
        return format!("{PAYMENT_DOCUMENT}home");
    }
    let key = digest(&SHA256, switch.as_bytes());
    format!("{PAYMENT_DOCUMENT}{kind}-{}", to_hex(&key.as_ref()[..8]))
}

/// The fields of a document of this kind.
pub(super) fn typed(kind: &str, content: &impl Serialize) -> Map<String, Value> {
    let mut fields = json!(content).as_object().cloned().unwrap_or_default();
    fields.retain(|_, value| !value.is_null() && *value != "");
    fields.insert(TYPE_INDEX.to_owned(), kind.into());
    fields
}

/// It is no error if another request has created the document first.
pub(super) fn once(written: Result<(), Error>) -> Result<(), Error> {
    match written {
        Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
        written => written,
    }
}
