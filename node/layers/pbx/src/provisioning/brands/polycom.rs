//! Polycom: XML whose settings are attributes. A phone first asks which files it should get.

use fipple_callflow::AUTO_ANSWER_ALERT;

use super::super::clock::{Clock, LAST_WEEK};
use super::super::dns::{Record, records};
use super::super::phone::{Function, Phone};
use super::super::transport::{FAILBACK_SECONDS, KEEPALIVE_SECONDS, Proxy, TLS_PORT, Transport};
use super::{FETCH_MINUTES, INTERDIGIT_SECONDS, MAILBOX, TIME_SERVER, XML, escaped, override_in};

/// What follows the MAC address in the name of the file with the settings.
pub(super) const SETTINGS: &str = "-fipple.cfg";

/// The same for the telephone book.
pub(super) const BOOK: &str = "-directory.xml";

/// A name that no DNS server resolves (RFC 6761), so the phone turns to its static cache.
const CACHED_DOMAIN: &str = "fipple.invalid";

/// How long it uses the cache before it tries DNS again, which is slow while the uplink is down.
const CACHE_SECONDS: u32 = 86_400;

/// Any number or star code. The factory map is North American, and sends 112 as `11`.
const DIGIT_MAP: [&str; 3] = ["xx.T", "*xx.T", "**xx.T"];

const LANGUAGES: [(&str, &str); 8] = [
    ("de", "German_Germany"),
    ("en", "English_United_States"),
    ("es", "Spanish_Spain"),
    ("fr", "French_France"),
    ("it", "Italian_Italy"),
    ("nl", "Dutch_Netherlands"),
    ("pl", "Polish_Poland"),
    ("pt", "Portuguese_Portugal"),
];

pub(super) fn index(mac: &str) -> String {
    format!("{XML}<APPLICATION CONFIG_FILES=\"{mac}{SETTINGS}\"/>\n")
}

const WITHOUT_DHCP: &str = "device.set=\"1\"\ndevice.dhcp.bootSrvUseOpt.set=\"1\"\n\
                            device.dhcp.bootSrvUseOpt=\"Static\"\n";

fn attribute(name: &str, value: &str) -> String {
    format!("{name}=\"{}\"\n", escaped(value))
}

fn file(settings: &str) -> String {
    format!("{XML}<polycomConfig\n{settings}/>\n")
}

pub(super) fn without_dhcp() -> String {
    file(WITHOUT_DHCP)
}

pub(super) fn configuration(phone: &Phone) -> String {
    let cache = dns_cache(&phone.transport);
    let proxy = match cache {
        Some(_) => Proxy { host: CACHED_DOMAIN, port: None },
        None => phone.transport.proxies().0,
    };
    let port = proxy.port.unwrap_or(0).to_string();
    let mut text = WITHOUT_DHCP.to_owned();
    let mut set = |name: &str, value: &str| text += &attribute(name, value);
    for (name, value) in [
        ("reg.1.displayName", phone.name.as_str()),
        ("reg.1.label", &phone.name),
        ("reg.1.address", &phone.username),
        ("reg.1.auth.userId", &phone.username),
        ("reg.1.auth.password", &phone.password),
        ("reg.1.server.1.address", &phone.realm),
        ("reg.1.server.1.port", &port),
        ("reg.1.outboundProxy.address", proxy.host),
        ("reg.1.outboundProxy.port", &port),
        ("reg.1.server.1.expires", &phone.transport.servers.expiry_seconds().to_string()),
        ("voIpProt.SIP.rport", "1"),
        ("nat.keepalive.interval", &KEEPALIVE_SECONDS.to_string()),
        ("dialplan.digitmap", &DIGIT_MAP.join("|")),
        ("dialplan.digitmap.timeOut", &DIGIT_MAP.map(|_| INTERDIGIT_SECONDS).join("|")),
        // Anything else waits for the Send key.
        ("dialplan.impossibleMatchHandling", "2"),
        ("voIpProt.SIP.alertInfo.1.value", AUTO_ANSWER_ALERT),
        ("voIpProt.SIP.alertInfo.1.class", "ringAutoAnswer"),
        ("msg.mwi.1.subscribe", &phone.username),
        ("msg.mwi.1.callBackMode", "contact"),
        ("msg.mwi.1.callBack", MAILBOX),
        ("call.directedCallPickupMethod", "legacy"),
        ("call.directedCallPickupString", &phone.pickup),
        ("device.prov.serverName.set", "1"),
        ("device.prov.serverName", phone.url.trim_end_matches('/')),
        ("prov.polling.enabled", "1"),
        ("prov.polling.mode", "rel"),
        ("prov.polling.period", &(FETCH_MINUTES * 60).to_string()),
        ("attendant.reg", "1"),
    ] {
        set(name, value);
    }
    if let Some(password) = &phone.admin_password {
        set("device.auth.localAdminPassword.set", "1");
        set("device.auth.localAdminPassword", password);
    }
    for (name, value) in cache.into_iter().flatten() {
        set(&name, &value);
    }
    if proxy.port.is_none() {
        for (name, value) in [
            ("reRegisterOn", "1"),
            ("failRegistrationOn", "1"),
            ("failBack.mode", "duration"),
            ("failBack.timeout", &FAILBACK_SECONDS.to_string()),
        ] {
            set(&format!("reg.1.outboundProxy.failOver.{name}"), value);
        }
    }
    if let Some(security) = phone.transport.security {
        for name in ["reg.1.server.1.transport", "reg.1.outboundProxy.transport"] {
            set(name, if security.has_tls() { "TLS" } else { "DNSnaptr" });
        }
        for name in ["reg.1.srtp.offer", "reg.1.srtp.require"] {
            set(name, if security.has_srtp() { "1" } else { "0" });
        }
    }
    if let Some(language) = phone.language_in(&LANGUAGES) {
        set("lcl.ml.lang", language);
    }
    for (name, value) in phone.clock.into_iter().flat_map(clock) {
        set(&format!("tcpIpApp.sntp.{name}"), &value);
    }
    // These phones put them on the first free keys.
    let used = phone.keys.iter().filter(|key| key.function != Function::None);
    for (place, key) in (1..).zip(used) {
        let name = |part: &str| format!("attendant.resourceList.{place}.{part}");
        set(&name("address"), &format!("sip:{}@{}", key.target, phone.realm));
        set(&name("label"), &key.label);
        set(&name("type"), "normal");
    }
    for own in &phone.lines {
        override_in(&mut text, &format!("{}=", own.name), &attribute(&own.name, &own.value));
    }
    file(&text)
}

/// These phones have one outbound proxy, and fail over between its DNS records. None without a
/// backup, with IPv6, which the cache cannot hold, and with TLS, which needs the real name.
fn dns_cache(transport: &Transport) -> Option<Vec<(String, String)>> {
    let (primary, backup) = transport.proxies();
    if backup.is_none() || transport.has_tls() || primary.port == Some(TLS_PORT) {
        return None;
    }
    let (mut services, mut addresses, mut settings) = (1_u8.., 1_u8.., Vec::new());
    for record in records(CACHED_DOMAIN, &transport.servers) {
        let (entry, mut parts) = match record {
            Record::Service { name, .. } if name.starts_with("_sips") => continue,
            Record::Service { name, priority, port, target } => {
                let (priority, port) = (priority.to_string(), port.to_string());
                let parts =
                    [("name", name), ("priority", priority), ("port", port), ("target", target)];
                (format!("SRV.{}", services.next()?), parts.to_vec())
            }
            Record::Address { address, .. } if address.is_ipv6() => return None,
            Record::Address { name, address } => {
                let parts = vec![("name", name), ("address", address.to_string())];
                (format!("A.{}", addresses.next()?), parts)
            }
        };
        parts.push(("ttl", CACHE_SECONDS.to_string()));
        let named = |(part, value)| (format!("dns.cache.{entry}.{part}"), value);
        settings.extend(parts.into_iter().map(named));
    }
    Some(settings)
}

fn clock(Clock { offset_s, summer }: Clock) -> Vec<(String, String)> {
    let mut numbers = vec![
        ("gmtOffset".to_owned(), offset_s),
        ("gmtOffset.overrideDHCP".to_owned(), 1),
        ("daylightSavings.enable".to_owned(), summer.is_some().into()),
        ("daylightSavings.fixedDayEnable".to_owned(), 0),
    ];
    for (end, change) in summer.into_iter().flat_map(|it| [("start", it.start), ("stop", it.end)]) {
        let is_last = change.week == LAST_WEEK;
        let parts = [
            ("month", change.month),
            // The first day on which it can be.
            ("date", if is_last { 1 } else { 7 * change.week - 6 }),
            ("time", change.hour),
            // Sunday is 1.
            ("dayOfWeek", change.weekday % 7 + 1),
            ("dayOfWeek.lastInMonth", is_last.into()),
        ];
        numbers
            .extend(parts.map(|(part, it)| (format!("daylightSavings.{end}.{part}"), it.into())));
    }
    let numbers = numbers.into_iter().map(|(name, number)| (name, number.to_string()));
    numbers.chain([("address".to_owned(), TIME_SERVER.to_owned())]).collect()
}

pub(super) fn book(phone: &Phone) -> String {
    let entry = |(name, number): &(String, String)| {
        format!("<item><fn>{}</fn><ct>{number}</ct></item>\n", escaped(name))
    };
    let entries: String = phone.book.iter().map(entry).collect();
    format!("{XML}<directory>\n<item_list>\n{entries}</item_list>\n</directory>\n")
}
