//! CSV and its relatives.

use std::borrow::Cow;
use std::collections::BTreeMap;

use csv::{ByteRecord, Reader, ReaderBuilder};
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use fipple_message::{Message, message};

use crate::{COLUMNS_MAX, ROW_MAX_BYTES, Row, Take, too_wide, vcard};

/// The later one wins if two fit equally well: commas also occur in names and prices.
const SEPARATORS: [u8; 4] = *b",|;\t";

/// How many rows decide which separator a file has.
const SAMPLED_ROWS: usize = 200;

pub(crate) fn read(file: &[u8], take: Take<'_>) -> Result<(), Message> {
    let (text, encoding) = ascii_compatible(file)?;
    if vcard::is_vcard(&text) {
        return vcard::read(&text, take);
    }
    let (separator, text) = separator_of(&text);
    let (mut records, mut record) = (reader(separator, text), ByteRecord::new());
    let mut number = 0;
    loop {
        let start = records.position().byte() as usize;
        number += 1 + empty_lines_at(text, start);
        // The reader would hold a row of any length.
        records.get_mut().set_limit(ROW_MAX_BYTES as u64 + 1);
        if !records.read_byte_record(&mut record).map_err(|error| error.to_string())? {
            return Ok(());
        }
        if has_open_quote(&text[start..records.position().byte() as usize], separator) {
            return Err(message!("row {0} has a quotation mark that is never closed", number));
        }
        if records.get_ref().limit() == 0 {
            return Err(message!(
                "row {0} is longer than 1 MB: are its line breaks missing?",
                number
            ));
        }
        if record.iter().skip(COLUMNS_MAX).any(|cell| !cell.trim_ascii().is_empty()) {
            return Err(too_wide(number));
        }
        let cells = record.iter().take(COLUMNS_MAX);
        let cells = cells.map(|cell| plain(encoding.decode_without_bom_handling(cell).0.trim()));
        if !take(Row { number, cells: cells.collect() })? {
            return Ok(());
        }
    }
}

/// Whether the encoding can only be guessed.
pub(crate) fn has_code_page(file: &[u8]) -> bool {
    ascii_compatible(file).is_ok_and(|(text, it)| it == WINDOWS_1252 && !vcard::is_vcard(&text))
}

/// The text in an encoding in which separators are single bytes. Only UTF-16 needs a copy.
fn ascii_compatible(file: &[u8]) -> Result<(Cow<'_, [u8]>, &'static Encoding), Message> {
    let Some((encoding, mark)) = Encoding::for_bom(file) else {
        // Excel's plain "CSV" has the encoding of Windows.
        return Ok((file.into(), if str::from_utf8(file).is_ok() { UTF_8 } else { WINDOWS_1252 }));
    };
    match encoding.decode_without_bom_handling_and_without_replacement(&file[mark..]) {
        Some(Cow::Borrowed(text)) => Ok((text.as_bytes().into(), UTF_8)),
        Some(Cow::Owned(text)) => Ok((text.into_bytes().into(), UTF_8)),
        None => Err(message!("this {0} text is damaged: save it again", encoding.name())),
    }
}

fn reader(separator: u8, text: &[u8]) -> Reader<std::io::Take<&[u8]>> {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true);
    reader.from_reader(std::io::Read::take(text, ROW_MAX_BYTES as u64))
}

/// The reader skips empty lines, which are rows too. It leaves the LF of a CRLF to the next row.
fn empty_lines_at(text: &[u8], start: usize) -> usize {
    let breaks = (start..text.len()).take_while(|at| matches!(text[*at], b'\r' | b'\n'));
    breaks.filter(|at| !text[..=*at].ends_with(b"\r\n")).count()
}

/// Whether a quoted cell has swallowed rows: it has several lines, and does not end as a cell does.
/// The reader would take it up to the end of the file, or up to some later row's opening mark.
fn has_open_quote(row: &[u8], separator: u8) -> bool {
    let is_break = |byte: &u8| matches!(byte, b'\r' | b'\n');
    let mut rest = &row[row.iter().take_while(|byte| is_break(byte)).count()..];
    loop {
        if let Some(quoted) = rest.strip_prefix(b"\"") {
            let (cell, after) = split_at_closing_quote(quoted);
            let next = after.map(|after| after.iter().find(|byte| **byte != b' '));
            let ends = next.is_some_and(|it| it.is_none_or(|it| *it == separator || is_break(it)));
            if !ends && cell.trim_ascii_end().iter().any(is_break) {
                return true;
            }
            rest = after.unwrap_or_default();
        }
        let Some(end) = rest.iter().position(|byte| *byte == separator) else { return false };
        rest = &rest[end + 1..];
    }
}

/// What precedes the closing mark, and what follows it if there is one. A double mark is text.
fn split_at_closing_quote(text: &[u8]) -> (&[u8], Option<&[u8]>) {
    let mut at = 0;
    loop {
        match &text[at..] {
            [] => return (text, None),
            [b'"', b'"', ..] => at += 2,
            [b'"', after @ ..] => return (&text[..at], Some(after)),
            _ => at += 1,
        }
    }
}

/// The separator, and the text without the line `sep=;` that may name it.
fn separator_of(text: &[u8]) -> (u8, &[u8]) {
    let first = text.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
    if let [b's', b'e', b'p', b'=', separator, ..] = first.strip_prefix(b"\"").unwrap_or(first) {
        let rest = &text[first.len()..];
        return (*separator, rest.strip_prefix(b"\r\n").or(rest.get(1..)).unwrap_or_default());
    }
    // The right one splits most rows into the same number of cells.
    let alike_rows = |separator: &u8| -> usize {
        let mut by_width: BTreeMap<usize, usize> = BTreeMap::new();
        for record in reader(*separator, text).byte_records().take(SAMPLED_ROWS).flatten() {
            *by_width.entry(record.len()).or_default() += 1;
        }
        // One row alone is no pattern, unless it is the headings.
        let splits = |rows: &usize| *rows > 1 || first.contains(separator);
        by_width.split_off(&2).into_values().filter(splits).max().unwrap_or_default()
    };
    let fitting = SEPARATORS.into_iter().filter(|separator| alike_rows(separator) > 0);
    (fitting.max_by_key(alike_rows).unwrap_or(b','), text)
}

/// A cell without what keeps a spreadsheet from taking it for a number: `="0301"`.
fn plain(cell: &str) -> String {
    let cell = cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell);
    if cell.contains('\r') { cell.replace("\r\n", "\n").replace('\r', "\n") } else { cell.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_in_names_and_prices_are_no_separators() {
        for (text, separator) in [
            ("name;price\nLee, Ann;0,5\nRoth, Eva;0,7\n", b';'),
            ("Prices, valid from May\n\nname\tprice\nA\t0,5\n", b'\t'),
            ("name,number\n\"a;b\",1\n\"c;d\",2\n", b','),
            ("name\nAnn\n", b','),
        ] {
            assert_eq!(separator_of(text.as_bytes()).0, separator, "{text}");
        }
    }

    fn numbers(text: &str) -> Result<Vec<usize>, Message> {
        let mut all = Vec::new();
        read(text.as_bytes(), &mut |row| {
            all.push(row.number);
            Ok(true)
        })?;
        Ok(all)
    }

    #[test]
    fn empty_lines_count_as_rows_with_any_line_break() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["", "a,b,c", "", "", "\"two", "lines, too\",2,3", "4,5,6", ""].join(end);
            assert_eq!(numbers(&text).unwrap(), [2, 5, 6], "{end:?}");
        }
    }

    #[test]
    fn a_quoted_cell_can_have_lines_that_look_like_rows() {
        let text = "a,b\n1,\"Part \"\"time\"\":\nMon, Tue, Thu\" \n\"2\n3,4\",5\n6,\"7\n8,9\"";
        assert_eq!(numbers(text).unwrap(), [1, 2, 3, 4]);
    }

    #[test]
    fn rows_that_would_be_lost_or_fill_the_memory_are_refused() {
        for (text, reason) in [
            ("a,b\n1,2\n\"3,4\n5,6\n".to_owned(), "row 3 has a quotation mark"),
            ("a,b\n\"1,2\n3,4\n\"5\",6\n7,8\n".to_owned(), "row 2 has a quotation mark"),
            (format!("a,b\n\"1,2\n{}", "3,4\n".repeat(1 << 19)), "row 2 has a quotation mark"),
            (format!("a,b\n{}", ",".repeat(2 << 20)), "row 2 is longer"),
            (format!("a,b\n{}", "1,".repeat(1_001)), "row 2 has more than 1000 columns"),
        ] {
            assert!(numbers(&text).unwrap_err().starts_with(reason), "{reason}");
        }
        assert_eq!(numbers(&"1,2\n".repeat(1 << 19)).unwrap().len(), 1 << 19);
    }
}
