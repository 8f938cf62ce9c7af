//! What each kind of line in the log says about people and about money.
//!
//! Lines are edited as plain JSON, so that the fields of later releases survive.

use serde::Deserialize;
use serde_json::Value;

use super::orders::Erased;
use super::periods::Category;
use crate::journal::Kind;

/// What replaces a number.
const ERASED: &str = "erased";

/// The fields of a CDR that identify its parties.
const CDR_NUMBERS: [&str; 3] = ["caller_id_number", "callee_id_number", "destination_number"];
const CDR_DETAILS: [&str; 6] =
    ["caller_id_name", "callee_id_name", "from", "to", "request", "rated_number"];

/// The totals that must be stored before a line is deleted, with their account.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Book {
    Purchases(String),
    Sales(String),
    Ledger(String),
}

#[derive(Default, Deserialize)]
#[serde(untagged)]
enum Sort {
    Entry(Kind),
    Unknown(serde::de::IgnoredAny),
    #[default]
    Cdr,
}

/// The part of a line that decides how long it stays.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Line {
    pub(super) account: String,
    kind: Sort,
    at_ms: u64,
    ended_at_ms: u64,
    /// Set if it has arrived long after its timestamp.
    pub(super) received_at_ms: Option<u64>,
    answered_at_ms: Option<u64>,
    seller: String,
}

impl Line {
    /// None unless it is a JSON object. One with unexpected types is of an unknown kind.
    pub(super) fn read(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok().or_else(|| {
            let fields: fipple_model::Fields = serde_json::from_str(text).ok()?;
            let account = fipple_model::fields::text(&fields, "account").to_owned();
            Some(Self { account, kind: Sort::Unknown(serde::de::IgnoredAny), ..Self::default() })
        })
    }

    pub(super) fn at_ms(&self) -> u64 {
        self.at_ms.max(self.ended_at_ms)
    }

    /// The queue has a fixed period of its own.
    pub(super) fn is_queued(&self) -> bool {
        matches!(self.kind, Sort::Entry(Kind::Event | Kind::Mail))
    }

    pub(super) fn is_pot(&self) -> bool {
        matches!(self.kind, Sort::Entry(Kind::Pot))
    }

    /// None for what nodes need themselves.
    pub(super) fn category(&self) -> Option<Category> {
        let Sort::Entry(kind) = self.kind else {
            return matches!(self.kind, Sort::Cdr).then_some(Category::Cdrs);
        };
        match kind {
            Kind::Story | Kind::Click | Kind::Alert | Kind::Tax => Some(Category::Cdrs),
            Kind::Booking => Some(Category::Ledger),
            Kind::Sms => Some(Category::Texts),
            Kind::Change => Some(Category::Changes),
            Kind::Probe => Some(Category::Probes),
            Kind::Attempt | Kind::Notice | Kind::Pot | Kind::Event | Kind::Mail => None,
        }
    }

    pub(super) fn book(&self) -> Option<Book> {
        let book = match self.kind {
            Sort::Cdr if !self.seller.is_empty() && self.answered_at_ms.is_some() => {
                Book::Purchases
            }
            Sort::Entry(Kind::Tax) => Book::Sales,
            Sort::Entry(Kind::Booking) => Book::Ledger,
            _ => return None,
        };
        Some(book(self.account.clone()))
    }

    /// Removes the parties, and keeps times and amounts.
    pub(super) fn anonymize(&self, line: &mut Value) {
        match self.kind {
            Sort::Cdr => {
                replace(line, &CDR_NUMBERS, ERASED);
                replace(line, &CDR_DETAILS, "");
                if let Some(Value::Object(facts)) = line.get_mut("facts") {
                    facts.remove("names");
                }
            }
            Sort::Entry(Kind::Booking) => replace(&mut line["content"], &["number"], ERASED),
            Sort::Entry(Kind::Pot) => {
                if let Some(Value::String(pot)) = line.pointer_mut("/content/pot") {
                    *pot = mask_holds(pot, &|_, _| true);
                }
            }
            _ => {}
        }
    }

    /// Removes callers from a line. None if all of it has to go.
    pub(super) fn erase(&self, line: &mut Value, callers: &Erased<'_>) -> Option<()> {
        let has = |object: &Value, fields: &[&str]| {
            let mut texts = fields.iter().filter_map(|name| object[name].as_str());
            texts.any(|text| callers.find(text).is_some())
        };
        match self.kind {
            Sort::Cdr if has(line, &CDR_NUMBERS) || has(line, &CDR_DETAILS) => self.anonymize(line),
            Sort::Entry(Kind::Booking)
                if has(&line["content"], &["number"])
                    || line["id"].as_str().is_some_and(|id| callers.has_charge(id)) =>
            {
                self.anonymize(line)
            }
            // An amount can have the same digits as a number.
            Sort::Cdr | Sort::Entry(Kind::Booking | Kind::Tax) => {}
            Sort::Entry(Kind::Pot) => {
                if let Some(Value::String(pot)) = line.pointer_mut("/content/pot") {
                    *pot = mask_pot(pot, callers);
                }
            }
            Sort::Entry(Kind::Event | Kind::Mail) => return (!mask(line, callers)).then_some(()),
            Sort::Entry(Kind::Sms) if has(&line["content"], &["from", "to"]) => {
                let message = &mut line["content"];
                replace(message, &["body", "reason"], "");
                message["pieces"] = Value::Null;
                // No node must try to deliver it.
                if matches!(message["state"].as_str(), Some("receiving" | "queued" | "sent")) {
                    message["state"] = "unknown".into();
                }
                mask(line, callers);
            }
            _ => _ = mask(line, callers),
        }
        Some(())
    }
}

fn replace(object: &mut Value, fields: &[&str], text: &str) {
    for name in fields {
        if let Some(value) = object.get_mut(name) {
            *value = text.into();
        }
    }
}

/// Replaces the callers' numbers in all texts. Returns whether there were any.
pub(super) fn mask(value: &mut Value, callers: &Erased<'_>) -> bool {
    let mut is_found = false;
    match value {
        Value::String(text) => {
            while let Some(place) = callers.find(text) {
                text.replace_range(place, ERASED);
                is_found = true;
            }
        }
        Value::Array(all) => all.iter_mut().for_each(|one| is_found |= mask(one, callers)),
        Value::Object(all) => {
            for (name, one) in all {
                // A blacklist has its numbers as keys.
                is_found |= callers.find(name).is_some();
                is_found |= !["id", "account", "node"].contains(&&**name) && mask(one, callers);
            }
        }
        _ => {}
    }
    is_found
}

/// The copy of a prepaid balance lists each running leg as `hold UUID NUMBER ...`.
pub(super) fn mask_pot(pot: &str, callers: &Erased<'_>) -> String {
    mask_holds(pot, &|leg, number| callers.find(number).is_some() || callers.has_charge(leg))
}

fn mask_holds(pot: &str, is_erased: &dyn Fn(&str, &str) -> bool) -> String {
    let masked = |line: &str| match line.splitn(4, ' ').collect::<Vec<_>>()[..] {
        ["hold", leg, number, rest] if is_erased(leg, number) => {
            format!("hold {leg} {ERASED} {rest}")
        }
        _ => line.to_owned(),
    };
    pot.split_inclusive('\n').map(masked).collect()
}
