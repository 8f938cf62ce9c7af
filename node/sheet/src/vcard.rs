//! vCard 2.1, 3.0 (RFC 2426) and 4.0 (RFC 6350), as a table with a row for each card. The row's
//! number is the line on which the card begins.

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use fipple_message::{Message, message};

use crate::{ROW_MAX_BYTES, Row, Take};

/// A cell with several numbers has a line for each.
const HEADINGS: [&str; 5] = ["Name", "Company", "Telephone", "Mobile", "Fax"];

/// Longer than the name and parameters of any real property.
const HEAD_MAX_BYTES: usize = 1_000;

pub(crate) fn is_vcard(text: &[u8]) -> bool {
    let start = b"BEGIN:VCARD";
    text.trim_ascii_start().get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start))
}

pub(crate) fn read(text: &[u8], take: Take<'_>) -> Result<(), Message> {
    if !take(Row { number: 0, cells: HEADINGS.map(str::to_owned).into() })? {
        return Ok(());
    }
    let unfinished =
        |card: &Card| message!("the card in line {0} has no end: export the file again", card.line);
    let end = if text.contains(&b'\n') { b'\n' } else { b'\r' };
    let lines = text.split(|byte| *byte == end).map(|it| it.strip_suffix(b"\r").unwrap_or(it));
    let mut lines = lines.zip(1..).peekable();
    let (mut card, mut depth, mut is_agent) = (Card::default(), 0_usize, false);
    while let Some((first, line)) = lines.next() {
        let mut whole = first.to_vec();
        let is_encoded = Property::of(first).is_some_and(|it| it.is_quoted_printable());
        while let Some((next, _)) = lines.peek() {
            if is_encoded && whole.pop_if(|last| *last == b'=').is_some() {
                whole.extend(*next);
            } else if let [b' ' | b'\t', rest @ ..] = next {
                whole.extend(if card.folds_at_spaces { *next } else { rest });
            } else {
                break;
            }
            lines.next();
        }
        let Some(property) = Property::of(&whole) else { continue };
        match (property.name(), depth) {
            ("BEGIN", 0) => (card, depth) = (Card { line, ..Card::default() }, 1),
            // In version 2.1, a card can contain that of an assistant.
            ("BEGIN", _) if is_agent => depth += 1,
            ("BEGIN", _) => return Err(unfinished(&card)),
            ("END", 1..) => {
                depth -= 1;
                if depth == 0 && !take(std::mem::take(&mut card).into_row())? {
                    return Ok(());
                }
            }
            ("TEL", 0) => return Err(message!("line {0} is outside of any card", line)),
            (_, 1) => card.add(&property)?,
            _ => {}
        }
        is_agent = property.name() == "AGENT";
    }
    if depth == 0 { Ok(()) } else { Err(unfinished(&card)) }
}

#[derive(Default)]
struct Card {
    line: usize,
    /// In version 2.1, the space that begins a folded line is part of the value.
    folds_at_spaces: bool,
    cells: [String; HEADINGS.len()],
    /// From `N`, for a card without `FN`.
    composed_name: String,
    bytes: usize,
}

impl Card {
    fn add(&mut self, property: &Property<'_>) -> Result<(), Message> {
        if !["VERSION", "FN", "N", "ORG", "TEL"].contains(&property.name()) {
            return Ok(());
        }
        self.bytes += property.value.len() + 1;
        if self.bytes > ROW_MAX_BYTES {
            return Err(message!(
                "row {0} is longer than 1 MB: are its line breaks missing?",
                self.line
            ));
        }
        let ([name, company, fixed, mobile, fax], parts) = (&mut self.cells, property.components());
        match property.name() {
            "VERSION" => self.folds_at_spaces = parts[0].trim() == "2.1",
            "FN" if name.is_empty() => *name = parts.join(";"),
            "ORG" if company.is_empty() => company.clone_from(&parts[0]),
            "N" => {
                let given_first = [1, 2, 0].into_iter().filter_map(|at| parts.get(at));
                let words: Vec<_> = given_first.flat_map(|it| it.split_whitespace()).collect();
                self.composed_name = words.join(" ");
            }
            "TEL" => {
                let is_fax = property.has("FAX") && !property.has("VOICE");
                let voice = if property.has("CELL") { mobile } else { fixed };
                let cell = if is_fax { fax } else { voice };
                cell.extend([parts.join(";").as_str(), "\n"]);
            }
            _ => {}
        }
        Ok(())
    }

    fn into_row(self) -> Row {
        let mut cells = self.cells.map(|cell| cell.trim().to_owned());
        if cells[0].is_empty() {
            cells[0] = self.composed_name;
        }
        Row { number: self.line, cells: cells.into() }
    }
}

/// An unfolded line.
struct Property<'a> {
    /// Its group, name and parameters, in capitals.
    head: String,
    value: &'a [u8],
}

impl<'a> Property<'a> {
    fn of(line: &'a [u8]) -> Option<Self> {
        let mut is_quoted = false;
        let colon = line.iter().take(HEAD_MAX_BYTES).position(|byte| {
            is_quoted ^= *byte == b'"';
            *byte == b':' && !is_quoted
        })?;
        let head = String::from_utf8_lossy(&line[..colon]).to_ascii_uppercase();
        Some(Self { head, value: &line[colon + 1..] })
    }

    /// Files that were joined have a byte order mark before each card.
    fn name(&self) -> &str {
        let grouped = self.head.split(';').next().unwrap_or_default();
        grouped.rsplit(['.', '\u{feff}']).next().unwrap_or_default().trim()
    }

    fn has(&self, word: &str) -> bool {
        self.head.split([';', '=', ',', '"']).any(|own| own == word)
    }

    fn is_quoted_printable(&self) -> bool {
        self.has("QUOTED-PRINTABLE")
    }

    /// The decoded texts between its semicolons: at least one.
    fn components(&self) -> Vec<String> {
        let bytes =
            if self.is_quoted_printable() { unquoted(self.value) } else { self.value.to_vec() };
        let charset = self.head.split(';').find_map(|it| it.strip_prefix("CHARSET="));
        let declared = charset.and_then(|it| Encoding::for_label(it.as_bytes()));
        // An editor may have saved the file in another encoding than it declares.
        let encoding = match str::from_utf8(&bytes) {
            Ok(_) => UTF_8,
            Err(_) => declared.filter(|it| *it != UTF_8).unwrap_or(WINDOWS_1252),
        };
        let text = encoding.decode_without_bom_handling(&bytes).0;
        let (mut all, mut last, mut rest) = (Vec::new(), String::new(), text.chars());
        while let Some(next) = rest.next() {
            match next {
                ';' => all.push(std::mem::take(&mut last)),
                '\\' => last.extend(rest.next().map(|c| if "nN".contains(c) { ' ' } else { c })),
                other => last.push(other),
            }
        }
        all.push(last);
        all
    }
}

fn unquoted(mut rest: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let [first, after @ ..] = rest {
        let digits = after.get(..2).filter(|_| *first == b'=');
        let byte = digits.and_then(|it| u8::from_str_radix(str::from_utf8(it).ok()?, 16).ok());
        bytes.push(byte.unwrap_or(*first));
        rest = if byte.is_some() { &after[2..] } else { after };
    }
    bytes
}

#[cfg(test)]
mod tests {
    /// The rows of a file whose lines are separated by `|`.
    fn rows(text: &[u8]) -> Result<Vec<String>, String> {
        let file = text.split(|byte| *byte == b'|').collect::<Vec<_>>().join(&b"\r\n"[..]);
        let mut all = Vec::new();
        crate::read(&file, |row| {
            all.push(row.cells.join("/"));
            Ok(())
        })?;
        Ok(all.split_off(1))
    }

    #[test]
    fn each_version_spells_the_same_card_in_its_own_way() {
        for card in [
            &b"VERSION:2.1|N;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:Roth;J=C3=|=B6rg|ORG:A,| B|\
               PHOTO;BASE64:| AA==||TEL;WORK:1|TEL;HOME:2|TEL;CELL:3|TEL;WORK;FAX:4"[..],
            b"VERSION:2.1|FN;CHARSET=Windows-1252:J\xf6rg Roth|AGENT:|BEGIN:VCARD|TEL:9|END:VCARD|\
              ORG:A, B|TEL:1|TEL:2|TEL;CELL;VOICE:3|TEL;FAX:4",
            b"VERSION:3.0|FN:J\xc3| \xb6rg Roth|N:R;J|ORG:A\\, B;Sales|item1.TEL:1|tel:2|\
              TEL;type=CELL;type=pref:3|TEL;TYPE=WORK,FAX:4|NOTE:a| TEL:9",
            b"VERSION:4.0|FN:J\xc3\xb6rg Roth|ORG:A\\, B|TEL;X-LABEL=\"a:b\":1|\
              TEL;TYPE=\"voice,fax\":2|TEL;TYPE=\"text,cell\":3|TEL;TYPE=fax:4",
        ] {
            let file = [b"\xef\xbb\xbfBEGIN:VCARD|", card, b"|END:VCARD|"].concat().repeat(2);
            assert_eq!(rows(&file[3..]).unwrap(), ["Jörg Roth/A, B/1\n2/3/4"; 2]);
        }
    }

    #[test]
    fn a_damaged_file_is_refused() {
        for (file, reason) in [
            ("BEGIN:VCARD|FN:A|END:VCARD|BEGIN:VCARD|TEL:03", "line 4 has no end"),
            ("BEGIN:VCARD|FN:A|BEGIN:VCARD|FN:B|END:VCARD", "line 1 has no end"),
            ("BEGIN:VCARD|END:VCARD|TEL:1", "line 3 is outside"),
            (&format!("BEGIN:VCARD|{}", "TEL:0123456789|".repeat(100_000)), "longer than 1 MB"),
        ] {
            assert!(rows(file.as_bytes()).unwrap_err().contains(reason), "{reason}");
        }
    }
}
