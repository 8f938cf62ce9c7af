//! Failover: which nodes are on `standby` for a switch, and `what_if` a machine fails.

mod feature;
pub(crate) mod standby;
#[cfg(feature = "server")]
pub mod what_if;

pub(crate) use feature::StandbyFeature;
#[cfg(feature = "server")]
pub(crate) use feature::WhatIfFeature;
