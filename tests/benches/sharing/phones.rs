//! Phones register while the node is busy with others, and `fipple phones` lists them.

use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use fipple_emulator::registrar::Phone;
use fipple_tests::{Client, Connection, NodeProcess, TestCluster, TestSwitch};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;

use crate::figures::{create, ms, peak_mb, percentiles, put, report};

const PASSWORD: &str = "benchmark";

/// A node and a switch, with so many accounts of ten phones.
fn office(accounts: u16) -> (TestCluster, TestSwitch, Vec<Phone>) {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 1);
    let cluster = TestCluster::start(1, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let (mut documents, mut phones) = (Vec::new(), Vec::new());
    for number in 0..accounts {
        let (id, realm) = (format!("{number:032x}"), format!("r{number}.example"));
        let mut add = |document: &str, fields: Value| {
            let database = format!("account.{id}");
            documents.push(json!({ "database": database, "document": document, "fields": fields }));
        };
        add(&id, json!({ "pvt_type": "account", "name": realm, "realm": realm, "pvt_tree": [] }));
        for phone in 0..10 {
            let name = format!("p{phone}");
            let sip = json!({ "username": name, "password": PASSWORD });
            add(&name, json!({ "pvt_type": "device", "name": name, "sip": sip }));
            let login = Phone::new(&*name, &*realm).with_password(PASSWORD);
            let (port, call_id) = (10_000 + number * 10 + phone, format!("{name}-{realm}"));
            phones.push(Phone { port, call_id, ..login });
        }
    }
    for part in documents.chunks(500) {
        let restore = json!({ "documents": part, "trial": false });
        assert_eq!(cluster.nodes[0].client.post("/v2/restore", restore).unwrap().status, 200);
    }
    (cluster, switch, phones)
}

/// How long the phones take to register, one after the other, for as long as something lasts.
fn register_while(switch: &TestSwitch, phones: &[Phone], lasts: impl Fn() -> bool) -> Value {
    let register = |phone: &Phone| {
        thread::sleep(Duration::from_millis(20));
        let begun = Instant::now();
        assert_eq!(switch.log_in(phone), 200);
        begun.elapsed()
    };
    percentiles(phones.iter().cycle().take_while(|_| lasts()).map(register).collect())
}

/// An account, and a client that is its admin.
fn tenant(operator: &Client) -> (String, Client) {
    let account = create(operator, "/v2/accounts", json!({ "name": "Tenant" }));
    let key = put(operator, &format!("{account}/api_keys"), json!({ "name": "benchmark" }));
    let login = put(operator, "/v2/api_auth", json!({ "api_key": key["data"]["api_key"] }));
    (account, operator.with_token(login["auth_token"].as_str().unwrap()))
}

pub(crate) fn register_in_a_crowd() {
    const PROGRAMS: u64 = 300;
    const SECONDS: u64 = 20;
    let (cluster, switch, phones) = office(10);
    let (account, admin) = tenant(&cluster.nodes[0].client);
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.unwrap();
    let program = |number: u64| {
        let (address, request) = (admin.address, admin.request("GET", &account, ""));
        runtime.spawn(async move {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 2], 0).into()).unwrap();
            tokio::time::sleep(Duration::from_millis(number * 1_000 / PROGRAMS)).await;
            let (mut stream, mut answer) = (socket.connect(address).await.unwrap(), vec![0; 8_192]);
            for _ in 0..SECONDS {
                stream.write_all(&request).await.unwrap();
                let length = stream.read(&mut answer).await.unwrap();
                assert!(answer[..length].starts_with(b"HTTP/1.1 200"));
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        })
    };
    let programs: Vec<_> = (0..PROGRAMS).map(program).collect();
    let times = register_while(&switch, &phones, || !programs[0].is_finished());
    programs.into_iter().for_each(|program| runtime.block_on(program).unwrap());
    report("a phone registers while 300 programs ask once a second", times);
}

pub(crate) fn register_during_an_upload() {
    let make = "sox -n -r 44100 -c 1 -b 16 -t wav - synth 1020 sine 300-3000 vol 0.5 2>/dev/null \
                | lame --quiet -f -b 192 - -";
    let mp3 = Command::new("sh").args(["-c", make]).output().unwrap().stdout;
    assert!(mp3.len() > 20_000_000, "this part needs sox and lame");
    let (cluster, switch, phones) = office(10);
    let node = &cluster.nodes[0];
    let (account, admin) = tenant(&node.client);
    let media = create(&admin, &format!("{account}/media"), json!({ "name": "Long" }));
    let (token, length) = (&admin.token, mp3.len());
    let head = format!(
        "POST {media}/raw HTTP/1.1\r\nHost: fipple\r\nX-Auth-Token: {token}\r\n\
         Content-Length: {length}\r\n\r\n"
    );
    let (request, begun) = ([head.as_bytes(), &mp3].concat(), Instant::now());
    let upload = thread::spawn(move || Connection::open(&admin).unwrap().ask(&request).unwrap());
    let mut times = register_while(&switch, &phones, || !upload.is_finished());
    let (status, body) = upload.join().unwrap();
    assert_eq!(status, 200, "{}", String::from_utf8_lossy(&body));
    times["upload_ms"] = ms(begun.elapsed()).into();
    times["peak_mb_of_the_node"] = peak_mb(node.process_id()).into();
    report("a phone registers while 17 minutes of MP3 are uploaded", times);
}

pub(crate) fn list_all() {
    let (cluster, switch, phones) = office(1_000);
    phones.iter().for_each(|phone| assert_eq!(switch.log_in(phone), 200));
    let begun = Instant::now();
    let listed = NodeProcess::run(cluster.nodes[0].data_directory(), &["phones"]);
    let took_ms = ms(begun.elapsed());
    let is_registered = |line: &&str| line.contains("registered") && !line.contains("not ");
    assert_eq!(listed.lines().filter(is_registered).count(), phones.len());
    report("fipple phones with 1,000 accounts of 10 phones", json!({ "took_ms": took_ms }));
}
