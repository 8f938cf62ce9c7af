//! The copies that a switch keeps of its CDRs, texts, voicemail messages, recordings and faxes,
//! until two full members have them: the client for `fipple_copies.lua`.
//!
//! A copy has what a node has made of the switch's file, not the file. So restoring it repeats no
//! webhook, email or charge, and it has no variable of the call that nodes discard. Whoever
//! collects an item adds its copy. The switch's steward releases and restores copies
//! (`services/redundancy`), and the script limits their space.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_control::switch::scripts::{Feature, Features, Link, Reply, Script, SpoolError};
use fipple_model::{Audio, Fields};
use fipple_store::documents::database_of;
use fipple_store::journal::Sieve;
use fipple_store::retention::{self, Rules, fingerprint};
use serde::{Deserialize, Serialize};

use super::{SoundId, Sounds, copy_of};

/// How many copies are read at once: usually 30 KB, behind which the commands of calls wait.
pub const COPIES_PER_READ: usize = 10;

/// How many copies one command stores: those of one batch of CDRs. mod_lua takes 128 arguments.
const COPIES_PER_ADD: usize = 20;

/// How many lines of the log fit into a copy, even if each is as long as a line can be.
pub const LINES_PER_COPY: usize = 20;

/// Every release deletes a larger copy as damaged.
const CONTENT_MAX_BYTES: usize = 2 << 20;

/// The switch reads commands byte by byte, and CDRs shrink to a fifth even at this level.
const COMPRESSION_LEVEL: u8 = 3;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    /// Lines of the log: CDRs, their timelines, or a text message.
    Lines(Vec<String>),
    /// The document of a voicemail message, a recording or a fax.
    Media { document: String, fields: Fields },
    /// When a steward last compared all copies with the nodes.
    Audited { at_ms: u64 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SwitchCopy {
    #[serde(skip)]
    pub name: String,
    pub account: String,
    pub content: Content,
}

fn name_of(kind: &str, account: &str, key: &str) -> String {
    let fits = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    let shown: String = account.chars().filter(|letter| fits(*letter)).take(64).collect();
    format!("{kind}.{shown}.{}", fingerprint(&[account, key]))
}

impl SwitchCopy {
    pub fn new(account: &str, content: Content) -> Self {
        let name = match &content {
            Content::Lines(lines) => name_of("lines", account, &lines.concat()),
            Content::Media { document, .. } => Self::name_of_media(account, document),
            Content::Audited { .. } => Self::name_of_audit(),
        };
        Self { name, account: account.to_owned(), content }
    }

    pub fn name_of_media(account: &str, document: &str) -> String {
        name_of("media", account, document)
    }

    pub fn name_of_audit() -> String {
        name_of("audit", "", "")
    }

    /// What is left after erasure orders and retention periods. A document expires on the nodes.
    pub fn sifted(&self, rules: &Rules) -> Option<Self> {
        let content = match &self.content {
            _ if rules.erases_account(&self.account) => return None,
            Content::Lines(lines) if rules.is_active() => {
                let lines: Vec<_> =
                    lines.iter().cloned().filter_map(|line| rules.sift(line)).collect();
                (!lines.is_empty()).then_some(Content::Lines(lines))?
            }
            Content::Media { fields, .. }
                if rules.erases_document(&database_of(&self.account), fields) =>
            {
                return None;
            }
            other => other.clone(),
        };
        Some(Self { name: self.name.clone(), account: self.account.clone(), content })
    }

    fn audio(&self) -> Option<Audio<'_>> {
        match &self.content {
            Content::Media { fields, .. } => Some(Audio(fields)),
            Content::Lines(_) | Content::Audited { .. } => None,
        }
    }

    fn encode(&self) -> String {
        // Strings and numbers always serialize.
        let json = serde_json::to_vec(self).unwrap_or_default();
        URL_SAFE_NO_PAD.encode(miniz_oxide::deflate::compress_to_vec(&json, COMPRESSION_LEVEL))
    }

    fn decode(name: &str, text: &str) -> Option<Self> {
        let packed = URL_SAFE_NO_PAD.decode(text).ok()?;
        let json = miniz_oxide::inflate::decompress_to_vec_with_limit(&packed, CONTENT_MAX_BYTES);
        let copy = serde_json::from_str(str::from_utf8(&json.ok()?).ok()?).ok()?;
        Some(Self { name: name.to_owned(), ..copy })
    }
}

/// The copies on one switch.
#[derive(Clone, Copy)]
pub struct SwitchCopies<'a> {
    link: &'a dyn Link,
    copies_per_add: usize,
}

impl<'a> SwitchCopies<'a> {
    /// None if the switch's scripts keep no copies.
    pub async fn open(link: &'a dyn Link) -> Result<Option<Self>, SpoolError> {
        let features = Features(link.api(Features::QUESTION.into()).await?);
        // The scripts of 0.3.1 ignore all copies in a command but the first.
        let copies_per_add = if features.has(Feature::COPY_BATCHES) { COPIES_PER_ADD } else { 1 };
        Ok(features.has(Feature::COPIES).then_some(Self { link, copies_per_add }))
    }

    /// Stores the copies that do not exist yet. A switch without space must not hold up
    /// collection, so that is no error.
    pub async fn add(self, copies: &[SwitchCopy]) -> Result<(), SpoolError> {
        for batch in copies.chunks(self.copies_per_add) {
            let mut command = Script::COPIES.verb("add");
            for copy in batch {
                command = command.arg(&copy.name).arg(copy.encode());
            }
            if let Err(problem) = Script::COPIES.result(&self.link.api(command.line()).await?) {
                tracing::warn!(problem, "the switch cannot keep a copy of what only one node has");
            }
        }
        Ok(())
    }

    /// Changes a copy. Returns false if the switch does not have it.
    pub async fn replace(self, copy: &SwitchCopy) -> Result<bool, SpoolError> {
        let mut command = Script::COPIES.verb("replace").arg(&copy.name).arg(copy.encode());
        if let Some(audio) = copy.audio()
            && let Some(hash) = audio.hash().filter(|hash| SoundId::new("", hash).is_some())
        {
            command = command.arg(copy_of(hash)).arg(audio.bytes());
        }
        let answer = self.link.api(command.line()).await?;
        if !Reply(&answer).is_ok() {
            // The old content could bring back an erased number, or send an email again.
            self.release(&copy.name).await?;
        }
        Ok(Reply(&answer).text() == Some(""))
    }

    /// The next names, in order. None are left when this is empty.
    pub async fn list(self, after: &str) -> Result<Vec<String>, SpoolError> {
        let answer = self.link.api(Script::COPIES.verb("list").arg(after).line()).await?;
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        let names = Script::COPIES.lines(&answer)?;
        let names = names.filter(|name| *name != after && name.bytes().all(fits));
        Ok(names.map(str::to_owned).collect())
    }

    /// Those that exist. Damaged ones are deleted, because no erasure could find them.
    pub async fn read(self, names: &[String]) -> Result<Vec<SwitchCopy>, SpoolError> {
        let answer = self.link.api(Script::COPIES.verb("read").args(names).line()).await?;
        let lines: Vec<_> = Script::COPIES.lines(&answer)?.collect();
        let mut copies = Vec::new();
        for name in names {
            let text = lines.iter().find_map(|line| line.strip_prefix(name.as_str()));
            match text.map(|text| SwitchCopy::decode(name, text.trim())) {
                Some(Some(copy)) => copies.push(copy),
                Some(None) => self.release(name).await?,
                None => {}
            }
        }
        Ok(copies)
    }

    pub async fn get(self, name: String) -> Result<Option<SwitchCopy>, SpoolError> {
        Ok(self.read(&[name]).await?.pop())
    }

    /// Deletes a copy. Its audio stays for a week, for calls that play it.
    pub async fn release(self, name: &str) -> Result<(), SpoolError> {
        let answer = self.link.api(Script::COPIES.verb("delete").arg(name).line()).await?;
        Script::COPIES.result(&answer)?;
        Ok(())
    }

    /// Deletes a copy and its audio.
    pub async fn discard(self, copy: &SwitchCopy) -> Result<(), SpoolError> {
        if let Some(audio) = copy.audio() {
            let hashes = audio.hash().map(str::to_owned).into_iter().collect();
            let files = retention::Audio { hashes, paths: [audio.path().to_owned()].into() };
            Sounds::erase_on_switch(self.link, &copy.account, &files).await?;
        }
        self.release(&copy.name).await
    }

    /// Applies the rules to a copy on the switch, and returns what is left of it.
    pub async fn sift(
        self,
        copy: &SwitchCopy,
        rules: &Rules,
    ) -> Result<Option<SwitchCopy>, SpoolError> {
        match copy.sifted(rules) {
            Some(rest) => Ok((rest == *copy || self.replace(&rest).await?).then_some(rest)),
            None => self.discard(copy).await.map(|()| None),
        }
    }

    /// Applies the rules to all copies of these accounts. An empty ID stands for all accounts.
    pub async fn sift_accounts(
        self,
        accounts: &[&String],
        rules: &Rules,
    ) -> Result<(), SpoolError> {
        let is_affected = |name: &String| {
            accounts.iter().any(|account| {
                let example = name_of("", account, "");
                let middle = example.rsplit_once('.').unwrap_or_default().0;
                account.is_empty() || name.contains(middle)
            })
        };
        let mut names = self.list("").await?;
        while let Some(last) = names.last().cloned() {
            names.retain(is_affected);
            for some in names.chunks(COPIES_PER_READ) {
                for copy in self.read(some).await? {
                    self.sift(&copy, rules).await?;
                }
            }
            names = self.list(&last).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_travels_as_narrow_tokens_whatever_it_contains() {
        let text = "a b\n${x} '\u{e9}";
        let copy = SwitchCopy::new(text, Content::Lines(vec![text.to_owned()]));
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        assert!(copy.name.bytes().chain(copy.encode().bytes()).all(fits));
        assert_eq!(SwitchCopy::decode(&copy.name, &copy.encode()), Some(copy));
    }

    #[test]
    fn a_damaged_or_oversized_copy_is_not_read() {
        let huge = SwitchCopy::new("a", Content::Lines(vec!["x".repeat(CONTENT_MAX_BYTES)]));
        for text in ["", "AAAA", &huge.encode()] {
            assert_eq!(SwitchCopy::decode("name", text), None);
        }
    }
}
