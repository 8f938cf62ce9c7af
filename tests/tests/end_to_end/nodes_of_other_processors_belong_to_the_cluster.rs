//! Builds for other processors, emulated or real, in one cluster with the program of this machine.
//! `deploy/cross/check` runs it, and names them in `FIPPLE_TEST_FOREIGN`: the words that run each,
//! with `;` between them.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use fipple::Node;
use fipple::config::Config;
use fipple::net::Host;
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually, faults_of};
use serde_json::{Value, json};
use tokio::runtime::Builder;

use crate::office::{dial, wait_for};
use crate::servers_decide_calls_and_wallboards_show_them::{office_with_pivot, request};

/// The steps of the flow `welcome`.
const WELCOME: [&str; 3] = ["answer", "playback", "hangup"];

/// What runs each foreign build.
fn foreign_builds() -> Vec<Vec<String>> {
    let named = std::env::var("FIPPLE_TEST_FOREIGN").expect("FIPPLE_TEST_FOREIGN names builds");
    named.split(';').map(|words| words.split_whitespace().map(str::to_owned).collect()).collect()
}

/// Lets calls come in until each of these nodes has owned one of them from its beginning to its
/// end.
fn let_each_own_a_call(switch: &TestSwitch, cluster: &TestCluster, nodes: &[usize]) {
    let ids = cluster.ids();
    for node in nodes {
        let uuid = parked_call_of(switch, cluster, &ids[*node], *node);
        command(&cluster.nodes[*node], &uuid, json!({"action": "hangup", "cause": "USER_BUSY"}));
    }
    let calls: Vec<_> = (0..4 * ids.len()).map(|_| switch.inbound_call("welcome")).collect();
    eventually("all calls are served as their flow says", || {
        let ledger = switch.ledger();
        let faults: Vec<_> = calls
            .iter()
            .flat_map(|uuid| faults_of(&ledger, uuid, &WELCOME, "NORMAL_CLEARING"))
            .collect();
        if faults.is_empty() { Ok(()) } else { Err(faults.join("\n")) }
    });
}

/// A call that waits for commands and is owned by this node.
fn parked_call_of(switch: &TestSwitch, cluster: &TestCluster, owner: &str, asked: usize) -> String {
    eventually("a node owns a call", || {
        let uuid = switch.inbound_call("park").to_string();
        let is_its = eventually("the call has an owner", || {
            let call = cluster.nodes[asked].data(&format!("/v2/channels/{uuid}"))?;
            call["owner"].as_str().map(|of| of == owner).ok_or_else(|| call.to_string())
        });
        if is_its {
            return Ok(uuid);
        }
        command(&cluster.nodes[asked], &uuid, json!({"action": "hangup"}));
        Err("others own them".to_owned())
    })
}

fn command(node: &NodeProcess, uuid: &str, data: Value) {
    let answer =
        node.client.post(&format!("/v2/channels/{uuid}"), data.clone()).expect("the node answers");
    assert_eq!(answer.status, 200, "{data}: {answer:?}");
}

/// Waits until these nodes see each other alive, all others dead, and the switch attached to one of
/// them.
fn wait_for_survivors(cluster: &TestCluster, alive: &[usize]) {
    for node in alive {
        eventually("the survivors have the switch", || {
            let node = &cluster.nodes[*node];
            let members = node.data("/v2/cluster/members")?;
            let count = members
                .as_array()
                .into_iter()
                .flatten()
                .filter(|one| one["state"] == "alive")
                .count();
            let switches = node.data("/v2/cluster/switches")?;
            let held = switches[0]["attached_to"].as_str();
            let held = held.is_some_and(|held| {
                members
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|one| one["id"] == held && one["state"] == "alive")
            });
            if count == alive.len() && held { Ok(()) } else { Err(format!("{members} {switches}")) }
        });
    }
}

#[test]
#[ignore = "needs cross builds: use deploy/cross/check"]
fn they_own_calls_take_them_over_and_outlive_the_others() {
    let foreign = foreign_builds();
    let switch = TestSwitch::start(21);
    let mut cluster = TestCluster::start(2, &[&switch]);
    foreign.iter().for_each(|words| cluster.start_foreign_node(words));
    cluster.wait_until_whole();
    let (native, foreign): (Vec<_>, Vec<_>) = (0..cluster.nodes.len()).partition(|node| *node < 2);
    let_each_own_a_call(&switch, &cluster, &foreign);

    // A call of each native node, which the foreign ones have to take over.
    let ids = cluster.ids();
    let inherited: Vec<_> = native
        .iter()
        .map(|node| parked_call_of(&switch, &cluster, &ids[*node], foreign[0]))
        .collect();
    native.iter().for_each(|node| cluster.nodes[*node].kill());
    wait_for_survivors(&cluster, &foreign);
    for uuid in &inherited {
        let call = eventually("a foreign node owns the call", || {
            let call = cluster.nodes[foreign[0]].data(&format!("/v2/channels/{uuid}"))?;
            let owner = call["owner"].as_str().unwrap_or_default();
            if foreign.iter().any(|node| ids[*node] == owner) {
                Ok(call)
            } else {
                Err(call.to_string())
            }
        });
        assert!(call["epoch"].as_u64() > Some(1), "{call}");
        command(
            &cluster.nodes[foreign[0]],
            uuid,
            json!({"action": "set", "name": "survived", "value": "yes"}),
        );
    }

    // And back: what the foreign ones own goes on when they die.
    cluster.restart_node(0);
    let mut alive = foreign.clone();
    alive.push(0);
    wait_for_survivors(&cluster, &alive);
    foreign.iter().for_each(|node| cluster.nodes[*node].kill());
    wait_for_survivors(&cluster, &[0]);
    for uuid in &inherited {
        command(&cluster.nodes[0], uuid, json!({"action": "hangup", "cause": "USER_BUSY"}));
    }
    eventually("the calls end as they were told to", || {
        let ledger = switch.ledger();
        let ended = |uuid: &String| ledger.call(uuid).is_some_and(|call| call.cause == "USER_BUSY");
        if inherited.iter().all(ended) { Ok(()) } else { Err("not yet".to_owned()) }
    });
}

#[test]
#[ignore = "needs cross builds: use deploy/cross/check"]
fn their_calls_reach_a_pivot() {
    for words in foreign_builds() {
        let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 23);
        let mut cluster = TestCluster::start(1, &[&switch]);
        cluster.start_foreign_node(&words);
        cluster.wait_until_whole();
        let (office, server) = office_with_pivot(&switch, &cluster);
        let is_foreign = |_| {
            let call = dial(&switch, &office.phones[0], "600");
            let (lines, mut stream) = request(&server);
            assert!(lines[0].contains(&format!("Call-ID={call}")), "{lines:?}");
            let path = format!("/v2/channels/{call}");
            let channel = eventually("it has an owner", || cluster.nodes[0].data(&path));
            let steps = json!({ "module": "echo", "data": {} }).to_string();
            let length = steps.len();
            write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n{steps}").unwrap();
            wait_for(&switch, &call, "echo");
            command(&cluster.nodes[0], &call, json!({"action": "hangup"}));
            channel["owner"] == cluster.ids()[1]
        };
        assert!((0..30).any(is_foreign), "it owns one of them");
    }
}

/// Lets a node of this process run on the data of one that was a process of its own, for as long as
/// something is done with it.
fn in_process<T>(data_directory: &Path, work: impl AsyncFnOnce(&Node) -> T) -> T {
    let host = Host::system(data_directory).expect("the data can be opened");
    let free = std::net::SocketAddr::from(([127, 0, 0, 1], 0));
    let config = Config { listen: free, api: free, ..Config::default() };
    let runtime =
        Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
    let outcome = runtime.block_on(async {
        let node = Node::start(host, config).await.expect("the node starts");
        let outcome = work(&node).await;
        node.shutdown().await;
        outcome
    });
    drop(runtime);
    // Its store thread ends by itself.
    let store =
        File::open(data_directory.join("documents.redb")).expect("the node has made its store");
    eventually("the data is free for the next", || {
        store.try_lock().map_err(|error| error.to_string())
    });
    outcome
}

/// The documents of a database as a node shows them, with their revisions.
fn listed(node: &NodeProcess) -> Result<Value, String> {
    node.data("/v2/databases/account.1/documents")
}

fn run(node: &NodeProcess, arguments: &[&str]) -> String {
    NodeProcess::run(node.data_directory(), arguments)
}

/// Backs a node up into this file and a file of keys beside it; their names.
fn back_up(node: &NodeProcess, file: &Path) -> [String; 2] {
    let names = ["jsonl", "keys"].map(|kind| file.with_extension(kind).display().to_string());
    run(node, &["backup", &names[0], "--keys", &names[1]]);
    names
}

/// What a document of a node that is not running keeps secret, opened by a node of this machine.
fn secret_in(data_directory: &Path) -> Option<Value> {
    in_process(data_directory, async |node| {
        let documents = node.documents();
        let desk = documents.get("account.1", "desk").await.expect("documents can be read");
        let fields = desk.expect("the document is there").fields();
        let sealed = &fields["sip"]["password"];
        assert_ne!(sealed, SECRET, "a secret rests encrypted");
        documents.open_secret("account.1", sealed).await.expect("keys can be read")
    })
}

const SECRET: &str = "s3cret";

#[test]
#[ignore = "needs cross builds: use deploy/cross/check"]
fn documents_pass_both_ways_and_a_backup_of_either_is_restored_on_the_other() {
    let switch = TestSwitch::start(22);
    for words in foreign_builds() {
        let mut cluster = TestCluster::start(1, &[&switch]);
        cluster.start_foreign_node(&words);
        cluster.wait_until_whole();
        let [native, foreign] = &cluster.nodes[..] else { panic!("there are two nodes") };

        // One is made here, one there, and then each changes the other's.
        let desk = json!({
            "pvt_type": "device", "text": "grüße, мир, 世界", "large": 0x0102_0304_0506_0708_u64,
            "real": -3.25,
            "sip": { "username": "desk", "password": SECRET }, "numbers": ["100"],
        });
        run(native, &["docs", "put", "account.1", "desk", &desk.to_string()]);
        run(foreign, &["docs", "put", "account.1", "menu", r#"{"flow":[{"do":"answer"}]}"#]);
        let both_have = |what: &str| {
            eventually("both nodes have the same documents", || {
                let (here, there) = (listed(native)?, listed(foreign)?);
                let is_so = here == there && here.to_string().contains(what);
                if is_so { Ok(here) } else { Err(format!("{here}\n{there}")) }
            })
        };
        both_have("menu");
        run(foreign, &["docs", "put", "account.1", "desk", "--merge", r#"{"changed":"there"}"#]);
        run(native, &["docs", "put", "account.1", "menu", "--merge", r#"{"changed":"here"}"#]);
        both_have("there");
        let documents = both_have("here");
        assert_eq!(documents[0]["fields"]["text"], desk["text"]);
        assert_eq!(documents[0]["fields"]["large"], desk["large"]);

        eventually("the newcomer holds the keys of secrets", || {
            let keys = foreign.data("/v2/backup/keys")?;
            if keys == native.data("/v2/backup/keys")? { Ok(()) } else { Err(keys.to_string()) }
        });
        let of_native = back_up(native, &cluster.directory().join("of-native"));
        let of_foreign = back_up(foreign, &cluster.directory().join("of-foreign"));
        for (name, [file, keys], build) in
            [("here", of_foreign, None), ("there", of_native, Some(&words))]
        {
            let data_directory = cluster.directory().join(name);
            NodeProcess::run(&data_directory, &["init", "--name", name]);
            let mut heir = match build {
                Some(words) => NodeProcess::start_foreign(words, &data_directory, &[]),
                None => NodeProcess::start(&data_directory, &[]),
            };
            run(&heir, &["restore", &file, "--keys", &keys, "--yes"]);
            assert_eq!(fields_of(&listed(&heir).expect("the heir answers")), fields_of(&documents));
            heir.kill();
            assert_eq!(secret_in(&data_directory), Some(json!(SECRET)), "restored {name}");
        }

        // What the foreign node has on its disk can be read here as it lies.
        cluster.nodes[1].kill();
        assert_eq!(secret_in(cluster.nodes[1].data_directory()), Some(json!(SECRET)));
    }
}

/// Without revisions, which tell who has written them.
fn fields_of(documents: &Value) -> Vec<&Value> {
    documents.as_array().into_iter().flatten().map(|document| &document["fields"]).collect()
}
