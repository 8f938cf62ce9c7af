//! What the tests of offices share: an account with phones, and its calls.

use std::time::Duration;

use fipple_emulator::registrar::Phone;
use fipple_emulator::{InboundCall, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually, step_runs};
use serde_json::{Value, json};

/// How long a caller speaks after the beep: a message takes half a second at least.
pub(crate) const MESSAGE: Duration = Duration::from_millis(1_500);

/// The applications that a call has gone through since its callflow began, with their arguments.
pub(crate) fn steps(switch: &TestSwitch, call: &str) -> Vec<(String, String)> {
    let ledger = switch.ledger();
    let record = ledger.call(call).expect("the switch knows the call");
    let mut steps = Vec::new();
    for (number, run) in step_runs(record) {
        if number == 1 {
            steps.clear();
        }
        assert_eq!(number as usize, steps.len() + 1, "{call}: {:?}", record.executions);
        steps.push((run.application.clone(), run.argument.clone()));
    }
    steps
}

/// Waits until a call runs this application; returns its argument.
pub(crate) fn wait_for(switch: &TestSwitch, call: &str, application: &str) -> String {
    eventually(&format!("the call comes to {application}"), || {
        let steps = steps(switch, call);
        let last = steps.last().filter(|(last, _)| last == application);
        last.map(|(_, argument)| argument.clone()).ok_or(format!("{steps:?}"))
    })
}

pub(crate) fn dial(switch: &TestSwitch, phone: &Phone, number: &str) -> Uuid {
    switch.call_from(phone, InboundCall::new(phone.user.as_str(), number))
}

/// An account with two phones and a mailbox, and its callers.
pub(crate) struct Office {
    pub(crate) account: String,
    pub(crate) phones: [Phone; 2],
}

impl Office {
    /// Sets the account up as docs/office/phones.md describes it.
    pub(crate) fn found(node: &NodeProcess, name: &str, port: u16) -> Self {
        let run = |arguments: &[&str]| NodeProcess::run(node.data_directory(), arguments);
        let realm = format!("{name}.example");
        let created =
            run(&["account", "create", name, "--realm", &realm, "--timezone", "America/Chicago"]);
        let account = created.lines().next().and_then(|line| line.rsplit(' ').next());
        let account = account.expect("the account has an ID").to_owned();
        let phones = [("101", port), ("102", port + 1)].map(|(extension, port)| {
            let added = run(&["phone", "add", name, extension]);
            let password = added.lines().find_map(|line| line.strip_prefix("password"));
            let password = password.expect("the phone has a password").trim();
            Phone { port, ..Phone::new(extension, &*realm).with_password(password) }
        });
        let database = format!("account.{account}");
        let voicemail = |number: &str, action: &str| {
            let data = json!({ "action": action, "id": "box" });
            let flow = json!({ "module": "voicemail", "data": data });
            json!({ "pvt_type": "callflow", "numbers": [number], "flow": flow })
        };
        let mailbox =
            json!({ "pvt_type": "vmbox", "name": "Box", "mailbox": "102", "pin": "4711" });
        for (document, fields) in [
            ("box", mailbox),
            ("leave", voicemail("199", "compose")),
            ("check", voicemail("*97", "check")),
        ] {
            run(&["docs", "put", &database, document, &fields.to_string()]);
        }
        Self { account, phones }
    }
}

/// What a node lists of a channel.
pub(crate) fn channel(cluster: &TestCluster, uuid: &str) -> Value {
    eventually("a node lists the channel", || {
        let channels = cluster.nodes[0].data("/v2/channels")?;
        let mut all = channels.as_array().into_iter().flatten();
        let found = all.find(|channel| channel["uuid"] == uuid).cloned();
        let found = found.filter(|channel| channel["bridged_to"].is_string());
        found.ok_or_else(|| format!("{uuid} is not there, or talks to nobody: {channels}"))
    })
}
