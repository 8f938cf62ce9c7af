//! A new machine has an empty data directory, the address of a seed and a token. Its node either
//! serves, or says in words why it does not.

use std::iter::repeat_with;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use fipple_tests::{Ended, NodeProcess, TestCluster, eventually, own_address};

/// `fipple node` with a token by these seeds.
fn joining(token: &str, seeds: &[&str]) -> Vec<String> {
    let seeds = seeds.iter().flat_map(|seed| ["--seed", seed]);
    ["--token", token].into_iter().chain(seeds).map(str::to_owned).collect()
}

fn sees_alive(node: &NodeProcess, count: usize) {
    eventually("the members see each other", || {
        let members = node.data("/v2/cluster/members")?;
        let alive =
            members.as_array().into_iter().flatten().filter(|member| member["state"] == "alive");
        if alive.count() == count { Ok(()) } else { Err(members.to_string()) }
    });
}

#[test]
fn it_serves_though_one_seed_is_down_and_the_other_a_name() {
    let cluster = TestCluster::start(1, &[]);
    let address = own_address(&cluster.nodes[0]);
    let (_, port) = address.rsplit_once(':').expect("an address has a port");
    let (token, data) = (cluster.token(&[]), cluster.directory().join("newcomer"));
    let begun = Instant::now();
    let seeds = ["127.0.0.1:9", &format!("localhost:{port}")];
    let node = NodeProcess::start(&data, &joining(&token, &seeds));
    eventually("it serves", || node.data("/ready"));
    println!("served after {} ms", begun.elapsed().as_millis());
    sees_alive(&cluster.nodes[0], 2);
    sees_alive(&node, 2);
}

#[test]
fn it_joins_over_ipv6() {
    let directory = std::env::temp_dir().join(format!("fipple-test-ipv6-{}", std::process::id()));
    let (first, second) = (directory.join("first"), directory.join("second"));
    NodeProcess::run(&first, &["init"]);
    let token = NodeProcess::run(&first, &["token", "create"]);
    let ipv6 = ["--listen".to_owned(), "[::1]:0".to_owned()];
    let first = NodeProcess::start(&first, &ipv6);
    let address = own_address(&first);
    assert!(address.starts_with("[::1]:"), "{address}");
    let second =
        NodeProcess::start(&second, &[joining(token.trim(), &[&address]), ipv6.into()].concat());
    sees_alive(&first, 2);
    sees_alive(&second, 2);
    drop((first, second));
    std::fs::remove_dir_all(directory).expect("what was made can be removed");
}

/// What a machine hears that is not let in. Nothing is left of its attempt.
fn refused(data: &Path, token: &str, seed: &str, more: &[&str]) -> Ended {
    let node = [
        "node",
        "--listen",
        "127.0.0.1:0",
        "--api",
        "127.0.0.1:0",
        "--seed",
        seed,
        "--token",
        token,
    ];
    let ended = NodeProcess::attempt(data, &[&node, more].concat());
    assert!(!data.join("node.key").exists(), "{ended:?}");
    ended
}

#[test]
fn each_wrong_token_is_refused_in_words() {
    let (cluster, other) = (TestCluster::start(1, &[]), TestCluster::start(1, &[]));
    let (seed, data) = (own_address(&cluster.nodes[0]), cluster.directory().join("newcomer"));
    let expired = cluster.token(&["--ttl", "1s"]);
    let withdrawn = cluster.token(&[]);
    let tokens = NodeProcess::run(cluster.nodes[0].data_directory(), &["token", "list", "--json"]);
    let tokens: serde_json::Value = serde_json::from_str(&tokens).expect("a listing is JSON");
    let last = tokens.as_array().and_then(|tokens| tokens.last()).expect("there are tokens");
    let id = last["id"].as_str().expect("a token has an id");
    NodeProcess::run(cluster.nodes[0].data_directory(), &["token", "withdraw", id]);
    let used = cluster.token(&["--role", "edge"]);
    let _edge = NodeProcess::start(&cluster.directory().join("edge"), &joining(&used, &[&seed]));

    let edge = cluster.token(&["--role", "edge", "--zone", "west"]);
    let anywhere = cluster.token(&["--role", "edge", "--uses", "2"]);
    let assign =
        ["docs", "put", "cluster", "database.account.1", r#"{"zones":["default","east"]}"#];
    NodeProcess::run(cluster.nodes[0].data_directory(), &assign);
    for (token, more, words) in [
        (&withdrawn, &[][..], "withdrawn"),
        (&anywhere, &[], "--role edge --zone default"),
        (&anywhere, &["--zone", "east"], "--role edge --zone east"),
        (&used, &[], "used up"),
        (&other.token(&[]), &[], "another cluster"),
        (&edge, &["--role", "full"], "role edge, not full"),
        (&edge, &["--zone", "east"], "join with `--zone west`"),
    ] {
        let ended = refused(&data, token, &seed, more);
        assert!(ended.status == 4 && ended.said.contains(words), "{words}: {ended:?}");
    }
    sleep(Duration::from_secs(1));
    let ended = refused(&data, &expired, &seed, &[]);
    assert!(ended.status == 4 && ended.said.contains("expired"), "{ended:?}");
    let ended = refused(&data, "no-token", &seed, &[]);
    assert!(ended.status == 2 && ended.said.contains("fipple token create"), "{ended:?}");

    // Somebody on the way who answers for the seed is asked nothing: he would learn what the
    // token's id is, and no more.
    let ended = refused(&data, &edge, &own_address(&other.nodes[0]), &[]);
    assert!(ended.said.contains("another cluster"), "{ended:?}");
    let metrics = other.nodes[0].client.get("/metrics").expect("a node answers").body.to_string();
    assert!(metrics.contains("fipple_doors_opened_total 0"), "{metrics}");
}

/// A relay in front of a seed, like a firewall that drops UDP until it is opened.
fn firewall(seed: SocketAddr, is_open: Arc<AtomicBool>) -> SocketAddr {
    let bind = || UdpSocket::bind("127.0.0.1:0").expect("loopback has a free port");
    let (outside, inside) = (bind(), bind());
    let address = outside.local_addr().expect("a bound socket has an address");
    let (answers, to_newcomer) = (inside.try_clone(), outside.try_clone());
    let newcomer = Arc::new(Mutex::new(address));
    let from = newcomer.clone();
    spawn(move || {
        let mut packet = [0; 2_048];
        while let Ok((length, sender)) = outside.recv_from(&mut packet) {
            *from.lock().expect("nobody panics with it") = sender;
            if is_open.load(Ordering::Relaxed) {
                inside.send_to(&packet[..length], seed).expect("loopback carries it");
            }
        }
    });
    spawn(move || {
        let (Ok(answers), Ok(to_newcomer)) = (answers, to_newcomer) else { return };
        let mut packet = [0; 2_048];
        while let Ok(length) = answers.recv(&mut packet) {
            let newcomer = *newcomer.lock().expect("nobody panics with it");
            to_newcomer.send_to(&packet[..length], newcomer).expect("loopback carries it");
        }
    });
    address
}

#[test]
fn it_says_that_udp_is_blocked_on_the_way_and_joins_once_it_is_not() {
    let cluster = TestCluster::start(1, &[]);
    let seed = own_address(&cluster.nodes[0]).parse().expect("a node tells an address");
    let is_open = Arc::new(AtomicBool::new(false));
    // TCP passes. A port that is free on UDP may be taken on TCP.
    let (firewall, _there) = repeat_with(|| firewall(seed, is_open.clone()))
        .take(10)
        .find_map(|address| Some((address, TcpListener::bind(address).ok()?)))
        .expect("one of ten ports is free on TCP");
    let (token, data) = (cluster.token(&[]), cluster.directory().join("newcomer"));
    let mut node = NodeProcess::launch(&data, &joining(&token, &[&firewall.to_string()]));
    let words = format!("Let UDP {} through", firewall.port());
    eventually("it says so", || if node.log().contains(&words) { Ok(()) } else { Err(node.log()) });
    is_open.store(true, Ordering::Relaxed);
    node.wait_until_it_answers();
    sees_alive(&node, 2);
}
