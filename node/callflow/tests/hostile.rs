//! Whatever people write into documents, call themselves or press, the switch does nothing but what
//! the callflow says.

use std::sync::LazyLock;

use fipple_callflow::engine::{Application, Facts, Outcome, Route};
use fipple_callflow::{MESSAGE, PREFIX};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use regex_lite::Regex;
use serde_json::{Value, json};

use crate::world::{Event, World};

/// The variables that steps may set besides those with [`PREFIX`].
const VARIABLES: [&str; 20] = [
    "bridge_early_media",
    "call_timeout",
    "continue_on_fail",
    "effective_caller_id_name",
    "effective_caller_id_number",
    "execute_on_pre_bridge_fipple",
    "fipple_app_vars",
    "fail_on_single_reject",
    "fipple_forwarding",
    "fipple_forwards",
    "fipple_places",
    "force_transfer_context",
    "hangup_after_bridge",
    "ignore_early_media",
    "playback_terminators",
    "progress_timeout",
    "record_indication",
    "record_sample_rate",
    "ringback",
    "transfer_ringback",
];

/// The variables of single legs.
const LEG_VARIABLES: [&str; 17] = [
    "execute_on_pre_bridge_fipple",
    "fipple_abroad",
    "fipple_final",
    "fipple_may_rest",
    "fipple_party_number",
    "fipple_patience",
    "fipple_payer",
    "fipple_retry",
    "fipple_spares",
    "group_confirm_file",
    "group_confirm_key",
    "group_confirm_timeout",
    "leg_delay_start",
    "leg_timeout",
    "origination_caller_id_name",
    "origination_caller_id_number",
    "sip_cid_type",
];

fn callflows() -> Vec<Value> {
    let phone = json!({ "endpoint_type": "device", "id": "lobby" });
    let group = json!({ "endpoint_type": "group", "id": "sales" });
    let step = |module: &str, data: Value| json!({ "module": module, "data": data });
    vec![
        step("device", json!({ "id": "bob-desk" })),
        step("user", json!({ "id": "ann", "custom_sip_headers": { "x": "y" } })),
        step("ring_group", json!({ "endpoints": [phone, group], "ringback": "welcome" })),
        step("resources", json!({ "to_did": "+4930123456", "caller_id_type": "external" })),
        step("resources", json!({ "outbound_flags": ["x"] })),
        step("offnet", json!({ "ringback": "tone_stream://%(1,2,3)" })),
        step("menu", json!({ "id": "main-menu" })),
        step("play", json!({ "id": "welcome", "terminators": ["1", "#"] })),
        step("play", json!({ "id": "tone_stream://%(500,0,440);loops=2" })),
        step("response", json!({ "message": "USER_BUSY", "media": "welcome" })),
        step("collect_dtmf", json!({ "collection_name": "order", "terminators": ["*"] })),
        step("set_variable", json!({ "variable": "a", "value": "b" })),
        step("set_variables", json!({ "custom_application_vars": { "a": "b", "c": "d" } })),
        step("set_cid", json!({ "caller_id_name": "a", "caller_id_number": "1" })),
        step("prepend_cid", json!({ "caller_id_name_prefix": "a" })),
        step("call_forward", json!({ "action": "activate" })),
        step("do_not_disturb", json!({ "action": "toggle", "id": "bob" })),
        step("temporal_route", json!({ "rules": ["night"], "timezone": "Europe/Berlin" })),
        step("branch_variable", json!({ "variable": "a" })),
        step("transfer", json!({ "target": "101" })),
        step("voicemail", json!({ "id": "ann-box" })),
        step("voicemail", json!({ "action": "check", "id": "ann-box" })),
    ]
}

/// What an attacker tries.
fn hostile() -> impl Strategy<Value = String> {
    let parts = [
        "${system(reboot)}",
        "$${x}",
        "${",
        "}",
        "{",
        "[",
        "]",
        "<",
        ">",
        ",",
        "|",
        ":_:",
        "'",
        "\"",
        "\\",
        "\\'",
        " ",
        "\n",
        "\r\n\r\n",
        "\0",
        "^^:",
        "=",
        ";",
        "!",
        "/",
        "../",
        "@",
        "%",
        "#",
        "a",
        "7",
        "+49",
        "api_hangup_hook=system",
        "sofia/external/1@evil.example",
        "&hangup",
        "tone_stream://",
        "path=/etc/passwd",
        "/sounds/acme/../x.wav",
        "/sounds/other/x.wav",
        "/sounds/acme/a b.wav",
        "O'Brien",
    ];
    prop::collection::vec(select(parts.to_vec()), 0..6).prop_map(|parts| parts.concat())
}

/// Replaces some of the texts in a document.
fn poison(value: &mut Value, texts: &[(Index, String)], count: &mut usize) {
    match value {
        Value::String(text) => {
            *count += 1;
            // Every tenth one for each hostile text.
            let hit = texts.iter().find(|(index, _)| index.index(10) == *count % 10);
            if let Some((_, hostile)) = hit {
                hostile.clone_into(text);
            }
        }
        Value::Array(list) => list.iter_mut().for_each(|one| poison(one, texts, count)),
        Value::Object(fields) => {
            let kept = ["type", "timezone", "owner_id", "mailbox"];
            let fields = fields.iter_mut().filter(|(name, _)| !kept.contains(&name.as_str()));
            fields.for_each(|(_, one)| poison(one, texts, count));
        }
        _ => {}
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 60,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]
    #[test]
    fn nothing_is_injected(
        texts in prop::collection::vec((any::<Index>(), hostile()), 1..6),
        caller in (hostile(), hostile(), hostile()),
        device in prop::option::of(select(vec!["ann-desk", "lobby"])),
        actor in prop::option::of(select(vec!["bob-desk", "lobby"])),
        results in prop::collection::vec(
            (hostile(), select(vec!["", "NO_ANSWER"]), select(vec!["", "lobby", "bob-desk"])),
            1..5,
        ),
    ) {
        let mut documents: Value =
            serde_json::from_str(include_str!("golden/account.json")).unwrap();
        documents["bob"]["call_forward"] = json!({ "enabled": true, "number": "4155550123" });
        for mut flow in callflows() {
            let (mut documents, mut count) = (documents.clone(), 0);
            poison(&mut documents, &texts, &mut count);
            poison(&mut flow["data"], &texts, &mut count);
            let mut world = World::new(&documents);
            let facts = Facts {
                call: "6f0e".into(),
                caller_name: caller.0.clone(),
                caller_number: caller.1.clone(),
                device: device.map(str::to_owned),
                actor: actor.map(str::to_owned),
                sounds: "/sounds".into(),
                context: "fipple".into(),
                ..Facts::default()
            };
            let program = world.compile(&flow, &json!(["^(.*)$", caller.2]));
            let route = Route { number: caller.2.clone(), is_trusted: true, ..Route::default() };
            let events = world.run(&program, route, &facts, |step, _| {
                let (digits, disposition, phone) = &results[step % results.len()];
                let forwarded = Some(((*phone).to_owned(), digits.clone()));
                let forwarded = forwarded.filter(|_| !phone.is_empty());
                let disposition = (*disposition).to_owned();
                // Somebody who presses valid keys for ever stays in a menu for ever.
                let digits = if step < 50 { digits.clone() } else { String::new() };
                Outcome { digits, disposition, forwarded, ..Outcome::default() }
            });
            for event in events {
                if let Event::Ran(application) = event {
                    check(&application);
                }
            }
        }
    }
}

fn check(application: &Application) {
    let Application { name, argument, variables } = application;
    for text in variables.iter().map(|(_, value)| value).chain([argument]) {
        assert!(!text.contains("${") && !text.contains(char::is_control), "{application:?}");
    }
    for (name, value) in variables {
        if name.starts_with("fipple_spares_") {
            for leg in without_identities(value).strip_prefix('|').unwrap().split('|') {
                check_dial_string(&format!("{{force_transfer_context=fipple}}{leg}"));
            }
            continue;
        }
        let own = name.strip_prefix(PREFIX);
        let is_own =
            own.is_some_and(|own| own.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_'));
        let is_known = VARIABLES.contains(&name.as_str()) || name.starts_with(MESSAGE);
        assert!(is_own || is_known, "{application:?}");
    }
    let words = argument.split(' ').count();
    match name.as_str() {
        "bridge" => check_dial_string(&without_identities(argument)),
        "read" => assert_eq!(words, 7, "{argument}"),
        "record" => assert!(words == 4 && argument.starts_with("/sounds/acme/"), "{argument}"),
        "mkdir" => assert!(words == 1 && argument.starts_with("/sounds/acme/"), "{argument}"),
        "playback" | "endless_playback" => assert_eq!(words, 1, "{argument}"),
        "loop_playback" => assert_eq!(words, 2, "{argument}"),
        "hangup" => assert!(argument.bytes().all(|c| c.is_ascii_uppercase() || c == b'_')),
        "answer" | "eval" => assert_eq!(argument, ""),
        name => panic!("{name} {argument}"),
    }
    if name == "bridge" {
        return;
    }
    let sounds = argument.split([' ', '!']).filter(|word| word.contains("/sounds/"));
    for sound in sounds {
        let sound = sound.trim_start_matches("file_string://");
        assert!(sound.starts_with("/sounds/acme/") && !sound.contains(".."), "{argument}");
    }
}

/// Removes the headers that name a number, if they have exactly their form. Nothing else may have
/// their signs.
fn without_identities(text: &str) -> String {
    static HEADER: LazyLock<Regex> = LazyLock::new(|| {
        let address = "<sip:[A-Za-z0-9+*#._-]*@[A-Za-z0-9._-]+>";
        let diversion = format!("Diversion={address};reason=unknown;counter=1");
        Regex::new(&format!(",sip_h_(?:P-Asserted-Identity={address}|{diversion})")).unwrap()
    });
    HEADER.replace_all(text, "").into_owned()
}

/// Takes the dial string apart as the switch does. Quotes and backslashes would change the rules.
fn check_dial_string(text: &str) {
    let codecs = "=fipple,media_mix_inbound_outbound_codecs=true,codec_string='PCMU,PCMA',\
                  sdp_m_per_ptime=false}";
    let text = &text.replacen(codecs, "=fipple}", 1);
    assert!(!text.contains(['\'', '"', '\\', '|', '$', '^', '<', '>', ';']), "{text}");
    let mut rest = text.strip_prefix("{force_transfer_context=fipple}").unwrap();
    assert!(!rest.contains(['{', '}']) && !rest.contains(":_:"), "{text}");
    loop {
        if let Some(variables) = rest.strip_prefix('[') {
            let (variables, after) = variables.split_once(']').unwrap();
            for variable in variables.split(',') {
                let (name, value) = variable.split_once('=').unwrap_or_default();
                let is_known = LEG_VARIABLES.contains(&name);
                assert!(is_known && !value.contains(['=', '[']), "{variable:?} in {text}");
            }
            rest = after;
        }
        let (leg, after) = rest.split_once(',').map_or((rest, None), |(a, b)| (a, Some(b)));
        let phone = leg.strip_prefix("user/").and_then(|leg| leg.split_once('@'));
        let gateway = leg.strip_prefix("sofia/gateway/acme-").and_then(|leg| leg.split_once('/'));
        let is_plain = |text: &str, others: &str| {
            !text.is_empty()
                && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
        };
        let is_phone =
            phone.is_some_and(|(name, realm)| is_plain(name, "+._-") && is_plain(realm, ".-_"));
        let is_outside = gateway.is_some_and(|(gateway, number)| {
            is_plain(gateway, "-") && number.chars().all(|c| "0123456789+*#".contains(c))
        });
        assert!(is_phone || is_outside, "{leg:?} in {text}");
        match after {
            Some(after) => rest = after,
            None => break,
        }
    }
}
