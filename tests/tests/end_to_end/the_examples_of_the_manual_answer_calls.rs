//! The programs in docs/examples answer a call, play something, collect digits and hang up.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use fipple_emulator::far_end::Act;
use fipple_tests::{TestCluster, TestSwitch, eventually};

#[test]
#[ignore = "needs Python"]
fn the_python_example_answers_a_call() {
    answers_a_call("python3", "greet.py");
}

#[test]
#[ignore = "needs Node.js"]
fn the_javascript_example_answers_a_call() {
    answers_a_call("node", "greet.mjs");
}

fn answers_a_call(language: &str, file: &str) {
    let switch = TestSwitch::start(14);
    let cluster = TestCluster::start(2, &[&switch]);
    // Another node would get the switch's events only a moment after the example connects.
    let node = eventually("a node is attached", || {
        let switches = cluster.nodes[0].data("/v2/cluster/switches")?;
        let attached = switches[0]["attached_to"].as_str().ok_or_else(|| switches.to_string())?;
        Ok(&cluster.nodes[cluster.index_of(attached)])
    });
    let client = &node.client;
    let listeners = || node.counted("fipple_live_event_listeners", &[]);
    let before = listeners();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/examples");
    let mut program = Command::new(language)
        .arg(folder.join(file))
        .env("API", format!("http://{}", client.address))
        .env("KEY", &client.token)
        .stdout(Stdio::piped())
        .spawn()
        .expect("the interpreter is installed");
    let mut output = BufReader::new(program.stdout.take().unwrap()).lines();
    eventually("the example listens", || {
        if listeners() > before { Ok(()) } else { Err("not yet".to_owned()) }
    });
    let call = switch.inbound_call("park");
    eventually("the program asks for digits", || {
        let ledger = switch.ledger();
        let runs = ledger.call(&call).map(|call| call.executions.clone()).unwrap_or_default();
        let asks = runs.iter().any(|run| run.application == "play_and_get_digits");
        if asks { Ok(()) } else { Err(format!("{runs:?}")) }
    });
    switch.act(&call, Act::Presses("4711".into())).unwrap();
    assert_eq!(output.next().unwrap().unwrap(), "the caller has pressed 4711");
    eventually("the call ends", || {
        let ledger = switch.ledger();
        let ended = ledger.call(&call).is_some_and(|call| call.ended.is_some());
        if ended { Ok(()) } else { Err("it is up".to_owned()) }
    });
    program.kill().unwrap();
    program.wait().unwrap();
}
