//! A phone, its user or the account has a language. The caller hears sounds in it, if the switch
//! has them, and otherwise in the switch's own language.

use std::time::Duration;

use fipple_emulator::Config;
use fipple_emulator::registrar::Phone;
use fipple_tests::{EventSocket, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::office::{Office, dial, wait_for};

const SOUNDS: &str = "/usr/share/freeswitch/sounds";
const FRENCH: &str = "/usr/share/freeswitch/sounds/fr/ca/june";

#[test]
fn callers_hear_their_own_language() {
    let installed = [FRENCH.to_owned(), format!("{SOUNDS}/en/us/callie")];
    let files =
        installed.map(|voice| (format!("{voice}/voicemail/vm-goodbye.wav"), Duration::ZERO));
    let mut config = Config { files: files.into(), ..TestSwitch::with_phones("fs1") };
    let usual = format!("{SOUNDS}/en/us/allison");
    config.globals.push(("sound_prefix".into(), usual.clone()));
    let switch = TestSwitch::start_with(config, 8);
    let cluster = TestCluster::start(1, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones: [french, german] } = Office::found(node, "voices", 7_051);
    let ask = |method: &str, path: &str, data: Value| {
        let path = format!("/v2/accounts/{account}{path}");
        let answer = node.client.send(method, &path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer.body["data"].clone()
    };
    ask("PATCH", "", json!({ "language": "fr-fr" }));
    let devices = ask("GET", "/devices", Value::Null);
    let is_german =
        |device: &&Value| device["name"].as_str().is_some_and(|name| name.contains("102"));
    let device = devices.as_array().unwrap().iter().find(is_german).unwrap();
    let device = format!("/devices/{}", device["id"].as_str().unwrap());
    ask("PATCH", &device, json!({ "language": "de-de" }));

    let mut socket = EventSocket::connect(switch.address, "ClueCon").unwrap();
    let mut prefix = |phone: &Phone| {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
        let call = dial(&switch, phone, "199");
        wait_for(&switch, &call, "record");
        socket.api(&format!("uuid_getvar {call} sound_prefix")).unwrap()
    };
    assert_eq!(prefix(&french), FRENCH);
    assert_eq!(prefix(&german), usual, "the switch has no German sounds");
    ask("PATCH", &device, json!({ "language": "en-us" }));
    assert_eq!(prefix(&german), usual, "the switch keeps the voice that it has");
}
