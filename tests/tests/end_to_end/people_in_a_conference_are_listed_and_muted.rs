//! Callers meet in a conference. A program lists them at any node, mutes and removes them.

use fipple_tests::{TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::office::{Office, dial, wait_for};

#[test]
fn people_in_a_conference_are_listed_and_muted() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 17);
    let cluster = TestCluster::start(2, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let office = Office::found(&cluster.nodes[0], "meeting", 7_095);
    let account = format!("/v2/accounts/{}", office.account);
    let put = |node: usize, path: &str, data: &Value| {
        let body = json!({ "data": data }).to_string();
        cluster.nodes[node].client.send("PUT", &format!("{account}/{path}"), &body).unwrap()
    };
    let id = put(0, "conferences", &json!({ "name": "Team" })).body["data"]["id"].clone();
    let room = format!("conferences/{}", id.as_str().unwrap());
    let flow = json!({ "module": "conference", "data": { "id": id }, "children": {} });
    assert_eq!(put(0, "callflows", &json!({ "numbers": ["500"], "flow": flow })).status, 201);
    let people = |node: usize| {
        let path = format!("{account}/{room}/participants");
        cluster.nodes[node].data(&path).unwrap().as_array().unwrap().clone()
    };
    assert!(people(1).is_empty());
    assert_eq!(put(1, &room, &json!({ "action": "lock" })).status, 409, "nobody is in the room");

    for phone in &office.phones {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }
    let calls = office.phones.each_ref().map(|phone| dial(&switch, phone, "500"));
    calls.iter().for_each(|call| drop(wait_for(&switch, call, "conference")));
    for node in 0..2 {
        let mut callers: Vec<_> =
            people(node).iter().map(|one| one["caller_id_number"].to_string()).collect();
        callers.sort();
        assert_eq!(callers, ["\"101\"", "\"102\""]);
    }

    let one = format!("{room}/participants/{}", &*calls[0]);
    let speaks = |call: &str| {
        let all = people(0);
        all.iter().find(|one| one["participant_id"] == call).unwrap()["speak"].clone()
    };
    assert_eq!(put(1, &one, &json!({ "action": "mute" })).status, 200);
    assert_eq!((speaks(&calls[0]), speaks(&calls[1])), (json!(false), json!(true)));
    assert_eq!(put(1, &one, &json!({ "action": "shout" })).status, 400);
    let stranger = format!("{room}/participants/nobody");
    assert_eq!(put(1, &stranger, &json!({ "action": "mute" })).status, 404);
    assert_eq!(put(1, &room, &json!({ "action": "lock" })).status, 200);
    assert_eq!(put(1, &one, &json!({ "action": "kick" })).status, 200);
    eventually("only the other one is left", || match &people(1)[..] {
        [other] if other["participant_id"] == *calls[1] => Ok(()),
        all => Err(format!("{all:?}")),
    });
}
