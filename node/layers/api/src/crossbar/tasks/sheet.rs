//! The headings and rows of a task's file.

use fipple_base::message;
use fipple_base::message::Message;
pub(super) use fipple_sheet::Row;

use super::{ROWS_MAX, too_long};

pub(super) struct Sheet {
    /// The headings of the columns.
    pub(super) headings: Vec<String>,
    pub(super) rows: Vec<Row>,
}

impl Sheet {
    /// # Errors
    /// What is wrong with the file, and what to do.
    pub(super) fn read(file: &[u8]) -> Result<Self, Message> {
        let mut rows = Vec::new();
        fipple_sheet::read_coded(file, |row| {
            // A small workbook can have millions. The headings and a total are rows too.
            if rows.len() == ROWS_MAX + 2 {
                return Err(too_long().into());
            }
            rows.push(row);
            Ok(())
        })?;
        rows.pop_if(|row| row.is_total());
        if rows.len() < 2 {
            return Err("needs a line with the names of the fields, and others below".into());
        }
        let headings = rows.remove(0).cells;
        let lacks_heading = |row: &&Row| {
            let mut cells = row.cells.iter().enumerate();
            cells
                .any(|(at, cell)| !cell.is_empty() && headings.get(at).is_none_or(String::is_empty))
        };
        match rows.iter().find(lacks_heading) {
            Some(Row { number, .. }) => {
                Err(message!("row {0} has a value in a column without a heading", number))
            }
            None => Ok(Self { headings, rows }),
        }
    }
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
