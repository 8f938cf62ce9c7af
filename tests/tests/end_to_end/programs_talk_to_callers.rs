//! Real nodes carry sound between a scripted leg and a program, and reach only the addresses that
//! the account may. `tests/phones/run --only agents` has a real switch.

use std::net::{SocketAddr, TcpListener};

use fipple_audio::rtp::{Packet, Sender};
use fipple_audio::twilio::Order;
use fipple_emulator::InboundCall;
use fipple_emulator::registrar::Phone;
use fipple_tests::{AudioLeg, NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done, id};

struct Office {
    switch: TestSwitch,
    cluster: TestCluster,
    account: String,
    program: TcpListener,
    address: SocketAddr,
}

impl Office {
    fn start(seed: u64) -> Self {
        let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), seed);
        let cluster = TestCluster::start_with(1, &[&switch], &["--streams=127.0.0.1:0".to_owned()]);
        switch.ask_nodes_of(&cluster);
        let program = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = program.local_addr().unwrap();
        let account = json!({ "name": "Office", "realm": "office.example" });
        let account = id(&done(&cluster.nodes[0].client, "PUT", "/v2/accounts", &account));
        let office = Self { switch, cluster, account, program, address };
        let sip = json!({ "username": "101", "password": "a-long-secret" });
        office.done("PUT", "devices", json!({ "name": "Desk", "sip": sip }));
        let flow = json!({ "module": "stream", "data": { "url": format!("ws://{address}/") } });
        office.done("PUT", "callflows", json!({ "numbers": ["300"], "flow": flow }));
        office
    }

    fn node(&self) -> &NodeProcess {
        &self.cluster.nodes[0]
    }

    fn done(&self, method: &str, path: &str, data: Value) -> Value {
        done(&self.node().client, method, &format!("/v2/accounts/{}/{path}", self.account), &data)
    }

    fn run(&self, words: &[&str]) -> String {
        NodeProcess::run(self.node().data_directory(), words)
    }

    /// The call, its ticket, and the node's port.
    fn call(&self) -> (String, String, SocketAddr) {
        let phone = Phone::new("101", "office.example").with_password("a-long-secret");
        let call = self.switch.call_from(&phone, InboundCall::new("101", "300")).to_string();
        let (ticket, node) = AudioLeg::dialled_by(&self.switch, &call);
        (call, ticket, node)
    }
}

#[test]
fn sound_passes_in_both_directions_and_the_goodbye_is_played() {
    let office = Office::start(471);
    office.run(&["account", "allow", "Office", &office.address.to_string()]);
    let (call, ticket, node) = office.call();
    let leg = AudioLeg::dial(node, &ticket);
    let mut socket = tungstenite::accept(office.program.accept().unwrap().0).unwrap();
    leg.socket.send(&Sender::new(1).packet(&[7; 160])).unwrap();
    let mut next = || socket.read().unwrap().into_text().unwrap().to_string();
    let [connected, start] = [next(), next()].map(|text| text.parse::<Value>().unwrap());
    assert_eq!(connected["event"], "connected");
    assert_eq!(start["start"]["accountSid"], format!("AC{}", office.account));
    let parameters = &start["start"]["customParameters"];
    assert_eq!((&parameters["call_id"], &parameters["to_number"]), (&json!(call), &json!("300")));
    assert!((0..500).any(|_| Order::read(&next()) == Some(Order::Media(vec![7; 160]))));

    let goodbye = Order::Media(vec![9; 1_600]).write(start["streamSid"].as_str().unwrap());
    socket.send(goodbye.into()).unwrap();
    socket.close(None).unwrap();
    let datagrams = std::iter::repeat_with(|| leg.receive()).take(2_000).flatten();
    let sound = datagrams.map_while(|bytes| Some(Packet::read(&bytes)?.payload.to_vec()));
    assert_eq!(sound.flatten().filter(|byte| *byte == 9).count(), 1_600);
    assert_eq!(leg.reason_of_bye(), "Q.850;cause=16");
}

#[test]
fn only_a_ticket_of_the_cluster_begins_a_stream_and_only_to_an_allowed_address() {
    let office = Office::start(472);
    let (_, ticket, node) = office.call();
    let other = id(&done(&office.node().client, "PUT", "/v2/accounts", &json!({ "name": "B" })));
    let sealed = ticket.split_once('.').unwrap().1;
    for forged in
        [String::new(), format!("{other}.{sealed}"), format!("-.{sealed}"), format!("{ticket}AA")]
    {
        assert_eq!(AudioLeg::dial(node, &forged).status, 403, "{forged}");
    }

    // Neither the list for all webhooks counts, nor another port, nor another account's list.
    let is_warned = || office.run(&["status"]).contains("fipple account allow");
    assert!(!is_warned());
    office.run(&["docs", "put", "cluster", "webhooks", r#"{"allow": ["127.0.0.0/8"]}"#]);
    assert!(is_warned());
    office.run(&["account", "allow", "Office", "127.0.0.1:1"]);
    office.run(&["account", "allow", "B", &office.address.to_string()]);
    assert_eq!(AudioLeg::dial(node, &ticket).reason_of_bye(), "Q.850;cause=38");
    office.program.set_nonblocking(true).unwrap();
    assert!(office.program.accept().is_err());
    assert_eq!(office.node().counted("fipple_stream_failures_total", &[]), 1);

    let key = office.done("PUT", "api_keys", json!({ "name": "Agent" }));
    let login =
        ask(&office.node().client, "PUT", "/v2/api_auth", &json!({ "api_key": key["api_key"] }));
    let admin = office.node().client.with_token(login.body["auth_token"].as_str().unwrap());
    let path = format!("/v2/accounts/{}/allowed_addresses", office.account);
    assert_eq!(admin.get(&path).unwrap().body["data"], json!({ "addresses": ["127.0.0.1:1"] }));
    assert_eq!(ask(&admin, "POST", &path, &json!({ "addresses": [] })).status, 403);
    let network = json!({ "addresses": ["10.0.0.0/8"] });
    assert_eq!(ask(&office.node().client, "POST", &path, &network).status, 400);
}

#[test]
fn a_webhook_reaches_the_addresses_of_its_own_account() {
    let office = Office::start(473);
    let server = office.node().client.address.to_string();
    let webhook = json!({ "name": "CRM", "uri": format!("http://{server}/"), "hook": "all" });
    let test = format!("webhooks/{}/test", id(&office.done("PUT", "webhooks", webhook)));
    let problem = || office.done("POST", &test, json!({}))["problem"].to_string();
    assert!(problem().contains("not a public address"), "{}", problem());
    assert!(office.run(&["account", "allow", "Office", &server]).contains(&server));
    assert!(problem().contains("the server answers"), "{}", problem());
    assert!(office.run(&["account", "allow", "Office", &server, "--undo"]).contains("only"));
}

#[test]
fn rest_refuses_a_stream_that_could_not_begin() {
    let switch = TestSwitch::start(474);
    let cluster = TestCluster::start(1, &[&switch]);
    let (client, call) = (&cluster.nodes[0].client, switch.inbound_call("park"));
    let path = format!("/v2/channels/{call}");
    eventually("the call is known", || cluster.nodes[0].data(&path));
    for (action, status, words) in [
        (json!({ "action": "stream", "url": "https://a.example" }), 400, "url"),
        (json!({ "action": "stream", "url": "ws://a.example", "track": "both" }), 400, "track"),
        (json!({ "action": "listen", "url": "ws://a.example" }), 409, "`streams`"),
    ] {
        let answer = ask(client, "POST", &path, &action);
        assert!(answer.status == status && answer.body.to_string().contains(words), "{answer:?}");
    }
}
