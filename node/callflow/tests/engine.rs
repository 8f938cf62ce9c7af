//! How the engine moves through a callflow, whatever its modules are.

use fipple_callflow::engine::{
    Application, Cursor, Facts, HOPS_MAX, Outcome, PROGRAM_MAX_NODES, Program, Route, Then,
    planned_after,
};
use serde_json::{Value, json};

use crate::world::{Event, World};

fn world() -> World {
    let jump = |id: &str| json!({ "flow": { "module": "callflow", "data": { "id": id } } });
    World::new(&json!({
        "acme": { "realm": "acme.example", "timezone": "America/Chicago" },
        "a": jump("b"),
        "b": jump("a"),
    }))
}

fn run(program: &Program) -> Vec<String> {
    let events =
        world().run(program, Route::default(), &Facts::default(), |_, _| Outcome::default());
    let ran = events.into_iter().map(|event| match event {
        Event::Ran(Application { name, argument, .. }) => format!("{name} {argument}"),
        event => format!("{event:?}"),
    });
    ran.collect()
}

#[test]
fn a_callflow_that_leads_back_to_itself_is_given_up() {
    let program =
        world().compile(&json!({ "module": "callflow", "data": { "id": "a" } }), &json!([]));
    assert_eq!(run(&program), ["GaveUp"]);
}

#[test]
fn two_callflows_that_transfer_to_each_other_end() {
    let flow = json!({ "module": "transfer", "data": { "target": "101" } });
    let (world, facts) = (world(), Facts::default());
    let program = world.compile(&flow, &json!([]));
    let mut cursor = Cursor::start("0a1b", Route::default());
    let mut hops = 0;
    while let Then::Route(route) = world.decide(&program, &cursor, &Outcome::default(), &facts).then
    {
        cursor = Cursor::start("0a1b", route);
        hops += 1;
    }
    assert_eq!(hops, HOPS_MAX);
    assert_eq!(
        world.decide(&program, &cursor, &Outcome::default(), &facts).then,
        Then::GiveUp,
        "the caller reaches the operator's fallback"
    );
}

#[test]
fn a_caller_who_is_transferred_to_a_phone_in_vain_gets_what_follows_there() {
    let mut world = world();
    let desk = json!({ "type": "device", "sip": { "username": "desk" } });
    world.documents.insert("desk".to_owned(), desk.as_object().unwrap().clone());
    let flow = json!({ "module": "device", "data": { "id": "desk" }, "children": {
        "_": { "module": "play", "data": { "id": "tone_stream://%(500,0,440)" } },
    } });
    let program = world.compile(&flow, &json!([]));
    let start = Cursor::start("0a1b", Route { number: "103".into(), ..Route::default() });
    let receptionist = Facts { device: Some("front".into()), ..Facts::default() };
    let rings = world.decide(&program, &start, &Outcome::default(), &receptionist).then;
    let Then::Run(application, position) = rings else { panic!("{rings:?}") };
    assert_eq!(application.name, "bridge");

    let customer = Facts { call: "other".into(), actor: receptionist.device, ..Facts::default() };
    let outcome = Outcome::read("c=NO_ANSWER");
    let then = world.decide(&program, &position, &outcome, &customer).then;
    assert!(matches!(&then, Then::Run(next, _) if next.name == "answer"), "{then:?}");
}

#[test]
fn a_number_that_does_not_exist_is_announced() {
    let ran = run(&Program::unallocated(world().account()));
    assert!(ran[0].starts_with("playback tone_stream://"), "{ran:?}");
    assert_eq!(ran[1], "hangup UNALLOCATED_NUMBER");
}

#[test]
fn an_endless_callflow_is_cut() {
    let step = |below: Value| json!({ "module": "noop", "children": { "_": below } });
    let wide: Vec<_> =
        (0..PROGRAM_MAX_NODES).map(|key| (key.to_string(), step(json!({})))).collect();
    let flow = json!({ "module": "menu", "children": Value::Object(wide.into_iter().collect()) });
    assert_eq!(world().compile(&flow, &json!([])).nodes.len(), PROGRAM_MAX_NODES);
    assert_eq!(run(&Program::default()), ["GaveUp"]);
}

#[test]
fn steps_are_planned_up_to_the_next_decision() {
    let mut world = world();
    world.documents.insert("main".to_owned(), Default::default());
    let planned = |modules: &[(&str, Value)]| {
        let flow = modules.iter().rev().fold(
            json!({ "module": "hangup" }),
            |next, (name, data)| json!({ "module": name, "data": data, "children": { "_": next } }),
        );
        let (program, start) =
            (world.compile(&flow, &json!([])), Cursor::start("0a1b", Route::default()));
        let (decision, facts) =
            world.decide_with_facts(&program, &start, &Outcome::default(), &Facts::default());
        let Then::Run(application, cursor) = decision.then else { panic!("{decision:?}") };
        let steps = planned_after(&program, &(application, cursor), &facts);
        steps.into_iter().map(|(application, _)| application.name).collect::<Vec<_>>()
    };
    let tone = ("play", json!({ "id": "tone_stream://%(500,0,440)" }));
    let pause = ("sleep", json!({ "duration": 1 }));
    assert_eq!(planned(&[tone.clone(), pause.clone()]), ["playback", "sleep", "hangup"]);
    // The time of day, and a document that was not looked up.
    for (name, data) in [("temporal_route", json!({})), ("play", json!({ "id": "greeting" }))] {
        assert_eq!(planned(&[tone.clone(), (name, data), pause.clone()]), ["playback"], "{name}");
    }
    // A prompt is never sent ahead without the question that it belongs to.
    let menu = ("menu", json!({ "id": "main" }));
    let notice = ("play", json!({ "id": "silence_stream://500", "terminators": [] }));
    assert_eq!(planned(&[notice, tone.clone(), menu]), ["playback"]);
    assert_eq!(planned(&[tone, ("conference", json!({}))]), [""; 0]);
    assert_eq!(planned(&vec![pause; 20]).len(), 7);
}
