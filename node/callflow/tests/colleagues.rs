//! A user's own settings reach nothing of a colleague's, however they were written.

use fipple_callflow::engine::{Facts, Outcome, Route};
use serde_json::{Value, json};

use crate::world::{Event, World};

fn account() -> Value {
    serde_json::from_str(include_str!("golden/account.json")).unwrap()
}

/// Ann's desk phone reaches a step, perhaps by a transfer.
fn call(documents: &Value, step: &Value, route: Route, actor: Option<&str>) -> Vec<Event> {
    let (device, actor) = (Some("ann-desk".to_owned()), actor.map(str::to_owned));
    let facts =
        Facts { call: "6f0e".into(), sounds: "/sounds".into(), device, actor, ..Facts::default() };
    let mut world = World::new(documents);
    let program = world.compile(step, &json!([]));
    world.run(&program, route, &facts, |_, _| Outcome::default())
}

fn plays(documents: &Value, step: &Value, file: &str) -> bool {
    format!("{:?}", call(documents, step, Route::default(), None)).contains(file)
}

fn step(module: &str, data: Value) -> Value {
    json!({ "module": module, "data": data })
}

#[test]
fn only_the_accounts_media_and_ones_own_play_as_a_greeting_or_music() {
    let (mailbox, bob) = (
        step("voicemail", json!({ "id": "ann-box" })),
        step("device", json!({ "id": "bob-desk" })),
    );
    for (kind, owner, may_play) in [
        ("media", None, true),
        ("media", Some("ann"), true),
        ("media", Some("bob"), false),
        ("message", None, false),
        ("recording", Some("ann"), false),
        ("device", Some("ann"), false),
    ] {
        for (holder, field, setting, step, otherwise) in [
            ("ann-box", "media", "unavailable", &mailbox, "vm-person.wav"),
            ("ann-box", "media", "name", &mailbox, "vm-person.wav"),
            ("ann", "music_on_hold", "media_id", &bob, "jazz.wav"),
            ("ann-desk", "music_on_hold", "media_id", &bob, "jazz.wav"),
        ] {
            let mut all = account();
            all["acme"]["music_on_hold"] = json!({ "media_id": "jazz" });
            all["bob"]["music_on_hold"] = json!({ "media_id": "welcome" });
            all["it"] = json!({
                "type": kind, "pvt_type": kind, "owner_id": owner, "sound": { "hash": "abc" },
            });
            all[holder][field][setting] = "it".into();
            let heard = ["abc.wav", otherwise].map(|file| plays(&all, step, file));
            assert_eq!(heard, [may_play, !may_play], "{kind} of {owner:?} in {holder}");
        }
    }
}

#[test]
fn a_guest_who_cannot_hot_desk_needs_the_mailboxs_pin() {
    let (mut all, check) = (account(), step("voicemail", json!({ "action": "check" })));
    all["office-box"]["owner_id"] = "bob".into();
    all["ann-desk"]["hotdesk"] = json!({ "users": { "bob": {} } });
    assert!(plays(&all, &check, "vm-you_have.wav"));
    for hotdesk in [json!(null), json!({ "id": "102", "enabled": false })] {
        all["bob"]["hotdesk"] = hotdesk;
        assert!(!plays(&all, &check, "vm-you_have.wav"));
    }
}

#[test]
fn a_caller_who_is_sent_to_a_feature_code_keeps_their_settings() {
    let mut all = account();
    all["bob"]["call_forward"] = json!({ "enabled": true, "number": "100" });
    let events = call(&all, &step("device", json!({ "id": "bob-desk" })), Route::default(), None);
    let Some(Event::Routed(forwarded)) = events.last() else { panic!("{events:?}") };
    for (module, action) in [
        ("call_forward", "deactivate"),
        ("do_not_disturb", "activate"),
        ("hotdesk", "logout"),
        ("acdc_agent", "logout"),
    ] {
        let writes = |route, actor| {
            let events = call(&all, &step(module, json!({ "action": action })), route, actor);
            events.iter().any(|event| matches!(event, Event::Wrote(_)))
        };
        assert!(writes(Route::default(), None), "{module}");
        assert!(writes(Route { hops: 1, ..Route::default() }, None), "{module} in a menu");
        assert!(!writes(forwarded.clone(), None), "{module} by forwarding");
        assert!(!writes(Route::default(), Some("bob-desk")), "{module} by transfer");
    }
}
