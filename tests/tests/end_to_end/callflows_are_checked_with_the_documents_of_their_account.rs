//! `fipple flow check --account` names the documents that do not exist, and no others.

use fipple_tests::{NodeProcess, TestCluster};
use serde_json::json;

use crate::office::Office;

#[test]
fn a_callflow_is_checked_with_the_documents_of_its_account() {
    let cluster = TestCluster::start(1, &[]);
    let node = &cluster.nodes[0];
    Office::found(node, "checked", 7_061);
    let file = node.data_directory().join("callflow.json");
    let arguments = ["flow", "check", file.to_str().unwrap(), "--account", "checked"];
    let write = |mailbox: &str| {
        let flow = json!({ "module": "voicemail", "data": { "id": mailbox } });
        std::fs::write(&file, flow.to_string()).unwrap();
    };
    write("box");
    assert_eq!(NodeProcess::run(node.data_directory(), &arguments), "no problems found\n");
    write("bx");
    let checked = NodeProcess::attempt(node.data_directory(), &arguments);
    assert_eq!(checked.status, 2, "{}", checked.said);
}
