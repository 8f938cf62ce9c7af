//! The files that phones of each brand ask for, in their maker's public format.

use std::fmt::Write;

use serde_json::{Map, Value};

use super::File;
use super::phone::Phone;

/// How to listen to messages: see `fipple account features`.
const MAILBOX: &str = "*97";

/// Who made a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Brand {
    Grandstream,
    Polycom,
    Snom,
    Yealink,
}

/// The beginnings of MAC addresses that belong to each maker.
const MAKERS: [(&str, Brand); 14] = [
    ("000b82", Brand::Grandstream),
    ("144cff", Brand::Grandstream),
    ("c074ad", Brand::Grandstream),
    ("ec74d7", Brand::Grandstream),
    ("0004f2", Brand::Polycom),
    ("482567", Brand::Polycom),
    ("64167f", Brand::Polycom),
    ("000413", Brand::Snom),
    ("001565", Brand::Yealink),
    ("249ad8", Brand::Yealink),
    ("44dbd2", Brand::Yealink),
    ("805e0c", Brand::Yealink),
    ("805ec0", Brand::Yealink),
    ("c4fc22", Brand::Yealink),
];

impl Brand {
    /// The brand in the device's settings, or else the maker of its network interface.
    pub(super) fn of(device: &Map<String, Value>, mac: &str) -> Option<Self> {
        let named = device.get("provision").and_then(|one| one.get("endpoint_brand")?.as_str());
        match named.map(str::to_ascii_lowercase).as_deref() {
            Some("grandstream") => Some(Self::Grandstream),
            Some("polycom" | "poly") => Some(Self::Polycom),
            Some("snom") => Some(Self::Snom),
            Some("yealink") => Some(Self::Yealink),
            _ => MAKERS.iter().find(|(start, _)| mac.starts_with(start)).map(|(_, brand)| *brand),
        }
    }

    /// The file with this name; none if the phone can do without it.
    pub(super) fn file(self, phone: &Phone, name: &str) -> Option<File> {
        let name = name.to_ascii_lowercase();
        let (stem, ending) = name.rsplit_once('.')?;
        let text = match (self, ending) {
            (Self::Grandstream, "xml") => grandstream(phone),
            (Self::Polycom, "cfg") if stem.ends_with(POLYCOM_FILE) => polycom(phone),
            // A polycom phone first asks which files it should get.
            (Self::Polycom, "cfg") if stem.len() == 12 => {
                format!("{XML}<APPLICATION CONFIG_FILES=\"{stem}{POLYCOM_FILE}.cfg\"/>\n")
            }
            (Self::Snom, "htm" | "html" | "xml") => snom(phone),
            (Self::Yealink, "cfg") => yealink(phone),
            _ => return None,
        };
        let content_type = if self == Self::Yealink { "text/plain" } else { "text/xml" };
        Some(File { content_type, text })
    }
}

const XML: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// What follows the MAC address in the name of the second file for Polycom.
const POLYCOM_FILE: &str = "-fipple";

/// Text for an XML element or attribute.
pub(super) fn escaped(text: &str) -> String {
    let clean: String = text.chars().filter(|c| !c.is_control()).collect();
    clean.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Text for a line of its own.
fn line(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).collect()
}

fn yealink(phone: &Phone) -> String {
    let (host, port) = phone.switch();
    let mut text = "#!version:1.0.0.1\n".to_owned();
    let mut set = |name: &str, value: &str| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{name} = {}", line(value));
    };
    for (name, value) in [
        ("account.1.enable", "1"),
        ("account.1.label", &phone.name),
        ("account.1.display_name", &phone.name),
        ("account.1.user_name", &phone.username),
        ("account.1.auth_name", &phone.username),
        ("account.1.password", &phone.password),
        ("account.1.sip_server.1.address", &phone.realm),
        ("account.1.sip_server.1.port", port),
        ("account.1.outbound_proxy_enable", "1"),
        ("account.1.outbound_proxy.1.address", host),
        ("account.1.outbound_proxy.1.port", port),
        ("account.1.subscribe_mwi", "1"),
        ("voice_mail.number.1", MAILBOX),
        ("static.auto_provision.server.url", &phone.url),
    ] {
        set(name, value);
    }
    for lamp in &phone.lamps {
        let key = lamp.key;
        // 16 is a lamp.
        set(&format!("linekey.{key}.type"), "16");
        set(&format!("linekey.{key}.line"), "1");
        set(&format!("linekey.{key}.value"), &lamp.watches);
        set(&format!("linekey.{key}.label"), &lamp.label);
        set(&format!("linekey.{key}.extension"), &lamp.pickup());
    }
    text
}

fn grandstream(phone: &Phone) -> String {
    let (host, port) = phone.switch();
    // The phone wants the protocol and the address apart.
    let (protocol, url) = match phone.url.split_once("://") {
        Some(("http", url)) => ("1", url),
        Some((_, url)) => ("2", url),
        None => ("2", phone.url.as_str()),
    };
    let mut text = format!("{XML}<gs_provision version=\"1\">\n<config version=\"1\">\n");
    let mut set = |number: u32, value: &str| {
        let _ = writeln!(text, "<P{number}>{}</P{number}>", escaped(value));
    };
    for (number, value) in [
        (271, "1"),
        (270, phone.name.as_str()),
        (3, &phone.name),
        (35, &phone.username),
        (36, &phone.username),
        (34, &phone.password),
        (47, &phone.realm),
        (48, &format!("{host}:{port}")),
        (33, MAILBOX),
        (212, protocol),
        (237, url.trim_end_matches('/')),
    ] {
        set(number, value);
    }
    for lamp in &phone.lamps {
        // 11 is a lamp, 0 the first account.
        let key = lamp.key - 1;
        set(1363 + 2 * key, "11");
        set(1364 + 2 * key, "0");
        set(1465 + 2 * key, &lamp.label);
        set(1466 + 2 * key, &lamp.watches);
    }
    text + "</config>\n</gs_provision>\n"
}

fn snom(phone: &Phone) -> String {
    let (host, port) = phone.switch();
    let mut text = format!("{XML}<settings>\n<phone-settings>\n");
    for (name, value) in [
        ("user_active", "on"),
        ("user_realname", &phone.name),
        ("user_idle_text", &phone.name),
        ("user_name", &phone.username),
        ("user_pname", &phone.username),
        ("user_pass", &phone.password),
        ("user_host", &phone.realm),
        ("user_outbound", &format!("{host}:{port}")),
        ("user_mailbox", MAILBOX),
    ] {
        let _ = writeln!(text, "<{name} idx=\"1\" perm=\"R\">{}</{name}>", escaped(value));
    }
    let url = escaped(phone.url.trim_end_matches('/'));
    let _ = writeln!(text, "<setting_server perm=\"RW\">{url}</setting_server>");
    text.push_str("</phone-settings>\n<functionKeys>\n");
    for lamp in &phone.lamps {
        let value = escaped(&format!("blf sip:{}@{}|{}", lamp.watches, phone.realm, lamp.pickup()));
        let (key, label) = (lamp.key - 1, escaped(&lamp.label));
        let _ = writeln!(
            text,
            "<fkey idx=\"{key}\" context=\"active\" label=\"{label}\" perm=\"R\">{value}</fkey>"
        );
    }
    text + "</functionKeys>\n</settings>\n"
}

fn polycom(phone: &Phone) -> String {
    let (host, port) = phone.switch();
    let mut text = format!("{XML}<polycomConfig\n");
    let mut set = |name: &str, value: &str| {
        let _ = writeln!(text, "{name}=\"{}\"", escaped(value));
    };
    for (name, value) in [
        ("reg.1.displayName", phone.name.as_str()),
        ("reg.1.label", &phone.name),
        ("reg.1.address", &phone.username),
        ("reg.1.auth.userId", &phone.username),
        ("reg.1.auth.password", &phone.password),
        ("reg.1.server.1.address", &phone.realm),
        ("reg.1.server.1.port", port),
        ("reg.1.outboundProxy.address", host),
        ("reg.1.outboundProxy.port", port),
        ("msg.mwi.1.callBackMode", "contact"),
        ("msg.mwi.1.callBack", MAILBOX),
        ("call.directedCallPickupString", "**"),
        ("device.set", "1"),
        ("device.prov.serverName.set", "1"),
        ("device.prov.serverName", phone.url.trim_end_matches('/')),
        ("attendant.reg", "1"),
    ] {
        set(name, value);
    }
    // These phones put the lamps on the first free keys.
    for (place, lamp) in phone.lamps.iter().enumerate() {
        let name = |part| format!("attendant.resourceList.{}.{part}", place + 1);
        set(&name("address"), &format!("sip:{}@{}", lamp.watches, phone.realm));
        set(&name("label"), &lamp.label);
        set(&name("type"), "normal");
    }
    text + "/>\n"
}

#[cfg(test)]
mod tests {
    use super::super::phone::Lamp;
    use super::*;

    fn phone() -> Phone {
        Phone {
            name: "Conan \"O'Brien\" <1>\nx".into(),
            username: "101".into(),
            password: "a&b<c".into(),
            realm: "office.example".into(),
            switch: "192.0.2.10".into(),
            url: "https://fipple.example:8000/provision/a/d.k/".into(),
            lamps: vec![Lamp { key: 2, watches: "102".into(), label: "Bob".into() }],
        }
    }

    #[test]
    fn each_brand_gets_the_login_and_the_lamps_in_its_own_format() {
        let has = |brand: Brand, name: &str, parts: &[&str]| {
            let file = brand.file(&phone(), name).unwrap();
            if brand != Brand::Yealink {
                roxmltree::Document::parse(&file.text).unwrap();
            }
            for part in parts {
                assert!(file.text.contains(part), "{brand:?}: {part}\n{}", file.text);
            }
        };
        has(
            Brand::Yealink,
            "805ec0aabbcc.cfg",
            &[
                "account.1.password = a&b<c\n",
                "account.1.sip_server.1.address = office.example\n",
                "account.1.outbound_proxy.1.address = 192.0.2.10\n",
                "account.1.label = Conan \"O'Brien\" <1>x\n",
                "linekey.2.value = 102\n",
                "linekey.2.extension = **102\n",
            ],
        );
        has(
            Brand::Grandstream,
            "cfg000b82aabbcc.xml",
            &[
                "<P34>a&amp;b&lt;c</P34>",
                "<P48>192.0.2.10:5060</P48>",
                "<P212>2</P212>",
                "<P237>fipple.example:8000/provision/a/d.k</P237>",
                "<P1365>11</P1365>",
                "<P1468>102</P1468>",
            ],
        );
        has(
            Brand::Snom,
            "snomD785-000413AABBCC.htm",
            &[
                "user_host idx=\"1\" perm=\"R\">office.example<",
                ">blf sip:102@office.example|**102<",
            ],
        );
        has(Brand::Polycom, "0004F2AABBCC.cfg", &["CONFIG_FILES=\"0004f2aabbcc-fipple.cfg\""]);
        has(
            Brand::Polycom,
            "0004f2aabbcc-fipple.cfg",
            &[
                "reg.1.address=\"101\"",
                "attendant.resourceList.1.address=\"sip:102@office.example\"",
            ],
        );
        assert_eq!(Brand::Polycom.file(&phone(), "0004f2aabbcc-directory.xml"), None);
        assert_eq!(Brand::Grandstream.file(&phone(), "cfg000b82aabbcc"), None);
    }

    #[test]
    fn the_brand_follows_from_the_mac_address_unless_it_is_named() {
        let device = |value: Value| value.as_object().unwrap().clone();
        let named = device(serde_json::json!({ "provision": { "endpoint_brand": "Snom" } }));
        assert_eq!(Brand::of(&named, "805ec0aabbcc"), Some(Brand::Snom));
        assert_eq!(Brand::of(&Map::new(), "805ec0aabbcc"), Some(Brand::Yealink));
        assert_eq!(Brand::of(&Map::new(), "aabbccddeeff"), None);
    }
}
