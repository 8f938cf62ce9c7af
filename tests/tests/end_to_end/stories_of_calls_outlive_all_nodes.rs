//! A caller chooses from a menu, and talks to a phone. The owner of the call is killed, the call
//! ends, and all nodes restart. The story still has the steps before the death.

use std::time::Duration;

use fipple_emulator::Config;
use fipple_emulator::far_end::Act;
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::office::{Office, channel, dial, wait_for};

#[test]
fn a_call_has_its_story_after_all_nodes_have_died() {
    let playback = Duration::from_millis(100);
    let config = Config { default_playback: playback, ..TestSwitch::with_phones("fs1") };
    let switch = TestSwitch::start_with(config, 40);
    let mut cluster = TestCluster::start(3, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones } = Office::found(node, "story", 7_401);
    let put = |node: &NodeProcess, path: &str, data: Value| {
        let path = format!("/v2/accounts/{account}/{path}");
        let answer = node.client.send("PUT", &path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer.body["data"]["id"].clone()
    };
    let all = node.data(&format!("/v2/phones?account={account}")).unwrap();
    let called = all.as_array().unwrap().iter().find(|phone| phone["name"] == "102").unwrap();
    let called = called["device_id"].as_str().unwrap();
    let ann = put(node, "users", json!({ "first_name": "Ann", "last_name": "Lee" }));
    let owned = json!({ "data": { "owner_id": ann, "name": "Front desk" } }).to_string();
    node.client.send("PATCH", &format!("/v2/accounts/{account}/devices/{called}"), &owned).unwrap();
    let menu = put(node, "menus", json!({ "name": "Welcome" }));
    let ring = json!({ "module": "user", "data": { "id": ann } });
    let flow = json!({ "module": "menu", "data": { "id": menu }, "children": { "2": ring } });
    let flow = put(node, "callflows", json!({ "numbers": ["500"], "flow": flow }));
    for node in &cluster.nodes {
        let path = format!("/v2/accounts/{account}/callflows/{}", flow.as_str().unwrap());
        eventually("every node has the callflow", || node.data(&path));
    }
    for phone in &phones {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }

    let call = dial(&switch, &phones[0], "500");
    wait_for(&switch, &call, "read");
    switch.act(&call, Act::Presses("2".into())).unwrap();
    let talking = channel(&cluster, &call);
    let (owner, leg) =
        (talking["owner"].as_str().unwrap(), talking["bridged_to"].as_str().unwrap());
    let dead = cluster.index_of(owner);
    cluster.nodes[dead].kill();
    let alive = &cluster.nodes[(dead + 1) % 3];
    eventually("another node has the call", || {
        let channel = alive.data(&format!("/v2/channels/{call}"))?;
        let is_taken = channel["owner"].is_string() && channel["owner"] != owner;
        is_taken.then_some(()).ok_or(channel.to_string())
    });
    switch.act(leg, Act::HangsUp).unwrap();
    let path = format!("/v2/accounts/{account}/calls/{call}/story");
    let kinds = |node: &NodeProcess| {
        let story = node.data(&path)?;
        let moments = story["moments"].as_array().unwrap().iter();
        let kinds: Vec<_> = moments.map(|moment| moment["kind"].as_str().unwrap()).collect();
        let expected =
            ["calls", "step", "keys", "step", "rings", "answers", "takeover", "hangs_up"];
        let is_whole = expected.iter().all(|kind| kinds.contains(kind)) && kinds.len() == 8;
        is_whole.then_some(()).ok_or(story.to_string())
    };
    eventually("the story is complete", || kinds(alive));

    (0..3).filter(|index| *index != dead).for_each(|index| cluster.nodes[index].kill());
    (0..3).for_each(|index| cluster.restart_node(index));
    cluster.wait_until_whole();
    let node = &cluster.nodes[dead];
    eventually("the former owner tells it too", || kinds(node));
    let run = |arguments: &[&str]| NodeProcess::run(node.data_directory(), arguments);
    let told = run(&["calls", "story", leg]);
    let takeover = format!("takes the call over from node{}", dead + 1);
    let in_order = ["calls 500", "the menu Welcome", "presses 2", "the user Ann Lee", &takeover];
    let places =
        in_order.map(|words| told.find(words).unwrap_or_else(|| panic!("{words}: {told}")));
    assert!(places.is_sorted() && told.contains("hangs up. The call lasted"), "{told}");
    assert!(told.lines().last().unwrap().contains("Front desk"), "{told}");

    let hers = run(&["records", "--account", "story", "--user", "ann lee", "--json"]);
    assert!(hers.lines().count() == 1 && hers.contains(leg), "{hers}");
    let stranger = node.client.get(&format!("/v2/accounts/{account}/calls/none/story")).unwrap();
    assert_eq!(stranger.status, 404);
    let history = node.data(&format!("/v2/accounts/{account}/history?document=box")).unwrap();
    assert_eq!(history[0]["action"], "doc_created", "the command line made it: {history}");
}
