//! Polycom: XML whose settings are attributes. A phone first asks which files it should get.

use super::super::clock::{Clock, LAST_WEEK};
use super::super::phone::{Function, Phone};
use super::super::transport::{EXPIRY_SECONDS, KEEPALIVE_SECONDS};
use super::{FETCH_MINUTES, MAILBOX, TIME_SERVER, XML, escaped};

/// What follows the MAC address in the name of the file with the settings.
pub(super) const SETTINGS: &str = "-fipple.cfg";

/// The same for the telephone book.
pub(super) const BOOK: &str = "-directory.xml";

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

fn file(settings: &str) -> String {
    format!(
        "{XML}<polycomConfig\ndevice.set=\"1\"\ndevice.dhcp.bootSrvUseOpt.set=\"1\"\n\
         device.dhcp.bootSrvUseOpt=\"Static\"\n{settings}/>\n"
    )
}

pub(super) fn without_dhcp() -> String {
    file("")
}

pub(super) fn configuration(phone: &Phone) -> String {
    let (host, port) = phone.switch();
    let mut text = String::new();
    let mut set = |name: &str, value: &str| text += &format!("{name}=\"{}\"\n", escaped(value));
    for (name, value) in [
        ("reg.1.displayName", phone.name.as_str()),
        ("reg.1.label", &phone.name),
        ("reg.1.address", &phone.username),
        ("reg.1.auth.userId", &phone.username),
        ("reg.1.auth.password", &phone.password),
        ("reg.1.server.1.address", &phone.realm),
        ("reg.1.server.1.port", &port),
        ("reg.1.outboundProxy.address", host),
        ("reg.1.outboundProxy.port", &port),
        ("reg.1.server.1.expires", &EXPIRY_SECONDS.to_string()),
        ("voIpProt.SIP.rport", "1"),
        ("nat.keepalive.interval", &KEEPALIVE_SECONDS.to_string()),
        ("msg.mwi.1.callBackMode", "contact"),
        ("msg.mwi.1.callBack", MAILBOX),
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
    if let Some(security) = phone.security {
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
    file(&text)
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
