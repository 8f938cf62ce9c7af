//! What all features build on: HTTP and the `state` of handlers, requests of `accounts`, placed
//! `calls`, `health` checks, `stewards`, the `outbox` and the `web_client`.
//!
//! It imports no feature.

pub mod accounts;
#[cfg(feature = "server")]
pub(crate) mod ascii;
pub mod audio;
pub mod broadcast;
pub mod calls;
pub(crate) mod feature;
pub(crate) mod health;
pub mod http;
pub mod media_nodes;
pub(crate) mod notice;
#[cfg(feature = "server")]
pub mod outbox;
pub(crate) mod services;
pub mod state;
pub(crate) mod stewards;
pub mod support;
pub mod switch_login;
#[cfg(feature = "server")]
pub mod web_client;
