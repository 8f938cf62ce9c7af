//! Responses have Crossbar's shapes; no tenant can reach another's documents by any route; and data
//! that one node has accepted, including sessions, is valid at the others after it has died.

use fipple_tests::{Answer, Client, NodeProcess, TestCluster, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done, id};

/// md5 of `ada:lovelace`.
const MD5: &str = "474bcd8de460b0e4663522fc94f3dc59";

/// Whether an answer has exactly these fields with these values. `TEXT` stands for any text,
/// `NUMBER` for any number.
fn has_shape(expected: &Value, found: &Value) -> bool {
    match (expected, found) {
        (Value::String(expected), Value::String(found)) if expected == "TEXT" => !found.is_empty(),
        (Value::String(expected), Value::Number(_)) => expected == "NUMBER",
        (Value::Object(expected), Value::Object(found)) => {
            expected.len() == found.len()
                && expected.iter().all(|(name, value)| {
                    found.get(name).is_some_and(|found| has_shape(value, found))
                })
        }
        (Value::Array(expected), Value::Array(found)) => {
            expected.len() == found.len()
                && expected.iter().zip(found).all(|(one, other)| has_shape(one, other))
        }
        _ => expected == found,
    }
}

/// An account with an admin who is logged in, and with this word in the name of everything.
struct Tenant {
    account: String,
    user: String,
    admin: Client,
}

fn tenant(operator: &Client, word: &str) -> Tenant {
    let account =
        id(&done(operator, "PUT", "/v2/accounts", &json!({ "name": format!("{word} Office") })));
    let user = json!({
        "first_name": word, "last_name": "L", "username": "ada", "password": "lovelace",
        "priv_level": "admin",
    });
    let user = id(&done(operator, "PUT", &format!("/v2/accounts/{account}/users"), &user));
    let login = json!({ "credentials": MD5, "account_name": format!("{word}office") });
    let answer = ask(&operator.with_token(""), "PUT", "/v2/user_auth", &login);
    let token = answer.body["auth_token"].as_str().unwrap_or_else(|| panic!("{answer:?}"));
    Tenant { account, user, admin: operator.with_token(token) }
}

#[test]
fn requests_and_answers_have_the_shapes_that_crossbar_made_known() {
    let cluster = TestCluster::start(1, &[]);
    let Tenant { account, user, admin } = tenant(&cluster.nodes[0].client, "North");
    let below = |rest: &str| format!("/v2/accounts/{account}/{rest}");
    let golden =
        |client: &Client, method: &str, path: &str, sent: Value, status: u16, expected: Value| {
            let answer = ask(client, method, path, &sent);
            let is_right = answer.status == status && has_shape(&expected, &answer.body);
            assert!(
                is_right,
                "{method} {path} {sent}\nexpected {status} {expected}\nfound {} {}",
                answer.status, answer.body
            );
            answer.body
        };
    let times = json!({ "created": "NUMBER", "modified": "NUMBER" });

    let login = json!({ "credentials": MD5, "account_name": "North Office", "method": "md5" });
    let session = json!({
        "account_id": account, "account_name": "North Office", "owner_id": user, "is_admin": true,
        "expires_at_s": "NUMBER", "language": "en-US", "apps": [], "is_reseller": true,
        "reseller_id": account, "is_master_account": false,
        "capabilities": {
            "voicemail": { "transcription": { "available": false, "default": false } },
        },
    });
    let success = |data: Value, more: Value| {
        let mut envelope = json!({
            "data": data, "auth_token": "TEXT", "node": "TEXT", "request_id": "TEXT",
            "status": "success", "timestamp": "TEXT", "version": "TEXT",
        });
        let fields = envelope.as_object_mut().unwrap();
        fields.extend(more.as_object().unwrap().clone());
        envelope
    };
    let logged_in = success(session, json!({}));
    golden(&admin.with_token(""), "PUT", "/v2/user_auth", login, 201, logged_in);

    let device = json!({ "name": "Desk", "sip": { "username": "desk", "password": "secret" },
        "own": { "x": 1 } });
    let shown = json!({
        "id": "TEXT", "name": "Desk", "enabled": true, "sip": { "username": "desk",
        "password": "secret" },
        "own": { "x": 1 }, "_read_only": times,
    });
    let whole = |data: &Value| success(data.clone(), json!({ "revision": "TEXT" }));
    let made = golden(&admin, "PUT", &below("devices"), device, 201, whole(&shown));
    let desk = below(&format!("devices/{}", id(&made["data"])));
    golden(&admin, "GET", &desk, Value::Null, 200, whole(&shown));
    let listed = json!({
        "id": "TEXT", "name": "Desk", "enabled": true, "device_type": "sip_device",
        "mac_address": "", "username": "desk",
    });
    let page = success(json!([listed]), json!({ "page_size": 1 }));
    golden(&admin, "GET", &below("devices?filter_name=Desk&page_size=5"), Value::Null, 200, page);

    let invalid = json!({
        "data": {
            "name": { "required": { "message": "TEXT" } },
            "sip.method": { "enum": { "message": "TEXT", "target": ["password", "ip"] } },
            "enabled": { "type": { "message": "TEXT", "target": "boolean" } },
        },
        "error": "400", "message": "invalid data", "request_id": "TEXT", "status": "error",
    });
    let wrong = json!({ "sip": { "method": "none" }, "enabled": "yes" });
    golden(&admin, "PUT", &below("devices"), wrong, 400, invalid);
    let failure = |error: &str, message: &str| {
        json!({ "data": { "message": "TEXT" },
        "error": error, "message": message, "request_id": "TEXT", "status": "error" })
    };
    golden(
        &admin,
        "GET",
        &below("devices/none"),
        Value::Null,
        404,
        failure("404", "bad_identifier"),
    );
    golden(&admin, "GET", "/v2/accounts/none", Value::Null, 403, failure("403", "forbidden"));
    golden(
        &admin.with_token("none"),
        "GET",
        &desk,
        Value::Null,
        401,
        failure("401", "invalid_credentials"),
    );
    golden(&admin, "DELETE", &below("devices"), Value::Null, 405, failure("405", "invalid_method"));

    // A client that can only send GET and POST names the real method in the body.
    let tunnelled =
        |body: Value| admin.send("POST", &desk, &body.to_string()).expect("the node answers");
    let patched = tunnelled(json!({ "data": { "own": null }, "verb": "PATCH" }));
    assert_eq!((patched.status, &patched.body["data"]["own"]), (200, &Value::Null), "{patched:?}");
    assert_eq!(patched.body["data"]["name"], "Desk");
    let stale = format!("If-Match: {}\r\n", made["revision"]);
    let refused = admin
        .send_with("POST", &desk, &stale, r#"{"data":{"name":"Late"}}"#)
        .expect("the node answers");
    assert_eq!(
        (refused.status, &refused.body["message"]),
        (409, &json!("datastore_conflict")),
        "{refused:?}"
    );
    assert_eq!(refused.body["data"]["existing"]["name"], "Desk");
    let known = format!("If-None-Match: {}\r\n", patched.body["revision"]);
    assert_eq!(admin.send_with("GET", &desk, &known, "").expect("the node answers").status, 304);
    assert_eq!(tunnelled(json!({ "verb": "DELETE" })).status, 200);
    assert_eq!(ask(&admin, "GET", &desk, &Value::Null).status, 404);

    assert_eq!(ask(&admin, "DELETE", "/v2/token_auth", &Value::Null).status, 200);
    assert_eq!(ask(&admin, "GET", &below("devices"), &Value::Null).status, 401);
}

#[test]
fn no_tenant_gets_at_anothers_documents_by_any_route() {
    let cluster = TestCluster::start(1, &[]);
    let operator = &cluster.nodes[0].client;
    let (north, south) = (tenant(operator, "North"), tenant(operator, "South"));
    let device =
        json!({ "name": "North Desk", "sip": { "username": "north", "password": "secret" } });
    let device =
        id(&done(&north.admin, "PUT", &format!("/v2/accounts/{}/devices", north.account), &device));
    let api = operator.get("/openapi.json").expect("the node answers").body;
    // What everybody who has logged in gets, each for himself.
    let own = [
        "/v2/about",
        "/v2/accounts",
        "/v2/events",
        "/v2/notifications",
        "/v2/search",
        "/v2/tasks",
        "/v2/token_auth",
        "/v2/webhooks",
    ];
    let is_own = |path: &str| {
        let rest = own.iter().find_map(|own| path.strip_prefix(own));
        rest.is_some_and(|rest| {
            rest.is_empty() || (rest.starts_with('/') && !path.starts_with("/v2/accounts/"))
        })
    };
    let mut asked = 0;
    for (path, operations) in api["paths"].as_object().expect("there are paths") {
        let path = path
            .replace("{account_id}", &north.account)
            .replace("{database}", &format!("account.{}", north.account));
        for known in [&north.user, &device] {
            let path = path.replace("{id}", known).replace("{document}", known);
            for (method, operation) in operations.as_object().expect("a path has methods") {
                let is_open = operation["x-access"][0] == "anybody";
                let is_watched = ["/health", "/ready", "/metrics"].contains(&path.as_str());
                if method == "parameters" || is_open || is_watched || is_own(&path) {
                    continue;
                }
                for (client, who) in
                    [(&south.admin, "another admin"), (&south.admin.with_token(""), "nobody")]
                {
                    let answer =
                        ask(client, &method.to_uppercase(), &path, &json!({ "name": "Taken" }));
                    let said = answer.body.to_string();
                    assert!(
                        [401, 403].contains(&answer.status),
                        "{who}: {method} {path}: {} {said}",
                        answer.status
                    );
                    assert!(
                        !said.contains("North") && !said.contains("secret"),
                        "{who}: {method} {path}: {said}"
                    );
                    asked += 1;
                }
            }
        }
    }
    assert!(asked > 400, "only {asked} requests: the description does not tell of all routes");

    let listed = done(&south.admin, "GET", "/v2/accounts", &Value::Null);
    assert_eq!(listed.as_array().map(Vec::len), Some(1), "{listed}");
    let found = done(&south.admin, "GET", "/v2/search?t=account&q=name&v=north", &Value::Null);
    assert_eq!(found, json!([]));
    // Another's documents are not reached through one's own account either.
    let through = format!("/v2/accounts/{}/devices/{device}", south.account);
    assert_eq!(ask(&south.admin, "GET", &through, &Value::Null).status, 404);
    let owned = format!("/v2/accounts/{}/devices?filter_owner_id={}", south.account, north.user);
    assert_eq!(done(&south.admin, "GET", &owned, &Value::Null), json!([]));
    assert_eq!(
        done(
            &north.admin,
            "GET",
            &format!("/v2/accounts/{}/devices/{device}", north.account),
            &Value::Null
        )["name"],
        "North Desk"
    );
}

#[test]
fn what_was_set_up_at_one_node_is_there_at_another_when_the_first_is_dead() {
    let mut cluster = TestCluster::start(2, &[]);
    let first = cluster.nodes[0].client.clone();
    let Tenant { account, user, admin } = tenant(&first, "North");
    let branch = id(&done(
        &admin,
        "PUT",
        &format!("/v2/accounts/{account}"),
        &json!({ "name": "Branch", "realm": "branch.example" }),
    ));
    let path = |rest: &str| format!("/v2/accounts/{branch}/{rest}");
    let people = ["Grace", "Alan"].map(|name| {
        let person = json!({ "first_name": name, "last_name": "T", "username": name,
            "password": "machine" });
        id(&done(&admin, "PUT", &path("users"), &person))
    });
    let devices = people.clone().map(|owner| {
        let sip = json!({ "username": owner, "password": "secret" });
        id(&done(
            &admin,
            "PUT",
            &path("devices"),
            &json!({ "name": "Phone", "owner_id": owner, "sip": sip }),
        ))
    });
    let flow = json!({ "module": "user", "data": { "id": people[0] },
        "children": { "_": { "module": "voicemail" } } });
    let flow =
        id(&done(&admin, "PUT", &path("callflows"), &json!({ "numbers": ["100"], "flow": flow })));
    let wanted = [
        path(""),
        path(&format!("users/{}", people[1])),
        path(&format!("devices/{}", devices[0])),
        path(&format!("callflows/{flow}")),
        format!("/v2/accounts/{account}/users/{user}"),
    ];
    let seen: Vec<_> = wanted.iter().map(|path| done(&admin, "GET", path, &Value::Null)).collect();

    let second = Client { token: admin.token.clone(), ..cluster.nodes[1].client.clone() };
    // The node has heard of the last document, and has the keys by which sessions are known.
    eventually("the other node has it all", || {
        match ask(&second, "GET", &wanted[3], &Value::Null) {
            Answer { status: 200, .. } => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    cluster.nodes[0].kill();
    for (path, seen) in wanted.iter().zip(seen) {
        assert_eq!(done(&second, "GET", path, &Value::Null), seen, "{path}");
    }
    let login = json!({ "credentials": MD5, "account_name": "North Office" });
    assert_eq!(ask(&second.with_token(""), "PUT", "/v2/user_auth", &login).status, 201);
    done(&second, "PATCH", &wanted[2], &json!({ "name": "Reception" }));

    // From the command line too, and back from a file.
    let (node, file) = (&cluster.nodes[1], cluster.directory().join("branch.jsonl"));
    let file = file.to_str().expect("a path of ours is text");
    let run = |arguments: &[&str]| NodeProcess::run(node.data_directory(), arguments);
    assert!(run(&["export", &branch, file]).contains("7 documents"));
    done(&second, "DELETE", &wanted[2], &Value::Null);
    let told = run(&["import", file]);
    assert!(told.contains("documents created: 1"), "{told}");
    assert_eq!(done(&second, "GET", &wanted[2], &Value::Null)["name"], "Reception");
}
