//! What `fipple rates import` and `fipple person import` share.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::PathBuf;

use axum::body::Bytes;
use clap::Args;
use fipple_rest::account::ImportLayout;
use fipple_sheet::FILE_MAX_BYTES;
use serde_json::json;

use crate::Error;
use crate::cli::client::segment;
use crate::cli::files::read_bytes;
use crate::cli::output::print;
use crate::cli::table::{Table, cell};

/// Beyond so many unused columns, they share one line.
const UNUSED_ROWS_MAX: usize = 8;

#[derive(Args)]
pub(crate) struct Spreadsheet {
    /// The file: CSV or XLSX
    file: PathBuf,
    /// A sheet to read. Repeat it for more [default: all visible ones that have headings]
    #[arg(long, value_name = "NAME")]
    sheet: Vec<String>,
    /// What a column is, such as 'Notes=not used'. Name it by its heading, its letter or
    /// SHEET!LETTER. Repeat it for more
    #[arg(long, value_name = "COLUMN=MEANING")]
    column: Vec<String>,
}

impl Spreadsheet {
    pub(super) fn read(&self) -> Result<Bytes, Error> {
        let file = read_bytes(&self.file)?;
        if file.len() > FILE_MAX_BYTES {
            return Err(Error::Usage(format!(
                "a file can have {} MB: split it. Further parts of a rate deck need --changes",
                FILE_MAX_BYTES >> 20
            )));
        }
        if std::io::stderr().is_terminal() {
            eprintln!("Reading {}…", self.file.display());
        }
        Ok(file.into())
    }

    /// The choices, as query parameters.
    pub(super) fn query(&self) -> Result<String, Error> {
        let wrong = || Error::Usage("write --column as COLUMN=MEANING".to_owned());
        let columns = self.column.iter().map(|it| it.rsplit_once('=').ok_or_else(wrong));
        let columns: BTreeMap<_, _> = columns.collect::<Result<_, _>>()?;
        let [sheets, columns] =
            [json!(self.sheet), json!(columns)].map(|it| segment(&it.to_string()));
        Ok(format!("sheets={sheets}&columns={columns}"))
    }
}

/// How each sheet and column was read.
pub(super) fn described(layout: &ImportLayout) -> String {
    let mut parts = Vec::new();
    for sheet in &layout.sheets {
        if !sheet.name.is_empty() {
            let rows = if sheet.state == "read" {
                format!(", {} rows", sheet.rows)
            } else {
                String::new()
            };
            parts.push(format!("Sheet {:?}: {}{rows}", sheet.name, sheet.state));
        }
        if sheet.columns.is_empty() || sheet.state != "read" && layout.problem.is_none() {
            continue;
        }
        let is_unused = |meaning: &str| meaning == "not used";
        let unused = sheet.columns.iter().filter(|it| is_unused(&it.meaning));
        let unused: Vec<_> = unused.map(|it| cell(&it.heading)).collect();
        let is_short = unused.len() <= UNUSED_ROWS_MAX || layout.problem.is_some();
        let mut table = Table::new(["", "COLUMN", "READ AS", "EXAMPLE"]);
        for it in sheet.columns.iter().filter(|it| is_short || !is_unused(&it.meaning)) {
            table.row([&it.letter, &it.heading, &it.meaning, &it.example].map(|text| cell(text)));
        }
        parts.push(table.render().trim_end().to_owned());
        parts.extend((!is_short).then(|| format!("Not used: {}.", unused.join(", "))));
    }
    parts.join("\n\n")
}

/// Shows how a refused file was read, so that the user can correct that.
pub(super) fn check(layout: &ImportLayout, json: bool) -> Result<(), Error> {
    let Some(problem) = &layout.problem else { return Ok(()) };
    let has_columns = layout.sheets.iter().any(|sheet| !sheet.columns.is_empty());
    if !json && has_columns {
        print(&described(layout))?;
    }
    let meanings = match has_columns {
        true => format!(".\nWith --column, a column can be: {}", layout.meanings.join(", ")),
        false => String::new(),
    };
    Err(Error::Answer {
        status: 400,
        code: "invalid data".into(),
        message: format!("{problem}{meanings}"),
    })
}
