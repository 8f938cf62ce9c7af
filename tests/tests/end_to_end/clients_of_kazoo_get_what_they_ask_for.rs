//! Programs that were written for Kazoo send the requests in `fixtures/kazoo-requests.txt`. Each
//! one has the effect that they expect, or an error that says that fipple does not have the
//! feature.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use fipple_tests::{Answer, Client, MailServer, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

use crate::office::{Office, dial, wait_for};

const TABLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/kazoo-requests.txt");

/// A millisecond of silence at 8 kHz, in a WAV file without bytes above 127, so that it is a text.
const WAV: &str = "RIFF\x34\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\0\0\0\0\x02\0\x10\0\
                   data\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";

/// How many requests have to work.
const WORKS_MIN: usize = 300;

/// Sends the requests, and notes what became of them.
struct Run {
    client: Client,
    /// What earlier responses have contained, by name.
    known: BTreeMap<String, String>,
    /// Each request once, with braces instead of IDs.
    works: BTreeSet<String>,
    absent: BTreeSet<String>,
    differs: Vec<String>,
    mail: MailServer,
}

/// A line of the table: `METHOD PATH BODY => STATUS CHECK...`
struct Line<'a> {
    method: &'a str,
    path: &'a str,
    body: &'a str,
    status: u16,
    checks: Vec<&'a str>,
}

impl<'a> Line<'a> {
    fn read(text: &'a str) -> Self {
        let (request, expected) = text.split_once(" => ").unwrap_or_else(|| panic!("{text}"));
        let mut request = request.splitn(3, ' ');
        let mut next = || request.next().unwrap_or_default().trim();
        let (method, path, body) = (next(), next(), next());
        let mut checks: Vec<_> = expected.split_whitespace().collect();
        let status = checks.remove(0).parse().unwrap_or_else(|_| panic!("{text}"));
        Self { method, path, body, status, checks }
    }
}

impl Run {
    /// Replaces `$NAME` with what is known by that name.
    fn filled(&self, text: &str) -> String {
        let mut names: Vec<_> = self.known.keys().collect();
        names.sort_by_key(|name| std::cmp::Reverse(name.len()));
        names.iter().fold(text.to_owned(), |text, name| {
            text.replace(&format!("${name}"), &self.known[*name])
        })
    }

    fn send(&self, line: &Line<'_>) -> Answer {
        let path = format!("/v2/{}", self.filled(line.path));
        let body = self.filled(line.body);
        let (headers, body) = match body.split_once(' ') {
            // A file, with its type.
            Some((kind, file)) if kind.contains('/') && !kind.contains('"') => {
                (format!("Content-Type: {kind}\r\n"), file.replace("\\n", "\n"))
            }
            _ if body.is_empty() => (String::new(), body),
            _ => (String::new(), format!("{{\"data\":{body}}}")),
        };
        self.client.send_with(line.method, &path, &headers, &body).unwrap()
    }

    /// Carries out a check, such as `name=Ann`. `id=?USER` notes a value, `~TEXT` looks for a text
    /// anywhere, `!TEXT` must not find it, and `len=2` counts.
    fn check(&mut self, check: &str, answer: &Answer) -> bool {
        if let Some(text) = check.strip_prefix('!') {
            return !self.check(&format!("~{text}"), answer);
        }
        if let Some(text) = check.strip_prefix('~') {
            let text = self.filled(text).replace('_', " ");
            return answer.body.to_string().replace('_', " ").contains(&text);
        }
        let check = self.filled(check);
        let (path, expected) = check.split_once('=').unwrap();
        if path == "len" {
            let data = &answer.body["data"];
            let length = data.as_array().map(Vec::len).or(data.as_object().map(|all| all.len()));
            return length.is_some_and(|length| length.to_string() == expected);
        }
        let start = if path == "auth_token" { &answer.body } else { &answer.body["data"] };
        let found = path.split('.').fold(start, |value, part| match part.parse::<usize>() {
            Ok(index) if value.is_array() => &value[index],
            _ => &value[part],
        });
        let found = found.as_str().map_or_else(|| found.to_string(), str::to_owned);
        if let Some(name) = expected.strip_prefix('?') {
            self.known.insert(name.to_owned(), found.clone());
            return found != "null";
        }
        found == expected || (expected == "*" && found != "null")
    }

    fn run(&mut self, text: &str) {
        let line = Line::read(text);
        let answer = self.send(&line);
        let parts = line.path.split('?').next().unwrap_or_default().split('/');
        let template: Vec<_> =
            parts.map(|part| if part.starts_with('$') { "{}" } else { part }).collect();
        let request = format!("{} {}", line.method, template.join("/"));
        let mut is_right = answer.status == line.status;
        for check in &line.checks {
            is_right &= self.check(check, &answer);
        }
        if is_right && answer.status < 300 {
            self.works.insert(request);
        } else if !is_right {
            self.differs.push(format!("{text}\n  found {} {}", answer.status, answer.body));
        }
    }

    /// Sends a request again until it has its effect.
    fn run_soon(&mut self, text: &str) {
        eventually(text, || {
            let known = self.differs.len();
            self.run(text);
            match self.differs.len() == known {
                true => Ok(()),
                false => Err(self.differs.pop().unwrap_or_default()),
            }
        });
    }

    /// Waits for an email, and notes the word in it that begins like this: `mail NAME START`.
    fn read_mail(&mut self, text: &str) {
        let (name, start) = text.split_once(' ').unwrap();
        let found = eventually("the email arrives", || {
            // Long lines end with `=`, and `=3D` is a `=`.
            let emails = self.mail.received().join("\n").replace("=\r\n", "").replace("=3D", "=");
            let word = emails.split_once(start).map(|(_, rest)| rest.to_owned());
            word.ok_or(emails)
        });
        let word = found.split_whitespace().next().unwrap_or_default();
        self.known.insert(name.to_owned(), word.to_owned());
    }

    /// A resource that fipple does not have gets an error in Kazoo's format.
    fn check_absent(&mut self, text: &str) {
        let (method, path) = text.split_once(' ').unwrap();
        let line = Line { method, path, body: "{}", status: 404, checks: Vec::new() };
        let answer = self.send(&line);
        let body = &answer.body;
        let status = answer.status.to_string();
        let is_told = [404, 405].contains(&answer.status)
            && body["status"] == "error"
            && body["error"] == *status
            && body["data"]["message"].is_string();
        if is_told {
            self.absent.insert(text.to_owned());
        } else {
            self.differs.push(format!("absent {text}\n  found {status} {body}"));
        }
    }

    /// Creates, lists, reads, changes and deletes a document: `COLLECTION BODY`, which contains
    /// `"WORD"` as a value that the change replaces.
    fn run_kind(&mut self, text: &str) {
        let (collection, body) = text.split_once(' ').unwrap();
        let field = body.split("\"WORD\"").next().unwrap().rsplit('"').nth(1).unwrap().to_owned();
        let (first, second) = (body.replace("WORD", "Before"), body.replace("WORD", "After"));
        let all = format!("A/{collection}").replace("A/", "accounts/$ACCOUNT/");
        for line in [
            format!("PUT {all} {first} => 201 {field}=Before id=?ONE"),
            format!("GET {all}?filter_{field}=Before => 200 len=1"),
            format!("POST {all}/$ONE {second} => 200"),
            format!("GET {all}/$ONE => 200 {field}=After"),
            format!("PATCH {all}/$ONE {{\"{field}\":\"Last\"}} => 200 {field}=Last"),
            format!("DELETE {all}/$ONE => 200"),
            format!("GET {all}/$ONE => 404"),
        ] {
            self.run(&line);
        }
    }
}

#[test]
fn clients_of_kazoo_get_what_they_ask_for() {
    let switch = TestSwitch::start_with(TestSwitch::with_phones("fs1"), 21);
    let cors = ["--api-cors", "https://ui.example"].map(str::to_owned);
    let cluster = TestCluster::start_with(1, &[&switch], &cors);
    switch.ask_nodes_of(&cluster);
    let node = &cluster.nodes[0];
    let Office { account, phones: [caller, other] } = Office::found(node, "kazoo", 7_111);
    let mut run = Run {
        client: node.client.clone(),
        known: BTreeMap::from([("ACCOUNT".to_owned(), account.clone())]),
        works: BTreeSet::new(),
        absent: BTreeSet::new(),
        differs: Vec::new(),
        mail: MailServer::start(),
    };
    run.known.insert("MAIL_SERVER".to_owned(), run.mail.address.to_string());
    let put = |path: &str, data: Value| {
        let path = format!("/v2/accounts/{account}/{path}");
        let answer = node.client.send("PUT", &path, &json!({ "data": data }).to_string()).unwrap();
        answer.body["data"]["id"].as_str().unwrap_or_else(|| panic!("{answer:?}")).to_owned()
    };
    let room = put("conferences", json!({ "name": "Team" }));
    let flow = json!({ "module": "conference", "data": { "id": room } });
    put("callflows", json!({ "numbers": ["500"], "flow": flow }));
    for phone in [&caller, &other] {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }
    let calls = [&caller, &other].map(|phone| dial(&switch, phone, "500"));
    calls.iter().for_each(|call| drop(wait_for(&switch, call, "conference")));
    run.known.insert("WAV".to_owned(), WAV.to_owned());
    run.known.insert("ROOM".to_owned(), room);
    run.known.insert("CALL".to_owned(), calls[0].to_string());
    run.known.insert("OTHER_CALL".to_owned(), calls[1].to_string());

    let table = fs::read_to_string(TABLE).unwrap();
    for line in table.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let line = line.replace(" A/", " accounts/$ACCOUNT/").replace(" A ", " accounts/$ACCOUNT ");
        match line.split_once(' ').unwrap() {
            ("#", _) => {}
            ("kind", rest) => run.run_kind(rest),
            ("absent", rest) => run.check_absent(rest),
            ("mail", rest) => run.read_mail(rest),
            ("soon", rest) => run.run_soon(rest),
            ("user", rest) => {
                let operator = run.client.clone();
                run.client = operator.with_token(&run.known["TOKEN"]);
                run.run(rest);
                run.client = operator;
            }
            _ => run.run(&line),
        }
    }
    let (works, absent, differs) = (run.works.len(), run.absent.len(), run.differs.len());
    println!("{works} requests work, {differs} differ, {absent} are absent");
    if let Ok(file) = std::env::var("FIPPLE_TEST_WORKING_REQUESTS") {
        let all: Vec<_> = run.works.iter().map(String::as_str).collect();
        fs::write(file, all.join("\n")).unwrap();
    }
    assert!(run.differs.is_empty(), "{}", run.differs.join("\n"));
    assert!(works >= WORKS_MIN, "only {works} work");
}

#[test]
fn trunks_count_towards_the_limit_on_devices() {
    let cluster = TestCluster::start_each(1, 0, |_| Vec::new());
    let send = |method: &str, path: &str, data: Value| {
        let (path, body) = (format!("/v2/accounts{path}"), json!({ "data": data }).to_string());
        cluster.nodes[0].client.send(method, &path, &body).unwrap()
    };
    let account = send("PUT", "", json!({ "name": "Trunks" })).body;
    let account = account["data"]["id"].as_str().unwrap();
    let limits = json!({ "quantities": { "devices": 1 } });
    assert_eq!(send("POST", &format!("/{account}/limits"), limits).status, 200);
    let add = |users: &[&str]| {
        let server = |user| json!({ "auth": { "auth_user": user, "auth_password": "opensesame" } });
        let servers: Vec<_> = users.iter().map(server).collect();
        send("PUT", &format!("/{account}/connectivity"), json!({ "servers": servers }))
    };
    let refused = add(&["north", "south"]).body.to_string();
    assert!(refused.contains("limit_reached"), "{refused}");
    assert_eq!(add(&["north"]).status, 201, "the refused trunks have left no device");
}
