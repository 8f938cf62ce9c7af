//! Each role tries each route in `/openapi.json`, on the documents of a colleague.

use std::collections::BTreeSet;

use fipple_tests::{Client, TestCluster};
use serde_json::{Value, json};

use crate::http::{ask, done, id};

/// md5 of `ada:lovelace`. One user has each role in turn.
const MD5: &str = "474bcd8de460b0e4663522fc94f3dc59";

/// Is in all that the colleague keeps from others.
const PRIVATE: &str = "private-";

/// What a role adds, below the account. A new line here is a decision about privacy.
const BOTH: &str = "GET calls, GET calls/live, GET calls/today, GET calls/totals, \
                    GET calls/{uuid}, GET calls/{uuid}/story, GET queues, GET queues/{id}, \
                    GET queues/{id}/board";
const RECEPTIONIST: &str = "GET blocked_callers, PUT blocked_callers/{number}, \
                            DELETE blocked_callers/{number}, GET contacts, PUT contacts, \
                            GET contacts/{id}, POST contacts/{id}, PATCH contacts/{id}, \
                            DELETE contacts/{id}, POST contacts/raw, GET overrides, \
                            PUT overrides/night_services/{id}";
const SUPERVISOR: &str = "GET queues/report, GET queues/stats, GET agents/status, \
                          PUT queues/{id}/eavesdrop, \
                          GET agents/status/{id}, POST agents/status/{id}, \
                          GET agents/{id}/status, POST agents/{id}/status, \
                          GET agents/{id}/queue_status, POST agents/{id}/queue_status";

struct Office {
    operator: Client,
    account: String,
    user: String,
    /// The colleague's documents, by the collections that name them.
    targets: Vec<(&'static str, String)>,
}

impl Office {
    fn new(operator: &Client) -> Self {
        let account = id(&done(operator, "PUT", "/v2/accounts", &json!({ "name": "Office" })));
        let put = |collection: &str, data: Value| {
            id(&done(operator, "PUT", &format!("/v2/accounts/{account}/{collection}"), &data))
        };
        let ada = json!({
            "first_name": "A", "last_name": "L", "username": "ada", "password": "lovelace",
        });
        let ben = json!({ "first_name": "B", "last_name": "O", "email": "private-@example.com" });
        let (user, ben) = (put("users", ada), put("users", ben));
        let phone =
            json!({ "name": "Desk", "owner_id": ben, "sip": { "username": "private-phone" } });
        let mailbox = json!({ "name": "private-mailbox", "mailbox": "102", "owner_id": ben });
        let mut targets =
            vec![("devices", put("devices", phone)), ("vmboxes", put("vmboxes", mailbox))];
        targets.extend(["users", "people", "agents"].map(|collection| (collection, ben.clone())));
        Self { operator: operator.clone(), account, user, targets }
    }

    fn log_in_as(&self, role: &str) -> Client {
        let own = if ["receptionist", "supervisor"].contains(&role) { role } else { "" };
        let path = format!("/v2/accounts/{}/people/{}", self.account, self.user);
        done(&self.operator, "PATCH", &path, &json!({ "role": own, "is_admin": role == "admin" }));
        let login = json!({ "credentials": MD5, "account_name": "office" });
        let answer = ask(&self.operator.with_token(""), "PUT", "/v2/user_auth", &login);
        self.operator.with_token(answer.body["auth_token"].as_str().unwrap())
    }

    fn path(&self, route: &str) -> String {
        let mut path = route.replace("{account_id}", &self.account);
        for (collection, id) in &self.targets {
            path = path.replace(&format!("{collection}/{{id}}"), &format!("{collection}/{id}"));
        }
        path.replace(['{', '}'], "")
    }

    fn revisions(&self) -> Vec<Value> {
        let read = |(_, id): &(_, String)| {
            let path = format!("/v2/databases/account.{}/documents/{id}", self.account);
            self.operator.get(&path).unwrap().body["revision"].clone()
        };
        self.targets.iter().map(read).collect()
    }
}

#[test]
fn each_role_gets_its_routes_and_nothing_of_a_colleague() {
    let cluster = TestCluster::start(1, &[]);
    let office = Office::new(&cluster.nodes[0].client);
    let (api, before) = (office.operator.get("/openapi.json").unwrap().body, office.revisions());
    let mut routes = Vec::new();
    for (route, operations) in api["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            routes.extend(
                operation["x-access"].as_array().map(|all| (method.to_uppercase(), route, all)),
            );
        }
    }
    assert!(routes.len() > 400 && before.iter().all(Value::is_string));
    let mut faults = Vec::new();
    for (role, added) in [
        ("employee", String::new()),
        ("receptionist", format!("{BOTH}, {RECEPTIONIST}")),
        ("supervisor", format!("{BOTH}, {SUPERVISOR}")),
        ("admin", String::new()),
    ] {
        let (client, mut named) = (office.log_in_as(role), BTreeSet::new());
        for (method, route, access) in &routes {
            let has = |word: &str| access.contains(&word.into());
            // Admins would change everything, and these routes concern only the caller.
            if has("anybody") || has("any_login") || role == "admin" && has(role) {
                continue;
            }
            let answer = ask(&client, method, &office.path(route), &json!({ "name": "Taken" }));
            let is_refused = [401, 403].contains(&answer.status);
            let is_right = if has(role) { !is_refused } else { is_refused || has("owner") };
            if !is_right || answer.body.to_string().contains(PRIVATE) {
                faults.push(format!("{role}: {method} {route}: {answer:?}"));
            }
            let short = route.trim_start_matches("/v2/accounts/{account_id}/");
            named.extend(has(role).then(|| format!("{method} {short}")));
        }
        let expected = added.split(", ").filter(|it| !it.is_empty()).map(str::to_owned).collect();
        assert_eq!(named, expected, "{role}");
        assert_eq!(office.revisions(), before, "{role} has changed a colleague");
    }
    assert!(faults.is_empty(), "{faults:#?}");
}
