//! The phone system: accounts, phones, trunks, routing, media and CDRs.
//!
//! Code belongs here if registering a phone, or routing and recording a call, needs it. It joins
//! `store` and `control`, and reads documents through the views of `fipple_model`.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]
#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "routers do not link it"))]

pub mod accounts;
pub mod ancestors;
mod barriers;
pub mod captions;
pub mod carriers;
pub mod catalog;
pub mod changes;
mod compat;
mod contacts;
mod desk_phones;
pub mod directory;
pub mod directory_lookups;
pub mod emergency_callback;
pub mod emergency_numbers;
pub mod events;
mod followed;
pub mod history;
mod key_lamps;
mod live_legs;
pub mod location;
pub mod media;
pub mod phone_profiles;
pub mod propagation;
pub mod provisioning;
mod queues_and_homes;
pub mod rates;
pub mod records;
pub mod routing;
pub mod sip_health;
pub mod sip_proxies;
pub mod speech;
mod start;
pub mod stream_ticket;
pub mod tie_lines;
pub mod timelines;
pub mod webhook_events;

#[cfg(test)]
#[path = "../../../../tests/fixtures/rules/mod.rs"]
mod vectors;

#[doc(hidden)]
pub use sip_proxies as dispatcher;
pub use start::Pbx;
