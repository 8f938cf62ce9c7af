//! The checker of documents and steps, for REST, imports, pivots and the CLI.
//!
//! [`check`] compares a document with its declarations, and `account` with the account's other
//! documents. A fault in a strict field is an error. Any other is a warning, because releases have
//! accepted it, and the request's [`Scrutiny`] decides what becomes of it.

mod account;
pub(super) mod call_rules;
mod calls;
mod importing;
mod rehearsal;
mod scrutiny;
pub(super) mod speech;

use fipple_base::email_address::is_address;
use fipple_base::hex::mac;
use fipple_base::problems::Problems;
use fipple_callflow::schema::{Field, Finding, Form, check};
use fipple_model::Fields;
use fipple_store::documents::redacted;

pub use account::discarded;
pub(super) use importing::Batch;
pub use scrutiny::Scrutiny;

/// The faults that refuse a write. Secrets must not be sealed.
pub(super) fn validate(declared: &[Field], document: &Fields) -> Problems {
    let mut problems = Problems::default();
    for (error, target) in check::errors(declared, document, is_usable) {
        problems.add_coded(&error.path, error.rule, error.message, target);
    }
    problems
}

/// All faults that show without other documents.
pub fn findings(declared: &[Field], document: &Fields) -> Vec<Finding> {
    let shown = document.iter().map(|(name, value)| (name.clone(), redacted(value.clone())));
    check::findings(declared, &shown.collect(), is_usable)
}

fn is_usable(form: Form, text: &str) -> bool {
    match form {
        Form::Email => is_address(text),
        Form::Mac => text.is_empty() || mac(text).is_some(),
        _ => true,
    }
}
