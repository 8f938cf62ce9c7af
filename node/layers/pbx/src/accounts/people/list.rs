//! Reads a list of people.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::email_address::is_address;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_sheet::{
    Choices, Importer, Layout, Omissions, QUESTIONS_MAX, Questions, Row, flag, letter, plain,
    quoted, whole_number,
};
use serde_json::{Map, Value, json};

use super::saving::{PersonChange, is_pin};
use super::split_name;
use super::systems::{MEANINGS, System, UNUSED};

/// The most people in a list: what became of each has to fit into one document.
pub(crate) const ROWS_MAX: usize = 1_000;

/// Longer than any field of a person.
const CELL_MAX_BYTES: usize = 512;

/// How many values of a column show whether it has extensions.
const SAMPLED_VALUES: usize = 50;

/// What a row says, by the meanings of its columns. No value is empty.
pub type Entry = BTreeMap<&'static str, String>;

/// What colleagues will dial, if the file says it.
pub fn extension_in(entry: &Entry) -> Option<&String> {
    ["extension alias", "extension"].into_iter().find_map(|meaning| entry.get(meaning))
}

#[derive(Debug, Default)]
pub struct List {
    pub entries: Vec<Entry>,
    /// What the import has decided by itself, in sentences.
    pub notes: Vec<Message>,
}

impl List {
    /// # Errors
    /// What is wrong with the file, and what to do. `layout` is filled in then too.
    pub fn read(file: &[u8], choices: &Choices, layout: &mut Layout) -> Result<Self, Message> {
        let mut reader = Reader { omissions: Omissions::naming_all(), ..Reader::default() };
        fipple_sheet::import_coded(file, choices, &mut reader, layout)?;
        let Reader { mut list, omissions, .. } = reader;
        list.notes.extend(fipple_sheet::encoding_note(file).into_iter().chain(omissions.notes()));
        match list.entries.is_empty() {
            true => Err("the list has no people below its headings".into()),
            false => Ok(list),
        }
    }
}

struct Column {
    meaning: &'static str,
    rank: usize,
    /// Whether its first value can still change the meaning.
    is_guess: bool,
}

/// An unused column that the user has not ruled out as the one with the extensions.
#[derive(Default)]
struct Candidate {
    at: usize,
    name: String,
    values: usize,
    short_numbers: BTreeSet<String>,
}

impl Candidate {
    fn sample(&mut self, row: &Row) {
        let cell = whole_number(row.cell(self.at));
        if !cell.is_empty() && self.values < SAMPLED_VALUES {
            self.values += 1;
            // As in `x201` or `-20`.
            let digits = cell.trim_start_matches(['x', '-', '#']);
            self.short_numbers
                .extend((digits.len() > 1 && is_short(digits)).then(|| digits.to_owned()));
        }
    }

    fn question(self) -> Option<Message> {
        (self.values > 0 && 2 * self.short_numbers.len() >= self.values).then(|| {
            message!(
                "the column {0} may have the extensions: with --column, read it as \"extension\", \
                 or as \"not used\" to assign new ones",
                self.name
            )
        })
    }
}

fn is_short(cell: &str) -> bool {
    cell.len() <= 6 && cell.bytes().all(|byte| byte.is_ascii_digit())
}

#[derive(Default)]
struct Reader {
    list: List,
    columns: Vec<Column>,
    is_foreign: bool,
    /// What precedes the row numbers, from the second sheet on.
    sheet: Option<String>,
    omissions: Omissions,
    questions: Questions,
    /// Those of the present sheet, until a row has an extension.
    candidates: Vec<Candidate>,
    /// The questions about those of earlier sheets.
    doubts: Vec<Message>,
    /// The places and names of the columns that are not ruled out, until they have a value.
    watched: Vec<(usize, String)>,
}

impl Importer<Message> for Reader {
    const MEANINGS: &'static [&'static str] = &MEANINGS;

    fn no_headings(&self) -> Message {
        "no row has headings such as Name and Extension: say what the columns are with --column"
            .into()
    }

    fn begin(
        &mut self,
        sheet: &str,
        headings: &[String],
        chosen: &[Option<&'static str>],
    ) -> Result<bool, Message> {
        let words: Vec<_> = headings.iter().map(|heading| plain(heading)).collect();
        let system = System::of(&words);
        let column = |(heading, own): (&String, &Option<&'static str>)| {
            let (guess, rank) = system.meaning(heading);
            let guess = if chosen.contains(&Some(guess)) { UNUSED } else { guess };
            Column { meaning: own.unwrap_or(guess), rank, is_guess: own.is_none() }
        };
        self.columns = words.iter().zip(chosen).map(column).collect();
        if !["name", "first name", "last name", "extension"].into_iter().any(|it| self.has(it)) {
            return Ok(false);
        }
        // Without a username, nobody could log in to the console with it.
        if !self.has("username") && !self.has("SIP password") {
            let mut guesses = self.columns.iter_mut().filter(|it| it.is_guess);
            guesses
                .find(|it| it.meaning == "password")
                .into_iter()
                .for_each(|it| it.meaning = "SIP password");
        }
        self.is_foreign = system.is_foreign();
        self.doubts = self.end();
        self.watched.clear();
        for (at, heading) in headings.iter().enumerate().filter(|_| !system.is_foreign()) {
            let name = if heading.is_empty() { letter(at) } else { quoted(heading) };
            self.watched.extend(chosen[at].is_none().then(|| (at, name.clone())));
            let candidate = Candidate { at, name, ..Candidate::default() };
            self.candidates.extend(chosen[at].is_none().then_some(candidate));
        }
        self.sheet = Some(self.sheet.take().map_or(String::new(), |_| format!("{sheet}!")));
        let note = message!("The list is an export of {0}.", system.name);
        if self.is_foreign && !self.list.notes.contains(&note) {
            self.list.notes.push(note);
        }
        Ok(true)
    }

    fn meanings(&self) -> Vec<&'static str> {
        self.columns.iter().map(|column| column.meaning).collect()
    }

    fn remark(&mut self, _: &Row) -> Result<(), Message> {
        Ok(())
    }

    fn take(&mut self, row: &Row) -> Result<(), Message> {
        let place = format!("{}{}", self.sheet.as_deref().unwrap_or_default(), row.number);
        if let Some(why) = row.reason_to_skip() {
            return self.leave_out(why, &place);
        }
        if row.cells.iter().skip(self.columns.len()).any(|cell| !cell.is_empty()) {
            self.questions.raise("width", || "it has a value in a column without a heading".into());
        }
        self.settle(row);
        let mut entry = self.entry(row)?;
        let is = |meaning, value| entry.get(meaning).and_then(|it| flag(it)) == Some(value);
        if is("enabled", false) || is("disabled", true) {
            return self.leave_out("Disabled users are left out", &place);
        } else if row.cells.iter().any(|cell| cell.contains("#EXT#@")) {
            return self.leave_out("Guests are left out", &place);
        } else if entry.is_empty() {
            return self.leave_out("Rows with only unused columns are left out", &place);
        } else if self.list.entries.len() == ROWS_MAX {
            return Err(message!("a list can have {0} people: split the file", ROWS_MAX));
        }
        entry.retain(|meaning, _| !["enabled", "disabled"].contains(meaning));
        if extension_in(&entry).is_some() {
            self.candidates.clear();
        }
        let unused = self.candidates.iter_mut().filter(|it| self.columns[it.at].meaning == UNUSED);
        unused.for_each(|candidate| candidate.sample(row));
        self.watch(row);
        self.name(&mut entry);
        if self.is_foreign {
            self.adapt(&mut entry, &place);
        }
        entry.entry("source row").or_insert(place);
        self.list.entries.push(entry);
        Ok(())
    }

    fn questions(&mut self) -> Vec<Message> {
        self.questions.take()
    }

    fn end(&mut self) -> Vec<Message> {
        let last = self.candidates.drain(..).filter_map(Candidate::question);
        self.doubts.drain(..).chain(last).take(QUESTIONS_MAX).collect()
    }
}

impl Reader {
    fn has(&self, meaning: &str) -> bool {
        self.columns.iter().any(|column| column.meaning == meaning)
    }

    fn leave_out(&mut self, what: &'static str, place: &str) -> Result<(), Message> {
        self.omissions.add(what, place);
        Ok(())
    }

    /// Reports each unused column that has a value.
    fn watch(&mut self, row: &Row) {
        for (at, name) in self.watched.extract_if(.., |(at, _)| !row.cell(*at).is_empty()) {
            if self.columns[at].meaning == UNUSED {
                self.list.notes.push(message!("The column {0} is not used.", name));
            }
        }
    }

    /// `Number` can have extensions, and `Phone` can have numbers instead of yes or no.
    fn settle(&mut self, row: &Row) {
        let has_extensions = self.has("extension");
        let columns = self.columns.iter_mut().zip(&row.cells);
        for (column, cell) in columns.filter(|(it, cell)| it.is_guess && !cell.is_empty()) {
            let is_short = is_short(whole_number(cell));
            column.is_guess = false;
            column.meaning = match column.meaning {
                "phone" if flag(cell).is_some() => "phone",
                "numbers" | "phone" if is_short && !has_extensions => "extension",
                "phone" => UNUSED,
                other => other,
            };
        }
    }

    fn entry(&mut self, row: &Row) -> Result<Entry, Message> {
        let cells = self.columns.iter().zip(&row.cells);
        let mut cells: Vec<_> =
            cells.filter(|(it, cell)| it.meaning != UNUSED && !cell.is_empty()).collect();
        cells.sort_by_key(|(column, _)| column.rank);
        let mut entry = Entry::new();
        for (Column { meaning, .. }, cell) in cells {
            if cell.len() > CELL_MAX_BYTES {
                return Err(message!(
                    "its {0} is longer than {1} bytes",
                    Message::from(*meaning),
                    CELL_MAX_BYTES
                ));
            }
            let has_digits = ["extension", "extension alias", "PIN"].contains(meaning);
            let cell = if has_digits { whole_number(cell) } else { cell };
            match entry.get_mut(meaning) {
                None => drop(entry.insert(meaning, cell.to_owned())),
                Some(numbers) if *meaning == "numbers" => *numbers = format!("{numbers},{cell}"),
                Some(first) if self.is_foreign || first == cell => {}
                Some(_) => self.questions.raise(meaning, || {
                    message!(
                        "two columns mean {0}: choose one with --column",
                        Message::from(*meaning)
                    )
                }),
            }
        }
        Ok(entry)
    }

    /// Leaves a first name, and perhaps a last one.
    fn name(&self, entry: &mut Entry) {
        let [whole, first, last] = ["name", "first name", "last name"].map(|it| entry.remove(it));
        let (first, last) = match (whole, first, last) {
            // Beside a column of first names alone, `Name` has the last ones.
            (Some(last), Some(first), None) if !self.has("last name") => (first, last),
            (_, Some(first), last) => (first, last.unwrap_or_default()),
            (_, None, Some(only)) => (only, String::new()),
            (whole, None, None) => {
                let whole = whole.as_ref().or(entry.get("extension")).map_or("", String::as_str);
                let (first, last) = split_name(whole);
                (first.to_owned(), last.to_owned())
            }
        };
        entry.extend([("first name", first), ("last name", last)]);
        entry.retain(|_, value| !value.is_empty());
    }

    /// Turns what other systems allow into what fipple does.
    fn adapt(&mut self, entry: &mut Entry, place: &str) {
        // FreePBX has the name of the voicemail context there.
        let is_on = |text: &str| flag(text).unwrap_or(!["novm", "disabled"].contains(&text));
        let voicemail = entry.remove("voicemail").map(|text| is_on(&text));
        entry.extend(voicemail.map(|is_on| ("voicemail", is_on.to_string())));
        if voicemail == Some(false) {
            entry.remove("PIN");
        }
        // FreePBX puts bars between several addresses.
        if let Some(email) = entry.get_mut("email")
            && let Some((first, _)) = email.split_once(['|', ',', ';'])
        {
            *email = first.trim().to_owned();
            self.omissions.add("Only the first email address is used", place);
        }
        let is_password = |text: &str| (5..=64).contains(&text.chars().count());
        let rules = [
            ("PIN", is_pin as fn(&str) -> bool, "PINs that lack 4 to 15 digits are replaced"),
            (
                "SIP password",
                is_password,
                "SIP passwords that lack 5 to 64 characters are replaced",
            ),
            ("email", is_address, "Invalid email addresses are left out"),
        ];
        for (meaning, is_usable, note) in rules {
            if entry.get(meaning).is_some_and(|value| !is_usable(value)) {
                entry.remove(meaning);
                self.omissions.add(note, place);
            }
        }
    }
}

/// The person that an entry describes.
///
/// # Errors
/// What is wrong with it.
pub fn wanted(entry: &Entry) -> Result<PersonChange, Message> {
    let mut entry = entry.clone();
    entry.remove("source row");
    let (extension, alias) = (entry.remove("extension"), entry.remove("extension alias"));
    // The phone keeps the login that it has at the old system.
    if let Some(login) = extension.clone()
        && (alias.is_some() || entry.contains_key("SIP password"))
    {
        entry.entry("SIP username").or_insert(login);
    }
    entry.extend(alias.or(extension).map(|dialed| ("extension", dialed)));
    entry.entry("last name").or_default();
    let mut fields = Map::new();
    for (meaning, text) in entry {
        let value: Value = match meaning {
            // Excel's 4,93E+11 is one number, whose last digits are lost.
            "numbers" if text.to_ascii_uppercase().contains("E+") => {
                return Err(message!("{0} is a rounded number: format the column as text", text));
            }
            "numbers" => json!(text.split([',', ';']).collect::<Vec<_>>()),
            "may call" => text.to_lowercase().into(),
            "voicemail" | "is admin" | "phone" => flag(&text)
                .ok_or_else(|| message!("{0}: write yes or no", Message::from(meaning)))?
                .into(),
            _ => text.into(),
        };
        fields.insert(meaning.to_lowercase().replace(' ', "_"), value);
    }
    serde_json::from_value(fields.into()).map_err(|error| Message::plain(&error))
}

#[cfg(test)]
mod tests {
    use fipple_base::message::Coded;

    use super::*;

    /// The entries of a list whose lines are separated by `|`, each as its values in the order of
    /// their meanings, and the notes.
    fn read(text: &str) -> Result<(Vec<String>, String), Message> {
        let file = text.replace('|', "\n");
        let list = List::read(file.as_bytes(), &Choices::default(), &mut Layout::default())?;
        let shown = |entry: &Entry| {
            wanted(entry).unwrap();
            let values = MEANINGS
                .iter()
                .filter_map(|meaning| Some(format!("{meaning}={}", entry.get(meaning)?)));
            values.filter(|it| !it.starts_with("source")).collect::<Vec<_>>().join(" ")
        };
        Ok((
            list.entries.iter().map(shown).collect(),
            Coded::<Vec<_>>::from_iter(list.notes).join(" "),
        ))
    }

    #[test]
    fn a_name_can_have_one_column_or_two_and_one_word() {
        for text in [
            "Name|Jörg Müller",
            "Name|Jörg\u{a0}Müller",
            "Name;Remarks|Müller, Jörg;new",
            "Our staff||Vorname,Name|Jörg,Müller|Total:,1",
            "Display name,First name,Last name|J. M.,Jörg,Müller",
        ] {
            assert_eq!(read(text).unwrap().0, ["first name=Jörg last name=Müller"], "{text}");
        }
        assert_eq!(
            read("Name,Number|Kitchen,301").unwrap().0,
            ["first name=Kitchen extension=301"]
        );
        assert_eq!(read("Name,Phone|王伟,+8610123456").unwrap().0, ["first name=王伟"]);
    }

    #[test]
    fn exports_of_other_systems_keep_their_logins_and_say_what_is_left_out() {
        for (text, expected, note) in [
            (
                "extension,password,name,voicemail,ringtimer,secret,voicemail_vmpwd|\
                 201,x,Ann Lee,default,0,wheel-77,201",
                "first name=Ann last name=Lee extension=201 voicemail=true SIP password=wheel-77",
                "FreePBX. PINs that lack 4 to 15 digits are replaced: 1 (rows 2).",
            ),
            (
                "extension,number_alias,password,effective_caller_id_name,enabled|\
                 ann,201,wheel-77,Ann,true|202,,wheel-78,,false",
                "first name=Ann extension=ann extension alias=201 SIP password=wheel-77",
                "FusionPBX. Disabled users are left out: 1 (rows 3).",
            ),
            (
                "Number,FirstName,LastName,AuthID,AuthPassword,EnableVoicemail,PIN,Disabled|\
                 201,,Lobby,x7Kq,wheel-77,0,4711,0",
                "first name=Lobby extension=201 voicemail=false SIP username=x7Kq \
                 SIP password=wheel-77",
                "3CX.",
            ),
            (
                "Block credential,Display name,Phone number,User principal name|\
                 False,Ann Lee,555,ann@a.example|False,Bob,,bob_b.example#EXT#@a.example",
                "first name=Ann last name=Lee email=ann@a.example",
                "Microsoft 365. Guests are left out: 1 (rows 3).",
            ),
        ] {
            let (entries, notes) = read(text).unwrap();
            assert_eq!(entries, [expected]);
            assert_eq!(notes, format!("The list is an export of {note}"));
        }
    }

    #[test]
    fn what_is_ambiguous_is_refused() {
        for (text, reason) in [
            ("Name,Ext,Extension|Ann,101,102", "row 2: two columns mean extension"),
            ("Name,Ext|Lee, Ann,101", "row 2: it has a value in a column without"),
            ("Ann,101", "no row has headings"),
        ] {
            assert!(read(text).unwrap_err().starts_with(reason), "{text}");
        }
    }
}
