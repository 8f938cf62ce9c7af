//! Call control: talks to each `switch`, serves those that this node is `attached` to, and runs
//! the steps of its `calls`.
//!
//! It imports only `base`, and knows no account or document. Higher layers plug in through the
//! traits `Callflows` and `SwitchService`.

pub(crate) mod attached;
pub mod calls;
pub mod switch;

use prometheus_client::registry::Registry;

use crate::base::tasks::Tasks;

/// Attaches to the switches, and takes calls.
pub(crate) fn start(calls: &calls::Calls, tasks: &Tasks, metrics: &mut Registry) {
    calls.run(tasks.cluster.clone());
    calls.metrics().register(metrics);
}
