//! People at two sites edit the same documents while the sites are cut off from each other. Later
//! everything that they have added is there, and every earlier state can be brought back.

use fipple_tests::{NodeProcess, TestCluster, eventually};
use serde_json::{Value, json};

fn run(node: &NodeProcess, arguments: &[&str]) -> String {
    NodeProcess::run(node.data_directory(), arguments)
}

fn put(node: &NodeProcess, document: &str, fields: &Value) {
    run(node, &["docs", "put", "account.1", document, "--create", &fields.to_string()]);
}

fn get(node: &NodeProcess, document: &str) -> Result<Value, String> {
    node.data(&format!("/v2/databases/account.1/documents/{document}"))
}

fn menu(greeting: &str, branches: Value) -> Value {
    json!({ "numbers": ["100"], "flow": {
        "module": "menu", "data": { "id": greeting }, "children": branches } })
}

#[test]
fn sites_that_were_cut_off_keep_what_both_have_written() {
    let mut cluster = TestCluster::start_each(2, 0, |_| Vec::new());
    put(&cluster.nodes[0], "sales", &json!({ "name": "Sales", "endpoints": [{ "id": "anna" }] }));
    put(&cluster.nodes[0], "main", &menu("welcome", json!({ "1": { "module": "user" } })));
    eventually("the other node has both, and merges with automerge", || {
        get(&cluster.nodes[1], "main")?;
        match cluster.nodes[1].data("/v2/cluster/document-format")? {
            format if format["format"] == 2 => get(&cluster.nodes[1], "sales"),
            format => Err(format.to_string()),
        }
    });

    // Each site writes while the other node is down.
    cluster.nodes[1].stop();
    let branches = json!({ "1": { "module": "user" }, "2": { "module": "voicemail" } });
    put(&cluster.nodes[0], "main", &menu("welcome", branches));
    let sales = json!({ "name": "Sales", "endpoints": [{ "id": "anna" }, { "id": "bert" }] });
    put(&cluster.nodes[0], "sales", &sales);
    cluster.nodes[0].stop();
    cluster.restart_node(1);
    let other = &cluster.nodes[1];
    let mut changed =
        menu("welcome", json!({ "1": { "module": "user" }, "3": { "module": "play" } }));
    changed["numbers"] = json!(["100", "101"]);
    put(other, "main", &changed);
    let sales = json!({ "name": "Orders", "endpoints": [{ "id": "anna" }, { "id": "carl" }] });
    put(other, "sales", &sales);
    cluster.restart_node(0);

    for node in &cluster.nodes {
        eventually("everything is there", || {
            let (main, sales) = (get(node, "main")?, get(node, "sales")?);
            let branches = main["flow"]["children"].as_object().map(|all| all.keys().count());
            let endpoints = sales["endpoints"].as_array().map(Vec::len);
            let is_whole = main["numbers"] == json!(["100", "101"]);
            match (branches, endpoints) {
                (Some(3), Some(3)) if is_whole && sales["name"] == "Orders" => Ok(()),
                _ => Err(format!("{main} {sales}")),
            }
        });
    }

    // What was written before can be brought back.
    let node = &cluster.nodes[0];
    let history = node.data("/v2/databases/account.1/documents/main/history").unwrap();
    let first = history[0]["id"].as_str().unwrap();
    let before = run(node, &["docs", "get", "account.1", "main", "--at", &first[..8]]);
    let before: Value = serde_json::from_str(&before).unwrap();
    assert_eq!(before, menu("welcome", json!({ "1": { "module": "user" } })));
    run(node, &["docs", "restore", "account.1", "main", first]);
    assert_eq!(get(node, "main").unwrap(), before);
}

#[test]
fn an_erased_history_is_gone_from_every_node() {
    let cluster = TestCluster::start_each(2, 0, |_| Vec::new());
    let node = &cluster.nodes[0];
    for (name, password) in [("Ann", "first-secret"), ("Bob", "second-secret")] {
        put(node, "desk", &json!({ "name": name, "password": password }));
    }
    let printed = run(node, &["docs", "erase-history", "account.1", "desk"]);
    assert!(printed.ends_with("desk: history erased\n"), "{printed}");
    for node in &cluster.nodes {
        eventually("one change is left", || {
            let history = node.data("/v2/databases/account.1/documents/desk/history")?;
            history.get(1).map_or(Ok(()), |_| Err(history.to_string()))
        });
        assert_eq!(get(node, "desk").unwrap(), json!({ "name": "Bob", "password": "(secret)" }));
    }
}

#[test]
fn status_names_a_long_history_and_the_member_that_delays_it() {
    let mut cluster = TestCluster::start_each(2, 0, |_| Vec::new());
    let status: Value = run(&cluster.nodes[1], &["status", "--json"]).parse().unwrap();
    cluster.nodes[1].stop();
    for digit in ["1", "2", "3", "4"] {
        put(&cluster.nodes[0], "busy", &json!({ "text": digit.repeat(99_000) }));
    }
    let warnings = |node: &NodeProcess| node.data("/v2/cluster/warnings").unwrap().to_string();
    let (said, name) = (warnings(&cluster.nodes[0]), status["node"]["name"].as_str().unwrap());
    assert!(
        said.contains("busy in account.1") && said.contains(&format!("until {name} ")),
        "{said}"
    );
    cluster.restart_node(1);
    eventually("the warning ends", || {
        let said = warnings(&cluster.nodes[0]);
        (said == "[]").then_some(()).ok_or(said)
    });
}

#[test]
fn an_account_sees_which_document_has_lost_an_extension() {
    let mut cluster = TestCluster::start_each(2, 0, |_| Vec::new());
    put(&cluster.nodes[0], "1", &json!({ "pvt_type": "account", "name": "Office" }));
    eventually("the other node has the account", || get(&cluster.nodes[1], "1"));
    let callflow = json!({ "pvt_type": "callflow", "numbers": ["100"] });
    cluster.nodes[1].stop();
    put(&cluster.nodes[0], "first", &callflow);
    cluster.nodes[0].stop();
    cluster.restart_node(1);
    put(&cluster.nodes[1], "second", &callflow);
    cluster.restart_node(0);
    let conflicts = |id: &str| {
        let shown = cluster.nodes[0].data(&format!("/v2/accounts/1/callflows/{id}"));
        shown.map(|shown| shown["_read_only"]["conflicts"].clone())
    };
    eventually("the later one says so", || {
        let lost = conflicts("second")?;
        (lost == json!([{ "kind": "number", "value": "100" }]))
            .then_some(())
            .ok_or(lost.to_string())
    });
    assert_eq!(conflicts("first"), Ok(Value::Null));
}
