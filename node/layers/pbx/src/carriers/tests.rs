//! Tests of the carriers on a single node's documents, with a switch that keeps files and gateways
//! as FreeSWITCH does.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use fipple_base::testing::{TestDirectory, api};
use fipple_cluster::found;
use fipple_control::switch::scripts::SwitchFiles;
use fipple_crdt::{Edit, Write};
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use serde_json::{Value, json};

use super::gateway::{ADDRESSES, VERIFIED};
use super::service::{Duty, GatewaySynchronizer};
use super::*;

/// Carriers, and the data directory that their documents are in.
struct Lab {
    carriers: Carriers,
    _data: TestDirectory,
}

impl Lab {
    async fn new(name: &str) -> Self {
        let data = TestDirectory::new(name);
        let host = data.host();
        let identity = found(&host, "lab", "one").unwrap();
        let documents = Documents::open(&host, &identity).unwrap();
        let lab = Self { carriers: Carriers::new(documents), _data: data };
        for account in ["a", "b"] {
            lab.create(account, account, json!({ "pvt_type": "account" })).await;
        }
        lab
    }

    async fn edit(&self, account: &str, document: &str, edit: Edit) {
        let write = Write::new(format!("account.{account}"), document, edit);
        self.carriers.documents.write(write).await.unwrap();
    }

    async fn create(&self, account: &str, document: &str, fields: Value) {
        self.edit(account, document, Edit::Create(fields.as_object().unwrap().clone())).await;
    }

    async fn patch(&self, account: &str, document: &str, fields: Value) {
        self.edit(account, document, Edit::Patch(fields.as_object().unwrap().clone())).await;
    }

    async fn telco(&self, account: &str, server: &str) {
        let login = json!({ "server": server, "username": "1000", "password": "secret" });
        let fields = json!({ "pvt_type": "resource", "name": "telco", "gateways": [login] });
        self.create(account, "telco", fields).await;
    }

    /// What a node does that attaches to the switch.
    async fn update(&self, switch: &Switch) {
        self.synchronizer(switch).update().await.unwrap();
    }

    fn synchronizer<'a>(
        &'a self,
        switch: &'a Switch,
    ) -> GatewaySynchronizer<
        'a,
        impl Fn(Inert) -> std::future::Ready<Result<String, Refusal>> + Send + Sync,
    > {
        let run = |command: Inert| std::future::ready(Ok(switch.run(&command)));
        let mut synchronizer = GatewaySynchronizer::new(&self.carriers, "fs1", run);
        let gateways = ["a-telco-1", "b-telco-1", "a-trunk-1", "b-trunk-1", "a-other-1"];
        synchronizer.assign(gateways.map(|name| (name.to_owned(), Duty::Active)).into());
        synchronizer
    }
}

/// A switch's files and gateways.
#[derive(Default)]
struct Switch {
    files: Mutex<BTreeMap<String, String>>,
    /// Each with its mark.
    gateways: Mutex<BTreeMap<String, String>>,
    log: Mutex<Vec<String>>,
    globals: BTreeMap<&'static str, &'static str>,
}

impl Switch {
    fn run(&self, command: &str) -> String {
        let (mut files, mut gateways) = (self.files.lock().unwrap(), self.gateways.lock().unwrap());
        let words: Vec<_> = command.split(' ').collect();
        let answer: String = match words[..] {
            ["lua", "fipple_carriers.lua", "list"] => {
                return format!("+OK\n{}\n", files.keys().cloned().collect::<Vec<_>>().join("\n"));
            }
            ["lua", "fipple_carriers.lua", "digests"] => {
                let line =
                    |(name, text): (_, &String)| format!("{name} {}\n", SwitchFiles::digest(text));
                return format!("+OK\n{}", files.iter().map(line).collect::<String>());
            }
            ["lua", "fipple_carriers.lua", "put", name, hex] => {
                let bytes = (0..hex.len()).step_by(2);
                let bytes =
                    bytes.map(|place| u8::from_str_radix(&hex[place..place + 2], 16).unwrap());
                let text = String::from_utf8(bytes.collect()).unwrap();
                assert_ne!(files.get(name), Some(&text), "{name} is sent again");
                files.insert(name.to_owned(), text);
                "+OK\n".to_owned()
            }
            ["lua", "fipple_carriers.lua", "delete", name] => {
                files.remove(name);
                "+OK\n".to_owned()
            }
            ["sofia", "profile", "external", "gwlist", "up"] => {
                return gateways.keys().cloned().collect::<Vec<_>>().join(" ");
            }
            ["sofia", "profile", "external", "gwlist", "down"] => return String::new(),
            ["sofia", "profile", "external-ipv6", "gwlist", _] => {
                return "Invalid Profile [external-ipv6]".into();
            }
            ["sofia", "xmlstatus", "profile", "external"] => {
                return "<sip-ip>10.0.0.5</sip-ip>".into();
            }
            ["sofia_gateway_data", name, "ivar", "fipple_settings"] => {
                return gateways.get(name).cloned().unwrap_or_default();
            }
            ["sofia", "profile", "external", "killgw", name] => {
                gateways.remove(name);
                "+OK gateway marked for deletion.\n".to_owned()
            }
            ["sofia", "profile", "external", "startgw", name] => {
                let start = format!("<gateway name=\"{name}\">");
                let all = files.values().filter_map(|text| text.split_once(&start));
                let marks =
                    all.filter_map(|(_, rest)| rest.split_once("fipple_settings\" value=\""));
                for (_, rest) in marks {
                    let mark = rest.split('"').next().unwrap().to_owned();
                    // FreeSWITCH ignores a gateway whose name is taken.
                    gateways.entry(name.to_owned()).or_insert(mark);
                }
                "+OK\n".to_owned()
            }
            ["global_getvar", variable] => {
                return format!(
                    "{}\n",
                    self.globals.get(variable).copied().unwrap_or("-ERR no reply")
                );
            }
            ["reloadxml"] => "+OK [Success]\n".to_owned(),
            _ => panic!("unexpected command {command}"),
        };
        self.log.lock().unwrap().push(words[..words.len().min(5)].join(" "));
        answer
    }

    /// What has changed the switch since the last time, without texts.
    fn changes(&self) -> Vec<String> {
        let log = std::mem::take(&mut *self.log.lock().unwrap());
        let short = |line: String| {
            let line = line.replace("lua fipple_carriers.lua ", "");
            let line = line.replace("sofia profile external ", "");
            line.split(' ').take(2).collect::<Vec<_>>().join(" ")
        };
        log.into_iter().map(short).collect()
    }
}

#[tokio::test]
async fn a_switch_gets_the_gateways_of_all_accounts_once() {
    let (lab, switch) = (Lab::new("carriers-get").await, Switch::default());
    lab.telco("a", "one.example").await;
    lab.telco("b", "two.example").await;
    let mut synchronizer = lab.synchronizer(&switch);
    synchronizer.update().await.unwrap();
    let first = ["put gateways.a-telco", "put gateways.b-telco"];
    let then = [
        "startgw a-telco-1",
        "startgw a-telco-1-ping",
        "startgw b-telco-1",
        "startgw b-telco-1-ping",
    ];
    assert_eq!(switch.changes(), [&first[..], &then].concat());
    let text = switch.files.lock().unwrap()["gateways.a-telco"].clone();
    assert!(text.contains("value=\"one.example\"") && text.contains("value=\"secret\""), "{text}");

    // Neither this node nor the next one touches anything again.
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), [""; 0]);
    lab.update(&switch).await;
    assert_eq!(switch.changes(), [""; 0]);

    // What only the callflow needs disturbs no gateway.
    lab.patch("a", "telco", json!({ "name": "other", "weight_cost": 7 })).await;
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), [""; 0]);
}

#[tokio::test]
async fn a_changed_gateway_is_replaced_and_a_deleted_one_removed() {
    let (lab, switch) = (Lab::new("carriers-change").await, Switch::default());
    lab.telco("a", "one.example").await;
    lab.telco("b", "two.example").await;
    let mut synchronizer = lab.synchronizer(&switch);
    synchronizer.update().await.unwrap();
    switch.changes();

    let login = json!({ "server": "new.example", "username": "1000", "password": "secret" });
    lab.patch("a", "telco", json!({ "gateways": [login] })).await;
    synchronizer.update().await.unwrap();
    let ended = ["killgw a-telco-1", "killgw a-telco-1-ping"];
    let started = ["startgw a-telco-1", "startgw a-telco-1-ping"];
    let replaced = [&["put gateways.a-telco"][..], &ended, &started].concat();
    assert_eq!(switch.changes(), replaced);

    let removed = [&["delete gateways.a-telco"][..], &ended, &["reloadxml"]].concat();
    let disabled = json!({ "enabled": false });
    lab.patch("a", "telco", disabled.clone()).await;
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), removed);
    lab.patch("a", "telco", json!({ "enabled": true })).await;
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), [&["put gateways.a-telco"][..], &started].concat());
    lab.patch("a", "a", disabled).await;
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), removed, "the account is disabled");

    // Deleted while no node was attached.
    drop(synchronizer);
    lab.edit("b", "telco", Edit::Delete).await;
    lab.update(&switch).await;
    let removed =
        ["delete gateways.b-telco", "killgw b-telco-1", "killgw b-telco-1-ping", "reloadxml"];
    assert_eq!(switch.changes(), removed);
    assert!(switch.files.lock().unwrap().is_empty() && switch.gateways.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_standby_calls_out_only_to_a_server_that_has_accepted_a_registration() {
    let (lab, switch) = (Lab::new("carriers-standby").await, Switch::default());
    lab.telco("a", "one.example").await;
    // The switch has no duty for this one, so it never sees the password.
    lab.telco("b", "two.example").await;
    let mut synchronizer = lab.synchronizer(&switch);
    let mut changes_as = async |duty| {
        synchronizer.assign([("a-telco-1".to_owned(), duty)].into());
        synchronizer.update().await.unwrap();
        switch.changes()
    };
    let registers =
        || switch.files.lock().unwrap()["gateways.a-telco"].contains(r#""register" value="true""#);
    let (put, kill, start) = ("put gateways.a-telco", "killgw a-telco-1", "startgw a-telco-1");
    assert_eq!(changes_as(Duty::Standby).await, [put, "startgw a-telco-1-ping"]);
    lab.patch("a", "telco", json!({ VERIFIED: ["one.example"] })).await;
    assert_eq!(changes_as(Duty::Standby).await, [put, start]);
    for duty in [Duty::Active, Duty::Standby] {
        assert_eq!(changes_as(duty).await, [put, kill, start]);
        assert_eq!(registers(), duty == Duty::Active);
    }

    let login = json!({ "server": "192.0.2.10", "username": "x", "password": "y" });
    lab.patch("a", "telco", json!({ "gateways": [login] })).await;
    changes_as(Duty::Standby).await;
    assert!(!switch.gateways.lock().unwrap().contains_key("a-telco-1"));
}

#[tokio::test(start_paused = true)]
async fn what_a_node_does_not_know_is_left_alone() {
    let (lab, switch) = (Lab::new("carriers-unknown").await, Switch::default());
    let with = |name: &str| (name.to_owned(), "aa".to_owned());
    // Another node has written this one: the document may not have come here yet.
    switch.gateways.lock().unwrap().extend([with("c-telco-1")]);
    switch.files.lock().unwrap().extend([with("gateways.c-telco")]);
    // The operator's own gateways have no mark.
    let own = |name: &str| (name.to_owned(), String::new());
    switch.gateways.lock().unwrap().extend([own("telco"), own("a-telco-1")]);
    lab.telco("a", "one.example").await;
    let mut synchronizer = lab.synchronizer(&switch);
    synchronizer.update().await.unwrap();
    let started = ["put gateways.a-telco", "startgw a-telco-1", "startgw a-telco-1-ping"];
    assert_eq!(switch.changes(), started);
    assert_eq!(switch.gateways.lock().unwrap().len(), 4);
    assert_eq!(switch.gateways.lock().unwrap()["a-telco-1"], "");
    // The switch has refused it, so it is not tried each time.
    synchronizer.update().await.unwrap();
    assert_eq!(switch.changes(), [""; 0]);

    tokio::time::advance(Duration::from_secs(601)).await;
    synchronizer.look_again();
    synchronizer.update().await.unwrap();
    let removed = ["delete gateways.c-telco", "killgw c-telco-1"];
    assert_eq!(switch.changes(), [&removed[..], &["startgw a-telco-1", "reloadxml"]].concat());
}

#[tokio::test]
async fn emergency_calls_go_to_a_gateway_that_answers_no_request_for_a_sign_of_life() {
    let lab = Lab::new("carriers-emergency").await;
    let globals = BTreeMap::from([("fipple_second_emergency_gateway", "a-trunk-1")]);
    let switch = Switch { globals, ..Switch::default() };
    for carrier in ["trunk", "other"] {
        let by_address = json!({
            "pvt_type": "resource", "gateways": [{ "server": "192.0.2.10" }],
            ADDRESSES: ["192.0.2.10"],
        });
        lab.create("a", carrier, by_address).await;
    }
    lab.update(&switch).await;
    let files = switch.files.lock().unwrap().clone();
    let never_down = "<param name=\"ping-min\" value=\"0\"/>";
    assert!(files["gateways.a-trunk"].contains(never_down), "{files:?}");
    assert!(!files["gateways.a-other"].contains(never_down), "{files:?}");
}

#[tokio::test]
async fn a_carrier_delivers_calls_to_its_own_account() {
    let (lab, switch) = (Lab::new("carriers-deliver").await, Switch::default());
    let by_address = json!({
        "pvt_type": "resource", "gateways": [{ "server": "192.0.2.10" }],
        ADDRESSES: ["192.0.2.10", "198.51.100.0/24"], "switches": ["fs1"],
    });
    lab.create("a", "trunk", by_address.clone()).await;
    lab.create("b", "trunk", by_address).await;
    lab.patch("b", "trunk", json!({ ADDRESSES: ["192.0.2.10"], "switches": ["fs2"] })).await;
    lab.update(&switch).await;
    let files = switch.files.lock().unwrap().clone();
    assert_eq!(files.keys().collect::<Vec<_>>(), ["addresses.a-trunk", "gateways.a-trunk"]);
    assert!(files["addresses.a-trunk"].contains("192.0.2.10/32,198.51.100.0/24"), "{files:?}");

    for (carrier, accounts) in [
        ("198.51.100.7", vec!["a"]),
        ("192.0.2.10", vec!["a", "b"]),
        ("203.0.113.1", vec![]),
        ("a-trunk-1", vec!["a"]),
        ("telco", vec![]),
        ("telco-west", vec![]),
    ] {
        let found = lab.carriers.senders(carrier, &[]).await.unwrap();
        assert_eq!(found.iter().map(|it| &*it.account).collect::<Vec<_>>(), accounts, "{carrier}");
    }
}

/// Set `FIPPLE_TEST_FREESWITCH=HOST:PORT:PASSWORD` to a switch on which `fipple switch install` has
/// run.
#[tokio::test]
#[ignore = "needs FreeSWITCH: use tests/rig/with-switch"]
async fn a_real_switch_takes_replaces_and_removes_a_gateway() {
    let switch = std::env::var("FIPPLE_TEST_FREESWITCH").expect("FIPPLE_TEST_FREESWITCH");
    let lab = Lab::new("carriers-real").await;
    let host = lab._data.host();
    let run = |command: Inert| {
        let (host, switch) = (host.clone(), switch.clone());
        async move { api(&host, &switch, &command).await }
    };
    let ask = async |command: &str| run(Inert::trusted(command)).await.unwrap();
    let version = ask("lua fipple_carriers.lua version").await;
    assert!(version.starts_with("+OK"), "the switch lacks fipple_carriers.lua: {version}");
    // Nobody listens there.
    let gateway = json!({
        "server": "127.0.0.1", "port": 9, "username": "x", "register": false, "ping": false,
        "password": "$${domain}<a b='c'/>&#36;",
    });
    let fields = json!({
        "pvt_type": "resource", "gateways": [gateway], ADDRESSES: ["127.0.0.1"],
    });
    lab.create("fippletest", "telco", fields).await;
    let mut synchronizer = GatewaySynchronizer::new(&lab.carriers, "real", run);
    let name = "fippletest-telco-1";
    synchronizer.assign([(name.to_owned(), Duty::Active)].into());
    synchronizer.update().await.unwrap();
    let status = format!("sofia xmlstatus gateway {name}");
    assert!(ask(&status).await.contains("<proxy>sip:127.0.0.1:9</proxy>"));
    let configuration = ask("xml_locate configuration configuration name sofia.conf").await;
    let password = "value=\"$${domain}&lt;a b='c'/&gt;&amp;#36;\"";
    assert_eq!(configuration.matches(password).count(), 1, "the switch reads the same password");

    lab.patch("fippletest", "telco", json!({ "gateways": [{ "server": "127.0.0.1" }] })).await;
    synchronizer.update().await.unwrap();
    assert!(ask(&status).await.contains("<proxy>sip:127.0.0.1</proxy>"));
    lab.edit("fippletest", "telco", Edit::Delete).await;
    synchronizer.update().await.unwrap();
    assert!(ask(&status).await.starts_with("Invalid Gateway"));
    let files = ask("lua fipple_carriers.lua list").await;
    assert!(!files.contains("fippletest"), "{files}");
}

#[tokio::test]
async fn a_sub_account_inherits_emergency_routes_even_from_a_suspended_parent() {
    let lab = Lab::new("carriers-inherited").await;
    lab.telco("a", "sip.telco.example").await;
    lab.telco("b", "sip.telco.example").await;
    lab.patch("a", "telco", json!({ "emergency": true })).await;
    lab.patch("a", "a", json!({ "enabled": false })).await;
    lab.patch("b", "b", json!({ "pvt_tree": ["a"] })).await;
    let switch = Switch::default();
    lab.update(&switch).await;
    let mut names: Vec<_> = switch.gateways.lock().unwrap().keys().cloned().collect();
    names.extend(["site", "desk"].map(String::from));
    let state = fipple_control::switch::GatewayState::default;
    let site = emergency::Site {
        gateways: vec!["site".into(), "missing".into()],
        states: names.into_iter().map(|name| (name, state())).collect(),
        has_files: true,
        ..emergency::Site::default()
    };
    let routes = lab.carriers.emergency_routes(&site, "b", Some("desk")).await.unwrap();
    let routes: Vec<_> = routes.iter().map(|it| &*it.gateway).collect();
    assert_eq!(routes, ["desk", "site", "a-telco-1"]);
}

#[tokio::test]
async fn emergency_routes_match_the_shared_vectors() {
    let lab = Lab::new("carriers-order").await;
    lab.patch("b", "b", json!({ "pvt_tree": ["a"] })).await;
    for case in crate::vectors::cases::<7>("emergency_routes") {
        let [phone, account, parent, first, second, fallbacks, order] = &case;
        lab.patch("a", "a", json!({ "pvt_emergency_gateway": parent })).await;
        lab.patch("b", "b", json!({ "pvt_emergency_gateway": account })).await;
        let site = emergency::Site {
            gateways: [first, second].into_iter().filter(|it| !it.is_empty()).cloned().collect(),
            states: case[..5].iter().map(|name| (name.clone(), Default::default())).collect(),
            has_files: true,
            ..emergency::Site::default()
        };
        assert_eq!(lab.carriers.emergency_fallbacks("b").await.unwrap().join(" "), *fallbacks);
        let own = Some(phone.as_str()).filter(|it| !it.is_empty());
        let routes = lab.carriers.emergency_routes(&site, "b", own).await.unwrap();
        let routes: Vec<_> = routes.iter().map(|it| &*it.gateway).collect();
        assert_eq!(routes.join(" "), *order, "{case:?}");
    }
}
