//! The router build returns no codes, so it keeps none.

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Codes {}

impl Codes {
    pub(super) fn of(_template: &str) -> Self {
        Self {}
    }

    pub(super) fn add_argument(&mut self, _text: &str, _inner: Option<&Self>) {}

    pub(super) fn rename(&mut self, _before: &str, _after: &str) {}

    pub fn include(&mut self, _more: &Self) {}
}
