//! What is looked up whenever Prometheus asks, rather than counted.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Cluster, MemberState};

/// This node's own standing, and its connections.
pub struct Scrape(pub Cluster);

impl fmt::Debug for Scrape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Scrape({})", self.0.local())
    }
}

impl Collector for Scrape {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let members = self.0.members().borrow().clone();
        let Some(own) = members.all.get(&self.0.local()) else { return Ok(()) };
        let help = "Always 1; the labels describe this node";
        let mut info =
            encoder.encode_descriptor("fipple_node_info", help, None, MetricType::Gauge)?;
        let labels = [
            ("node", own.id.to_string()),
            ("name", own.name.clone()),
            ("role", own.role.word().to_owned()),
            ("zone", own.zone.clone()),
            ("version", own.version.clone()),
            ("address", own.address.clone().unwrap_or_default()),
        ];
        ConstGauge::new(1_i64).encode(info.encode_family(&labels)?)?;

        let mut gauge = |name: &str, help: &str, value: f64| {
            ConstGauge::new(value).encode(encoder.encode_descriptor(
                name,
                help,
                None,
                MetricType::Gauge,
            )?)
        };
        let draining = f64::from(u8::from(own.state == MemberState::Leaving));
        gauge("fipple_draining", "1 while this node is draining", draining)?;
        let failed = f64::from(u8::from(!self.0.can_store(own.id)));
        gauge("fipple_storage_failed", "1 while this node cannot store", failed)?;
        let confirmed = f64::from(u8::from(self.0.confirmed_ms().is_some()));
        gauge("fipple_clock_confirmed", "0 while this node deletes nothing by age", confirmed)?;
        let help = "When the certificate of this node expires, in Unix time; the node renews it \
                    long before";
        let expires = own.certificate_expires_at_ms as f64 / 1e3;
        gauge("fipple_certificate_expiry_timestamp_seconds", help, expires)?;
        if let Some(skew_ms) = self.0.clock_skew_ms() {
            let help = "How far the clock of this machine is ahead of the other members' clocks";
            gauge("fipple_clock_skew_seconds", help, skew_ms as f64 / 1e3)?;
        }

        let (name, help) = ("fipple_peer_round_trip_seconds", "Round-trip time to another node");
        let mut round_trips = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (node, link) in self.0.links() {
            let name = members.all.get(&node).map(|member| member.name.clone()).unwrap_or_default();
            let labels = [("peer", node.to_string()), ("name", name)];
            let round_trip = ConstGauge::new(link.round_trip.as_secs_f64());
            round_trip.encode(round_trips.encode_family(&labels)?)?;
        }
        Ok(())
    }
}
