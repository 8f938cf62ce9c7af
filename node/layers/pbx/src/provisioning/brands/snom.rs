//! Snom: one XML file with the settings, the keys and the telephone book.

use super::super::clock::{Change, Clock, Summer};
use super::super::phone::{Function, Phone};
use super::super::transport::{FAILBACK_SECONDS, KEEPALIVE_SECONDS, Proxy};
use super::{FETCH_MINUTES, MAILBOX, TIME_SERVER, XML, escaped, override_in};
use crate::desk_phones::Line;

/// By default, these phones wait for the OK key forever. They offer 2, 5, 10 or 15 seconds.
const AUTO_DIAL_SECONDS: &str = "5";

const LANGUAGES: [(&str, &str); 7] = [
    ("de", "Deutsch"),
    ("en", "English"),
    ("es", "Español"),
    ("fr", "Francais"),
    ("it", "Italiano"),
    ("nl", "Nederlands"),
    ("pl", "Polski"),
];

fn setting(name: &str, value: &str) -> String {
    format!("<{name} perm=\"RW\">{}</{name}>\n", escaped(value))
}

/// A setting that replaces what was entered on the phone.
fn locked(name: &str, value: &str) -> String {
    format!("<{name} perm=\"R\">{}</{name}>\n", escaped(value))
}

fn of_identity(index: u16, name: &str, value: &str) -> String {
    format!("<{name} idx=\"{index}\" perm=\"R\">{}</{name}>\n", escaped(value))
}

/// The stored address comes first, and ends the search if it answers.
fn provisioning_order() -> String {
    setting("provisioning_order", "redirection:stop pnp:stop dhcp:stop tr69:stop")
}

fn file(settings: &str, others: &str) -> String {
    format!("{XML}<settings>\n<phone-settings>\n{settings}</phone-settings>\n{others}</settings>\n")
}

pub(super) fn without_dhcp() -> String {
    file(&provisioning_order(), "")
}

fn admin_login(password: &str) -> String {
    let login = [
        ("http_user", "admin"),
        ("http_pass", password),
        // Their names in newer firmware.
        ("webserver_admin_name", "admin"),
        ("webserver_admin_password", password),
        ("admin_mode_password", password),
    ];
    // If the mode were locked, the password could not turn it on.
    login.map(|(name, value)| locked(name, value)).concat() + &setting("admin_mode", "off")
}

fn identity(phone: &Phone, index: u16, proxy: Proxy<'_>) -> String {
    let transport = if phone.transport.has_tls() { ";transport=tls" } else { "" };
    let set = |name: &str, value: &str| of_identity(index, name, value);
    let login = [
        ("user_active", "on"),
        ("user_realname", &phone.name),
        ("user_idle_text", &phone.name),
        ("user_name", &phone.username),
        ("user_pname", &phone.username),
        ("user_pass", &phone.password),
        ("user_host", &phone.realm),
        ("user_outbound", &format!("{proxy}{transport}")),
        ("user_expiry", &phone.transport.servers.expiry_seconds().to_string()),
        ("keepalive_interval", &KEEPALIVE_SECONDS.to_string()),
        ("user_mailbox", MAILBOX),
    ]
    .map(|(name, value)| set(name, value));
    let mut settings = login.concat();
    if let Some(security) = phone.transport.security {
        settings += &set("user_srtp", if security.has_srtp() { "on" } else { "off" });
        settings += &set("user_savp", if security.has_srtp() { "mandatory" } else { "off" });
    }
    settings
}

pub(super) fn configuration(phone: &Phone) -> String {
    let (primary, backup) = phone.transport.proxies();
    let mut settings = provisioning_order() + &identity(phone, 1, primary);
    settings += &setting("enable_rport_rfc3581", "on");
    if let Some(backup) = backup {
        // Both identities stay registered. The phone calls with the second while the first fails.
        settings += &identity(phone, 2, backup);
        settings += &of_identity(1, "user_failover_identity", "2");
        settings += &setting("retry_after_failed_register", &FAILBACK_SECONDS.to_string());
    }
    settings += &setting("auto_dial", AUTO_DIAL_SECONDS);
    settings += &setting("answer_after_policy", "idle");
    settings.extend(phone.admin_password.as_deref().map(admin_login));
    // The phone fills in its MAC address.
    settings += &setting("setting_server", &format!("{}snom-{{mac}}.xml", phone.url));
    settings += &setting("settings_refresh_timer", &(FETCH_MINUTES * 60).to_string());
    settings.extend(phone.language_in(&LANGUAGES).map(|name| setting("language", name)));
    settings.extend(phone.clock.map(clock));
    let keys = phone.keys.iter().map(|key| {
        let value = match key.function {
            Function::Lamp => {
                format!("blf sip:{}@{}|{}", key.target, phone.realm, phone.pickup)
            }
            Function::SpeedDial => format!("speed {}", key.target),
            Function::None => "none".to_owned(),
        };
        let (index, label, value) = (key.place - 1, escaped(&key.label), escaped(&value));
        format!(
            "<fkey idx=\"{index}\" context=\"active\" label=\"{label}\" perm=\"R\">{value}</fkey>\n"
        )
    });
    let book = phone.book.iter().enumerate().map(|(index, (name, number))| {
        format!(
            "<item context=\"active\" type=\"colleagues\" index=\"{index}\"><name>{}</name>\
             <number>{number}</number></item>\n",
            escaped(name)
        )
    });
    let (mut keys, book) = (keys.collect::<String>(), book.collect::<String>());
    for Line { name, index, value } in &phone.lines {
        let (start, line) = match *index {
            Some(index) => (format!("<{name} idx=\"{index}\""), of_identity(index, name, value)),
            None => (format!("<{name} perm"), locked(name, value)),
        };
        override_in(if name == "fkey" { &mut keys } else { &mut settings }, &start, &line);
    }
    let complete = if phone.replaces_directory { " complete=\"true\"" } else { "" };
    let directory = format!("<tbook e=\"2\"{complete}>\n{book}</tbook>\n");
    let others = format!("<functionKeys>\n{keys}</functionKeys>\n{directory}");
    file(&settings, &others)
}

fn clock(Clock { offset_s, summer }: Clock) -> String {
    let day = |Change { month, week, weekday, hour }: Change| {
        format!("{month:02}.{week:02}.{weekday:02} {hour:02}:00:00")
    };
    let rule = |Summer { shift_s, start, end }| format!("{shift_s} {} {}", day(start), day(end));
    setting("ntp_server", TIME_SERVER)
        + &setting("utc_offset", &offset_s.to_string())
        + &setting("dst", &summer.map(rule).unwrap_or_default())
}
