//! Probes on an emulated switch.

use fipple_emulator::Config;
use fipple_tests::{NodeProcess, TestSwitch};
use serde_json::{Value, json};

use crate::http::{done, id};

/// Each attempt finds what the switch's hash says when it begins.
const SCRIPT: &str = r#"
local api = freeswitch.API()
local result = api:execute("hash", "select/test/result")
result = result ~= "" and result or '{"delay_ms": 40, "lost_percent": 1}'
api:execute("hash", "insert_ifempty/attempts/" .. argv[2] .. "/" .. result)
stream:write("+OK 0 " .. api:execute("hash", "select/attempts/" .. argv[2]))
"#;

/// A switch whose probes are good until a test says otherwise.
pub(crate) fn measuring_switch(seed: u64) -> TestSwitch {
    measuring_switch_with(Config::default(), seed)
}

/// The same with another configuration.
pub(crate) fn measuring_switch_with(mut config: Config, seed: u64) -> TestSwitch {
    config.lua_scripts.insert("fipple_probe.lua".to_owned(), SCRIPT.to_owned());
    TestSwitch::start_with(config, seed)
}

/// Adds an account with a carrier and a probe. Returns the probe's ID and its URL.
pub(crate) fn add_probe(node: &NodeProcess) -> (String, String) {
    let put = |path: &str, data: Value| id(&done(&node.client, "PUT", path, &data));
    let account = format!("/v2/accounts/{}", put("/v2/accounts", json!({ "name": "Office" })));
    let gateway = json!({ "server": "telco.example", "username": "1000", "password": "a secret" });
    let carrier = json!({ "name": "telco", "gateways": [gateway] });
    let through = put(&format!("{account}/resources"), carrier);
    let probe =
        put(&format!("{account}/probes"), json!({ "to": "+4930123456", "through": through }));
    (probe.clone(), format!("{account}/probes/{probe}"))
}
