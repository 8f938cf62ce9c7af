//! Nodes that speak a later version take the places of others, one by one, while calls go on; and
//! then the other way round.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::Duration;

use fipple_tests::{TestCluster, TestSwitch, eventually, faults_of};

const FLOWS: &str = r#"[{ name = "long", steps = [
    { do = "answer" }, { do = "play", file = "tone_stream://%(2000,0,440)" },
    { do = "play", file = "tone_stream://%(2000,0,440)" }, { do = "hangup" } ] }]"#;

/// The version in which the first node speaks with each, in the order of their start.
fn spoken(cluster: &TestCluster, ids: &[String]) -> Result<Vec<u64>, String> {
    let members = cluster.nodes[0].data("/v2/cluster/members")?;
    let version = |id: &String| {
        let member = members.as_array().into_iter().flatten().find(|member| member["id"] == **id);
        member.and_then(|member| member["wire_version"].as_u64()).ok_or_else(|| members.to_string())
    };
    ids.iter().map(version).collect()
}

/// A node comes back that speaks only versions which the others do not know yet.
fn refused_in_words_on_both_sides(cluster: &mut TestCluster) {
    cluster.restart_node(2);
    for (index, expected) in [(2, "upgrade the other one"), (0, "upgrade this node")] {
        eventually("the log says what helps", || match cluster.nodes[index].log() {
            log if log.contains(expected) => Ok(()),
            log => Err(log),
        });
    }
}

#[test]
fn a_cluster_is_upgraded_node_by_node_and_back() {
    let switch = TestSwitch::start(1);
    let arguments = ["--switch", &format!("fs1={}", switch.address), "--flow", FLOWS];
    let arguments = arguments.map(str::to_owned).to_vec();
    let mut cluster = TestCluster::start_program("fipple-next", 3, 1, move |_| arguments.clone());
    let ids = cluster.ids();
    let upgraded = AtomicBool::new(false);
    let calls = scope(|scope| {
        let calls = scope.spawn(|| {
            let mut calls = Vec::new();
            while !upgraded.load(Ordering::Relaxed) || calls.len() <= 20 {
                calls.push(switch.inbound_call("long"));
                sleep(Duration::from_millis(100));
            }
            calls
        });
        for (version, expected) in [("2", [[2, 1, 1], [2, 2, 1], [2, 2, 2]]), ("1", [[1, 1, 1]; 3])]
        {
            for (index, expected) in expected.into_iter().enumerate() {
                cluster.nodes[index].stop();
                let file = cluster.nodes[index].data_directory().join("speaks");
                std::fs::write(file, version).expect("its data directory can be written");
                cluster.restart_node(index);
                cluster.wait_until_whole();
                eventually("the first node speaks with each as it should", || {
                    match spoken(&cluster, &ids)? {
                        spoken if spoken == expected => Ok(()),
                        spoken => Err(format!("{spoken:?} and not {expected:?}")),
                    }
                });
            }
        }
        upgraded.store(true, Ordering::Relaxed);
        calls.join().expect("calls come in")
    });
    eventually("all calls end", || match switch.counts().channels {
        0 => Ok(()),
        left => Err(format!("{left} channels are left")),
    });
    let ledger = switch.ledger();
    for uuid in &calls {
        let faults = faults_of(
            &ledger,
            uuid,
            &["answer", "playback", "playback", "hangup"],
            "NORMAL_CLEARING",
        );
        assert!(faults.is_empty(), "{uuid}: {faults:?}");
    }
    cluster.nodes[2].stop();
    std::fs::write(cluster.nodes[2].data_directory().join("speaks"), "4")
        .expect("a file can be written");
    refused_in_words_on_both_sides(&mut cluster);
    for node in &cluster.nodes {
        let metrics = node.client.get("/metrics").expect("a node answers").body;
        assert!(
            metrics.as_str().is_some_and(|text| text.contains("fipple_peers_malformed_total 0")),
            "{metrics}"
        );
    }
}
