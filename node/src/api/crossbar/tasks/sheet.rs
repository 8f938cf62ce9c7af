//! Reads a CSV file as spreadsheets save it: in any of their encodings, with any separator, and
//! with empty rows.

use csv::{ReaderBuilder, Trim};
use encoding_rs::WINDOWS_1252;

use crate::text::decode;

const SEPARATORS: [u8; 4] = [b',', b';', b'\t', b'|'];

/// What people call the row with a sum, below their list.
const TOTALS: [&str; 5] = ["total", "sum", "summe", "gesamt", "totale"];

pub(super) struct Sheet {
    /// The headings of the columns.
    pub(super) headings: Vec<String>,
    pub(super) rows: Vec<Row>,
}

pub(super) struct Row {
    /// As the spreadsheet shows it.
    pub(super) number: usize,
    pub(super) cells: Vec<String>,
}

impl Sheet {
    /// # Errors
    /// What is wrong with the file, and what to do.
    pub(super) fn read(file: &[u8]) -> Result<Self, String> {
        if file.starts_with(b"PK\x03\x04") || file.starts_with(b"\xd0\xcf\x11\xe0") {
            return Err("this is a workbook: save it as CSV".to_owned());
        }
        // Excel's plain "CSV" has the encoding of Windows.
        let text = decode(file).unwrap_or_else(|_| WINDOWS_1252.decode(file).0.into_owned());
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let (separator, text) = separator_of(&text);
        let mut reader = ReaderBuilder::new();
        reader.delimiter(separator).trim(Trim::All).has_headers(false).flexible(true);
        let (mut rows, mut number) = (Vec::new(), 0);
        for record in reader.from_reader(text.as_bytes()).records() {
            let record = record.map_err(|error| error.to_string())?;
            // The reader skips empty lines, which are rows too.
            let start = record.position().map_or(0, |position| position.byte() as usize);
            number += 1 + text.bytes().skip(start).take_while(|byte| *byte == b'\n').count();
            if record.iter().any(|cell| !cell.is_empty()) {
                rows.push(Row { number, cells: record.iter().map(plain).collect() });
            }
        }
        let is_total = |row: &mut Row| {
            let first = row.cells.iter().find(|cell| !cell.is_empty());
            first.is_some_and(|cell| TOTALS.contains(&cell.to_lowercase().trim_end_matches(':')))
        };
        rows.pop_if(is_total);
        if rows.len() < 2 {
            return Err("needs a line with the names of the fields, and others below".to_owned());
        }
        let headings = rows.remove(0).cells;
        let lacks_heading = |row: &&Row| {
            let mut cells = row.cells.iter().enumerate();
            cells
                .any(|(at, cell)| !cell.is_empty() && headings.get(at).is_none_or(String::is_empty))
        };
        match rows.iter().find(lacks_heading) {
            Some(Row { number, .. }) => {
                Err(format!("row {number} has a value in a column without a heading"))
            }
            None => Ok(Self { headings, rows }),
        }
    }
}

/// The separator, and the text without the line `sep=;` that may name it.
fn separator_of(text: &str) -> (u8, &str) {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    if let [b's', b'e', b'p', b'=', separator, ..] = first.trim_start_matches('"').as_bytes() {
        return (*separator, rest);
    }
    let headings = text.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
    let count = |separator: &u8| headings.bytes().filter(|byte| byte == separator).count();
    let found = SEPARATORS.into_iter().filter(|one| count(one) > 0).max_by_key(count);
    (found.unwrap_or(b','), text)
}

/// A cell without what keeps a spreadsheet from taking it for a number: `="0301"`.
fn plain(cell: &str) -> String {
    cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(file: &[u8]) -> Vec<String> {
        let Sheet { headings, rows } = Sheet::read(file).unwrap();
        assert_eq!(headings[..2], ["name", "number"]);
        rows.iter().map(|row| format!("{} {}", row.number, row.cells[..2].join("/"))).collect()
    }

    #[test]
    fn a_list_reads_the_same_however_a_spreadsheet_saves_it() {
        let tabs = "name\tnumber\r\nMüller, Jörg\t0301\r\n".encode_utf16();
        let unicode: Vec<_> =
            [0xff, 0xfe].into_iter().chain(tabs.flat_map(u16::to_le_bytes)).collect();
        for file in [
            "name,number\n\"Müller, Jörg\",0301".as_bytes(),
            "\u{feff}name;number;;\r\nMüller, Jörg;0301;;\r\n;;;\r\n \r\n\r\n".as_bytes(),
            "sep=;\r\nname;number\r\nMüller, Jörg;\"=\"\"0301\"\"\"\r\nSumme:;1\r\n".as_bytes(),
            b"name;number\rM\xfcller, J\xf6rg;0301\r",
            &unicode,
        ] {
            assert_eq!(rows(file), ["2 Müller, Jörg/0301"], "{}", String::from_utf8_lossy(file));
        }
    }

    #[test]
    fn rows_have_the_numbers_that_the_spreadsheet_shows() {
        let file = b"\nname,number\n\"two\nlines\",1\n\n,\nlast,2\n";
        assert_eq!(rows(file), ["3 two\nlines/1", "6 last/2"]);
    }

    #[test]
    fn what_cannot_be_read_is_refused_with_the_reason() {
        for (file, reason) in [
            (&b"name\r\n"[..], "others below"),
            (b"name,number\nLee, Ann,101\n", "row 2 has a value in a column without"),
            (b"PK\x03\x04...", "save it as CSV"),
        ] {
            assert!(Sheet::read(file).err().unwrap().contains(reason), "{reason}");
        }
    }
}
