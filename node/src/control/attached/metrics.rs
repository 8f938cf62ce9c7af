//! Prometheus metrics for one switch.

use super::control_metrics::SwitchControl;
use super::gate_metrics::GateCounters;
use crate::control::switch::connection::Traffic;
use crate::metrics::{Counter, Gauge};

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
