use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use fipple_services::managed::report::{Listener, Profile};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::copy::{Copy, Legs, flows};
use super::leg::Leg;
use super::restoring::calls;
use super::row::{Fate, Occasion, Route, cdr, row};
use super::{farewell, stand_in};

const NOW_MS: u64 = 1_798_000_000_000;
const KEY: &str = "AES_CM_128_HMAC_SHA1_80 inline:0123456789012345678901234567890123456789";

/// An answered call from a phone over UDP, with some variables or headers changed.
fn leg(uuid: &str, changes: Value) -> Leg {
    let mut dump = json!({
        "Unique-ID": uuid, "Answer-State": "answered", "Call-Direction": "inbound",
        "Caller-Channel-Created-Time": format!("{}000", NOW_MS - 60_000),
        "Caller-Channel-Answered-Time": format!("{}000", NOW_MS - 50_000),
        "Caller-Caller-ID-Name": "Smith & <Sons>\n",
        "variable_uuid": uuid, "variable_fipple_epoch": "3", "variable_fipple_run": "2:3",
        "variable_sofia_profile_name": "internal", "variable_sip_call_id": "id",
        "variable_sip_full_via": "SIP/2.0/UDP 10.0.0.7:5060;branch=z9hG4bK1;rport=5060",
        "variable_sip_full_from": "<sip:101@a>;tag=phone",
        "variable_sip_full_to": "<sip:102@a>;tag=switch",
        "variable_sip_network_ip": "10.0.0.7", "variable_sip_network_port": "5060",
        "variable_rtp_local_sdp_str": "m=audio 16384 RTP/AVP 0\r\n",
    });
    for (name, value) in changes.as_object().unwrap() {
        let prefix = if name.contains('-') { "" } else { "variable_" };
        dump[format!("{prefix}{name}")] = value.clone();
    }
    Leg::read(&dump.to_string()).unwrap()
}

fn legs(all: impl IntoIterator<Item = Leg>) -> Legs {
    all.into_iter().map(|leg| (leg.uuid().to_owned(), Arc::new(leg))).collect()
}

/// Such as `a+b c! d`: two who talk, one who is hung up, and one who waits.
fn plan(legs: &Legs, failures: u32) -> String {
    let word = |(leg, fate): &(&Leg, Fate<'_>)| {
        format!("{}{}", leg.uuid(), if *fate == Fate::Ends { "!" } else { "" })
    };
    let calls = calls(legs, failures);
    let calls = calls.iter().map(|call| call.iter().map(word).collect::<Vec<_>>().join("+"));
    calls.collect::<Vec<_>>().join(" ")
}

fn restored(leg: &Leg, now_ms: u64) -> String {
    let occasion = Occasion { own: vec![[10, 0, 0, 5].into()], now_ms, term: 4 };
    row(leg, Fate::Waits, Route::Peer(leg.peer().unwrap()), &occasion).unwrap()
}

fn variable(row: &str, name: &str) -> Option<String> {
    let document = roxmltree::Document::parse(row).unwrap();
    let text = document.descendants().find(|node| node.has_tag_name(name))?.text()?;
    Some(percent_decode_str(text).decode_utf8().unwrap().into_owned())
}

#[test]
fn emergency_calls_come_first_and_a_crash_loop_ends_them_last() {
    let called = |uuid, caller| leg(uuid, json!({ "bridge_to": caller, "fipple_epoch": null }));
    let all = legs([
        leg("a", json!({ "Caller-Channel-Created-Time": "1" })),
        called("b", "c"),
        leg("c", json!({ "bridge_to": "b" })),
        leg("x", json!({ "bridge_to": "y", "fipple_emergency_number": "911" })),
        called("y", "x"),
    ]);
    let expected = ["x+y a c+b", "x+y a c+b", "x+y a! c!+b!", "x!+y! a! c!+b!", ""];
    assert_eq!([0, 1, 2, 3, 4].map(|failures| plan(&all, failures)), expected);
}

#[test]
fn a_party_whose_call_cannot_continue_is_hung_up() {
    let all = legs([
        leg("browser", json!({ "bridge_to": "desk", "sip_full_via": "SIP/2.0/WSS x.invalid" })),
        leg("desk", json!({ "bridge_to": "browser" })),
        leg("fax", json!({ "current_application": "rxfax" })),
        leg("probe", json!({ "fipple_epoch": null })),
        leg("ringing", json!({ "Answer-State": "ringing" })),
        leg("unacknowledged", json!({ "sip_full_to": "<sip:102@a>" })),
    ]);
    assert_eq!(plan(&all, 0), "desk! fax! probe!");
}

#[test]
fn the_dialog_keeps_its_ends_whoever_sent_the_last_request() {
    let (phone, switch) = ("<sip:101@a>;tag=phone", "<sip:102@a>;tag=switch");
    let own = json!({
        "sip_full_via": "SIP/2.0/UDP 10.0.0.5;rport", "sip_full_from": switch, "sip_full_to": phone,
    });
    let beside = json!({
        "sip_full_via": "SIP/2.0/UDP 10.0.0.5:5070", "sip_network_ip": "10.0.0.5",
        "sip_network_port": "5070",
    });
    for changes in [json!({}), own, beside] {
        let row = restored(&leg("a", changes), NOW_MS);
        let ends = ["from", "to"].map(|end| variable(&row, &format!("sip_force_full_{end}")));
        assert_eq!(ends.map(Option::unwrap), [switch, phone]);
    }
}

#[test]
fn a_waiting_caller_is_free_for_the_next_step_under_a_higher_epoch() {
    let row = restored(&leg("a", json!({})), NOW_MS);
    let found = ["fipple_epoch", "fipple_run", "fipple_leg_term"].map(|it| variable(&row, it));
    assert_eq!(found, [Some("103".into()), None, Some("4".into())]);
    assert!(!row.contains('\n') && row.contains("Smith &amp; &lt;Sons>"));
}

#[test]
fn srtp_keeps_its_key_until_the_counter_may_have_rolled_over() {
    let secure = leg(
        "a",
        json!({
            "rtp_has_crypto": "AES_CM_128_HMAC_SHA1_80",
            "rtp_local_sdp_str": format!("a=crypto:7 {KEY}\r\n"),
            "srtp_remote_audio_crypto_key": format!("1 {KEY}"),
        }),
    );
    let [young, old] = [0, 900_000].map(|later_ms| restored(&secure, NOW_MS + later_ms));
    assert_eq!(variable(&young, "rtp_last_audio_local_crypto_key"), Some(format!("7 {KEY}")));
    assert_eq!(variable(&old, "rtp_secure_media").unwrap(), "mandatory:AES_CM_128_HMAC_SHA1_32");
    let mut often = secure.clone();
    often.variables.insert("fipple_srtp_recoveries".into(), "7".into());
    assert_eq!(variable(&young, "fipple_srtp_recoveries").unwrap(), "1");
    assert!(variable(&restored(&often, NOW_MS), "rtp_secure_media").is_some());
    assert!(!cdr(&secure, NOW_MS, 0).contains("0123456789"));
}

#[test]
fn a_tls_phone_behind_a_nat_has_to_connect_by_itself() {
    let route = |contact: &str, port: &str| {
        let changes = json!({
            "sip_full_via": "SIP/2.0/TLS 10.0.0.7", "sip_network_port": "40000",
            "sip_contact_host": contact, "sip_contact_port": port,
        });
        leg("a", changes).route().map(|route| route.port())
    };
    assert_eq!(route("10.0.0.7", "5061"), Some(5061));
    assert_eq!(route("192.168.1.2", "5061"), None);
    let line = |transport| {
        format!(
            "core.registrations\tnetwork_ip=10.0.0.7\tnetwork_port=9\tnetwork_proto={transport}\t\
             url=sofia/internal/sip:101@x"
        )
    };
    let tables = BTreeSet::from(["udp", "tls"].map(line));
    let found: Vec<_> = flows(&tables).map(|flow| (flow.peer, flow.is_tls)).collect();
    assert_eq!(found, [(SocketAddr::from(([10, 0, 0, 7], 9)), true)]);
}

#[test]
fn the_connection_of_a_call_counts_without_a_registration() {
    let over = |uuid, transport, profile| {
        let via = format!("SIP/2.0/{transport} 10.0.0.7");
        leg(uuid, json!({ "sip_full_via": via, "sofia_profile_name": profile }))
    };
    let listener = |profile, sip_port| Listener {
        profile,
        address: [10, 0, 0, 5].into(),
        sip_port,
        tls_port: Some(sip_port + 1),
        wss_port: None,
    };
    let calls =
        [over("a", "UDP", "internal"), over("b", "TLS", "internal"), over("c", "TCP", "external")];
    let copy = Copy { legs: legs(calls), ..Copy::default() };
    let found =
        copy.connections(&[listener(Profile::Phones, 5060), listener(Profile::Trunks, 5080)]);
    let peer = SocketAddr::from(([10, 0, 0, 7], 5060));
    assert_eq!(found, [(5061, peer), (5080, peer)].into());
}

#[test]
fn the_stand_in_answers_with_the_phones_media() {
    let phone = json!({
        "remote_media_ip": "203.0.113.9", "remote_media_port": "7000",
        "srtp_remote_audio_crypto_key": "1 theirs",
    });
    let offer =
        "c=IN IP4 10.0.0.5\r\nm=audio 16384 RTP/SAVP 0 101\r\na=crypto:1 ours\r\na=ptime:20";
    assert_eq!(
        stand_in::answer(&leg("a", phone), offer).unwrap(),
        "c=IN IP4 203.0.113.9\r\nm=audio 7000 RTP/SAVP 0 101\r\na=crypto:1 theirs\r\na=ptime:20\r\n"
    );
}

#[test]
fn a_cancel_matches_the_invite_and_so_has_no_tag_of_the_phones() {
    let called = json!({ "Call-Direction": "outbound", "sip_req_uri": "102@b", "sip_cseq": "7" });
    let cancel = farewell::last_words(&leg("a", called)).unwrap();
    assert!(cancel.starts_with("CANCEL sip:102@b SIP/2.0\r\n"), "{cancel}");
    assert!(
        cancel.contains("\r\nTo: <sip:102@a>\r\nCall-ID: id\r\nCSeq: 7 CANCEL\r\n"),
        "{cancel}"
    );
}

#[test]
fn a_leg_keeps_its_first_number_through_transfers() {
    let readings = ["+4930123", "102", "102", "103"]
        .map(|number| leg("a", json!({ "Caller-Destination-Number": number })));
    let last = readings.into_iter().reduce(|known, mut new| {
        new.keep_first_parties(&known);
        new
    });
    let row = restored(&last.unwrap(), NOW_MS);
    assert_eq!(variable(&row, "fipple_first_called_a").as_deref(), Some("+4930123"));
}
