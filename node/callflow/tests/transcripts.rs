//! What callers hear in each dialog, as text: `tests/transcripts` has a file for each language.
//! `UPDATE=1 cargo test --package fipple-callflow transcripts` writes what they hear now.
//!
//! English is what the stock files say, on a node without an engine.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use fipple_callflow::engine::{Application, Facts, Outcome, Route};
use fipple_callflow::language::Language;
use fipple_callflow::{FixedTexts, switch_prompts};
use serde_json::{Value, json};

use crate::golden::{read, tree, write};
use crate::world::{Event, World};

const COLUMNS: usize = 100;

/// A title, the phone that calls, the callflow, and what the caller presses at each question.
const DIALOGS: &[(&str, &str, &str, &[&str])] = &[
    ("Voicemail: leave a message", "", r#"voicemail {"id": "ann-box"}"#, &["", "2", "1"]),
    (
        "Voicemail: listen, delete, undelete, forward and save",
        "ann-desk",
        r#"voicemail {"action": "check"}"#,
        &["1", "7", "4", "7", "3", "999", "3", "100", "2", "6", "1", "0", "#"],
    ),
    (
        "Voicemail: settings",
        "ann-desk",
        r#"voicemail {"action": "check"}"#,
        &[
            "5", "1", "1", "2", "1", "6", "3", "12", "3", "1234", "4321", "3", "1234", "1234", "0",
            "#",
        ],
    ),
    ("Voicemail: a wrong PIN", "", r#"voicemail {"action": "check"}"#, &["101", "1", "2", "3"]),
    ("Voicemail: no PIN is set", "", r#"voicemail {"action": "check"}"#, &["100"]),
    ("Menu: wrong digits", "", r#"menu {"id": "small-menu"}"#, &["9", "9", "9"]),
    ("Menu: an extension", "", r#"menu {"id": "main-menu"}"#, &["102"]),
    ("Menu: the example office's greeting", "", r#"play {"id": "office-menu"}"#, &[]),
    ("Menu: after hours", "", r#"play {"id": "office-closed"}"#, &[]),
    ("Queue: an agent logs in", "ann-desk", r#"acdc_agent {"action": "login"}"#, &[]),
    ("Queue: an agent pauses", "ann-desk", r#"acdc_agent {"action": "pause"}"#, &[]),
    ("Queue: an agent resumes", "ann-desk", r#"acdc_agent {"action": "resume"}"#, &[]),
    ("Queue: an agent logs out", "ann-desk", r#"acdc_agent {"action": "logout"}"#, &[]),
    ("Queue: not an agent", "bob-desk", r#"acdc_agent {"action": "login"}"#, &[]),
    ("Star code: forward", "bob-desk", r#"call_forward {"action": "activate"}"#, &["101"]),
    ("Star code: forward to 911", "bob-desk", r#"call_forward {"action": "activate"}"#, &["911"]),
    ("Star code: stop forwarding", "bob-desk", r#"call_forward {"action": "deactivate"}"#, &[]),
    ("Star code: DND on", "bob-desk", r#"do_not_disturb {"action": "activate"}"#, &[]),
    ("Star code: DND off", "bob-desk", r#"do_not_disturb {"action": "deactivate"}"#, &[]),
    ("Star code: night service on", "bob-desk", r#"temporal_route {"action": "enable"}"#, &[]),
    ("Star code: night service off", "bob-desk", r#"temporal_route {"action": "disable"}"#, &[]),
    ("Star code: back to the schedule", "bob-desk", r#"temporal_route {"action": "reset"}"#, &[]),
    ("Star code: hot desk", "lobby", r#"hotdesk {"action": "login"}"#, &["9", "102", "2580"]),
    ("Star code: nothing to pick up", "lobby", r#"group_pickup {"user_id": "ann"}"#, &[]),
    ("Star code: record a greeting", "lobby", "record_greeting", &["1"]),
    ("Directory", "", r#"directory {"id": "staff"}"#, &["999", "533", "2", "729", "1"]),
    ("Conference", "", "conference", &["55", "1", "1234"]),
    ("A recorded call", "", r#"record_call {"announce": true}"#, &[]),
    ("A URL that cannot be played", "", r#"play {"id": "https://cdn.example/gone"}"#, &[]),
    ("say: digits", "", r#"say {"text": "A4-71#"}"#, &[]),
    ("say: a number", "", r#"say {"text": "-121071.05", "type": "number"}"#, &[]),
    ("say: a date", "", r#"say {"text": "2027-03-01 13:21", "type": "date"}"#, &[]),
    ("say: a time", "", r#"say {"text": "1:00", "type": "date"}"#, &[]),
];

/// Noon in Chicago, on the day of the newest message.
const NOW_MS: u64 = 1_797_789_600_000;

fn path(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn world(code: &str) -> World {
    let mut documents: Value =
        serde_json::from_str(&read(&path("tests/golden/account.json"))).unwrap();
    documents["acme"]["language"] = code.into();
    documents["staff"]["confirm_match"] = true.into();
    documents["room"] = json!({ "type": "conference", "conference_numbers": ["55"] });
    documents["room"]["member"] = json!({ "pins": ["1234"] });
    for name in ["office-closed", "office-menu"] {
        documents[name] = json!({ "type": "media", "prompt_id": name });
    }
    for (id, days_before) in [("m4", 1), ("m5", 9)] {
        let timestamp = documents["m1"]["timestamp"].as_u64().unwrap() - days_before * 86_400;
        documents[id] = documents["m1"].clone();
        documents[id]["timestamp"] = timestamp.into();
    }
    if code != "en" {
        documents["engine"] = json!({});
    }
    World::new(&documents)
}

/// What the stock files say, by `en.txt`: each file, and the run of files that makes an entry.
fn stock_words() -> BTreeMap<Vec<String>, String> {
    let text = read(&path("languages/en.txt"))
        .replace("\n    ", " ")
        .replace("{to_end}", "Press any key or stop talking to end the recording.");
    let mut words = BTreeMap::new();
    for (_, entry) in text.lines().filter_map(|line| line.split_once(" = ")) {
        let (mut files, mut said) = (Vec::new(), Vec::new());
        for (before, file) in entry.split('>').filter_map(|piece| piece.rsplit_once('<')) {
            let own = before.rsplit('}').next().unwrap().trim_start_matches([',', ' ']).trim();
            words.insert(vec![format!("{file}.wav")], own.to_owned());
            files.push(format!("{file}.wav"));
            said.push(own);
        }
        if !files.is_empty() && !entry.contains('{') {
            words.insert(files, said.join(" "));
        }
    }
    let letters = (b'a'..=b'z').map(|it| (format!("ascii/{it}.wav"), char::from(it - 32)));
    words.extend(letters.map(|(file, letter)| (vec![file], letter.into())));
    words
}

/// What a playlist says.
fn words(playlist: &str, code: &str, stock: &BTreeMap<Vec<String>, String>) -> String {
    let files = playlist.trim_start_matches("file_string://").split('!');
    let files = Vec::from_iter(files.filter(|it| !it.starts_with("silence")).map(str::to_owned));
    let (mut rest, mut words) = (&files[..], Vec::new());
    while let [file, ..] = rest {
        let (length, said) = match file.strip_prefix(&format!("/{code}/")) {
            Some(text) => (1, text.replace('_', " ")),
            None if file.starts_with('/') => (1, "[recording]".to_owned()),
            None if code == "en" => (1..=rest.len())
                .rev()
                .find_map(|length| Some((length, stock.get(&rest[..length])?.clone())))
                .unwrap(),
            None => panic!("a caller who has chosen {code} hears {file}"),
        };
        words.push(said);
        rest = &rest[length..];
    }
    words.join(" ")
}

fn wrapped(text: &str, transcript: &mut String) {
    let mut line = String::new();
    for word in text.split(' ') {
        if line.chars().count() + word.chars().count() >= COLUMNS {
            writeln!(transcript, "{}", line.trim_end()).unwrap();
            line = "    ".to_owned();
        }
        line.extend([word, " "]);
    }
    writeln!(transcript, "{}", line.trim_end()).unwrap();
}

/// Each application of a call, with what the caller presses.
fn call(world: &mut World, phone: &str, flow: &str, digits: &[&str]) -> Vec<(Application, String)> {
    let device = Some(phone.to_owned()).filter(|phone| !phone.is_empty());
    let facts = Facts {
        call: "6f0e".into(),
        now_ms: NOW_MS,
        sounds: "/sounds".into(),
        device,
        ..Facts::default()
    };
    let (program, mut digits) = (world.compile(&tree(&[flow]), &json!([])), digits.iter());
    let mut pressed = Vec::new();
    let events = world.run(&program, Route::default(), &facts, |_, application| {
        let digits = (application.name == "read").then(|| digits.next()).flatten();
        pressed.push(digits.copied().unwrap_or_default().to_owned());
        Outcome { digits: pressed.last().unwrap().clone(), ..Outcome::default() }
    });
    assert_eq!(digits.next(), None, "{flow} has ended early");
    let ran = events.into_iter().filter_map(|event| match event {
        Event::Ran(application) => Some(application),
        _ => None,
    });
    ran.zip(pressed).collect()
}

fn transcript(code: &str) -> String {
    let (mut text, stock) = (String::new(), stock_words());
    for (title, phone, flow, digits) in DIALOGS {
        writeln!(text, "== {title}").unwrap();
        for (application, pressed) in call(&mut world(code), phone, flow, digits) {
            match application.name.as_str() {
                "playback" => wrapped(&words(&application.argument, code, &stock), &mut text),
                "read" => {
                    let playlist = application.argument.split(' ').nth(2).unwrap();
                    wrapped(&words(playlist, code, &stock), &mut text);
                    text.extend((!pressed.is_empty()).then(|| format!("> {pressed}\n")));
                }
                "record" => text += "> [speaks]\n",
                _ => {}
            }
        }
        text += "\n";
    }
    text += "== What the switch plays by itself: recordings, conference rooms, parking, queues\n";
    let (world, mut facts) = (world(code), Facts::default());
    let prompts = loop {
        match switch_prompts(&world.account(), true, &facts) {
            Ok(prompts) => break prompts,
            Err(wanted) => facts.live.extend(wanted.iter().map(|it| (it.clone(), world.look(it)))),
        }
    };
    for (name, files) in prompts {
        let number = name.trim_start_matches("digit-").parse();
        if number.map_or(true, |number| [1, 2, 10, 12, 20].contains(&number)) {
            wrapped(&words(&files.join("!"), code, &stock), &mut text);
        }
    }
    text
}

#[test]
fn callers_hear_what_the_transcripts_say() {
    for code in Language::codes() {
        let (file, found) = (path(&format!("tests/transcripts/{code}.txt")), transcript(code));
        if std::env::var_os("UPDATE").is_some() {
            write(&file, &found);
        }
        let expected = read(&file);
        let difference = found.lines().zip(expected.lines()).find(|(a, b)| a != b);
        assert!(found == expected, "UPDATE=1 accepts this in {code}: {difference:#?}");
    }
}

/// What is not rendered ahead plays in English while the engine is down.
#[test]
fn dialogs_need_no_engine_but_for_dates_names_and_the_values_of_say() {
    let mut fixed = FixedTexts::new(Some("de"));
    for document in world("de").documents.values().filter(|it| it.contains_key("type")) {
        let mut document = document.clone();
        document.insert("pvt_type".to_owned(), document["type"].clone());
        fixed.add(&document);
    }
    let fixed = Vec::from_iter(fixed.finish(false).into_iter().map(|it| it.text.replace(' ', "_")));
    let mut heard = Vec::new();
    for (_, phone, flow, digits) in DIALOGS.iter().filter(|it| !it.0.starts_with("say")) {
        heard.extend(
            call(&mut world("de"), phone, flow, digits).into_iter().map(|it| it.0.argument),
        );
    }
    let files = heard.iter().flat_map(|it| it.split([' ', '!']));
    for text in files.filter_map(|file| Some(file.split_once("/de/")?.1)) {
        let has_value = text.starts_with("Empfangen") || ["Ann_Lee", "Bob_Ray"].contains(&text);
        assert!(has_value || fixed.iter().any(|it| it == text), "{text}");
    }
}
