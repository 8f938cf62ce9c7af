//! A program that stops reading, or listens at a node that is frozen, learns that events are
//! missing. Calls and other programs do not notice.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::Value;

use crate::http::listen;

/// Keys that a caller presses at once.
const KEYS: usize = 100;

/// Enough events to fill the buffers of a connection, and what a node keeps for a slow program.
const EVENTS: usize = 8_000;

/// More than the other connections that a node accepts.
const PROGRAMS: usize = 300;

fn keys_heard(node: &NodeProcess, parameters: &str) -> impl Iterator<Item = Value> + use<> {
    listen(node, &node.client.token, &format!("format=lines&event=dtmf{parameters}"))
}

#[test]
fn a_program_that_stops_reading_gets_less_and_then_a_notice() {
    let switch = TestSwitch::start(17);
    let cluster = TestCluster::start(1, &[&switch]);
    let node = &cluster.nodes[0];
    let slow = keys_heard(node, "&headers=true");
    let mut quick = keys_heard(node, "");
    let call = switch.inbound_call("park");
    for _ in 0..EVENTS / KEYS {
        switch.press(&call, &"1".repeat(KEYS));
        assert!(quick.by_ref().take(KEYS).all(|event| event["call_id"] == *call));
    }
    assert_eq!(node.data("/v2/channels").unwrap().as_array().unwrap().len(), 1);

    let (mut full, mut short, mut missed) = (0, 0, 0);
    for event in slow {
        match event["count"].as_u64() {
            Some(count) => missed += count as usize,
            None if event["headers"].is_object() => full += 1,
            None => short += 1,
        }
        if full + short + missed == EVENTS {
            break;
        }
    }
    assert!(full > 0 && short > 0 && missed > 0, "{full} full, {short} short, {missed} missed");
}

#[test]
fn a_program_at_a_frozen_node_hears_everything_or_of_a_gap() {
    let switch = TestSwitch::start(19);
    let cluster = TestCluster::start(3, &[&switch]);
    let switches = cluster.nodes[0].data("/v2/cluster/switches").unwrap();
    let attached = cluster.index_of(switches[0]["attached_to"].as_str().unwrap());
    let frozen = &cluster.nodes[(attached + 1) % 3];
    let here = keys_heard(&cluster.nodes[attached], "");
    let (mut events, (sender, there)) = (keys_heard(frozen, ""), std::sync::mpsc::channel());
    std::thread::spawn(move || events.try_for_each(|event| sender.send(event)));
    let call = switch.inbound_call("park");
    let heard_until = |digit: &str| {
        let mut heard = Vec::new();
        eventually("the attached node knows who listens", || {
            switch.press(&call, digit);
            heard.extend(there.try_iter());
            let is_heard = heard.iter().any(|event| event["digit"] == digit);
            if is_heard { Ok(()) } else { Err(format!("{digit} has not arrived")) }
        });
        heard
    };
    heard_until("1");

    frozen.freeze();
    switch.press(&call, &"2".repeat(KEYS));
    let heard = here.skip_while(|event| event["digit"] != "2").take(KEYS);
    assert_eq!(heard.filter(|event| event["digit"] == "2").count(), KEYS);
    // By then the others count it as dead.
    std::thread::sleep(std::time::Duration::from_secs(3));
    switch.press(&call, &"3".repeat(KEYS));
    frozen.thaw();
    cluster.wait_until_whole();
    let (mut keys, mut has_gap) = (0, false);
    for event in heard_until("4") {
        match event["digit"].as_str() {
            Some("4") => break,
            Some("1") => {}
            Some(_) => keys += 1,
            None => has_gap = true,
        }
    }
    assert!(has_gap || keys == 2 * KEYS, "{keys} of {} keys, and no notice", 2 * KEYS);
}

#[test]
fn a_node_answers_others_while_many_programs_listen() {
    let cluster = TestCluster::start(1, &[]);
    let node = &cluster.nodes[0];
    let listening: Vec<_> = (0..PROGRAMS).map(|_| keys_heard(node, "")).collect();
    assert_eq!(node.client.get("/health").unwrap().status, 200);
    assert_eq!(node.counted("fipple_live_event_listeners", &[]), listening.len() as u64);
}
