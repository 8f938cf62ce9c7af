//! Lets applications that are written for Twilio control calls.
//!
//! Everything here is a pure translation. TwiML becomes ordinary callflow steps, so a call that
//! runs it survives its node like any other.

pub mod cookies;
mod dial;
mod document;
mod element;
mod gather;
pub mod messaging;
mod opening;
mod parameters;
mod prompts;
mod recording;
mod repeats;
pub mod sid;
#[cfg(test)]
mod tests;
mod verbs;
mod voices;

pub use dial::{e164, sip_user};
pub use document::{Context, Translation, translate};
pub use opening::{Opening, Recorded};
pub use parameters::{API_VERSION, date, parameters, period, recording_path, signature};
