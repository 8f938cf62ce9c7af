//! A notice, with the codes of its sentences.

use std::ops::Deref;

use fipple_base::message::{CODES, Coded, Codes, Message, take_codes};
use fipple_model::Fields;
use fipple_rest::operator;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// More parts than any title has. Stored codes come from other nodes, and could form a loop.
const SUBJECT_MAX: usize = 32;

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    #[serde(flatten)]
    shown: operator::Notice,
    switch: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(crate) shown: operator::Notice,
    /// The one switch that it is about, if its key does not say.
    pub(crate) switch: Option<String>,
    codes: Codes,
}

impl Notice {
    /// A warning for the operator.
    pub(crate) fn new(
        key: impl Into<String>,
        title: impl Into<Message>,
        effect: impl Into<Message>,
        remedy: impl Into<Message>,
    ) -> Self {
        Self::of(key.into(), [title.into(), effect.into(), remedy.into()])
    }

    fn of(key: String, sentences: [Message; 3]) -> Self {
        let mut codes = Codes::default();
        let [title, effect, remedy] = sentences.map(|it| it.into_part(&mut codes));
        Self { shown: operator::Notice::new(key, title, effect, remedy), switch: None, codes }
    }

    pub(crate) fn critical(self) -> Self {
        Self { shown: self.shown.critical(), ..self }
    }

    /// Replaces the remedy with one that may quote it.
    pub(crate) fn with_remedy(mut self, new: impl FnOnce(Message) -> Message) -> Self {
        let old = Message { value: self.shown.remedy, codes: self.codes.clone() };
        self.shown.remedy = new(old).into_part(&mut self.codes);
        self
    }

    /// Shows it to an account's admins too.
    pub(crate) fn of_account(self, account: &str) -> Self {
        Self { shown: self.shown.of_account(account), ..self }
    }

    /// Notes its switch, if these are all the same.
    pub(crate) fn on<'a>(self, mut switches: impl Iterator<Item = &'a str>) -> Self {
        let only = switches.next().filter(|first| switches.all(|it| it == *first));
        Self { switch: only.map(str::to_owned), ..self }
    }

    pub(crate) fn since(mut self, since_ms: u64) -> Self {
        self.shown.since_ms = since_ms;
        self
    }

    pub(crate) fn cleared(mut self) -> Self {
        self.shown.is_cleared = true;
        self
    }

    pub(crate) fn coded(self) -> Coded<operator::Notice> {
        Coded { value: self.shown, codes: self.codes }
    }

    /// What the title is about: its templates and arguments, without counts and measurements.
    pub(crate) fn subject(&self) -> Vec<&str> {
        let (mut subject, mut open) = (Vec::new(), vec![self.title.as_str()]);
        while let Some(text) = open.pop().filter(|_| subject.len() < SUBJECT_MAX) {
            match self.codes.get(text) {
                Some(parts) => {
                    subject.push(parts.template.as_deref().unwrap_or(text));
                    open.extend(parts.arguments.iter().map(String::as_str));
                }
                None if text.starts_with(|it: char| it.is_ascii_digit()) => {}
                None => subject.push(text),
            }
        }
        subject
    }

    pub(crate) fn to_stored(&self) -> Fields {
        let stored = Stored { shown: self.shown.clone(), switch: self.switch.clone() };
        let mut fields = json!(stored).as_object().cloned().unwrap_or_default();
        fields.insert(CODES.to_owned(), json!(self.codes));
        fields
    }

    pub(crate) fn from_stored(mut fields: Fields) -> Self {
        let codes = take_codes(&mut fields);
        let Stored { shown, switch } = serde_json::from_value(fields.into()).unwrap_or_default();
        Self {
            codes: Codes::stored(codes, &[&shown.title, &shown.effect, &shown.remedy]),
            switch,
            shown,
        }
    }
}

impl Deref for Notice {
    type Target = operator::Notice;

    fn deref(&self) -> &Self::Target {
        &self.shown
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::message;

    use super::*;

    #[test]
    fn stored_notices_are_readable_with_and_without_codes() {
        let notice = Notice::new("key", message!("Node {0} does not answer", "west"), "", "");
        let mut stored = notice.to_stored();
        let read = Notice::from_stored(stored.clone());
        assert_eq!(read.codes.get(&read.title).unwrap().arguments, ["west"]);
        let earlier: operator::Notice = serde_json::from_value(stored.clone().into()).unwrap();
        assert_eq!(earlier, notice.shown);
        stored.remove(CODES).unwrap();
        assert_eq!(Notice::from_stored(stored).shown, notice.shown);
    }
}
