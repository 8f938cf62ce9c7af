//! Strangers dial all nodes by the thousand, in every bad way, while calls go on.

use fipple_tests::{TestCluster, TestSwitch, eventually, faults_of, flood};

const FLOWS: &str = r#"[{ name = "short", steps = [
    { do = "answer" }, { do = "play", file = "tone_stream://%(200,0,440)" },
    { do = "hangup" } ] }]"#;

#[test]
fn a_flood_of_bad_handshakes_leaves_calls_undisturbed() {
    let switch = TestSwitch::start(1);
    let cluster = TestCluster::start_with(3, &[&switch], &["--flow".to_owned(), FLOWS.to_owned()]);
    let nodes = cluster.addresses();
    let mut calls = Vec::new();
    let finished = std::thread::scope(|scope| {
        let strangers = scope.spawn(|| flood(&nodes, 2_000));
        while !strangers.is_finished() {
            calls.push(switch.inbound_call("short"));
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
        strangers.join().expect("the strangers do not panic")
    });
    assert!(finished > 50, "they hardly got to the nodes: {finished} handshakes ended");
    eventually("all calls end", || match switch.counts().channels {
        0 => Ok(()),
        left => Err(format!("{left} channels are left")),
    });
    let ledger = switch.ledger();
    for uuid in &calls {
        assert_eq!(
            faults_of(&ledger, uuid, &["answer", "playback", "hangup"], "NORMAL_CLEARING"),
            Vec::<String>::new()
        );
    }
    assert!(calls.len() > 10, "the flood was over too soon: {} calls", calls.len());
    cluster.wait_until_whole();
    for node in &cluster.nodes {
        let metrics = node.client.get("/metrics").expect("a node answers").body.to_string();
        assert!(metrics.contains("fipple_members_lost_total 0"), "{metrics}");
    }
}
