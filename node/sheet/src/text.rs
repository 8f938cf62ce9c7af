//! CSV and its relatives.

use std::collections::BTreeMap;

use csv::{Reader, ReaderBuilder, Trim};
use encoding_rs::{Encoding, WINDOWS_1252};

use crate::{Row, Take};

/// The later one wins if two fit equally well: commas also occur in names and prices.
const SEPARATORS: [u8; 4] = [b',', b'|', b';', b'\t'];

/// How many rows decide which separator a file has.
const SAMPLED_ROWS: usize = 200;

pub(crate) fn read(file: &[u8], take: Take<'_>) -> Result<(), String> {
    let text = decoded(file)?.replace("\r\n", "\n").replace('\r', "\n");
    let (separator, text) = separator_of(&text);
    let mut number = 0;
    for record in reader(separator, text).records() {
        let record = record.map_err(|error| error.to_string())?;
        // The reader skips empty lines, which are rows too.
        let start = record.position().map_or(0, |position| position.byte() as usize);
        let rest = text.as_bytes().get(start..).unwrap_or_default();
        number += 1 + rest.iter().take_while(|byte| **byte == b'\n').count();
        take(Row { number, cells: record.iter().map(plain).collect() })?;
    }
    Ok(())
}

fn decoded(file: &[u8]) -> Result<String, String> {
    let Some((encoding, mark)) = Encoding::for_bom(file) else {
        // Excel's plain "CSV" has the encoding of Windows.
        let windows = |_| WINDOWS_1252.decode(file).0.into_owned();
        return Ok(str::from_utf8(file).map_or_else(windows, str::to_owned));
    };
    let text = encoding.decode_without_bom_handling_and_without_replacement(&file[mark..]);
    let damaged = || format!("this {} text is damaged: save it again", encoding.name());
    text.map(Into::into).ok_or_else(damaged)
}

fn reader(separator: u8, text: &str) -> Reader<&[u8]> {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).trim(Trim::All).has_headers(false).flexible(true);
    reader.from_reader(text.as_bytes())
}

/// The separator, and the text without the line `sep=;` that may name it.
fn separator_of(text: &str) -> (u8, &str) {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    if let [b's', b'e', b'p', b'=', separator, ..] = first.trim_start_matches('"').as_bytes() {
        return (*separator, rest);
    }
    // The right one splits most rows into the same number of cells.
    let alike_rows = |separator: &u8| -> usize {
        let mut by_width: BTreeMap<usize, usize> = BTreeMap::new();
        for record in reader(*separator, text).records().take(SAMPLED_ROWS).flatten() {
            *by_width.entry(record.len()).or_default() += 1;
        }
        // One row alone is no pattern, unless it is the headings.
        let splits = |rows: &usize| *rows > 1 || first.contains(char::from(*separator));
        by_width.split_off(&2).into_values().filter(splits).max().unwrap_or_default()
    };
    let fitting = SEPARATORS.into_iter().filter(|separator| alike_rows(separator) > 0);
    (fitting.max_by_key(alike_rows).unwrap_or(b','), text)
}

/// A cell without what keeps a spreadsheet from taking it for a number: `="0301"`.
fn plain(cell: &str) -> String {
    cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell).to_owned()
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
            assert_eq!(separator_of(text).0, separator, "{text}");
        }
    }
}
