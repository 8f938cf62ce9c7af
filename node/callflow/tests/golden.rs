//! Compares what calls do with the files in `tests/golden`, one for each module. `README.md` there
//! explains them. `UPDATE=1 cargo test -p fipple-callflow golden` writes what calls do now.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use fipple_callflow::engine::{Application, Facts, Outcome, Route};
use serde_json::{Map, Value, json};

use crate::world::{Event, World};

/// What every `bridge` sets, so that the files leave it out.
const USUAL: [(&str, &str); 6] = [
    ("continue_on_fail", "true"),
    ("hangup_after_bridge", "true"),
    ("ignore_early_media", "true"),
    ("transfer_ringback", "%(2000,4000,440,480)"),
    ("force_transfer_context", "fipple"),
    ("fipple_forwards", "true"),
];

/// The longest line.
const COLUMNS: usize = 100;

/// One call.
struct Case<'a> {
    title: &'a str,
    /// The lines before and after the first empty one, as they are in the file.
    settings: Vec<&'a str>,
    callflow: Vec<&'a str>,
    events: Vec<&'a str>,
}

#[test]
fn calls_do_what_the_files_say() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let documents = read(&folder.join("account.json"));
    let documents: Value = serde_json::from_str(&documents).unwrap();
    let mut files: Vec<_> = folder.read_dir().unwrap().map(|file| file.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "txt"));
    files.sort();
    assert!(files.len() >= 15);
    let (mut differences, mut states) = (String::new(), BTreeSet::new());
    for file in files {
        let expected = read(&file);
        let (intro, cases) = expected.split_once("== ").unwrap();
        let mut found = intro.to_owned();
        for case in cases.split("\n== ").map(parse) {
            found += &run(&documents, &case, &mut states);
        }
        let found = found.trim_end().to_owned() + "\n";
        if std::env::var_os("UPDATE").is_some() {
            write(&file, &found);
        } else if found != expected {
            let lines = found.lines().zip(expected.lines().chain(std::iter::repeat("")));
            let (found, expected) = lines.clone().find(|(a, b)| a != b).unwrap_or_default();
            writeln!(differences, "{}:\n  found    {found}\n  expected {expected}", file.display())
                .unwrap();
        }
    }
    assert!(differences.is_empty(), "UPDATE=1 accepts this:\n{differences}");
    let (file, states) = (folder.join("states.list"), String::from_iter(states));
    let known = read(&file);
    let lost: Vec<_> = known.lines().filter(|old| states.lines().all(|new| new != *old)).collect();
    assert!(lost.is_empty(), "other releases take over calls in these states: {lost:#?}");
    if std::env::var_os("UPDATE").is_some() {
        write(&file, &states);
    }
    assert!(read(&file) == states, "UPDATE=1 adds the new states to states.list");
}

#[allow(clippy::disallowed_methods, reason = "a test reads its own files")]
pub(crate) fn read(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap()
}

#[allow(clippy::disallowed_methods, reason = "a test writes its own files")]
pub(crate) fn write(file: &Path, text: &str) {
    std::fs::write(file, text).unwrap();
}

/// A title, settings, the callflow between empty lines, and what happens.
fn parse(text: &str) -> Case<'_> {
    let mut blocks = text.trim_end().split("\n\n");
    let mut lines = blocks.next().unwrap().lines();
    let title = lines.next().unwrap();
    let callflow = blocks.next().unwrap().lines().collect();
    let events = blocks.next().unwrap_or_default().lines().collect();
    assert_eq!(blocks.next(), None, "{title}: one empty line too many");
    Case { title, settings: lines.collect(), callflow, events }
}

/// Joins the lines of settings that fill several.
fn joined(lines: &[&str]) -> Vec<String> {
    let mut joined: Vec<String> = Vec::new();
    for line in lines {
        let count = |text: &str, bracket| text.matches(bracket).count();
        match joined.last_mut().filter(|last| count(last, '{') != count(last, '}')) {
            Some(last) => *last += &format!(" {}", line.trim()),
            None => joined.push((*line).to_owned()),
        }
    }
    joined
}

/// Reads the tree. Deeper steps follow the one above them: `branch module {settings}`.
pub(crate) fn tree(lines: &[&str]) -> Value {
    let depth = |line: &str| line.len() - line.trim_start().len();
    let (first, rest) = lines.split_first().unwrap();
    let (module, data) = first.trim().split_once(' ').unwrap_or((first.trim(), "{}"));
    let data: Value = serde_json::from_str(data).unwrap_or_else(|error| panic!("{first}: {error}"));
    let mut children = Map::new();
    let starts: Vec<_> = (0..rest.len()).filter(|at| depth(rest[*at]) == depth(rest[0])).collect();
    for (place, start) in starts.iter().enumerate() {
        let end = starts.get(place + 1).copied().unwrap_or(rest.len());
        let (branch, step) = rest[*start].trim_start().split_once(' ').unwrap();
        let mut below = rest[*start..end].to_vec();
        below[0] = step;
        children.insert(branch.to_owned(), tree(&below));
    }
    json!({ "module": module, "data": data, "children": children })
}

fn run(documents: &Value, case: &Case<'_>, states: &mut BTreeSet<String>) -> String {
    let mut world = World::new(documents);
    let mut facts = Facts {
        call: "6f0e".into(),
        now_ms: 1_797_768_000_000,
        caller_number: "+12125550177".into(),
        caller_name: "Conan O'Brien".into(),
        sounds: "/sounds".into(),
        context: "fipple".into(),
        ..Facts::default()
    };
    let mut route = Route { number: "+13125550100".into(), ..Route::default() };
    let mut patterns = json!([]);
    for setting in joined(&case.settings) {
        let (name, value) = setting.split_once(": ").unwrap();
        match name {
            "phone" => {
                facts.device = Some(value.to_owned());
                let device = &world.documents[value];
                facts.caller_name = device["name"].as_str().unwrap().to_owned();
                facts.caller_number = device["sip"]["username"].as_str().unwrap().to_owned();
            }
            "caller" => facts.caller_number = value.to_owned(),
            "dialled" => route.number = value.to_owned(),
            "pattern" => patterns = json!([value]),
            "time" => {
                facts.now_ms = value.parse::<jiff::Timestamp>().unwrap().as_millisecond() as u64
            }
            "trusted" => route.is_trusted = value == "yes",
            "transferred by" => facts.actor = Some(value.to_owned()),
            "hops" => route.hops = value.parse().unwrap(),
            // A document with other fields: `change: desk {"enabled": false}`.
            "change" => {
                let (id, fields) = value.split_once(' ').unwrap();
                let fields: Map<String, Value> = serde_json::from_str(fields).unwrap();
                world.documents.entry(id.to_owned()).or_default().extend(fields);
            }
            _ => panic!("{}: no setting {name}", case.title),
        }
    }
    let callflow = joined(&case.callflow);
    let callflow: Vec<_> = callflow.iter().map(String::as_str).collect();
    let program = world.compile(&tree(&callflow), &patterns);
    let results: Vec<_> = case
        .events
        .iter()
        .filter(|line| !line.starts_with([' ', '+', '>']))
        .map(|line| line.split_once(" => ").map(|(_, result)| result))
        .collect();
    let mut given = Vec::new();
    let events = world.run(&program, route, &facts, |step, application| {
        let usual = (application.name == "bridge").then_some("answered");
        let result = results.get(step).copied().flatten().or(usual);
        given.push(result.map(str::to_owned));
        outcome(result.unwrap_or_default())
    });
    states.extend(world.states);
    let mut text = format!("== {}\n", case.title);
    for line in &case.settings {
        writeln!(text, "{line}").unwrap();
    }
    writeln!(text, "\n{}\n", case.callflow.join("\n")).unwrap();
    let mut given = given.into_iter();
    for event in events {
        match event {
            Event::Wrote(write) => writeln!(text, "+ {} {}", write.document, write.fields),
            Event::Routed(route) => {
                let trust = if route.is_trusted { ", trusted" } else { "" };
                writeln!(text, "> {}{trust}", route.number)
            }
            Event::GaveUp => writeln!(text, "> the operator's fallback"),
            Event::Ran(application) => {
                let result = given.next().flatten();
                writeln!(text, "{}", described(&application, result.as_deref()))
            }
        }
        .unwrap();
    }
    text + "\n"
}

/// `answered`, `pressed 12`, `bob-desk forwards to 103`, or a cause with the SIP status, if that
/// counts.
fn outcome(result: &str) -> Outcome {
    let words: Vec<_> = result.split(' ').collect();
    match words.as_slice() {
        ["pressed", digits] => Outcome { digits: (*digits).to_owned(), ..Outcome::default() },
        ["hands", "over", "to", choice] => {
            Outcome { digits: (*choice).to_owned(), ..outcome("answered") }
        }
        [device, "forwards", "to", number] => Outcome {
            disposition: "REDIRECTION_TO_NEW_DESTINATION".to_owned(),
            forwarded: Some(((*device).to_owned(), (*number).to_owned())),
            ..Outcome::default()
        },
        [cause, rest @ ..] => {
            let status = rest.first().map(|status| status.parse().unwrap());
            let disposition = cause.replace("answered", "SUCCESS");
            Outcome {
                disposition,
                status,
                has_rung: rest.contains(&"ringing"),
                ..Outcome::default()
            }
        }
        [] => Outcome::default(),
    }
}

/// The application with its argument, below it if that is long, and its variables.
fn described(application: &Application, result: Option<&str>) -> String {
    let Application { name, argument, .. } = application;
    let result = result.map(|result| format!(" => {result}")).unwrap_or_default();
    let mut text = format!("{name} {argument}").trim_end().to_owned() + &result;
    if text.chars().count() > COLUMNS {
        text = format!("{name}{result}");
        let mut line = String::new();
        for part in argument.split_inclusive([' ', ',', '!']) {
            if 4 + line.chars().count() + part.chars().count() > COLUMNS {
                write!(text, "\n    {}", std::mem::take(&mut line).trim_end()).unwrap();
            }
            line += part;
        }
        write!(text, "\n    {line}").unwrap();
    }
    for (name, value) in &application.variables {
        let is_usual = USUAL.contains(&(name, value)) && application.name == "bridge";
        if !value.is_empty() && !is_usual {
            write!(text, "\n    {name} = {}", value.trim_end()).unwrap();
        }
    }
    text
}
