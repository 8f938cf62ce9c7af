//! Somebody leaves a message. The lamps of its owner's phones light up, and she gets one email with
//! the recording. An address that the server refuses stops nobody else's, and shows in the mailbox.

use std::sync::{Arc, Mutex};
use std::thread::sleep;

use fipple_emulator::far_end::Act;
use fipple_tests::{EventSocket, MailServer, NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::office::{MESSAGE, Office, dial, wait_for};

/// What the switch tells phones about messages: the phone and the numbers.
type Lamps = Arc<Mutex<Vec<(String, String)>>>;

fn watch_lamps(switch: &TestSwitch) -> Lamps {
    let mut socket = EventSocket::connect(switch.address, "ClueCon").unwrap();
    socket.command("event plain MESSAGE_WAITING").unwrap();
    let lamps = Lamps::default();
    let seen = lamps.clone();
    std::thread::spawn(move || {
        while let Ok(event) = socket.event() {
            let header = |name: &str| event.get(name).cloned().unwrap_or_default();
            let news = (header("MWI-Message-Account"), header("MWI-Voice-Message"));
            seen.lock().unwrap().push(news);
        }
    });
    lamps
}

#[test]
fn a_message_lights_the_lamp_and_is_sent_by_email() {
    let server = MailServer::start();
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 3);
    let cluster = TestCluster::start(2, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones: [caller, owner] } = Office::found(node, "lamps", 7_041);
    let settings = json!({
        "server": server.address.to_string(), "encryption": "none", "from": "pbx@example.com",
    });
    let put = ["docs", "put", "cluster", "email", &settings.to_string()];
    NodeProcess::run(node.data_directory(), &put);
    let ask = |method: &str, path: &str, data: Value| {
        let path = format!("/v2/accounts/{account}/{path}");
        let answer = node.client.send(method, &path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer.body["data"].clone()
    };
    let ann = json!({ "first_name": "Ann", "last_name": "Lee", "email": "ann@example.com" });
    let ann = ask("PUT", "users", ann)["id"].clone();
    let others = ["unknown@example.com"];
    ask("PATCH", "vmboxes/box", json!({ "owner_id": ann, "notify_email_addresses": others }));
    let shows_problem = |is_right: fn(Option<&str>) -> bool| {
        eventually("the mailbox says who got no email", || {
            let mailbox = ask("GET", "vmboxes/box", Value::Null);
            is_right(mailbox["email_problem"].as_str()).then_some(()).ok_or(mailbox.to_string())
        });
    };
    let devices = ask("GET", "devices", Value::Null);
    let is_hers =
        |device: &&Value| device["name"].as_str().is_some_and(|name| name.contains("102"));
    let device = devices.as_array().unwrap().iter().find(is_hers).expect("the phone is listed");
    let device = device["id"].as_str().unwrap();
    ask("PATCH", &format!("devices/{device}"), json!({ "owner_id": ann }));

    let lamps = watch_lamps(&switch);
    let shows = |phone: &str, numbers: &str| {
        eventually(&format!("{phone} shows {numbers}"), || {
            let lamps = lamps.lock().unwrap();
            let last = lamps.iter().rfind(|(one, _)| one.starts_with(phone));
            let is_shown = last.is_some_and(|(_, shown)| shown.starts_with(numbers));
            if is_shown { Ok(()) } else { Err(format!("{lamps:?}")) }
        });
    };
    for phone in [&caller, &owner] {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }
    let registered = format!("{device}*{account}");
    shows(&registered, "0/0");

    let leave_message = || {
        let call = dial(&switch, &caller, "199");
        wait_for(&switch, &call, "record");
        sleep(MESSAGE);
        switch.act(&call, Act::HangsUp).expect("the caller is still there");
    };
    leave_message();
    shows(&registered, "1/0");
    // Phones that have subscribed know her by her login.
    shows("102%40lamps.example", "1/0");
    let email = eventually("the email arrives", || {
        server.received().first().cloned().ok_or_else(|| "not yet".to_owned())
    });
    assert!(email.contains("To: ann@example.com"), "{email}");
    assert!(email.contains("Subject: New message from"), "{email}");
    // A WAV file begins with RIFF, or this in base64.
    let has_sound = email.contains("UklGR") || email.contains("RIFF");
    assert!(email.contains("message.wav") && has_sound, "{email}");

    let messages = ask("GET", "vmboxes/box/messages", Value::Null);
    let message = messages[0]["media_id"].as_str().expect("the message is listed").to_owned();
    ask("POST", &format!("vmboxes/box/messages/{message}"), json!({ "folder": "saved" }));
    shows(&registered, "0/1");
    assert_eq!(server.received().len(), 1, "both nodes know which of them sends it");

    shows_problem(|problem| problem.is_some_and(|text| text.starts_with("unknown@example.com: ")));
    ask("PATCH", "vmboxes/box", json!({ "notify_email_addresses": [] }));
    leave_message();
    shows_problem(|problem| problem.is_none());
}
