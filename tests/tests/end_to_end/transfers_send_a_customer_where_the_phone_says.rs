//! A phone transfers a customer to a number outside. He reaches it at that phone's expense. Without
//! a phone that transfers him, he cannot call anybody there.

use fipple_emulator::InboundCall;
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually, step_runs};
use serde_json::json;

use crate::office::Office;

#[test]
fn a_customer_calls_where_a_phone_transfers_him() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 1);
    let address = format!("fs1={}", switch.address);
    let arguments = move |_| vec!["--switch".to_owned(), address.clone()];
    let cluster = TestCluster::start_each(1, 1, arguments);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, .. } = Office::found(node, "transfers", 7_081);
    let outside = json!({ "module": "resources", "data": {} });
    for (document, fields) in [
        ("desk", json!({ "pvt_type": "device", "name": "Desk", "sip": { "username": "150" } })),
        ("out", json!({ "pvt_type": "callflow", "numbers": ["no_match"], "flow": outside })),
        (
            "telco",
            json!({
                "pvt_type": "resource", "name": "Telco", "gateways": [{ "server": "192.0.2.1" }]
            }),
        ),
    ] {
        let database = format!("account.{account}");
        let fields = fields.to_string();
        NodeProcess::run(node.data_directory(), &["docs", "put", &database, document, &fields]);
    }
    let first_step = |actor: &str| {
        let variables = [("fipple_account", account.as_str()), ("fipple_actor", actor)];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let call = switch.call(InboundCall {
            context: "fipple_phones".to_owned(),
            variables: variables.to_vec(),
            ..InboundCall::new("+12125550177", "+14155550123")
        });
        eventually("the call comes to a step", || {
            let ledger = switch.ledger();
            let record = ledger.call(&call).ok_or("the switch does not know the call")?;
            let run = step_runs(record).map(|(_, run)| run).next().ok_or("there is no step yet")?;
            Ok::<_, String>(format!("{} {}", run.application, run.argument))
        })
    };
    let transferred = first_step("desk");
    let leg = format!("]sofia/gateway/{account}-telco-1/+14155550123");
    assert!(transferred.starts_with("bridge ") && transferred.ends_with(&leg), "{transferred}");
    assert!(transferred.contains("fipple_payer=desk,"), "{transferred}");
    let stranger = first_step("");
    assert!(stranger.starts_with("playback tone_stream://"), "{stranger}");
}
