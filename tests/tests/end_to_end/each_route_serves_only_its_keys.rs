//! Each kind of API key tries each route in `/openapi.json`, and the WebSocket.

use std::collections::BTreeSet;
use std::net::TcpStream;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_tests::{Answer, Client, TestCluster};
use serde_json::{Value, json};

use crate::http::{ask, done, id};

/// Is in each URL of the account.
const TOKEN: &str = "url-token";

/// Each action that a scope opens: those scopes, and all routes that do it. Paths are below the
/// account, and capitals are Twilio's. Any other route needs a key without scopes.
const ACTIONS: [(&str, &str, &str); 8] = [
    ("manage the session", "events calls read", "GET /v2/token_auth, DELETE /v2/token_auth"),
    ("watch events", "events calls read", "GET /v2/events"),
    (
        "read calls",
        "events calls read",
        "GET Calls.json, GET Calls/{call_sid}, GET calls, GET calls/live, GET calls/today, \
         GET calls/totals, \
         GET calls/{uuid}, GET calls/{uuid}/status, GET cdrs, GET cdrs/interaction, \
         GET cdrs/legs/{interaction_id}, GET cdrs/{id}, GET users/{id}/cdrs, GET channels, \
         GET channels/{uuid}, GET devices/{id}/channels, GET users/{id}/channels, \
         GET parked_calls, GET clicktocall/{id}/history, GET conferences/{id}/participants, \
         GET conferences/{id}/participants/{participant}",
    ),
    (
        "place a call",
        "calls",
        "POST Calls.json, POST calls, GET clicktocall/{id}/connect, POST clicktocall/{id}/connect, \
         GET devices/{id}/quickcall/{number}, POST devices/{id}/quickcall/{number}, \
         GET users/{id}/quickcall/{number}, POST users/{id}/quickcall/{number}",
    ),
    (
        "control a call",
        "calls",
        "POST Calls/{call_sid}, POST calls/{uuid}, DELETE calls/{uuid}, POST channels/{uuid}, \
         PUT channels/{uuid}, PUT conferences/{id}/participants, \
         PUT conferences/{id}/participants/{participant}",
    ),
    (
        "fetch a recording",
        "calls",
        "GET Recordings.json, GET Recordings/{recording_sid}, \
         GET Calls/{call_sid}/Recordings.json, GET Transcriptions/{transcription_sid}, \
         GET recordings, GET recordings/{id}, \
         GET recordings/{id}/raw, GET users/{id}/recordings",
    ),
    ("await changes", "calls", "POST wait"),
    (
        "read settings",
        "read",
        "GET /v2/accounts/{account_id}, GET children, GET descendants, GET agents, \
         GET agents/status, GET blacklists, GET blacklists/{id}, GET contact_list, GET contacts, \
         GET contacts/{id}, GET devices, GET devices/{id}, GET devices/status, GET directories, \
         GET directories/{id}, GET groups, GET groups/{id}, GET limits, GET lists, GET lists/{id}, \
         GET media, GET media/{id}, GET media/{id}/raw, GET menus, GET menus/{id}, \
         GET phone_numbers, GET phone_numbers/{id}, GET queues, GET queues/{id}, GET queues/stats, \
         GET registrations/count, GET temporal_rules, GET temporal_rules/{id}, \
         GET temporal_rules_sets, GET temporal_rules_sets/{id}, GET users, GET users/{id}, \
         GET users/{id}/groups, GET users/{id}/vcard, GET users/{user_id}/devices, \
         GET users/{user_id}/vmboxes, GET vmboxes, GET vmboxes/{id}",
    ),
];

const OWN: &str = "/v2/accounts/{account_id}/";
const TWILIO: &str = "/2010-04-01/Accounts/{account_sid}/";

struct Route {
    method: String,
    path: String,
    /// Whether anybody may call it, without a key.
    is_open: bool,
    /// Its `x-scopes`.
    scopes: BTreeSet<String>,
}

impl Route {
    fn all(operator: &Client) -> Vec<Self> {
        let api = operator.get("/openapi.json").unwrap().body;
        let mut all = Vec::new();
        for (path, operations) in api["paths"].as_object().unwrap() {
            for (method, operation) in operations.as_object().unwrap() {
                let Some(access) = operation["x-access"].as_array() else { continue };
                let checks_key = path.starts_with(TWILIO) || path.ends_with("/connect");
                all.push(Self {
                    method: method.to_uppercase(),
                    path: path.clone(),
                    is_open: access.contains(&"anybody".into()) && !checks_key,
                    scopes: serde_json::from_value(operation["x-scopes"].clone())
                        .unwrap_or_default(),
                });
            }
        }
        assert!(all.len() > 400);
        all
    }

    fn name(&self) -> String {
        format!("{} {}", self.method, self.path.trim_start_matches(OWN).trim_start_matches(TWILIO))
    }

    /// The scopes of its action.
    fn expected_scopes(&self) -> BTreeSet<String> {
        let name = self.name();
        let action = ACTIONS.iter().find(|(.., routes)| routes.split(", ").any(|one| one == name));
        action.into_iter().flat_map(|(_, scopes, _)| scopes.split(' ')).map(str::to_owned).collect()
    }
}

struct Office {
    operator: Client,
    account: String,
    /// Its documents, by their collections.
    documents: Vec<(&'static str, String)>,
}

impl Office {
    fn new(operator: &Client) -> Self {
        let url = format!("https://crm.example/{TOKEN}");
        let recording = json!({ "any": { "any": { "enabled": true, "url": url } } });
        let account = json!({ "name": "Office", "call_recording": recording });
        let account = id(&done(operator, "PUT", "/v2/accounts", &account));
        let put = |collection: &'static str, data: Value| {
            let path = format!("/v2/accounts/{account}/{collection}");
            (collection, id(&done(operator, "PUT", &path, &data)))
        };
        let ada = put(
            "users",
            json!({
                "first_name": "A", "last_name": "L", "username": "ada", "password": "lovelace",
                "call_recording": recording,
            }),
        );
        let pivot = json!({ "module": "pivot", "data": { "voice_url": url } });
        let mailbox =
            json!({ "name": "Ada", "mailbox": "101", "owner_id": ada.1, "transcription_url": url });
        let mut documents = vec![
            put("vmboxes", mailbox),
            put("queues", json!({ "name": "Sales", "crm_url": url })),
            put("callflows", json!({ "numbers": ["200"], "flow": pivot, "owner_id": ada.1 })),
            put("webhooks", json!({ "name": "CRM", "uri": url, "hook": "all", "owner_id": ada.1 })),
            put("clicktocall", json!({ "name": "Web", "extension": "200" })),
            ada,
        ];
        let path = format!("/v2/databases/account.{account}/documents/recording-1");
        done(operator, "PUT", &path, &json!({ "pvt_type": "recording", "call": "c" }));
        documents.push(("recordings", "recording-1".to_owned()));
        Self { operator: operator.clone(), account, documents }
    }

    fn key(&self, scopes: Value) -> String {
        let path = format!("/v2/accounts/{}/api_keys", self.account);
        let key = done(&self.operator, "PUT", &path, &json!({ "name": "CRM", "scopes": scopes }));
        key["api_key"].as_str().unwrap().to_owned()
    }

    fn log_in(&self, route: &str, login: &Value) -> Client {
        let answer = ask(&self.operator.with_token(""), "PUT", route, login);
        self.operator.with_token(answer.body["auth_token"].as_str().unwrap())
    }

    fn client(&self, key: &str) -> Client {
        self.log_in("/v2/api_auth", &json!({ "api_key": key }))
    }

    fn path(&self, route: &str) -> String {
        let mut path = route
            .replace("{account_id}", &self.account)
            .replace("{account_sid}", &format!("AC{}", self.account))
            .replace("{recording_sid}", "RE1.json");
        for (collection, id) in &self.documents {
            path = path.replace(&format!("{collection}/{{id}}"), &format!("{collection}/{id}"));
            path =
                path.replace(&format!("{collection}/{{user_id}}"), &format!("{collection}/{id}"));
        }
        path.replace(['{', '}'], "")
    }

    fn try_route(&self, route: &Route, key: &str, client: &Client) -> Answer {
        let path = self.path(&route.path);
        if route.path.starts_with(TWILIO) {
            let login = STANDARD.encode(format!("AC{}:{key}", self.account));
            let header = format!("Authorization: Basic {login}\r\n");
            return client.with_token("").send_with(&route.method, &path, &header, "").unwrap();
        }
        let query = match route.path.as_str() {
            // A valid request would never end.
            "/v2/events" => "after=never",
            _ => "full_docs=true",
        };
        // Logging out must not end the session of the other requests.
        let own = (route.path == "/v2/token_auth" && !key.is_empty()).then(|| self.client(key));
        let client = own.as_ref().unwrap_or(client);
        ask(client, &route.method, &format!("{path}?{query}"), &json!({ "name": "Taken" }))
    }

    /// Whether the WebSocket lets a client in for an action.
    fn is_admitted(&self, client: &Client, action: &str) -> bool {
        let stream = TcpStream::connect(client.address).unwrap();
        let (mut socket, _) =
            tungstenite::client(format!("ws://{}/", client.address), stream).unwrap();
        let command = json!({ "action": "hangup" });
        let data = json!({ "account_id": self.account, "binding": "call.*.*", "command": command });
        let request = json!({ "action": action, "auth_token": client.token, "data": data });
        socket.send(request.to_string().into()).unwrap();
        !socket.read().unwrap().to_text().unwrap().contains("does not belong")
    }

    fn revisions(&self) -> Vec<Value> {
        let read = |(_, id): &(_, String)| {
            let path = format!("/v2/databases/account.{}/documents/{id}", self.account);
            self.operator.get(&path).unwrap().body["revision"].clone()
        };
        self.documents.iter().map(read).collect()
    }
}

#[test]
fn each_scope_opens_its_actions_on_all_their_routes_and_nothing_else() {
    let cluster = TestCluster::start(1, &[]);
    let office = Office::new(&cluster.nodes[0].client);
    let routes = Route::all(&office.operator);
    let before = office.revisions();
    let mut faults = Vec::new();
    for name in ACTIONS.iter().flat_map(|(.., routes)| routes.split(", ")) {
        if !routes.iter().any(|route| route.name() == name) {
            faults.push(format!("there is no route {name}"));
        }
    }
    for route in routes.iter().filter(|route| route.scopes != route.expected_scopes()) {
        faults.push(format!("{} declares {:?}", route.name(), route.scopes));
    }
    for scopes in [&["events"][..], &["calls"], &["read"], &["events", "calls", "read"]] {
        let key = office.key(json!(scopes));
        let client = office.client(&key);
        for route in routes.iter().filter(|route| !route.is_open) {
            let answer = office.try_route(route, &key, &client);
            let is_opened = scopes.iter().any(|scope| route.expected_scopes().contains(*scope));
            let is_refused = [401, 403].contains(&answer.status);
            if is_refused == is_opened
                || answer.status == 429
                || answer.body.to_string().contains(TOKEN)
            {
                faults.push(format!("{scopes:?}: {}: {answer:?}", route.name()));
            }
        }
        assert!(office.is_admitted(&client, "subscribe"));
        assert_eq!(office.is_admitted(&client, "command"), scopes.contains(&"calls"));
    }
    assert!(faults.is_empty(), "{faults:#?}");
    assert!(before.iter().all(Value::is_string));
    assert_eq!(office.revisions(), before);
}

#[test]
fn a_key_without_scopes_does_all_that_in_its_own_account_only() {
    let cluster = TestCluster::start(1, &[]);
    let office = Office::new(&cluster.nodes[0].client);
    let other = id(&done(&office.operator, "PUT", "/v2/accounts", &json!({ "name": "Other" })));
    let other = Office { operator: office.operator.clone(), account: other, documents: Vec::new() };
    let routes = Route::all(&office.operator);
    let foreign_key = other.key(Value::Null);
    let stranger = other.client(&foreign_key);
    for route in routes.iter().filter(|route| !route.is_open && route.path.contains("{account_")) {
        let answer = office.try_route(route, &foreign_key, &stranger);
        assert!([401, 403].contains(&answer.status), "{}: {answer:?}", route.name());
    }
    assert!(
        !office.is_admitted(&stranger, "subscribe") && !office.is_admitted(&stranger, "command")
    );

    let key = office.key(Value::Null);
    let client = office.client(&key);
    for route in routes.iter().filter(|route| !route.scopes.is_empty()) {
        let answer = office.try_route(route, &key, &client);
        assert!(![401, 403].contains(&answer.status), "{}: {answer:?}", route.name());
    }
    let delete = routes.iter().find(|route| route.name() == "DELETE Recordings/{recording_sid}");
    assert_eq!(office.try_route(delete.unwrap(), &key, &client).status, 204);
    let mailbox = done(&client, "GET", &office.path(&format!("{OWN}vmboxes/{{id}}")), &Value::Null);
    assert!(mailbox["transcription_url"].as_str().unwrap().ends_with(TOKEN));
}

#[test]
fn no_member_sees_a_url_or_loses_one_by_saving() {
    let cluster = TestCluster::start(1, &[]);
    let office = Office::new(&cluster.nodes[0].client);
    let routes = Route::all(&office.operator);
    let mailbox = office.path(&format!("{OWN}vmboxes/{{id}}"));
    let person = office.path(&format!("{OWN}users/{{id}}")).replace("/users/", "/people/");
    for role in ["", "receptionist", "supervisor"] {
        done(&office.operator, "PATCH", &person, &json!({ "role": role }));
        let md5 = "474bcd8de460b0e4663522fc94f3dc59";
        let login = json!({ "credentials": md5, "account_name": "office" });
        let ada = office.log_in("/v2/user_auth", &login);
        for route in routes.iter().filter(|route| route.method == "GET") {
            let answer = office.try_route(route, "", &ada);
            assert!(!answer.body.to_string().contains(TOKEN), "{role}: {}", route.name());
        }
        let mut own = done(&ada, "GET", &mailbox, &Value::Null);
        assert_eq!(own["transcription_url"], "(secret)");
        own["skip_instructions"] = role.is_empty().into();
        let stale = ada.send_with("PATCH", &mailbox, "If-Match: 1\r\n", r#"{"data":{}}"#).unwrap();
        assert_eq!(stale.body["data"]["existing"]["transcription_url"], "(secret)", "{stale:?}");
        assert_eq!(done(&ada, "POST", &mailbox, &own)["transcription_url"], "(secret)");
        let stored = done(&office.operator, "GET", &mailbox, &Value::Null);
        assert_eq!(stored["skip_instructions"], role.is_empty());
        assert!(stored["transcription_url"].as_str().unwrap().ends_with(TOKEN));
    }
}
