//! The metrics of the REST API.

use std::time::Duration;

use axum::http::StatusCode;
use fipple_cluster::counters::{Counter, Gauge};
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

/// Upper bounds of the histogram of response times, in seconds. A command to a switch in the same
/// network takes 1 to 10 ms; a second means that something timed out.
const SECONDS: [f64; 9] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.25, 1.0, 5.0];

/// The metrics of the REST API.
pub struct ApiMetrics {
    requests: Counter,
    client_errors: Counter,
    server_errors: Counter,
    seconds: Histogram,
    /// Open connections.
    pub connections: Gauge,
}

impl Default for ApiMetrics {
    fn default() -> Self {
        Self {
            requests: Counter::default(),
            client_errors: Counter::default(),
            server_errors: Counter::default(),
            seconds: Histogram::new(SECONDS),
            connections: Gauge::default(),
        }
    }
}

impl ApiMetrics {
    /// Adds them to what `GET /metrics` returns.
    pub fn register(&self, registry: &mut Registry) {
        registry.register("fipple_api_requests", "REST requests", self.requests.clone());
        registry.register(
            "fipple_api_client_errors",
            "REST requests that failed with status 4xx",
            self.client_errors.clone(),
        );
        registry.register(
            "fipple_api_server_errors",
            "REST requests that failed with status 5xx",
            self.server_errors.clone(),
        );
        registry.register(
            "fipple_api_request_seconds",
            "Response time of REST requests",
            self.seconds.clone(),
        );
        registry.register(
            "fipple_api_connections",
            "Open REST connections",
            self.connections.clone(),
        );
    }

    /// Counts a response.
    pub(crate) fn observe(&self, status: StatusCode, took: Duration) {
        self.requests.inc();
        self.seconds.observe(took.as_secs_f64());
        if status.is_client_error() {
            self.client_errors.inc();
        } else if status.is_server_error() {
            self.server_errors.inc();
        }
    }
}
