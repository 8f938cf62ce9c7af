//! Reads a list of contacts.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::number::is_possible;
use fipple_model::{Contact, Fields};
use fipple_sheet::{Choices, Importer, Layout, Omissions, Questions, Row, quoted, whole_number};

use super::headings::{MEANINGS, UNUSED, meaning};
use super::phone_book::{NUMBERS_PER_CONTACT, TOO_MANY_NUMBERS, add_number};
use crate::contacts::{canonical, is_dialable};

/// The most contacts in a file. One request stores them.
const CONTACTS_MAX: usize = 10_000;

/// The longest name and number that a contact can have, in characters.
const NAME_MAX: usize = 128;
const NUMBER_MAX: usize = 35;

/// The longest area code, with the plus and the country code before it.
const AREA_CODE_MAX: usize = 9;

/// The meanings of columns with numbers, and their fields.
const NUMBERS: [(&str, &str); 3] =
    [("phone number", "number"), ("mobile number", "mobile"), ("fax number", "fax")];

#[derive(Debug, Default)]
pub struct List {
    /// Each contact, after the number of its row.
    pub contacts: Vec<(usize, Fields)>,
    /// What is left out, in sentences.
    pub notes: Vec<Message>,
}

impl List {
    /// # Errors
    /// What is wrong with the file, and what to do. `layout` is filled in then too.
    pub fn read(
        file: &[u8],
        choices: &Choices,
        country: &str,
        layout: &mut Layout,
    ) -> Result<Self, Message> {
        let mut reader =
            Reader { country, omissions: Omissions::naming_all(), ..Reader::default() };
        fipple_sheet::import_coded(file, choices, &mut reader, layout)?;
        let Reader { mut list, omissions, .. } = reader;
        list.notes.extend(fipple_sheet::encoding_note(file).into_iter().chain(omissions.notes()));
        match list.contacts.is_empty() {
            true => Err("no row has a name and a phone number: say what the columns are with \
                         --column"
                .into()),
            false => Ok(list),
        }
    }
}

#[derive(Default)]
struct Reader<'a> {
    country: &'a str,
    list: List,
    headings: Vec<String>,
    meanings: Vec<&'static str>,
    /// The unused columns in which no phone number has turned up yet.
    watched: Vec<usize>,
    /// What precedes the row numbers, from the second sheet on.
    sheet: Option<String>,
    omissions: Omissions,
    questions: Questions,
}

impl Importer<Message> for Reader<'_> {
    const MEANINGS: &'static [&'static str] = &MEANINGS;

    fn no_headings(&self) -> Message {
        "no row has headings such as Name and Phone: say what the columns are with --column".into()
    }

    fn begin(
        &mut self,
        sheet: &str,
        headings: &[String],
        chosen: &[Option<&'static str>],
    ) -> Result<bool, Message> {
        // The user's choice replaces a guess, except that many columns can have numbers.
        let is_free = |guess: &&str| guess.contains("number") || !chosen.contains(&Some(*guess));
        let guess = |heading| Some(meaning(heading)).filter(is_free).unwrap_or(UNUSED);
        let columns = headings.iter().zip(chosen);
        self.meanings = columns.map(|(it, own)| own.unwrap_or_else(|| guess(it))).collect();
        let has = |meaning| self.meanings.contains(&meaning);
        let is_of_companies = has("company") && NUMBERS.iter().any(|(meaning, _)| has(meaning));
        if !is_of_companies && !["name", "first name", "last name"].into_iter().any(has) {
            return Ok(false);
        }
        let is_unknown = |at: &usize| self.meanings[*at] == UNUSED && chosen[*at].is_none();
        self.watched = (0..headings.len()).filter(is_unknown).collect();
        self.headings = headings.to_vec();
        self.sheet = Some(self.sheet.take().map_or(String::new(), |_| format!("{sheet}!")));
        Ok(true)
    }

    fn meanings(&self) -> Vec<&'static str> {
        self.meanings.clone()
    }

    fn remark(&mut self, _: &Row) -> Result<(), Message> {
        Ok(())
    }

    fn take(&mut self, row: &Row) -> Result<(), Message> {
        if row.cells.iter().skip(self.meanings.len()).any(|cell| !cell.is_empty()) {
            self.questions.raise("width", || "it has a value in a column without a heading".into());
        }
        self.watch(row);
        let (mut contact, mut reasons) = (Fields::new(), Vec::new());
        for (field, text) in ["name", "company"].into_iter().zip(self.names(row)) {
            let short: String = text.chars().take(NAME_MAX).collect();
            reasons.extend((short != text).then_some("Long names are shortened"));
            contact.extend((!short.is_empty()).then(|| (field.to_owned(), short.into())));
        }
        let has_public_number = self.add_numbers(row, &mut contact, &mut reasons);
        let name = Contact(&contact).name();
        let place = format!("{}{} {name}", self.sheet.as_deref().unwrap_or_default(), row.number);
        // Total is also a company.
        if let Some(why) = row.reason_to_skip().filter(|_| !has_public_number) {
            reasons = vec![why];
        } else if Contact(&contact).number().is_empty() {
            reasons.push("Contacts without a phone number are left out");
        } else if name.is_empty() {
            reasons = vec!["Contacts without a name are left out"];
        } else if self.list.contacts.len() == CONTACTS_MAX {
            return Err(message!("a list can have {0} contacts: split the file", CONTACTS_MAX));
        } else {
            self.list.contacts.push((row.number, contact));
        }
        reasons.into_iter().for_each(|what| self.omissions.add(what, place.trim_end()));
        Ok(())
    }

    fn questions(&mut self) -> Vec<Message> {
        self.questions.take()
    }
}

impl Reader<'_> {
    /// Reports each unused column that has phone numbers.
    fn watch(&mut self, row: &Row) {
        let is_number = |cell: &str| {
            // Birthdays are no phone numbers.
            let is_date = cell.len() <= 10 && cell.matches(['.', '/', '-']).count() == 2;
            !is_date && cell.len() <= NUMBER_MAX && is_possible(&canonical(cell, self.country))
        };
        let found = |at: &mut usize| !row.cell(*at).is_empty() && is_number(row.cell(*at));
        for at in self.watched.extract_if(.., found) {
            let heading = quoted(&self.headings[at]);
            self.list.notes.push(message!("The numbers in the column {0} are left out.", heading));
        }
    }

    /// The name and the company.
    fn names(&self, row: &Row) -> [String; 2] {
        let cell = |wanted: &str| {
            let mut cells = self.meanings.iter().zip(&row.cells);
            cells.find(|(it, cell)| **it == wanted && !cell.is_empty()).map_or("", |it| it.1)
        };
        let joined = |meanings: &[&str]| {
            let words = meanings.iter().flat_map(|it| cell(it).split_whitespace()).take(NAME_MAX);
            Vec::from_iter(words).join(" ").replace(char::is_control, "")
        };
        // Beside a column of first names alone, `Name` has the last ones.
        let last = if self.meanings.contains(&"last name") { "last name" } else { "name" };
        let is_whole = cell("name").contains(cell("first name")) && !cell("name").is_empty();
        let name = match is_whole && (last != "name" || cell("name").contains(' ')) {
            true => joined(&["name"]),
            false => joined(&["first name", "middle name", last]),
        };
        let company = joined(&["company"]);
        if name.is_empty() || name == company { [company, String::new()] } else { [name, company] }
    }

    /// The field for the numbers in a column.
    fn field(&self, row: &Row, at: usize) -> Option<&'static str> {
        let (_, field) = NUMBERS.into_iter().find(|(it, _)| *it == self.meanings[at])?;
        let typed = at.checked_sub(1).filter(|before| self.meanings[*before] == "number type");
        let label = typed.map_or("", |before| row.cell(before)).to_lowercase();
        let words = [("fax", "fax"), ("mobil", "mobile"), ("cell", "mobile")];
        Some(words.into_iter().find(|(word, _)| label.contains(word)).map_or(field, |it| it.1))
    }

    /// Returns whether one of them is a PSTN number.
    fn add_numbers(
        &self,
        row: &Row,
        contact: &mut Fields,
        reasons: &mut Vec<&'static str>,
    ) -> bool {
        let columns = (0..self.meanings.len()).filter_map(|at| Some((self.field(row, at)?, at)));
        let mut columns: Vec<_> = columns.collect();
        columns.sort_by_key(|(field, _)| NUMBERS.iter().position(|it| it.1 == *field));
        let mut all = columns
            .into_iter()
            .flat_map(|(field, at)| numbers_in(row.cell(at)).map(move |it| (field, it)));
        let mut has_public_number = false;
        for (field, written) in all.by_ref().take(NUMBERS_PER_CONTACT) {
            let (number, rest) = split_number(written, self.country);
            let canonical = canonical(number, self.country);
            if written.to_ascii_uppercase().contains("E+") {
                reasons.push("Numbers that a spreadsheet has rounded are left out");
            } else if number.chars().count() > NUMBER_MAX || !is_dialable(&canonical) {
                reasons.push("Invalid phone numbers are left out");
            } else {
                let is_public = canonical.starts_with('+');
                reasons
                    .extend((!is_public).then_some("Numbers without an area code name no caller"));
                reasons.extend((!rest.is_empty()).then_some("Text after a number is left out"));
                has_public_number |= is_public;
                add_number(contact, field, number, self.country);
            }
        }
        reasons.extend(all.next().map(|_| TOO_MANY_NUMBERS));
        has_public_number
    }
}

/// Google puts ` ::: ` between them. Without a space, a comma or a semicolon is a pause.
fn numbers_in(cell: &str) -> impl Iterator<Item = &str> {
    let parts = cell.lines().flat_map(|it| it.split(":::"));
    let parts = parts.flat_map(|it| it.split(", ")).flat_map(|it| it.split("; "));
    parts.map(str::trim).filter(|it| !it.is_empty())
}

/// A number, and the extension or remark that follows it.
fn split_number<'a>(written: &'a str, country: &str) -> (&'a str, &'a str) {
    let written = whole_number(written.trim_start_matches('\'').trim_start_matches("tel:"));
    let end = written.find(|c: char| c.is_alphabetic() || ",;".contains(c));
    // A slash follows an area code, or a whole number as in 030 5550111 / -12.
    let mut slashes = written.match_indices('/').map(|(at, _)| at);
    let slash = slashes.find(|at| canonical(&written[..*at], country).len() > AREA_CODE_MAX);
    let (number, rest) =
        written.split_at(end.into_iter().chain(slash).min().unwrap_or(written.len()));
    // The letters of 1-800-FLOWERS are part of the number.
    match number.ends_with('-') {
        true => (written, ""),
        false => (number.trim_matches(|c: char| !c.is_ascii()).trim_end_matches([' ', '(']), rest),
    }
}
