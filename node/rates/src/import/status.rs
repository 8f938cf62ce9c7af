//! Whether a row applies, by its status columns.

use fipple_message::{Message, message};
use fipple_sheet::Row;

use super::amounts::words;
use super::columns::{Columns, Meaning};
use crate::deck::{BLOCKED, CLOSED};

/// How a status begins that takes a prefix off the list, one that bars its numbers, and one that
/// leaves its price in force.
const CLOSINGS: &str = "clos delet remov gelösch entf terminated inactiv inaktiv disabl deactiv \
                        expired cancel withdrawn discontinued obsolete suspended";
const BLOCKINGS: &str = "block gesperrt barred";
const IN_FORCE: &str = "new neu add incr decr up down unch unver no same curr activ aktiv chang \
                        änder erhöh senk open pend future enabl valid ok modif unblock exist";

/// Some words about the kind of change can come first, as in `Code deleted`.
const SUBJECTS: [&str; 4] = ["code", "rate", "price", "prefix"];

/// Letters and signs that carriers use for a price in force. `D` may be a decrease or a deletion.
const MARKS: [&str; 9] = ["", "n", "i", "u", "nc", "n/a", "=", "+", "-"];

/// Reads the statuses of one list.
#[derive(Default)]
pub(super) struct Statuses {
    /// The first status that is a number. Some programs write 1 for active, and others 0.
    code: Option<String>,
}

impl Statuses {
    /// [`CLOSED`] or [`BLOCKED`]; none if the row's price applies.
    pub(super) fn of(&mut self, columns: &Columns, row: &Row) -> Result<Option<u32>, Message> {
        for (meaning, closes) in [(Meaning::Active, false), (Meaning::Inactive, true)] {
            let cell = columns.cell(row, meaning);
            let wrong = || message!("{0} is neither yes nor no", format!("{cell:?}"));
            if !cell.is_empty() && fipple_sheet::flag(cell).ok_or_else(wrong)? == closes {
                return Ok(Some(CLOSED));
            }
        }
        for (at, column) in columns.all(Meaning::Status).chain(columns.all(Meaning::Comment)) {
            let status = row.cell(at).to_lowercase();
            let first = words(&status).find(|word| !SUBJECTS.contains(word)).unwrap_or_default();
            let begins = |all: &str| all.split_whitespace().any(|start| first.starts_with(start));
            if begins(CLOSINGS) {
                return Ok(Some(CLOSED));
            } else if begins(BLOCKINGS) {
                return Ok(Some(BLOCKED));
            }
            let is_known = column.meaning == Meaning::Comment
                || MARKS.contains(&&*status)
                || begins(IN_FORCE) && first != "not"
                || status.parse::<u8>().is_ok()
                    && *self.code.get_or_insert(status.clone()) == status;
            if !is_known {
                return Err(message!(
                    "it is unclear whether the status {0} leaves a price in force: with --column, \
                     read {1} as \"active\", \"inactive\" or \"not used\"",
                    format!("{:?}", row.cell(at)),
                    format!("{:?}", column.heading)
                ));
            }
        }
        Ok(None)
    }
}
