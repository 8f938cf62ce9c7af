//! Reads tables as people and their spreadsheets save them: CSV in any usual encoding and with any
//! separator, or the first sheet of an XLSX workbook.

mod text;
mod workbook;

/// A row in which at least one cell has a value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    /// Its number as a spreadsheet shows it, from 1.
    pub number: usize,
    /// Its cells, without spaces at their ends. A workbook's dates are written as `2027-02-01`.
    pub cells: Vec<String>,
}

impl Row {
    /// The cell in a column, from 0; empty if the row ends before it.
    pub fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }
}

/// Hands each row of a file to `take`. All rows at once would need ten times the file's size.
///
/// # Errors
/// What is wrong with the file and what to do, or the first error of `take`.
pub fn read(file: &[u8], mut take: impl FnMut(Row) -> Result<(), String>) -> Result<(), String> {
    let mut take = |row: Row| -> Result<(), String> {
        if row.cells.iter().all(String::is_empty) { Ok(()) } else { take(row) }
    };
    match file {
        [b'P', b'K', 3, 4, ..] => workbook::read(file, &mut take),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => {
            Err("this workbook is encrypted, or in the old format XLS: save it as CSV".to_owned())
        }
        [b'%', b'P', b'D', b'F', ..] => Err("this is a PDF: ask for CSV or XLSX".to_owned()),
        _ => text::read(file, &mut take),
    }
}

type Take<'a> = &'a mut dyn FnMut(Row) -> Result<(), String>;
