//! XLSX workbooks.

use std::io::{self, Cursor, Read};

use calamine::{DataRef, Reader, Xlsx};
use zip::ZipArchive;

use crate::{Row, Take};

/// How large a workbook may be once it is unpacked, in bytes: some 700,000 rows of six cells. The
/// reader keeps all texts in memory, and a small file can unpack to gigabytes.
const UNPACKED_MAX_BYTES: u64 = 200_000_000;

/// Columns beyond these are left out. One cell in the last column would make a row of 16,384.
const COLUMNS_MAX: usize = 200;

/// The longest cell, in bytes. Any number of cells can share one text.
const CELL_MAX_BYTES: usize = 4_096;

pub(crate) fn read(file: &[u8], take: Take<'_>) -> Result<(), String> {
    if unpacked_bytes(file).map_err(unreadable)? > UNPACKED_MAX_BYTES {
        return Err("this workbook is too large: save it as CSV".to_owned());
    }
    let mut workbook = Xlsx::new(Cursor::new(file)).map_err(unreadable)?;
    let first = workbook.sheet_names().into_iter().next().unwrap_or_default();
    let mut cells = workbook.worksheet_cells_reader(&first).map_err(unreadable)?;
    let mut row = Row::default();
    while let Some(cell) = cells.next_cell().map_err(unreadable)? {
        let (line, column) = cell.get_position();
        let (number, column) = ((line as usize).saturating_add(1), column as usize);
        if number != row.number {
            take(std::mem::replace(&mut row, Row { number, cells: Vec::new() }))?;
        }
        let text = text_of(cell.get_value());
        if text.len() > CELL_MAX_BYTES {
            return Err(format!("row {number} has a cell of more than {CELL_MAX_BYTES} bytes"));
        }
        if column < COLUMNS_MAX && !text.is_empty() {
            row.cells.resize(row.cells.len().max(column + 1), String::new());
            row.cells[column] = text;
        }
    }
    take(row)
}

fn unreadable(error: impl std::fmt::Display) -> String {
    format!("this is no XLSX workbook, or a damaged one ({error}): save it as CSV")
}

/// Counts up to just beyond the limit. The sizes that an archive states may be false.
fn unpacked_bytes(file: &[u8]) -> io::Result<u64> {
    let (mut archive, mut bytes) = (ZipArchive::new(Cursor::new(file))?, 0);
    for index in 0..archive.len() {
        let mut part = archive.by_index(index)?.take(UNPACKED_MAX_BYTES + 1 - bytes);
        bytes += io::copy(&mut part, &mut io::sink())?;
    }
    Ok(bytes)
}

fn text_of(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) => number.to_string(),
        DataRef::Bool(flag) => flag.to_string(),
        DataRef::SharedString(text) => text.trim().to_owned(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
            text.trim().to_owned()
        }
        DataRef::DateTime(time) => match time.to_ymd_hms_milli() {
            (year, month, day, 0, 0, 0, _) => format!("{year}-{month:02}-{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
            }
        },
        DataRef::Error(error) => error.to_string(),
        DataRef::Empty => String::new(),
    }
}
