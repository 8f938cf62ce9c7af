//! Reads tables as people and their spreadsheets save them: CSV in any usual encoding and with any
//! separator, XLSX or vCard. [`import`] is the one way in for rate decks, people and contacts.

mod importer;
mod report;
mod text;
mod vcard;
mod workbook;

use fipple_message::{Message, message};

pub use importer::{
    Choices, ColumnUse, Importer, Layout, SheetState, SheetUse, import, import_coded, letter,
    plain, quoted,
};
pub use report::{Omissions, QUESTIONS_MAX, Questions};

/// The largest file: some 500,000 rows of CSV. It is in memory as a whole.
pub const FILE_MAX_BYTES: usize = 32 * 1024 * 1024;

/// The most columns with values. The exports of phone systems have up to 200.
const COLUMNS_MAX: usize = 1_000;

/// The longest row. Some carriers put thousands of prefixes into one cell.
const ROW_MAX_BYTES: usize = 1024 * 1024;

/// The most that a workbook's cells may add up to if the caller can keep them: 1,000 rows of 8 KB.
/// Unlike a CSV file's size, a workbook's says nothing about that.
const OWNED_MAX_BYTES: usize = 8_000_000;

/// The same if the caller only borrows each row, which costs time: 700,000 rows of 15 cells.
const BORROWED_MAX_BYTES: usize = 500_000_000;

/// What people call the row with a sum, below their list.
const TOTALS: [&str; 5] = ["total", "sum", "summe", "gesamt", "totale"];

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

    /// Why it is no entry of its list, if it is a total or a rule such as `---`.
    pub fn reason_to_skip(&self) -> Option<&'static str> {
        match self.cells.iter().any(|cell| cell.contains(char::is_alphanumeric)) {
            true => self.is_total().then_some("Rows with a total are left out"),
            false => Some("Rows with only punctuation are left out"),
        }
    }

    /// Whether its first value is a word such as `Total`.
    pub fn is_total(&self) -> bool {
        let first = self.cells.iter().find(|cell| !cell.is_empty()).map_or("", String::as_str);
        TOTALS.iter().any(|word| first.trim_end_matches(':').eq_ignore_ascii_case(word))
    }
}

/// A cell without the decimals that an export has added to digits, as in `201.0`.
pub fn whole_number(cell: &str) -> &str {
    let digits = [".0", ",0", ".00", ",00"].into_iter().find_map(|it| cell.strip_suffix(it));
    digits.filter(|digits| digits.parse::<u64>().is_ok()).unwrap_or(cell)
}

/// Reads yes or no, also as programs and spreadsheets in other languages write it.
pub fn flag(cell: &str) -> Option<bool> {
    match cell.trim().to_lowercase().as_str() {
        "1" | "true" | "yes" | "y" | "wahr" | "ja" | "vrai" | "vero" | "verdadero" => Some(true),
        "0" | "false" | "no" | "n" | "falsch" | "nein" | "faux" | "falso" => Some(false),
        _ => None,
    }
}

/// Hands each row of a file with one sheet to `take`, which may keep it. This is for short lists:
/// a workbook whose rows would take more than 8 MB is refused.
///
/// # Errors
/// What is wrong with the file and what to do, or the first error of `take`.
pub fn read(file: &[u8], mut take: impl FnMut(Row) -> Result<(), String>) -> Result<(), String> {
    read_coded(file, |row| Ok(take(row)?)).map_err(|why| why.value)
}

/// The same, with errors that can be translated.
///
/// # Errors
/// As for [`read`].
pub fn read_coded(
    file: &[u8],
    mut take: impl FnMut(Row) -> Result<(), Message>,
) -> Result<(), Message> {
    let (mut book, mut has_rows) = (Book::open(file, OWNED_MAX_BYTES)?, false);
    for sheet in book.sheets().iter().filter(|sheet| !sheet.is_hidden) {
        let is_further = has_rows;
        book.read(sheet, &mut |row| {
            if is_further {
                return Err("this workbook has several sheets: save the right one as CSV".into());
            }
            has_rows = true;
            take(row).map(|()| true)
        })?;
    }
    Ok(())
}

/// A note for a file whose accented letters may have been misread.
pub fn encoding_note(file: &[u8]) -> Option<Message> {
    let is_text = !file.starts_with(b"PK");
    (is_text && text::has_code_page(file)).then(|| {
        message!("The file is read as Windows-1252. If names look wrong, save it as CSV UTF-8.")
    })
}

/// Takes a row, and says whether to go on.
type Take<'a> = &'a mut dyn FnMut(Row) -> Result<bool, Message>;

#[derive(Default)]
struct Sheet {
    /// Empty in a CSV file.
    name: String,
    is_hidden: bool,
}

enum Book<'a> {
    Text(&'a [u8]),
    Workbook(Box<workbook::Workbook<'a>>),
}

impl<'a> Book<'a> {
    fn open(file: &'a [u8], budget_bytes: usize) -> Result<Self, Message> {
        match file {
            [b'P', b'K', 3, 4, ..] => {
                Ok(Self::Workbook(workbook::Workbook::open(file, budget_bytes)?.into()))
            }
            [0xd0, 0xcf, 0x11, 0xe0, ..] => {
                Err("this workbook is encrypted, or in the old format XLS: save it as CSV".into())
            }
            [b'%', b'P', b'D', b'F', ..] => Err("this is a PDF: ask for CSV or XLSX".into()),
            _ => Ok(Self::Text(file)),
        }
    }

    fn sheets(&self) -> Vec<Sheet> {
        match self {
            Self::Text(_) => vec![Sheet::default()],
            Self::Workbook(workbook) => workbook.sheets(),
        }
    }

    fn read(&mut self, sheet: &Sheet, take: Take<'_>) -> Result<(), Message> {
        let mut take =
            |row: Row| if row.cells.iter().all(String::is_empty) { Ok(true) } else { take(row) };
        match self {
            Self::Text(file) => text::read(file, &mut take),
            Self::Workbook(workbook) => workbook.read(&sheet.name, &mut take),
        }
    }
}

fn too_wide(row: usize) -> Message {
    message!("row {0} has more than {1} columns", row, COLUMNS_MAX)
}
