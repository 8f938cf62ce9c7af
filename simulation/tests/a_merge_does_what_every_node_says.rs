//! Sites that are cut off assign the same extensions, and edit the people whom another removes.
//! Every node must then route, refuse and list the same, for good, and follow one decision.

use std::time::Duration;

use fipple::config::Config;
use fipple_simulation::{LinkQuality, Place, Purpose, RestRequest, Trace, World, simulate};
use serde_json::{Value, json};

const NODES: usize = 3;

/// Long enough to reconnect and merge, and then to forget the deletes that every member has.
const MERGING: Duration = Duration::from_secs(120);

const EXTENSIONS: [&str; 6] = ["150", "151", "152", "153", "154", "155"];

const OUTSIDE: &str = "%2B12125550177";

struct Office {
    world: World,
    /// Such as `/v2/accounts/ID`.
    path: String,
}

impl Office {
    /// An account with a front desk and a trunk.
    fn new(seed: u64) -> Self {
        let mut world = World::new(seed, LinkQuality::default(), Trace::default()).unwrap();
        for _ in 0..NODES {
            let node = world.add_node(Config::default()).unwrap();
            world.start_node(node).unwrap();
        }
        let mut office = Self { world, path: "/v2/accounts".to_owned() };
        office.pass(Duration::from_secs(30));
        // Simulated clusters begin with the oldest format.
        office.ask(0, "POST", "/v2/cluster/document-format", json!({}));
        let account =
            json!({ "name": "Office", "realm": "o.example", "timezone": "America/Chicago" });
        office.path = format!("/v2/accounts/{}", office.add(0, "", account));
        let gateways = json!([{ "server": "192.0.2.1" }]);
        office.add(0, "/resources", json!({ "name": "Telco", "gateways": gateways }));
        let flow = json!({ "module": "resources", "data": {} });
        office.add(0, "/callflows", json!({ "numbers": ["no_match"], "flow": flow }));
        office.add_person(0, "Desk", "101");
        office
    }

    fn pass(&mut self, duration: Duration) {
        let end = self.world.now() + duration;
        self.world.run_until(end, &mut ());
    }

    /// Cuts every node off from all others, or heals that.
    fn set_apart(&mut self, is_apart: bool) {
        for from in 0..NODES {
            for to in (0..NODES).filter(|to| *to != from) {
                self.world.set_cut(Place::Node(from), Place::Node(to), is_apart);
            }
        }
        self.pass(if is_apart { Duration::from_secs(20) } else { MERGING });
    }

    /// The status and data of a response. A path without `/v2` is below the account.
    fn send(&mut self, node: usize, method: &'static str, path: &str, data: Value) -> (u16, Value) {
        let base = if path.starts_with("/v2") { "" } else { &self.path };
        let path = format!("{base}{path}");
        let body = (!data.is_null()).then(|| json!({ "data": data }).to_string());
        self.world.send_rest(node, RestRequest { method, path, body, purpose: Purpose::List });
        let answer = self.world.eventually(Duration::from_secs(30), World::next_answer);
        let (status, body) = answer.unwrap().outcome.unwrap();
        (status, serde_json::from_slice::<Value>(&body).unwrap()["data"].take())
    }

    /// The same for a request that must succeed.
    fn ask(&mut self, node: usize, method: &'static str, path: &str, data: Value) -> Value {
        let (status, data) = self.send(node, method, path, data);
        assert!(status < 300, "node {node}: {method} {path}: {status} {data}");
        data
    }

    fn add(&mut self, node: usize, path: &str, data: Value) -> String {
        self.ask(node, "PUT", path, data)["id"].as_str().unwrap().to_owned()
    }

    fn add_person(&mut self, node: usize, name: &str, extension: &str) -> String {
        let person = json!({ "first_name": name, "last_name": "Doe", "extension": extension });
        self.add(node, "/people", person)
    }

    fn route(&mut self, node: usize, from: &str, number: &str) -> Value {
        self.ask(node, "GET", &format!("/route?from={from}&number={number}"), Value::Null)
    }

    /// The conflicts of a kind, which all nodes must agree on.
    fn conflicts(&mut self, index: &str) -> Vec<Value> {
        let list = |node| self.ask(node, "GET", "/v2/cluster/conflicts", Value::Null);
        let lists: Vec<Value> = (0..NODES).map(list).collect();
        assert!(lists.iter().all(|list| *list == lists[0]), "{lists:#?}");
        let all = lists[0].as_array().unwrap().iter();
        all.filter(|conflict| conflict["index"] == index).cloned().collect()
    }

    /// On every node: why an outside call from an extension is refused, and whether an API key
    /// logs in.
    fn assert_rights(&mut self, extension: &str, refusal: Value, key: &Value, logs_in: bool) {
        for node in 0..NODES {
            let route = self.route(node, extension, OUTSIDE);
            assert_eq!(route["refusal"]["code"], refusal, "node {node}: {route}");
            assert_eq!(self.route(node, extension, "101")["outcome"], "internal");
            assert_eq!(self.route(node, "101", extension)["outcome"], "internal");
            let (status, _) = self.send(node, "PUT", "/v2/api_auth", json!({ "api_key": key }));
            assert_eq!(status < 300, logs_in, "node {node}: {status}");
        }
    }

    fn decide(&mut self, node: usize, conflict: &Value, decision: &str) {
        let mut resolution = conflict["documents"][0].clone();
        resolution.as_object_mut().unwrap().remove("since_ms");
        resolution["index"] = "deletion".into();
        resolution["value"] = decision.into();
        self.ask(node, "POST", "/v2/cluster/conflicts", resolution);
    }
}

#[test]
fn the_first_claim_gets_an_extension_on_every_node() {
    for seed in 1..=2 {
        simulate(move || {
            let mut office = Office::new(seed);
            office.pass(Duration::from_secs(10));
            office.set_apart(true);
            for (turn, name) in ["First", "Second", "Third"].into_iter().enumerate() {
                for (place, extension) in EXTENSIONS.into_iter().enumerate() {
                    office.add_person((place + turn) % NODES, name, extension);
                }
                office.pass(Duration::from_secs(5));
            }
            office.set_apart(false);

            assert_eq!(office.conflicts("mailbox").len(), EXTENSIONS.len());
            let conflicts = office.conflicts("number");
            assert_eq!(conflicts.len(), EXTENSIONS.len());
            for conflict in conflicts {
                let listed = conflict["documents"][0]["document"].as_str().unwrap();
                for node in 0..NODES {
                    let route = office.route(node, "101", conflict["value"].as_str().unwrap());
                    let rule = route["rule"].to_string();
                    assert!(rule.contains(listed) && rule.contains("First"), "{node}: {route}");
                }
            }
        });
    }
}

#[test]
fn an_undone_removal_is_refused_on_every_node_until_one_decides() {
    for seed in 1..=NODES {
        simulate(move || {
            let [removing, editing, third] = [0, 1, 2].map(|node| (seed + node) % NODES);
            let mut office = Office::new(seed as u64);
            let kept = office.add_person(0, "Kept", "102");
            let gone = office.add_person(0, "Gone", "103");
            let key = office.ask(0, "PUT", "/api_keys", json!({ "name": "Shop" }));
            let key_path = format!("/api_keys/{}", key["id"].as_str().unwrap());
            let key = &key["api_key"];
            office.pass(Duration::from_secs(10));
            office.assert_rights("102", Value::Null, key, true);

            office.set_apart(true);
            for path in [format!("/people/{kept}"), format!("/people/{gone}")] {
                office.ask(removing, "DELETE", &path, Value::Null);
                office.ask(editing, "PATCH", &path, json!({ "last_name": "Roe" }));
            }
            office.ask(removing, "DELETE", &key_path, Value::Null);
            office.ask(editing, "PATCH", &key_path, json!({ "name": "Till" }));
            office.set_apart(false);
            office.world.power_off_node(third);
            office.world.start_node(third).unwrap();
            office.pass(MERGING);

            let conflicts = office.conflicts("deletion");
            let named = |name: &str| conflicts.iter().find(|one| one["value"] == name).unwrap();
            assert_eq!(conflicts.len(), 3, "{conflicts:#?}");
            for extension in ["102", "103"] {
                office.assert_rights(extension, json!("undone_deletion"), key, false);
            }
            for node in 0..NODES {
                let notices = office.ask(node, "GET", "/v2/notices", Value::Null).to_string();
                assert!(notices.contains("Kept Roe") && notices.contains("Till"), "{notices}");
            }

            office.decide(third, named("Kept Roe"), "keep");
            office.decide(removing, named("Till"), "keep");
            office.decide(editing, named("Gone Roe"), "delete");
            office.pass(MERGING);
            assert_eq!(office.conflicts("deletion"), Vec::<Value>::new());
            office.assert_rights("102", Value::Null, key, true);
            for node in 0..NODES {
                for path in ["/people", "/devices", "/vmboxes", "/callflows"] {
                    let list = office.ask(node, "GET", path, Value::Null).to_string();
                    assert!(list.contains("Kept") && !list.contains("Gone"), "{node}: {list}");
                }
            }
        });
    }
}
