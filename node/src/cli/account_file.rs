//! Reads the file of an account, from `fipple export` or from Kazoo's CouchDB.
//!
//! Nothing is imported from an incomplete file, and a file can be larger than the memory. So its
//! documents wait in a temporary file, which has no name and ends with the command. Its audio is
//! read a second time, unless it comes through a pipe.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};

use fipple_pbx::accounts::export_format::{
    AudioChunk, AudioReference, EXPORT_FORMAT, End, Header, MissingAudio, Trailer,
};
use fipple_pbx::accounts::is_id;
use fipple_rest::read;
use serde::Deserialize;
use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use super::account_audio::Assembler;
use super::files::open;
use crate::Error;

/// How much of the first line is read to recognise an export, in bytes. CouchDB's answer can be one
/// line.
const HEAD_MAX_BYTES: u64 = 64 * 1024;

/// A complete file.
#[derive(Debug)]
pub(super) struct AccountFile {
    /// The account's ID.
    pub(super) id: String,
    /// How many documents there are.
    pub(super) count: u64,
    /// Their size, without audio.
    pub(super) size_bytes: usize,
    /// Whether it has nothing but configuration, which people may have edited.
    pub(super) config_only: bool,
    pub(super) audio_files: u64,
    /// Also counts Kazoo's documents with attachments.
    pub(super) missing_audio: MissingAudio,
    /// What the export says that it does not carry.
    pub(super) left_out: Vec<String>,
    is_export: bool,
    path: PathBuf,
    /// The lines with audio, if the file cannot be read again.
    piped_audio: Option<File>,
    /// The document about the account itself.
    own: Option<String>,
    /// The others, a line for each.
    others: BufWriter<File>,
}

/// What identifies a line of an export, or a CouchDB document.
#[derive(Default, Deserialize)]
struct Outline {
    id: Value,
    fields: Value,
    #[serde(rename = "_id")]
    couchdb_id: Value,
    pvt_type: Value,
    #[serde(rename = "_attachments")]
    attachments: Value,
    /// A number in the trailer.
    documents: Value,
}

/// Finds the mistakes of an editor or a merge, which would make an import ignore a line.
#[derive(Default)]
struct Edits {
    ids: BTreeSet<String>,
    has_ended: bool,
}

impl Edits {
    fn check(&mut self, line: &Outline) -> Result<(), String> {
        match line.id.as_str().filter(|_| line.fields.is_object()) {
            Some(id) if !is_id(id) => Err("an ID has up to 64 letters, digits and +-_.".to_owned()),
            Some(id) if self.ids.insert(id.to_owned()) => Ok(()),
            Some(id) => Err(format!("an earlier line has the ID {id} too")),
            None => Err("a document needs \"id\" and \"fields\"".to_owned()),
        }
    }
}

/// One of CouchDB's rows.
#[derive(Default, Deserialize)]
struct Row {
    doc: Value,
}

impl AccountFile {
    /// Reads and checks a whole file.
    pub(super) fn read(path: &Path) -> Result<Self, Error> {
        let name = path.display().to_string();
        let unreadable = || Error::file("read", &name);
        let mut file = open(path).map_err(unreadable())?;
        let mut first = Vec::new();
        file.by_ref().take(HEAD_MAX_BYTES).read_until(b'\n', &mut first).map_err(unreadable())?;
        let head: Value = serde_json::from_slice(&first).unwrap_or_default();
        let others = BufWriter::new(tempfile::tempfile().map_err(no_room)?);
        let piped_audio =
            (!path.is_file()).then(tempfile::tempfile).transpose().map_err(no_room)?;
        let mut account = Self {
            id: String::new(),
            count: 0,
            size_bytes: 0,
            config_only: false,
            is_export: false,
            audio_files: 0,
            missing_audio: MissingAudio::default(),
            left_out: Vec::new(),
            path: path.to_owned(),
            piped_audio,
            own: None,
            others,
        };
        let header: Header = read(&head).unwrap_or_default();
        let problem = if header.fipple_export == EXPORT_FORMAT {
            account.id = header.account_id;
            account.config_only = header.config_only;
            account.is_export = true;
            account.read_export(file.lines().map(|line| line.map_err(unreadable())))?
        } else {
            account.read_couchdb(BufReader::new(first.chain(file)))
        };
        match problem {
            Some(detail) => Err(Error::Damaged { file: name, detail }),
            None => Ok(account),
        }
    }

    /// Whether it can stand for an account, so that what it lacks is unwanted.
    pub(super) fn is_whole_account(&self) -> bool {
        self.is_export && self.own.is_some()
    }

    /// The documents. The account itself comes first: its country says what its numbers mean.
    pub(super) fn documents(
        &mut self,
    ) -> Result<impl Iterator<Item = Result<String, Error>> + use<>, Error> {
        self.others.rewind().map_err(no_room)?;
        let others = BufReader::new(self.others.get_ref().try_clone().map_err(no_room)?);
        let others = others.lines().map(|line| line.map_err(no_room));
        Ok(self.own.clone().map(Ok).into_iter().chain(others))
    }

    /// The audio files and faxes.
    pub(super) fn audio(
        &mut self,
    ) -> Result<impl Iterator<Item = Result<Vec<u8>, Error>> + use<>, Error> {
        let name = self.path.display().to_string();
        let text: Box<dyn BufRead> = match self.piped_audio.take() {
            Some(mut file) => {
                file.rewind().map_err(no_room)?;
                Box::new(BufReader::new(file))
            }
            None => open(&self.path).map_err(Error::file("read", &name))?,
        };
        let mut assembler = Assembler::default();
        let files = text.lines().filter_map(move |line| {
            let file = match line {
                Ok(line) => assembler.add(&serde_json::from_str(&line).ok()?),
                Err(error) => Err(error.to_string()),
            };
            file.map_err(|detail| Error::Damaged { file: name.clone(), detail }).transpose()
        });
        Ok(files.take(self.audio_files as usize))
    }

    fn add(&mut self, line: String, is_own: bool) -> io::Result<()> {
        self.count += 1;
        self.size_bytes += line.len();
        if is_own && self.own.is_none() {
            self.own = Some(line);
            return Ok(());
        }
        writeln!(self.others, "{line}")
    }

    /// Returns what is wrong with the file, if something is.
    fn read_export(
        &mut self,
        lines: impl Iterator<Item = Result<String, Error>>,
    ) -> Result<Option<String>, Error> {
        let (mut assembler, mut follows_audio) = (Assembler::default(), false);
        let mut edits = Edits::default();
        for (line, number) in lines.zip(2_u64..) {
            let line = line?;
            if line.trim().is_empty() {
                continue;
            }
            let document: Value = match serde_json::from_str(&line) {
                Ok(document) => document,
                Err(error) => {
                    // The parser was given only this line.
                    let error = error.to_string().replace(" at line 1 column", " at column");
                    return Ok(Some(format!("line {number}: {error}")));
                }
            };
            let outline: Outline = read(&document).unwrap_or_default();
            if self.config_only {
                if edits.has_ended {
                    return Ok(Some(format!("line {number}: move it above the line with \"end\"")));
                }
                if let Ok(End { end: true, left_out }) = End::deserialize(&document) {
                    self.left_out = left_out;
                    edits.has_ended = true;
                    continue;
                }
            } else if outline.documents.is_u64() {
                let trailer = Trailer::deserialize(document).unwrap_or_default();
                self.left_out = trailer.left_out;
                let is_whole =
                    (trailer.documents, trailer.audio_files) == (self.count, self.audio_files);
                let problem = "it is incomplete: some documents or audio files are missing";
                return Ok((!is_whole).then(|| problem.to_owned()));
            }
            if let Ok(chunk) = AudioChunk::deserialize(&document) {
                if let Err(problem) = assembler.add(&chunk) {
                    return Ok(Some(format!("line {number}: {problem}")));
                }
                if let Some(file) = &mut self.piped_audio {
                    writeln!(file, "{line}").map_err(no_room)?;
                }
                follows_audio = chunk.is_last;
                self.audio_files += u64::from(chunk.is_last);
                continue;
            }
            if self.config_only
                && let Err(problem) = edits.check(&outline)
            {
                return Ok(Some(format!("line {number}: {problem}")));
            }
            if !std::mem::take(&mut follows_audio) && AudioReference::of(&document).is_some() {
                self.missing_audio.add(&outline.id);
            }
            let is_own = outline.id == self.id || outline.couchdb_id == self.id;
            self.add(line, is_own).map_err(no_room)?;
        }
        Ok((!edits.has_ended).then(|| "it is incomplete: the end is missing".to_owned()))
    }

    /// The same for CouchDB's answer, in which a document is about the account itself.
    fn read_couchdb(&mut self, text: impl Read) -> Option<String> {
        let mut json = serde_json::Deserializer::from_reader(text);
        match Rows(self).deserialize(&mut json).and_then(|()| json.end()) {
            Err(error) if !error.is_data() => Some(format!("it is not valid JSON: {error}")),
            Err(error) if self.count > 0 => Some(error.to_string()),
            Ok(()) if self.own.is_some() => None,
            _ => Some(
                "it is neither from `fipple export`, nor CouchDB's answer to \
                 _all_docs?include_docs=true"
                    .to_owned(),
            ),
        }
    }
}

fn no_room(error: io::Error) -> Error {
    Error::io("use a temporary file (TMPDIR names another folder for it)")(error)
}

/// Reads CouchDB's answer, and the list `rows` in it, one row at a time.
struct Rows<'a>(&'a mut AccountFile);

impl<'de> DeserializeSeed<'de> for Rows<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Rows<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CouchDB's rows")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut answer: A) -> Result<(), A::Error> {
        while let Some(name) = answer.next_key::<String>()? {
            match name.as_str() {
                "rows" => answer.next_value_seed(Rows(self.0))?,
                _ => _ = answer.next_value::<IgnoredAny>()?,
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut rows: A) -> Result<(), A::Error> {
        while let Some(row) = rows.next_element::<Value>()? {
            let Row { doc: document } = read(&row).unwrap_or_default();
            let outline: Outline = read(&document).unwrap_or_default();
            let own = outline.couchdb_id.as_str().filter(|_| outline.pvt_type == "account");
            if let Some(id) = own.filter(|_| self.0.own.is_none()) {
                id.clone_into(&mut self.0.id);
            }
            if outline.attachments.as_object().is_some_and(|all| !all.is_empty()) {
                self.0.missing_audio.add(&outline.couchdb_id);
            }
            if document.is_object() {
                let added = self.0.add(document.to_string(), own.is_some());
                added.map_err(|error| de::Error::custom(no_room(error)))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<(String, Vec<String>), Error> {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(text.as_bytes()).unwrap();
        let mut account = AccountFile::read(file.path())?;
        Ok((account.id.clone(), account.documents()?.collect::<Result<_, _>>()?))
    }

    #[test]
    fn both_formats_are_read_and_an_incomplete_file_is_refused() {
        let (line, own) = ("{\"id\":\"d\",\"fields\":{}}", "{\"id\":\"a\",\"fields\":{}}");
        let head = "{\"fipple_export\":1,\"account_id\":\"a\"}\n";
        let (id, documents) = read(&format!("{head}{line}\n{own}\n{{\"documents\":2}}\n")).unwrap();
        assert_eq!((id.as_str(), documents), ("a", vec![own.to_owned(), line.to_owned()]));

        let long = "x".repeat(2 * HEAD_MAX_BYTES as usize);
        let rows = format!(
            r#"{{"total_rows":3,"rows":[{{"doc":{{"_id":"{long}"}}}},{{"doc":null}},
            {{"id":"k","doc":{{"_id":"k","pvt_type":"account"}}}}]}}"#
        );
        let (id, documents) = read(&rows).unwrap();
        assert_eq!((id.as_str(), documents.len()), ("k", 2));
        assert!(documents[0].contains("account") && documents[1].contains(&long));

        for (text, said) in [
            (format!("{head}{line}\n"), "the end is missing"),
            (format!("{head}{line}\n{{\"documents\":2}}\n"), "are missing"),
            (format!("{head}{line}\n{{\n"), "line 3"),
            (rows[..rows.len() - 2].to_owned(), "not valid JSON"),
            ("{\"rows\":[]}".to_owned(), "neither from"),
            ("7".to_owned(), "neither from"),
            (String::new(), "not valid JSON"),
        ] {
            let error = read(&text).unwrap_err().to_string();
            assert!(error.contains(said), "{said}: {error}");
        }
    }
}
