//! What programs besides scripts need of REST: to hear of changes as they come, to ask from a page
//! of another origin, and to keep metrics to whom they are for.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use fipple_tests::{Client, TestCluster};
use serde_json::{Value, json};

const ORIGIN: &str = "https://panel.example";

/// Makes a device, and returns its id.
fn make_device(client: &Client, account: &str) -> Value {
    let body = json!({ "data": { "name": "Desk" } }).to_string();
    let answer = client.send("PUT", &format!("/v2/accounts/{account}/devices"), &body);
    answer.expect("the node answers").body["data"]["id"].clone()
}

/// Opens a feed that goes on, and returns its lines of JSON as they come.
fn follow(client: &Client, path: &str) -> impl Iterator<Item = Value> + use<> {
    let mut stream = TcpStream::connect(client.address).expect("the node listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("it can be set");
    let token = &client.token;
    write!(stream, "GET {path} HTTP/1.1\r\nHost: node\r\nX-Auth-Token: {token}\r\n\r\n")
        .expect("it is sent");
    // Skip the lines between them: the response's headers, chunk lengths, and empty keep-alive
    // lines.
    BufReader::new(stream)
        .lines()
        .map_while(Result::ok)
        .filter_map(|line| serde_json::from_str(&line).ok())
}

#[test]
fn programs_hear_of_changes_and_browsers_may_ask() {
    let arguments = ["--api-cors", ORIGIN, "--metrics-key", "scraper"].map(str::to_owned);
    let cluster = TestCluster::start_with(1, &[], &arguments);
    let client = &cluster.nodes[0].client;
    let account = client
        .send("PUT", "/v2/accounts", r#"{"data":{"name":"Office"}}"#)
        .expect("the node answers");
    let account = account.body["data"]["id"].as_str().expect("it has an id").to_owned();
    let changes = format!("/v2/accounts/{account}/_changes");

    let before = client.get(&changes).expect("the node answers").body;
    let since = before["last_seq"].as_str().expect("it is told where to go on").to_owned();
    let waiting = {
        let (client, path) = (client.clone(), format!("{changes}?feed=longpoll&since={since}"));
        std::thread::spawn(move || client.get(&path))
    };
    let mut lines =
        follow(client, &format!("{changes}?feed=continuous&since={since}&include_docs=true"));
    let device = make_device(client, &account);
    let heard = waiting.join().expect("it ends").expect("the node answers").body;
    assert_eq!(heard["data"][0]["id"], device, "{heard}");
    for device in [device, make_device(client, &account)] {
        let line =
            lines.find(|line| line["id"] == device).expect("it is told before the feed ends");
        assert_eq!(line["doc"]["name"], "Desk", "{line}");
    }

    let asked = |origin: &str, method: &str, further: &str| {
        let headers = format!("Origin: {origin}\r\n{further}");
        let answer = client.with_token("").exchange(method, "/v2/accounts", &headers, "");
        answer.expect("the node answers").to_lowercase()
    };
    let allowed = format!("access-control-allow-origin: {ORIGIN}\r\n");
    let beforehand = "Access-Control-Request-Method: PUT\r\n";
    assert!(
        asked(ORIGIN, "OPTIONS", beforehand).contains(&allowed),
        "a browser asks before it writes"
    );
    assert!(asked(ORIGIN, "GET", "").contains(&allowed), "a page may read why it is refused");
    assert!(
        !asked("https://elsewhere.example", "OPTIONS", beforehand).contains("access-control-allow")
    );

    let scraped = |key: &str| {
        let answer =
            client.send_with("GET", "/metrics", &format!("Authorization: Bearer {key}\r\n"), "");
        answer.expect("the node answers").status
    };
    assert_eq!((scraped("scraper"), scraped("other")), (200, 401));
}
