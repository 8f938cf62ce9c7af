//! XLSX workbooks.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx};
use fipple_message::{Message, message};
use zip::ZipArchive;

use crate::{COLUMNS_MAX, ROW_MAX_BYTES, Row, Sheet, Take, too_wide};

/// How large a workbook may be once it is unpacked, in bytes: some 700,000 rows of six cells. A
/// small file can unpack to gigabytes.
const UNPACKED_MAX_BYTES: u64 = 200_000_000;

/// The parts that the reader keeps in memory, and their limit. Each tag counts as the string that
/// it may become.
const KEPT: [&str; 4] = ["sharedstrings.xml", "styles.xml", "workbook.xml", ".rels"];
const KEPT_MAX_BYTES: usize = 64_000_000;
const TAG_BYTES: usize = 24;

/// The most XML between two cells. The reader holds a cell whole.
const GAP_MAX_BYTES: usize = 8_000_000;

/// Each has a line in the preview.
const SHEETS_MAX: usize = 100;

pub(crate) struct Workbook<'a> {
    xlsx: Xlsx<Cursor<&'a [u8]>>,
    /// What is left for the cells of all sheets. Empty ones before a value count too.
    budget_bytes: usize,
}

impl<'a> Workbook<'a> {
    pub(crate) fn open(file: &'a [u8], budget_bytes: usize) -> Result<Self, Message> {
        if !fits(file).map_err(unreadable)? {
            return Err(too_large());
        }
        let workbook = Xlsx::new(Cursor::new(file)).map_err(unreadable)?;
        if workbook.sheets_metadata().len() > SHEETS_MAX {
            return Err(message!("a workbook can have {0} sheets", SHEETS_MAX));
        }
        Ok(Self { xlsx: workbook, budget_bytes })
    }

    pub(crate) fn sheets(&self) -> Vec<Sheet> {
        let tables = self.xlsx.sheets_metadata().iter().filter(|it| it.typ == SheetType::WorkSheet);
        let sheet = |it: &calamine::Sheet| Sheet {
            name: it.name.clone(),
            is_hidden: it.visible != SheetVisible::Visible,
        };
        tables.map(sheet).collect()
    }

    pub(crate) fn read(&mut self, sheet: &str, take: Take<'_>) -> Result<(), Message> {
        let mut cells = self.xlsx.worksheet_cells_reader(sheet).map_err(unreadable)?;
        let (mut row, mut bytes) = (Row::default(), 0);
        while let Some(cell) = cells.next_cell().map_err(unreadable)? {
            let (line, column) = cell.get_position();
            let (number, column) = ((line as usize).saturating_add(1), column as usize);
            if number != row.number {
                bytes = 0;
                if !take(std::mem::replace(&mut row, Row { number, cells: Vec::new() }))? {
                    return Ok(());
                }
            }
            let text = text_of(cell.get_value());
            // Any number of cells can share one text.
            bytes += text.len();
            if bytes > ROW_MAX_BYTES {
                return Err(message!("row {0} is longer than 1 MB", number));
            } else if text.is_empty() {
                continue;
            } else if column >= COLUMNS_MAX {
                return Err(too_wide(number));
            }
            let width = row.cells.len().max(column + 1);
            let cost = text.len() + (width - row.cells.len()) * size_of::<String>();
            self.budget_bytes = self.budget_bytes.checked_sub(cost).ok_or_else(too_large)?;
            row.cells.resize(width, String::new());
            row.cells[column] = text;
        }
        take(row).map(drop)
    }
}

fn too_large() -> Message {
    "this workbook is too large: save it as CSV".into()
}

fn unreadable(error: impl std::fmt::Display) -> Message {
    message!("this is no XLSX workbook, or a damaged one ({0}): save it as CSV", error)
}

/// Unpacks all parts to check the limits. The sizes that an archive states may be false.
fn fits(file: &[u8]) -> io::Result<bool> {
    let mut archive = ZipArchive::new(Cursor::new(file))?;
    let (mut room, mut kept) = (UNPACKED_MAX_BYTES + 1, 0);
    for index in 0..archive.len() {
        let part = archive.by_index(index)?;
        let name = part.name().unwrap_or_default().to_lowercase();
        let is_kept = KEPT.iter().any(|end| name.ends_with(end));
        let (mut part, mut gap) = (BufReader::new(part.take(room)), 0);
        while let chunk @ [_, ..] = part.fill_buf()? {
            let length = chunk.len();
            if is_kept {
                kept += length + TAG_BYTES * chunk.iter().filter(|byte| **byte == b'<').count();
            } else if name.contains("worksheets/") {
                gap = if chunk.windows(2).any(|end| end == b"c>") { 0 } else { gap + length };
            }
            room -= length as u64;
            if room == 0 || kept > KEPT_MAX_BYTES || gap > GAP_MAX_BYTES {
                return Ok(false);
            }
            part.consume(length);
        }
    }
    Ok(true)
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
