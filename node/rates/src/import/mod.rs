//! Reads price lists as carriers send them.
//!
//! `columns` finds the headings, `rows` reads what is below them with `prefixes`, `amounts` and
//! `dates`, `merging` puts that together with the list before, and `preview` says what changes.
//! Whatever can be read in two ways is refused: a wrong price costs money on every call.

mod amounts;
mod columns;
mod dates;
mod merging;
mod prefixes;
mod preview;
mod rows;

pub use amounts::Steps;
pub use dates::{DateOrder, read_iso_time};
pub use preview::{Change, Column, Preview, Sample};

use crate::Deck;

/// What a file does not say itself.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The present, in Unix seconds.
    pub now_s: u32,
    /// Nothing changes before this time, in Unix seconds.
    pub from_s: Option<u32>,
    /// Whether the file has only the prefixes that change. Otherwise, all others go.
    pub has_only_changes: bool,
    /// How to read a date such as 2/1/2027.
    pub dates: Option<DateOrder>,
    /// The minimum and increment of rows that name none.
    pub steps: Option<Steps>,
    /// The heading of the column with the price of a minute.
    pub price_column: Option<String>,
    /// The currency, such as `EUR`. A file that names another one is refused.
    pub currency: Option<String>,
}

/// Reads a file. Returns the deck that replaces `before`, and what people have to see before that.
///
/// # Errors
/// What is wrong or ambiguous, in which row, and what to do. Options have the names of the flags
/// of `fipple rates import`.
pub fn import(file: &[u8], options: &Options, before: &Deck) -> Result<(Deck, Preview), String> {
    let list = rows::read(file, options)?;
    let deck = merging::merge(before, &list, options)?;
    let preview = Preview::new(list, before, &deck, options);
    Ok((deck, preview))
}
