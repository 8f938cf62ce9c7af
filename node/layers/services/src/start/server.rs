//! The features that a router leaves to full members.

use std::net::SocketAddr;

use fipple_base::Error;
use fipple_cluster::net::Host;

use crate::backup::BackupFeature;
use crate::backup::machines::{Machines, Paths};
use crate::billing::BillingFeature;
use crate::delivery::DeliveryFeature;
use crate::delivery::applications::ApiAddress;
use crate::failover::WhatIfFeature;
use crate::faxes::FaxesFeature;
use crate::probes::ProbesFeature;
use crate::queues::QueuesFeature;
use crate::redundancy::SwitchCopiesFeature;
use crate::runtime::feature::Feature;
use crate::runtime::media_nodes::BESIDE_SWITCH;
use crate::runtime::outbox::OutboxFeature;
use crate::sms::SmsFeature;
use crate::speech::{SpeechCommand, SpeechFeature};
use crate::streams::{Port, StreamsFeature};

/// What a server's machine has beside the node.
#[derive(Default)]
pub struct Machine {
    pub api: ApiAddress,
    pub files: Paths,
    pub speech_command: Option<SpeechCommand>,
    /// Whether it has a managed switch.
    pub has_switch: bool,
}

impl Machine {
    /// Opens the port for audio streams, if the node has one.
    ///
    /// # Errors
    /// If the address for `streams` cannot be bound.
    pub async fn prepare(
        self,
        host: &Host,
        streams: Option<SocketAddr>,
        record_days: u16,
    ) -> Result<Prepared, Error> {
        let stream_port = match streams {
            Some(address) => Some(Port::bind(host, address).await?),
            // Calls need no streams, so the node starts even if another program has the port.
            None if self.has_switch => {
                let port = Port::bind(host, BESIDE_SWITCH).await;
                port.inspect_err(|error| tracing::warn!(%error, "this node carries no streams"))
                    .ok()
            }
            None => None,
        };
        Ok(Prepared { machine: self, stream_port, record_days })
    }
}

/// A machine whose features can start.
#[derive(Default)]
pub struct Prepared {
    machine: Machine,
    stream_port: Option<Port>,
    record_days: u16,
}

impl Prepared {
    /// Where switches send this node audio streams.
    pub fn stream_address(&self) -> Option<SocketAddr> {
        self.stream_port.as_ref().map(|port| port.address)
    }

    pub(super) fn features(self) -> Vec<Box<dyn Feature>> {
        let machine = self.machine;
        vec![
            Box::new(StreamsFeature { port: self.stream_port }),
            Box::new(BillingFeature),
            Box::new(BackupFeature { machines: Machines::new(machine.files, self.record_days) }),
            Box::new(SmsFeature::default()),
            Box::new(ProbesFeature),
            Box::new(SwitchCopiesFeature),
            Box::new(FaxesFeature),
            Box::new(SpeechFeature { command: machine.speech_command }),
            Box::new(DeliveryFeature { api: machine.api }),
            Box::new(OutboxFeature),
            Box::new(QueuesFeature),
            Box::new(WhatIfFeature),
        ]
    }
}
