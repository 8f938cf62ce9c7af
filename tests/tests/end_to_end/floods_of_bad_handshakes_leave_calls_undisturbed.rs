//! Strangers dial all nodes by the thousand, in every bad way, while calls go on.

use fipple_tests::{TestCluster, TestSwitch, eventually, faults_of, flood};

const FLOWS: &str = r#"[{ name = "short", steps = [
    { do = "answer" }, { do = "play", file = "tone_stream://%(200,0,440)" },
    { do = "hangup" } ] }]"#;

#[test]
fn a_flood_of_bad_handshakes_leaves_calls_undisturbed() {
    // A slow machine gets fewer calls per second.
    call_during_flood(4);
}

/// A node that cannot read a probe within 0.65 s counts as lost, so this measures speed.
#[test]
#[ignore = "a benchmark, for an idle machine: .ci/thorough runs it"]
fn no_member_is_lost_in_a_flood_at_twenty_calls_a_second() {
    assert_eq!(call_during_flood(usize::MAX), 0);
}

/// Checks each call, and returns how often a member counted as lost.
fn call_during_flood(concurrent_calls: usize) -> u64 {
    let switch = TestSwitch::start(1);
    let cluster = TestCluster::start_with(3, &[&switch], &["--flow".to_owned(), FLOWS.to_owned()]);
    let nodes = cluster.addresses();
    let (mut calls, mut finished) = (Vec::new(), 0);
    eventually("enough handshakes and calls meet", || {
        finished += std::thread::scope(|scope| {
            let strangers = scope.spawn(|| flood(&nodes, 2_000));
            while !strangers.is_finished() {
                if switch.counts().channels < concurrent_calls {
                    calls.push(switch.inbound_call("short"));
                }
                std::thread::sleep(std::time::Duration::from_millis(50));
            }
            strangers.join().expect("the strangers do not panic")
        });
        match (finished, calls.len()) {
            (51.., 11..) => Ok(()),
            (finished, calls) => Err(format!("{finished} handshakes, {calls} calls")),
        }
    });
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
    cluster.wait_until_whole();
    cluster.nodes.iter().map(|node| node.counted("fipple_members_lost_total", &[])).sum()
}
