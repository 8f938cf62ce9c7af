//! The carriers behind a switch's trunks, and their DNS. Only a switch with
//! [`Config::pstn`](crate::Config::pstn) has them.
//!
//! Every name resolves, to one address. A carrier accepts every login, and takes calls until
//! [`Switch::set_carrier`] says otherwise.

mod gateway;
mod profile;

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use crate::channel::Uuid;
use crate::config::InboundCall;
use crate::far_end::{Act, Step, unanswered};
use crate::switch::{JobId, Switch, Timer};
use crate::time::Time;
use profile::Gateways;

/// The INVITEs that are kept until somebody takes them. The simulator does so many times a second.
pub const INVITES_MAX: usize = 1_024;

/// How long a carrier takes to refuse or redirect a call.
const RESPONSE_TIME: Duration = Duration::from_millis(50);

/// How long a lookup blocks while DNS is silent. A real one can take minutes.
const DNS_TIMEOUT: Duration = Duration::from_secs(30);

const SIP_PORT: u16 = 5060;

/// What a carrier's server does.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Carrier {
    /// It passes calls on to the called party.
    #[default]
    Up,
    /// It answers nothing, not even REGISTER and OPTIONS.
    Silent,
    /// It rejects calls with this SIP status.
    Rejects(u16),
    /// It sends 100 Trying, and nothing more.
    Stalls,
    /// It redirects calls to this server (302).
    Redirects(IpAddr),
}

/// A call that the switch has sent to a carrier.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invite {
    /// The outbound leg.
    pub leg: Uuid,
    /// When it was sent.
    pub at: Time,
    /// The gateway's name.
    pub gateway: String,
    /// Where it was sent.
    pub server: IpAddr,
    /// What that server was doing.
    pub carrier: Carrier,
    /// The called number, as the carrier gets it.
    pub number: String,
    /// The caller ID number.
    pub caller: String,
    /// The `X-` headers, with their values.
    pub headers: Vec<(String, String)>,
}

/// The gateways of a switch, and what is behind them.
#[derive(Debug, Default)]
pub(crate) struct Pstn {
    gateways: Gateways,
    /// Those that are not up.
    carriers: BTreeMap<IpAddr, Carrier>,
    is_cut_off: bool,
    invites: VecDeque<Invite>,
}

impl Pstn {
    fn carrier(&self, server: IpAddr) -> Carrier {
        if self.is_cut_off {
            return Carrier::Silent;
        }
        self.carriers.get(&server).cloned().unwrap_or_default()
    }
}

/// The address of a server, given as a name, an address or a SIP URI. Names get one from the range
/// for benchmarks (RFC 2544).
pub fn address_of(server: &str) -> IpAddr {
    let host = host_and_port(server).0;
    host.parse().unwrap_or_else(|_| {
        let digest = md5::compute(host.to_ascii_lowercase());
        Ipv4Addr::new(198, 18, digest[0], digest[1]).into()
    })
}

/// Takes `host:port` or a URI such as `<sip:100@[2001:db8::9]:5070;lr>` apart.
fn host_and_port(server: &str) -> (&str, u16) {
    let uri = server.trim_start_matches('<').split([';', '>']).next().unwrap_or_default();
    let uri = uri.strip_prefix("sip:").or(uri.strip_prefix("sips:")).unwrap_or(uri);
    let server = uri.rsplit('@').next().unwrap_or_default();
    let with_port =
        server.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = with_port.unwrap_or((server, SIP_PORT));
    (host.trim_matches(['[', ']']), port)
}

impl Switch {
    /// From now on the server at this address does this: see [`address_of`]. Calls that it has
    /// received already are not affected.
    pub fn set_carrier(&mut self, now: Time, server: IpAddr, carrier: Carrier) {
        self.advance(now);
        match carrier {
            Carrier::Up => self.pstn.carriers.remove(&server),
            other => self.pstn.carriers.insert(server, other),
        };
    }

    /// Cuts or restores the switch's way to all carriers and to DNS.
    pub fn set_uplink(&mut self, now: Time, is_up: bool) {
        self.advance(now);
        self.pstn.is_cut_off = !is_up;
    }

    /// The calls to carriers since the last time, oldest first.
    pub fn take_invites(&mut self) -> Vec<Invite> {
        self.pstn.invites.drain(..).collect()
    }

    /// A call as a gateway's carrier sends it: to the registered Contact, or else from its own
    /// address to the profile. `None` if the switch lacks the gateway, or the carrier is silent.
    pub fn carrier_call(&self, gateway: &str, caller: &str, number: &str) -> Option<InboundCall> {
        let server = self.pstn.gateways.get(gateway)?.server().ip();
        if self.pstn.carrier(server) == Carrier::Silent {
            return None;
        }
        let mut call = InboundCall { context: "public".into(), ..InboundCall::new(caller, number) };
        call.variables.push(("sip_network_ip".into(), server.to_string()));
        if self.is_gateway_registered(gateway) {
            call.context = "fipple_carriers".into();
            call.variables.push(("sip_gateway".into(), gateway.into()));
        }
        Some(call)
    }

    /// Whether the switch runs the gateways of trunks.
    pub(crate) fn has_trunks(&self) -> bool {
        self.config.pstn.is_some()
    }

    /// Sends a new leg to its carrier, if it has one. Returns what the carrier does instead of
    /// passing the call on.
    pub(crate) fn invite_carrier(&mut self, uuid: &Uuid) -> Option<Vec<Step>> {
        let channel = self.channels.get(uuid)?;
        let name = channel.variables.get("sip_gateway_name")?;
        let gateway = self.pstn.gateways.get(name)?;
        let routes = ["sip_route_uri", "sip_invite_route_uri", "sip_invite_req_uri"];
        let route = routes.into_iter().find_map(|name| channel.variables.get(name));
        let server = route.map_or(gateway.server().ip(), address_of);
        let custom = channel.variables.iter().filter(|(name, _)| name.starts_with("sip_h_X-"));
        let header = |(name, value): (&str, &str)| (name.replace("sip_h_", ""), value.to_owned());
        let invite = Invite {
            leg: uuid.clone(),
            at: self.now,
            gateway: name.to_owned(),
            server,
            carrier: self.pstn.carrier(server),
            number: channel.destination().to_owned(),
            caller: channel.profile.as_ref()?.caller_id_number.clone(),
            headers: custom.map(header).collect(),
        };
        let responds = |act| Some(vec![Step::new(RESPONSE_TIME, act)]);
        let steps = match invite.carrier {
            Carrier::Up => None,
            Carrier::Silent => Some(unanswered(self.config.external_profile.reply_timeout())),
            Carrier::Rejects(status) => responds(Act::Rejects(status, None)),
            Carrier::Stalls => responds(Act::Tries),
            Carrier::Redirects(to) => {
                responds(Act::Redirects(format!("sip:{}@{to}", invite.number)))
            }
        };
        if self.pstn.invites.len() == INVITES_MAX {
            self.pstn.invites.pop_front();
        }
        self.pstn.invites.push_back(invite);
        steps
    }

    /// `sofia_dig -4|-6 --<transport> <uri>`; `None` while DNS is silent.
    pub(crate) fn api_dig(&mut self, job: JobId, argument: &str) -> Option<String> {
        let words: Vec<_> = argument.split_ascii_whitespace().collect();
        let [family, transport, uri] = words[..] else {
            return Some("usage: sofia_dig [OPTIONS] [@dnsserver] uri\n".into());
        };
        if self.pstn.is_cut_off {
            self.arm(self.now + DNS_TIMEOUT, Timer::Job(job));
            return None;
        }
        let address = address_of(uri);
        if address.is_ipv6() != (family == "-6") {
            return Some(format!("-ERR: {uri}: not found\n"));
        }
        let transport = transport.trim_start_matches('-');
        let port = host_and_port(uri).1;
        Some(format!("{:>10}\t{:>10.3}\t{transport:>10}\t{port:>10}\t{address:>10}\n", 1, 1.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_has_one_address_however_it_is_written() {
        let address = address_of("sip.telco.example");
        assert_eq!(address_of("<sip:+13125550100@SIP.telco.example:5070;lr>"), address);
        assert_ne!(address_of("sip.other.example"), address);
        assert_eq!(host_and_port("sip:[2001:db8::9]:5070;transport=tcp"), ("2001:db8::9", 5070));
        assert_eq!(host_and_port("[2001:db8::9]"), ("2001:db8::9", SIP_PORT));
        assert_eq!(address_of("192.0.2.7:5060").to_string(), "192.0.2.7");
    }
}
