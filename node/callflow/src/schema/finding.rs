//! A fault that the checker has found.

use fipple_message::{Message, message};
use fipple_model::name_meant;

/// A fault in a document or a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Such as `flow.data.endpoints.0.id`.
    pub path: String,
    /// A word for applications.
    pub rule: &'static str,
    /// What is wrong, and what to do.
    pub message: Message,
    /// The value at fault. It is only compared, never shown.
    pub cause: String,
}

impl Finding {
    /// A fault at this path.
    pub fn new(path: &str, rule: &'static str, message: Message) -> Self {
        Self { path: path.to_owned(), rule, message, cause: String::new() }
    }

    /// The same fault, seen from further up.
    #[must_use]
    pub fn below(self, above: &str) -> Self {
        if above.is_empty() {
            self
        } else {
            Self { path: format!("{above}.{}", self.path), ..self }
        }
    }

    /// Adds the name that `written` may be a typo of.
    #[must_use]
    pub fn suggesting<'a>(self, written: &str, names: impl IntoIterator<Item = &'a str>) -> Self {
        let Some(meant) = name_meant(written, names) else { return self };
        Self { message: message!("{0}. Did you mean `{1}`?", self.message, meant), ..self }
    }

    /// Whether both are one fault, which may have moved in its list or flow.
    pub fn is_like(&self, other: &Self) -> bool {
        (self.rule, &self.message.value, &self.cause, self.field())
            == (other.rule, &other.message.value, &other.cause, other.field())
    }

    fn field(&self) -> Option<&str> {
        self.path.rsplit('.').find(|name| name.parse::<usize>().is_err())
    }
}
