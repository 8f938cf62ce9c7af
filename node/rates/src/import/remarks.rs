//! What a list says outside its table: above the headings, below the rows, or on a cover sheet.

use std::collections::BTreeSet;

use fipple_message::{Message, message};
use fipple_sheet::{Row, quoted};

use super::amounts::{Steps, currency_in, is_in_cents, words};

/// What precedes the date from which all prices apply.
const EFFECTIVE: [&str; 5] = ["effective", "valid from", "start date", "gültig ab", "gueltig ab"];

/// What can stand between that and the date.
const FILLERS: [&str; 6] = ["date", "from", "as of", "on", "dem", ":"];

/// A remark with a number and one of these is about charges that the table may lack.
const CHARGES: [&str; 7] =
    ["surcharge", "connection", "setup", "per call", "flagfall", "verbindungs", "minimum charge"];

/// More remarks than this are no preamble, and only the first of each kind are kept.
const KEPT_MAX: usize = 10;

#[derive(Debug, Default)]
pub(super) struct Remarks {
    pub(super) currencies: BTreeSet<String>,
    /// The effective dates, as they are written.
    pub(super) dates: BTreeSet<String>,
    pub(super) steps: Option<Steps>,
}

impl Remarks {
    pub(super) fn read(&mut self, row: &Row, is_lenient: bool) -> Result<(), Message> {
        let filled = row.cells.iter().filter(|cell| !cell.is_empty());
        let written = filled.map(String::as_str).collect::<Vec<_>>().join(" ");
        let text = written.to_lowercase();
        let has = |all: &[&str]| all.iter().any(|word| text.contains(word));
        let has_number = |text: &str| text.contains(|c: char| c.is_ascii_digit());
        let is_on_prices = has(&["price", "rate", "preis"]);
        if !is_lenient && (has(&CHARGES) && has_number(&text) || is_on_prices && is_in_cents(&text))
        {
            return Err(message!(
                "the remark {0} may change prices. If the table has all charges, and the \
                 preview shows them right, give --ignore-remarks",
                quoted(&written)
            ));
        }
        if let Some((_, rest)) = ["currency", "währung"].iter().find_map(|it| text.split_once(it))
        {
            let code = || words(rest).next().filter(|it| it.len() == 3 && rest.trim().len() < 6);
            self.note_currency(
                currency_in(rest).map(str::to_owned).or(code().map(str::to_uppercase)),
            );
        } else if is_on_prices && has(&[" in "]) {
            self.note_currency(currency_in(&text).map(str::to_owned));
        }
        if let Some((_, mut date)) = EFFECTIVE.iter().find_map(|it| text.split_once(it))
            && has_number(date)
            && self.dates.len() < KEPT_MAX
        {
            while let Some(rest) = FILLERS.iter().find_map(|it| date.trim().strip_prefix(it)) {
                date = rest;
            }
            self.dates.insert(date.trim().trim_end_matches('.').to_owned());
        }
        if has(&["increment", "billing", "takt"]) {
            let mut all = text.split([' ', ':', ',', '.']).filter(|it| it.contains('/'));
            // With two, it depends on the destination.
            let only = all.next().filter(|_| all.next().is_none());
            self.steps = only.and_then(|it| it.parse().ok()).filter(|_| !has(&["except", "außer"]));
        }
        Ok(())
    }

    fn note_currency(&mut self, code: Option<String>) {
        if self.currencies.len() < KEPT_MAX {
            self.currencies.extend(code);
        }
    }
}
