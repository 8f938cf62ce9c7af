//! The phone system: accounts, phones, trunks, routing, media and CDRs.
//!
//! Code belongs here if registering a phone, or routing and recording a call, needs it. It joins
//! `store` and `control`, and reads documents through the views of `fipple_model`.

pub mod accounts;
pub(crate) mod ancestors;
pub(crate) mod carriers;
pub(crate) mod catalog;
pub(crate) mod changes;
pub(crate) mod directory;
pub(crate) mod directory_lookups;
pub(crate) mod dispatcher;
pub(crate) mod emergency_callback;
pub(crate) mod emergency_numbers;
pub(crate) mod events;
pub(crate) mod features;
pub(crate) mod history;
pub(crate) mod location;
pub(crate) mod media;
pub(crate) mod provisioning;
pub(crate) mod rates;
pub(crate) mod records;
pub(crate) mod routing;
pub(crate) mod sip_health;
mod start;
pub(crate) mod stream_ticket;
pub(crate) mod tie_lines;
pub(crate) mod timelines;
pub(crate) mod webhook_events;

pub(crate) use start::Pbx;
