//! The codes and arguments of sentences, in the form in which they are stored.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

/// The code of [`super::Message::literal`].
const VERBATIM: &str = "verbatim";

/// The code of each English template.
pub static CATALOG: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let all = serde_json::from_str::<BTreeMap<String, String>>(include_str!("../messages.json"));
    all.unwrap_or_default().into_iter().map(|(code, template)| (template, code)).collect()
});

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Parts {
    pub code: String,
    pub arguments: Vec<String>,
    /// The positions of the arguments that are never translated, such as names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub literals: Vec<usize>,
}

impl Parts {
    /// The arguments that are translated too.
    pub fn sentences(&self) -> impl Iterator<Item = (usize, &String)> {
        self.arguments.iter().enumerate().filter(|(place, _)| !self.literals.contains(place))
    }
}

/// English texts with their parts. A message comes before those in its arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Codes(Vec<(String, Parts)>);

impl Codes {
    /// Begins a message, whose text is still empty.
    pub(super) fn of(template: &str) -> Self {
        let parts = |code: &String| Parts { code: code.clone(), ..Parts::default() };
        Self(Vec::from_iter(CATALOG.get(template).map(|code| (String::new(), parts(code)))))
    }

    pub(super) fn add_argument(&mut self, text: &str, inner: Option<&Self>) {
        let Some((_, own)) = self.0.first_mut() else { return };
        own.arguments.push(text.to_owned());
        match inner.filter(|inner| inner.get(text).is_none_or(|it| it.code != VERBATIM)) {
            Some(inner) => self.include(inner),
            None => own.literals.push(own.arguments.len() - 1),
        }
    }

    pub(super) fn rename(&mut self, before: &str, after: &str) {
        if let Some((text, _)) = self.0.iter_mut().find(|(text, _)| text == before) {
            after.clone_into(text);
        }
    }

    pub fn include(&mut self, more: &Self) {
        self.0.extend_from_slice(&more.0);
    }

    pub fn get(&self, text: &str) -> Option<&Parts> {
        self.0.iter().find(|(own, _)| own == text).map(|(_, parts)| parts)
    }
}
