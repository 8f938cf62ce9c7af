//! A full member that is configured to keep one database drops the others, says which nodes have
//! them, fetches a copy of one on request, and gets all back when it is configured to. In the same
//! way, a full member or an edge keeps some documents of a database.

use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually, own_address};
use serde_json::Value;

use crate::office::Office;

/// Starts a node again with another line in its configuration.
fn restart_with(cluster: &mut TestCluster, index: usize, line: &str) {
    cluster.nodes[index].stop();
    let file = cluster.nodes[index].data_directory().join("fipple.toml");
    std::fs::write(file, format!("{line}\n")).expect("the configuration can be written");
    cluster.restart_node(index);
}

/// The names of a database's documents, as a node shows them.
fn names(node: &NodeProcess, database: &str) -> Result<Vec<String>, String> {
    let listed = node.data(&format!("/v2/databases/{database}/documents"))?;
    let name = |entry: &Value| entry["id"].as_str().unwrap_or_default().to_owned();
    Ok(listed.as_array().into_iter().flatten().map(name).collect())
}

fn shows(node: &NodeProcess, database: &str, expected: &[&str]) {
    eventually("a node shows these documents", || match names(node, database)? {
        shown if shown == expected => Ok(()),
        shown => Err(format!("{shown:?} and not {expected:?}")),
    });
}

#[test]
fn a_node_keeps_the_databases_that_it_is_told() {
    let mut cluster = TestCluster::start(3, &[]);
    let write = |cluster: &TestCluster, arguments: &[&str]| {
        NodeProcess::run(cluster.nodes[0].data_directory(), &[&["docs"], arguments].concat());
    };
    for database in ["account.1", "account.2"] {
        write(&cluster, &["put", database, "desk", "{}"]);
        write(&cluster, &["put", database, "old", "{}"]);
    }
    shows(&cluster.nodes[2], "account.2", &["desk", "old"]);

    restart_with(&mut cluster, 2, "keep = [\"account.1\"]");
    let node = &cluster.nodes[2];
    let attempt = |arguments: &[&str]| NodeProcess::attempt(node.data_directory(), arguments);
    eventually("it gives up what it is not to keep", || {
        let refused = attempt(&["docs", "get", "account.2", "desk"]);
        (refused.status == 3 && refused.said.contains("node1, node2"))
            .then_some(())
            .ok_or(refused.said)
    });
    assert_eq!(attempt(&["docs", "put", "account.2", "new", "{}"]).status, 3);
    write(&cluster, &["put", "account.1", "new", "{}"]);
    shows(node, "account.1", &["desk", "new", "old"]);

    let file = cluster.directory().join("backup").display().to_string();
    for (index, is_partial) in [(0, false), (2, true)] {
        let saved = NodeProcess::attempt(cluster.nodes[index].data_directory(), &["backup", &file]);
        let warns = saved.said.contains("only the databases that this node keeps");
        assert_eq!((saved.status, warns), (0, is_partial), "{}", saved.said);
    }

    // A copy stays as it was until the next.
    let pull = || NodeProcess::run(node.data_directory(), &["docs", "pull", "account.2"]);
    assert!(pull().starts_with("2 documents"));
    write(&cluster, &["delete", "account.2", "old"]);
    assert_eq!(names(node, "account.2"), Ok(vec!["desk".to_owned(), "old".to_owned()]));
    pull();
    assert_eq!(names(node, "account.2"), Ok(vec!["desk".to_owned()]));

    write(&cluster, &["put", "account.2", "late", "{}"]);
    restart_with(&mut cluster, 2, "keep = [\"all\"]");
    shows(&cluster.nodes[2], "account.2", &["desk", "late"]);
    NodeProcess::run(cluster.nodes[2].data_directory(), &["docs", "put", "account.2", "own", "{}"]);
    shows(&cluster.nodes[0], "account.2", &["desk", "late", "own"]);
}

/// Runs `fipple docs` on a node.
fn docs(node: &NodeProcess, arguments: &[&str]) -> String {
    NodeProcess::run(node.data_directory(), &[&["docs"], arguments].concat())
}

/// A node does not say of a document that it does not exist, nor creates it, but names the others.
fn refers_to_others(node: &NodeProcess, document: &str) {
    let refused = |action: &[&str]| {
        let arguments = [&["docs"], action].concat();
        let refused = NodeProcess::attempt(node.data_directory(), &arguments);
        let is_told = refused.status == 3 && refused.said.contains("node1, node2");
        if is_told {
            Ok(())
        } else {
            Err(format!("{action:?}: {} {}", refused.status, refused.said))
        }
    };
    // Right after a restart, it may still have what it is not to keep.
    eventually("it refers to other nodes", || refused(&["get", "account.1", document]));
    assert_eq!(refused(&["put", "account.1", document, "{}"]), Ok(()));
}

#[test]
fn a_node_keeps_the_documents_that_it_is_told() {
    let mut cluster = TestCluster::start(3, &[]);
    for (name, fields) in [
        ("desk", r#"{"site":"west","numbers":["100"]}"#),
        ("door", r#"{"site":"west"}"#),
        ("lobby", r#"{"site":"east"}"#),
        ("sales", r#"{"site":"east","numbers":["200"]}"#),
    ] {
        docs(&cluster.nodes[0], &["put", "account.1", name, fields]);
    }
    docs(&cluster.nodes[0], &["put", "cluster", "database.account.1", r#"{"zones":["west"]}"#]);
    restart_with(&mut cluster, 2, r#"keep = ["account.1 lobby", "account.1 site=west"]"#);
    let token = cluster.token(&["--role", "edge", "--zone", "west"]);
    let seed = own_address(&cluster.nodes[0]);
    let joining = ["--seed", &seed, "--token", &token, "--keep", "account.1 site=west"];
    let edge = NodeProcess::start(&cluster.directory().join("edge"), &joining.map(str::to_owned));
    let (full, part) = (&cluster.nodes[0], &cluster.nodes[2]);
    shows(part, "account.1", &["desk", "door", "lobby"]);
    shows(&edge, "account.1", &["desk", "door"]);
    for node in [part, &edge] {
        refers_to_others(node, "sales");
        refers_to_others(node, "unknown");
    }

    // A number that only the others know is taken all the same.
    let arguments = ["docs", "put", "account.1", "desk", "--merge", r#"{"numbers":["200"]}"#];
    for node in [part, &edge] {
        let refused = NodeProcess::attempt(node.data_directory(), &arguments);
        assert!(refused.status != 0 && refused.said.contains("sales"), "{}", refused.said);
    }

    // Each edit reaches everybody who keeps the document.
    docs(part, &["put", "account.1", "desk", "--merge", r#"{"from":"part"}"#]);
    docs(&edge, &["put", "account.1", "door", "--merge", r#"{"from":"edge"}"#]);
    for node in [full, part, &edge] {
        eventually("a node has both edits", || {
            let read = |name| node.data(&format!("/v2/databases/account.1/documents/{name}"));
            let (desk, door) = (read("desk")?, read("door")?);
            let edits = (&desk["from"], &door["from"]);
            (edits.0 == "part" && edits.1 == "edge").then_some(()).ok_or(format!("{desk} {door}"))
        });
    }

    // A document moves to another site, one comes from there, one is deleted.
    docs(full, &["put", "account.1", "desk", "--merge", r#"{"site":"east"}"#]);
    docs(full, &["put", "account.1", "sales", "--merge", r#"{"site":"west"}"#]);
    docs(&edge, &["delete", "account.1", "door"]);
    shows(full, "account.1", &["desk", "lobby", "sales"]);
    shows(part, "account.1", &["lobby", "sales"]);
    shows(&edge, "account.1", &["sales"]);
    refers_to_others(part, "desk");

    drop(edge);
    restart_with(&mut cluster, 2, "keep = [\"all\"]");
    shows(&cluster.nodes[2], "account.1", &["desk", "lobby", "sales"]);
}

/// The only copies are where the database was needed last.
#[test]
fn a_database_moves_to_another_zone_and_back_without_a_loss() {
    let mut cluster = TestCluster::start(2, &[]);
    let needed_in = |cluster: &TestCluster, zone: &str| {
        let fields = format!(r#"{{"zones":["{zone}"]}}"#);
        docs(&cluster.nodes[0], &["put", "cluster", "database.account.1", &fields]);
    };
    needed_in(&cluster, "west");
    docs(&cluster.nodes[0], &["put", "account.1", "desk", "{}"]);
    restart_with(&mut cluster, 1, "zone = \"east\"\nkeep = [\"zone\"]");
    eventually("the node in the east gives it up", || {
        let refused = NodeProcess::attempt(
            cluster.nodes[1].data_directory(),
            &["docs", "get", "account.1", "desk"],
        );
        (refused.status == 3).then_some(()).ok_or(refused.said)
    });
    restart_with(&mut cluster, 0, "zone = \"west\"\nkeep = [\"zone\"]");
    let about = cluster.ids().remove(0);
    eventually("the node in the west keeps what its zone needs", || {
        let said = docs(&cluster.nodes[1], &["get", "cluster", &format!("member.{about}")]);
        said.contains("west").then_some(()).ok_or(said)
    });

    for typo in ["wset", "nowhere"] {
        needed_in(&cluster, typo);
        needed_in(&cluster, "west");
        shows(&cluster.nodes[0], "account.1", &["desk"]);
    }
    needed_in(&cluster, "east");
    shows(&cluster.nodes[1], "account.1", &["desk"]);
    docs(&cluster.nodes[1], &["put", "account.1", "new", "{}"]);
    needed_in(&cluster, "west");
    shows(&cluster.nodes[0], "account.1", &["desk", "new"]);
}

#[test]
fn a_node_that_does_not_keep_an_account_leaves_its_phones_alone() {
    leaves_the_phones_of_an_unknown_account_alone("keep = [\"account.other\"]");
}

#[test]
fn a_node_that_has_missed_an_account_leaves_its_phones_alone() {
    leaves_the_phones_of_an_unknown_account_alone("keep = [\"all\"]");
}

/// The second node is down while the account is created, and alone when it attaches.
fn leaves_the_phones_of_an_unknown_account_alone(setting: &str) {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 1);
    let mut cluster = TestCluster::start(2, &[&switch]);
    restart_with(&mut cluster, 1, setting);
    cluster.nodes[1].stop();
    switch.ask_nodes_of(&cluster);
    let Office { phones: [desk, lobby], .. } = Office::found(&cluster.nodes[0], "east", 7_031);
    let registers = |phone| match switch.log_in(phone) {
        200 => Ok(()),
        status => Err(format!("the switch answers {status}")),
    };
    eventually("a phone registers", || registers(&desk));
    NodeProcess::run(cluster.nodes[0].data_directory(), &["account", "wait", "east"]);
    cluster.nodes[0].stop();
    assert_eq!(registers(&lobby), Ok(()), "the switch has a copy of the other phone");

    cluster.restart_node(1);
    eventually("the other node attaches, and warns", || {
        let log = cluster.nodes[1].log();
        if log.contains("cannot update the switch's copy") { Ok(()) } else { Err(log) }
    });
    cluster.nodes[1].stop();
    assert_eq!(registers(&lobby), Ok(()));
}

#[test]
fn a_node_with_the_last_copy_of_a_key_or_a_database_cannot_leave() {
    let mut cluster = TestCluster::start(2, &[]);
    let leave = |cluster: &TestCluster, reason: &str| {
        let left = NodeProcess::attempt(cluster.nodes[0].data_directory(), &["leave"]);
        assert!(left.status != 0 && left.said.contains(reason), "{}", left.said);
    };
    docs(&cluster.nodes[0], &["put", "account.1", "desk", r#"{"password":"secret77"}"#]);
    cluster.nodes[1].stop();
    eventually("the other node counts as down", || {
        let members = NodeProcess::run(cluster.nodes[0].data_directory(), &["members"]);
        members.contains("down").then_some(()).ok_or(members)
    });
    leave(&cluster, "all of its keys");

    cluster.restart_node(1);
    restart_with(&mut cluster, 1, "keep = [\"account.2\"]");
    let about = format!("member.{}", cluster.ids()[1]);
    eventually("the other node has the keys, and keeps another database", || {
        let said = docs(&cluster.nodes[0], &["get", "cluster", &about]);
        let keys = cluster.nodes[1].data("/v2/backup/keys")?;
        (said.contains("account.2") && !keys[0].is_null()).then_some(()).ok_or(said)
    });
    leave(&cluster, "keeps the database account.1");
}

#[test]
fn the_first_key_is_sealed_for_other_members_at_once() {
    let cluster = TestCluster::start(2, &[]);
    let (node, other) = (&cluster.nodes[0], cluster.ids()[1].to_string());
    let read = |name: &str| node.data(&format!("/v2/databases/cluster/documents/{name}"));
    eventually("the other node has published its own key", || {
        let said = read(&format!("member.{other}"))?.to_string();
        said.contains("box_key").then_some(()).ok_or(said)
    });
    let key = || names(node, "cluster").unwrap().into_iter().find(|id| id.starts_with("secret."));
    assert_eq!(key(), None);
    docs(node, &["put", "account.1", "phone", r#"{"password":"opensesame"}"#]);
    let path = format!("/v2/databases/cluster/documents/{}", key().unwrap());
    node.killer().kill();
    let holders = cluster.nodes[1].data(&path).unwrap().to_string();
    assert!(holders.contains(&other), "{holders}");
}
