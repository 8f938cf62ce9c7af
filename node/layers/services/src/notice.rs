//! A notice, with the codes of its sentences.

use std::ops::Deref;

use fipple_base::message::{Coded, Codes, Message};
use fipple_model::Fields;
use fipple_rest::operator;
use serde_json::json;

/// The field of a stored notice that has the codes. Earlier releases and routers ignore it.
#[cfg(feature = "server")]
const CODES: &str = "codes";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(crate) shown: operator::Notice,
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
        Self { shown: operator::Notice::new(key, title, effect, remedy), codes }
    }

    pub(crate) fn critical(self) -> Self {
        Self { shown: self.shown.critical(), ..self }
    }

    /// Shows it to an account's admins too.
    pub(crate) fn of_account(self, account: &str) -> Self {
        Self { shown: self.shown.of_account(account), ..self }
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

    pub(crate) fn to_stored(&self) -> Fields {
        let fields = json!(self.shown).as_object().cloned().unwrap_or_default();
        #[cfg(feature = "server")]
        let fields = fields.into_iter().chain([(CODES.to_owned(), json!(self.codes))]).collect();
        fields
    }

    #[cfg_attr(not(feature = "server"), expect(unused_mut))]
    pub(crate) fn from_stored(mut fields: Fields) -> Self {
        Self {
            #[cfg(feature = "server")]
            codes: serde_json::from_value(fields.remove(CODES).into()).unwrap_or_default(),
            #[cfg(not(feature = "server"))]
            codes: Codes::default(),
            shown: serde_json::from_value(fields.into()).unwrap_or_default(),
        }
    }
}

impl Deref for Notice {
    type Target = operator::Notice;

    fn deref(&self) -> &Self::Target {
        &self.shown
    }
}

#[cfg(all(test, feature = "server"))]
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
