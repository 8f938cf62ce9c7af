//! Nodes schedule probes, and keep their results. The emulated switch carries no sound, so a script
//! answers in place of the one that measures: `tests/phones/run --only probes` has the real one.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done, id};
use crate::market::Market;
use crate::probes::{add_probe, measuring_switch};

fn run(node: &NodeProcess, words: &[&str]) -> Value {
    let said = NodeProcess::run(node.data_directory(), &[&["--json"], words].concat());
    serde_json::from_str(&said).unwrap()
}

#[test]
fn an_outage_and_its_history_outlive_each_node() {
    let switch = measuring_switch(46);
    let mut cluster = TestCluster::start(3, &[&switch]);
    let finds = |node: &NodeProcess, result: &Value| {
        let command = json!({ "command": format!("hash insert/test/result/{result}") });
        eventually("a node is attached", || {
            let answer = ask(&node.client, "POST", "/v2/cluster/switches/fs1/api", &command);
            if answer.status == 200 { Ok(()) } else { Err(answer.body.to_string()) }
        });
    };
    let (good, silent) = (json!({ "delay_ms": 40, "lost_percent": 1 }), json!({ "answer_ms": 9 }));
    let (probe, url) = add_probe(&cluster.nodes[0]);
    let has_called = |node: &NodeProcess, count: u64| {
        eventually("the probe has called", || {
            let path = node.data(&url)?["paths"][0].clone();
            let calls =
                path["days"].as_array().into_iter().flatten().filter_map(|it| it["calls"].as_u64());
            if calls.sum::<u64>() == count { Ok(path) } else { Err(path.to_string()) }
        })
    };
    has_called(&cluster.nodes[0], 1);

    for (step, (result, state)) in
        [(&silent, "up"), (&silent, "down"), (&good, "down")].into_iter().enumerate()
    {
        cluster.nodes[step].kill();
        let node = &cluster.nodes[(step + 1) % 3];
        finds(node, result);
        has_called(node, step as u64 + 1);
        done(&node.client, "PATCH", &url, &json!({ "name": format!("call {step}") }));
        assert_eq!(has_called(node, step as u64 + 2)["state"], state);
        cluster.restart_node(step);
        cluster.wait_until_whole();
    }
    let node = &cluster.nodes[0];
    assert_eq!(run(node, &["probes"])["uptime_percent"], 50.0);
    let calls = run(node, &["probes", "results", &probe]);
    let verdicts: Vec<_> = calls.as_array().unwrap().iter().map(|it| &it["verdict"]).collect();
    assert_eq!(verdicts, ["good", "failed", "failed", "good"]);
    assert_eq!(node.data(&format!("{url}/hours")).unwrap()[0]["delay_ms"], 40);
    eventually("one node has the metrics", || {
        let texts = cluster.nodes.iter().map(|it| it.client.get("/metrics").map(|it| it.body));
        let all: String = texts.flatten().filter_map(|it| it.as_str().map(str::to_owned)).collect();
        let lines: Vec<_> = all.lines().filter(|line| line.starts_with("fipple_probe_")).collect();
        let values: Vec<_> = lines.iter().filter_map(|line| line.rsplit(' ').next()).collect();
        if values == ["0.0", "0.04", "0.01", "0.5"] { Ok(()) } else { Err(lines.join("\n")) }
    });
}

#[test]
fn a_probe_that_could_not_call_is_refused_and_others_say_what_they_cost() {
    let market = Market::open();
    let Market { seller, branch, .. } = &market;
    market.import("cost", "Germany,49,0.01,60/60\n", &["--carrier", "telco", "--yes"]);
    market.import("retail", "Germany,49,0.03,60/60\n", &["--for", "customer", "--yes"]);
    let (own, probes) = (market.admin_of(branch), format!("{branch}/probes"));
    let carrier = id(&market.node().data(&format!("{seller}/resources")).unwrap()[0]);
    let to = "030 123456";
    for (fields, wrong) in [
        (json!({ "to": "112" }), "to"),
        (json!({ "to": "+33123456789" }), "to"),
        (json!({ "to": to, "through": carrier }), "through"),
        (json!({ "to": to, "from": "fs9" }), "from"),
        (json!({ "to": to, "every_minutes": 0 }), "every_minutes"),
        (json!({ "to": to, "limits": { "delay": 1 } }), "limits"),
        (json!({ "to": to, "every": 5 }), "every"),
    ] {
        let answer = ask(&own, "PUT", &probes, &fields);
        assert!(answer.status == 400 && answer.body["data"][wrong].is_object(), "{}", answer.body);
    }
    assert_eq!(done(&own, "PUT", &probes, &json!({ "to": to }))["to"], "+4930123456");
    assert_eq!(ask(&own, "GET", "/v2/probes", &Value::Null).status, 403);

    let cost = |account: &str| {
        market.node().data(&format!("{account}/probes/cost?to=030123456&every_minutes=60")).unwrap()
    };
    assert_eq!((&cost(branch)["calls"], &cost(branch)["amount"]), (&json!(720), &json!("21.60")));
    let through = format!("{seller}/probes/cost?to=030123456&through={carrier}");
    assert_eq!(market.node().data(&through).unwrap()["amount"], "14.40");
}

#[test]
fn proxies_are_told_of_a_drained_switch() {
    let switch = TestSwitch::start(46);
    let mut cluster = TestCluster::start(1, &[]);
    let list = |node: &NodeProcess| node.client.get("/dispatcher?format=kamailio").unwrap();
    assert_eq!(list(&cluster.nodes[0]).status, 409, "an empty list would end all calls");
    cluster.nodes[0].stop();
    let (file, address) = (cluster.nodes[0].data_directory().join("fipple.toml"), switch.address);
    let settings =
        format!("[[switch]]\nname = 'fs1'\naddress = '{address}'\nsip = '127.0.0.9:5080'");
    std::fs::write(file, settings).unwrap();
    cluster.restart_node(0);
    let node = &cluster.nodes[0];
    let has = |line: &str| {
        eventually("the list is right", || {
            let text = list(node).body.to_string();
            if text.contains(line) { Ok(()) } else { Err(text) }
        });
    };
    has("1 sip:127.0.0.9:5060 8");
    run(node, &["switch", "drain", "fs1"]);
    has("1 sip:127.0.0.9:5060 4");
    assert_eq!(run(node, &["switches"])[0]["is_drained"], true);
    assert_eq!(NodeProcess::attempt(node.data_directory(), &["switch", "drain", "fs9"]).status, 3);
    run(node, &["switch", "drain", "fs1", "--undo"]);
    has("1 sip:127.0.0.9:5060 8");
}
