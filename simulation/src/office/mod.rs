//! An office: an account with phones, numbers and callflows, and the people who call from there.

mod customers;
mod episodes;
mod people;
pub(crate) mod texts;
pub(crate) mod ties;

use fipple_emulator::Cause;
use fipple_emulator::config::{Answer, CalleeScript, Destination};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use serde_json::{Value, json};
use std::time::Duration;

use crate::engine::CLIENT_ADDRESS;
use crate::scenario::Scenario;

pub(crate) use customers::{ABROAD, CIRCLE, GATEWAY};
pub(crate) use episodes::Episodes;
pub(crate) use people::{People, PhoneCall};

/// The database of the account, whose own document has the rest of this name.
pub(crate) const OFFICE_DATABASE: &str = "account.office";

pub(crate) const REALM: &str = "office.example";
const PASSWORD: &str = "simulated";

/// A phone that is answered, and hangs up after a while.
const DESK: &str = "301";
/// A phone whose user is talking to somebody else.
const BUSY: &str = "302";

/// The phones that other phones call.
const CALLED: [&str; 2] = [DESK, BUSY];

/// The phones that people call from.
const CALLERS: [&str; 3] = ["201", "202", "203"];

/// The phones that switch on do not disturb. Each does so once, so that it is known what it must
/// say in the end.
const QUIET: [&str; 8] = ["501", "502", "503", "504", "505", "506", "507", "508"];

/// The number of the emergency service, whose calls need no node.
pub(crate) const EMERGENCY: &str = "911";

/// What is in the names of all recordings of the mailbox.
pub(crate) const MAILBOX_FOLDER: &str = "/office/box";

/// The number that switches do not disturb.
pub(crate) const TOGGLE: &str = "405";

/// The number that turns call forwarding on.
const FORWARD: &str = "406";

/// The numbers whose callflows save a change.
pub(crate) const FEATURE_CODES: [&str; 2] = [TOGGLE, FORWARD];

/// A number in the office, and what somebody goes through who dials it. To add one, add it to
/// [`EXTENSIONS`].
pub(crate) struct Extension {
    pub(crate) number: &'static str,
    flow: &'static str,
    /// What the caller presses when he has been answered.
    presses: &'static str,
    /// The applications, each with a part of its argument. After a `bridge` that somebody answers,
    /// the call ends.
    pub(crate) steps: &'static [(&'static str, &'static str)],
}

/// What a caller goes through who reaches the menu and presses 1.
const MENU_STEPS: &[(&str, &str)] =
    &[("answer", ""), ("read", "silence_stream"), ("playback", "tone_stream"), ("hangup", "")];

pub(crate) const EXTENSIONS: [Extension; 7] = [
    Extension {
        number: "401",
        flow: r#"{ "module": "device", "data": { "id": "phone301" } }"#,
        presses: "",
        steps: &[("bridge", "301@"), ("hangup", "")],
    },
    Extension {
        number: "402",
        flow: r#"{ "module": "ring_group", "data": { "endpoints": [
            { "endpoint_type": "device", "id": "phone302" },
            { "endpoint_type": "device", "id": "phone301" }
        ] } }"#,
        presses: "",
        steps: &[("bridge", "302@"), ("hangup", "")],
    },
    Extension {
        number: "403",
        flow: r#"{ "module": "device", "data": { "id": "phone302" }, "children": {
            "_": { "module": "voicemail", "data": { "id": "box" } }
        } }"#,
        presses: "",
        steps: &[
            ("bridge", "302@"),
            ("answer", ""),
            ("read", "vm-not_available"),
            ("mkdir", MAILBOX_FOLDER),
            ("record", MAILBOX_FOLDER),
            ("read", "save_review_record"),
            ("playback", "recording_saved"),
            ("hangup", ""),
        ],
    },
    Extension {
        number: "404",
        flow: r#"{ "module": "menu", "data": { "id": "menu" }, "children": {
            "1": { "module": "play", "data": { "id": "tone_stream://%(300,0,440)" } }
        } }"#,
        presses: "1",
        steps: MENU_STEPS,
    },
    Extension {
        number: TOGGLE,
        flow: r#"{ "module": "do_not_disturb", "data": { "action": "toggle" } }"#,
        presses: "",
        steps: &[("answer", ""), ("playback", "dnd_activated"), ("hangup", "")],
    },
    Extension {
        number: FORWARD,
        flow: r#"{ "module": "call_forward", "data": { "action": "activate" } }"#,
        presses: "401#",
        steps: &[
            ("answer", ""),
            ("read", "enter_destination"),
            ("playback", "call_forwarding_has_been_set"),
            ("hangup", ""),
        ],
    },
    Extension {
        number: "407",
        flow: r#"{ "module": "transfer", "data": { "target": "404" } }"#,
        presses: "1",
        steps: MENU_STEPS,
    },
];

/// The switches at which the office has phones. An edge's own switch has only the accounts that the
/// edge keeps.
fn switches(scenario: &Scenario) -> Vec<usize> {
    let is_at_edge = |it| scenario.managed.contains(&it) && scenario.edges.contains(&it);
    let has_office = |switch: &usize| scenario.edges_keep_office || !is_at_edge(switch + 1);
    (0..scenario.switches).filter(has_office).collect()
}

/// The document about a phone.
pub(crate) fn device_of(phone: &str) -> String {
    format!("phone{phone}")
}

/// That document with its ID.
fn device(phone: &str) -> (String, Value) {
    let sip = json!({ "username": phone, "password": PASSWORD });
    (device_of(phone), json!({ "pvt_type": "device", "name": phone, "sip": sip }))
}

/// The documents of the account, each with its ID. The first is the account's own.
fn documents() -> Vec<(String, Value)> {
    let account = json!({ "pvt_type": "account", "name": "Office", "realm": REALM });
    let menu = json!({
        "pvt_type": "menu", "name": "Menu", "media": { "greeting": "silence_stream://600" },
    });
    let mailbox = json!({ "pvt_type": "vmbox", "name": "Box", "mailbox": "302" });
    let phones = CALLED.iter().chain(&CALLERS).chain(&QUIET).chain(&customers::PHONES);
    let phones = phones.copied().map(device);
    let callflows = EXTENSIONS.iter().map(|extension| {
        // A test checks that this can be parsed.
        let flow: Value = serde_json::from_str(extension.flow).unwrap_or_default();
        let numbers = [extension.number];
        let fields = json!({ "pvt_type": "callflow", "numbers": numbers, "flow": flow });
        (format!("flow{}", extension.number), fields)
    });
    let webhook = json!({
        "pvt_type": "webhook", "name": "CRM", "uri": format!("http://{CLIENT_ADDRESS}/"),
        "hook": "channel_destroy", "format": "json",
    });
    let others = [("office", account), ("menu", menu), ("box", mailbox), ("crm", webhook)];
    let others = others.into_iter().map(|(id, fields)| (id.to_owned(), fields));
    others.chain(phones).chain(callflows).chain(customers::documents()).collect()
}

/// The IDs and fields of what the operator writes into the cluster's database. Webhooks may reach
/// the machine of the office's web server.
fn cluster_documents(edges_keep_office: bool) -> Vec<(String, Value)> {
    let mut all = vec![("webhooks".to_owned(), json!({ "allow": [CLIENT_ADDRESS.to_string()] }))];
    if edges_keep_office {
        all.push((format!("database.{OFFICE_DATABASE}"), json!({ "zones": ["default"] })));
    }
    all
}

/// A phone, as it logs in at a switch.
fn phone(user: &str) -> Phone {
    let phone = Phone::new(user, REALM).with_password(PASSWORD);
    Phone { call_id: format!("phone-{user}"), ..phone }
}

/// What the phones of customers' calls and of the episodes do when they are called.
pub(crate) fn habits() -> Vec<(String, Vec<Step>)> {
    [customers::habits(), episodes::habits(), ties::habits()].concat()
}

/// What the phones do that are called.
pub(crate) fn behaviour() -> (Destination, CalleeScript) {
    let cause = Cause::named("USER_BUSY");
    let busy = Answer::Refuses { after: Duration::from_millis(20), cause };
    let hangs_up = vec![
        Step::new(Duration::ZERO, Act::WaitsForAnswer),
        Step::new(Duration::from_millis(3_500), Act::HangsUp),
    ];
    (
        Destination { pattern: BUSY.into(), answer: busy },
        CalleeScript { pattern: DESK.into(), steps: hangs_up },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_office_has_a_phone_and_a_callflow_for_each_number() {
        let documents = documents();
        let names: std::collections::BTreeSet<_> = documents.iter().map(|(id, _)| id).collect();
        assert_eq!(names.len(), documents.len());
        for (id, fields) in documents.iter().filter(|(id, _)| id.starts_with("flow")) {
            assert!(fields["flow"]["module"].is_string(), "{id}");
        }
        for phone in CALLED.iter().chain(&CALLERS).chain(&QUIET) {
            assert!(names.contains(&device_of(phone)));
        }
    }
}
