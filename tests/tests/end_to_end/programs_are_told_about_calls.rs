//! An account's webhook gets each ended leg, with a signature. Without the operator's consent, it
//! reaches no private address.

use std::io::{ErrorKind, Read};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use fipple_emulator::Config;
use fipple_emulator::far_end::Act;
use fipple_tests::{TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::http::take;
use crate::office::{Office, dial, wait_for};

#[test]
fn programs_are_told_about_calls() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let playback = Duration::from_millis(100);
    let config = Config { default_playback: playback, ..TestSwitch::with_phones("fs1") };
    let switch = TestSwitch::start_with(config, 12);
    let cluster = TestCluster::start(2, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones: [caller, _] } = Office::found(node, "hooks", 7_081);
    let ask = |method: &str, path: &str, data: Value| {
        let answer = node.client.send(method, path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer.body["data"].clone()
    };
    let hooks = format!("/v2/accounts/{account}/webhooks");
    let hook = json!({
        "name": "CRM",
        "uri": format!("http://{}/calls", server.local_addr().unwrap()),
        "hook": "channel_destroy",
        "format": "json",
        "secret": "a-long-secret",
    });
    let id = ask("PUT", &hooks, hook)["id"].as_str().unwrap().to_owned();
    eventually("the phone registers", || match switch.log_in(&caller) {
        200 => Ok(()),
        status => Err(format!("{} is told {status}", caller.user)),
    });
    let call = || {
        let call = dial(&switch, &caller, "199");
        wait_for(&switch, &call, "record");
        switch.act(&call, Act::HangsUp).unwrap();
        call
    };

    let first = call();
    eventually("the webhook says why it gets nothing", || {
        let hook = ask("GET", &format!("{hooks}/{id}"), Value::Null);
        let problem = hook["last_problem"].as_str().unwrap_or_default();
        let is_refused = problem.contains("not a public address");
        if is_refused { Ok(()) } else { Err(hook.to_string()) }
    });

    let allowed = json!({ "allow": ["127.0.0.0/8"] });
    ask("PUT", "/v2/databases/cluster/documents/webhooks", allowed);
    let (head, event) = take(&server, "200 OK");
    assert!(head.starts_with("POST /calls HTTP/1.1") && head.contains("sha256="), "{head}");
    assert_eq!(event["call_id"], *first, "the event has waited");
    assert_eq!(
        (&event["caller_id_number"], &event["account_id"]),
        (&json!("101"), &json!(account))
    );
    eventually("the webhook works again", || {
        let hook = ask("GET", &format!("{hooks}/{id}"), Value::Null);
        if hook["last_problem"].is_null() { Ok(()) } else { Err(hook.to_string()) }
    });
}

#[test]
fn a_server_that_does_not_answer_delays_no_other_account() {
    let servers = [0; 2].map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
    let playback = Duration::from_millis(100);
    let config = Config { default_playback: playback, ..TestSwitch::with_phones("fs1") };
    let switch = TestSwitch::start_with(config, 18);
    let cluster = TestCluster::start(1, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let put = |path: &str, data: Value| {
        let answer = node.client.send("PUT", path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
    };
    put("/v2/databases/cluster/documents/webhooks", json!({ "allow": ["127.0.0.0/8"] }));
    let callers =
        [("east", &servers[0], 7_097), ("west", &servers[1], 7_099)].map(|(name, server, port)| {
            let Office { account, phones: [caller, _] } = Office::found(node, name, port);
            let uri = format!("http://{}/", server.local_addr().unwrap());
            let hook = json!({ "name": name, "uri": uri, "hook": "all", "format": "json" });
            put(&format!("/v2/accounts/{account}/webhooks"), hook);
            eventually("the phone registers", || match switch.log_in(&caller) {
                200 => Ok(()),
                status => Err(format!("{} is told {status}", caller.user)),
            });
            caller
        });
    for caller in &callers {
        dial(&switch, caller, "199");
    }
    // Neither server answers. If the first requests miss each other, their retries overlap.
    let mut requests = [Vec::new(), Vec::new()];
    eventually("the node waits for both servers at once", || {
        for (server, open) in servers.iter().zip(&mut requests) {
            server.set_nonblocking(true).unwrap();
            open.extend(server.incoming().map_while(Result::ok));
        }
        requests.iter_mut().for_each(|open| open.retain_mut(is_open));
        if requests.iter().any(Vec::is_empty) { Err(format!("{requests:?}")) } else { Ok(()) }
    });
}

fn is_open(stream: &mut TcpStream) -> bool {
    stream.set_nonblocking(true).unwrap();
    stream.read_to_end(&mut Vec::new()).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
