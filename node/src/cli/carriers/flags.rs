//! The settings that `fipple carrier add` and `fipple carrier change` share.

use clap::Args;
use clap::builder::BoolishValueParser;
use fipple_model::{Document, Fields, IdentityHeader, Transport};
use fipple_pbx::carriers::Server;
use serde_json::{Value, json};

use crate::Error;

#[derive(Args, Default, PartialEq)]
pub(super) struct TrunkFlags {
    /// The carrier's server
    #[arg(long, value_name = "HOST[:PORT]")]
    pub(super) server: Option<String>,
    /// What carries SIP [default: udp]
    #[arg(long, value_parser = Transport::WORDS, ignore_case = true)]
    transport: Option<String>,
    /// Require SRTP for calls in both directions
    #[arg(long)]
    srtp: bool,
    /// The proxy that gets all requests for the server
    #[arg(long, value_name = "HOST[:PORT]")]
    pub(super) outbound_proxy: Option<String>,
    /// The username, if the switch has to register
    #[arg(long)]
    pub(super) username: Option<String>,
    /// The name for authentication, if it is not the username
    #[arg(long, value_name = "NAME")]
    auth_username: Option<String>,
    /// Use the password only for calls, and do not register
    #[arg(long, conflicts_with_all = ["registration", "expires"])]
    no_register: bool,
    /// How long a registration lasts [default: 120]
    #[arg(long, value_name = "SECONDS")]
    expires: Option<u32>,
    /// An address or a network from which the carrier sends calls. Repeat it for more [default:
    /// without a registration, the server's addresses]
    #[arg(long, value_name = "ADDRESS")]
    pub(super) address: Vec<String>,
    /// A prefix for each dialled number, such as 00
    #[arg(long)]
    prefix: Option<String>,
    /// The only switch that uses this carrier. Repeat it for more [default: all]
    #[arg(long, value_name = "NAME")]
    switch: Vec<String>,
    /// Whether one switch registers at a time, with failover, or every switch [default: single,
    /// except for switches named with --switch or in a node's settings]
    #[arg(long, value_name = "MODE", value_parser = ["single", "every"])]
    registration: Option<String>,
    /// Send no OPTIONS pings, for a carrier that ignores them
    #[arg(long)]
    no_ping: bool,
    /// The order in which carriers are tried, from 0 to 100 [default: 50]
    #[arg(long, value_name = "NUMBER")]
    order: Option<u8>,
    /// The only caller ID that the carrier accepts [default: that of each caller]
    #[arg(long, value_name = "NUMBER")]
    pub(super) caller_id: Option<String>,
    /// Where the caller's number goes: P-Asserted-Identity, P-Preferred-Identity or
    /// Remote-Party-ID [default: asserted]
    #[arg(long, value_name = "HEADER", value_parser = IdentityHeader::WORDS)]
    identity_header: Option<String>,
    /// Whether forwarded calls assert the original caller if From has the username [default: on]
    #[arg(long, value_name = "on|off", value_parser = BoolishValueParser::new())]
    #[arg(hide_possible_values = true)]
    pass_caller_id: Option<bool>,
    /// How the carrier wants numbers [default: e164, such as +4930123456]
    #[arg(long, value_name = "FORMAT", value_parser = fipple_callflow::NUMBER_FORMATS)]
    format: Option<String>,
    /// How many calls it takes at a time, from each switch [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls: Option<u16>,
    /// How many calls each switch may begin in a second [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls_per_second: Option<u16>,
    /// Put the username in the Contact header, for a carrier that demands it
    #[arg(long)]
    login_in_contact: bool,
    /// Where inbound calls have the DID: Request-URI, To, Diversion, or a P- or X- header [default:
    /// the first known number in the Request-URI, P-Called-Party-ID and To]
    #[arg(long, value_name = "HEADER")]
    did_source: Option<String>,
    /// The extension for inbound calls that match no callflow
    #[arg(long, value_name = "EXTENSION")]
    default_destination: Option<String>,
    /// Whether only allowed SIP headers cross between this trunk and other legs [default: on]
    #[arg(long, value_name = "on|off", value_parser = BoolishValueParser::new())]
    #[arg(hide_possible_values = true)]
    filter_headers: Option<bool>,
    /// A header to allow besides Identity, Diversion and privacy. Repeat it for more
    #[arg(long, value_name = "HEADER", value_delimiter = ',')]
    allow_header: Vec<String>,
}

impl TrunkFlags {
    /// The gateway's fields, with null for each flag that was not given.
    pub(super) fn gateway(&self, password: Option<&str>) -> Result<Value, Error> {
        let server = self.server.as_deref().map(|text| {
            let hint = "write HOST or HOST:PORT, and use --transport for TCP or TLS";
            Server::parse(text)
                .ok_or_else(|| Error::Usage(format!("{text:?} is not a server: {hint}")))
        });
        let server = server.transpose()?;
        Ok(json!({
            "server": server.as_ref().map(Server::name),
            "port": server.as_ref().and_then(|server| server.port),
            "transport": self.transport.as_deref().map(str::to_lowercase),
            "srtp": self.srtp.then_some(true),
            "outbound_proxy": self.outbound_proxy,
            "username": self.username,
            "auth_username": self.auth_username,
            "password": password,
            "register": self.no_register.then_some(false),
            "expire_seconds": self.expires,
            "prefix": self.prefix,
            "invite_format": self.format,
            "caller_id_format": self.format,
            "ping": self.no_ping.then_some(false),
            "login_in_contact": self.login_in_contact.then_some(true),
        }))
    }

    /// The same for the trunk.
    pub(super) fn trunk(&self) -> Value {
        json!({
            "weight_cost": self.order,
            "switches": Some(&self.switch).filter(|all| !all.is_empty()),
            "registration": self.registration,
            "caller_id_number": self.caller_id,
            "identity_header": self.identity_header,
            "pass_caller_id": self.pass_caller_id,
            "calls": self.calls,
            "calls_per_second": self.calls_per_second,
            "did_source": self.did_source,
            "default_destination": self.default_destination,
            "filter_headers": self.filter_headers,
            "allowed_headers": Some(&self.allow_header).filter(|all| !all.is_empty()),
        })
    }
}

/// The fields of `base`, and over them those of `given` that are not null.
pub(super) fn overlay(base: Option<&Fields>, given: Value) -> Fields {
    let given = Document::of(&given).0.iter().filter(|(_, value)| !value.is_null());
    base.into_iter().flatten().chain(given).map(|(name, it)| (name.clone(), it.clone())).collect()
}
