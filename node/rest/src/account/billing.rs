//! Payments, charges and statements.

use fipple_rates::Money;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::LedgerEntry;

/// A payment or a debit.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = ["amount", "source"])))]
pub struct NewLedgerEntry {
    /// Such as 12.50
    #[serde(default)]
    #[cfg_attr(test, schemars(extend("type" = ["number", "string"])))]
    pub amount: Value,
    /// Both together are the key: the same source counts once
    #[serde(default)]
    #[cfg_attr(test, schemars(extend("type" = "object", "required" = ["service", "id"])))]
    #[cfg_attr(test, schemars(extend("properties" = {
        "service": { "type": "string" },
        "id": { "type": "string" },
    })))]
    pub source: Value,
    /// What it is for.
    #[serde(default)]
    pub description: String,
    /// Instead of the account's home switch
    pub switch: Option<String>,
    /// Kazoo's `usage`, `period` and `metadata` are kept.
    #[serde(flatten)]
    #[cfg_attr(test, schemars(skip))]
    pub details: Map<String, Value>,
}

/// An account's balance.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct LedgerTotal {
    /// In the account's currency.
    pub amount: f64,
}

/// A service that is billed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct LedgerService {
    /// As in `source.service`.
    pub name: &'static str,
    /// For people.
    pub friendly_name: &'static str,
}

/// The sums of some calls. docs/provider/prices.md lists the fields
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct Charge {
    /// In which the calls ended, such as `2026-12`.
    pub month: String,
    /// The account that pays.
    pub account_id: String,
    /// Its name; null if it was deleted.
    pub account: Value,
    /// Whose calls the account has resold; absent for its own.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub calling_account_id: String,
    /// The account that has the trunk, or a reseller.
    pub seller_id: String,
    /// The carrier's ID. Only its seller sees it.
    pub resource_id: String,
    /// The carrier's name, or null.
    pub carrier: Value,
    /// The number of calls.
    pub calls: u64,
    /// Their talk time.
    pub seconds: u64,
    /// What the prices are for, with minimums and increments.
    pub charged_seconds: u64,
    /// What the account pays.
    #[cfg_attr(test, schemars(with = "String"))]
    pub price: Money,
    /// The tax on it.
    #[cfg_attr(test, schemars(with = "String"))]
    pub tax: Money,
    /// Of the price and the tax.
    pub currency: String,
    /// What the seller pays.
    #[cfg_attr(test, schemars(with = "String"))]
    pub cost: Money,
    /// Of the cost.
    pub cost_currency: String,
}

/// docs/provider/resellers.md lists the fields
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct Statement<'a> {
    /// Such as `2026-12`.
    pub month: &'a str,
    /// The account's name.
    pub account: Value,
    /// Whether the month is over.
    pub is_final: bool,
    /// One for each kind of item, account and currency.
    pub lines: Vec<StatementLine>,
    /// One for each currency.
    pub totals: Vec<StatementLine>,
    /// The month's payments and debits.
    #[cfg_attr(test, schemars(with = "Vec<LedgerEntrySchema>"))]
    pub payments: Vec<LedgerEntry>,
}

/// A sum in a statement.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StatementLine {
    /// Such as `calls`, `sms` or `total`.
    pub item: &'static str,
    /// The account that has used it; empty in a total.
    pub account_id: String,
    /// Its name; null if it was deleted, and absent in a total.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account: Option<Value>,
    /// The number of calls or messages.
    pub quantity: u64,
    /// With minimums and increments.
    pub billed_seconds: u64,
    /// The same in minutes, with two decimals.
    pub billed_minutes: String,
    /// What the account pays.
    #[cfg_attr(test, schemars(with = "String"))]
    pub price: Money,
    /// The tax on it.
    #[cfg_attr(test, schemars(with = "String"))]
    pub tax: Money,
    /// Such as `EUR`.
    pub currency: String,
}

#[cfg(test)]
fipple_schemas::elsewhere!(LedgerEntrySchema = "LedgerEntry");

#[cfg(test)]
fipple_schemas::generate!(
    "billing",
    writes: [LedgerTotal, LedgerService, Charge, Statement<'_>],
    reads: [NewLedgerEntry],
);
