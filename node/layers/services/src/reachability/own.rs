//! Checks the ports of this node's machine.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use fipple_base::own_addresses;
use fipple_base::peer_requests::ANSWER_TIMEOUT;
use fipple_cluster::{Member, MemberState};
use fipple_pbx::catalog::{Listed, Sip};
use fipple_protocol::NodeId;
use futures_util::future::{join_all, try_join_all};
use tokio::time::{Instant, timeout};

use super::finding::{Finding, Port, Traffic};
use super::packets::{self, Responder};
use super::{Latest, Question, Reachability, address_of, switch_on};

/// Two checks confirm a fault well within a minute, for a dozen packets each.
const INTERVAL: Duration = Duration::from_secs(10);

/// The second one keeps a fault on the first from being blamed on this machine.
const WITNESSES_MAX: usize = 2;

/// How far from each end of the RTP range a free port is looked for.
const RTP_ATTEMPTS: usize = 16;

/// One check of this machine.
struct Check<'a> {
    service: &'a Reachability,
    switch: &'a Listed,
    /// A standby's own address. Its FreeSWITCH listens on the shared one, which is elsewhere.
    standby: Option<IpAddr>,
    /// The port for trunks, unless they have a network of their own.
    trunks: Option<Port>,
    ports: Vec<Port>,
    token: u64,
}

/// The switch on this machine.
pub(crate) struct OwnSwitch {
    /// This machine's address, if it is the standby of a pair.
    pub(crate) standby: Option<IpAddr>,
    /// The first and last RTP port.
    pub(crate) rtp_ports: (u16, u16),
}

impl Reachability {
    /// Checks this machine until it is canceled.
    pub(crate) async fn watch(self, local: impl Fn() -> Option<OwnSwitch> + Send + Sync) {
        loop {
            let began = Some(Instant::now());
            let (finding, failure) = match own_addresses::ips() {
                Ok(own) => (self.check(&local, &own).await, None),
                Err(error) => (None, Some(error.to_string())),
            };
            self.latest.send_modify(|last| {
                let follows_fault = last.finding.as_ref().and_then(Finding::fault).is_some();
                *last = Latest { began, finding, follows_fault, failure };
            });
            let _elapsed = timeout(INTERVAL, self.wanted.notified()).await;
        }
    }

    async fn check(
        &self,
        local: &impl Fn() -> Option<OwnSwitch>,
        own: &[IpAddr],
    ) -> Option<Finding> {
        let (all, host) = (self.catalog.now(), &self.host);
        let switch = switch_on(&all, self.cluster.local())?;
        if switch.pair.is_none() && all.iter().nth(1).is_none() {
            return None;
        }
        let witnesses = self.witnesses(switch, own)?;
        let OwnSwitch { standby, rtp_ports } = local()?;
        let (main, mut ports) = (switch.sip.phones?.ip(), phone_ports(&switch.sip));
        let trunks = switch.sip.trunks.filter(|it| it.ip() == main);
        let trunks = trunks.map(|it| Port { traffic: Traffic::Sip, number: it.port() });
        let (ip, mut responders, mut listeners) = (standby.unwrap_or(main), Vec::new(), Vec::new());
        if standby.is_some() {
            for port in ports.iter().copied().chain(trunks) {
                if port.is_tcp() {
                    listeners.push(host.network.listen_tcp((ip, port.number).into()).await.ok()?);
                } else {
                    responders.push(Responder::bind(host, ip, port)?);
                }
            }
        }
        let rtp = self.bind_rtp(ip, rtp_ports)?;
        ports.extend(rtp.iter().map(|it| it.port));
        responders.extend(rtp);
        let check = Check { service: self, switch, standby, trunks, ports, token: self.token()? };
        let responding = try_join_all(responders.iter().map(|it| it.run(check.token)));
        let mut finding = tokio::select! {
            biased;
            _failed = responding => None,
            finding = check.run(witnesses) => finding,
        }?;
        drop(listeners);
        let is_reached =
            |port: &Port| responders.iter().any(|it| it.port == *port && it.is_reached());
        finding.is_one_way = finding.blocked.iter().all(is_reached);
        Some(finding)
    }

    /// One port at each end of the range. They are odd, because a call may need any even one.
    fn bind_rtp(&self, ip: IpAddr, (first, last): (u16, u16)) -> Option<[Responder; 2]> {
        let (traffic, odd) = (Traffic::Rtp(first, last), (first..=last).filter(|it| it % 2 == 1));
        let bind = |number| Responder::bind(&self.host, ip, Port { traffic, number });
        let lowest = odd.clone().take(RTP_ATTEMPTS).find_map(bind)?;
        Some([lowest, odd.rev().take(RTP_ATTEMPTS).find_map(bind)?])
    }

    /// Members on other machines: those with a switch at this site, and the rest.
    fn witnesses(&self, switch: &Listed, own: &[IpAddr]) -> Option<[Vec<NodeId>; 2]> {
        let members = self.cluster.members().borrow().clone();
        let is_here = |member: &Member| {
            let address = member.address.as_ref().and_then(|it| it.parse::<SocketAddr>().ok());
            let ip = address.map(|it| it.ip().to_canonical());
            member.id == self.cluster.local()
                || ip.is_some_and(|ip| ip.is_loopback() || own.contains(&ip))
        };
        let others = members.all.values().filter(|it| it.state != MemberState::Down);
        let mut others: Vec<_> = others.filter(|it| !is_here(it)).collect();
        others
            .sort_by_key(|it| (switch.machines().all(|own| own != it.id), it.zone != switch.zone));
        let ids = || others.iter().map(|it| it.id);
        let near: Vec<_> = ids().filter(|it| self.is_neighbor(*it)).take(WITNESSES_MAX).collect();
        let far = ids().filter(|it| switch.edge.is_none() && !near.contains(it));
        let far: Vec<_> = far.take(WITNESSES_MAX).collect();
        (near.len() + far.len() > 0).then_some([near, far])
    }
}

impl Check<'_> {
    /// The best finding of the first group in which anybody answers.
    async fn run(&self, witnesses: [Vec<NodeId>; 2]) -> Option<Finding> {
        for group in witnesses {
            let findings = join_all(group.into_iter().map(|it| self.ask(it))).await;
            if let Some(best) = findings.into_iter().flatten().min_by_key(|it| it.blocked.len()) {
                return Some(best);
            }
        }
        None
    }

    async fn ask(&self, witness: NodeId) -> Option<Finding> {
        let (all, is_from_site) = (self.service.catalog.now(), self.service.is_neighbor(witness));
        let other = switch_on(&all, witness);
        let address = self.standby.or_else(|| address_of(self.switch, other))?;
        let mut ports = self.ports.clone();
        ports.extend(self.trunks.filter(|_| is_from_site));
        let question = Question::Try { address, ports: ports.clone(), token: self.token };
        let finding = self.service.ask(witness, question, ANSWER_TIMEOUT).await?;
        ports.retain(|port| finding.blocked.contains(port));
        let needed = join_all(ports.into_iter().map(|port| self.if_needed(port, other))).await;
        Some(Finding { blocked: needed.into_iter().flatten().collect(), is_from_site, ..finding })
    }

    /// Many sites open only UDP. So TCP and TLS count if the other machine takes them.
    async fn if_needed(&self, port: Port, other: Option<&Listed>) -> Option<Port> {
        if !port.is_tcp() {
            return Some(port);
        }
        // The active machine of a pair would only reach itself.
        let other = other.filter(|it| self.standby.is_some() || it.name != self.switch.name)?;
        let same = phone_ports(&other.sip).into_iter().find(|it| it.traffic == port.traffic)?;
        let address = address_of(other, Some(self.switch))?;
        packets::replies(&self.service.host, address, same, "").await.then_some(port)
    }
}

fn phone_ports(sip: &Sip) -> Vec<Port> {
    let plain = sip.phones.map(|it| it.port());
    [(Traffic::Sip, plain), (Traffic::SipOverTcp, plain), (Traffic::SipOverTls, sip.tls_port)]
        .into_iter()
        .filter_map(|(traffic, number)| Some(Port { traffic, number: number? }))
        .collect()
}
