//! Whether the switch reaches a trunk's server.
//!
//! The node sends OPTIONS, because only it can tell why a connection fails. It uses the switch's
//! address if it has that, but never the switch's port. So the switch's own pings count too.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::net::address_towards;
use fipple_control::switch::families::{IPV6_TRUNK_PROFILE, TRUNK_PROFILE, profile_address};
use fipple_control::switch::trunk_tls::{self, Check};
use fipple_control::switch::{PROBE, states_of_gateways};
use fipple_model::{Gateway, Transport};
use fipple_pbx::accounts::Caller;
use fipple_pbx::carriers::Server;
use fipple_pbx::carriers::ping::{Reply, ping};
use fipple_pbx::carriers::state::GATEWAYS;
use fipple_protocol::{Inert, inert};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::web_client::{Purpose, permitted};
use tokio::time::{Instant, sleep};

use super::Verdict::{self, Failed, Passed, Skipped};
use super::{POLL, Test};

/// The switch pings 20 s after its last ping has ended, which can take five.
const NEXT_PING_MAX: Duration = Duration::from_secs(28);

impl Test<'_> {
    pub(super) async fn connection(
        &self,
        gateway: Gateway<'_>,
        server: &Server,
        mut addresses: Vec<SocketAddr>,
    ) -> Result<Verdict, Failure> {
        let (request, state) = (self.request, &self.request.state);
        let (transport, began) = (gateway.transport(), Instant::now());
        if addresses.is_empty() {
            return Ok(Skipped("there is no address".into()));
        }
        let name = fipple_callflow::gateway_name(request.account(), self.trunk.id, gateway.index);
        let status = self.ask(self.switch, status_command(&name)).await?;
        if let Some(family) = states_of_gateways(&status).get(&name).and_then(|own| own.lacks) {
            return Ok(Failed(family.why_lacking()));
        }
        if !matches!(request.caller()?, Caller::Operator) && !server.is_trusted_by(self.trunk) {
            let purpose = Purpose::Server(request.account());
            addresses = permitted(&state.documents, purpose, addresses).await?;
        }
        let Some(&address) = addresses.first() else {
            return Ok(Skipped("only an operator can test a private address".into()));
        };
        let mut check = None;
        if transport == Transport::Tls {
            check = Check::of(&self.ask(self.switch, trunk_tls::QUESTION.into()).await?);
            if check.is_none() {
                let switch = self.switch;
                return Ok(Failed(message!(
                    "{0} has no TLS for trunks: see docs/office/carriers.md",
                    switch
                )));
            }
        }
        let needs_own_name = check == Some(Check::Name) && !server.has_wildcard_in(self.trunk);
        let (id, source) = (state.accounts.new_id()?, self.source_for(address).await);
        let reply = ping(&state.host, source, (server, address), transport, &id).await;
        if needs_own_name && reply.as_ref().is_ok_and(|it| it.has_only_wildcard) {
            return Ok(Failed(message!(
                "the certificate covers {0} only by a wildcard, which the switch refuses: see \
                 docs/office/carriers.md",
                server.name()
            )));
        }
        // The switch counts these two responses as silence.
        let response = reply.as_ref().ok().and_then(|it| it.response.as_ref());
        let answers_node =
            response.is_some_and(|it| !it.starts_with("408") && !it.starts_with("503"));
        let until = if answers_node { began + NEXT_PING_MAX } else { began };
        let (switch, verdict) = (self.switch, judge(reply, address, transport));
        Ok(match (self.answers_switch(gateway, until).await?, source, verdict) {
            (Some(false), ..) if answers_node => Failed(message!(
                "{0} answers this node, but not switch {1}: check the firewall for the switch's \
                 trunk port",
                address,
                switch
            )),
            (Some(true), None, _) => {
                Passed(message!("{0} answers OPTIONS from switch {1}", server, switch))
            }
            (_, None, Passed(what)) => Skipped(message!(
                "{0}, but that was tested from this node, not from switch {1}",
                what,
                switch
            )),
            (_, _, verdict @ (Failed(_) | Skipped(_))) => {
                let mut states = self.states(gateway).await?.into_iter();
                let down =
                    states.find(|it| it.state == "down" && it.switch.as_deref() == Some(switch));
                match (verdict, source.and_then(|it| self.detour(it, address)), down) {
                    (Failed(what), Some(why), _) => Failed(message!("{0} ({1})", what, why)),
                    (_, Some(why), Some(_)) => Failed(why),
                    // Otherwise the next step says so.
                    (Skipped(_), None, Some(down)) if !gateway.registers() => {
                        Failed(down.map(|it| it.why.unwrap_or_default()))
                    }
                    (verdict, why, _) => why.map_or(verdict, Skipped),
                }
            }
            (.., verdict) => verdict,
        })
    }

    /// The switch's address for trunks, if this machine has it.
    async fn source_for(&self, server: SocketAddr) -> Option<IpAddr> {
        let profile = if server.is_ipv4() { TRUNK_PROFILE } else { IPV6_TRUNK_PROFILE };
        let status = self.ask(self.switch, inert!("sofia xmlstatus profile {}", profile)).await;
        let own = profile_address(&status.ok()?)?;
        let state = &self.request.state;
        let switches = state.catalog.now();
        let switch = switches.get(self.switch)?;
        // Sites can use the same private addresses, and a standby can bind the shared one.
        let may_be_here =
            switch.home().or(switch.edge).is_none_or(|it| it == state.cluster.local());
        let is_here = may_be_here && state.host.network.bind_udp((own, 0).into()).is_ok();
        (is_here && own.is_ipv4() == server.is_ipv4()).then_some(own)
    }

    /// Whether the server answers the switch's pings by `until`; none if it sends none.
    async fn answers_switch(
        &self,
        gateway: Gateway<'_>,
        until: Instant,
    ) -> Result<Option<bool>, Failure> {
        let name =
            fipple_callflow::gateway_name(self.request.account(), self.trunk.id, gateway.index);
        for suffix in [PROBE, ""] {
            loop {
                let status =
                    self.ask(self.switch, status_command(&format!("{name}{suffix}"))).await?;
                if !status.contains("<pingfreq>") || status.contains("<pingfreq>0<") {
                    break;
                }
                let answers = !status.contains("<pingcount>0<");
                if answers || Instant::now() >= until {
                    return Ok(Some(answers));
                }
                sleep(POLL).await;
            }
        }
        Ok(None)
    }

    /// Explains a silent server, if the route to it leaves from another interface.
    fn detour(&self, trunks: IpAddr, server: SocketAddr) -> Option<Message> {
        let switches = self.request.state.catalog.now();
        switches.get(self.switch).filter(|it| it.home().is_some() && it.pair.is_none())?;
        let source = address_towards(&server.to_string()).ok().filter(|it| !it.is_loopback())?;
        // The setting is for IPv4, and with IPv6 the route prefers a temporary address.
        (source != trunks && source.is_ipv4()).then(|| {
            message!(
                "the route to {0} leaves from {1}, but trunks use {2}: see --trunk-address in \
                 docs/operator/addresses.md",
                server.ip(),
                source,
                trunks
            )
        })
    }
}

fn status_command(gateway: &str) -> Inert {
    inert!("{} {}", Inert::from(GATEWAYS), gateway)
}

fn judge(reply: io::Result<Reply>, address: SocketAddr, transport: Transport) -> Verdict {
    let how = transport.word().to_uppercase();
    match reply.map(|it| it.response) {
        Err(error) => {
            Failed(message!("no {0} connection to {1}: {2}", how, address, Message::plain(&error)))
        }
        Ok(Some(response)) => {
            Passed(message!("{0} answers OPTIONS over {1} with {2}", address, how, response))
        }
        Ok(None) if transport == Transport::Udp => Skipped(message!(
            "{0} does not answer OPTIONS over UDP. Some carriers never do",
            address
        )),
        Ok(None) => {
            Passed(message!("{0} takes {1} connections, but ignores OPTIONS", address, how))
        }
    }
}
