//! Imports from spreadsheets.

use serde::{Deserialize, Serialize};

/// How the sheets and columns of a file were read.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportLayout {
    /// A CSV file has one, without a name.
    pub sheets: Vec<ImportSheet>,
    /// What a column can be.
    pub meanings: Vec<String>,
    /// Why the file is refused, with a line for each question. Only a preview has it.
    pub problem: Option<String>,
}

/// A sheet of an imported file.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportSheet {
    /// As on its tab.
    pub name: String,
    /// `read`, `no headings`, `hidden` or `left out`.
    pub state: String,
    /// How many rows were read below the headings.
    pub rows: usize,
    /// If no headings were found, those of its widest row.
    pub columns: Vec<ImportColumn>,
}

/// A column of a sheet.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportColumn {
    /// Such as `C`.
    pub letter: String,
    /// As the file has it.
    pub heading: String,
    /// What the import takes it for.
    pub meaning: String,
    /// Its first value, unless that may be a password.
    pub example: String,
}

/// How a list of people was read.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PeopleImport {
    /// The task that adds them. Null in a preview.
    pub task_id: Option<String>,
    /// How many people it has.
    pub people: usize,
    /// How many more it has that `if_missing` leaves out, because they exist.
    #[serde(default)]
    pub existing: usize,
    /// Their names.
    #[serde(default)]
    pub existing_names: Vec<String>,
    /// The extension that each of them gets.
    #[serde(default)]
    pub extensions: Vec<ImportedExtension>,
    /// In a preview: the rows that the import will refuse.
    #[serde(default)]
    pub refused: Vec<RefusedRow>,
    /// What the import has decided by itself, or has left out.
    pub notes: Vec<String>,
    /// Its sheets and columns.
    pub layout: ImportLayout,
}

/// A row that an import will refuse.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RefusedRow {
    /// As the spreadsheet numbers it.
    pub row: String,
    /// The person's full name.
    pub name: String,
    /// Why.
    pub error: String,
}

/// A person in an imported list.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportedExtension {
    /// Their full name.
    pub name: String,
    /// Their extension.
    pub extension: String,
    /// Whether the import has chosen it, because the file has none.
    pub is_assigned: bool,
    /// In a preview: whether their row is among those that are `refused`.
    #[serde(default)]
    pub is_refused: bool,
}

/// How a list of contacts was read, and what it changes.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ContactsImport {
    /// How many contacts it has.
    pub contacts: usize,
    /// How many of them are new.
    pub new: usize,
    /// How many exist, and get a further number or a company.
    pub updated: usize,
    /// The first ten.
    pub samples: Vec<ContactSample>,
    /// What the import has left out.
    pub notes: Vec<String>,
    /// Its sheets and columns.
    pub layout: ImportLayout,
}

/// A contact in an imported list.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ContactSample {
    /// That of a person or a company.
    pub name: String,
    /// Where the person works.
    pub company: String,
    /// As the file spells them.
    pub numbers: Vec<String>,
}
