//! The code of each template.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use fipple_base::message::{CATALOG, Codes};
use fipple_callflow::policy::Reason;
use serde::Serialize;

/// By template.
pub(super) static CODES: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let all = serde_json::from_str::<BTreeMap<String, String>>(CATALOG);
    all.unwrap_or_default().into_iter().map(|(code, template)| (template, code)).collect()
});

/// The sentences that have no variable part, and so can be stored without codes.
static FIXED: LazyLock<BTreeMap<String, Entry>> = LazyLock::new(|| {
    let plain = CODES.iter().filter(|(template, _)| !template.contains("{0}"));
    let plain = plain.map(|(text, code)| (key(text), Entry { code, ..Entry::default() }));
    let denials = Reason::with_arguments().map(|reason| reason.message());
    let denials = denials.filter_map(|it| Some((key(&it), Entry::built(&it, &it.codes)?)));
    plain.chain(denials).collect()
});

/// A response may give a sentence a capital and a period. A field is named like its column.
fn key(text: &str) -> String {
    text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase().replace('_', " ")
}

/// A sentence, as clients get it.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Entry {
    pub(crate) code: &'static str,
    pub(crate) arguments: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) literals: Vec<usize>,
}

impl Entry {
    pub(crate) fn built(text: &str, codes: &Codes) -> Option<Self> {
        let parts = codes.get(text)?.clone();
        let code = CODES.get(&parts.template?)?;
        let entry = Self { code, arguments: parts.arguments, literals: parts.literals };
        // Stored codes come from other nodes. A sentence within itself would make clients loop.
        let is_finite = entry.sentences().all(|(_, inner)| inner.len() < text.len());
        is_finite.then_some(entry)
    }

    pub(crate) fn fixed(text: &str) -> Option<Self> {
        // Some templates differ only in case, or by a period.
        let exact = CODES.get(text).filter(|_| !text.contains("{0}"));
        exact
            .map(|code| Self { code, ..Self::default() })
            .or_else(|| FIXED.get(&key(text)).cloned())
    }

    /// The arguments that are translated too.
    pub(crate) fn sentences(&self) -> impl Iterator<Item = (usize, &String)> {
        self.arguments.iter().enumerate().filter(|(place, _)| !self.literals.contains(place))
    }
}
