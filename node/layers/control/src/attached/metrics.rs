//! Prometheus metrics for one switch.

use fipple_cluster::counters::{Counter, Gauge};

use super::control_metrics::SwitchControl;
use super::gate_metrics::GateCounters;
use crate::switch::connection::Traffic;

/// The metrics of one switch.
#[derive(Clone, Debug)]
pub(crate) struct SwitchMetrics {
    pub(crate) traffic: Traffic,
    pub(crate) channels: Gauge,
    pub(crate) attached: Gauge,
    pub(crate) attachments: Counter,
    pub(crate) control: SwitchControl,
    pub(crate) lease_renewals_failed: Counter,
    pub(crate) gate: GateCounters,
}
