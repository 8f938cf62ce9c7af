//! Who belongs to a cluster comes back whatever happens, and who does not stays out.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually, faults_of, own_address};
use serde_json::Value;

/// The state of each member that this node lists, by its name.
fn states(node: &NodeProcess) -> Result<Vec<(String, String)>, String> {
    let members = node.data("/v2/cluster/members")?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let members = members.as_array().into_iter().flatten();
    let mut states: Vec<_> =
        members.map(|member| (text(&member["name"]), text(&member["state"]))).collect();
    states.sort();
    Ok(states)
}

fn sees(node: &NodeProcess, expected: &[(&str, &str)]) {
    eventually("a node sees the others as they are", || {
        let states = states(node)?;
        let is_so = states
            .iter()
            .map(|(name, state)| (name.as_str(), state.as_str()))
            .eq(expected.iter().copied());
        if is_so { Ok(()) } else { Err(format!("{states:?}, not {expected:?}")) }
    });
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a directory can be made");
    for entry in std::fs::read_dir(from).expect("a directory can be read").flatten() {
        std::fs::copy(entry.path(), to.join(entry.file_name())).expect("a file can be copied");
    }
}

#[test]
fn a_thief_with_a_copy_of_a_node_is_out_everywhere_once_it_is_revoked() {
    let mut cluster = TestCluster::start(3, &[]);
    // He has all its keys, and knows nothing of what comes.
    let stolen = cluster.directory().join("stolen");
    copy(cluster.nodes[2].data_directory(), &stolen);
    // One member is cut off while the others decide.
    cluster.nodes[1].kill();
    let begun = Instant::now();
    NodeProcess::run(cluster.nodes[0].data_directory(), &["revoke", "node3"]);
    let ended = cluster.nodes[2].wait_for_end();
    assert!(ended.status == 4 && ended.said.contains("was revoked from its cluster"), "{ended:?}");
    eventually("it is disconnected", || {
        let metrics = cluster.nodes[0].client.get("/metrics")?.body.to_string();
        if metrics.contains("fipple_peers_connected 0") { Ok(()) } else { Err(metrics) }
    });
    println!("revoked and disconnected after {} ms", begun.elapsed().as_millis());
    let refused = NodeProcess::attempt(cluster.nodes[2].data_directory(), &["node"]);
    assert!(
        refused.status == 4 && refused.said.contains("was revoked from its cluster"),
        "{refused:?}"
    );

    // All are down; then the one that has not heard of it meets the thief first.
    let seeds: Vec<String> = vec!["--seed".into(), own_address(&cluster.nodes[0])];
    let address: Vec<String> = vec!["--listen".into(), own_address(&cluster.nodes[0])];
    cluster.nodes[0].kill();
    let cut_off = cluster.nodes[1].data_directory().to_owned();
    cluster.nodes[1] = NodeProcess::start(&cut_off, &seeds);
    let beside = ["--seed".into(), own_address(&cluster.nodes[1])];
    let thief = NodeProcess::start(&stolen, &beside);
    sees(&cluster.nodes[1], &[("node1", "down"), ("node2", "alive"), ("node3", "alive")]);
    // As soon as one is back that knows, all know.
    let informed = cluster.nodes[0].data_directory().to_owned();
    cluster.nodes[0] = NodeProcess::start(&informed, &address);
    let ended = thief.wait_for_end();
    assert!(ended.status == 4 && ended.said.contains("was revoked from its cluster"), "{ended:?}");
    for node in &cluster.nodes[..2] {
        sees(node, &[("node1", "alive"), ("node2", "alive")]);
    }
}

#[test]
fn members_drain_leave_and_are_removed_as_their_operators_say() {
    let mut cluster = TestCluster::start(3, &[]);
    let directories: Vec<_> =
        cluster.nodes.iter().map(|node| node.data_directory().to_owned()).collect();
    let on = |node: usize, arguments: &[&str]| NodeProcess::attempt(&directories[node], arguments);
    assert_eq!(on(1, &["drain"]).status, 0);
    sees(&cluster.nodes[0], &[("node1", "alive"), ("node2", "draining"), ("node3", "alive")]);
    let draining = on(0, &["members", "remove", "node2"]);
    assert!(draining.status == 4 && draining.said.contains("It is alive"), "{draining:?}");
    assert_eq!(on(1, &["drain", "--undo"]).status, 0);
    sees(&cluster.nodes[0], &[("node1", "alive"), ("node2", "alive"), ("node3", "alive")]);

    let alive = on(1, &["members", "remove", "node3"]);
    assert!(alive.status == 4 && alive.said.contains("It is alive"), "{alive:?}");
    // The founder, by which all others belong.
    assert_eq!(on(0, &["leave"]).status, 0);
    let left = cluster.nodes[0].wait_for_end();
    assert_eq!(left.status, 0, "that is what was asked for: {left:?}");
    sees(&cluster.nodes[1], &[("node2", "alive"), ("node3", "alive")]);

    cluster.nodes[2].kill();
    sees(&cluster.nodes[1], &[("node2", "alive"), ("node3", "down")]);
    assert_eq!(on(1, &["members", "remove", "node3"]).status, 0);
    sees(&cluster.nodes[1], &[("node2", "alive")]);
    // The machine is found again, and switched on.
    let back = NodeProcess::launch(cluster.nodes[2].data_directory(), &[]).wait_for_end();
    assert!(back.status == 4 && back.said.contains("was removed from its cluster"), "{back:?}");
    sees(&cluster.nodes[1], &[("node2", "alive")]);
    let last = on(1, &["leave"]);
    assert!(last.status == 4 && last.said.contains("the only full member"), "{last:?}");

    let token = NodeProcess::run(cluster.nodes[1].data_directory(), &["token", "create"]);
    let seed = own_address(&cluster.nodes[1]);
    let join = ["--name", "node4", "--seed", &seed, "--token", token.trim()].map(str::to_owned);
    let _newcomer = NodeProcess::start(&cluster.directory().join("node4"), &join);
    sees(&cluster.nodes[1], &[("node2", "alive"), ("node4", "alive")]);
}

#[test]
fn the_authority_changes_while_calls_go_on_and_one_node_is_away() {
    let switch = TestSwitch::start(1);
    let mut cluster = TestCluster::start(3, &[&switch]);
    cluster.nodes[2].kill();
    let rotated = AtomicBool::new(false);
    let calls = scope(|scope| {
        let calls = scope.spawn(|| {
            let mut calls = Vec::new();
            while !rotated.load(Ordering::Relaxed) || calls.len() <= 10 {
                calls.push(switch.inbound_call("welcome").to_string());
                sleep(Duration::from_millis(100));
            }
            calls
        });
        NodeProcess::run(cluster.nodes[0].data_directory(), &["ca", "rotate"]);
        cluster.restart_node(2);
        cluster.wait_until_whole();
        // Another time, now by the node that was away: it has the new key, and what was issued
        // before the last time is void.
        eventually("it has the new authority's key", || {
            let rotated =
                NodeProcess::attempt(cluster.nodes[2].data_directory(), &["ca", "rotate"]);
            if rotated.status == 0 { Ok(()) } else { Err(rotated.said) }
        });
        cluster.wait_until_whole();
        rotated.store(true, Ordering::Relaxed);
        calls.join().expect("calls come in")
    });
    eventually("all calls end as they should", || {
        let ledger = switch.ledger();
        let expected = ["answer", "playback", "hangup"];
        let faults =
            calls.iter().flat_map(|call| faults_of(&ledger, call, &expected, "NORMAL_CLEARING"));
        let faults: Vec<_> = faults.collect();
        if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
    });
}

#[test]
fn all_are_killed_and_come_back_in_another_order_at_other_addresses() {
    let mut cluster = TestCluster::start(4, &[]);
    let still_right = own_address(&cluster.nodes[2]);
    let directories: Vec<_> =
        cluster.nodes.iter().map(|node| node.data_directory().to_owned()).collect();
    eventually("each remembers the others", || {
        let remembers = |directory: &std::path::PathBuf| {
            let members = std::fs::read_to_string(directory.join("members")).unwrap_or_default();
            members.lines().count() == 3
        };
        if directories.iter().all(remembers) { Ok(()) } else { Err("not yet".into()) }
    });
    cluster.nodes.iter_mut().for_each(NodeProcess::kill);
    let begun = Instant::now();
    let name = |index: usize| ["--name".to_owned(), format!("node{}", index + 1)];
    let mut order = [0, 1, 2, 3];
    order.sort_by_cached_key(|index| RandomState::new().hash_one(index));
    println!("they come back in the order {order:?}");
    for index in order {
        let mut arguments = name(index).to_vec();
        if index == 2 {
            // The only one whose address has not changed.
            arguments.extend(["--listen".to_owned(), still_right.clone()]);
        }
        cluster.nodes[index] = NodeProcess::start(&directories[index], &arguments);
    }
    cluster.wait_until_whole();
    println!("one cluster again after {} ms", begun.elapsed().as_millis());
}
