//! Accounts that buy and sell calls.

use std::fs;

use fipple_emulator::far_end::Act;
use fipple_emulator::registrar::Phone;
use fipple_tests::{Client, NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done, id};
use crate::office::dial;

/// A seller with a carrier, its customer, and a branch of that with a phone.
pub(crate) struct Market {
    pub(crate) switch: TestSwitch,
    pub(crate) cluster: TestCluster,
    /// The paths of the accounts.
    pub(crate) seller: String,
    pub(crate) customer: String,
    pub(crate) branch: String,
    pub(crate) phone: Phone,
}

impl Market {
    pub(crate) fn open() -> Self {
        let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 44);
        let cluster = TestCluster::start(1, &[&switch]);
        switch.ask_nodes_of(&cluster);
        let node = &cluster.nodes[0];
        let put = |path: &str, data: Value| id(&done(&node.client, "PUT", path, &data));
        let account = |above: &str, name: &str| {
            let data = json!({ "name": name, "realm": format!("{name}.example"), "country": "DE" });
            format!("/v2/accounts/{}", put(above, data))
        };
        let seller = account("/v2/accounts", "seller");
        let customer = account(&seller, "customer");
        let branch = account(&customer, "branch");
        let carrier = json!({ "name": "telco", "gateways": [{ "server": "telco.example" }] });
        put(&format!("{seller}/resources"), carrier);
        let outside = json!({ "numbers": ["no_match"], "flow": { "module": "resources" } });
        put(&format!("{branch}/callflows"), outside);
        let sip = json!({ "username": "101", "password": "a password" });
        put(&format!("{branch}/devices"), json!({ "name": "101", "sip": sip }));
        let phone = Phone::new("101", "branch.example").with_password("a password");
        eventually("the phone registers", || match switch.log_in(&phone) {
            200 => Ok(()),
            status => Err(status.to_string()),
        });
        Self { switch, cluster, seller, customer, branch, phone }
    }

    pub(crate) fn node(&self) -> &NodeProcess {
        &self.cluster.nodes[0]
    }

    pub(crate) fn run(&self, words: &[&str]) -> Value {
        let said = NodeProcess::run(self.node().data_directory(), &[words, &["--json"]].concat());
        serde_json::from_str(&said).unwrap()
    }

    pub(crate) fn import(&self, deck: &str, rows: &str, flags: &[&str]) -> Value {
        let file = self.cluster.directory().join("list.csv");
        fs::write(&file, format!("Destination,Prefix,Rate EUR,Increment\n{rows}")).unwrap();
        self.run(&[&["rates", "import", file.to_str().unwrap(), "--deck", deck], flags].concat())
    }

    pub(crate) fn admin_of(&self, account: &str) -> Client {
        let operator = &self.node().client;
        let key = done(operator, "PUT", &format!("{account}/api_keys"), &json!({ "name": "key" }));
        let login = json!({ "api_key": key["api_key"] });
        let answer = ask(&operator.with_token(""), "PUT", "/v2/api_auth", &login);
        operator.with_token(answer.body["auth_token"].as_str().unwrap())
    }

    /// Calls a number, whose owner hangs up after a moment.
    pub(crate) fn call(&self, number: &str) {
        self.switch.set_habits(number, &[(50, Act::Answers), (300, Act::HangsUp)]);
        dial(&self.switch, &self.phone, number);
    }

    /// The records of so many legs that have ended.
    pub(crate) fn records(&self, count: usize) -> Vec<Value> {
        eventually("the records are there", || {
            let records = self.node().data("/v2/records")?.as_array().unwrap().clone();
            if records.len() == count { Ok(records) } else { Err(format!("{records:?}")) }
        })
    }
}
