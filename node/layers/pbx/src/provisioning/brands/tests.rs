//! What the phones of each brand get.

use serde_json::{Map, json};

use super::super::clock::Clock;
use super::super::phone::{Function, Key};
use super::super::servers::Servers;
use super::super::transport::{Security, Transport};
use super::*;

fn key(place: u32, function: Function) -> Key {
    Key { place, function, target: "102".into(), label: "Bob".into() }
}

fn phone() -> Phone {
    Phone {
        pickup: "**".into(),
        name: "Conan \"O'Brien\" <1>\nx".into(),
        username: "101".into(),
        password: "a&b<c".into(),
        realm: "office.example".into(),
        transport: Transport { servers: Servers::at("192.0.2.10", None, None), security: None },
        url: "https://fipple.example:8000/provision/a/d.k/".into(),
        model: String::new(),
        language: "de".into(),
        clock: Clock::of("Europe/Berlin", 1_798_761_600_000),
        keys: vec![key(2, Function::Lamp)],
        book: vec![("Lee & Co".into(), "200".into())],
        ..Phone::default()
    }
}

fn secured(mut phone: Phone, security: Security) -> Phone {
    phone.transport.security = Some(security);
    phone
}

fn has(brand: Brand, phone: Option<&Phone>, name: &str, parts: &[&str]) -> String {
    let file = brand.file(phone, name).unwrap();
    if file.content_type == "text/xml" {
        roxmltree::Document::parse(&file.text).unwrap();
    }
    for part in parts {
        assert!(file.text.contains(part), "{brand:?}: {part}\n{}", file.text);
    }
    file.text
}

const FILES: [(Brand, &str); 4] = [
    (Brand::Yealink, "805ec0aabbcc.cfg"),
    (Brand::Grandstream, "cfg000b82aabbcc.xml"),
    (Brand::Snom, "snomD785-000413AABBCC.htm"),
    (Brand::Polycom, "0004f2aabbcc-fipple.cfg"),
];

fn each_has(phone: Option<&Phone>, parts: [&[&str]; 4]) {
    for ((brand, name), parts) in FILES.into_iter().zip(parts) {
        has(brand, phone, name, parts);
    }
}

#[test]
fn each_brand_gets_the_login_and_the_lamps_in_its_own_format() {
    let yealink = [
        "account.1.password = a&b<c\n",
        "account.1.sip_server.1.address = office.example\n",
        "account.1.outbound_proxy.1.address = 192.0.2.10\n",
        "account.1.label = Conan \"O'Brien\" <1>x\n",
        "linekey.2.value = 102\n",
        "linekey.2.extension = **\n",
    ];
    let grandstream = [
        "<P34>a&amp;b&lt;c</P34>",
        "<P48>192.0.2.10:5060</P48>",
        "<P212>2</P212>",
        "<P237>fipple.example:8000/provision/a/d.k</P237>",
        "<P1365>11</P1365>",
        "<P1468>102</P1468>",
    ];
    let snom =
        ["user_host idx=\"1\" perm=\"R\">office.example<", ">blf sip:102@office.example|**<"];
    let polycom =
        ["reg.1.address=\"101\"", "attendant.resourceList.1.address=\"sip:102@office.example\""];
    each_has(Some(&phone()), [&yealink, &grandstream, &snom, &polycom]);
    has(Brand::Polycom, None, "0004F2AABBCC.cfg", &["CONFIG_FILES=\"0004f2aabbcc-fipple.cfg\""]);
    assert_eq!(Brand::Grandstream.file(Some(&phone()), "cfg000b82aabbcc"), None);
}

#[test]
fn each_brand_gets_the_clock_and_the_language() {
    let yealink =
        ["time_zone = +1\n", "start_time = 3/5/7/2\n", "end_time = 10/5/7/3\n", "= German"];
    let grandstream = ["<P64>customize<", "<P246>MTZ-1MDT-2,M3.5.0/2,M10.5.0/3<", "<P1362>de<"];
    let snom = [">3600</utc_offset>", ">3600 03.05.07 02:00:00 10.05.07 03:00:00<", ">Deutsch<"];
    let polycom = [
        "gmtOffset=\"3600\"",
        "start.month=\"3\"",
        "stop.dayOfWeek=\"1\"",
        "stop.dayOfWeek.lastInMonth=\"1\"",
        "German_Germany",
    ];
    each_has(Some(&phone()), [&yealink, &grandstream, &snom, &polycom]);
}

#[test]
fn each_brand_leaves_dhcp_and_asks_for_changes_by_itself() {
    let without_dhcp: [&[&str]; 4] = [
        &["dhcp_option.enable = 0\n"],
        &["<P145>0<"],
        &[">redirection:stop pnp:stop dhcp:stop"],
        &["bootSrvUseOpt=\"Static\""],
    ];
    each_has(Some(&phone()), without_dhcp);
    each_has(None, without_dhcp);
    let hourly: [&[&str]; 4] = [
        &["repeat.minutes = 60\n"],
        &["<P193>60<"],
        &[">3600</settings_refresh_timer>", "/a/d.k/snom-{mac}.xml<"],
        &["polling.period=\"3600\""],
    ];
    each_has(Some(&phone()), hourly);
}

#[test]
fn each_brand_gets_the_telephone_book() {
    for (brand, name, number) in [
        (Brand::Yealink, BOOK, "<Telephone>200<"),
        (Brand::Grandstream, BOOK, "<phonenumber>200<"),
        (Brand::Snom, "snom-000413AABBCC.xml", "<number>200<"),
        (Brand::Polycom, "0004f2aabbcc-directory.xml", "<ct>200<"),
    ] {
        has(brand, Some(&phone()), name, &[">Lee &amp; Co<", number]);
    }
    assert_eq!(Brand::Polycom.file(None, "0004f2aabbcc-directory.xml"), None);
}

#[test]
fn the_keys_of_a_grandstream_follow_its_model() {
    let keys = vec![key(3, Function::Lamp), key(4, Function::Lamp), key(8, Function::SpeedDial)];
    let file = |model: &str, parts: &[&str]| {
        let phone = Phone { model: model.into(), keys: keys.clone(), ..phone() };
        has(Brand::Grandstream, Some(&phone), "cfg000b82aabbcc.xml", parts)
    };
    let small = file("GXP2130", &["<P1367>11<", "<P1369>1<", "<P23800>-1<", "<P23804>0<"]);
    assert!(!small.contains("P1377"), "that is the city for the weather");
    file("HW GXP2170 SW", &["<P1369>11<", "<P23804>10<", "<P23807>102<"]);
    file("GRP2615", &["<P1367>1<", "<P23804>0<"]);
}

#[test]
fn the_brand_follows_from_the_mac_address_unless_it_is_named() {
    let named = json!({ "provision": { "endpoint_brand": "Snom" } });
    assert_eq!(Brand::of(named.as_object().unwrap(), "805ec0aabbcc", ""), Some(Brand::Snom));
    assert_eq!(Brand::of(&Map::new(), "805ec0aabbcc", ""), Some(Brand::Yealink));
    assert_eq!(Brand::of(&Map::new(), "aabbccddeeff", "curl"), None);
    assert_eq!(Brand::of(&Map::new(), "aabbccddeeff", "Yealink SIP-T54W"), Some(Brand::Yealink));
}

#[test]
fn each_brand_keeps_its_nat_mapping_open() {
    let yealink = ["expires = 120\n", "rport = 1\n", "udp_update_time = 20\n"];
    let snom = [">120</user_expiry>", ">on</enable_rport", ">20</keepalive_interval>"];
    let polycom = ["expires=\"120\"", "rport=\"1\"", "keepalive.interval=\"20\""];
    each_has(Some(&phone()), [&yealink, &["<P32>2<", "<P52>2<", "<P84>20<"], &snom, &polycom]);
}

#[test]
fn each_brand_fails_over_and_back_and_needs_dns_only_for_tls() {
    let mut phone = phone();
    phone.transport.servers = Servers::at("192.0.2.10", Some("192.0.2.11:5070"), Some("pbx.test"));
    let plain: [&[&str]; 4] = [
        &["2.address = 192.0.2.11\n", "2.port = 5070\n", "interval = 60\n", "expires = 60\n"],
        &["<P48>192.0.2.10:5060<", "<P2333>192.0.2.11:5070<", "<P28096>1<", "<P32>1<"],
        &["idx=\"2\" perm=\"R\">192.0.2.11:5070<", ">2</user_failover", ">60</user_expiry>"],
        &[
            "Proxy.address=\"fipple.invalid\"",
            "SRV.3.name=\"_sip._udp.fipple.invalid\"",
            "SRV.3.port=\"5070\"",
            "A.2.address=\"192.0.2.11\"",
            "failBack.timeout=\"60\"",
        ],
    ];
    each_has(Some(&phone), plain);
    let tls: [&[&str]; 4] = [
        &["proxy.1.address = pbx.test\n", "proxy.1.port = 0\n", "register_on_enable = 1\n"],
        &["<P48>pbx.test<", "<P103>1<"],
        &[">pbx.test;transport=tls<"],
        &["Proxy.address=\"pbx.test\"", "Proxy.port=\"0\"", "reRegisterOn=\"1\""],
    ];
    each_has(Some(&secured(phone, Security::Tls(5061))), tls);
}

#[test]
fn each_brand_turns_encryption_on_and_off() {
    let on: [&[&str]; 4] = [
        &["proxy.1.port = 5061\n", "transport_type = 2\n", "srtp_encryption = 2\n"],
        &["<P48>192.0.2.10:5061<", "<P130>2<", "<P183>2<"],
        &[">192.0.2.10:5061;transport=tls<", ">mandatory</user_savp>"],
        &["Proxy.port=\"5061\"", "Proxy.transport=\"TLS\"", "srtp.require=\"1\""],
    ];
    each_has(Some(&secured(phone(), Security::Tls(5061))), on);
    let off: [&[&str]; 4] = [
        &["proxy.1.port = 5060\n", "transport_type = 0\n", "srtp_encryption = 0\n"],
        &["<P130>0<", "<P183>0<"],
        &[">192.0.2.10:5060<", ">off</user_savp>"],
        &["Proxy.transport=\"DNSnaptr\"", "srtp.require=\"0\""],
    ];
    each_has(Some(&secured(phone(), Security::Plain)), off);
}

#[test]
fn each_brand_dials_any_number_off_hook_after_a_pause() {
    let keys = vec![Key { target: "park+1".into(), ..key(2, Function::Lamp) }];
    each_has(
        Some(&Phone { keys, ..phone() }),
        [
            &["phone_setting.inter_digit_time = 4\n"],
            &["<P85>4</P85>", "<P290>{ x+ | ", r" | \p\a\r\k\+x+ }</P290>"],
            &["<auto_dial perm=\"RW\">5</auto_dial>"],
            &["digitmap=\"xx.T|", "timeOut=\"4|4|4\"", "impossibleMatchHandling=\"2\""],
        ],
    );
}
