//! The settings of a managed switch. `fields` describes and parses each one.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use fipple_base::stun;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::fields::FIELDS;

/// Where browsers connect: the console's phone, and call buttons.
pub const WSS_PORT: u16 = 7443;
pub const VISITOR_WSS_PORT: u16 = 7444;

/// The SIP port that `deploy/freeswitch/visitors.xml` binds.
pub const VISITOR_SIP_PORT: u16 = 5090;

/// The settings that hold only for one machine, at one place.
pub const ADDRESSES: [&str; 7] = [
    "address",
    "extra_addresses",
    "ipv6_address",
    "phone_address",
    "public_address",
    "trunk_address",
    "trunk_public_address",
];

/// An address that is detected, turned off, or given.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Choice<T> {
    Auto,
    None,
    #[serde(untagged)]
    Fixed(T),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SipCapture {
    /// On, once the keeper has seen that it harms no calls.
    Auto,
    On,
    Off,
}

/// The address in the setup instructions of phones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PhoneAddress {
    Auto,
    Local,
    Public,
    #[serde(untagged)]
    Fixed(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    pub address: Choice<Ipv4Addr>,
    pub extra_addresses: Vec<Ipv4Addr>,
    pub trunk_address: Choice<Ipv4Addr>,
    pub trunk_public_address: Choice<Ipv4Addr>,
    pub ipv6_address: Choice<Ipv6Addr>,
    pub public_address: Choice<String>,
    pub stun_server: String,
    pub phone_address: PhoneAddress,
    pub local_networks: Vec<IpNet>,
    pub sip_port: u16,
    pub trunk_port: u16,
    pub trunk_tls_port: Option<u16>,
    pub trunk_tls_check: String,
    pub prack: bool,
    pub tls: bool,
    pub tls_port: u16,
    pub rtp_start_port: u16,
    pub rtp_end_port: u16,
    pub codecs: Vec<String>,
    pub emergency_gateway: Option<String>,
    pub second_emergency_gateway: Option<String>,
    pub emergency_numbers: Vec<String>,
    pub emergency_test_number: Option<String>,
    pub carrier_networks: Vec<IpNet>,
    pub proxies: Vec<IpNet>,
    pub max_sessions: u32,
    pub call_recovery: bool,
    pub sip_capture: SipCapture,
    pub log_level: String,
    pub restart_hour: Option<i8>,
}

impl Default for Settings {
    fn default() -> Self {
        let private = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"];
        Self {
            address: Choice::Auto,
            extra_addresses: Vec::new(),
            trunk_address: Choice::Auto,
            trunk_public_address: Choice::Auto,
            ipv6_address: Choice::Auto,
            public_address: Choice::Auto,
            stun_server: stun::DEFAULT_SERVER.into(),
            phone_address: PhoneAddress::Auto,
            local_networks: private.into_iter().flat_map(str::parse).collect(),
            sip_port: 5060,
            trunk_port: 5080,
            trunk_tls_port: Some(5081),
            trunk_tls_check: "name".into(),
            prack: false,
            tls: true,
            tls_port: 5061,
            rtp_start_port: 16_384,
            rtp_end_port: 32_768,
            codecs: ["OPUS", "G722", "PCMU", "PCMA"].map(String::from).into(),
            emergency_gateway: None,
            second_emergency_gateway: None,
            emergency_numbers: Vec::new(),
            emergency_test_number: None,
            carrier_networks: Vec::new(),
            proxies: Vec::new(),
            max_sessions: 1_000,
            call_recovery: true,
            sip_capture: SipCapture::Auto,
            log_level: "warning".into(),
            restart_hour: None,
        }
    }
}

/// A setting that cannot be used, and why.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {why}")]
pub struct Invalid {
    pub field: String,
    pub why: String,
}

/// The smallest RTP range: 50 legs, with two ports each.
const RTP_PORTS_MIN: u16 = 100;

impl Settings {
    /// FreeSWITCH's own limit, which refuses emergency calls too. The dialplan refuses other calls
    /// at `max_sessions`, and those that it has admitted can still ring whole groups.
    pub fn hard_session_limit(&self) -> u32 {
        2 * self.max_sessions + 100
    }

    /// The legs above which the dialplan refuses ordinary calls. Each takes two RTP ports, and a
    /// tenth of those are kept for emergency calls.
    pub fn session_limit(&self, (first_port, last_port): (u16, u16)) -> u32 {
        self.max_sessions.min(u32::from(last_port.saturating_sub(first_port)) / 2 * 9 / 10)
    }

    /// These settings with `changes`. Values may be written as on the command line, and a null or
    /// empty one restores the default.
    pub fn with(&self, changes: &Map<String, Value>) -> Result<Self, Invalid> {
        let (mut changed, defaults) = (self.clone(), json!(Self::default()));
        for (name, value) in changes {
            let invalid = |why| Invalid { field: name.clone(), why };
            let field = FIELDS.iter().find(|field| field.name == name);
            let field = field.ok_or_else(|| invalid("there is no such setting".into()))?;
            let text = as_text(if is_reset(value) { &defaults[name] } else { value });
            (field.set)(&mut changed, text.trim()).map_err(invalid)?;
        }
        changed.check_ports(changes).map(|()| changed)
    }

    /// The settings in a document, without those that are invalid. A notice names these.
    pub fn salvage(mut chosen: Map<String, Value>) -> Self {
        loop {
            match Self::default().with(&chosen) {
                Err(Invalid { field, .. }) if chosen.remove(&field).is_some() => {}
                checked => return checked.unwrap_or_default(),
            }
        }
    }

    /// All settings, as [`Self::with`] reads them back. A null would restore the default there.
    pub(super) fn fields(&self) -> Map<String, Value> {
        let defaults = json!(Self::default());
        let mut fields = json!(self).as_object().cloned().unwrap_or_default();
        for (name, value) in &mut fields {
            if value.is_null() && !defaults[name].is_null() {
                *value = as_text(value).into();
            }
        }
        fields
    }

    /// The settings that differ from their defaults.
    pub fn customized(&self) -> Map<String, Value> {
        let defaults = json!(Self::default());
        let mut fields = self.fields();
        fields.retain(|name, value| *value != defaults[name]);
        fields
    }

    /// Refuses further addresses, which a takeover would leave behind.
    pub fn check_for_pair(&self) -> Result<(), Invalid> {
        let field = match (&self.extra_addresses[..], &self.trunk_address) {
            ([], Choice::Auto) => return Ok(()),
            ([], _) => "trunk_address",
            _ => "extra_addresses",
        };
        let why = "a pair listens only on its shared address, so this must be `default`".into();
        Err(Invalid { field: field.into(), why })
    }

    /// The host that phones are told to use, for a switch with these addresses.
    pub fn phone_host(&self, local: IpAddr, public: IpAddr) -> String {
        match (&self.phone_address, &self.public_address) {
            (PhoneAddress::Fixed(host), _)
            | (PhoneAddress::Auto | PhoneAddress::Public, Choice::Fixed(host)) => host.clone(),
            (PhoneAddress::Public, _) => public.to_string(),
            _ => local.to_string(),
        }
    }

    /// Whether the switch is on this address only for lack of an IPv4 address.
    pub fn is_placeholder(&self, address: IpAddr) -> bool {
        address.is_loopback() && !matches!(self.address, Choice::Fixed(own) if own == address)
    }

    /// The TLS port for trunks. Older settings may use its default for something else.
    pub fn free_trunk_tls_port(&self) -> Option<u16> {
        let taken = [self.sip_port, self.trunk_port, self.tls_port];
        let taken = [taken, [WSS_PORT, VISITOR_WSS_PORT, VISITOR_SIP_PORT]].concat();
        self.trunk_tls_port.filter(|port| !taken.contains(port))
    }

    /// Of two ports that collide, blames the one in `changes`.
    fn check_ports(&self, changes: &Map<String, Value>) -> Result<(), Invalid> {
        let mut ports = [
            ("sip_port", self.sip_port),
            ("trunk_port", self.trunk_port),
            ("tls_port", self.tls_port),
        ];
        ports.sort_by_key(|(name, _)| changes.contains_key(*name));
        let mut taken = vec![WSS_PORT, VISITOR_WSS_PORT, VISITOR_SIP_PORT];
        let refuse = |field: &str, why| Err(Invalid { field: field.into(), why });
        for (field, port) in ports {
            if taken.contains(&port) {
                return refuse(field, format!("the switch uses port {port} for something else"));
            } else if (self.rtp_start_port..=self.rtp_end_port).contains(&port) {
                return refuse(field, format!("port {port} is inside the RTP range"));
            }
            taken.push(port);
        }
        if let Some(port) = self.trunk_tls_port.filter(|port| taken.contains(port))
            && changes.contains_key("trunk_tls_port")
        {
            let why = format!("the switch uses port {port} for something else");
            return refuse("trunk_tls_port", why);
        }
        if self.rtp_end_port.saturating_sub(self.rtp_start_port) < RTP_PORTS_MIN {
            let why = format!("the RTP range needs at least {RTP_PORTS_MIN} ports");
            return refuse("rtp_end_port", why);
        }
        Ok(())
    }
}

/// Whether a value asks for the default.
pub(super) fn is_reset(value: &Value) -> bool {
    value.is_null() || value.as_str().is_some_and(|text| matches!(text.trim(), "" | "default"))
}

/// The IP addresses in a setting's value.
pub fn addresses_in(value: &Value) -> Vec<IpAddr> {
    as_text(value).split(',').flat_map(str::parse).collect()
}

/// A value as it is written on the command line.
pub fn as_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(is_on) => if *is_on { "on" } else { "off" }.into(),
        Value::Array(list) if !list.is_empty() => {
            list.iter().map(as_text).collect::<Vec<_>>().join(",")
        }
        Value::Array(_) | Value::Null => "none".into(),
        Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(settings: &Settings, changes: Value) -> Result<Settings, Invalid> {
        settings.with(changes.as_object().unwrap())
    }

    fn customized() -> Settings {
        let typed = json!({
            "public_address": " PBX.example.com ", "ipv6_address": "None", "tls": "off",
            "local_networks": "10.1.2.3/16, 192.0.2.7", "codecs": ["pcma", "g722"],
            "sip_port": "5070", "restart_hour": 3, "emergency_gateway": "a-telco-1",
        });
        with(&Settings::default(), typed).unwrap()
    }

    #[test]
    fn values_are_normalized_and_read_back_as_they_are_shown() {
        let shown = json!(customized());
        assert_eq!(shown["local_networks"], json!(["10.1.0.0/16", "192.0.2.7/32"]));
        assert_eq!(shown["codecs"], json!(["PCMA", "G722"]));
        assert_eq!(shown["public_address"], "pbx.example.com");
        assert_eq!(with(&Settings::default(), shown.clone()), Ok(customized()));
        assert_eq!(serde_json::from_value::<Settings>(shown).unwrap(), customized());
    }

    #[test]
    fn a_setting_that_is_turned_off_stays_off_when_it_is_stored() {
        let changes = FIELDS.iter().map(|field| json!({ field.name: "none" }));
        let accepted: Vec<_> = changes.flat_map(|change| with(&customized(), change)).collect();
        assert!(accepted.iter().any(|settings| settings.trunk_tls_port.is_none()));
        for settings in accepted {
            assert_eq!(Settings::salvage(settings.customized()), settings);
        }
    }

    #[test]
    fn a_small_rtp_range_lowers_the_session_limit() {
        assert_eq!(Settings::default().session_limit((16_384, 32_768)), 1_000);
        assert_eq!(Settings::default().session_limit((20_000, 20_100)), 45);
    }

    #[test]
    fn every_setting_can_be_reset() {
        for reset in [json!(null), json!(""), json!("default")] {
            let all = FIELDS.iter().map(|field| (field.name, reset.clone())).collect();
            assert_eq!(with(&customized(), all), Ok(Settings::default()));
        }
    }

    #[test]
    fn no_setting_takes_what_the_preprocessor_would_expand() {
        for field in &FIELDS {
            for text in ["a\"/><x", "$${domain}", "${system(id)}", "a\nb", "a&b", "a|b"] {
                let refused = with(&Settings::default(), json!({ field.name: text }));
                assert_eq!(refused.unwrap_err().field, field.name, "{text}");
            }
        }
    }

    #[test]
    fn a_wrong_value_is_refused_with_the_reason() {
        for (field, value, why) in [
            ("address", "0.0.0.0", "IPv4 address"),
            ("address", "none", "IPv4 address"),
            ("trunk_address", "eth1", "IPv4 address"),
            ("extra_addresses", "10.20.0.0/24", "IPv4 address"),
            ("extra_addresses", "10.0.0.1,10.0.0.1", "twice"),
            ("extra_addresses", "10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,10.0.0.5", "at most 4"),
            ("prack", "required", "on, off"),
            ("public_address", "203.0.113.700", "host name"),
            ("public_address", "203.0.113.7:5060", "host name"),
            ("local_networks", "10.0.0.0/33", "network"),
            ("codecs", "OPUS", "emergency"),
            ("codecs", "PCMU,MP3", "MP3"),
            ("sip_port", "5080", "something else"),
            ("sip_port", "20000", "RTP range"),
            ("rtp_end_port", "16000", "at least"),
            ("restart_hour", "24", "0 to 23"),
            ("codec", "PCMU", "no such setting"),
        ] {
            let refused = with(&Settings::default(), json!({ field: value })).unwrap_err();
            assert!(refused.field == field && refused.why.contains(why), "{value}: {refused}");
        }
    }
}
