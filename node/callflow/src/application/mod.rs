//! What calls tell the servers of applications.
//!
//! A `request` asks for the next steps, and reports the `results` of those since the last one. A
//! `callback` is a request that waits on the switch, so that it is sent even if no node sees the
//! call end.

mod callback;
mod parties;
pub(crate) mod recordings;
mod request;
pub(crate) mod results;
mod status;

use fipple_message::{Codes, Message};
use serde::{Deserialize, Serialize};

pub use callback::{Callback, Occasion};
pub(crate) use parties::Parties;
pub use recordings::{recording_id, recording_ms};
pub(crate) use request::Server;
pub use request::{ARRIVED, Report, Request, request_id, unreported};
pub use status::Status;

/// A mistake in an application's steps, or something that they ask for in vain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Warning {
    /// Its place in the steps, or its TwiML element. Empty if a whole feature is left out.
    pub path: String,
    text: String,
    codes: Codes,
}

impl Warning {
    /// A warning about this place.
    pub fn new(path: String, Message { value: text, codes }: Message) -> Self {
        Self { path, text, codes }
    }

    /// What it says.
    pub fn message(self) -> Message {
        Message { value: self.text, codes: self.codes }
    }
}

/// The setting of a `noop` step with the [`Warning`]s about the steps after it.
pub const WARNINGS: &str = "pvt_warnings";

/// The channel variable of a call that an API key with scopes has placed or moved. Such a key
/// cannot change settings, so neither can the call's steps.
pub const LIMITED: &str = "fipple_limited";

/// The channel variable with a number that an application sends through the dialplan. The route
/// that begins there [is the application's](crate::engine::Route::is_from_application). It names
/// the number, so that it means nothing if a phone later transfers the call elsewhere.
pub const CHOSEN_NUMBER: &str = "fipple_chosen_number";
