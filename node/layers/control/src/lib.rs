//! Call control: talks to each `switch`, serves those that this node is `attached` to, and runs
//! the steps of its `calls`.
//!
//! It imports only `base`, and knows no account or document. Higher layers plug in through the
//! traits `Callflows` and `SwitchService`.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]

pub mod attached;
pub mod calls;
mod compat;
pub mod switch;

#[cfg(test)]
#[path = "../../../../tests/fixtures/rules/mod.rs"]
mod vectors;

use fipple_base::tasks::Tasks;
use prometheus_client::registry::Registry;

/// Attaches to the switches, and takes calls.
pub fn start(calls: &calls::Calls, tasks: &Tasks, metrics: &mut Registry) {
    calls.run(tasks.cluster.clone());
    calls.metrics().register(metrics);
}
