//! What a file says.

use fipple_message::{Message, message};
use fipple_sheet::quoted;

use crate::{Prefix, Price};

/// The end of a row without one.
pub(super) const OPEN: u32 = u32::MAX;

/// One prefix of a row. A list has up to a million.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line {
    pub(super) prefix: Prefix,
    pub(super) row: u32,
    /// When it begins and ceases to apply, in Unix seconds; 0 and [`OPEN`] without dates.
    pub(super) from_s: u32,
    pub(super) until_s: u32,
    /// A place in the prices, `CLOSED` or `BLOCKED`.
    pub(super) price: u32,
    /// A place in the sheets.
    pub(super) sheet: u8,
}

#[derive(Debug)]
pub(super) struct List {
    pub(super) sheets: Vec<String>,
    pub(super) lines: Vec<Line>,
    pub(super) prices: Vec<Price>,
    pub(super) currency: String,
    /// What the import has decided by itself, in sentences.
    pub(super) notes: Vec<Message>,
    /// Whether a prefix with several prices gets the highest: SMS lists have one for each network.
    pub(super) takes_highest: bool,
}

impl List {
    /// A line's row, and its sheet if there are several.
    pub(super) fn place(&self, line: &Line) -> Message {
        match self.sheets.get(usize::from(line.sheet)).filter(|_| self.sheets.len() > 1) {
            Some(sheet) => message!("{0} of {1}", line.row, quoted(sheet)),
            None => Message::literal(&line.row.to_string()),
        }
    }
}
