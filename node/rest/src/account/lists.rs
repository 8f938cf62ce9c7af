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
    /// Why the file is refused. Only a preview has it.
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
    /// What the import has decided by itself, or has left out.
    pub notes: Vec<String>,
    /// Its sheets and columns.
    pub layout: ImportLayout,
}
