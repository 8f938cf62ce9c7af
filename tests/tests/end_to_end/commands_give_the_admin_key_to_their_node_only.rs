//! While a node is down, another program can listen on its port. Commands do not give the admin key
//! to it.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::thread::spawn;

use fipple_tests::{NodeProcess, TestCluster};

#[test]
fn a_command_gives_the_admin_key_to_its_node_only() {
    let mut cluster = TestCluster::start(1, &[]);
    let node = &mut cluster.nodes[0];
    let (address, key) = (node.client.address, node.client.token.clone());
    assert!(!key.is_empty());
    NodeProcess::run(node.data_directory(), &["status"]);
    node.kill();
    let listener = TcpListener::bind(address).expect("the port is free");
    let thief = spawn(move || {
        let (mut stream, _) = listener.accept().expect("the command connects");
        let mut request = [0; 4_096];
        let length = stream.read(&mut request).expect("the command sends a request");
        let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
        stream.write_all(answer).expect("the command reads the answer");
        let mut rest = Vec::new();
        let _closed = stream.read_to_end(&mut rest);
        String::from_utf8_lossy(&[&request[..length], &rest].concat()).into_owned()
    });
    let ended = NodeProcess::attempt(node.data_directory(), &["status"]);
    let heard = thief.join().expect("the listener ends");
    assert!(heard.starts_with("GET /health") && !heard.contains(&key), "{heard}");
    assert_ne!(ended.status, 0);
    assert!(ended.said.contains("another program is using this port"), "{}", ended.said);
}
