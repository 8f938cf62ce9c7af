//! The reconciler for all files on a switch. It sends only what differs, in pieces where a script
//! takes them, and checks each reply. Its users decide on content, order and when to retry.

use std::collections::{BTreeMap, VecDeque};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use futures_util::future::join_all;

use super::{Command, Link, Reply, Script};

/// A switch sends the results of commands every 20 ms. The commands of calls wait behind these.
const COMMANDS_AT_ONCE: usize = 8;

/// A piece of a file, once encoded. The switch reads it byte by byte while the commands of calls
/// wait: an urgent one takes some 10 ms, or half a second if the switch is short of CPU time.
const PIECE_DIGITS: usize = 8 * 1024;
const URGENT_PIECE_DIGITS: usize = 32 * 1024;

/// Files that a script keeps together.
#[derive(Clone, Copy, Debug)]
pub struct FileSet(Script, Option<&'static str>, Encoding);

/// How a script takes a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Hex,
    /// As the command's arguments. The set has only one file.
    Words,
    HexPieces,
    Base64Pieces,
}

impl FileSet {
    pub const CARRIERS: Self = Self(Script::CARRIERS, None, Encoding::Hex);
    pub const EMERGENCY_ROUTES: Self = Self(Script::CARRIERS, Some("txt"), Encoding::Hex);
    pub const FEATURES: Self = Self(Script::FEATURES, None, Encoding::Hex);
    pub const PHONES: Self = Self(Script::PHONES, None, Encoding::HexPieces);
    pub const PLAIN_TIES: Self = Self(Script::TIES, Some("plain"), Encoding::Words);
    pub const SOUNDS: Self = Self(Script::SOUNDS, None, Encoding::Base64Pieces);
    pub const TLS_TIES: Self = Self(Script::TIES, Some("tls"), Encoding::Words);

    fn line(self, verb: &'static str) -> Inert {
        self.1.into_iter().fold(self.0.verb(verb), Command::arg).line()
    }

    /// The command that lists the files.
    pub fn list(self) -> Inert {
        self.line("list")
    }

    /// The names in its reply.
    pub fn names(self, answer: &str) -> Result<Vec<&str>, Error> {
        Ok(self.0.result(answer).map_err(Error::Usage)?.split_whitespace().collect())
    }

    /// Asks what the files contain. Older scripts reply with their usage, and get everything.
    pub async fn read(self, link: &dyn Link) -> Result<SwitchFiles, Error> {
        let (answer, mut files) = (link.api(self.line("digests")).await?, SwitchFiles::new(self));
        for (name, digest) in
            Reply(&answer).lines().into_iter().flatten().filter_map(|it| it.split_once(' '))
        {
            files.note(name, digest.to_owned());
        }
        Ok(files)
    }

    /// The path of a recording, if the switch has it. Its name is a hash, so it needs no digest.
    pub async fn find_sound(link: &dyn Link, name: &str) -> Option<String> {
        let answer = link.api(Script::SOUNDS.verb("find").arg(name).line()).await.ok()?;
        Reply(&answer).text().map(str::to_owned)
    }
}

/// A file on its way to the switch.
struct Upload {
    name: String,
    content: Vec<u8>,
    digest: String,
    /// None once the last command is out.
    offset: Option<usize>,
}

impl Upload {
    fn next_command(&mut self, FileSet(script, _, encoding): FileSet, digits: usize) -> Command {
        let offset = self.offset.take().unwrap_or_default();
        let (rest, named) = (&self.content[offset..], |verb| script.verb(verb).arg(&self.name));
        let mut piece = |bytes: usize| {
            let piece = &rest[..rest.len().min(bytes)];
            self.offset = Some(offset + piece.len());
            piece
        };
        match encoding {
            Encoding::Hex => named("put").hex(rest),
            Encoding::Words => script.verb("put").args(String::from_utf8_lossy(rest).split(' ')),
            Encoding::HexPieces if rest.is_empty() => named("end").arg(offset),
            Encoding::HexPieces => named("add").arg(offset).hex(piece(digits / 2)),
            Encoding::Base64Pieces if rest.is_empty() => named("finish"),
            Encoding::Base64Pieces => {
                named("write").arg(offset).arg(STANDARD.encode(piece(digits / 4 * 3)))
            }
        }
    }
}

#[derive(Debug)]
pub enum PutError {
    /// No reply came, and nothing is queued any more.
    Unanswered(Refusal),
    /// The script did not take this file. Another node may be writing it too.
    Refused { name: String, problem: String },
}

impl From<PutError> for Error {
    fn from(error: PutError) -> Self {
        match error {
            PutError::Unanswered(refusal) => refusal.into(),
            PutError::Refused { problem, .. } => Self::Usage(problem),
        }
    }
}

/// What this node knows about a set of files on one switch, and what it has yet to send.
pub struct SwitchFiles {
    set: FileSet,
    /// By name. Empty if the content is unknown.
    digests: BTreeMap<String, String>,
    /// At most one round's files: users send them before they queue more.
    queue: VecDeque<Upload>,
}

impl SwitchFiles {
    pub fn new(set: FileSet) -> Self {
        Self { set, digests: BTreeMap::new(), queue: VecDeque::new() }
    }

    /// See `Files.digests` in `fipple_files.lua`.
    pub fn digest(text: &str) -> String {
        format!("{:x}", md5::compute(format!("<{text}>")))
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.digests.keys()
    }

    /// Notes that exactly these files exist.
    pub fn note_listed(&mut self, names: &[&str]) {
        let known = std::mem::take(&mut self.digests);
        for name in names {
            self.note(name, known.get(*name).cloned().unwrap_or_default());
        }
    }

    /// Notes that the switch has stored a text with this digest.
    fn note(&mut self, name: &str, digest: String) {
        self.digests.insert(name.to_owned(), digest);
    }

    /// Whether a file has this text. If not, its content counts as unknown: the caller may write
    /// it and get no reply.
    pub fn has(&mut self, name: &str, text: &str) -> bool {
        let Some(digest) = self.digests.get_mut(name) else { return false };
        if *digest != Self::digest(text) {
            digest.clear();
        }
        !digest.is_empty()
    }

    /// Queues a file, unless the switch has this text.
    pub fn want(&mut self, name: &str, text: &str) {
        if !self.has(name, text) {
            self.enqueue(name, text.into(), Self::digest(text));
        }
    }

    /// Queues a file that the switch is known to lack.
    pub fn want_missing(&mut self, name: &str, content: Vec<u8>) {
        self.enqueue(name, content, String::new());
    }

    fn enqueue(&mut self, name: &str, content: Vec<u8>, digest: String) {
        self.queue.push_back(Upload { name: name.to_owned(), content, digest, offset: Some(0) });
    }

    pub fn is_sending(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Sends the next few files, or the next piece of each. If that has changed a file, it returns
    /// the text of the reply, which for a recording is its path.
    pub async fn step(&mut self, link: &dyn Link) -> Result<Option<String>, PutError> {
        let digits = if link.is_urgent() { URGENT_PIECE_DIGITS } else { PIECE_DIGITS };
        let (mut queue, mut sent) = (std::mem::take(&mut self.queue), Vec::new());
        for upload in queue.iter_mut().take(COMMANDS_AT_ONCE) {
            sent.push(link.api(upload.next_command(self.set, digits).line()));
        }
        let (mut changed, mut refused) = (None, None);
        for answer in join_all(sent).await {
            let answer = answer.map_err(PutError::Unanswered)?;
            let Some(upload) = queue.pop_front() else { break };
            match self.set.0.result(&answer) {
                Ok(_) if upload.offset.is_some() => queue.push_back(upload),
                Ok(text) => {
                    self.note(&upload.name, upload.digest);
                    if !Reply(&answer).is_unchanged() {
                        changed = Some(text.to_owned());
                    }
                }
                Err(problem) => {
                    refused.get_or_insert(PutError::Refused { name: upload.name, problem });
                }
            }
        }
        self.queue = queue;
        refused.map_or(Ok(changed), Err)
    }

    /// Takes steps until all is sent, or one fails. After a refusal, the other files stay queued.
    pub async fn flush(&mut self, link: &dyn Link) -> Result<Option<String>, PutError> {
        let mut changed = None;
        while self.is_sending() {
            changed = self.step(link).await?.or(changed);
        }
        Ok(changed)
    }

    /// Brings one file up to date, and returns whether it has changed.
    pub async fn put(&mut self, link: &dyn Link, name: &str, text: &str) -> Result<bool, PutError> {
        self.want(name, text);
        Ok(self.flush(link).await?.is_some())
    }

    /// Deletes files with one command, unless the switch has none of them.
    pub async fn delete(&mut self, link: &dyn Link, names: &[&str]) -> Result<(), Error> {
        if !names.iter().any(|name| self.digests.contains_key(*name)) {
            return Ok(());
        }
        // The reply may get lost.
        for name in names {
            self.note(name, String::new());
        }
        // That script deletes a file that is put without a text.
        let verb = if self.set.0 == Script::FEATURES { "put" } else { "delete" };
        let answer = link.api(self.set.0.verb(verb).args(names).line()).await?;
        self.set.0.result(&answer).map_err(Error::Usage)?;
        for name in names {
            self.digests.remove(*name);
        }
        Ok(())
    }
}
