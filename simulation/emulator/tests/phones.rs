//! Phones of accounts: what the switch asks nodes about them, who may log in, and who rings. The
//! expected values are those of a real FreeSWITCH 1.10.12, prepared by `fipple switch install`.
#![allow(clippy::unwrap_used, reason = "it is test code, which clippy sees only in #[test]")]

use crate::common::{Bench, FIRST, fixture, percent_decode};
use fipple_emulator::far_end::Act;
use fipple_emulator::registrar::Phone;
use fipple_emulator::{Binding, Config, ConnectionId, InboundCall, Input, Time};

const REALM: &str = "acme.example";

/// A switch that asks one node, or two.
fn bench(nodes: usize) -> Bench {
    let binding = |node| Binding::new(format!("node{node}:8000"), "fs1", "ClueCon");
    let config = Config::with_phones((1..=nodes).map(binding).collect());
    let mut bench = Bench::connected(config);
    bench.say(FIRST, "auth ClueCon\n\nevent plain ALL");
    bench.take(FIRST);
    bench
}

fn phone(user: &str) -> Phone {
    Phone { port: 7000, ..Phone::new(user, REALM).with_password("secret") }
}

/// What a node says about a user with the password `secret`.
fn user(name: &str) -> String {
    let hash = md5::compute(format!("{name}:{REALM}:secret"));
    format!(
        "<document type=\"freeswitch/xml\"><section name=\"directory\">\n\
         <domain name=\"{REALM}\">\n<user id=\"{name}\" cacheable=\"true\">\n<params>\n\
         <param name=\"a1-hash\" value=\"{hash:x}\"/>\n\
         <param name=\"dial-string\" value=\"${{sofia_contact(*/dev{name}*acme)}}\"/>\n\
         <param name=\"sip-force-extension\" value=\"dev{name}*acme\"/>\n</params>\n<variables>\n\
         <variable name=\"fipple_account\" value=\"acme\"/>\n\
         <variable name=\"fipple_device\" value=\"dev{name}\"/>\n\
         <variable name=\"user_context\" value=\"fipple_phones\"/>\n\
         <variable name=\"force_transfer_context\" value=\"fipple_phones\"/>\n\
         </variables>\n</user>\n</domain>\n</section></document>\n"
    )
}

/// A node takes the switch's connection and gives this answer; returns the request.
fn answer(bench: &mut Bench, number: u64, xml: &str) -> String {
    let id = ConnectionId(100 + number);
    bench.answer_connect(id);
    let request = String::from_utf8(bench.take(id)).unwrap();
    let answer = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{xml}", xml.len());
    bench.write(id, answer.as_bytes());
    assert!(bench.is_closed(id));
    request
}

/// A phone that has logged in.
fn registered(bench: &mut Bench, name: &str) {
    bench.switch.log_in(bench.now, &phone(name));
    bench.collect();
    if !bench.wanted.is_empty() {
        answer(bench, name.parse().unwrap(), &user(name));
    }
    assert_eq!(bench.replies.pop().unwrap().status, 200);
}

/// Fields of a form. Values that differ from run to run are left out.
fn fields(form: &str) -> Vec<(String, String)> {
    const CHANGING: [&str; 15] = [
        "Core-UUID",
        "FreeSWITCH-Hostname",
        "Event-Date-Local",
        "Event-Date-GMT",
        "Event-Date-Timestamp",
        "Event-Sequence",
        "sip_user_agent",
        "sip_auth_nonce",
        "sip_auth_cnonce",
        "sip_auth_response",
        "sip_contact_user",
        "sip_call_id",
        "client_port",
        "FreeSWITCH-IPv4",
        "FreeSWITCH-IPv6",
    ];
    let pairs = form.split('&').map(|field| field.split_once('=').unwrap());
    let shown = |name: &str, value: &str| {
        if CHANGING.contains(&name) { String::new() } else { percent_decode(value) }
    };
    pairs.map(|(name, value)| (name.to_owned(), shown(name, value))).collect()
}

#[test]
fn nodes_are_asked_as_by_a_real_switch() {
    let mut bench = bench(1);
    let recorded = |name: &str| {
        let form = fixture(&format!("phones/{name}.form"));
        fields(String::from_utf8(form).unwrap().trim_end())
    };
    let asked = |request: &str| {
        let (head, form) = request.split_once("\r\n\r\n").unwrap();
        assert!(head.starts_with("POST /fetch HTTP/1.1\r\nHost: node1:8000\r\n"), "{head}");
        assert!(head.contains(&format!("\r\nContent-Length: {}\r\n", form.len())), "{head}");
        fields(form)
    };
    bench.switch.log_in(bench.now, &phone("101"));
    bench.collect();
    let request = answer(&mut bench, 1, "");
    assert_eq!(asked(&request), recorded("register"));
    bench.switch.call_from(bench.now, &phone("101"), InboundCall::new("101", "500"));
    bench.collect();
    let request = answer(&mut bench, 2, "");
    assert_eq!(asked(&request), recorded("call"));
    bench.say(FIRST, &format!("bgapi originate user/102@{REALM} &park()"));
    let request = answer(&mut bench, 3, "");
    assert_eq!(asked(&request), recorded("call_to_a_phone"));
}

#[test]
fn a_phone_registers_with_its_password_under_the_name_that_the_directory_gives_it() {
    let mut bench = bench(1);
    registered(&mut bench, "101");
    let events = bench.events();
    let told =
        events.iter().find(|event| event.get("Event-Subclass") == "sofia::register").unwrap();
    assert_eq!((told.get("from-user"), told.get("username")), ("dev101*acme", "101"));
    assert_eq!(told.get("fipple_device"), "dev101");
    let rows = bench.ask("api show registrations");
    assert!(rows.contains("\ndev101*acme,lab.local,"), "{rows}");
    // The directory's answer is kept, so no node is asked.
    let wrong = phone("101").with_password("guessed");
    bench.switch.log_in(bench.now, &wrong);
    bench.collect();
    assert_eq!((bench.replies.pop().unwrap().status, bench.wanted.len()), (403, 0));
    assert_eq!(bench.ask(&format!("api xml_flush_cache id 101 {REALM}")), "+OK cleared 1 entry\n");
    bench.switch.log_in(bench.now, &wrong);
    bench.collect();
    answer(&mut bench, 2, &user("101"));
    assert_eq!(bench.replies.pop().unwrap().status, 403);
    bench.ask("api sofia profile internal flush_inbound_reg dev101*acme@lab.local");
    assert_eq!(bench.ask("api show registrations count"), "\n0 total.\n");
}

#[test]
fn a_node_that_does_not_answer_is_passed_over_and_at_last_the_copy_counts() {
    let mut bench = bench(2);
    bench.switch.log_in(bench.now, &phone("101"));
    bench.collect();
    assert_eq!(bench.wanted[0].1, "node1:8000");
    bench.answer_connect(ConnectionId(100));
    bench.wait_ms(2_000);
    assert!(bench.is_closed(ConnectionId(100)));
    assert_eq!(bench.wanted[0].1, "node2:8000");
    answer(&mut bench, 1, &user("101"));
    assert_eq!(bench.replies.pop().unwrap().status, 200);
    // As the attached node does it.
    let text = user("102").replace("cacheable=\"true\"", "");
    let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
    let script = "api lua fipple_phones.lua";
    assert_eq!(bench.ask(&format!("{script} add acme 0 {hex}")), "+OK\n");
    assert_eq!(bench.ask(&format!("{script} end acme {}", text.len())), "+OK\n");
    assert_eq!(bench.ask("api reloadxml"), "+OK [Success]\n");
    bench.switch.log_in(bench.now, &phone("102"));
    for _ in 0..2 {
        bench.collect();
        let (request, _) = bench.wanted.remove(0);
        bench.switch.handle(bench.now, Input::ConnectFailed(request));
    }
    bench.collect();
    assert_eq!(bench.replies.pop().unwrap().status, 200);
}

#[test]
fn the_script_lists_the_registrations_of_one_account() {
    let mut bench = bench(1);
    registered(&mut bench, "101");
    registered(&mut bench, "102");
    let mut rows = |command: &str| {
        serde_json::from_str::<serde_json::Value>(&bench.ask(command)).unwrap()["rows"].clone()
    };
    let all = rows("api show registrations as json");
    let (_, account) = all[1]["reg_user"].as_str().unwrap().split_once('*').unwrap();
    assert_eq!(rows(&format!("api lua fipple_phones.lua registered {account}")), all);
    let other = format!("api lua fipple_phones.lua registered {}", &account[1..]);
    assert_eq!(rows(&other), serde_json::json!([]));
    let mut short = all.clone();
    for row in short.as_array_mut().unwrap() {
        let kept = ["reg_user", "network_ip", "network_port"];
        row.as_object_mut().unwrap().retain(|name, _| kept.contains(&name.as_str()));
    }
    assert_eq!(rows("api lua fipple_phones.lua addresses"), short);
}

/// The last call that a phone has made, and a variable of it.
fn variable(bench: &mut Bench, uuid: &str, name: &str) -> String {
    bench.ask(&format!("api uuid_getvar {uuid} {name}"))
}

#[test]
fn a_phones_call_carries_what_the_directory_says_and_rings_the_other_phone() {
    let mut bench = bench(1);
    registered(&mut bench, "101");
    registered(&mut bench, "102");
    bench.switch.call_from(bench.now, &phone("101"), InboundCall::new("liar", "102"));
    bench.collect();
    let reply = bench.replies.pop().unwrap();
    let call = reply.call.unwrap();
    for (name, value) in [
        ("fipple_flow", "account"),
        ("fipple_format", "3"),
        ("fipple_account", "acme"),
        ("fipple_device", "dev101"),
        ("fipple_realm", REALM),
        ("fipple_context", "fipple_phones"),
        ("caller_id_number", "101"),
        ("channel_name", "sofia/internal/101@acme.example"),
    ] {
        assert_eq!(variable(&mut bench, &call, name), value, "{name}");
    }
    let dial = format!("{{force_transfer_context=fipple_phones}}user/102@{REALM}");
    bench.execute(&call, "bridge", &dial, "");
    bench.wait_ms(300);
    let leg = variable(&mut bench, &call, "bridge_to");
    for (name, value) in [
        ("channel_name", "sofia/internal/102@127.0.0.1:7000"),
        ("dialed_user", "102"),
        ("fipple_device", "dev102"),
        ("fipple_call", &call),
    ] {
        assert_eq!(variable(&mut bench, &leg, name), value, "{name}");
    }
    // The callee transfers the caller: the dialplan for phones takes the call again.
    bench.switch.far_end_does(bench.now, &leg, Act::Transfers("103".into())).unwrap();
    bench.collect();
    assert_eq!(variable(&mut bench, &call, "destination_number"), "103");
    assert_eq!(variable(&mut bench, &call, "context"), "fipple_phones");
    assert_eq!(variable(&mut bench, &call, "fipple_done"), "0");
    // Its record waits on the switch when the leg is over.
    bench.wait_ms(100);
    let names = bench.ask("api lua fipple_records.lua list 10");
    assert_eq!(names, format!("+OK\n{leg}.cdr.json\n"));
    let record = bench.ask(&format!("api lua fipple_records.lua read {leg}.cdr.json"));
    let record = record.trim_start_matches("+OK\n").split_once(" whole ").unwrap().1;
    let record: serde_json::Value = serde_json::from_str(record).unwrap();
    assert_eq!(record["variables"]["fipple_device"], "dev102");
    assert_eq!(bench.ask(&format!("api lua fipple_records.lua delete {leg}.cdr.json")), "+OK\n");
    assert_eq!(bench.ask("api lua fipple_records.lua list 10"), "+OK\n");
}

#[test]
fn a_carriers_call_is_transferred_only_if_its_number_has_to_be_cut() {
    let ways = [("public", "telco"), ("fipple_carriers", "telco"), ("public", "")];
    for (context, gateway) in ways {
        for (dialled, is_transferred) in [("911", false), ("911;npdi=yes", true)] {
            let mut bench = bench(1);
            bench.ask("api global_setvar fipple_carriers=127.0.0.1/32");
            let variables = [("sip_gateway", gateway), ("sip_req_host", REALM)];
            let call = InboundCall {
                context: context.into(),
                variables: variables.map(|(name, value)| (name.into(), value.into())).into(),
                ..InboundCall::new("+491701111111", dialled)
            };
            let call = bench.switch.inbound_call(bench.now, &call).unwrap().to_string();
            bench.wait_ms(100);
            for (name, value) in [
                ("current_application", "park"),
                ("destination_number", "911"),
                ("fipple_carrier", if gateway.is_empty() { "127.0.0.1" } else { gateway }),
                ("fipple_realm", REALM),
                ("fipple_flow", "account"),
                ("fipple_epoch", "0"),
                ("fipple_done", "0"),
                ("fipple_context", "fipple_phones"),
                ("force_transfer_context", "fipple_phones"),
            ] {
                assert_eq!(variable(&mut bench, &call, name), value, "{context} {dialled} {name}");
            }
            assert_eq!(variable(&mut bench, &call, "rdnis") != "_undef_", is_transferred);
            // No node takes the call.
            bench.wait_ms(11_000);
            let place = variable(&mut bench, &call, "destination_number");
            assert_eq!(place, "fipple_fallback", "{context} {dialled}");
        }
    }
}

#[test]
fn who_is_not_registered_or_not_known_is_absent() {
    let mut bench = bench(1);
    registered(&mut bench, "101");
    for (name, xml, cause) in
        [("102", user("102"), "USER_NOT_REGISTERED"), ("999", String::new(), "SUBSCRIBER_ABSENT")]
    {
        bench.take(FIRST);
        bench.say(FIRST, &format!("api originate user/{name}@{REALM} &park()"));
        answer(&mut bench, name.parse().unwrap(), &xml);
        let text = String::from_utf8(bench.take(FIRST)).unwrap();
        assert!(text.contains(&format!("-ERR {cause}\n")), "{text}");
    }
}

#[test]
fn emergency_calls_go_to_the_gateway_while_no_node_runs() {
    let mut bench = bench(1);
    registered(&mut bench, "101");
    bench.now = Time(bench.now.0);
    bench.switch.call_from(bench.now, &phone("101"), InboundCall::new("101", "911"));
    bench.collect();
    let call = bench.replies.pop().unwrap().call.unwrap();
    bench.wait_ms(300);
    let leg = variable(&mut bench, &call, "bridge_to");
    assert_eq!(variable(&mut bench, &leg, "channel_name"), "sofia/external/911@emergency");
    assert_eq!(variable(&mut bench, &call, "fipple_emergency_route"), "emergency", "by the script");
    assert_eq!(bench.wanted.len(), 0, "no node was needed");
}
