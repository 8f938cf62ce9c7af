//! Callers wait in queues until an agent's leg takes them.

use fipple_emulator::hearing::Heard;

use crate::common::Bench;

fn queue(callers: &[&str]) -> Bench {
    let mut bench = Bench::logged_in();
    for uuid in callers {
        bench.park(uuid);
        bench.ask(&format!("api uuid_setvar {uuid} fifo_orbit_exten _continue_:60"));
        bench.execute(uuid, "fifo", "q in", "");
        bench.wait_ms(10);
    }
    bench
}

#[test]
fn an_agent_takes_the_caller_that_it_names_and_only_once() {
    let mut bench = queue(&["a", "b"]);
    for agent in ["first", "late"] {
        bench.park(agent);
        bench.ask(&format!("api uuid_setvar {agent} fifo_bridge_uuid b"));
        bench.execute(agent, "fifo", "q out nowait", "");
        bench.wait_ms(500);
    }
    assert_eq!(bench.ask("api fifo count q"), "q:0:1:0:0:0\n");
    // The longest wait no longer applies to a caller who talks.
    bench.wait_ms(90_000);
    assert!(matches!(bench.switch.hears("b"), Heard::Leg(agent) if &*agent == "first"));
    assert_eq!(bench.ask("api uuid_getvar a fifo_status"), "TIMEOUT");
}

#[test]
fn members_are_listed_with_their_times() {
    let mut bench = queue(&[]);
    assert_eq!(bench.ask("api fifo_member add q user/101@lab 0 5 10"), "+OK\n");
    let list = bench.ask("api fifo list q");
    assert!(list.contains(r#"simo="0" timeout="5" lag="10">user/101@lab<"#), "{list}");
    bench.ask("api fifo_member del q user/101@lab");
    assert_eq!(bench.ask("api fifo count q"), "none\n");
}
