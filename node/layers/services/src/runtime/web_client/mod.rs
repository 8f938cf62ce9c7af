//! Sends requests to the web servers of accounts, at the addresses that they may reach.

mod address;
mod delivery;
pub mod request;
mod tax_answer;

pub use address::{Purpose, allow, allowed, is_public, permitted};
pub(crate) use address::{connect, is_loopback_open};
pub(crate) use delivery::ServerResponse;
pub use delivery::WebClient;
