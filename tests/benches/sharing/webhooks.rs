//! An account's events beside accounts whose servers accept and never answer.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use fipple_tests::TestCluster;
use serde_json::json;

use crate::figures::{create, percentiles, put, report};

pub(crate) fn beside_hanging_servers() {
    let cluster = TestCluster::start(1, &[]);
    let operator = &cluster.nodes[0].client;
    put(operator, "/v2/databases/cluster/documents/webhooks", json!({ "allow": ["127.0.0.1"] }));
    let [hanging, healthy] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let account = |name: String, server: &TcpListener, is_enabled: bool| {
        let account = create(operator, "/v2/accounts", json!({ "name": name }));
        let hook = json!({
            "name": "CRM", "hook": "object", "http_verb": "get", "enabled": is_enabled,
            "uri": format!("http://{}/", server.local_addr().unwrap()),
            "custom_data": { "type": "device" },
        });
        let hook = create(operator, &format!("{account}/webhooks"), hook);
        (format!("{account}/devices"), hook)
    };
    let (devices, _) = account("Healthy".to_owned(), &healthy, true);
    let others = (0..100).map(|number| account(format!("Hanging {number}"), &hanging, false));
    let others: Vec<_> = others.collect();
    for (devices, _) in &others {
        (0..20).for_each(|_| drop(create(operator, devices, json!({ "name": "Desk" }))));
    }
    thread::spawn(move || hanging.incoming().collect::<Vec<_>>());
    let (arrived, arrivals) = mpsc::channel();
    thread::spawn(move || {
        for mut stream in healthy.incoming().flatten() {
            let (arrived, lines) = (arrived.clone(), BufReader::new(stream.try_clone().unwrap()));
            thread::spawn(move || {
                for _ in lines.lines().map_while(Result::ok).filter(String::is_empty) {
                    arrived.send(Instant::now()).unwrap();
                    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").unwrap();
                }
            });
        }
    });
    // The worst moment: nobody knows yet that they hang, and all have events waiting.
    for (_, hook) in &others {
        operator.send("PATCH", hook, &json!({ "data": { "enabled": true } }).to_string()).unwrap();
    }
    let event = |_| {
        let begun = Instant::now();
        create(operator, &devices, json!({ "name": "Desk" }));
        let took = arrivals.recv_timeout(Duration::from_secs(60)).unwrap() - begun;
        thread::sleep(Duration::from_millis(250));
        took
    };
    let times = percentiles((0..100).map(event).collect());
    report("an event of a healthy account beside 100 whose servers hang", times);
}
