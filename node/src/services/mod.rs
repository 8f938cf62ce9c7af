//! What runs beside calls: credit, messaging, deliveries, monitoring and backups.
//!
//! Code belongs here if it builds on the `pbx`, which must work without it. Router builds leave
//! most of it to other nodes.

pub(crate) mod backup;
#[cfg(feature = "server")]
pub(crate) mod backup_schedule;
pub(crate) mod copies;
#[cfg(feature = "server")]
pub(crate) mod credit;
#[cfg(feature = "server")]
pub(crate) mod delivery;
pub(crate) mod emergency_alerts;
#[cfg(feature = "server")]
pub(crate) mod faxes;
#[cfg(feature = "server")]
pub(crate) mod https;
#[cfg(all(unix, feature = "server"))]
pub(crate) mod managed;
pub(crate) mod notices;
pub(crate) mod notifications;
#[cfg(feature = "server")]
pub(crate) mod outbox;
#[cfg(feature = "server")]
pub(crate) mod probes;
pub(crate) mod purge;
#[cfg(feature = "server")]
pub(crate) mod sms;
pub(crate) mod standby;
mod start;
#[cfg(feature = "server")]
pub(crate) mod stewards;
pub mod streams;
#[cfg(feature = "server")]
pub(crate) mod webhooks;
#[cfg(feature = "server")]
pub(crate) mod what_if;

pub(crate) use start::{Inboxes, Services, Settings};
