//! Reads price lists as carriers send them.
//!
//! `columns` knows the headings, `rows` reads what is below them with `prefixes`, `amounts`,
//! `dates` and `status`, and `remarks` what is around them. `merging` puts that together with the
//! list before, and `preview` says what changes. Whatever can be read in two ways is refused: a
//! wrong price costs money on every call.

mod amounts;
mod columns;
mod dates;
mod list;
mod merging;
mod prefixes;
mod preview;
mod remarks;
mod rows;
mod status;

use fipple_message::{Coded, Message};
use fipple_sheet::{Choices, Layout};

pub use amounts::Steps;
pub use columns::MEANINGS;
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
    /// The heading or letter of the column with the price of a minute.
    pub price_column: Option<String>,
    /// The currency, such as `EUR`. A file that names another one is refused.
    pub currency: Option<String>,
    /// The sheets to read, and what columns mean.
    pub choices: Choices,
    /// Whether to go on although a remark seems to be about prices.
    pub ignores_remarks: bool,
    /// Finds the prefixes of an ISO country code, for SMS lists that have none.
    pub prefixes_of_country: Option<fn(&str) -> Vec<String>>,
}

/// Reads a file. Returns the deck that replaces `before`, and what people have to see before that.
///
/// # Errors
/// What is wrong or ambiguous, in which row, and what to do. Options have the names of the flags
/// of `fipple rates import`.
pub fn import(file: &[u8], options: &Options, before: &Deck) -> Result<(Deck, Preview), String> {
    import_showing(file, options, before, &mut Layout::default())
}

/// The same, and `layout` gets how the file was read, after an error too.
///
/// # Errors
/// As for [`import`].
pub fn import_showing(
    file: &[u8],
    options: &Options,
    before: &Deck,
    layout: &mut Layout,
) -> Result<(Deck, Preview), String> {
    let read = import_coded(file, options, before, layout);
    read.map(|(deck, preview)| (deck, preview.value)).map_err(|why| why.value)
}

/// The same, with notes and errors that can be translated.
///
/// # Errors
/// As for [`import`].
pub fn import_coded(
    file: &[u8],
    options: &Options,
    before: &Deck,
    layout: &mut Layout,
) -> Result<(Deck, Coded<Preview>), Message> {
    let mut reader = rows::Reader::new(options);
    fipple_sheet::import_coded(file, &options.choices, &mut reader, layout)?;
    let mut list = reader.finish()?;
    let deck = merging::merge(before, &mut list, options)?;
    let preview = Preview::new(list, layout, before, &deck, options);
    Ok((deck, preview))
}
