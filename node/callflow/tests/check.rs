//! What `fipple flow check` says about callflows.

use std::collections::BTreeSet;

use fipple_callflow::engine::{check, references};
use serde_json::{Value, json};

use crate::world::World;

/// The problems of a callflow, each as `step: text`.
fn problems(mut documents: Value, flow: &Value) -> Vec<String> {
    documents["acme"] = json!({ "realm": "acme.example", "timezone": "America/Chicago" });
    let world = World::new(&documents);
    let program = world.compile(flow, &json!(["^5(?!0)"]));
    let existing: BTreeSet<_> =
        references(&program).into_iter().filter(|id| !world.look_up(id).is_empty()).collect();
    check(&program, &existing)
        .into_iter()
        .map(|one| format!("{}: {}", one.step, one.text))
        .collect()
}

fn step(module: &str, data: Value, children: Value) -> Value {
    json!({ "module": module, "data": data, "children": children })
}

#[test]
fn only_the_pattern_of_this_callflow_is_wrong() {
    let documents = json!({ "ann": {}, "box": {}, "menu": {}, "open": {} });
    let voicemail = step("voicemail", json!({ "id": "box" }), json!({}));
    let user = step("user", json!({ "id": "ann" }), json!({ "_": voicemail }));
    let menu = step("menu", json!({ "id": "menu" }), json!({ "1": user, "timeout": voicemail }));
    let flow = step("temporal_route", json!({}), json!({ "open": menu, "_": voicemail }));
    let pattern = "callflow: no call fits the pattern `^5(?!0)`: close its brackets, and use \
                   neither (?=…) nor (?!…)";
    assert_eq!(problems(documents, &flow), [pattern]);
}

#[test]
fn each_fault_is_reported_with_its_step_and_its_cure() {
    let end = || step("hangup", json!({}), json!({}));
    for (flow, expected) in [
        (
            step("dance", json!({}), json!({})),
            "dance: fipple has no module `dance`, so calls go on with `_`. It has acdc_agent, \
             acdc_member, acdc_queue, answer, branch_variable, call_forward, callflow, \
             cidlistmatch, collect_dtmf, conference, device, directory, disa, do_not_disturb, \
             dynamic_cid, echo, group_pickup, group_pickup_feature, hangup, hotdesk, intercom, \
             listen, lookupcidname, menu, noop, offnet, page_group, park, pivot, play, \
             prepend_cid, privacy, receive_fax, record_call, record_greeting, resources, response, \
             ring_group, set_cid, set_variable, set_variables, sleep, stream, temporal_route, \
             transfer, tts, user, voicemail",
        ),
        (
            step("sleep", json!({ "seconds": 5 }), json!({ "_": end() })),
            "sleep: `sleep` has no setting `seconds`: correct its name, or remove it",
        ),
        (step("device", json!({}), json!({})), "device: it names no device: set `id`"),
        (
            step(
                "answer",
                json!({}),
                json!({ "_": step("user", json!({ "id": "x" }), json!({})) }),
            ),
            "answer > _ > user: the account has no document `x`: create it, or name another one",
        ),
        (
            step("response", json!({}), json!({ "_": end() })),
            "response: nothing can follow `response`: remove the steps below it",
        ),
        (
            step("answer", json!({}), json!({})),
            "answer: the call ends here, so `answer` is of no use: add a step below it, under `_`",
        ),
        (
            step("branch_variable", json!({ "variable": "x" }), json!({ "1": end() })),
            "branch_variable: a call that fits none of the branches ends here: add a step under \
             `_`",
        ),
        (
            step("play", json!({ "id": "tone_stream://%(1,0,1)" }), json!({ "2": end() })),
            "play: no call takes the branch `2`: rename or remove it",
        ),
        (
            step("callflow", json!({ "id": "loop" }), json!({})),
            "loop: noop > _ > callflow: calls come back here without doing anything, and go to the \
             operator's fallback: let the callflow play something first, or end it",
        ),
    ] {
        let back = step("callflow", json!({ "id": "loop" }), json!({}));
        let documents =
            json!({ "loop": { "flow": step("noop", json!({}), json!({ "_": back })) } });
        let found = problems(documents, &flow);
        assert!(found.iter().any(|one| one == expected), "{expected}\n{found:#?}");
    }
}

#[test]
fn a_typo_inside_a_setting_is_named() {
    let endpoints = json!([
        { "id": "ann", "endpoint_type": "user", "timeout": "20", "delay": "" },
        { "id": "ann", "endpoint_type": "User" },
        { "ID": "ann", "endpoint_type": "user" },
        { "id": "ann", "timeout": "20 s" },
    ]);
    let data = json!({ "endpoints": endpoints, "strategy": "sequential" });
    let time = step("temporal_route", json!({ "timezone": "Europe/Wien" }), json!({}));
    let flow = step("ring_group", data, json!({ "_": time }));
    let found = problems(json!({ "ann": {} }), &flow);
    let expected = [
        "ring_group: `strategy` is \"sequential\": set it to one of simultaneous, single, \
         weighted_random",
        "ring_group: member 2: `endpoint_type` is \"User\": set it to one of device, user, group",
        "ring_group: member 3: it names nobody: set `id`",
        "ring_group: member 3: members have no setting `ID`: remove it",
        "ring_group: member 4: `timeout` is \"20 s\": set it to a whole number",
        "ring_group > _ > temporal_route: `timezone` is \"Europe/Wien\": set it to a time zone, \
         such as Europe/Vienna",
    ];
    assert_eq!(found[1..], expected);
}
