//! Checks the IDs and numbers in documents. [`Inert`] is what makes text safe for the switch.

use fipple_protocol::Inert;
use fipple_protocol::inert::plain_name;

/// A number, or the username that some callers have instead.
pub(crate) fn number(text: &str) -> String {
    Inert::number(text).into()
}

/// A value in a dial string that may contain spaces, such as a path or a rate's name.
pub(crate) fn words(text: &str) -> Inert {
    Inert::join(text.split(' '), " ")
}

/// A name as phones show it.
pub fn display_name(text: &str) -> String {
    plain_name(&Inert::name(text))
}

/// Whether this consists of letters, digits and a few more characters only.
pub(crate) fn is_plain(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}
