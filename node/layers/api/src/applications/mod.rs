//! The calls of an account's applications: `placing` one, finding its `state`, and `steering` it.
//!
//! `routes` and `twilio` are two forms of the same API. Click-to-call places its calls here too.

#[cfg(feature = "server")]
mod requests;
#[cfg(feature = "server")]
pub(crate) mod routes;
#[cfg(feature = "server")]
pub(crate) mod twilio;
