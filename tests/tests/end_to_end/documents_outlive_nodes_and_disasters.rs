//! What somebody writes on one node is read on every other, outlives a node that is killed at any
//! moment, and comes back from a backup in a new cluster, secrets included.

use std::path::Path;

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

fn run(node: &NodeProcess, arguments: &[&str]) -> String {
    NodeProcess::run(node.data_directory(), arguments)
}

fn json(node: &NodeProcess, arguments: &[&str]) -> Value {
    serde_json::from_str(&run(node, arguments)).expect("JSON is printed")
}

#[test]
fn documents_outlive_nodes_and_disasters() {
    let switch = TestSwitch::start(5);
    let mut cluster = TestCluster::start(2, &[&switch]);
    let desk = r#"{"pvt_type":"device","name":"Desk","sip":{"username":"desk","password":"s3cret"},"numbers":["100"]}"#;
    run(&cluster.nodes[0], &["docs", "put", "account.1", "desk", desk]);

    // Any node shows it, and no node shows the secret.
    let other = &cluster.nodes[1];
    eventually("the other node has it", || other.data("/v2/databases/account.1/documents/desk"));
    let shown = json(other, &["docs", "get", "account.1", "desk"]);
    assert_eq!((&shown["name"], &shown["sip"]["password"]), (&json!("Desk"), &json!("(secret)")));
    assert!(!run(other, &["docs", "history", "account.1", "desk"]).contains("s3cret"));
    let stored = std::fs::read(cluster.nodes[0].data_directory().join("documents.redb"))
        .expect("there is a store");
    assert!(!stored.windows(6).any(|bytes| bytes == b"s3cret"), "a secret is on the disk");

    // What was shown can be written back, and a number belongs to one callflow.
    let mut changed = shown.clone();
    changed["name"] = json!("Reception");
    run(other, &["docs", "put", "account.1", "desk", &changed.to_string()]);
    run(other, &["docs", "put", "account.1", "desk", "--merge", r#"{"floor":2}"#]);
    let attempt =
        |arguments: &[&str]| NodeProcess::attempt(cluster.nodes[1].data_directory(), arguments);
    let callflow = r#"{"pvt_type":"callflow","numbers":["100"]}"#;
    run(other, &["docs", "put", "account.1", "reception", callflow]);
    let taken = attempt(&["docs", "put", "account.1", "other", callflow]);
    assert!(taken.status == 4 && taken.said.contains("belongs to document reception"), "{taken:?}");
    let late = attempt(&["docs", "put", "account.1", "desk", "{}", "--revision", "0"]);
    assert!(late.status == 4 && late.said.contains("has changed"), "{late:?}");
    assert_eq!(attempt(&["docs", "get", "account.1", "nobody"]).status, 3);

    acknowledged_writes_outlive_a_kill(&mut cluster);

    let backup = cluster.directory().join("backup.jsonl");
    let keys = cluster.directory().join("backup.keys");
    let [backup, keys] =
        [&backup, &keys].map(|path| path.to_str().expect("a path of ours is text"));
    run(&cluster.nodes[0], &["backup", backup, "--keys", keys]);
    let saved = std::fs::read_to_string(backup).expect("there is a backup");
    assert!(saved.contains("Reception") && !saved.contains("s3cret"));
    run(&cluster.nodes[0], &["docs", "put", "account.1", "desk", "--merge", r#"{"name":"Wrong"}"#]);
    let unasked = NodeProcess::attempt(cluster.nodes[0].data_directory(), &["restore", backup]);
    assert!(unasked.said.contains("--yes"), "{unasked:?}");
    let restored = json(&cluster.nodes[0], &["restore", backup, "--yes", "--json"]);
    assert_eq!(
        (&restored["new"], &restored["changed"], &restored["refused"]),
        (&json!(0), &json!(1), &json!([]))
    );

    // Nothing is left of the cluster but the backup.
    let before = json(&cluster.nodes[0], &["backup", &format!("{backup}.2"), "--json"]);
    drop(cluster);
    let cluster = TestCluster::start(2, &[&switch]);
    restore_into(
        &cluster,
        Path::new(&saved_elsewhere(&saved)),
        before["documents"].as_u64().expect("a number"),
    );
}

/// The backup lay in the directory of the cluster that is gone.
fn saved_elsewhere(saved: &str) -> String {
    let path = std::env::temp_dir().join(format!("fipple-backup-{}.jsonl", std::process::id()));
    std::fs::write(&path, saved).expect("a file can be written");
    path.display().to_string()
}

fn restore_into(cluster: &TestCluster, backup: &Path, documents: u64) {
    let node = &cluster.nodes[0];
    let restored = json(node, &["restore", backup.to_str().expect("text"), "--yes", "--json"]);
    assert!(restored["new"].as_u64().is_some_and(|new| new > 100 && new < documents), "{restored}");
    let other = &cluster.nodes[1];
    eventually("the other node has it too", || {
        other.data("/v2/databases/account.1/documents/desk")
    });
    assert_eq!(json(other, &["docs", "get", "account.1", "desk"])["name"], "Reception");
    std::fs::remove_file(backup).expect("it was there");
}

/// A node is killed while it writes as fast as it can, three times.
fn acknowledged_writes_outlive_a_kill(cluster: &mut TestCluster) {
    for round in 0..3_usize {
        let (client, killer) = (cluster.nodes[0].client.clone(), cluster.nodes[0].killer());
        let (acknowledgements, acknowledged) = std::sync::mpsc::channel();
        let writer = std::thread::spawn(move || {
            let write = |number: u32| {
                let path = format!("/v2/databases/kill.{round}/documents/d{number}");
                client.send("PUT", &path, &json!({ "data": { "number": number } }).to_string())
            };
            let is_done = |number: &u32| write(*number).is_ok_and(|answer| answer.status == 201);
            (0..)
                .take_while(is_done)
                .for_each(|number| acknowledgements.send(number).expect("they are counted"));
        });
        let before = acknowledged.iter().take(50 + 13 * round).count();
        killer.kill();
        writer.join().expect("the writer ends");
        let acknowledged = before + acknowledged.iter().count();
        cluster.restart_node(0);
        let node = &cluster.nodes[0];
        let listed = json(node, &["docs", "list", &format!("kill.{round}"), "--json"]);
        let found = listed.as_array().map_or(0, Vec::len);
        assert!(
            found == acknowledged || found == acknowledged + 1,
            "{found} of {acknowledged} are there"
        );
    }
    cluster.wait_until_whole();
}
