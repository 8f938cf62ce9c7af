//! A fipple node: the library behind the program `fipple`.
//!
//! From the bottom up: [`net`] is the seam to the machine, [`cluster`] connects the nodes,
//! [`switch`] controls the attached FreeSWITCHes and [`calls`] their calls. [`documents`] holds the
//! replicated configuration, [`accounts`] the tenants, `directory` their phones, and `routing`
//! their callflows. [`api`] is REST, [`cli`] the command line. [`Node`] puts everything together.

pub mod accounts;
mod address;
mod alerts;
pub mod api;
mod attached;
mod backup;
#[cfg(feature = "server")]
mod backup_schedule;
mod callback;
pub mod calls;
mod carriers;
mod catalog;
mod chains;
mod changes;
pub mod cli;
pub mod config;
mod copies;
#[cfg(feature = "stewards")]
mod credit;
#[cfg(feature = "webhooks")]
mod delivery;
#[cfg(feature = "demo")]
pub mod demo;
mod directory;
mod dispatcher;
pub mod documents;
pub mod limits;
#[doc(hidden)]
pub mod planted;
pub mod switch;

mod email_address;
mod emergency;
mod error;
mod events;
#[cfg(feature = "console")]
mod failover;
#[cfg(feature = "fax")]
mod faxes;
mod generated;
mod health;
mod hex;
#[cfg(feature = "console")]
mod https;
#[cfg(managed)]
mod keeper;
mod location;
mod log;
mod lookups;
#[cfg(managed)]
mod managed;
mod node;
mod notices;
mod notifications;
#[cfg(feature = "webhooks")]
mod outbox;
#[cfg(any(feature = "s3", feature = "webhooks"))]
mod outside;
mod packed;
#[cfg(feature = "stewards")]
mod probes;
mod problems;
mod provisioning;
mod purge;
mod questions;
mod rates;
mod records;
mod rejection;
mod retention;
mod routing;
#[cfg(feature = "s3")]
mod s3;
mod shares;
#[cfg(feature = "sinks")]
mod sinks;
#[cfg(feature = "stewards")]
mod sms;
mod sounds;
mod standby;
#[cfg(feature = "stewards")]
mod stewards;
mod storage;
mod stories;
mod stream_ticket;
pub mod streams;
mod stun;
mod support;
mod terminal;
#[cfg(test)]
mod testing;
mod text;
mod ties;
mod topic;
mod udp;
mod webhook_events;
#[cfg(feature = "webhooks")]
mod webhooks;

pub use error::Error;
pub use fipple_cluster as cluster;
pub(crate) use fipple_cluster::{Shared, boxed, request_id, spawn};
pub use fipple_cluster::{counters as metrics, net};
pub use node::Node;
pub(crate) use node::Surroundings;
pub use support::RecentLog;
