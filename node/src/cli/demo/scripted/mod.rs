//! Scripted calls, with which developers test an application.
//!
//! A command (`arguments`, `client`) sends its `script` to the demo's `stage`. There a `party`
//! plays it on an emulated switch, and its `transcript` streams back. Its audio goes only to
//! an `agent`.

mod agent;
mod application;
pub(super) mod arguments;
pub(super) mod client;
mod numbers;
mod party;
mod script;
pub(super) mod stage;
mod transcript;
