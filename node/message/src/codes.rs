//! What sentences were built from, in the form in which it is stored.

use serde::{Deserialize, Serialize};

/// What one sentence was built from.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Parts {
    /// In English.
    pub text: String,
    /// None if the text is from an older node.
    pub template: Option<String>,
    /// What fills the template's holes.
    pub arguments: Vec<String>,
    /// The positions of the arguments that are never translated, such as names.
    pub literals: Vec<usize>,
}

/// The parts of sentences. A message comes after those in its arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Codes(Box<[Parts]>);

impl Codes {
    /// The codes that were stored or sent beside `texts`. Older nodes have none, so their texts are
    /// marked. No other text is ever matched against the templates.
    pub fn stored(codes: Option<Self>, texts: &[&str]) -> Self {
        let marked = |text: &&str| Parts { text: (*text).to_owned(), ..Parts::default() };
        codes
            .unwrap_or_else(|| Self(texts.iter().filter(|it| !it.is_empty()).map(marked).collect()))
    }

    #[inline(never)]
    pub(super) fn add(&mut self, more: &[Parts]) {
        let mut all = std::mem::take(&mut self.0).into_vec();
        all.reserve_exact(more.len());
        all.extend_from_slice(more);
        self.0 = all.into();
    }

    pub(super) fn rename(&mut self, before: &str, after: &str) {
        if let Some(parts) = self.0.iter_mut().find(|it| it.text == before) {
            after.clone_into(&mut parts.text);
        }
    }

    /// Adds those of further sentences.
    pub fn include(&mut self, more: &Self) {
        self.add(&more.0);
    }

    /// The parts of a sentence.
    pub fn get(&self, text: &str) -> Option<&Parts> {
        self.0.iter().find(|it| it.text == text)
    }
}
