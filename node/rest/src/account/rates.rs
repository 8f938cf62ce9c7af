//! Rate decks.

use fipple_rates::Money;
use serde::{Deserialize, Serialize};

/// What a call costs.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Rate {
    /// The price of a minute.
    #[cfg_attr(test, schemars(with = "String"))]
    pub per_minute: Money,
    /// The fee for each charged call.
    #[cfg_attr(test, schemars(with = "String"))]
    pub connection_fee: Money,
    /// The minimum billed duration.
    pub minimum_seconds: u16,
    /// The billing increment.
    pub increment_seconds: u16,
    /// Calls up to this duration are free.
    pub free_seconds: u16,
}

impl From<fipple_rates::Rate> for Rate {
    fn from(rate: fipple_rates::Rate) -> Self {
        Self {
            per_minute: rate.per_minute,
            connection_fee: rate.connection_fee,
            minimum_seconds: rate.minimum_seconds,
            increment_seconds: rate.increment_seconds,
            free_seconds: rate.free_seconds,
        }
    }
}

/// What a rate deck charges for calls to a number.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Tariff {
    /// In E.164.
    pub number: String,
    /// The destination.
    pub name: String,
    /// Such as `EUR`.
    pub currency: String,
    /// The rate that applies now.
    pub rate: Rate,
}

/// A carrier or an account that can have a rate deck.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RatedeckUser {
    /// Which of the two it is.
    #[cfg_attr(test, schemars(extend("enum" = ["carrier", "account"])))]
    pub kind: String,
    /// Its ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Its deck for calls; empty if it has none.
    pub ratedeck_id: String,
    /// Its deck for text messages; empty if it has none.
    pub sms_ratedeck_id: String,
}

/// How a file was read, and what it changes once all of it applies.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RatedeckImport {
    /// The deck's ID. Null in the dry run for a new deck.
    pub id: Option<String>,
    /// Such as `EUR`.
    pub currency: String,
    /// How the columns of the first sheet were read.
    pub columns: Vec<RatedeckColumn>,
    /// All its sheets and columns.
    pub layout: super::ImportLayout,
    /// The assumptions that the import made.
    pub notes: Vec<String>,
    /// Some rates from all over the file.
    pub samples: Vec<RatedeckSample>,
    /// How many prefixes have a rate.
    pub prefixes: usize,
    /// How many of them had none.
    pub new: usize,
    /// How many cost more for a three-minute call.
    pub dearer: usize,
    /// How many cost less.
    pub cheaper: usize,
    /// How many prefixes lose their rate.
    pub gone: usize,
    /// How many changes take effect later.
    pub announced: usize,
    /// The largest increases.
    pub increases: Vec<RateChange>,
}

/// A column in an imported file.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RatedeckColumn {
    /// As the file has it.
    pub heading: String,
    /// What the import takes it for.
    pub meaning: String,
}

/// A row in an imported file.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RatedeckSample {
    /// The row number.
    pub row: usize,
    /// The dialing prefix.
    pub prefix: String,
    /// The destination.
    pub name: String,
    /// Its rate.
    pub rate: Rate,
    /// The effective date, in Unix milliseconds.
    pub from_ms: Option<u64>,
}

/// A prefix whose rate changes.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RateChange {
    /// The dialing prefix.
    pub prefix: String,
    /// The destination.
    pub name: String,
    /// The old rate.
    pub before: Rate,
    /// The new rate.
    pub after: Rate,
}
