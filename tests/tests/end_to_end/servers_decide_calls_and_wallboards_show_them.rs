//! A company's server decides a call, although the node that asked it dies. A wallboard made for
//! Kazoo hears of both legs.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};
use tungstenite::{Message, client};

use crate::office::{Office, dial, wait_for};

/// Waits for a request without a body. Returns its lines, and the connection for the answer.
pub(crate) fn request(server: &TcpListener) -> (Vec<String>, TcpStream) {
    server.set_nonblocking(true).unwrap();
    let (stream, _) = eventually("a node asks", || server.accept().map_err(|why| why.to_string()));
    stream.set_nonblocking(false).unwrap();
    let lines = BufReader::new(&stream).lines().map(Result::unwrap);
    (lines.take_while(|line| !line.is_empty()).collect(), stream)
}

fn put(node: &NodeProcess, account: &str, collection: &str, data: Value) -> Value {
    let (path, body) = (format!("/v2/accounts/{account}/{collection}"), json!({ "data": data }));
    let answer = node.client.send("PUT", &path, &body.to_string()).unwrap();
    assert_eq!(answer.status, 201, "{answer:?}");
    answer.body["data"].clone()
}

fn register(switch: &TestSwitch, office: &Office) {
    for phone in &office.phones {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }
}

/// An office on two nodes, whose extension 600 asks this server.
pub(crate) fn office_with_pivot(
    switch: &TestSwitch,
    cluster: &TestCluster,
) -> (Office, TcpListener) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap().to_string();
    switch.ask_nodes_of(cluster);
    let (node, office) = (&cluster.nodes[0], Office::found(&cluster.nodes[0], "pivot", 7_481));
    NodeProcess::run(node.data_directory(), &["account", "allow", "pivot", &address]);
    let data = json!({ "voice_url": format!("http://{address}/"), "req_timeout_ms": 10_000 });
    let flow = json!({ "module": "pivot", "data": data });
    let callflow =
        put(node, &office.account, "callflows", json!({ "numbers": ["600"], "flow": flow }));
    let path =
        format!("/v2/accounts/{}/callflows/{}", office.account, callflow["id"].as_str().unwrap());
    eventually("both nodes have the callflow", || cluster.nodes[1].data(&path));
    eventually("the node that has just joined has the key for passwords", || {
        let keys = cluster.nodes[1].data("/v2/backup/keys")?;
        (!keys[0].is_null()).then_some(()).ok_or(keys.to_string())
    });
    register(switch, &office);
    (office, server)
}

#[test]
fn a_server_decides_a_call_although_its_owner_dies() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 48);
    let mut cluster = TestCluster::start(2, &[&switch]);
    let (office, server) = office_with_pivot(&switch, &cluster);
    let (node, call) = (&cluster.nodes[0], dial(&switch, &office.phones[0], "600"));
    let (first, _unanswered) = request(&server);
    assert!(first[0].contains(&format!("Call-ID={call}")) && first[0].contains("To=600"));
    let channel = eventually("it has an owner", || node.data(&format!("/v2/channels/{call}")));
    let owner = cluster.index_of(channel["owner"].as_str().unwrap());
    cluster.nodes[owner].kill();

    let (second, mut stream) = request(&server);
    assert_eq!(second, first, "the same request, with the same ID");
    // Longer than an owner waits before it decides again.
    std::thread::sleep(Duration::from_secs(3));
    let steps = json!({ "module": "transfer", "data": { "target": "102" } }).to_string();
    write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{steps}", steps.len()).unwrap();
    assert!(wait_for(&switch, &call, "bridge").contains("102@"));
    assert!(server.accept().is_err(), "the server is not asked again");
}

#[test]
fn a_wallboard_gets_the_fields_of_kazoo() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 49);
    let cluster = TestCluster::start(1, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let (node, office) = (&cluster.nodes[0], Office::found(&cluster.nodes[0], "board", 7_483));
    register(&switch, &office);
    let stream = TcpStream::connect(node.client.address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    let mut socket = client(format!("ws://{}/", node.client.address), stream).unwrap().0;
    // Only the first message has the token.
    for (token, binding) in
        [(&*node.client.token, "call.CHANNEL_ANSWER.*"), ("", "doc_created.*.menu.*")]
    {
        let data = json!({ "account_id": office.account, "binding": binding });
        let message = json!({ "action": "subscribe", "auth_token": token, "data": data });
        socket.send(Message::text(message.to_string())).unwrap();
    }
    let mut all = std::iter::from_fn(|| Some(socket.read().unwrap()))
        .filter_map(|message| serde_json::from_slice::<Value>(&message.into_data()).ok())
        .filter(|message| message["action"] != "missed");
    let mut next = || all.next().unwrap();
    assert!([next(), next()].iter().all(|reply| reply["status"] == "success"));

    let menu = put(node, &office.account, "menus", json!({ "name": "Main" }));
    assert_eq!(next()["data"]["id"], menu["id"]);
    let call = dial(&switch, &office.phones[0], "102");
    let mut legs = [next()["data"].take(), next()["data"].take()];
    legs.sort_by_key(|leg| leg["call_direction"] == "outbound");
    for leg in &legs {
        assert_eq!(leg["event_name"], "CHANNEL_ANSWER");
        assert_eq!(
            (&leg["from"], &leg["to"]),
            (&json!("101@board.example"), &json!("102@board.example"))
        );
        assert_eq!(leg["custom_channel_vars"]["bridge_id"], *call, "{leg}");
    }
    assert!(legs[0]["call_id"] == *call && legs[1]["call_id"] != *call);
    let [caller, called] = legs.map(|leg| leg["custom_channel_vars"]["authorizing_id"].clone());
    assert!(caller.is_string() && called.is_string() && caller != called);
}
