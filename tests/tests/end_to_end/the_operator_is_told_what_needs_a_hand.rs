//! A node dies. The operator reads it in the list, in an email and in a webhook, and hears again
//! when the node is back.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use fipple_tests::{MailServer, NodeProcess, TestCluster, eventually};
use serde_json::{Value, json};

use crate::http::take;

/// Notices take longer than `eventually` waits.
fn wait_for_email(server: &MailServer, subject: &str) -> String {
    let end = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(email) = server.received().into_iter().find(|email| email.contains(subject)) {
            return email;
        }
        assert!(Instant::now() < end, "no email {subject:?}: {:?}", server.received());
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
fn the_operator_is_told_what_needs_a_hand() {
    let (mail, web) = (MailServer::start(), TcpListener::bind("127.0.0.1:0").unwrap());
    let mut cluster = TestCluster::start(2, &[]);
    let node = &cluster.nodes[0];
    let put = |path: &str, data: Value| {
        let answer = node.client.send("PUT", path, &json!({ "data": data }).to_string()).unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer.body["data"]["id"].as_str().unwrap_or_default().to_owned()
    };
    let account = put("/v2/accounts", json!({ "name": "Operations" }));
    let uri = format!("http://{}/", web.local_addr().unwrap());
    let hook = json!({ "name": "Pager", "uri": uri, "hook": "notice", "format": "json" });
    put(&format!("/v2/accounts/{account}/webhooks"), hook);
    let smtp = json!({ "server": mail.address, "encryption": "none", "from": "pbx@example.com" });
    for (document, settings) in [
        ("email", smtp),
        ("webhooks", json!({ "allow": ["127.0.0.0/8"] })),
        ("notices", json!({ "email": "operator@example.com", "account": account })),
    ] {
        put(&format!("/v2/databases/cluster/documents/{document}"), settings);
    }
    let key = format!("node_down/{}", cluster.ids()[1]);
    let find = |node: &NodeProcess| {
        let notices = node.data("/v2/notices")?;
        Ok::<_, String>(notices.as_array().unwrap().iter().find(|one| one["key"] == key).cloned())
    };
    assert_eq!(find(node), Ok(None));

    cluster.nodes[1].kill();
    let node = &cluster.nodes[0];
    let email = wait_for_email(&mail, "Subject: [fipple] Node node2 does not answer");
    assert!(email.contains("To: operator@example.com") && email.contains("What to do"), "{email}");
    // The disk of this machine may need attention too.
    let mut events = std::iter::repeat_with(|| take(&web, "200 OK\r\nconnection: close").1);
    let event = events.find(|event| event["key"] == key).unwrap();
    assert_eq!((&event["hook_event"], &event["is_cleared"]), (&json!("notice"), &json!(false)));
    let listed = eventually("it is listed", || find(node)?.ok_or(String::new()));
    assert!(listed["remedy"].as_str().unwrap().contains("fipple members remove node2"), "{listed}");
    let shown = NodeProcess::run(node.data_directory(), &["notices"]);
    assert!(shown.contains("Node node2 does not answer\n  People notice: "), "{shown}");
    assert_eq!(node.data(&format!("/v2/accounts/{account}/notices")).unwrap(), json!([]));

    cluster.restart_node(1);
    wait_for_email(&mail, "Subject: [fipple] Cleared: Node node2");
    for node in &cluster.nodes {
        eventually("it is gone", || find(node)?.map_or(Ok(()), |left| Err(left.to_string())));
    }
    let about_it = mail.received().into_iter().filter(|email| email.contains("Node node2"));
    assert_eq!(about_it.count(), 2);
}
