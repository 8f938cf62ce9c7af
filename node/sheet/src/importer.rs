//! Finds the tables in a file, and applies what the user has chosen about sheets and columns.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use fipple_message::{Coded, Message, message};

use crate::{BORROWED_MAX_BYTES, Book, Row, Sheet};

/// How many rows may precede the headings, such as a carrier's address and terms.
const PREAMBLE_MAX_ROWS: usize = 100;

/// The longest heading or example that is shown, and the longest error, in characters.
const SHOWN_MAX: usize = 60;
const ERROR_MAX: usize = 400;

/// A column whose heading has one of these gets no example.
const SECRETS: [&str; 5] = ["pass", "secret", "pwd", "pin", "token"];

/// What the user has chosen.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The sheets to read. Without any, all visible ones that have headings.
    pub sheets: Vec<String>,
    /// Meanings by column: its heading, its letter, or `SHEET!LETTER`.
    pub columns: Vec<(String, String)>,
}

/// How a file was read, as far as the import has come.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// A CSV file has one, without a name.
    pub sheets: Vec<SheetUse>,
}

/// How a sheet was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SheetUse {
    /// As on its tab.
    pub name: String,
    /// Whether it was read, or why not.
    pub state: SheetState,
    /// How many rows were read below the headings.
    pub rows: usize,
    /// If no headings were found, those of its widest row.
    pub columns: Vec<ColumnUse>,
}

/// What became of a sheet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SheetState {
    /// Its rows were taken.
    Read,
    /// It has no table.
    NoHeadings,
    /// The spreadsheet does not show it.
    Hidden,
    /// The user has chosen others, or the import has stopped before it.
    #[default]
    LeftOut,
}

impl SheetState {
    /// What the preview calls it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::NoHeadings => "no headings",
            Self::Hidden => "hidden",
            Self::LeftOut => "left out",
        }
    }
}

/// How a column was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnUse {
    /// Such as `C`.
    pub letter: String,
    /// Empty if the sheet has no headings.
    pub heading: String,
    /// One of [`Importer::MEANINGS`].
    pub meaning: &'static str,
    /// Its first value.
    pub example: String,
}

/// Knows what the columns of one kind of list can mean, and takes its rows. `E` is its error.
pub trait Importer<E = String> {
    /// What a user can choose for a column.
    const MEANINGS: &'static [&'static str];

    /// What a file without a table is refused with.
    fn no_headings(&self) -> E;

    /// Begins a sheet with these headings. `chosen` has the user's meaning for each column, if any.
    /// Returns whether they have all the columns that are needed.
    ///
    /// # Errors
    /// If they do, but are ambiguous.
    fn begin(
        &mut self,
        sheet: &str,
        headings: &[String],
        chosen: &[Option<&'static str>],
    ) -> Result<bool, E>;

    /// What each column of the last headings means.
    fn meanings(&self) -> Vec<&'static str>;

    /// Takes a row above the headings, or on a sheet without any.
    ///
    /// # Errors
    /// If it says something that cannot be followed.
    fn remark(&mut self, row: &Row) -> Result<(), E>;

    /// Takes a row below the headings.
    ///
    /// # Errors
    /// What is wrong with it.
    fn take(&mut self, row: &Row) -> Result<(), E>;

    /// The [questions](crate::Questions) that the last row has raised.
    fn questions(&mut self) -> Vec<Message> {
        Vec::new()
    }

    /// Follows the last row of the last sheet. Returns the questions about the file as a whole.
    fn end(&mut self) -> Vec<Message> {
        Vec::new()
    }
}

/// A heading without capitals, spaces and signs.
pub fn plain(heading: &str) -> String {
    heading.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Hands the tables of a file to an importer. `layout` is filled in after an error too, so that the
/// user can correct it.
///
/// # Errors
/// What is wrong or ambiguous, where, and what to do, with a line for each question. Choices have
/// the names of their flags.
pub fn import<I: Importer>(
    file: &[u8],
    choices: &Choices,
    importer: &mut I,
    layout: &mut Layout,
) -> Result<(), String> {
    import_coded(file, choices, importer, layout).map_err(|why| why.value)
}

/// The same, with errors that can be translated.
///
/// # Errors
/// As for [`import`].
pub fn import_coded<E: Into<Message>, I: Importer<E>>(
    file: &[u8],
    choices: &Choices,
    importer: &mut I,
    layout: &mut Layout,
) -> Result<(), Message> {
    let mut book = Book::open(file, BORROWED_MAX_BYTES)?;
    let sheets = book.sheets();
    let shown = |sheet: &Sheet| SheetUse { name: sheet.name.clone(), ..SheetUse::default() };
    layout.sheets = sheets.iter().map(shown).collect();
    if let Some(name) = choices.sheets.iter().find(|it| !sheets.iter().any(|own| own.name == **it))
    {
        return Err(message!(
            "the file has no sheet {0}",
            format!("{:?}", shortened(name, SHOWN_MAX))
        ));
    }
    let mut unused: BTreeSet<_> = choices.columns.iter().map(|(column, _)| &**column).collect();
    let columns = meanings_chosen(choices, I::MEANINGS)?;
    let mut problems = Vec::new();
    for (sheet, shown) in sheets.iter().zip(&mut layout.sheets) {
        let is_chosen = choices.sheets.contains(&sheet.name);
        if !is_chosen && !choices.sheets.is_empty() {
            continue;
        }
        let mut table = Table::new(sheet, is_chosen, &columns, importer, shown);
        let read = book.read(sheet, &mut |row| table.take(&row));
        let mut own = std::mem::take(&mut table.questions);
        let found = table.finish(&mut unused, sheets.len() > 1);
        // A hidden table is only a question.
        let has_failed = read.is_err() && shown.state != SheetState::Hidden;
        own.extend(read.and(found).err());
        problems.extend(own.into_iter().map(|why| match sheets.len() {
            1 => why,
            _ => message!("sheet {0}: {1}", quoted(&sheet.name), why),
        }));
        if has_failed {
            return Err(in_lines(problems));
        }
    }
    problems.extend(unused.into_iter().map(|column| {
        message!("the file has no column {0}", format!("{:?}", shortened(column, SHOWN_MAX)))
    }));
    if layout.sheets.iter().any(|sheet| sheet.state == SheetState::Read) {
        problems.extend(importer.end());
    } else if problems.is_empty() {
        problems.push(importer.no_headings().into());
    }
    if problems.is_empty() { Ok(()) } else { Err(in_lines(problems)) }
}

fn in_lines(problems: Vec<Message>) -> Message {
    let lines = problems.into_iter().map(|why| why.map(|text| shortened(&text, ERROR_MAX)));
    lines.collect::<Coded<Vec<_>>>().map(|lines| lines.join("\n"))
}

fn meanings_chosen<'a>(
    choices: &'a Choices,
    meanings: &[&'static str],
) -> Result<Vec<(&'a str, &'static str)>, Message> {
    let known = |meaning: &str| meanings.iter().find(|it| plain(it) == plain(meaning));
    let all = choices.columns.iter().map(|(column, meaning)| match known(meaning) {
        Some(meaning) => Ok((column.as_str(), *meaning)),
        None => Err(message!("a column can be: {0}", meanings.join(", "))),
    });
    all.collect()
}

/// One sheet while it is read.
struct Table<'a, 'c, E, I> {
    sheet: &'a Sheet,
    is_chosen: bool,
    choices: &'a [(&'c str, &'static str)],
    importer: &'a mut I,
    shown: &'a mut SheetUse,
    /// The row with the headings, or until it is found the widest one.
    headings: Row,
    /// Whether a row above the headings has several numbers, as one with a rate does.
    has_figures: bool,
    questions: Vec<Message>,
    error: PhantomData<E>,
}

impl<'a, 'c, E: Into<Message>, I: Importer<E>> Table<'a, 'c, E, I> {
    fn new(
        sheet: &'a Sheet,
        is_chosen: bool,
        choices: &'a [(&'c str, &'static str)],
        importer: &'a mut I,
        shown: &'a mut SheetUse,
    ) -> Self {
        let is_skipped = sheet.is_hidden && !is_chosen;
        shown.state = if is_skipped { SheetState::Hidden } else { SheetState::NoHeadings };
        let headings = Row::default();
        Self {
            sheet,
            is_chosen,
            choices,
            importer,
            shown,
            headings,
            has_figures: false,
            questions: Vec::new(),
            error: PhantomData,
        }
    }

    fn take(&mut self, row: &Row) -> Result<bool, Message> {
        let in_row = |why: Message| message!("row {0}: {1}", row.number, why);
        let taken = self.pass_on(row).map_err(in_row);
        self.questions.extend(self.importer.questions().into_iter().map(in_row));
        taken
    }

    fn pass_on(&mut self, row: &Row) -> Result<bool, Message> {
        if self.shown.state != SheetState::Read && !self.find_headings(row)? {
            return Ok(row.number < PREAMBLE_MAX_ROWS || self.shown.state == SheetState::Read);
        }
        self.note_examples(row);
        self.shown.rows += 1;
        self.importer.take(row).map(|()| true).map_err(E::into)
    }

    /// Returns whether the row is the first of a table without headings.
    fn find_headings(&mut self, row: &Row) -> Result<bool, Message> {
        let figures = row.cells.iter().filter(|cell| is_figure(cell)).count();
        let filled = |row: &Row| row.cells.iter().filter(|cell| !cell.is_empty()).count();
        let chosen = self.chosen(&row.cells);
        // Columns that are chosen by their letters need no headings.
        let is_data =
            chosen.iter().zip(&row.cells).any(|(it, cell)| it.is_some() && is_figure(cell));
        let headings =
            if is_data { vec![String::new(); row.cells.len()] } else { row.cells.clone() };
        let begun = self.importer.begin(&self.sheet.name, &headings, &chosen).map_err(E::into);
        if begun == Ok(false) && filled(row) <= filled(&self.headings) {
            self.note_examples(row);
        } else {
            self.headings = Row { number: row.number, cells: headings };
            self.describe_columns();
        }
        if begun == Ok(false) {
            self.has_figures |= figures > 1;
            if self.shown.state == SheetState::NoHeadings {
                self.importer.remark(row).map_err(E::into)?;
            }
            return Ok(false);
        }
        if self.shown.state == SheetState::Hidden {
            return Err("it is hidden, and has a table: choose the sheets with --sheet".into());
        }
        self.shown.state = SheetState::Read;
        begun.map(|_| is_data)
    }

    /// The choice that names a column. A heading goes before a letter.
    fn choice(&self, at: usize, cells: &[String]) -> Option<(&'c str, &'static str)> {
        let (letter, heading) = (letter(at), plain(&cells[at]));
        let is_heading = |name: &str| cells.iter().any(|cell| plain(cell) == plain(name));
        let names_it = |name: &str| match name.strip_prefix(&self.sheet.name) {
            Some(rest) if rest.starts_with('!') => rest[1..] == letter,
            _ if is_heading(name) => plain(name) == heading,
            _ => name == letter,
        };
        self.choices.iter().rev().copied().find(|(name, _)| names_it(name))
    }

    fn chosen(&self, cells: &[String]) -> Vec<Option<&'static str>> {
        (0..cells.len()).map(|at| Some(self.choice(at, cells)?.1)).collect()
    }

    fn describe_columns(&mut self) {
        let columns = self.headings.cells.iter().zip(self.importer.meanings()).enumerate();
        let column = |(at, (heading, meaning)): (usize, (&String, _))| ColumnUse {
            letter: letter(at),
            heading: shortened(heading, SHOWN_MAX),
            meaning,
            example: String::new(),
        };
        self.shown.columns = columns.map(column).collect();
    }

    fn note_examples(&mut self, row: &Row) {
        for (column, cell) in self.shown.columns.iter_mut().zip(&row.cells) {
            if column.example.is_empty() && !cell.is_empty() {
                let about = plain(&column.heading) + &plain(column.meaning);
                let is_secret = SECRETS.iter().any(|word| about.contains(word));
                column.example = if is_secret { "…".into() } else { shortened(cell, SHOWN_MAX) };
            }
        }
    }

    /// Notes the choices that were used, and refuses to pass over what looks like a table.
    fn finish(self, unused: &mut BTreeSet<&'c str>, has_others: bool) -> Result<(), Message> {
        for at in 0..self.headings.cells.len() {
            self.choice(at, &self.headings.cells).map(|(name, _)| unused.remove(name));
        }
        if self.shown.state == SheetState::Read {
            // The rows may have settled what a column is.
            let columns = self.shown.columns.iter_mut().zip(self.importer.meanings());
            columns.for_each(|(column, meaning)| column.meaning = meaning);
        }
        self.shown.columns.retain(|it| !it.heading.is_empty() || !it.example.is_empty());
        let is_missed = self.is_chosen || self.has_figures && has_others;
        if self.shown.state == SheetState::NoHeadings && is_missed {
            let why: Message = self.importer.no_headings().into();
            return Err(message!("{0}. To leave it out, choose the others with --sheet", why));
        }
        Ok(())
    }
}

fn is_figure(cell: &str) -> bool {
    cell.contains(|c: char| c.is_ascii_digit())
        && cell.chars().all(|c| c.is_ascii_digit() || "+.,$€£ ".contains(c))
}

/// `A` for the first column, and `AA` after `Z`.
pub fn letter(at: usize) -> String {
    let before = if at < 26 { String::new() } else { letter(at / 26 - 1) };
    format!("{before}{}", char::from(b'A' + (at % 26) as u8))
}

/// A cell or a heading, as an error shows it.
pub fn quoted(text: &str) -> String {
    format!("{:?}", shortened(text, ERROR_MAX / 2))
}

/// Leaves out the middle, because the advice of an error comes last.
fn shortened(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        None => text.to_owned(),
        Some(_) => {
            let end = text.char_indices().rev().nth(most / 2).map_or(0, |(at, _)| at);
            format!("{}…{}", String::from_iter(text.chars().take(most / 2)), &text[end..])
        }
    }
}
