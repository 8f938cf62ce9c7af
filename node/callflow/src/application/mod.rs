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

/// The channel variable with a number that an application sends through the dialplan. The route
/// that begins there [is the application's](crate::engine::Route::is_from_application). It names
/// the number, so that it means nothing if a phone later transfers the call elsewhere.
pub const CHOSEN_NUMBER: &str = "fipple_chosen_number";
