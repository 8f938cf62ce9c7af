//! Accounts: the tenants of a cluster, and their documents.
//!
//! Each account has a database of its own, with one document about the account itself. [`types`]
//! declares the kinds of documents, and `checker` checks documents against these declarations.
//! `collections` reads and writes them. `sessions` finds out who sends a request, and `rights` what
//! the sender may do. Names, JSON and error words are those of Kazoo's Crossbar.

#[cfg(feature = "server")]
mod addresses;
pub mod audit;
#[cfg(feature = "server")]
mod blocking;
mod caller_ids;
pub mod changes;
pub mod checker;
pub mod collections;
mod compat;
mod configuration;
#[cfg(feature = "server")]
pub mod contacts;
pub mod credentials;
#[cfg(feature = "server")]
pub(crate) mod customers;
#[cfg(feature = "server")]
mod did_block;
mod effects;
#[cfg(feature = "server")]
pub mod enrollment;
#[cfg(feature = "server")]
pub(crate) mod example;
mod export;
pub mod export_format;
mod family;
pub mod filters;
mod front_desk;
mod import;
#[cfg(feature = "server")]
pub mod invitations;
#[cfg(feature = "server")]
mod links;
mod lists;
pub mod mailbox_review;
mod numbers;
#[cfg(feature = "server")]
pub(crate) mod operators;
mod outbound_review;
mod parts;
#[cfg(feature = "server")]
mod passwords;
#[cfg(feature = "server")]
pub mod people;
mod phone_config;
pub mod quantities;
pub mod queue_settings;
pub mod rate_limits;
mod ratedecks;
mod recordings;
mod recovery;
mod recurrence;
mod references;
pub mod reviews;
mod rights;
mod searching;
mod second_factor;
mod secret_urls;
pub mod sessions;
mod sites;
mod star_codes;
mod token;
mod tree;
pub mod types;
pub mod undone_deletions;
mod usage;
mod validation;
#[cfg(feature = "server")]
pub mod visitors;
pub(crate) mod webhook_login;
pub mod zones;

#[cfg(test)]
mod login_tests;
#[cfg(test)]
mod merging_tests;
#[cfg(test)]
mod reserve_tests;
#[cfg(test)]
mod rights_tests;
#[cfg(test)]
mod tests;

use std::sync::atomic::AtomicU32;
use std::sync::{Arc, Mutex};

pub use changes::{Changes, Feed};
pub use checker::Scrutiny;
pub use collections::{Edit, Page, Place, Shown};
pub use configuration::configuration_in;
pub use filters::Query;
use fipple_base::Error;
use fipple_base::fair_share::Shares;
use fipple_base::hex::to_hex;
pub use fipple_base::problems::Problems;
pub use fipple_base::rejection::Rejection;
use fipple_cluster::Shared;
use fipple_cluster::net::Host;
use fipple_crdt::Entry;
use fipple_protocol::NodeId;
use fipple_store::documents::{Documents, database_of};
pub use import::Imported;
pub use parts::{Attachment, checked};
pub use recovery::RecoveryRequest;
pub use rights::{Caller, Rights, Rights as Reach};
pub use sessions::{Login, Session, UserLogin};
pub use token::operator_in;
pub use tree::Below;
use unicode_normalization::UnicodeNormalization;

use crate::contacts::ContactNumbers;
use crate::followed::Followed;

/// The prefix of fields that clients can neither see nor write.
const PRIVATE: &str = "pvt_";

/// The Gregorian time of 1970. Kazoo's documents count seconds from the year 0.
pub(crate) const GREGORIAN_S: u64 = 62_167_219_200;

/// The accounts on this node. Cloning is cheap: clones share the same accounts.
#[derive(Clone)]
pub struct Accounts {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    documents: Documents,
    speech: crate::speech::Speech,
    contact_numbers: ContactNumbers,
    /// Devices by their MAC addresses.
    macs: Followed,
    keys: Mutex<credentials::Keys>,
    rates: Mutex<rate_limits::Rates>,
    feeds: Shares,
    family: tokio::sync::Mutex<family::Family>,
    reviews: Mutex<reviews::Reviews>,
    /// Held by who reads what has changed.
    reviewing: tokio::sync::Mutex<()>,
    #[cfg(feature = "server")]
    addresses: tokio::sync::Mutex<addresses::Addresses>,
    /// Held while a password is hashed.
    #[cfg(feature = "server")]
    hashing: Arc<tokio::sync::Mutex<()>>,
    /// How many entries this node has added to audit logs.
    audited: AtomicU32,
    /// The ID of this node.
    node: String,
}

/// Who sends a request, for the audit log.
#[derive(Clone, Debug)]
pub struct Requester {
    /// The user, API key or operator.
    pub caller: Caller,
    /// The name of an operator who has logged in; none for the admin key.
    pub operator: Option<String>,
    /// The ID of the request.
    pub request_id: String,
    /// The client's IP address.
    pub address: String,
    /// What becomes of warnings, and whether it is a dry run.
    pub scrutiny: Scrutiny,
}

impl Accounts {
    /// The accounts in these documents.
    pub fn new(host: Host, documents: Documents, node: NodeId) -> Self {
        let inner = Inner {
            host,
            speech: crate::speech::Speech::new(documents.clone()),
            documents,
            contact_numbers: ContactNumbers::default(),
            macs: Followed::new("device", |device, _| Vec::from_iter(effects::mac_of(device))),
            keys: Mutex::default(),
            rates: Mutex::default(),
            feeds: Shares::new("feeds", changes::FEEDS_MAX, 0),
            family: tokio::sync::Mutex::default(),
            reviews: Mutex::default(),
            reviewing: tokio::sync::Mutex::default(),
            #[cfg(feature = "server")]
            addresses: tokio::sync::Mutex::default(),
            #[cfg(feature = "server")]
            hashing: Arc::default(),
            audited: AtomicU32::default(),
            node: node.to_string(),
        };
        Self { inner: Shared::new(inner) }
    }

    fn documents(&self) -> &Documents {
        &self.inner.documents
    }

    pub(crate) fn speech(&self) -> &crate::speech::Speech {
        &self.inner.speech
    }

    pub(crate) fn contact_numbers(&self) -> &ContactNumbers {
        &self.inner.contact_numbers
    }

    /// The Unix time in milliseconds.
    fn now_ms(&self) -> Result<u64, Error> {
        self.documents().now_ms().ok_or(Error::Rejected(Rejection::ClockUnknown))
    }

    /// Creates an ID like those of Kazoo: 32 hexadecimal digits.
    pub fn new_id(&self) -> Result<String, Error> {
        let mut bytes = [0; 16];
        self.inner.host.random.fill(&mut bytes).map_err(Error::io("create an ID"))?;
        Ok(to_hex(&bytes))
    }

    /// The document about an account, if the account exists.
    pub async fn account(&self, id: &str) -> Result<Option<Arc<Entry>>, Error> {
        if !is_id(id) {
            return Ok(None);
        }
        if self.documents().keeps_part(&database_of(id)) {
            return Err(Rejection::Elsewhere.into());
        }
        match self.documents().get(&database_of(id), id).await {
            // The original error would name the nodes that keep it.
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {
                Err(Rejection::Elsewhere.into())
            }
            found => found,
        }
    }
}

/// Whether two names differ at most in case, or in how an accent is encoded.
pub fn is_same_name(one: &str, other: &str) -> bool {
    let plain = |name: &str| name.trim().nfc().flat_map(char::to_lowercase).collect::<String>();
    plain(one) == plain(other)
}

/// Whether this can be the ID of an account or a document. IDs appear in paths, logs and the names
/// of databases.
pub fn is_id(text: &str) -> bool {
    const LONGEST: usize = 64;
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"+-_.".contains(&byte);
    !text.is_empty() && text.len() <= LONGEST && text.bytes().all(fits)
}
