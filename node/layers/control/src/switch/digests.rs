//! What a switch's files contain, so that a node resends nothing unchanged.

use std::collections::BTreeMap;

/// By the files' names. See `Files.digests` in `fipple_files.lua`.
#[derive(Debug, Default)]
pub struct Digests(BTreeMap<String, String>);

impl Digests {
    /// Reads a script's answer to `digests`. Older scripts answer with their usage, and get all.
    pub fn read(answer: &str) -> Self {
        let lines = answer.strip_prefix("+OK\n").unwrap_or_default().lines();
        let pairs = lines.filter_map(|line| line.split_once(' '));
        Self(pairs.map(|(name, digest)| (name.to_owned(), digest.to_owned())).collect())
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    /// Whether a file had this text. If not, it is forgotten, since the caller may then write it.
    pub fn had(&mut self, name: &str, text: &str) -> bool {
        let is_same = self.0.get(name).is_some_and(|digest| *digest == Self::of(text));
        if !is_same {
            self.0.remove(name);
        }
        is_same
    }

    /// Notes that the switch has stored a text with this digest.
    pub fn note(&mut self, name: &str, digest: String) {
        self.0.insert(name.to_owned(), digest);
    }

    pub fn of(text: &str) -> String {
        format!("{:x}", md5::compute(format!("<{text}>")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_changes_and_changes_back_is_sent_both_times() {
        let mut digests = Digests::read(&format!("+OK\na {0}\nb {0}\n", Digests::of("old")));
        assert!(digests.had("a", "old") && digests.had("a", "old"));
        assert!(!digests.had("b", "new") && !digests.had("b", "old"));
        digests.note("b", Digests::of("new"));
        assert!(digests.had("b", "new"));
    }
}
