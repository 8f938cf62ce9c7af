//! A desk phone fetches its configuration with the key of its site, and from then on with a key of
//! its own. Nobody gets the configuration of another phone.

use fipple_tests::{NodeProcess, TestCluster};

#[test]
fn a_desk_phone_gets_its_own_configuration_only() {
    let cluster = TestCluster::start(2, &[]);
    let node = &cluster.nodes[0];
    let run = |arguments: &[&str]| NodeProcess::run(node.data_directory(), arguments);
    run(&["account", "create", "Desks", "--realm", "desks.example"]);
    let added = run(&["phone", "add", "Desks", "101", "--mac", "80:5E:C0:00:00:01"]);
    let password = added.lines().find_map(|line| line.strip_prefix("password")).unwrap().trim();
    run(&["phone", "add", "Desks", "102", "--mac", "0004.f200.0002"]);
    let site = run(&[
        "account",
        "provision",
        "Desks",
        "--url",
        "https://fipple.example",
        "--registrar",
        "192.0.2.10",
    ]);
    let site = site.trim().strip_prefix("https://fipple.example").unwrap().to_owned();
    let fetch = |node: &NodeProcess, path: &str| {
        let answer = node.client.with_token("").get(path).unwrap();
        (answer.status, answer.body.as_str().unwrap_or_default().to_owned())
    };

    let (status, first) = fetch(node, &format!("{site}805ec0000001.cfg"));
    assert_eq!(status, 200);
    assert!(first.contains(&format!("account.1.password = {password}\n")), "{first}");
    let own = first.lines().find_map(|line| line.strip_prefix("static.auto_provision.server.url"));
    let own = own.and_then(|url| url.strip_prefix(" = https://fipple.example")).unwrap();
    assert_ne!(own, site);
    assert_eq!(fetch(node, &format!("{own}805ec0000001.cfg")), (200, first.clone()));

    let (status, files) = fetch(node, &format!("{site}0004f2000002.cfg"));
    assert!(status == 200 && files.contains("0004f2000002-fipple.cfg"), "{files}");

    let wrong_key = site.replace("/provision/", "/provision/x");
    for path in [
        format!("{own}0004f2000002-fipple.cfg"),
        format!("{site}805ec0000009.cfg"),
        format!("{wrong_key}805ec0000001.cfg"),
        format!("{}x/805ec0000001.cfg", site.trim_end_matches('/')),
    ] {
        assert_eq!(fetch(node, &path), (404, String::new()), "{path}");
    }

    // A phone that is replaced gets a new key, and the old one ends.
    run(&["phone", "provision", "Desks", "101", "--mac", "80:5e:c0:00:00:03"]);
    assert_eq!(fetch(node, &format!("{own}805ec0000001.cfg")).0, 404);
    assert_eq!(fetch(node, &format!("{site}805ec0000003.cfg")).0, 200);
}
