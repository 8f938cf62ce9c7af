//! Programs hear what happens to calls at any node, whichever is attached to the switch, and
//! continue at another one. A tenant hears of its own calls only.

use std::net::TcpStream;
use std::time::Duration;

use fipple_emulator::Config;
use fipple_emulator::far_end::Act;
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};
use tungstenite::{Message, WebSocket, client};

use crate::http::listen;
use crate::office::{Office, dial, wait_for};

/// Opens a WebSocket, as clients of Kazoo do.
fn connect(node: &NodeProcess) -> WebSocket<TcpStream> {
    let address = node.client.address;
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    client(format!("ws://{address}/v2/events"), stream).unwrap().0
}

fn read(socket: &mut WebSocket<TcpStream>) -> Value {
    loop {
        if let Message::Text(text) = socket.read().unwrap() {
            return serde_json::from_str(text.as_str()).unwrap();
        }
    }
}

#[test]
fn programs_hear_what_happens_to_calls() {
    let playback = Duration::from_millis(100);
    let config = Config { default_playback: playback, ..TestSwitch::with_phones("fs1") };
    let switch = TestSwitch::start_with(config, 13);
    let cluster = TestCluster::start(3, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let [own, other] =
        [("first", 7_091), ("second", 7_093)].map(|(name, port)| Office::found(node, name, port));
    let path = format!("/v2/accounts/{}/api_keys", own.account);
    let key = node.client.send("PUT", &path, &json!({ "data": { "name": "CRM" } }).to_string());
    let key = key.unwrap().body["data"]["api_key"].as_str().unwrap().to_owned();
    let body = json!({ "data": { "api_key": key } }).to_string();
    let token = node.client.send("PUT", "/v2/api_auth", &body).unwrap().body["auth_token"].clone();
    for phone in [&own.phones[0], &other.phones[0]] {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }

    // At least one of them is not attached to the switch.
    let mut all: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| listen(node, &node.client.token, "format=lines&event=channel_destroy"))
        .collect();
    let parts = "format=lines&event=channel_create,channel_answer,channel_destroy";
    let mut tenant = listen(node, token.as_str().unwrap(), parts);
    let mut socket = connect(&cluster.nodes[2]);
    let mut subscribe = |token: &Value, account: &str| {
        let data = json!({ "account_id": account, "binding": "call.CHANNEL_ANSWER.*" });
        let message = json!({ "action": "subscribe", "auth_token": token, "data": data });
        socket.send(Message::text(message.to_string())).unwrap();
        read(&mut socket)
    };
    eventually("the node knows the session", || {
        let answer = subscribe(&token, &own.account);
        if answer["status"] == "success" { Ok(()) } else { Err(answer.to_string()) }
    });
    assert_eq!(subscribe(&token, &other.account)["status"], "error");
    // Until all nodes know who listens.
    std::thread::sleep(Duration::from_secs(1));
    let calls = [&other, &own].map(|office| {
        let call = dial(&switch, &office.phones[0], "199");
        wait_for(&switch, &call, "record");
        switch.act(&call, Act::HangsUp).unwrap();
        call
    });
    for events in &mut all {
        for (call, office) in calls.iter().zip([&other, &own]) {
            let event = events.next().unwrap();
            assert_eq!(event["call_id"], **call);
            assert_eq!(event["account_id"], office.account);
            assert_eq!((&event["from"], &event["to"]), (&json!("101"), &json!("199")));
        }
    }
    let mut last = Value::Null;
    for name in ["channel_create", "channel_answer", "channel_destroy"] {
        last = tenant.next().unwrap();
        assert_eq!((&last["event"], &last["call_id"]), (&json!(name), &json!(*calls[1])));
    }
    let event = read(&mut socket);
    assert_eq!((&event["action"], &event["name"]), (&json!("event"), &json!("CHANNEL_ANSWER")));
    assert_eq!(event["data"]["call_id"], *calls[1]);

    // A program that was away continues at another node.
    drop(tenant);
    let call = dial(&switch, &own.phones[0], "199");
    wait_for(&switch, &call, "record");
    switch.log_in(&own.phones[1]);
    switch.act(&call, Act::HangsUp).unwrap();
    let after = format!("{parts},device_registered&after={}", last["id"].as_str().unwrap());
    let again = listen(&cluster.nodes[1], token.as_str().unwrap(), &after);
    let names: Vec<_> = again.take(4).map(|event| event["event"].clone()).collect();
    let all = ["channel_create", "channel_answer", "device_registered", "channel_destroy"];
    assert_eq!(names, all);
    let mut socket = connect(&cluster.nodes[1]);
    let answered = "call.CHANNEL_ANSWER.*";
    let data = json!({ "account_id": own.account, "binding": answered, "after": last["id"] });
    let message = json!({ "action": "subscribe", "auth_token": token, "data": data });
    socket.send(Message::text(message.to_string())).unwrap();
    assert_eq!(read(&mut socket)["status"], "success");
    assert_eq!(read(&mut socket)["data"]["call_id"], *call);

    let foreign = format!("/v2/events?account={}", other.account);
    let refused = node.client.with_token(token.as_str().unwrap()).get(&foreign).unwrap();
    assert_eq!(refused.status, 403);
}

#[test]
fn programs_hear_of_a_gap_if_the_switch_never_answers_again() {
    let switch = TestSwitch::start(14);
    let cluster = TestCluster::start(1, &[&switch]);
    let node = &cluster.nodes[0];
    let events = listen(node, &node.client.token, "format=lines&event=channel_create");
    let mut names = events.map(|event| event["event"].clone());
    switch.inbound_call("park");
    // Attaching reports a gap too.
    assert!(names.any(|name| name == "channel_create"));
    let _frozen = switch.freeze();
    // The node keeps an idle connection alive, so reading never times out.
    let (sender, next) = std::sync::mpsc::channel();
    std::thread::spawn(move || sender.send(names.next()));
    assert_eq!(next.recv_timeout(Duration::from_secs(30)), Ok(Some(json!("missed"))));
}
