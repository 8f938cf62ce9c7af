//! The program as its users run it: real processes, real files, real sockets.
#![expect(
    clippy::unwrap_used,
    clippy::disallowed_methods,
    reason = "tests of processes, files and sockets"
)]

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

/// How often a test checks a condition, and how many times before it gives up, after a minute.
const CHECK_EVERY: Duration = Duration::from_millis(50);
const CHECKS: usize = 1200;

/// A directory that is deleted after the test.
struct Directory(PathBuf);

impl Directory {
    fn new(name: &str) -> Self {
        let path =
            std::env::temp_dir().join(format!("fipple-command-line-{name}-{}", std::process::id()));
        let _absent = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    fn data(&self, node: &str) -> PathBuf {
        self.0.join(node)
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _left_over = fs::remove_dir_all(&self.0);
    }
}

/// The program with a data directory, and without other `FIPPLE_` variables.
fn fipple(data: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fipple"));
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("FIPPLE_"))
    {
        command.env_remove(name);
    }
    command.env("FIPPLE_DATA_DIR", data).args(arguments).stdin(Stdio::null());
    command
}

fn run(data: &Path, arguments: &[&str]) -> Output {
    fipple(data, arguments).output().unwrap()
}

/// The output of a command that has to succeed.
fn printed(data: &Path, arguments: &[&str]) -> String {
    let output = run(data, arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The exit status and the standard error of a command.
fn refused(mut command: Command) -> (i32, String) {
    let output = command.output().unwrap();
    (output.status.code().unwrap(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// A node process that is killed after the test.
struct Node {
    child: Child,
    data: PathBuf,
}

impl Node {
    /// Starts one and waits until it answers.
    fn start(data: &Path, arguments: &[&str]) -> Self {
        let loopback =
            ["node", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--log-level", "error"];
        let child = fipple(data, &[&loopback, arguments].concat()).spawn().unwrap();
        let mut node = Self { child, data: data.to_owned() };
        for _ in 0..CHECKS {
            assert_eq!(node.child.try_wait().unwrap(), None, "the node ended");
            if run(data, &["status"]).status.success() {
                return node;
            }
            sleep(CHECK_EVERY);
        }
        panic!("the node does not answer");
    }

    fn api_address(&self) -> String {
        let file = fs::read_to_string(self.data.join("api.json")).unwrap();
        serde_json::from_str::<Value>(&file).unwrap()["address"].as_str().unwrap().to_owned()
    }

    fn admin_key(&self) -> String {
        fs::read_to_string(self.data.join("admin.key")).unwrap().trim().to_owned()
    }

    /// Sends a request like any HTTP client, and returns the status, the headers and the body.
    fn http(
        &self,
        method: &str,
        path: &str,
        key: Option<&str>,
        body: &str,
    ) -> (u16, String, String) {
        let mut stream = TcpStream::connect(self.api_address()).unwrap();
        let key = key.map(|key| format!("X-Auth-Token: {key}\r\n")).unwrap_or_default();
        let length = body.len();
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\
             X-Request-Id: test-1\r\n{key}Content-Length: {length}\r\n\r\n"
        );
        stream.write_all(head.as_bytes()).unwrap();
        // The node does not read the rest of a body that is too large, so the write may fail. The
        // answer still comes.
        let _refused_early = stream.write_all(body.as_bytes());
        let mut answer = Vec::new();
        let _reset_after_answer = stream.read_to_end(&mut answer);
        let answer = String::from_utf8(answer).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, head.to_lowercase(), body.to_owned())
    }

    /// Sends a request that fails, and returns the status and the error's code.
    fn error(&self, method: &str, path: &str, body: &str) -> (u16, String) {
        let (status, _, body) = self.http(method, path, Some(&self.admin_key()), body);
        let envelope: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(envelope["status"], "error", "{envelope}");
        assert_eq!(envelope["request_id"], "test-1");
        assert!(
            envelope["message"].as_str().unwrap().len() > 20,
            "the message explains the error: {envelope}"
        );
        (status, envelope["error"].as_str().unwrap().to_owned())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _reaped = self.child.wait();
    }
}

#[test]
fn fipple_alone_prints_the_first_commands() {
    let directory = Directory::new("alone");
    let (status, said) = refused(fipple(&directory.0, &[]));
    assert_eq!(status, 2);
    for part in ["fipple init", "fipple node", "fipple status", "fipple calls", "fipple --help"] {
        assert!(said.contains(part), "{part} is not in: {said}");
    }
    assert!(said.lines().count() < 12, "{said}");
}

#[test]
fn help_contains_examples() {
    let directory = Directory::new("help");
    let help = printed(&directory.0, &["--help"]);
    for part in ["fipple demo", "fipple init", "token create", "--switch fs1=", "Exit status"] {
        assert!(help.contains(part), "{part} is not in: {help}");
    }
    let help = printed(&directory.0, &["node", "--help"]);
    for part in ["FIPPLE_LISTEN", "--token-file", "[[switch]]", "SIGTERM"] {
        assert!(help.contains(part), "{part} is not in: {help}");
    }
}

#[test]
fn errors_name_the_command_that_helps() {
    let directory = Directory::new("missing");
    let data = directory.data("node");
    let (status, said) = refused(fipple(&data, &["node"]));
    assert_eq!(status, 1);
    assert!(
        said.contains("contains no node")
            && said.contains("fipple init")
            && said.contains("--token TOKEN"),
        "{said}"
    );
    let (status, said) = refused(fipple(&data, &["members"]));
    assert!(status == 1 && said.contains("fipple init"), "{said}");
    assert!(!data.exists(), "a failed command creates nothing");
    assert!(printed(&data, &["init", "--name", "west-1"]).contains("fipple node"));
    let key = fs::read_to_string(data.join("admin.key")).unwrap();
    let (status, said) = refused(fipple(&data, &["init"]));
    assert!(status == 1 && said.contains("already contains node"), "{said}");
    assert_eq!(
        fs::read_to_string(data.join("admin.key")).unwrap(),
        key,
        "the second init changed nothing"
    );
    let (status, said) = refused(fipple(&data, &["members"]));
    assert!(
        status == 1 && said.contains("is not running") && said.contains("fipple node --data-dir"),
        "{said}"
    );
}

#[test]
fn a_wrong_setting_is_named() {
    let directory = Directory::new("settings");
    let data = directory.data("node");
    printed(&data, &["init"]);
    fs::write(data.join("fipple.toml"), "zone = \"west\"\nlistn = \"0.0.0.0:7400\"\n").unwrap();
    let (status, said) = refused(fipple(&data, &["node"]));
    assert_eq!(status, 2);
    for part in ["fipple.toml", "line 2", "`listn`", "`listen`"] {
        assert!(said.contains(part), "{part} is not in: {said}");
    }
    let mut mistyped = fipple(&data, &["status"]);
    mistyped.env("FIPPLE_LISTN", "0.0.0.0:7400");
    let (status, said) = refused(mistyped);
    assert!(
        status == 2 && said.contains("FIPPLE_LISTN") && said.contains("FIPPLE_LISTEN"),
        "{said}"
    );
    fs::write(data.join("fipple.toml"), "zone = \"west\"\n").unwrap();
    let (status, said) = refused(fipple(&data, &["node", "--log-level", "fipple=loud"]));
    assert!(status == 2 && said.contains("loud"), "{said}");
    // An empty variable counts as not set.
    let mut empty = fipple(&data, &["completions", "bash"]);
    assert!(empty.env("FIPPLE_DATA_DIR", "").output().unwrap().status.success());
    let (status, _) = refused(fipple(&data, &["call", "a-uuid", "dance"]));
    assert_eq!(status, 2);
}

#[test]
fn a_running_node_answers_and_explains_errors() {
    let directory = Directory::new("running");
    let data = directory.data("node");
    printed(&data, &["init", "--name", "west-1"]);
    // Nothing listens at the switch's address: the discard port of this machine.
    let mut node = Node::start(&data, &["--zone", "west", "--switch", "fs1=127.0.0.1:9"]);
    let members: Value = serde_json::from_str(&printed(&data, &["members", "--json"])).unwrap();
    let member = &members.as_array().unwrap()[0];
    assert_eq!(
        (&member["name"], &member["state"], &member["zone"]),
        (&"west-1".into(), &"alive".into(), &"west".into())
    );
    let status: Value = serde_json::from_str(&printed(&data, &["status", "--json"])).unwrap();
    assert_eq!((&status["ready"], &status["channels"]), (&true.into(), &0.into()), "{status}");
    assert!(printed(&data, &["members"]).contains("west-1 (this)"));
    assert!(printed(&data, &["switches"]).contains("fs1"));

    for path in ["/health", "/ready", "/metrics"] {
        assert_eq!(node.http("GET", path, None, "").0, 200, "{path} needs no key");
    }
    for key in [None, Some("wrong")] {
        let (status, _, body) = node.http("GET", "/v2/channels", key, "");
        assert!(status == 401 && body.contains("admin.key"), "{body}");
    }
    let (status, _, body) = node.http("GET", "/v2/accounts", Some(&node.admin_key()), "");
    assert!(status == 200 && !body.contains(&node.admin_key()), "{body}");
    let crowd = format!(r#"{{"data":{{"name":"x","list":[{}1]}}}}"#, "{},".repeat(40_000));
    let (status, _, body) = node.http("PUT", "/v2/accounts", Some(&node.admin_key()), &crowd);
    assert!(status == 400 && body.contains("objects"), "{body}");
    let (_, head, body) = node.http("GET", "/v2", Some(&node.admin_key()), "");
    assert!(
        body.contains("/v2/channels/{uuid}") && head.contains("x-request-id: test-1"),
        "{head}"
    );

    let channel = "/v2/channels/8f9a2f4e-0000-4000-8000-000000000000";
    let play = r#"{"data":{"action":"play","file":"x"}}"#;
    assert_eq!(node.error("GET", "/v2/cluster/nothing", ""), (404, "unknown_path".into()));
    assert_eq!(node.error("DELETE", "/v2/channels", ""), (405, "wrong_method".into()));
    assert_eq!(node.error("GET", "/v2/channels/%ff", ""), (400, "invalid_path".into()));
    assert_eq!(node.error("POST", channel, "{\"data\":"), (400, "invalid_json".into()));
    assert_eq!(
        node.error("POST", channel, r#"{"data":{"action":"dance"}}"#),
        (400, "invalid_request".into())
    );
    // The channel may be on the switch that does not answer.
    assert_eq!(node.error("POST", channel, play), (503, "switch_unavailable".into()));
    assert_eq!(node.error("POST", channel, &" ".repeat(2 << 20)), (413, "body_too_large".into()));
    let status = r#"{"data":{"command":"status"}}"#;
    assert_eq!(
        node.error("POST", "/v2/cluster/switches/fs9/api", status),
        (404, "unknown_switch".into())
    );
    assert_eq!(
        node.error("POST", "/v2/cluster/switches/fs1/api", status),
        (503, "switch_unavailable".into())
    );
    let (status, said) = refused(fipple(&data, &["api", "fs9", "status"]));
    assert!(status == 3 && said.contains("fs9") && said.contains("`fipple switches`"), "{said}");
    assert!(!said.contains("404") && !said.contains("GET"), "{said}");

    let own_port = member["address"].as_str().unwrap();
    let other = directory.data("other");
    printed(&other, &["init"]);
    let second = ["node", "--listen", own_port, "--api", "127.0.0.1:0"];
    let (status, said) = refused(fipple(&other, &second));
    assert!(status == 1 && said.contains("--listen"), "{said}");

    #[cfg(unix)]
    {
        assert!(Command::new("kill").arg(node.child.id().to_string()).status().unwrap().success());
        assert_eq!(node.child.wait().unwrap().code(), Some(0), "SIGTERM stops the node in order");
    }
}

#[test]
fn the_command_line_accepts_only_the_nodes_own_certificate() {
    let directory = Directory::new("tls");
    let data = directory.data("node");
    printed(&data, &["init"]);
    // It does not name this machine, and no authority has signed it.
    let pair = rcgen::generate_simple_self_signed(["pbx.example".to_owned()]).unwrap();
    let (certificate, key) = (directory.0.join("api.pem"), directory.0.join("api.key"));
    fs::write(&certificate, pair.cert.pem()).unwrap();
    fs::write(&key, pair.signing_key.serialize_pem()).unwrap();
    let files = [certificate.to_str().unwrap(), key.to_str().unwrap()];
    let node = Node::start(&data, &["--api-tls-certificate", files[0], "--api-tls-key", files[1]]);
    assert!(printed(&data, &["members"]).contains("alive"));
    let mut plain = TcpStream::connect(node.api_address()).unwrap();
    plain.write_all(b"GET /health HTTP/1.1\r\nHost: node\r\n\r\n").unwrap();
    let mut answer = Vec::new();
    let _reset = plain.read_to_end(&mut answer);
    assert!(!answer.starts_with(b"HTTP"), "the node serves only TLS");
    let other = rcgen::generate_simple_self_signed(["pbx.example".to_owned()]).unwrap();
    let published =
        serde_json::json!({ "address": node.api_address(), "certificate_pem": other.cert.pem() });
    fs::write(data.join("api.json"), published.to_string()).unwrap();
    let (status, said) = refused(fipple(&data, &["members"]));
    assert!(status == 1 && said.contains("certificate"), "{said}");
}

#[test]
fn a_second_node_joins_by_a_token_file() {
    let directory = Directory::new("join");
    let (first, second) = (directory.data("first"), directory.data("second"));
    printed(&first, &["init", "--name", "first"]);
    let token = directory.0.join("join.token");
    printed(&first, &["token", "create", "--out", token.to_str().unwrap()]);
    let first_node = Node::start(&first, &[]);
    assert_eq!(first_node.error("GET", "/v2/channels/none", ""), (404, "unknown_channel".into()));
    let (status, said) = refused(fipple(&first, &["call", "none", "park"]));
    assert!(status == 3 && said.contains("`fipple calls`") && !said.contains("GET"), "{said}");
    let (status, said) = refused(fipple(&first, &["originate", "user/1001"]));
    assert!(status == 5 && said.contains("`fipple switch add`"), "{said}");
    assert!(printed(&first, &["status"]).contains("`fipple switch add`"));
    let members: Value = serde_json::from_str(&printed(&first, &["members", "--json"])).unwrap();
    let seed = members[0]["address"].as_str().unwrap();
    let join = ["--name", "second", "--seed", seed, "--token-file", token.to_str().unwrap()];
    let second_node = Node::start(&second, &join);
    let alive = |data: &Path| {
        let status: Value = serde_json::from_str(&printed(data, &["status", "--json"])).unwrap();
        status["members"].as_u64().unwrap()
    };
    wait_for("both see both", || alive(&first) == 2 && alive(&second) == 2);
    drop(second_node);
    // A service starts the node with the same arguments every time.
    drop(Node::start(&second, &join));
    fs::remove_file(&token).unwrap();
    drop(Node::start(&second, &join));
    // The node has saved its name and its seed.
    let _second_node = Node::start(&second, &[]);
    assert!(printed(&second, &["members"]).contains("second (this)"));
    wait_for("both see both again", || alive(&first) == 2 && alive(&second) == 2);
}

#[test]
fn a_token_of_another_cluster_is_not_ignored() {
    let directory = Directory::new("other-cluster");
    let (first, second) = (directory.data("first"), directory.data("second"));
    printed(&first, &["init"]);
    printed(&second, &["init", "--name", "second"]);
    let token = printed(&first, &["token", "create"]);
    let join = ["node", "--seed", "127.0.0.1:9", "--token", token.trim()];
    let (status, said) = refused(fipple(&second, &join));
    assert!(status == 2 && said.contains("node second") && said.contains("empty"), "{said}");
    let own = printed(&second, &["token", "create"]);
    let _node = Node::start(&second, &["--token", own.trim()]);
}

#[test]
fn a_mistyped_database_is_an_error() {
    let directory = Directory::new("databases");
    let data = directory.data("node");
    printed(&data, &["init"]);
    let _node = Node::start(&data, &[]);
    let put = run(&data, &["docs", "put", "account.1", "desk", "{}"]);
    let said = String::from_utf8_lossy(&put.stderr).into_owned();
    assert!(put.status.success() && said.contains("created the database account.1"), "{said}");
    for arguments in [
        &["account.1", "door", "{}"][..],
        &["account.2", "desk", "{}", "--create"],
        &["cluster", "x", "{}"],
    ] {
        let put = run(&data, &[&["docs", "put"], arguments].concat());
        assert!(put.status.success() && put.stderr.is_empty(), "{arguments:?}: {put:?}");
    }
    assert!(printed(&data, &["docs", "list", "account.1"]).contains("desk"));
    for arguments in [&["list", "acount.1"][..], &["get", "acount.1", "desk"]] {
        let (status, said) = refused(fipple(&data, &[&["docs"], arguments].concat()));
        assert!(status == 3 && said.contains("there is no database acount.1"), "{said}");
    }
    let (status, said) = refused(fipple(&data, &["docs", "get", "account.1", "dusk"]));
    assert!(status == 3 && said.contains("`fipple docs list account.1`"), "{said}");
    // The database still exists without documents.
    printed(&data, &["docs", "delete", "account.2", "desk"]);
    printed(&data, &["docs", "list", "account.2"]);

    let large = directory.0.join("large.json");
    fs::write(&large, format!("{{\"note\":\"{}\"}}", "x".repeat(8 << 20))).unwrap();
    let from_file = format!("@{}", large.display());
    let (_, said) = refused(fipple(&data, &["docs", "put", "account.1", "desk", &from_file]));
    assert!(said.contains("too large") && !said.contains("not running"), "{said}");
}

#[test]
fn a_command_that_the_switch_rejects_fails() {
    let directory = Directory::new("api");
    let data = directory.data("node");
    printed(&data, &["init"]);
    let _node = Node::start(&data, &["--switch", &format!("fs1={}", emulated_switch())]);
    wait_for("the node attaches", || run(&data, &["api", "fs1", "status"]).status.success());
    let rejected = run(&data, &["api", "fs1", "nosuch"]);
    assert_eq!(rejected.status.code(), Some(4));
    assert!(rejected.stdout.starts_with(b"-ERR"), "{rejected:?}");
}

/// An emulated FreeSWITCH that runs as long as the test program; its address.
fn emulated_switch() -> SocketAddr {
    let (address_sender, address) = std::sync::mpsc::sync_channel(1);
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            address_sender.send(listener.local_addr().unwrap()).unwrap();
            let (handle, switch) = fipple_emulator::serve(fipple_emulator::Config::default(), 1);
            tokio::spawn(switch);
            while let Ok((stream, _)) = listener.accept().await {
                handle.connect(stream).await.unwrap();
            }
        });
    });
    address.recv().unwrap()
}

#[cfg(unix)]
#[test]
fn a_denied_file_is_named_with_its_path_and_the_remedy() {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    use std::os::unix::process::CommandExt;

    const NOBODY: u32 = 65_534;
    let directory = Directory::new("denied");
    let data = directory.data("node");
    printed(&data, &["init"]);
    let mut status = fipple(&data, &["status"]);
    if fs::metadata(&data).unwrap().uid() == 0 {
        status.uid(NOBODY);
    } else {
        fs::set_permissions(data.join("admin.key"), fs::Permissions::from_mode(0o0)).unwrap();
    }
    let output = match status.output() {
        // Root's build directory may be closed to others.
        Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => return,
        output => output.unwrap(),
    };
    let said = String::from_utf8_lossy(&output.stderr);
    let path = data.join("admin.key").display().to_string();
    assert!(said.contains(&path) && said.contains("sudo "), "{said}");
}

#[test]
fn a_support_bundle_helps_and_contains_no_secret() {
    let directory = Directory::new("support");
    let data = directory.data("node");
    printed(&data, &["init", "--name", "west-1"]);
    let settings = r#"switch_password = "sesame-1"
[[switch]]
name = "fs1"
address = "127.0.0.1:9"
password = "swordfish-2"
[[switch]]
name = "fs2"
address = "127.0.0.1:9"
"#;
    fs::write(data.join("fipple.toml"), settings).unwrap();
    let token = printed(&data, &["token", "create"]);
    let before = printed(&data, &["support"]);
    assert!(before.contains("is not running") && before.contains("\"fs1\""), "{before}");

    let mut node = fipple(
        &data,
        &["node", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--log-level", "trace"],
    );
    let child = node.stderr(Stdio::null()).spawn().unwrap();
    let _node = Node { child, data: data.clone() };
    wait_for("it answers", || run(&data, &["status"]).status.success());
    let out = directory.0.join("support.txt");
    assert!(printed(&data, &["support", "--out", out.to_str().unwrap()]).contains("no passwords"));
    let running = fs::read_to_string(&out).unwrap();
    for part in ["==== log ====", "running", "fipple_node_info", "west-1", "documents.redb"] {
        assert!(running.contains(part), "{part} is not in: {running}");
    }
    let json: Value = serde_json::from_str(&printed(&data, &["support", "--json"])).unwrap();
    assert_eq!(json["configuration"]["switches"][1]["name"], "fs2");

    let mut secrets = vec!["sesame-1".to_owned(), "swordfish-2".to_owned()];
    for file in ["admin.key", "node.key", "ca.key"] {
        let text = fs::read_to_string(data.join(file)).unwrap();
        secrets.extend(text.lines().filter(|line| !line.starts_with("-----")).map(str::to_owned));
    }
    secrets.push(token.trim().rsplit("::").next().unwrap()[32..].to_owned());
    assert_eq!(secrets.len(), 6);
    for secret in secrets {
        assert!(!before.contains(&secret) && !running.contains(&secret), "{secret}");
        assert!(!json.to_string().contains(&secret), "{secret}");
    }
}

fn wait_for(what: &str, met: impl Fn() -> bool) {
    for _ in 0..CHECKS {
        if met() {
            return;
        }
        sleep(CHECK_EVERY);
    }
    panic!("this never happened: {what}");
}
