//! Grandstream: XML with numbered settings, the P-values.

use super::super::phone::{Function, Key, Phone};
use super::super::transport::KEEPALIVE_SECONDS;
use super::{FETCH_MINUTES, INTERDIGIT_SECONDS, MAILBOX, TIME_SERVER, XML, escaped, override_in};
use crate::desk_phones::Line;

const LANGUAGES: [&str; 9] = ["cs", "de", "en", "es", "fr", "it", "nl", "pl", "pt"];

/// How many fixed keys each model has. Their functions have other numbers than those of the keys
/// after them. The GRP series uses the numbers of the latter for all keys.
const FIXED_KEYS: [(&str, u32); 8] = [
    ("GRP", 0),
    ("GXP176", 6),
    ("GXP178", 8),
    ("GXP2130", 3),
    ("GXP2135", 8),
    ("GXP2140", 4),
    ("GXP2160", 6),
    ("GXP2170", 12),
];

/// Every other model has at least so many.
const USUAL_FIXED_KEYS: u32 = 2;

/// Numbers and star codes. The phone refuses to dial what its dial plan lacks.
const DIAL_PLAN: [&str; 5] = ["x+", r"\+x+", "*x+", "**x+", "*xx*x+"];

/// The rules for keys whose target has letters. Old firmware knows none, so only phones with such a
/// key get them.
const KEY_RULES: [(&str, &str); 7] = [
    ("park+", r"\p\a\r\k\+x+"),
    ("conf+", r"\c\o\n\f\+X+\-X+"),
    ("queue+", r"\q\u\e\u\e\+X+\-X+"),
    ("night+", r"\n\i\g\h\t\+X+"),
    ("forward+", r"\f\o\r\w\a\r\d\+X+"),
    ("agent+", r"\a\g\e\n\t\+X+"),
    ("vm+", r"\v\m\+X+"),
];

fn file(settings: impl IntoIterator<Item = (u32, String)>, own: &[Line]) -> String {
    // P145 lets DHCP name another server.
    let settings = settings.into_iter().chain([(145, "0".to_owned())]);
    let element = |name: &str, value: &str| format!("<{name}>{}</{name}>\n", escaped(value));
    let mut lines: String =
        settings.map(|(at, value)| element(&format!("P{at}"), &value)).collect();
    for Line { name, value, .. } in own {
        override_in(&mut lines, &format!("<{name}>"), &element(name, value));
    }
    format!(
        "{XML}<gs_provision version=\"1\">\n<config version=\"1\">\n\
         {lines}</config>\n</gs_provision>\n"
    )
}

pub(super) fn without_dhcp() -> String {
    file([], &[])
}

pub(super) fn configuration(phone: &Phone) -> String {
    let (primary, backup) = phone.transport.proxies();
    // The phone wants the protocol and the address apart.
    let (scheme, url) = phone.url.split_once("://").unwrap_or(("https", &phone.url));
    let (protocol, book_protocol) = if scheme == "http" { ("1", "1") } else { ("2", "3") };
    let (url, minutes) = (url.trim_end_matches('/'), FETCH_MINUTES.to_string());
    let always = [
        (271, "1"),
        (270, phone.name.as_str()),
        (3, &phone.name),
        (35, &phone.username),
        (36, &phone.username),
        (34, &phone.password),
        (47, &phone.realm),
        (48, &primary.to_string()),
        (32, &(phone.transport.servers.expiry_seconds() / 60).to_string()),
        // NAT traversal by keep-alives. These phones always ask for rport.
        (52, "2"),
        (84, &KEEPALIVE_SECONDS.to_string()),
        (33, MAILBOX),
        // Subscribe for MWI.
        (99, "1"),
        // Auto-answer by Call-Info.
        (298, "1"),
        // BLF keys always pick up with this prefix.
        (1347, &phone.pickup),
        (6752, "1"),
        (290, &dial_plan(phone)),
        (85, INTERDIGIT_SECONDS),
        (212, protocol),
        (237, url),
        // Ask again every so many minutes.
        (194, "1"),
        (193, &minutes),
        // The telephone book.
        (330, book_protocol),
        (331, url),
        (332, &minutes),
    ];
    let mut settings: Vec<_> = always.map(|(at, value)| (at, value.to_owned())).into();
    settings.extend(LANGUAGES.contains(&&*phone.language).then(|| (1362, phone.language.clone())));
    settings.extend(phone.admin_password.clone().map(|password| (2, password)));
    if let Some(backup) = backup {
        // "Backup Outbound Proxy" and "Prefer Primary Outbound Proxy".
        settings.extend([(2333, backup.to_string()), (28_096, "1".to_owned())]);
    }
    // "DNS Mode": SRV.
    settings.extend(primary.port.is_none().then(|| (103, "1".to_owned())));
    if let Some(security) = phone.transport.security {
        let mode = |is_on| if is_on { "2" } else { "0" }.to_owned();
        settings.extend([(130, mode(security.has_tls())), (183, mode(security.has_srtp()))]);
    }
    if let Some(clock) = phone.clock {
        settings.extend([(30, TIME_SERVER.into()), (64, "customize".into()), (246, clock.posix())]);
    }
    let known = FIXED_KEYS.iter().find(|(model, _)| phone.model.contains(model));
    let fixed = known.map_or(USUAL_FIXED_KEYS, |(_, keys)| *keys);
    for place in 1..=phone.keys.last().map_or(0, |key| key.place) {
        match phone.keys.iter().find(|key| key.place == place) {
            Some(key) => settings.extend(key_settings(key, place <= fixed)),
            // The phone drops all keys after one that is missing.
            None if place > fixed.max(USUAL_FIXED_KEYS) => {
                settings.push((numbers_of(place)[0], "-1".to_owned()));
            }
            None => {}
        }
    }
    file(settings, &phone.lines)
}

fn dial_plan(phone: &Phone) -> String {
    let mut rules = Vec::from(DIAL_PLAN.map(str::to_owned));
    for rule in phone.keys.iter().filter_map(|key| rule_for(&key.target)) {
        if !rules.contains(&rule) {
            rules.extend([format!("{}{rule}", phone.pickup), rule]);
        }
    }
    format!("{{ {} }}", rules.join(" | "))
}

/// None if [`DIAL_PLAN`] covers the target.
fn rule_for(target: &str) -> Option<String> {
    if let Some((_, rule)) = KEY_RULES.iter().find(|(start, _)| target.starts_with(start)) {
        return Some((*rule).to_owned());
    }
    let is_number = target.trim_start_matches(['+', '*']).bytes().all(|it| it.is_ascii_digit());
    let literal = |c: char| match c {
        '0'..='9' | '*' | '#' => c.to_string(),
        _ => format!("\\{c}"),
    };
    // A stray character would void the whole dial plan, and with it emergency calls.
    let is_safe = target.chars().all(|c| c.is_ascii_alphanumeric() || "*#+._-".contains(c));
    (is_safe && !is_number).then(|| target.chars().map(literal).collect())
}

/// The P-values of a key: its function, account, label and target.
fn numbers_of(place: u32) -> [u32; 4] {
    match place - 1 {
        index @ 0..6 => [1363, 1364, 1465, 1466].map(|first| first + 2 * index),
        index => [23_800, 23_801, 23_802, 23_803].map(|first| first + 4 * (index - 6)),
    }
}

fn key_settings(key: &Key, is_fixed: bool) -> impl Iterator<Item = (u32, String)> {
    let function = match (key.function, is_fixed) {
        (Function::Lamp, true) => "11",
        (Function::Lamp, false) => "1",
        (Function::SpeedDial, true) => "10",
        (Function::SpeedDial, false) => "0",
        (Function::None, _) => "-1",
    };
    let values = [function, "0", &key.label, &key.target].map(str::to_owned);
    numbers_of(key.place).into_iter().zip(values)
}

pub(super) fn book(phone: &Phone) -> String {
    let entries = phone.book.iter().map(|(name, number)| {
        format!(
            "<Contact><FirstName>{}</FirstName><Phone type=\"Work\"><phonenumber>{number}\
             </phonenumber><accountindex>0</accountindex></Phone></Contact>\n",
            escaped(name)
        )
    });
    format!("{XML}<AddressBook>\n{}</AddressBook>\n", entries.collect::<String>())
}
