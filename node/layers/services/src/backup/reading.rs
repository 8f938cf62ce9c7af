//! Reads the JSON lines of a backup, from a file, a repository or a node.

use std::io::{BufRead, Cursor};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_pbx::media::SOUND_MAX_BYTES;
use fipple_store::documents::{BACKUP_FORMAT, SavedDocument};
use ring::digest::{Context, SHA256};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::item::{Audio, EXTENSION_FORMAT, Head, Item, Machine, Source, hash_of};

/// Far more than any document or log entry. A longer line is cut, and so found damaged.
const LINE_MAX_BYTES: usize = 8 * 1024 * 1024;

/// How a line with a piece of audio begins.
const PIECE: &[u8] = b"{\"data\":\"";

/// Where the lines come from.
#[async_trait]
pub trait Input: Send {
    /// The next bytes; none at the end.
    async fn chunk(&mut self) -> Result<Option<Vec<u8>>, Error>;

    /// Whether the audio is among the lines. Otherwise [`Input::audio`] has it.
    fn is_file(&self) -> bool {
        false
    }

    async fn audio(&mut self, _audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        Ok(None)
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }
}

/// Any line but the first. An untagged enum could not keep JSON as it is.
#[derive(Deserialize)]
pub(super) struct Line {
    database: Option<String>,
    document: Option<String>,
    fields: Option<Map<String, Value>>,
    machine: Option<Box<Machine>>,
    record: Option<Box<RawValue>>,
    entry: Option<Box<RawValue>>,
    pub(super) audio: Option<Audio>,
    omission: Option<String>,
    note: Option<String>,
    documents: Option<u64>,
    sha256: Option<String>,
}

impl Line {
    fn item(self) -> Option<Item> {
        let saved = self.database.zip(self.document).zip(self.fields);
        saved
            .map(|((database, document), fields)| SavedDocument { database, document, fields })
            .map(Item::Document)
            .or(self.machine.map(Item::Machine))
            .or(self.record.map(Item::Record))
            .or(self.entry.map(Item::Entry))
            .or(self.audio.map(Item::Audio))
            .or(self.omission.map(Item::Omission))
            .or(self.note.map(Item::Note))
    }
}

pub struct Reader {
    name: String,
    input: Box<dyn Input>,
    head: Head,
    chunk: Cursor<Vec<u8>>,
    /// A line that was read too early.
    ahead: Option<Vec<u8>>,
    line_number: u64,
    documents: u64,
    checksum: Context,
    has_ended: bool,
}

impl Reader {
    pub async fn open(name: String, input: Box<dyn Input>) -> Result<Self, Error> {
        let mut reader = Self {
            name,
            input,
            head: Head::default(),
            chunk: Cursor::default(),
            ahead: None,
            line_number: 0,
            documents: 0,
            checksum: Context::new(&SHA256),
            has_ended: false,
        };
        let first = reader.line().await?.unwrap_or_default();
        reader.checksum.update(&first);
        reader.head = serde_json::from_slice(&first)
            .map_err(|_| reader.damaged("it is not a backup from `fipple backup`"))?;
        if reader.head.fipple_backup > BACKUP_FORMAT || reader.head.extended > EXTENSION_FORMAT {
            return Err(reader.damaged("it is from a newer version of fipple: upgrade first"));
        }
        Ok(reader)
    }

    fn damaged(&self, detail: impl Into<String>) -> Error {
        Error::Damaged { file: self.name.clone(), detail: detail.into() }
    }

    /// The next line without its end, which Windows may have changed.
    async fn line(&mut self) -> Result<Option<Vec<u8>>, Error> {
        if self.ahead.is_some() {
            return Ok(self.ahead.take());
        }
        let mut line = Vec::new();
        loop {
            self.chunk.read_until(b'\n', &mut line).map_err(Error::io("read the backup"))?;
            if line.ends_with(b"\n") || line.len() > LINE_MAX_BYTES {
                break;
            }
            match self.input.chunk().await? {
                Some(chunk) => self.chunk = Cursor::new(chunk),
                None if line.is_empty() => return Ok(None),
                None => break,
            }
        }
        self.line_number += 1;
        line.truncate(line.trim_ascii_end().len());
        Ok(Some(line))
    }

    /// Joins the pieces that follow. A damaged one is left out, which the hash reveals.
    async fn pieces(&mut self, audio: &Audio) -> Result<Vec<u8>, Error> {
        let mut content = audio.buffer();
        while content.len() <= SOUND_MAX_BYTES
            && let Some(line) = self.line().await?
        {
            let Some(piece) = line.strip_prefix(PIECE) else {
                self.ahead = Some(line);
                break;
            };
            let decoded = piece.strip_suffix(b"\"}").and_then(|it| BASE64.decode(it).ok());
            content.append(&mut decoded.unwrap_or_default());
        }
        Ok(content)
    }
}

#[async_trait]
impl Source for Reader {
    fn head(&self) -> &Head {
        &self.head
    }

    async fn next(&mut self) -> Result<Option<Item>, Error> {
        while !self.has_ended {
            let Some(bytes) = self.line().await? else {
                self.has_ended = true;
                return Err(self.damaged("it is incomplete: the end is missing"));
            };
            if bytes.starts_with(PIECE) {
                continue;
            }
            let number = self.line_number;
            let line: Line = serde_json::from_slice(&bytes)
                .map_err(|error| self.damaged(format!("line {number}: {error}")))?;
            if let Some(sha256) = &line.sha256 {
                self.has_ended = true;
                if *sha256 != to_hex(self.checksum.clone().finish().as_ref()) {
                    return Err(self.damaged("it has changed since it was written"));
                }
            }
            self.checksum.update(&bytes);
            let Some(documents) = line.documents else {
                let unknown = || self.damaged(format!("line {number} is not part of a backup"));
                let item = line.item().ok_or_else(unknown)?;
                self.documents += u64::from(matches!(item, Item::Document(_)));
                return Ok(Some(item));
            };
            self.has_ended |= self.head.extended == 0;
            if self.has_ended && self.line().await?.is_some_and(|line| !line.is_empty()) {
                return Err(self.damaged(format!("it continues after its last line, {number}")));
            }
            if documents != self.documents {
                return Err(self.damaged("it is incomplete: some documents are missing"));
            }
        }
        Ok(None)
    }

    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        let content = match self.input.is_file() {
            true => Some(self.pieces(audio).await?),
            false => self.input.audio(audio).await?,
        };
        if content.as_ref().is_some_and(|content| hash_of(content) != audio.hash) {
            let Audio { database, document, .. } = audio;
            return Err(self.damaged(format!("the audio of {database} {document} is damaged")));
        }
        Ok(content)
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        self.input.keys().await
    }
}
