//! The calls of an account's applications: `placing` one, finding its `state`, and `steering` it.
//!
//! `routes` and `twilio` are two forms of the same API. Click-to-call places its calls here too.

pub(crate) mod placing;
#[cfg(feature = "server")]
mod requests;
#[cfg(feature = "server")]
pub(crate) mod routes;
pub(crate) mod state;
pub(crate) mod steering;
#[cfg(feature = "server")]
pub(crate) mod twilio;
