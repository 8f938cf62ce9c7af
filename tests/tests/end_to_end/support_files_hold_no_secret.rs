//! `fipple support` tells others what is wrong with a node, and nothing by which they could do
//! something with it.

use std::path::Path;

use fipple_tests::{NodeProcess, eventually};

/// A switch that is never there, so that the node has something to complain about, and a flow that
/// dials with a password.
const SETTINGS: &str = r#"
name = "alone"
[[switch]]
name = "fs1"
address = "127.0.0.1:9"
password = "password-of-a-switch"
[[flow]]
name = "out"
steps = [{ do = "bridge", to = "{sip_auth_password=password-in-a-flow}sofia/gateway/carrier/1" }]
"#;

/// What is secret in this directory: each word of each file of keys, but for those that say what it
/// is.
fn secrets(directory: &Path) -> Vec<String> {
    let mut secrets = Vec::new();
    for entry in std::fs::read_dir(directory).expect("a directory can be read").flatten() {
        if entry
            .path()
            .extension()
            .is_some_and(|kind| ["key", "keys", "token"].iter().any(|one| kind == *one))
        {
            let text = std::fs::read_to_string(entry.path()).expect("keys are text");
            let words =
                text.split(['\n', '"']).filter(|word| word.len() > 8 && !word.starts_with("-----"));
            secrets.extend(words.map(str::to_owned));
        }
    }
    secrets
}

#[test]
fn a_bundle_for_support_holds_no_secret_whether_the_node_runs_or_not() {
    let directory =
        std::env::temp_dir().join(format!("fipple-test-support-{}", std::process::id()));
    let data = directory.join("data");
    std::fs::create_dir_all(&data).expect("a directory can be made");
    std::fs::write(data.join("fipple.toml"), SETTINGS).expect("a file can be written");
    NodeProcess::run(&data, &["init"]);
    let mut node = NodeProcess::start(&data, &["--log-level".to_owned(), "trace".to_owned()]);
    let path = |name: &str| directory.join(name).display().to_string();
    NodeProcess::run(&data, &["token", "create", "--out", &path("join.token")]);
    let desk = r#"{"pvt_type":"device","name":"Desk","sip":{"username":"desk","password":"password-of-a-desk"}}"#;
    NodeProcess::run(&data, &["docs", "put", "account.1", "desk", desk]);
    NodeProcess::run(&data, &["backup", &path("backup"), "--keys", &path("backup.keys")]);

    let passwords =
        ["password-of-a-switch", "password-in-a-flow", "password-of-a-desk"].map(str::to_owned);
    let secrets = [secrets(&data), secrets(&directory), passwords.into()].concat();
    // The node's key, the authority's and the operator's; the token; and the key of documents.
    assert!(secrets.len() >= 3 + 1 + 1 + 3, "{secrets:?}");
    let gather = |expected: &[&str]| {
        let bundle = path("bundle");
        NodeProcess::run(&data, &["support", "--out", &bundle]);
        let bundle = std::fs::read_to_string(bundle).expect("a bundle is text");
        let missing: Vec<_> = expected.iter().filter(|part| !bundle.contains(*part)).collect();
        assert!(missing.is_empty(), "{missing:?} is missing in {bundle}");
        for secret in &secrets {
            assert!(!bundle.contains(secret), "{secret} is told in {bundle}");
        }
        bundle
    };
    eventually("the node complains of its switch", || {
        let log = node.log();
        if log.contains("fs1") { Ok(()) } else { Err(log) }
    });
    gather(&["==== log ====", "fipple_certificate_expiry_timestamp_seconds", "\"fs1\"", "ca.key"]);
    node.kill();
    gather(&["==== registry ====", "\"fs1\"", "ca.key"]);
    drop(node);
    std::fs::remove_dir_all(directory).expect("what was made can be removed");
}
