//! Declares the fields of documents and the settings of steps in Rust, where the compiler checks
//! them. Validation, rights, references, forms and JSON Schema follow from these declarations.

pub mod advice;
pub mod check;
mod field;
mod finding;
mod form;
mod json;
mod references;
mod step;
mod values;

pub use field::{
    ANY_TEXT, Effect, Field, ID, Kind, Preset, Strictness, Unit, Writer, amount, either, flag,
    formed, id_of, ignored, integer, list, map, object, step, text, text_of, word,
};
pub use finding::Finding;
pub use form::Form;
pub use json::{DIALECT, schema_of};
pub(crate) use references::references_of_node;
pub use references::{Link, Reference, Rewrite, Target, references, references_in_flow, rewrite};
pub use step::{Branch, BranchKeys, Category, SKIP, STEP, StepType, step_type, step_types};
pub(crate) use step::{THEN, UNANSWERED};
pub use values::{INHERIT, correct};
