//! Switches find each other's phones, also one that registered while no node was attached.

use std::fs;

use fipple_tests::{TestCluster, TestSwitch, eventually};

use crate::office::Office;

/// Restarts the only node with two switches at these addresses.
fn use_switches(cluster: &mut TestCluster, addresses: &[String]) {
    let table = |(number, address): (usize, &String)| {
        let sip = format!("127.0.0.1:508{number}");
        format!("[[switch]]\nname = \"fs{number}\"\naddress = \"{address}\"\nsip = \"{sip}\"\n")
    };
    cluster.nodes[0].stop();
    let settings = cluster.nodes[0].data_directory().join("fipple.toml");
    fs::write(settings, addresses.iter().enumerate().map(table).collect::<String>()).unwrap();
    cluster.restart_node(0);
}

#[test]
fn a_phone_is_found_that_registered_while_no_node_was_attached() {
    let switches = [0, 1].map(|number| {
        TestSwitch::start_with(TestSwitch::with_phones(&format!("fs{number}")), number)
    });
    let mut cluster = TestCluster::start_each(1, 0, |_| Vec::new());
    // Nothing listens there.
    use_switches(&mut cluster, &["127.0.0.1:1".to_owned(), "127.0.0.1:1".to_owned()]);
    let office = Office::found(&cluster.nodes[0], "first", 7_095);
    switches[1].ask_nodes_of(&cluster);
    eventually("the phone registers", || match switches[1].log_in(&office.phones[0]) {
        200 => Ok(()),
        status => Err(format!("it is told {status}")),
    });

    use_switches(&mut cluster, &switches.each_ref().map(|switch| switch.address.to_string()));
    let path = format!("/v2/databases/account.{}/documents", office.account);
    eventually("the node knows where the phone is", || {
        let documents = cluster.nodes[0].data(&path)?.to_string();
        match documents.contains("\"pvt_switch\":\"fs1\"") {
            true => Ok(()),
            false => Err(documents),
        }
    });
}
