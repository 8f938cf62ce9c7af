//! A request to an account's route, and what its handlers share.

pub mod documents;
#[cfg(feature = "server")]
pub mod period;
pub mod reach;
pub mod request;
#[cfg(feature = "server")]
pub mod spreadsheets;
