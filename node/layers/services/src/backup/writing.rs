//! Writes a backup as JSON lines.

use std::io::{self, BufReader, Seek, Write};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use ring::digest::{Context, SHA256};
use serde::Serialize;
use serde_json::{Deserializer, json};

use super::item::{Audio, Head, Item, Source};
use super::summary::{Summary, Tally};

/// The audio in one line of a file: 256 KiB as Base64.
const PIECE_BYTES: usize = 192 * 1024;

/// The list of audio files moves from memory to a temporary file at this size: about 80,000 files.
const LIST_MEMORY_BYTES: usize = 16 * 1024 * 1024;

/// Turns items into lines.
pub struct Encoder {
    is_extended: bool,
    documents: u64,
    is_past_documents: bool,
    /// Of all lines but those with audio, which has hashes of its own.
    checksum: Context,
}

impl Encoder {
    /// Also returns the first line.
    pub fn begin(head: &Head) -> (Self, Vec<u8>) {
        let (is_extended, checksum) = (head.extended > 0, Context::new(&SHA256));
        let mut encoder = Self { is_extended, documents: 0, is_past_documents: false, checksum };
        let line = encoder.line(head);
        (encoder, line)
    }

    pub fn item(&mut self, item: &Item) -> Vec<u8> {
        if matches!(item, Item::Document(_)) {
            self.documents += 1;
            return self.line(item);
        }
        [self.end_documents(), self.line(item)].concat()
    }

    pub fn end(mut self) -> Vec<u8> {
        let mut lines = self.end_documents();
        if self.is_extended {
            let sha256 = to_hex(self.checksum.clone().finish().as_ref());
            lines.extend(self.line(&json!({ "documents": self.documents, "sha256": sha256 })));
        }
        lines
    }

    fn end_documents(&mut self) -> Vec<u8> {
        if std::mem::replace(&mut self.is_past_documents, true) {
            return Vec::new();
        }
        self.line(&json!({ "documents": self.documents }))
    }

    fn line(&mut self, content: &impl Serialize) -> Vec<u8> {
        // Texts, numbers and JSON always serialize.
        let mut line = serde_json::to_vec(content).unwrap_or_default();
        self.checksum.update(&line);
        line.push(b'\n');
        line
    }
}

/// Where a backup goes.
#[async_trait]
pub trait Output: Send {
    /// Takes the lines of an item, or the first or last ones.
    async fn lines(&mut self, item: Option<&Item>, lines: &[u8]) -> Result<(), Error>;

    /// Whether it has a file from an earlier backup.
    async fn has(&mut self, _audio: &Audio) -> Result<bool, Error> {
        Ok(false)
    }

    /// Takes the content of the last item.
    async fn audio(&mut self, audio: &Audio, content: Vec<u8>) -> Result<(), Error>;
}

/// A single file, with the audio in it.
pub struct FileOutput<'a> {
    pub name: &'a str,
    pub file: &'a mut (dyn Write + Send),
}

#[async_trait]
impl Output for FileOutput<'_> {
    async fn lines(&mut self, item: Option<&Item>, lines: &[u8]) -> Result<(), Error> {
        let written = self.file.write_all(lines);
        let flushed = written.and_then(|()| item.map_or_else(|| self.file.flush(), |_| Ok(())));
        flushed.map_err(|error| Error::file("write", &self.name)(error))
    }

    async fn audio(&mut self, _: &Audio, content: Vec<u8>) -> Result<(), Error> {
        let line = |piece| writeln!(self.file, "{{\"data\":\"{}\"}}", BASE64.encode(piece));
        let written = content.chunks(PIECE_BYTES).try_for_each(line);
        written.map_err(Error::file("write", &self.name))
    }
}

/// Backs up a running cluster. The audio comes last, because it can take hours, and the node's
/// database cannot reuse space while its snapshot of the documents is open.
pub async fn write(source: &mut dyn Source, output: &mut dyn Output) -> Result<Summary, Error> {
    let no_room = |error: io::Error| Error::io("use a temporary file in TMPDIR")(error);
    let ((mut encoder, first), mut summary) =
        (Encoder::begin(source.head()), Summary::new(source.head()));
    output.lines(None, &first).await?;
    let mut list = tempfile::spooled_tempfile(LIST_MEMORY_BYTES);
    while let Some(item) = source.next().await? {
        if let Item::Document(saved) = &item
            && let Some(audio) = Audio::of(saved).filter(|_| encoder.is_extended)
        {
            list.write_all(json!(audio).to_string().as_bytes()).map_err(no_room)?;
        }
        summary.count(&item);
        output.lines(Some(&item), &encoder.item(&item)).await?;
    }
    list.rewind().map_err(no_room)?;
    for audio in Deserializer::from_reader(BufReader::new(list)).into_iter::<Audio>() {
        let audio = audio.map_err(|error| no_room(error.into()))?;
        let (item, content) = match output.has(&audio).await? {
            true => (Item::Audio(audio), None),
            false => fetch(source, audio).await?,
        };
        summary.count(&item);
        output.lines(Some(&item), &encoder.item(&item)).await?;
        if let (Item::Audio(audio), Some(content)) = (&item, content) {
            output.audio(audio, content).await?;
        }
    }
    output.lines(None, &encoder.end()).await?;
    Ok(summary)
}

async fn fetch(source: &mut dyn Source, audio: Audio) -> Result<(Item, Option<Vec<u8>>), Error> {
    let content = source.audio(&audio).await?;
    let item = match &content {
        Some(content) => Item::Audio(Audio { bytes: content.len() as u64, ..audio }),
        None => Item::Omission(format!(
            "no node that answered has the audio of {} {}",
            audio.database, audio.document
        )),
    };
    Ok((item, content))
}
