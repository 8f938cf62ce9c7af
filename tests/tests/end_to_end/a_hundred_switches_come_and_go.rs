//! Configured and added switches, far more than fit into a node's signed facts.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::json;

const CONFIGURED: usize = 40;

fn name(number: usize) -> String {
    format!("fs-frankfurt-{number:02}")
}

/// Waits until a node lists so many switches, each attached to a node other than `dead`.
fn wait_for_switches(node: &NodeProcess, count: usize, dead: &str) {
    eventually("all switches are attached", || {
        let all = node.data("/v2/cluster/switches")?;
        let all = all.as_array().unwrap();
        let holders = all.iter().filter_map(|switch| switch["attached_to"].as_str());
        let found = (all.len(), holders.filter(|holder| *holder != dead).count());
        (found == (count, count)).then_some(()).ok_or(format!("listed and attached: {found:?}"))
    });
}

#[test]
fn every_node_controls_all_of_them() {
    let switches: Vec<_> = (0..100).map(TestSwitch::start).collect();
    let flag = |number| format!("--switch={}={}", name(number), switches[number].address);
    let flags: Vec<_> = (0..CONFIGURED).map(flag).collect();
    let mut cluster = TestCluster::start_each(2, CONFIGURED, move |_| flags.clone());
    for (number, switch) in switches.iter().enumerate().skip(CONFIGURED) {
        let new = json!({ "name": name(number), "address": switch.address });
        let answer = cluster.nodes[0].client.post("/v2/cluster/switches", new).unwrap();
        assert_eq!(answer.status, 201);
    }
    for node in &cluster.nodes {
        wait_for_switches(node, 100, "");
        for number in (0..100).step_by(9) {
            let status = NodeProcess::run(node.data_directory(), &["api", &name(number), "status"]);
            assert!(status.contains("UP"), "{status}");
        }
    }

    let dead = cluster.ids().remove(0);
    cluster.nodes[0].kill();
    let survivor = &cluster.nodes[1];
    wait_for_switches(survivor, 100, &dead);
    NodeProcess::run(survivor.data_directory(), &["switch", "remove", &name(99)]);
    wait_for_switches(survivor, 99, &dead);
}
