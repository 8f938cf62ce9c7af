//! Erasure orders. Each is written once, and never changed or withdrawn.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fipple_base::hex::to_hex;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::caller::{self, Caller};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// When it was given. A caller's later data stays.
    pub at_ms: u64,
    /// Empty for a caller in all accounts.
    pub account: String,
    pub subject: Subject,
}

impl Order {
    pub fn is_audio(&self) -> bool {
        matches!(self.subject, Subject::Audio(_))
    }

    /// The accounts whose documents it changes. An empty ID stands for all.
    pub fn accounts(&self) -> Vec<&String> {
        match &self.subject {
            Subject::Account => vec![&self.account],
            Subject::Caller(caller) => caller.payers.iter().chain([&self.account]).collect(),
            Subject::Audio(_) => Vec::new(),
        }
    }

    pub fn covers(&self, account: &str) -> bool {
        self.account.is_empty() || self.account == account
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    Account,
    Caller(Caller),
    /// Follows from the other two. It is written before the documents that name the audio are
    /// deleted, because nodes and switches that are down could not find it afterward.
    Audio(Audio),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Audio {
    pub hashes: BTreeSet<String>,
    /// Files that only a switch has.
    pub paths: BTreeSet<String>,
}

/// 128 bits of SHA-256, in hex.
pub fn fingerprint(parts: &[&str]) -> String {
    to_hex(&digest(&SHA256, parts.join("\0").as_bytes()).as_ref()[..16])
}

/// The erased callers of one account.
#[derive(Debug, Default)]
struct Callers {
    latest_ms: u64,
    lengths: BTreeSet<usize>,
    by_fingerprint: BTreeMap<String, Vec<(Caller, u64)>>,
    calls: BTreeSet<String>,
    charges: BTreeSet<String>,
}

/// All orders, indexed so that their number does not slow the log down.
#[derive(Debug, Default)]
pub(super) struct Orders {
    pub(super) all: BTreeMap<String, Order>,
    pub(super) accounts: BTreeSet<String>,
    /// When audio was last erased, by account and hash.
    pub(super) audio: BTreeMap<(String, String), u64>,
    callers: BTreeMap<String, Callers>,
}

impl Orders {
    pub(super) fn new(all: BTreeMap<String, Order>) -> Self {
        let mut orders = Self::default();
        for Order { at_ms, account, subject } in all.values().cloned() {
            match subject {
                Subject::Account => {
                    orders.accounts.extend((!account.is_empty()).then_some(account))
                }
                Subject::Caller(caller) => {
                    for payer in &caller.payers {
                        let callers = orders.callers.entry(payer.clone()).or_default();
                        callers.latest_ms = callers.latest_ms.max(at_ms);
                        callers.charges.extend(caller.charges.iter().cloned());
                    }
                    let callers = orders.callers.entry(account).or_default();
                    callers.latest_ms = callers.latest_ms.max(at_ms);
                    callers.lengths.insert(caller.length);
                    callers.calls.extend(caller.calls.iter().cloned());
                    let same = callers.by_fingerprint.entry(caller.fingerprint.clone());
                    same.or_default().push((caller, at_ms));
                }
                Subject::Audio(audio) => {
                    for hash in audio.hashes {
                        let last_ms = orders.audio.entry((account.clone(), hash)).or_default();
                        *last_ms = at_ms.max(*last_ms);
                    }
                }
            }
        }
        Self { all, ..orders }
    }

    /// The callers who are erased from an account's data of this time, if there are any.
    pub(super) fn callers(&self, account: &str, at_ms: u64) -> Option<Erased<'_>> {
        let scopes = [account, ""].into_iter().filter_map(|it| self.callers.get_key_value(it));
        let scopes: Vec<_> = scopes.filter(|(_, callers)| at_ms <= callers.latest_ms).collect();
        (!scopes.is_empty()).then_some(Erased { scopes, at_ms })
    }
}

pub(super) struct Erased<'a> {
    scopes: Vec<(&'a String, &'a Callers)>,
    at_ms: u64,
}

impl Erased<'_> {
    /// Where a text has one of their numbers.
    pub(super) fn find(&self, text: &str) -> Option<Range<usize>> {
        caller::find(text, |digits| self.has(digits))
    }

    pub(super) fn has_call(&self, call: &str) -> bool {
        self.scopes.iter().any(|(_, callers)| callers.calls.contains(call))
    }

    pub(super) fn has_charge(&self, id: &str) -> bool {
        self.scopes.iter().any(|(_, callers)| callers.charges.contains(id))
    }

    fn has(&self, digits: &str) -> bool {
        self.scopes.iter().any(|(account, callers)| {
            callers.lengths.range(..=digits.len()).any(|length| {
                let (prefix, national) = digits.split_at(digits.len() - length);
                let same = callers.by_fingerprint.get(&fingerprint(&[account.as_str(), national]));
                let mut same = same.into_iter().flatten();
                same.any(|(caller, until_ms)| self.at_ms <= *until_ms && caller.admits(prefix))
            })
        })
    }
}
