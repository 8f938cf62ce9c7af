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
    /// Its machine if it has only one, which is all that earlier releases read.
    switch: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    machines: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(crate) shown: operator::Notice,
    /// What it is about, if its key does not say: names of switches, or IDs of nodes without one.
    pub(crate) machines: Vec<String>,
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
        let shown = operator::Notice::new(key, title, effect, remedy);
        Self { shown, machines: Vec::new(), codes }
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

    /// Notes its machines.
    pub(crate) fn on<'a>(self, machines: impl Iterator<Item = &'a str>) -> Self {
        let mut distinct = Vec::new();
        for machine in machines.map(str::to_owned) {
            if !distinct.contains(&machine) {
                distinct.push(machine);
            }
        }
        Self { machines: distinct, ..self }
    }

    /// The first word of its key.
    pub(crate) fn kind(&self) -> &str {
        self.key.split('/').next().unwrap_or_default()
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
        let mut machines = self.machines.clone();
        let switch = if machines.len() == 1 { machines.pop() } else { None };
        let stored = Stored { shown: self.shown.clone(), switch, machines };
        let mut fields = json!(stored).as_object().cloned().unwrap_or_default();
        fields.insert(CODES.to_owned(), json!(self.codes));
        fields
    }

    pub(crate) fn from_stored(mut fields: Fields) -> Self {
        let codes = take_codes(&mut fields);
        let Stored { shown, switch, mut machines } =
            serde_json::from_value(fields.into()).unwrap_or_default();
        machines.extend(switch);
        Self {
            codes: Codes::stored(codes, &[&shown.title, &shown.effect, &shown.remedy]),
            machines,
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

    #[test]
    fn a_single_switch_is_stored_where_earlier_releases_read_it() {
        for (machines, switch) in [(["a", "a"], json!("a")), (["a", "b"], json!(null))] {
            let notice = Notice::new("key", "", "", "").on(machines.into_iter());
            assert_eq!(notice.to_stored()["switch"], switch);
            assert_eq!(Notice::from_stored(notice.to_stored()).machines, notice.machines);
        }
    }
}
