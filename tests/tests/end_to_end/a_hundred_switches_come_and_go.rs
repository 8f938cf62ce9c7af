//! Configured and added switches, far more than fit into a node's signed facts.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::json;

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
fn twenty_four() {
    every_node_controls(20, 24);
}

#[test]
#[ignore = "the emulators need a minute of CPU time: .ci/thorough runs it"]
fn a_hundred() {
    every_node_controls(40, 100);
}

fn every_node_controls(configured: usize, count: usize) {
    let switches: Vec<_> = (0..count as u64).map(TestSwitch::start).collect();
    let flag = |number| format!("--switch={}={}", name(number), switches[number].address);
    let flags: Vec<_> = (0..configured).map(flag).collect();
    let mut cluster = TestCluster::start_each(2, configured, move |_| flags.clone());
    for (number, switch) in switches.iter().enumerate().skip(configured) {
        let new = json!({ "name": name(number), "address": switch.address });
        let answer = cluster.nodes[0].client.post("/v2/cluster/switches", new).unwrap();
        assert_eq!(answer.status, 201);
    }
    for node in &cluster.nodes {
        wait_for_switches(node, count, "");
        for number in (0..count).step_by(9) {
            let path = format!("/v2/cluster/switches/{}/api", name(number));
            eventually("the switch responds", || {
                let body =
                    node.client.post(&path, json!({ "command": "status" }))?.body.to_string();
                body.contains("UP").then_some(()).ok_or(body)
            });
        }
    }

    let dead = cluster.ids().remove(0);
    cluster.nodes[0].kill();
    let survivor = &cluster.nodes[1];
    wait_for_switches(survivor, count, &dead);
    NodeProcess::run(survivor.data_directory(), &["switch", "remove", &name(count - 1)]);
    wait_for_switches(survivor, count - 1, &dead);
}
