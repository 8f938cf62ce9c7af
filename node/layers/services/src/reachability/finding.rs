//! The result of a check, and its wording.

use std::net::IpAddr;

use fipple_base::message;
use fipple_base::message::Message;
use serde::{Deserialize, Serialize};

use super::{PORTS_MAX, Reachability};
use crate::runtime::health::{HealthCheck, Notice};

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Traffic {
    Sip,
    SipOverTcp,
    SipOverTls,
    /// With the range that the port stands for.
    Rtp(u16, u16),
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Port {
    pub(super) traffic: Traffic,
    pub(super) number: u16,
}

impl Port {
    pub(super) fn is_tcp(self) -> bool {
        matches!(self.traffic, Traffic::SipOverTcp | Traffic::SipOverTls)
    }

    /// As a firewall rule needs it.
    fn name(self) -> String {
        let (ports, purpose) = match self.traffic {
            Traffic::Sip | Traffic::SipOverTcp => (self.number.to_string(), "SIP"),
            Traffic::SipOverTls => (self.number.to_string(), "TLS"),
            Traffic::Rtp(first, last) => (format!("{first}-{last}"), "RTP"),
        };
        let transport = if self.is_tcp() { "tcp" } else { "udp" };
        format!("{ports}/{transport} ({purpose})")
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Finding {
    /// The name of the member that has sent the packets.
    pub(super) witness: String,
    pub(super) address: IpAddr,
    pub(super) blocked: Vec<Port>,
    /// Whether they are known to have arrived, so that only the replies are lost.
    pub(super) is_one_way: bool,
    /// Whether that member is at the switch's site. Others may be shut out on purpose.
    pub(super) is_from_site: bool,
}

impl Finding {
    /// What is blocked, if anything, without a final period.
    pub fn obstacle(&self) -> Option<Message> {
        let mut ports: Vec<_> = self.blocked.iter().take(PORTS_MAX).map(|it| it.name()).collect();
        ports.dedup();
        let (Self { witness, address, .. }, ports) = (self, ports.join(", "));
        (!ports.is_empty()).then(|| match self.is_one_way {
            true => message!("Replies from {0} on {1} do not reach {2}", address, ports, witness),
            false => {
                message!("No reply from {0} on {1} when {2} tests it", address, ports, witness)
            }
        })
    }

    /// The same, if it should not be blocked.
    pub fn fault(&self) -> Option<Message> {
        self.obstacle().filter(|_| self.is_from_site)
    }

    pub(crate) const REMEDY: &str = "Open these ports in both directions, for phones, carriers and \
                                     the other machines. Check the firewalls on both ends.";
}

impl HealthCheck for Reachability {
    fn on_node(&self, node: &str) -> Vec<Notice> {
        let latest = self.latest.borrow();
        if let Some(failure) = &latest.failure {
            return vec![Notice::new(
                "port_check_failed",
                message!("Node {0} cannot check its ports: {1}", node, Message::plain(failure)),
                "A firewall in front of this machine would go unnoticed until a failover.",
                "Let the node use netlink. Under systemd, add AF_NETLINK to \
                 RestrictAddressFamilies in fipple.service, and restart it.",
            )];
        }
        let confirmed = latest.finding.as_ref().filter(|_| latest.follows_fault);
        let notice = |fault: Message| {
            Notice::new(
                "port_blocked",
                message!("Ports of machine {0} are blocked. {1}", node, fault),
                "Calls on this machine can fail or have no audio, now or after a failover to it.",
                Finding::REMEDY,
            )
        };
        confirmed.and_then(Finding::fault).map(notice).into_iter().collect()
    }
}
