//! The words by which entries are found.

use minicbor::{Decode, Encode};

use super::head::Head;
use super::series::Series;

/// A word of a search.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Term {
    #[n(0)]
    pub(crate) text: String,
    /// Whether longer words that begin with it fit too.
    #[n(1)]
    pub(crate) is_beginning: bool,
}

impl Term {
    /// A whole word.
    pub fn whole(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_beginning: false }
    }

    /// The word for the ID of an entry.
    pub fn of_id(id: &str) -> Self {
        Self::whole(of_id(id))
    }

    /// The beginning of a word.
    pub fn beginning(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_beginning: true }
    }

    /// Whether a word is looked for.
    pub fn fits(&self, word: &str) -> bool {
        if self.is_beginning { word.starts_with(&self.text) } else { word == self.text }
    }
}

/// A word in an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Word {
    pub(crate) text: String,
    /// Whether it is also found among the entries of all accounts. Each such word takes room twice.
    pub(crate) is_wide: bool,
}

impl Word {
    pub(crate) fn of_account(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_wide: false }
    }

    pub(crate) fn wide(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_wide: true }
    }
}

/// Finds the words of a call record in its line.
pub(crate) type CallTerms = fn(&str) -> Vec<String>;

/// All legs, and the first leg of each call.
pub(super) const LEGS: &str = "l";
pub(super) const CALLS: &str = "c";

/// The word that all entries of a kind have.
pub(super) fn of_kind(kind: &str) -> String {
    format!("k{kind}")
}

fn of_id(id: &str) -> String {
    format!("i{id}")
}

/// The word for entries that a node has to send. Its rows have the entry's number instead of the
/// time.
pub(super) fn of_sender(node: &str) -> String {
    format!("q{node}")
}

/// What begins the word that names the account of something that is to be sent.
pub(super) const RECEIVING_ACCOUNT: &str = "a";

/// All words of a line, each with its place in lists.
pub(super) fn of(
    series: Series,
    head: &Head,
    line: &str,
    call_terms: CallTerms,
) -> Vec<(Word, u64)> {
    let words: Vec<Word> = match series {
        Series::Calls => {
            let calls = head.is_call.then(|| Word::wide(CALLS));
            let own = [Word::wide(LEGS)].into_iter().chain(calls);
            own.chain(call_terms(line).into_iter().map(Word::wide)).collect()
        }
        Series::Log => {
            let own = [Word::wide(of_kind(&head.kind)), Word::of_account(of_id(&head.key.id))];
            let others = head.terms.iter().map(Word::of_account);
            own.into_iter().chain(others).collect()
        }
        Series::Queue => {
            let account = Word::wide(format!("{RECEIVING_ACCOUNT}{}", head.account));
            return vec![
                (Word::of_account(of_sender(&head.node)), head.number),
                (account, head.number),
            ];
        }
    };
    words.into_iter().map(|word| (word, head.key.at_ms)).collect()
}

/// Whether an entry has a word of each of these lists.
pub(super) fn fit(wanted: &[Vec<Term>], words: &[(Word, u64)]) -> bool {
    let has = |term: &Term| words.iter().any(|(word, _)| term.fits(&word.text));
    wanted.iter().all(|any| any.iter().any(has))
}
