//! Sends requests to the web servers of accounts, at the addresses that they may reach.

mod address;
mod delivery;
pub(crate) mod request;
mod tax_answer;

pub(crate) use address::permitted;
pub(crate) use address::{Purpose, connect};
pub(crate) use address::{allow, allowed, is_loopback_open};
pub(crate) use delivery::WebClient;
