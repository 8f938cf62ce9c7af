//! Queues ring their agents.

use fipple_emulator::hearing::Heard;

use crate::common::Bench;

/// Callers wait in this order for one agent, who rings for 5 s and wraps up for 10 s.
fn queue(agent: &str, callers: &[&str]) -> Bench {
    let mut bench = Bench::logged_in();
    for uuid in callers {
        bench.park(uuid);
        bench.ask(&format!("api uuid_setvar {uuid} fifo_orbit_exten _continue_:60"));
        bench.ask(&format!("api uuid_setvar {uuid} fifo_caller_exit_key D"));
        bench.execute(uuid, "fifo", "q in", "");
        bench.wait_ms(10);
    }
    let add = format!("api fifo_member add q sofia/external/{agent}@lab 1 5 10");
    assert_eq!(bench.ask(&add), "+OK\n");
    bench.wait_ms(2_000);
    bench
}

#[test]
fn an_agent_takes_callers_in_order_and_wraps_up_between_them() {
    let mut bench = queue("101", &["b", "a"]);
    let Heard::Leg(agent) = bench.switch.hears("b") else { panic!("the first caller still waits") };
    assert_eq!(bench.ask("api fifo count q"), "q:0:1:1:0:0\n");
    bench.ask(&format!("api uuid_kill {agent}"));
    bench.wait_ms(9_000);
    assert_eq!(bench.ask("api uuid_exists b"), "false");
    assert_eq!(bench.switch.hears("a"), Heard::Company);
    // The longest wait no longer applies to a caller who talks.
    bench.wait_ms(90_000);
    assert!(matches!(bench.switch.hears("a"), Heard::Leg(_)));
}

#[test]
fn an_unanswered_caller_waits_until_the_time_is_up() {
    let mut bench = queue("noanswer", &["a"]);
    bench.wait_ms(6_000);
    let list = bench.ask("api fifo list q");
    assert!(list.contains("outbound-fail-count=\"1\"") && list.contains("uuid=\"a\""), "{list}");
    bench.wait_ms(60_000);
    assert_eq!(bench.ask("api uuid_getvar a fifo_status"), "TIMEOUT");
    bench.ask("api fifo_member del q sofia/external/noanswer@lab");
    assert_eq!(bench.ask("api fifo count q"), "none\n");
}

#[test]
fn agents_stop_ringing_when_the_caller_leaves() {
    for (command, channels) in [("api uuid_kill a", 0), ("api uuid_recv_dtmf a D", 1)] {
        let mut bench = queue("noanswer", &["a"]);
        assert_eq!(bench.switch.counts().channels, 2);
        bench.ask(command);
        bench.wait_ms(500);
        assert_eq!(bench.switch.counts().channels, channels, "{command}");
    }
}
