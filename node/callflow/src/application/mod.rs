//! What calls tell the servers of applications.
//!
//! A `request` asks for the next steps, and reports the `results` of those since the last one. A
//! `callback` is a request that waits on the switch, so that it is sent even if no node sees the
//! call end.

mod callback;
mod request;
pub(crate) mod results;
mod status;

pub use callback::{Callback, Occasion};
pub(crate) use request::Server;
pub use request::{ARRIVED, Report, Request, request_id, unreported};
pub use status::Status;

/// The channel variable of a call that an API key with scopes has placed or moved. Such a key
/// cannot change settings, so neither can the call's steps.
pub const LIMITED: &str = "fipple_limited";
