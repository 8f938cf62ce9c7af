//! Requests to nodes, and from them.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use fipple_tests::{Answer, Client, NodeProcess};
use serde_json::{Value, json};

pub(crate) fn ask(client: &Client, method: &str, path: &str, data: &Value) -> Answer {
    let body = if data.is_null() { String::new() } else { json!({ "data": data }).to_string() };
    client.send(method, path, &body).expect("the node answers")
}

/// The data of an answer of success.
pub(crate) fn done(client: &Client, method: &str, path: &str, data: &Value) -> Value {
    let answer = ask(client, method, path, data);
    assert!(answer.status < 300, "{method} {path} {data}: {answer:?}");
    answer.body["data"].clone()
}

pub(crate) fn id(data: &Value) -> String {
    data["id"].as_str().expect("a document has an id").to_owned()
}

/// The lines that a node sends from now on.
pub(crate) fn listen(
    node: &NodeProcess,
    token: &str,
    parameters: &str,
) -> impl Iterator<Item = Value> + use<> {
    let client = node.client.with_token(token);
    let mut stream = TcpStream::connect(client.address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    stream.write_all(&client.request("GET", &format!("/v2/events?{parameters}"), "")).unwrap();
    let mut lines = BufReader::new(stream).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "HTTP/1.1 200 OK");
    // Lengths of pieces are between the lines.
    lines.filter_map(|line| serde_json::from_str(&line).ok().filter(Value::is_object))
}

/// Takes one request, answers with this status, and returns what came.
pub(crate) fn take(server: &TcpListener, status: &str) -> (String, Value) {
    let (mut stream, _) = server.accept().unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
    let mut received = Vec::new();
    loop {
        let mut piece = [0; 4096];
        let count = stream.read(&mut piece).unwrap();
        received.extend(&piece[..count]);
        let text = String::from_utf8_lossy(&received).into_owned();
        let body = text.split_once("\r\n\r\n").map(|(head, body)| (head.to_owned(), body));
        if let Some((head, Ok(body))) = body.map(|(head, body)| (head, serde_json::from_str(body)))
        {
            write!(stream, "HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n").unwrap();
            return (head, body);
        }
        assert!(count > 0, "{text}");
    }
}
