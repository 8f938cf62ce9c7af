//! The agency: an account with three trunks, and the numbers that lead out through them.

use std::time::Duration;

use fipple::documents::CLUSTER_DATABASE;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use serde_json::{Value, json};

use crate::engine::Api;

pub(super) const ACCOUNT: &str = "agency";

const REALM: &str = "agency.example";
const PASSWORD: &str = "simulated";

/// The phone that calls, and the one in the ring group, which nobody answers.
pub(super) const CALLER: &str = "801";
pub(super) const UNATTENDED: &str = "802";

/// The extension that rings that phone and a mobile together.
pub(super) const GROUP: &str = "810";
pub(super) const MOBILE: &str = "+16465550001";

/// The DID whose callers are sent on to an answering service.
pub(super) const DID: &str = "+16465570000";
pub(super) const ANSWERING_SERVICE: &str = "+16465550002";

/// The number that the test of a trunk calls.
pub(super) const TEST_NUMBER: &str = "+16465550003";

/// Not 911, whose own rule leaves no time for a failover.
pub(super) const EMERGENCY: &str = "112";

/// What the numbers begin with that answer, and those that are busy.
pub(super) const FREE: &str = "+1646555";
pub(super) const BUSY: &str = "+1646556";

/// The header that all trunks let through, and one that none does.
pub(super) const ALLOWED_HEADER: &str = "X-Ticket";
pub(super) const PRIVATE_HEADER: &str = "X-Internal";

/// The first carrier's second server, which the operator has approved.
pub(super) const APPROVED_SERVER: &str = "192.0.2.20";

/// A trunk, by its ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Trunk(pub(super) &'static str);

/// In the order in which calls try them. The carrier knows the first by its address. The second
/// registers, and is pinned to its registrar. The third allows only one registration, so other
/// switches reach it over tie lines if they have any.
pub(super) const TRUNKS: [Trunk; 3] = [Trunk("alpha"), Trunk("bravo"), Trunk("charlie")];

impl Trunk {
    pub(super) fn server(self) -> String {
        format!("sip.{}.example", self.0)
    }

    pub(super) fn gateway(self) -> String {
        format!("{ACCOUNT}-{}-1", self.0)
    }

    fn document(self, order: usize) -> Value {
        let mut gateway = json!({ "server": self.server(), "progress_timeout": 6 });
        let mut trunk = json!({
            "pvt_type": "resource", "name": self.0, "weight_cost": order, "emergency": true,
            "filter_headers": true, "allowed_headers": [ALLOWED_HEADER],
        });
        if self == TRUNKS[0] {
            trunk["pvt_addresses"] = json!([self.server(), APPROVED_SERVER]);
        } else {
            gateway["username"] = ACCOUNT.into();
            gateway["password"] = PASSWORD.into();
        }
        if self == TRUNKS[2] {
            trunk["registration"] = "single".into();
            trunk["pvt_trusted_names"] = json!([self.server()]);
        }
        trunk["gateways"] = json!([gateway]);
        trunk
    }
}

pub(super) fn phone(user: &str) -> Phone {
    let phone = Phone::new(user, REALM).with_password(PASSWORD);
    Phone { call_id: format!("phone-{user}"), ..phone }
}

/// What a called party does unless it has habits.
pub(super) fn answers() -> Vec<Step> {
    let steps = [(50, Act::Rings), (150, Act::Answers)];
    steps.map(|(ms, act)| Step::new(Duration::from_millis(ms), act)).into()
}

pub(super) fn habits() -> [(String, Vec<Step>); 3] {
    let does = |act| vec![Step::new(Duration::from_millis(50), act)];
    [
        (format!("{BUSY}*"), does(Act::Rejects(486, None))),
        (UNATTENDED.into(), does(Act::Rings)),
        // A leg to the same phone at another switch is named after the device.
        ("unattended*".into(), does(Act::Tries)),
    ]
}

fn documents() -> Vec<(&'static str, Value)> {
    let device = |user: &str| {
        let sip = json!({ "username": user, "password": PASSWORD });
        json!({ "pvt_type": "device", "name": user, "sip": sip })
    };
    let callflow = |number: &str, module: &str, data: Value| {
        let flow = json!({ "module": module, "data": data });
        json!({ "pvt_type": "callflow", "numbers": [number], "flow": flow })
    };
    let account = json!({
        "pvt_type": "account", "name": "Agency", "realm": REALM, "country": "US",
        "caller_id": { "external": { "number": DID }, "emergency": { "number": DID } },
    });
    let forward = json!({ "enabled": true, "number": MOBILE, "require_keypress": false });
    let members = ["unattended", "mobile"].map(|id| json!({ "id": id, "timeout": 50 }));
    let mut all = vec![
        (ACCOUNT, account),
        ("caller", device(CALLER)),
        ("unattended", device(UNATTENDED)),
        ("mobile", json!({ "pvt_type": "device", "name": "Mobile", "call_forward": forward })),
        ("group", callflow(GROUP, "ring_group", json!({ "endpoints": members }))),
        ("service", callflow(DID, "resources", json!({ "to_did": ANSWERING_SERVICE }))),
        ("outside", callflow("no_match", "resources", json!({}))),
    ];
    all.extend(TRUNKS.iter().zip(1..).map(|(trunk, order)| (trunk.0, trunk.document(order))));
    all
}

/// Creates the account, and lets edges keep it. A failed attempt can be repeated.
pub(super) async fn set_up(api: Api) -> Result<(), String> {
    let database = format!("account.{ACCOUNT}");
    let placement = format!("database.{database}");
    let own = documents().into_iter().map(|(id, fields)| (&*database, id, fields));
    let zones = (CLUSTER_DATABASE, &*placement, json!({ "zones": ["default"] }));
    for (database, id, fields) in Vec::from_iter(own.chain([zones])) {
        let path = format!("/v2/databases/{database}/documents/{id}");
        match api.request("PUT", &path, json!({ "data": fields }).to_string().into()).await? {
            (200..300 | 409, _) => {}
            (status, body) => return Err(format!("{id}: {status} {}", body.escape_ascii())),
        }
    }
    Ok(())
}
