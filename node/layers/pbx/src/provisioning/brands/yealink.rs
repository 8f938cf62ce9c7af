//! Yealink: lines of `name = value`.

use super::super::clock::{Change, Clock, hours};
use super::super::phone::{Function, Phone};
use super::super::transport::{FAILBACK_SECONDS, KEEPALIVE_SECONDS};
use super::{
    BOOK, FETCH_MINUTES, INTERDIGIT_SECONDS, MAILBOX, TIME_SERVER, XML, escaped, override_in,
};

const LANGUAGES: [(&str, &str); 7] = [
    ("de", "German"),
    ("en", "English"),
    ("es", "Spanish"),
    ("fr", "French"),
    ("it", "Italian"),
    ("pl", "Polish"),
    ("pt", "Portuguese"),
];

/// The one setting that occurs several times: its value is `USER:PASSWORD`.
const WEB_LOGIN: &str = "static.security.user_password";

fn line(name: &str, value: &str) -> String {
    format!("{name} = {}\n", value.chars().filter(|c| !c.is_control()).collect::<String>())
}

pub(super) fn without_dhcp() -> String {
    format!("#!version:1.0.0.1\n{}", line("static.auto_provision.dhcp_option.enable", "0"))
}

pub(super) fn configuration(phone: &Phone) -> String {
    let (primary, backup) = phone.transport.proxies();
    let port = primary.port.unwrap_or(0).to_string();
    let mut text = without_dhcp();
    let mut set = |name: &str, value: &str| text.push_str(&line(name, value));
    for (name, value) in [
        ("account.1.enable", "1"),
        ("account.1.label", &phone.name),
        ("account.1.display_name", &phone.name),
        ("account.1.user_name", &phone.username),
        ("account.1.auth_name", &phone.username),
        ("account.1.password", &phone.password),
        ("account.1.sip_server.1.address", &phone.realm),
        ("account.1.sip_server.1.port", &port),
        ("account.1.outbound_proxy_enable", "1"),
        ("account.1.outbound_proxy.1.address", primary.host),
        ("account.1.outbound_proxy.1.port", &port),
        ("account.1.sip_server.1.expires", &phone.transport.servers.expiry_seconds().to_string()),
        ("account.1.nat.rport", "1"),
        ("account.1.nat.udp_update_enable", "1"),
        ("account.1.nat.udp_update_time", &KEEPALIVE_SECONDS.to_string()),
        ("account.1.subscribe_mwi", "1"),
        ("features.intercom.allow", "1"),
        ("features.intercom.tone", "1"),
        ("phone_setting.inter_digit_time", INTERDIGIT_SECONDS),
        ("voice_mail.number.1", MAILBOX),
        ("static.auto_provision.server.url", &phone.url),
        ("static.auto_provision.repeat.enable", "1"),
        ("static.auto_provision.repeat.minutes", &FETCH_MINUTES.to_string()),
        ("features.remote_phonebook.enable", "1"),
        ("remote_phonebook.data.1.name", &phone.realm),
        ("remote_phonebook.data.1.url", &format!("{}{BOOK}", phone.url)),
    ] {
        set(name, value);
    }
    if let Some(password) = &phone.admin_password {
        set(WEB_LOGIN, &format!("admin:{password}"));
    }
    if let Some(backup) = backup {
        set("account.1.outbound_proxy.2.address", backup.host);
        set("account.1.outbound_proxy.2.port", &backup.port.unwrap_or(0).to_string());
        set("account.1.outbound_proxy_fallback_interval", &FAILBACK_SECONDS.to_string());
    }
    if backup.is_some() || primary.port.is_none() {
        // The proxies inherit these. Switches share neither registrations nor subscriptions.
        for (name, value) in [
            ("register_on_enable", "1"),
            ("failback_subscribe.enable", "1"),
            // After the timeout, so that not every call waits for a dead primary.
            ("failback_mode", "3"),
            ("failback_timeout", &FAILBACK_SECONDS.to_string()),
        ] {
            set(&format!("account.1.sip_server.1.{name}"), value);
        }
    }
    if let Some(security) = phone.transport.security {
        set("account.1.sip_server.1.transport_type", if security.has_tls() { "2" } else { "0" });
        set("account.1.srtp_encryption", if security.has_srtp() { "2" } else { "0" });
    }
    if let Some(language) = phone.language_in(&LANGUAGES) {
        set("lang.gui", language);
    }
    if let Some(Clock { offset_s, summer }) = phone.clock {
        set("local_time.ntp_server1", TIME_SERVER);
        set("local_time.time_zone", &if offset_s == 0 { "0".into() } else { hours(offset_s) });
        set("local_time.summer_time", if summer.is_some() { "1" } else { "0" });
        if let Some(summer) = summer {
            let day = |Change { month, week, weekday, hour }: Change| {
                format!("{month}/{week}/{weekday}/{hour}")
            };
            // By weekday, not by date.
            set("local_time.dst_time_type", "1");
            set("local_time.start_time", &day(summer.start));
            set("local_time.end_time", &day(summer.end));
            set("local_time.offset_time", &(summer.shift_s / 60).to_string());
        }
    }
    for key in &phone.keys {
        let (kind, pickup) = match key.function {
            Function::Lamp => ("16", phone.pickup.as_str()),
            Function::SpeedDial => ("13", ""),
            Function::None => ("0", ""),
        };
        for (name, value) in [
            ("type", kind),
            ("line", "1"),
            ("value", &key.target),
            ("label", &key.label),
            ("extension", pickup),
            // Its name in older firmware.
            ("pickup_value", pickup),
        ] {
            set(&format!("linekey.{}.{name}", key.place), value);
        }
    }
    for own in &phone.lines {
        let user = own.value.split_inclusive(':').next().filter(|_| own.name == WEB_LOGIN);
        let start = format!("{} = {}", own.name, user.unwrap_or_default());
        override_in(&mut text, &start, &line(&own.name, &own.value));
    }
    text
}

pub(super) fn book(phone: &Phone) -> String {
    let entries = phone.book.iter().map(|(name, number)| {
        let name = escaped(name);
        format!(
            "<DirectoryEntry><Name>{name}</Name><Telephone>{number}</Telephone></DirectoryEntry>\n"
        )
    });
    let entries: String = entries.collect();
    format!("{XML}<YealinkIPPhoneDirectory>\n{entries}</YealinkIPPhoneDirectory>\n")
}
