//! Somebody has sent an extension to itself. Callers reach the operator's fallback, and not a
//! hang-up.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::json;

use crate::office::{Office, dial, wait_for};

#[test]
fn a_callflow_in_circles_leads_to_the_fallback() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 1);
    let address = format!("fs1={}", switch.address);
    let arguments =
        move |_| ["--switch", &address, "--fallback-extension", "9000"].map(str::to_owned).to_vec();
    let cluster = TestCluster::start_each(1, 1, arguments);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones: [phone, _] } = Office::found(node, "circles", 7_071);
    let flow = json!({ "module": "transfer", "data": { "target": "500" } });
    let callflow = json!({ "pvt_type": "callflow", "numbers": ["500"], "flow": flow }).to_string();
    let database = format!("account.{account}");
    NodeProcess::run(node.data_directory(), &["docs", "put", &database, "circle", &callflow]);
    eventually("the phone registers", || match switch.log_in(&phone) {
        200 => Ok(()),
        status => Err(format!("{} is told {status}", phone.user)),
    });
    let call = dial(&switch, &phone, "500");
    assert_eq!(wait_for(&switch, &call, "transfer"), "9000 XML default");
}
