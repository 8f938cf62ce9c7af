//! A phone rings, and somebody takes the call at another phone with the code `**` and the
//! extension.

use std::time::Duration;

use fipple_emulator::config::{Answer, Destination};
use fipple_emulator::registrar::Phone;
use fipple_tests::{EventSocket, NodeProcess, TestCluster, TestSwitch, eventually};

use crate::office::{Office, dial, wait_for};

#[test]
fn a_call_is_taken_at_another_phone() {
    let slow = Answer::Answers {
        ring_after: Duration::from_millis(50),
        answer_after: Duration::from_secs(600),
    };
    let mut config = TestSwitch::with_phones("fs1");
    config.destinations.push(Destination { pattern: "102*".into(), answer: slow });
    let switch = TestSwitch::start_with(config, 9);
    let cluster = TestCluster::start(2, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let Office { phones, .. } = Office::found(&cluster.nodes[0], "pickup", 7_071);
    let run = |arguments: &[&str]| NodeProcess::run(cluster.nodes[0].data_directory(), arguments);
    run(&["account", "features", "pickup"]);
    let added = run(&["phone", "add", "pickup", "103"]);
    let password = added.lines().find_map(|line| line.strip_prefix("password")).unwrap().trim();
    let third =
        Phone { port: 7_073, ..Phone::new("103", "pickup.example").with_password(password) };
    for phone in phones.iter().chain([&third]) {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }

    let call = dial(&switch, &phones[0], "102");
    wait_for(&switch, &call, "bridge");
    let mut socket = EventSocket::connect(switch.address, "ClueCon").unwrap();
    eventually("the switch lists the phone that rings", || {
        let channels = socket.api("show channels as json").unwrap();
        if channels.contains("\"presence_id\":\"102@pickup.example\"") {
            Ok(())
        } else {
            Err(channels)
        }
    });
    let pickup = dial(&switch, &third, "**102");
    eventually("the two talk", || {
        let channels = cluster.nodes[1].data("/v2/channels")?;
        let mut all = channels.as_array().into_iter().flatten();
        let talks = all.any(|one| one["uuid"] == *call && one["bridged_to"] == *pickup);
        if talks { Ok(()) } else { Err(channels.to_string()) }
    });
}
