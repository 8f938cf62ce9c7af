//! The gateways of a carrier, as FreeSWITCH reads them.
//!
//! Tenants write these documents. So everything in them is checked, and then written in a form that
//! FreeSWITCH cannot read as anything but a value.

use std::fmt::Write;

use fipple_base::hex::to_hex;
use fipple_base::message::Message;
use fipple_base::{message, percent};
use fipple_callflow::gateway_name;
use fipple_control::switch::families::Family;
use fipple_control::switch::{LIFELINE, PROBE};
use fipple_model::{Transport, Trunk};
use fipple_protocol::Inert;
use percent_encoding::{AsciiSet, utf8_percent_encode};
use ring::digest::{SHA256, digest};
use serde_json::{Map, Value};

use self::Setting::{Note, Outbound, Param, Variable};
use super::addresses::Network;
use super::server::Server;

/// The most gateways of a carrier. The text of each has up to 4 KB.
const GATEWAYS_MAX: usize = 10;

/// The approved networks to which a carrier can redirect calls. More would not fit those 4 KB.
const APPROVED_MAX: usize = 16;

/// How many characters a username and its password can have together. FreeSWITCH cuts what does not
/// fit 256 bytes, in which there is also the realm of the carrier.
const LOGIN_MAX: usize = 160;

/// How often the switch registers, in seconds. If the carrier loses the registration, or the site's
/// public address changes, no calls arrive until the next one.
const REGISTER_SECONDS: u64 = 120;

/// How often the switch asks a carrier for a sign of life, in seconds. A call to a carrier that is
/// down waits for 32 seconds until the next gateway is tried, unless the switch knows it before.
/// The pings also keep the NAT mapping open, which many routers drop after 30 seconds.
const PING_SECONDS: u32 = 20;

/// How many requests for a sign of life in a row may fail until no more calls go there. Each is
/// repeated for half a minute.
const PINGS_LOST: u32 = 2;

/// The private field with the carrier's addresses: IP addresses, networks, and names of servers.
///
/// The carrier knows this switch by its own address, which all tenants share. So a tenant who could
/// use such a carrier without the operator's consent would call at somebody else's expense.
pub const ADDRESSES: &str = "pvt_addresses";

/// The private field with the servers that have accepted a registration. Standby switches call
/// out without one, and only to these: a made-up login must not get around [`ADDRESSES`].
pub(super) const VERIFIED: &str = "pvt_verified_servers";

/// The variable of a gateway that says which settings it has.
pub(super) const MARK: &str = "fipple_settings";

/// SRTP with the two suites of RFC 4568 that carriers have. FreeSWITCH would offer a dozen.
const SRTP: &str = "mandatory:AES_CM_128_HMAC_SHA1_80:AES_CM_128_HMAC_SHA1_32";

/// What the mark has in place of the real timers. Nodes of all releases must compute the same mark,
/// or each takeover during an upgrade would restart the gateways, the emergency one too.
const TIMERS_IN_MARK: [(&str, &str); 2] = [("expire-seconds", "600"), ("ping", "30")];

#[derive(Clone, Debug, PartialEq, Eq)]
enum Setting {
    Param(&'static str, String),
    /// For its calls in both directions.
    Variable(&'static str, String),
    /// For its outbound calls.
    Outbound(&'static str, String),
    /// For `fipple_gateway.lua`, which reads the file. A change needs no restart.
    Note(&'static str, String),
}

/// A gateway that a switch has to have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Gateway {
    pub(super) name: String,
    /// Changes with each setting.
    pub(super) mark: String,
    pub(super) xml: String,
    /// Where its requests go, as `host` or `host:port`.
    pub(super) server: String,
    /// See [`Server::is_pinned_by`].
    pub(super) is_pinned: bool,
    /// Whether it belongs into the switch's profile for IPv6.
    pub(super) is_ipv6: bool,
    /// The same gateway without its registration, if it has one and may do without it.
    pub(super) standby: Option<Box<Gateway>>,
    /// What finds out whether the server answers, if it registers there: see [`PROBE`].
    pub(super) probe: Option<Box<Gateway>>,
    /// Its parameters without registration and pings.
    passive: Vec<Setting>,
}

impl Gateway {
    /// Its lifeline, which answers challenges from these networks.
    pub(super) fn lifeline(&self, acl: &str, password: (&Value, &str)) -> Self {
        let name = format!("{}{LIFELINE}", self.name);
        // FreeSWITCH can pick credentials by realm, and must not pick these for other calls.
        let own = [Param("realm", name.clone()), Param("gw-auth-acl", acl.to_owned())];
        written(&name, self.passive.iter().cloned().chain(own), password)
    }
}

/// Why a switch does not get a gateway.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.message().value)]
pub enum GatewayProblem {
    /// Somebody has disabled it.
    Disabled,
    /// The name of the gateway could be that of another one.
    Name,
    /// A carrier has so many gateways that they do not fit one command.
    TooMany,
    /// The server is neither a name nor an address.
    Server(String),
    /// Nor is the outbound proxy.
    Proxy(String),
    /// It would register without a login.
    NoLogin,
    /// FreeSWITCH would misread the username or the password.
    Login,
    /// Only an operator can allow this.
    NotAllowed,
    /// The same for the proxy, which gets the calls.
    ProxyNotAllowed,
}

impl GatewayProblem {
    /// Its text, with the codes for translating it.
    pub fn message(&self) -> Message {
        match self {
            Self::Disabled => message!("disabled"),
            Self::Name => message!(
                "the IDs of the account and the carrier can only have letters, digits and _, and \
                 that of the carrier also -"
            ),
            Self::TooMany => message!("a carrier can have {0} gateways", GATEWAYS_MAX),
            Self::Server(text) => {
                message!("{0} is not the name or the address of a server", format!("{text:?}"))
            }
            Self::Proxy(text) => message!(
                "{0} is not an outbound proxy: write HOST or HOST:PORT",
                format!("{text:?}")
            ),
            Self::NoLogin => message!("to register, it needs a username and a password"),
            Self::Login => message!(
                "FreeSWITCH cannot use this username or password: together they can have {0} \
                 characters, but no colon, no quotation mark and no backslash",
                LOGIN_MAX
            ),
            Self::NotAllowed => message!(
                "it does not register, so an operator has to approve its server in {0}",
                ADDRESSES
            ),
            Self::ProxyNotAllowed => message!(
                "it does not register, so an operator has to approve its proxy in {0}",
                ADDRESSES
            ),
        }
    }

    /// Whether somebody wants it so.
    pub(crate) fn is_intended(&self) -> bool {
        *self == Self::Disabled
    }
}

/// A username as the user part of a SIP URI.
fn user_part(username: &str) -> String {
    const ESCAPED: &AsciiSet = &percent::ESCAPED.remove(b'+').add(b'~');
    utf8_percent_encode(username, ESCAPED).collect()
}

/// The networks from which a carrier may send calls without a registration.
pub(super) fn networks(carrier: &Map<String, Value>) -> impl Iterator<Item = Network> {
    Trunk::new("", carrier).trusted_addresses().filter_map(|one| one.parse().ok())
}

/// A gateway's place: the IDs of the account and the carrier, and its place in the list, from 0.
#[derive(Clone, Copy, Debug)]
pub struct GatewayPosition<'a> {
    pub account: &'a str,
    pub carrier: &'a str,
    pub index: usize,
}

impl GatewayPosition<'_> {
    /// The gateway's name. It belongs to this account alone: the first `-` ends the account's ID,
    /// and the last one begins the number.
    fn name(&self) -> Result<String, GatewayProblem> {
        let fits = |id: &str, also: &[u8]| {
            let fits = |byte: u8| byte.is_ascii_alphanumeric() || also.contains(&byte);
            !id.is_empty() && id.len() <= 64 && id.bytes().all(fits)
        };
        let is_clear = fits(self.account, b"_") && fits(self.carrier, b"_-");
        let name = || gateway_name(self.account, self.carrier, self.index);
        is_clear.then(name).ok_or(GatewayProblem::Name)
    }
}

/// Why a switch does not get a gateway; none if it does. Without a password, the one in the
/// document is not checked, because it may be encrypted.
pub fn problem(
    carrier: &Map<String, Value>,
    place: GatewayPosition<'_>,
    password: Option<&str>,
) -> Option<GatewayProblem> {
    gateway(carrier, place, password, false).err()
}

/// A gateway as the switch gets it. `is_emergency` says whether the switch sends emergency calls to
/// it: these are tried even if the server seems to be down, because it may only ignore the requests
/// for a sign of life.
pub(super) fn gateway(
    carrier: &Map<String, Value>,
    place: GatewayPosition<'_>,
    password: Option<&str>,
    is_emergency: bool,
) -> Result<Gateway, GatewayProblem> {
    gateway_lacking(carrier, place, password, is_emergency, None)
}

/// The same for a switch that may lack the server's address family. Such a gateway is always
/// pinged, so that calls skip it and another switch takes its registration.
pub(super) fn gateway_lacking(
    carrier: &Map<String, Value>,
    place: GatewayPosition<'_>,
    password: Option<&str>,
    is_emergency: bool,
    lacks: Option<Family>,
) -> Result<Gateway, GatewayProblem> {
    let trunk = Trunk::new(place.carrier, carrier);
    let settings = trunk.gateways().find(|it| it.index == place.index && it.is_enabled());
    let settings = settings.ok_or(GatewayProblem::Disabled)?;
    if place.index >= GATEWAYS_MAX {
        return Err(GatewayProblem::TooMany);
    }
    let name = place.name()?;
    let (server, proxy) = Server::of(settings)?;
    let (username, registers) =
        (settings.username().unwrap_or_default().trim(), settings.registers());
    if registers && !settings.has_login() {
        return Err(GatewayProblem::NoLogin);
    }
    let is_safe = |text: &str| !text.contains(|c: char| c.is_control() || ":\"\\".contains(c));
    let secret = password.unwrap_or_default();
    let login = settings.auth_username().unwrap_or_default();
    if ![username, login, secret].into_iter().all(is_safe) || login.len() + secret.len() > LOGIN_MAX
    {
        return Err(GatewayProblem::Login);
    }
    if !registers && !server.is_trusted_by(trunk) {
        return Err(GatewayProblem::NotAllowed);
    }
    if !registers && proxy.as_ref().is_some_and(|proxy| !proxy.is_trusted_by(trunk)) {
        return Err(GatewayProblem::ProxyNotAllowed);
    }
    let next_hop = proxy.as_ref().unwrap_or(&server);
    let has_wildcard = settings.transport() == Transport::Tls && next_hop.has_wildcard_in(trunk);
    let wildcard_uri = next_hop.wildcard_uri().filter(|_| has_wildcard);
    // Otherwise each challenge makes mod_sofia look up the server, which may have no address, and
    // all SIP waits while DNS is silent. And it compares an IPv6 address with its brackets.
    let challengers = next_hop.network().filter(|_| proxy.is_some() || next_hop.is_ipv6());
    let (is_pinned, next_hop) = (next_hop.is_pinned_by(trunk), next_hop.to_string());
    let registrars: Vec<_> = trunk.registrars(&next_hop).iter().map(ToString::to_string).collect();
    let networks = trunk.trusted_addresses().filter_map(|it| it.parse::<Network>().ok());
    let approved: Vec<_> = networks.take(APPROVED_MAX).map(|it| it.to_string()).collect();
    let domain = settings.realms().map(str::trim).find_map(Server::host);
    let shows_caller = settings.has_caller_in_from();
    let is_pinged = settings.is_pinged() || lacks.is_some();
    let (transport, seconds) = (settings.transport(), settings.expire_seconds());
    let params = |logs_in: bool, is_pinged: bool| {
        let proxy_uri = || proxy.as_ref().map(|proxy| proxy.uri(transport));
        // The mark depends on their order.
        let params = [
            Some(("proxy", server.to_string())),
            Some(("register", logs_in.to_string())),
            Some(("expire-seconds", seconds.unwrap_or(REGISTER_SECONDS).to_string())),
            (!username.is_empty()).then(|| ("username", user_part(username))),
            (!login.is_empty()).then(|| ("auth-username", login.to_owned())),
            domain.clone().map(|domain| ("from-domain", domain)),
            Some(("caller-id-in-from", shows_caller.to_string())),
            Some(match settings.has_login_in_contact() {
                // The extension defaults to the username.
                true => ("extension-in-contact", "true".to_owned()),
                // The dialed number is in the request, or else in the header To.
                false => ("extension", "auto".to_owned()),
            }),
            Some(("context", "fipple_carriers".to_owned())),
            is_pinged.then(|| ("ping", PING_SECONDS.to_string())),
            is_pinged.then(|| ("ping-max", PINGS_LOST.to_string())),
            // With fewer answers than this, the switch sends no more calls there.
            (is_pinged && is_emergency && !registers).then(|| ("ping-min", "0".to_owned())),
            (transport != Transport::Udp).then(|| ("register-transport", transport.word().into())),
            wildcard_uri.clone().or_else(proxy_uri).map(|uri| ("register-proxy", uri)),
            proxy_uri().map(|uri| ("outbound-proxy", uri)),
            challengers.clone().map(|network| ("gw-auth-acl", network)),
            lacks.map(|family| ("contact-params", family.contact_parameter())),
        ];
        let variables = [
            settings.requires_srtp().then(|| ("rtp_secure_media", SRTP.to_owned())),
            // For `fipple_gateway.lua`.
            proxy.as_ref().map(|proxy| ("fipple_proxy", proxy.to_string())),
            // Only for the mark, which ignores the parameter.
            seconds.map(|seconds| ("fipple_expires", seconds.to_string())),
        ];
        let params = params.into_iter().flatten().map(|(name, value)| Param(name, value));
        let variables = variables.into_iter().flatten().map(|(name, value)| Variable(name, value));
        let notes = is_pinned.then(|| {
            [Note("fipple-pinned", "true".into()), Note("fipple-registrars", registrars.join(" "))]
        });
        // `outbound-proxy` keeps the real name, by which mod_sofia accepts challenges.
        let route = wildcard_uri.clone().map(|uri| Outbound("sip_route_uri", uri));
        let approved = (!approved.is_empty()).then(|| Note("fipple-approved", approved.join(" ")));
        params.chain(variables).chain(route).chain(notes.into_iter().flatten()).chain(approved)
    };
    let password = (settings.password().unwrap_or(&Value::Null), secret);
    let probe = (is_pinged && registers)
        .then(|| Box::new(written(&format!("{name}{PROBE}"), params(false, true), password)));
    let gateway = written(&name, params(registers, is_pinged && !registers), password);
    let standby = (registers && trunk.is_verified(&next_hop))
        .then(|| Box::new(written(&name, params(false, false), password)));
    let passive = params(false, false).collect();
    Ok(Gateway { probe, standby, passive, server: next_hop, is_pinned, ..gateway })
}

/// A gateway with these settings. The password is given as the document has it and in plain text.
fn written(
    name: &str,
    settings: impl Iterator<Item = Setting>,
    (sealed, secret): (&Value, &str),
) -> Gateway {
    let line = |tag: &str, name: &str, value: &str| {
        format!("<{tag} name=\"{name}\" value=\"{}\"/>\n", Inert::xml(value))
    };
    let (mut params, mut variables, mut marked) = (String::new(), String::new(), String::new());
    for setting in settings {
        match setting {
            Param(name, value) => {
                let fixed = TIMERS_IN_MARK.iter().find(|(timer, _)| *timer == name);
                params += &line("param", name, &value);
                marked += &line("param", name, fixed.map_or(&value, |(_, fixed)| fixed));
            }
            Note(name, value) => params += &line("param", name, &value),
            Variable(name, value) => variables += &line("variable", name, &value),
            Outbound(name, value) => {
                let value = Inert::xml(&value);
                let _ = writeln!(
                    variables,
                    "<variable name=\"{name}\" value=\"{value}\" direction=\"outbound\"/>"
                );
            }
        }
    }
    // The mark is no secret, so it depends on the password only as the document has it: encrypted.
    let marked = format!("{marked}{variables}{sealed}");
    let mark = digest(&SHA256, marked.as_bytes());
    let mark = to_hex(&mark.as_ref()[..8]);
    let xml = format!(
        "<gateway name=\"{name}\">\n{params}<param name=\"password\" value=\"{}\"/>\n<variables>\n\
         <variable name=\"sip_cid_type\" value=\"pid\" direction=\"outbound\"/>\n\
         <variable name=\"{MARK}\" value=\"{mark}\" direction=\"inbound\"/>\n\
         {variables}</variables>\n</gateway>\n",
        Inert::xml(secret)
    );
    Gateway { name: name.to_owned(), mark, xml, ..Gateway::default() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PLACE: GatewayPosition<'_> =
        GatewayPosition { account: "a1", carrier: "telco", index: 0 };

    fn fields(value: Value) -> Map<String, Value> {
        value.as_object().unwrap().clone()
    }

    fn with_login(change: Value) -> Map<String, Value> {
        let mut settings = json!({
            "server": "sip.telco.example", "username": "4930123", "password": { "$sealed": "x" },
        });
        change.as_object().unwrap().iter().for_each(|(name, one)| settings[name] = one.clone());
        fields(json!({ "gateways": [settings] }))
    }

    #[test]
    fn flags_and_numbers_may_be_text() {
        let of = |change| gateway(&with_login(change), PLACE, Some("x"), false).unwrap();
        let typed = of(json!({ "port": 5061, "ping": false, "format_from_uri": true }));
        assert_eq!(
            of(json!({ "port": "5061", "ping": "false", "format_from_uri": "true" })),
            typed
        );
        assert_eq!(of(json!({ "port": "", "ping": null, "realm": "" })), of(json!({})));
    }

    fn params(xml: &str) -> Vec<(&str, &str)> {
        let params = xml.lines().filter_map(|line| line.strip_prefix("<param name=\""));
        params.filter_map(|rest| rest.strip_suffix("\"/>")?.split_once("\" value=\"")).collect()
    }

    #[test]
    fn a_gateway_with_a_login_registers() {
        let found =
            gateway(&with_login(json!({ "port": 5061 })), PLACE, Some("p w"), true).unwrap();
        assert_eq!(found.name, "a1-telco-1");
        let params = params(&found.xml);
        for expected in [
            ("proxy", "sip.telco.example:5061"),
            ("register", "true"),
            ("username", "4930123"),
            ("auth-username", "4930123"),
            ("password", "p&#32;w"),
            ("caller-id-in-from", "false"),
            ("context", "fipple_carriers"),
        ] {
            assert!(params.contains(&expected), "{expected:?} {params:?}");
        }
    }

    #[test]
    fn a_carrier_is_asked_for_a_sign_of_life_without_harm_to_its_registration() {
        let of = |change: Value| gateway(&with_login(change), PLACE, Some("x"), true).unwrap();
        let found = of(json!({ "port": 5061, "realm": "telco.example" }));
        let pings = |xml: &str| params(xml).iter().any(|(name, _)| *name == "ping");
        assert!(!pings(&found.xml), "{}", found.xml);
        let probe = found.probe.unwrap();
        assert_eq!(probe.name, "a1-telco-1-ping");
        // Some servers answer such a request only after a login.
        let expected = [
            ("proxy", "sip.telco.example:5061"),
            ("from-domain", "telco.example"),
            ("register", "false"),
            ("auth-username", "4930123"),
            ("password", "x"),
            ("ping", "20"),
        ];
        for one in expected {
            assert!(params(&probe.xml).contains(&one), "{one:?} {}", probe.xml);
        }
        assert!(!probe.xml.contains("ping-min"), "the probe has to notice a silent server");
        assert_eq!(of(json!({ "ping": false })).probe, None);

        let settings = json!({ "server": "192.0.2.10" });
        let carrier = fields(json!({ "gateways": [settings], ADDRESSES: ["192.0.2.10"] }));
        for (is_emergency, least) in [(true, Some("0")), (false, None)] {
            let found = gateway(&carrier, PLACE, None, is_emergency).unwrap();
            let params = params(&found.xml);
            let value = |wanted: &str| {
                params.iter().find(|(name, _)| *name == wanted).map(|(_, value)| *value)
            };
            assert_eq!((value("ping"), value("ping-min")), (Some("20"), least));
            assert_eq!(found.probe, None);
        }
    }

    #[test]
    fn everything_goes_through_the_outbound_proxy_with_the_gateways_transport() {
        let settings = json!({
            "transport": "tls", "srtp": true, "outbound_proxy": "Edge.telco.example",
            "auth_username": "a@telco.example", "expire_seconds": 600,
        });
        let found = gateway(&with_login(settings), PLACE, Some("x"), false).unwrap();
        assert_eq!(found.server, "edge.telco.example");
        let lifeline = found.lifeline("192.0.2.1/32", (&Value::Null, "x"));
        for xml in [&found.xml, &found.probe.as_ref().unwrap().xml, &lifeline.xml] {
            let proxy = Inert::xml("sip:edge.telco.example:@edge.telco.example;transport=tls");
            for expected in [
                ("proxy", "sip.telco.example"),
                ("register-transport", "tls"),
                ("register-proxy", &proxy),
                ("outbound-proxy", &proxy),
                ("username", "4930123"),
                ("auth-username", "a&#64;telco.example"),
                ("expire-seconds", "600"),
            ] {
                assert!(params(xml).contains(&expected), "{expected:?} {xml}");
            }
            assert!(xml.contains("\"rtp_secure_media\" value=\"mandatory:"), "{xml}");
        }
    }

    #[test]
    fn a_proxy_with_an_address_needs_no_dns_for_its_challenges() {
        let carrier = with_login(json!({ "outbound_proxy": "192.0.2.9:5070" }));
        let found = gateway(&carrier, PLACE, Some("x"), false).unwrap();
        assert!(params(&found.xml).contains(&("gw-auth-acl", &Inert::xml("192.0.2.9/32"))));
    }

    #[test]
    fn a_proxy_gets_no_calls_that_neither_a_registration_nor_the_operator_allows() {
        let mut carrier = with_login(json!({ "outbound_proxy": "192.0.2.9:5070" }));
        carrier.insert(VERIFIED.into(), json!(["sip.telco.example"]));
        assert_eq!(gateway(&carrier, PLACE, Some("x"), false).unwrap().standby, None);
        carrier["gateways"][0]["register"] = false.into();
        carrier.insert(ADDRESSES.into(), json!(["sip.telco.example"]));
        assert_eq!(problem(&carrier, PLACE, None), Some(GatewayProblem::ProxyNotAllowed));
        carrier[ADDRESSES] = json!(["sip.telco.example", "192.0.2.0/24"]);
        assert_eq!(problem(&carrier, PLACE, None), None);
    }

    #[test]
    fn a_name_is_pinned_unless_the_operator_trusts_it() {
        let is_pinned = |change, field: &str| {
            let mut carrier = with_login(change);
            carrier.insert(field.into(), json!(["sip.telco.example"]));
            gateway(&carrier, PLACE, None, false).unwrap().xml.contains("fipple-pinned")
        };
        assert!(is_pinned(json!({}), VERIFIED));
        assert!(!is_pinned(json!({ "outbound_proxy": "192.0.2.9" }), VERIFIED));
        for field in [ADDRESSES, "pvt_trusted_names"] {
            assert!(!is_pinned(json!({}), field));
            assert!(is_pinned(json!({ "outbound_proxy": "tenant.example" }), field));
        }
    }

    #[test]
    fn an_upgrade_restarts_no_gateway() {
        // As the releases before probes had it.
        let found = gateway(&with_login(json!({})), PLACE, Some("x"), false).unwrap();
        assert_eq!(found.mark, "c1a260899b9bd9c9");
    }

    #[test]
    fn the_mark_changes_with_every_setting_and_says_nothing_about_the_password() {
        let mark = |change, password| {
            gateway(&with_login(change), PLACE, Some(password), false).unwrap().mark
        };
        let first = mark(json!({}), "secret");
        assert_eq!(mark(json!({}), "other"), first);
        // These are for the callflow.
        assert_eq!(mark(json!({ "prefix": "9", "progress_timeout": 5 }), "secret"), first);
        for change in [
            json!({ "password": { "$sealed": "y" } }),
            json!({ "server": "sip2.telco.example" }),
            json!({ "format_from_uri": true }),
            json!({ "transport": "tcp" }),
            json!({ "srtp": true }),
            json!({ "login_in_contact": true }),
            json!({ "outbound_proxy": "192.0.2.9" }),
            json!({ "auth_username": "other" }),
            json!({ "expire_seconds": 600 }),
            json!({ "from_uri_realm": "telco.example" }),
        ] {
            assert_ne!(mark(change.clone(), "secret"), first, "{change}");
        }
    }

    #[test]
    fn only_the_operator_allows_a_carrier_that_knows_the_switch_by_its_address() {
        let by_address = |server: &str, addresses: Value| {
            let settings = json!({ "server": server });
            let carrier = fields(json!({ "gateways": [settings], ADDRESSES: addresses }));
            gateway(&carrier, PLACE, None, false).map(|found| found.xml)
        };
        for (server, addresses) in [
            ("192.0.2.10", json!(["192.0.2.10"])),
            ("192.0.2.10", json!(["192.0.2.0/24"])),
            ("SIP.telco.example", json!(["198.51.100.7", "sip.telco.example"])),
            ("2001:db8::1", json!(["2001:db8::/32"])),
        ] {
            let xml = by_address(server, addresses).unwrap();
            let params = params(&xml);
            assert!(params.contains(&("register", "false")), "{params:?}");
            assert!(params.contains(&("caller-id-in-from", "true")), "{params:?}");
            assert!(params.contains(&("ping", "20")), "{params:?}");
        }
        for (server, addresses) in [
            ("192.0.2.10", json!(null)),
            ("192.0.2.10", json!([])),
            ("192.0.2.10", json!(["192.0.2.11", "0.0.0.0/0", 7])),
            ("evil.example", json!(["sip.telco.example"])),
            // A login that is not used does not help.
            ("x.sip.telco.example", json!(["sip.telco.example"])),
        ] {
            let refused = by_address(server, addresses.clone());
            assert_eq!(refused, Err(GatewayProblem::NotAllowed), "{server} {addresses}");
        }
        let unused = with_login(json!({ "register": false }));
        assert_eq!(problem(&unused, PLACE, None), Some(GatewayProblem::NotAllowed));
    }

    #[test]
    fn no_value_can_add_anything_to_the_configuration() {
        let hostile = "x\"/><X-PRE-PROCESS cmd='exec' data='id'/>$${domain}${x}<!--#exec-->&;'";
        let found =
            gateway(&with_login(json!({ "realm": hostile })), PLACE, Some("$${x}<'&é"), false)
                .unwrap();
        assert!(found.xml.contains("value=\"&#36;&#36;&#123;x&#125;&#60;&#39;&#38;&#233;\""));
        assert!(!found.xml.contains("from-domain"), "{}", found.xml);
        for (change, expected) in [
            (json!({ "server": hostile }), GatewayProblem::Server(hostile.into())),
            (
                json!({ "server": "a;transport=tls" }),
                GatewayProblem::Server("a;transport=tls".into()),
            ),
            (json!({ "server": "a b" }), GatewayProblem::Server("a b".into())),
            (json!({ "server": "a..b" }), GatewayProblem::Server("a..b".into())),
            (json!({ "server": "" }), GatewayProblem::Server(String::new())),
            (json!({ "username": "a\r\nVia: b" }), GatewayProblem::Login),
            (json!({ "outbound_proxy": "a;lr" }), GatewayProblem::Proxy("a;lr".into())),
            (json!({ "outbound_proxy": "a:0" }), GatewayProblem::Proxy("a:0".into())),
            (json!({ "auth_username": "a:b" }), GatewayProblem::Login),
            (json!({ "username": "a:b" }), GatewayProblem::Login),
            (json!({ "username": "x".repeat(LOGIN_MAX + 1) }), GatewayProblem::Login),
            (json!({ "username": "" , "register": true }), GatewayProblem::NoLogin),
            (json!({ "password": "" , "register": true }), GatewayProblem::NoLogin),
            (json!({ "enabled": false }), GatewayProblem::Disabled),
        ] {
            let carrier = with_login(change.clone());
            assert_eq!(gateway(&carrier, PLACE, Some("x"), false), Err(expected), "{change}");
        }
        for password in ["a:b", "a\"b", "a\\b", "a\nb"] {
            let refused = gateway(&with_login(json!({})), PLACE, Some(password), false);
            assert_eq!(refused, Err(GatewayProblem::Login), "{password}");
        }
        // It is escaped for use in a URI.
        let user = with_login(json!({ "username": "a@b;c>?d" }));
        let user = gateway(&user, PLACE, Some("x"), false).unwrap().xml;
        assert!(
            params(&user).contains(&("username", "a&#37;40b&#37;3Bc&#37;3E&#37;3Fd")),
            "{user}"
        );
    }

    #[test]
    fn no_gateway_can_have_the_name_of_another_account() {
        // All three would be a-b-c-1.
        let at = |account, carrier| GatewayPosition { account, carrier, index: 0 }.name();
        assert_eq!(at("a", "b-c").as_deref(), Ok("a-b-c-1"));
        for (account, carrier) in [("a-b", "c"), ("", "x"), ("a", ""), ("a", "b/c"), ("a", "é")] {
            assert_eq!(at(account, carrier), Err(GatewayProblem::Name), "{account} {carrier}");
        }
        let many = fields(json!({ "gateways": vec![json!({ "server": "a" }); 11] }));
        assert_eq!(
            problem(&many, GatewayPosition { index: 10, ..PLACE }, None),
            Some(GatewayProblem::TooMany)
        );
        assert_eq!(
            problem(&many, GatewayPosition { index: 11, ..PLACE }, None),
            Some(GatewayProblem::Disabled)
        );
    }
}
