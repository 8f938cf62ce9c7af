//! Brings a switch's files in line with what they should contain, and resends nothing unchanged.
//! The caller decides what to write and delete, in which order, and when to retry.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_protocol::peer::Refusal;
use futures_util::future::join_all;

use super::{Reply, Script};

/// A switch sends the results of commands every 20 ms. The commands of calls wait behind these.
const COMMANDS_AT_ONCE: usize = 8;

/// Files that a script lists together.
#[derive(Clone, Copy, Debug)]
pub struct FileSet(Script, Option<&'static str>);

impl FileSet {
    pub const CARRIERS: Self = Self(Script::CARRIERS, None);
    pub const EMERGENCY_ROUTES: Self = Self(Script::CARRIERS, Some("txt"));
    pub const FEATURES: Self = Self(Script::FEATURES, None);
    pub const PHONES: Self = Self(Script::PHONES, None);
    pub const PLAIN_TIES: Self = Self(Script::TIES, Some("plain"));
    pub const TLS_TIES: Self = Self(Script::TIES, Some("tls"));

    fn line(self, verb: &str) -> String {
        self.1.into_iter().fold(self.0.verb(verb), super::Command::arg).line()
    }

    /// The command that lists the files.
    pub fn list(self) -> String {
        self.line("list")
    }

    /// The names in its reply.
    pub fn names(self, answer: &str) -> Result<Vec<&str>, Error> {
        Ok(self.0.result(answer).map_err(Error::Usage)?.split_whitespace().collect())
    }

    /// Asks what the files contain. Older scripts reply with their usage, and get everything.
    pub async fn read<R>(self, run: impl FnOnce(String) -> R) -> Result<SwitchFiles, Error>
    where
        R: Future<Output = Result<String, Refusal>>,
    {
        let (answer, mut files) = (run(self.line("digests")).await?, SwitchFiles::new(self));
        for (name, digest) in
            Reply(&answer).lines().into_iter().flatten().filter_map(|it| it.split_once(' '))
        {
            files.note(name, digest.to_owned());
        }
        Ok(files)
    }
}

/// What this node knows about a set of files on one switch.
#[derive(Debug)]
pub struct SwitchFiles {
    script: Script,
    /// By name. Empty if the content is unknown.
    digests: BTreeMap<String, String>,
}

impl SwitchFiles {
    pub fn new(set: FileSet) -> Self {
        Self { script: set.0, digests: BTreeMap::new() }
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
    pub fn note(&mut self, name: &str, digest: String) {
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

    /// Writes those files that differ, in order, and returns whether any has changed. `settled`
    /// gets each file's outcome, and stops the rest by returning an error. So does a lost reply.
    pub async fn put<R>(
        &mut self,
        run: impl Fn(String) -> R,
        wanted: &[(&str, &str)],
        mut settled: impl FnMut(&str, Result<(), Error>) -> Result<(), Error>,
    ) -> Result<bool, Error>
    where
        R: Future<Output = Result<String, Refusal>>,
    {
        let (script, mut outdated, mut has_changed) = (self.script, Vec::new(), false);
        for &(name, text) in wanted {
            if self.has(name, text) {
                settled(name, Ok(()))?;
            } else {
                outdated.push((name, text));
            }
        }
        for some in outdated.chunks(COMMANDS_AT_ONCE) {
            let sent: Vec<_> = some
                .iter()
                .map(|(name, text)| run(script.verb("put").arg(name).hex(text).line()))
                .collect();
            for (answer, (name, text)) in join_all(sent).await.into_iter().zip(some) {
                let answer = answer?;
                let written = script.result(&answer).map(drop).map_err(Error::Usage);
                if written.is_ok() {
                    self.note(name, Self::digest(text));
                    has_changed |= !Reply(&answer).is_unchanged();
                }
                settled(name, written)?;
            }
        }
        Ok(has_changed)
    }

    /// Deletes files with one command, unless the switch has none of them.
    pub async fn delete<R>(
        &mut self,
        run: impl FnOnce(String) -> R,
        names: &[&str],
    ) -> Result<(), Error>
    where
        R: Future<Output = Result<String, Refusal>>,
    {
        if !names.iter().any(|name| self.digests.contains_key(*name)) {
            return Ok(());
        }
        // The reply may get lost.
        for name in names {
            self.note(name, String::new());
        }
        // That script deletes a file that is put without a text.
        let verb = if self.script == Script::FEATURES { "put" } else { "delete" };
        let answer = run(self.script.verb(verb).arg(names.join(" ")).line()).await?;
        self.script.result(&answer).map_err(Error::Usage)?;
        for name in names {
            self.digests.remove(*name);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn a_file_is_sent_unless_the_switch_is_known_to_have_it() {
        let digests = format!("+OK\na {0}\nb {0}\nc {0}\n", SwitchFiles::digest("old"));
        let mut files = FileSet::CARRIERS.read(|_| ready(Ok(digests))).await.unwrap();
        files.note_listed(&["a", "b"]);
        let lost = |_: String| ready(Err(Refusal::TimedOut { detail: String::new() }));
        assert!(!files.put(lost, &[("a", "old")], |_, it| it).await.unwrap());
        assert!(files.put(lost, &[("b", "new")], |_, it| it).await.is_err());
        assert!(!files.has("b", "old") && !files.has("c", "old"));

        let only_c = |line: String| {
            let is_c = line == "lua fipple_carriers.lua put c 78";
            ready(Ok(if is_c { "+OK\n" } else { "-ERR disk full\n" }.to_owned()))
        };
        assert!(files.put(only_c, &[("b", "x"), ("c", "x")], |_, _| Ok(())).await.unwrap());
        assert!(!files.has("b", "x") && files.has("c", "x"));
    }
}
