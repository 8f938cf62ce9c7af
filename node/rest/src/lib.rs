//! The REST responses that the command line reads. A handler builds the struct and a command
//! [`read()`]s it, so both fail to compile if a field is renamed.
//!
//! The command line may be older or newer than the node. It ignores unknown fields, and takes a
//! missing one as empty. A keyword is a string, or an enum with a fallback for new values.
//!
//! Doc comments become the descriptions in `/openapi.json`. After a change, run
//! `UPDATE_SCHEMAS=1 cargo test -p fipple-rest`: see `node/schemas`.

pub mod account;
pub mod administration;
pub mod computed;
pub mod console;
pub mod crossbar;
mod envelope;
pub mod events;
pub mod hooks;
pub mod operator;
mod reader;
mod responses;
#[cfg(test)]
mod schemas;
pub mod sms;
pub mod speech;

pub use envelope::{Envelope, UnansweredNode, entries, read_data};
pub use reader::{Unreadable, read};
pub use responses::{
    About, CrossbarFailureBody, Empty, FailureBody, Fields, Gaps, ListedRoute, SuccessBody,
    SuccessFields, WriteWarning,
};
