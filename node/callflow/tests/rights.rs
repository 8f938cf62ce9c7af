//! Who may call numbers in the public network, and who pays for it.

use fipple_callflow::engine::{Application, Cursor, Facts, Outcome, Route, Then};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::world::{Event, World};

/// The account of the golden files, where the desk forwards its calls to a mobile phone.
fn world() -> World {
    let mut documents: Value = serde_json::from_str(include_str!("golden/account.json")).unwrap();
    documents["lobby"]["call_forward"] = json!({ "enabled": true, "number": "4155550123" });
    World::new(&documents)
}

fn facts(device: Option<&str>, actor: Option<&str>) -> Facts {
    Facts {
        call: "6f0e".into(),
        caller_number: "+12125550177".into(),
        device: device.map(str::to_owned),
        actor: actor.map(str::to_owned),
        sounds: "/sounds".into(),
        ..Facts::default()
    }
}

/// The legs to carriers, each with its variables.
fn carriers(application: &Application) -> Vec<&str> {
    let legs = application.argument.split('[').skip(1);
    legs.filter(|leg| application.name == "bridge" && leg.contains("sofia/gateway/")).collect()
}

fn payer(leg: &str) -> Option<&str> {
    let (variables, _) = leg.split_once(']').unwrap();
    variables.split(',').find_map(|variable| variable.strip_prefix("fipple_payer="))
}

fn results() -> impl Strategy<Value = Vec<Outcome>> {
    let forwarded = (
        select(vec!["ann-desk", "ann-soft", "bob-desk", "lobby"]),
        select(vec!["100", "101", "102", "200", "911", "4155550123", "+4930123456", "*97", "x"]),
    );
    let result = (
        select(vec!["", "NO_ANSWER", "USER_BUSY", "GATEWAY_DOWN", "USER_NOT_REGISTERED"]),
        select(vec![None, Some(403), Some(486), Some(503), Some(603)]),
        prop::option::of(forwarded),
        select(vec!["", "1", "101", "102", "200"]),
    );
    let outcome = result.prop_map(|(cause, status, forwarded, digits)| Outcome {
        disposition: cause.to_owned(),
        status,
        forwarded: forwarded.map(|(device, number)| (device.to_owned(), number.to_owned())),
        digits: digits.to_owned(),
        ..Outcome::default()
    });
    prop::collection::vec(outcome, 1..8)
}

/// What callers can come to, from the number that selects it.
fn callflows() -> Vec<Value> {
    let mailbox = json!({ "module": "voicemail", "data": { "id": "office-box" } });
    let step = |module: &str, data: Value| {
        let children = json!({ "_": mailbox });
        json!({ "module": module, "data": data, "children": children })
    };
    let endpoints = json!([
        { "endpoint_type": "user", "id": "ann" },
        { "endpoint_type": "device", "id": "lobby" },
        { "endpoint_type": "device", "id": "bob-desk" },
    ]);
    vec![
        step("device", json!({ "id": "bob-desk" })),
        step("user", json!({ "id": "ann" })),
        step("ring_group", json!({ "endpoints": endpoints, "repeats": 2 })),
        step("resources", json!({})),
        step("menu", json!({ "id": "main-menu" })),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 200,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn somebody_pays_for_each_leg_to_a_carrier(
        flow in select(callflows()),
        device in prop::option::of(select(vec!["ann-desk", "lobby"])),
        actor in prop::option::of(select(vec!["bob-desk", "lobby"])),
        number in select(vec!["200", "4155550123", "+4930123456", "911"]),
        hops in 0..3_u32,
        results in results(),
    ) {
        let mut world = world();
        let program = world.compile(&flow, &json!([]));
        let route = Route { number: number.to_owned(), hops, ..Route::default() };
        let events = world.run(&program, route, &facts(device, actor), |step, _| {
            results.get(step).cloned().unwrap_or_default()
        });
        // The phone that has transferred the caller pays for one number only.
        let acting = actor.filter(|_| hops == 0).or(device);
        let forwarded = results.iter().filter_map(|result| result.forwarded.as_ref());
        let mut payers: Vec<_> = forwarded.map(|(device, _)| device.as_str()).collect();
        payers.extend(acting.into_iter().chain(["lobby"]));
        for event in &events {
            let Event::Ran(application) = event else { continue };
            for leg in carriers(application) {
                prop_assert!(payer(leg).is_some_and(|payer| payers.contains(&payer)), "{leg}");
            }
        }
    }

    #[test]
    fn phones_forward_a_call_three_times_at_most(results in results(), hops in 0..2_u32) {
        // Each phone that rings forwards the call.
        let forwards: Vec<_> = results.iter().filter(|one| one.forwarded.is_some()).collect();
        prop_assume!(!forwards.is_empty());
        let mut world = world();
        let flow = json!({ "module": "device", "data": { "id": "bob-desk" } });
        let group = json!({ "module": "ring_group", "data": { "endpoints": [
            { "endpoint_type": "device", "id": "bob-desk" },
        ] } });
        let (device, group) =
            (world.compile(&flow, &json!([])), world.compile(&group, &json!([])));
        let (mut program, mut followed) = (&device, 0);
        let route = Route { number: "102".into(), hops, ..Route::default() };
        let (mut cursor, mut last) = (Cursor::start("0a1b", route), Outcome::default());
        for step in 0..100 {
            match world.decide(program, &cursor, &last, &facts(None, None)).then {
                Then::Run(application, _) if application.name != "bridge" => break,
                Then::Run(application, position) => {
                    followed += usize::from(step > 0);
                    world.channel.extend(application.variables);
                    cursor = position;
                    last = forwards[step % forwards.len()].clone();
                }
                // To a group whose phone forwards the call, too.
                Then::Route(route) => {
                    program = &group;
                    cursor = Cursor::start("0a1c", route);
                    last = Outcome::default();
                }
                then => panic!("{then:?}"),
            }
        }
        prop_assert!(followed <= 3, "{followed}");
    }
}

#[test]
fn a_customer_has_a_phones_rights_for_one_number_only() {
    let mut world = world();
    let program = world.compile(&json!({ "module": "resources" }), &json!([]));
    let facts = facts(None, Some("bob-desk"));
    for (hops, ran) in [(0, "bridge"), (1, "hangup")] {
        let route = Route { number: "4155550123".into(), hops, ..Route::default() };
        let events = world.run(&program, route, &facts, |_, _| Outcome::default());
        let Event::Ran(first) = &events[0] else { panic!("{events:?}") };
        assert_eq!(first.name, ran);
    }
}
