//! Prices of calls. Everything here is pure.
//!
//! A [`Rate`] turns seconds into [`Money`]. A [`Deck`] has the rates of a price list, by prefix. A
//! [`Tariff`] is the rate that applies to one call. `import` reads the lists that carriers send.

mod deck;
#[cfg(feature = "import")]
pub mod import;
mod money;
mod prefix;
mod rate;
mod tariff;

#[cfg(test)]
#[path = "../../../tests/fixtures/rules/mod.rs"]
mod vectors;

pub use deck::{DECK_ENTRIES_MAX, Deck, Price};
pub use money::Money;
pub use prefix::Prefix;
pub use rate::Rate;
pub use tariff::Tariff;
