//! Which gateways of a switch do not work, and why.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_base::boxed;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_control::switch::{
    GatewayState, PROBE, REASONS, gateway_lists, gateway_names, is_trunk, states_of_gateways,
};
use fipple_model::{Transport, Trunk};
use fipple_pbx::carriers::Server;
use fipple_pbx::carriers::state::{may_be_unanswered, why_down};
use fipple_protocol::{Inert, inert};
use fipple_store::documents::database_of;
use futures_util::future::join_all;
use tokio::time::sleep;

use super::Notices;

/// How long the switch gets for a lookup before DNS is blamed.
const DNS_TIME: Duration = Duration::from_secs(1);

/// In so many rounds, a gateway that is down registers again. The next one raises the notice, which
/// would otherwise report FreeSWITCH's backoff after a short outage.
const RETRY_ROUNDS: u8 = 2;

/// How many gateways do so in one round: a carrier must not take it for a flood.
const RETRIES_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    /// The carrier does not answer, or refuses the registration.
    Down,
    /// It is up, but its calls end with this SIP status: see `fipple_outcomes.lua`.
    Failing { status: u16, is_emergency: bool },
}

/// By gateway.
pub(super) type Faults = BTreeMap<String, Fault>;

/// In how many earlier rounds each switch and gateway has had its fault.
pub(super) type Seen = BTreeMap<(String, String, Fault), u8>;

/// Where a gateway's requests go.
pub(super) struct Hop {
    pub(super) server: Server,
    pub(super) transport: Transport,
    /// The account that has chosen it, unless the operator has approved it.
    #[cfg(feature = "server")]
    pub(super) tenant: Option<String>,
}

impl Fault {
    /// Corrects a gateway's state for emergency calls. A carrier that refuses other calls, as for
    /// lack of credit, usually takes these.
    pub(super) fn apply(self, state: &mut GatewayState) {
        match self {
            Self::Down => state.is_up = false,
            Self::Failing { status, is_emergency } => {
                state.is_silent |= is_emergency || matches!(status, 408 | 500..=599);
            }
        }
    }
}

impl Notices {
    /// None if the switch does not reply. While all is well, this takes three cheap commands.
    #[boxed]
    pub(super) async fn trunk_faults(&self, switch: &str) -> Option<Faults> {
        let mut faults = Faults::new();
        if self.health.run(switch, "hash_dump db fipple_outcomes".into()).await?.contains("D/") {
            let list = self.health.run(switch, Script::OUTCOMES.verb("list").line()).await?;
            faults.extend(list.lines().filter_map(failing));
        }
        let is_cut_off = !self.cluster.members().borrow().has_live_full_member();
        for name in &self.gateways_that_are("down", switch).await? {
            if is_trunk(name) {
                faults.insert(name.to_owned(), Fault::Down);
            } else if let Some(gateway) = name.strip_suffix(PROBE).filter(|_| is_cut_off)
                && self.state_of(switch, gateway).await.is_some_and(|it| !it.registers())
            {
                // A trunk that another switch registers always counts as up here, and some carriers
                // answer no pings. But at a site that is cut off, silence means that it is gone.
                faults.insert(gateway.to_owned(), Fault::Down);
            }
        }
        Some(faults)
    }

    /// `state` is `up` or `down`. None if the switch does not reply.
    pub(super) async fn gateways_that_are(&self, state: &str, switch: &str) -> Option<Vec<String>> {
        let mut names = Vec::new();
        for command in gateway_lists(state) {
            let list = self.health.run(switch, command).await?;
            names.extend(gateway_names(&list).map(str::to_owned));
        }
        Some(names)
    }

    /// Compares the faults of all switches with the last round's, and retries new ones.
    pub(super) async fn have_trunks_changed(&self, seen: &mut Seen) -> bool {
        let (before, switches) = (std::mem::take(seen), self.attached_switches());
        let asked: Vec<_> = switches.iter().map(|it| self.trunk_faults(it)).collect();
        let (all, mut retries) = (join_all(asked).await, Vec::new());
        for (switch, faults) in switches.iter().zip(all) {
            for (gateway, fault) in faults.unwrap_or_default() {
                let key = (switch.clone(), gateway.clone(), fault);
                let rounds = before.get(&key).map_or(0, |it| it.saturating_add(1));
                if fault == Fault::Down && rounds < RETRY_ROUNDS && retries.len() < RETRIES_MAX {
                    retries.push(self.retry(switch, gateway));
                }
                seen.insert(key, rounds);
            }
        }
        join_all(retries).await;
        !before.keys().eq(seen.keys())
    }

    /// A refused password is not repeated, and a silent server would only lengthen the backoff.
    async fn retry(&self, switch: &str, gateway: String) {
        if may_be_unanswered(&self.reason(switch, &gateway).await)
            && self.state_of(switch, &gateway).await.is_some_and(|it| it.word == "FAIL_WAIT")
            && self.state_of(switch, &format!("{gateway}{PROBE}")).await.is_some_and(|it| it.is_up)
        {
            self.health.run(switch, inert!("sofia profile external register {}", gateway)).await;
        }
    }

    /// The trunk by its name, with the likely cause.
    pub(super) async fn describe(&self, switch: &str, gateway: &str, fault: Fault) -> Message {
        let why = match fault {
            Fault::Down => self.cause_of_outage(switch, gateway).await,
            Fault::Failing { status, .. } => why_failing(status),
        };
        let name = self.name_of_gateway(gateway).await;
        message!("trunk {0} on {1}: {2}", name, switch, why)
    }

    async fn cause_of_outage(&self, switch: &str, gateway: &str) -> Message {
        let reason = self.reason(switch, gateway).await;
        let state = self.state_of(switch, gateway).await;
        if let Some(family) = state.as_ref().and_then(|state| state.lacks) {
            return family.why_lacking();
        }
        let registers = state.is_none_or(|state| state.registers());
        let hop = self.next_hop(switch, gateway).await.filter(|_| may_be_unanswered(&reason));
        let Some(hop) = hop else { return why_down(&reason, registers, false) };
        let Hop { server, transport, .. } = &hop;
        let addresses = self.addresses(switch, gateway).await;
        if addresses.as_ref().is_some_and(Vec::is_empty) {
            return message!(
                "DNS finds no address for {0}: check the name, the DNS server and the internet \
                 connection",
                server.name()
            );
        }
        #[cfg(feature = "server")]
        if let Some(why) = self.tls_problem(switch, &hop, addresses.unwrap_or_default()).await {
            return why;
        }
        let why = why_down(&reason, registers, *transport == Transport::Tls);
        let own = self.catalog.now().get(switch).and_then(|it| it.sip.trunks);
        match own.filter(|_| *transport == Transport::Udp) {
            Some(own) => {
                message!("{0}. SIP must pass between UDP port {1} and {2}", why, own.port(), server)
            }
            None => why,
        }
    }

    /// None for a handwritten gateway.
    async fn next_hop(&self, switch: &str, gateway: &str) -> Option<Hop> {
        let (trunk, position) = gateway.rsplit_once('-')?;
        let (account, id) =
            trunk.split_once('-').filter(|it| self.catalog.may_serve(switch, it.0))?;
        let fields = self.document(&database_of(account), id).await;
        let position: usize = position.parse().ok()?;
        let settings = Trunk::new(id, &fields).gateways().find(|it| it.index + 1 == position)?;
        let server = Server::next_hop(settings)?;
        Some(Hop {
            #[cfg(feature = "server")]
            tenant: (!server.is_approved_by(settings.trunk)).then(|| account.to_owned()),
            server,
            transport: settings.transport(),
        })
    }

    /// The first question may only start the lookup. None if the scripts cannot tell.
    async fn addresses(&self, switch: &str, gateway: &str) -> Option<Vec<SocketAddr>> {
        for pause in [Duration::ZERO, DNS_TIME] {
            sleep(pause).await;
            let question = Script::RESOLVER.verb("addresses").arg(gateway).line();
            let reply = self.health.run(switch, question).await.filter(|it| Reply(it).is_ok())?;
            let found: Vec<_> = reply.split_whitespace().flat_map(str::parse).collect();
            if !found.is_empty() {
                return Some(found);
            }
        }
        Some(Vec::new())
    }

    async fn reason(&self, switch: &str, gateway: &str) -> String {
        self.value(switch, inert!("hash select/{}/{}", REASONS, gateway)).await.unwrap_or_default()
    }

    async fn state_of(&self, switch: &str, gateway: &str) -> Option<GatewayState> {
        let xml = self.health.run(switch, inert!("sofia xmlstatus gateway {}", gateway)).await?;
        states_of_gateways(&xml).remove(gateway)
    }

    /// The switch replies with an error instead of nothing.
    pub(super) async fn value(&self, switch: &str, command: Inert) -> Option<String> {
        let reply = self.health.run(switch, command).await?;
        let is_error = reply.starts_with('-') || reply.starts_with("Invalid");
        Some(if is_error { String::new() } else { reply.trim().to_owned() })
    }
}

fn failing(line: &str) -> Option<(String, Fault)> {
    let mut words = line.split(' ');
    let (gateway, status) = (words.next()?.to_owned(), words.next()?.parse().ok()?);
    Some((gateway, Fault::Failing { status, is_emergency: words.next()? == "emergency" }))
}

fn why_failing(status: u16) -> Message {
    match status {
        100 => "calls stall after 100 Trying".into(),
        408 => {
            "INVITEs time out: check the firewall, SIP ALG and the path's MTU, or use TCP".into()
        }
        401..=403 | 407 => message!(
            "the carrier refuses calls with SIP {0}: check the password, balance and caller ID",
            status
        ),
        _ => message!("calls are refused with SIP {0}", status),
    }
}
