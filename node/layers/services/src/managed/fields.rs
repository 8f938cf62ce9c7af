//! The name, help and parser of each setting, for REST and the command line alike.
//!
//! FreeSWITCH's preprocessor expands variables and runs commands, so every parser accepts only
//! plain characters.

use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::RangeInclusive;
use std::str::FromStr;

use fipple_control::switch::files::site_number;
use fipple_control::switch::trunk_tls::Check;
use fipple_pbx::phone_profiles;
use ipnet::IpNet;
use rustls::pki_types::DnsName;

use super::settings::{Choice, PhoneAddress, Settings, SipCapture};

/// The codecs that FreeSWITCH's default modules can transcode.
const CODECS: [&str; 5] = ["OPUS", "G722", "PCMU", "PCMA", "GSM"];

/// Not below `warning`: failed logins are logged at that level.
const LOG_LEVELS: [&str; 4] = ["warning", "notice", "info", "debug"];

/// The most entries in a list. A SIP profile takes 100 ACLs of a kind.
const LIST_MAX: usize = 100;

/// Longer than any name that `fipple carriers` prints.
const GATEWAY_MAX_BYTES: usize = 160;

type Parsed<T> = Result<T, String>;

pub struct Field {
    pub name: &'static str,
    pub flag: &'static str,
    pub help: &'static str,
    pub(super) set: fn(&mut Settings, &str) -> Parsed<()>,
}

macro_rules! fields {
    ($($name:ident, $flag:literal, $parse:expr, $help:literal;)*) => {
        [$(Field {
            name: stringify!($name),
            flag: $flag,
            help: $help,
            set: |settings, text| $parse(text).map(|value| settings.$name = value),
        }),*]
    };
}

pub const FIELDS: [Field; 30] = fields! {
    address, "address", ipv4_address,
        "The main local IPv4 address for SIP and RTP. `auto` takes the default route's, and keeps \
         it while the machine has it";
    extra_addresses, "extra-addresses", extra_addresses,
        "Up to four more local IPv4 addresses for phones, such as on a voice VLAN";
    trunk_address, "trunk-address", ipv4_address,
        "The local IPv4 address for SIP trunks. `auto` is the main address if you have set it, and \
         otherwise follows the default route";
    trunk_public_address, "trunk-public", |text| choice(text, machine_address),
        "The public IPv4 address for SIP trunks on an uplink of their own, `auto` or `none`";
    ipv6_address, "ipv6-address", ipv6_address,
        "The local IPv6 address for phones, trunks and tie lines, `auto` or `none`";
    public_address, "public", public_address,
        "The public IPv4 address, or a DNS name for it. `auto` asks the STUN server, and `none` \
         means that there is no NAT";
    stun_server, "stun-server", stun_server, "The STUN server, as HOST or HOST:PORT";
    phone_address, "phone-address", phone_address,
        "The address in phone setup instructions: `local`, `public` or a host name. `auto` is the \
         public address if you have set it, and otherwise the local one";
    local_networks, "local-networks", networks,
        "The networks that reach the switch without NAT, in addition to its own subnet";
    sip_port, "sip-port", port, "The UDP and TCP port for phones";
    trunk_port, "trunk-port", port, "The UDP and TCP port for SIP trunks";
    trunk_tls_port, "trunk-tls-port", |text| optional(text, port),
        "The TLS port for SIP trunks, or `none`";
    trunk_tls_check, "trunk-tls-check", |text| one_of(text, &Check::WORDS),
        "What a carrier's certificate needs: its exact `name`, or only a trusted `issuer`";
    prack, "prack", on_or_off,
        "Support reliable provisional responses (100rel) on SIP trunks: `on` or `off`";
    tls, "tls", on_or_off,
        "Serve SIP over TLS and browser phones with the console's certificate: `on` or `off`";
    tls_port, "tls-port", port, "The TLS port for phones";
    rtp_start_port, "rtp-start-port", port, "The first RTP port";
    rtp_end_port, "rtp-end-port", port, "The last RTP port";
    codecs, "codecs", codecs, "The codecs in order of preference: OPUS, G722, PCMU, PCMA, GSM";
    emergency_gateway, "emergency-gateway", gateway,
        "The gateway for emergency calls, or the name of its carrier";
    second_emergency_gateway, "second-emergency-gateway", gateway,
        "The gateway for emergency calls that the first one does not take";
    emergency_numbers, "emergency-numbers", emergency_numbers,
        "Emergency numbers in addition to the built-in ones";
    emergency_test_number, "emergency-test-number", test_number,
        "The carrier's test number, which takes the path of emergency calls";
    carrier_networks, "carrier-networks", networks,
        "The addresses of carriers that send calls for any account without authentication";
    proxies, "proxies", networks, "The addresses of SIP proxies in front of the switch";
    max_sessions, "max-sessions", max_sessions,
        "The number of call legs above which only emergency calls are accepted: 10 to 100000";
    call_recovery, "call-recovery", on_or_off,
        "Keep a copy of the calls, and restore them when FreeSWITCH fails: `on` or `off`. A pair \
         always does";
    sip_capture, "sip-capture", sip_capture,
        "Keep recent SIP messages in memory, for `fipple sip`: `on` or `off`. `auto` is on, unless \
         this FreeSWITCH loses Via headers while it captures";
    log_level, "log-level", log_level, "FreeSWITCH's log level: warning, notice, info or debug";
    restart_hour, "restart-hour", restart_hour,
        "The hour, in the machine's time zone, for changes that restart SIP. With `none` they \
         apply as soon as no call is up";
};

fn choice<T>(text: &str, fixed: impl Fn(&str) -> Parsed<T>) -> Parsed<Choice<T>> {
    match &*text.to_ascii_lowercase() {
        "auto" => Ok(Choice::Auto),
        "none" | "off" => Ok(Choice::None),
        _ => fixed(text).map(Choice::Fixed),
    }
}

fn optional<T>(text: &str, parse: impl Fn(&str) -> Parsed<T>) -> Parsed<Option<T>> {
    (!text.eq_ignore_ascii_case("none")).then(|| parse(text)).transpose()
}

fn list<T>(text: &str, parse: impl Fn(&str) -> Parsed<T>) -> Parsed<Vec<T>> {
    let entries =
        |text: &str| text.split([',', ' ']).filter(|entry| !entry.is_empty()).map(&parse).collect();
    let list: Vec<T> = optional(text, entries)?.unwrap_or_default();
    (list.len() <= LIST_MAX).then_some(list).ok_or(format!("list at most {LIST_MAX} entries"))
}

fn number<T: FromStr + PartialOrd + Display>(text: &str, range: RangeInclusive<T>) -> Parsed<T> {
    let number = text.parse().ok().filter(|number| range.contains(number));
    number.ok_or(format!("{text:?} is not a number from {} to {}", range.start(), range.end()))
}

fn one_of(text: &str, words: &[&str]) -> Parsed<String> {
    let word = words.iter().find(|word| word.eq_ignore_ascii_case(text));
    word.map(ToString::to_string).ok_or(format!("{text:?} is not one of {}", words.join(", ")))
}

fn unicast(text: &str) -> Option<Ipv4Addr> {
    let ip: Ipv4Addr = text.parse().ok()?;
    (!ip.is_unspecified() && !ip.is_multicast() && !ip.is_broadcast()).then_some(ip)
}

fn machine_address(text: &str) -> Parsed<Ipv4Addr> {
    let address = unicast(text);
    address.ok_or(format!("{text:?} is not the IPv4 address of a machine, such as 192.168.1.5"))
}

fn ipv4_address(text: &str) -> Parsed<Choice<Ipv4Addr>> {
    match text.eq_ignore_ascii_case("auto") {
        true => Ok(Choice::Auto),
        false => machine_address(text).map(Choice::Fixed),
    }
}

fn extra_addresses(text: &str) -> Parsed<Vec<Ipv4Addr>> {
    let (all, most) = (list(text, machine_address)?, phone_profiles::EXTRA.len());
    if let Some((_, ip)) = all.iter().enumerate().find(|(at, ip)| all[..*at].contains(ip)) {
        return Err(format!("{ip} is listed twice"));
    }
    (all.len() <= most).then_some(all).ok_or(format!("list at most {most} addresses"))
}

fn ipv6_address(text: &str) -> Parsed<Choice<Ipv6Addr>> {
    choice(text, |text| {
        let ip = text.trim_matches(['[', ']']).parse::<Ipv6Addr>().ok();
        let ip = ip.filter(|ip| !ip.is_unspecified() && !ip.is_multicast());
        ip.ok_or(format!("{text:?} is not the IPv6 address of a machine, such as 2001:db8::5"))
    })
}

/// A name needs a dot, so that a mistyped keyword is not taken for one.
fn host(text: &str) -> Parsed<String> {
    let is_host = unicast(text).is_some() || text.contains('.') && DnsName::try_from(text).is_ok();
    let host = is_host.then(|| text.to_ascii_lowercase());
    host.ok_or(format!("{text:?} is neither an IPv4 address nor a full host name"))
}

fn public_address(text: &str) -> Parsed<Choice<String>> {
    choice(text, host)
}

fn stun_server(text: &str) -> Parsed<String> {
    let text = text.strip_prefix("stun:").unwrap_or(text);
    match text.split_once(':') {
        Some((name, port)) => Ok(format!("{}:{}", host(name)?, number(port, 1..=u16::MAX)?)),
        None => host(text),
    }
}

fn phone_address(text: &str) -> Parsed<PhoneAddress> {
    match &*text.to_ascii_lowercase() {
        "auto" => Ok(PhoneAddress::Auto),
        "local" => Ok(PhoneAddress::Local),
        "public" => Ok(PhoneAddress::Public),
        _ => host(text).map(PhoneAddress::Fixed),
    }
}

fn networks(text: &str) -> Parsed<Vec<IpNet>> {
    list(text, |text| {
        let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        let wrong = |_| format!("{text:?} is not a network, such as 192.168.20.0/24");
        network.map(|network: IpNet| network.trunc()).map_err(wrong)
    })
}

/// Lower ports take root.
fn port(text: &str) -> Parsed<u16> {
    number(text, 1_024..=u16::MAX)
}

fn on_or_off(text: &str) -> Parsed<bool> {
    one_of(text, &["on", "off", "true", "false"]).map(|word| word == "on" || word == "true")
}

fn sip_capture(text: &str) -> Parsed<SipCapture> {
    Ok(match &*one_of(text, &["auto", "on", "off"])? {
        "on" => SipCapture::On,
        "off" => SipCapture::Off,
        _ => SipCapture::Auto,
    })
}

fn codecs(text: &str) -> Parsed<Vec<String>> {
    let codecs = list(text, |text| one_of(&text.replace('.', ""), &CODECS))?;
    let has_g711 = codecs.iter().any(|codec| codec.starts_with("PCM"));
    has_g711.then_some(codecs).ok_or("include PCMU or PCMA: emergency calls need G.711".into())
}

fn gateway(text: &str) -> Parsed<Option<String>> {
    optional(text, |text| {
        let text = &*text.replace(' ', "-");
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        let is_name = (1..=GATEWAY_MAX_BYTES).contains(&text.len()) && text.bytes().all(is_plain);
        is_name.then(|| text.into()).ok_or(format!("{text:?} is not the name of a gateway"))
    })
}

fn emergency_numbers(text: &str) -> Parsed<Vec<String>> {
    list(text, site_number)
}

fn test_number(text: &str) -> Parsed<Option<String>> {
    optional(text, site_number)
}

fn max_sessions(text: &str) -> Parsed<u32> {
    number(text, 10..=100_000)
}

fn log_level(text: &str) -> Parsed<String> {
    one_of(text, &LOG_LEVELS)
}

fn restart_hour(text: &str) -> Parsed<Option<i8>> {
    optional(text, |text| number(text, 0..=23))
}
