//! Writes `docs/operator/configuration.md` from the definition of the settings, and checks that the
//! committed file is current. To write it again, run:
//!
//!     UPDATE_DOCS=1 cargo test --package fipple --lib config::reference

use std::fmt::Write;

use clap::{Arg, Args, Command};
use fipple_control::switch::fallback::{FALLBACK_SECONDS_MAX, FALLBACK_SECONDS_MIN};
use toml::{Table, Value};

use super::settings::place;
use super::{Config, Settings, SwitchSettings};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operator/configuration.md");

const INTRODUCTION: &str = r#"<!--
This page is generated. Edit node/src/config/settings.rs or reference.rs, and then run:
UPDATE_DOCS=1 cargo test --package fipple --lib config::reference
-->

# Configuration

A node reads its settings from `fipple.toml` in its data directory (`/var/lib/fipple` by default).
`fipple init` creates this file. Every setting has a default, so keep only the ones that you change.

## Example

```toml
# The node's name in lists, and the place where it is.
name = "chicago-1"
zone = "chicago"

# The Event Socket password of all switches that have none of their own.
switch_password = "a-long-secret"

# Settings below a line in brackets belong together, so put the ones above first.
[log]
level = "warn"

# One [[switch]] for each FreeSWITCH.
[[switch]]
name = "chicago-fs1"
address = "192.0.2.9:8021"

[[switch]]
name = "chicago-fs2"
address = "192.0.2.10:8021"
password = "another-secret"

# One [[flow]] for each flow.
[[flow]]
name = "reception"
steps = [
  { do = "answer" },
  { do = "bridge", to = "user/1001", timeout_seconds = 20 },
  { do = "hangup" },
]
```

Restart the node after a change. Only `log.level` and a renewed REST certificate need no restart:
`systemctl reload fipple` (SIGHUP) is enough.

If a setting is wrong, the node does not start: it names the setting, and exits with status 2.

## Which setting wins

You can also set each with a flag of `fipple node`, or with an environment variable. If a
setting is in several places, the first of these wins:

1. the flag: `--zone chicago`
2. the environment variable: `FIPPLE_ZONE=chicago`
3. the file: `zone = "chicago"`
4. the default

- Lists are not merged: if you use `--switch`, the node ignores every `[[switch]]` in the file.
- An empty variable counts as not set.
- `--config FILE` or `FIPPLE_CONFIG` names another file, and `--data-dir` or `FIPPLE_DATA_DIR`
  another data directory.
"#;

/// A section for each group of `fipple node --help`: what to know first, and an example with every
/// setting of the group.
const SECTIONS: [(&str, &str, &str); 6] = [
    (
        "Node",
        "[documents.md](documents.md#which-node-keeps-what) explains `keep`, and\n\
         [speech.md](speech.md#a-local-command) `speech_command`, which only the file can set.",
        r#"name = "chicago-1"
zone = "chicago"
weight = 200
record_days = 365
streams = "192.0.2.1:7402"
keep = ["zone"]
"#,
    ),
    (
        "Connections to other nodes",
        "[cluster.md](cluster.md#ports-and-firewall-rules) lists the ports to open.",
        r#"listen = "192.168.1.5:7400"
advertise = "node.example:7400"
seeds = ["192.0.2.1:7400", "192.0.2.2:7400"]
"#,
    ),
    (
        "REST",
        "Read [security.md](security.md#open-rest-to-other-machines) before you open REST to other \
         machines.",
        r#"api = "192.0.2.1:8000"
api_tls = { certificate = "/etc/fipple/api.pem", key = "/etc/fipple/api.key" }
https = "192.0.2.1:443"
api_cors = ["https://panel.example"]
api_url = "https://pbx.example"
api_proxies = ["10.0.0.5"]
metrics_key = "a-long-secret"
"#,
    ),
    (
        "Switches",
        "A switch has the same name on all nodes, and no other switch in the cluster may have it.\n\
         [freeswitch.md](freeswitch.md) explains how to prepare a switch, what the\n\
         [fallback](freeswitch.md#when-every-node-dies) does, and what a\n\
         [fence](freeswitch.md#fences) is.",
        r#"switch_password = "a-long-secret"
fallback_extension = "9000"
fallback_dialplan = "XML"
fallback_context = "public"
fallback_seconds = 60

[[switch]]
name = "fs1"
address = "192.0.2.9:8021"

[[switch]]
name = "fs2"
address = "192.0.2.10:8021"
password = "another-secret"
zone = "denver"
sip = "192.0.2.10:5080"
sip_internal = "192.0.2.10:5060"
fallback_extension = "9001"
fallback_dialplan = "XML"
fallback_context = "default"
fallback_seconds = 90
fence = "strict"
"#,
    ),
    (
        "Flows",
        "[flows.md](../developer/flows.md) lists the steps. Define the same flows on every node.",
        r#"[[flow]]
name = "busy"
steps = [{ do = "hangup", cause = "USER_BUSY" }]
"#,
    ),
    (
        "Log",
        "The log goes to standard error. With systemd, read it with `journalctl -u fipple`.",
        r#"[log]
level = "info,fipple::calls=debug"
format = "json"
"#,
    ),
];

const SETTINGS_HEAD: &str = "| setting | type | default | meaning |\n|---|---|---|---|\n";

const FLAGS: &str = "
## Flags and environment variables

Separate the elements of a list with commas: `--seed 192.0.2.1:7400,192.0.2.2:7400`.

| setting | flag | variable |
|---|---|---|
";

fn page() -> String {
    let settings = Settings::augment_args(Command::new("fipple"));
    let mut page = INTRODUCTION.to_owned();
    for (heading, introduction, example) in SECTIONS {
        let values: Table = example.parse().unwrap();
        write!(page, "\n## {heading}\n\n{introduction}\n\n```toml\n{example}```\n\n").unwrap();
        page += SETTINGS_HEAD;
        let group = settings.get_arguments().filter(|arg| arg.get_help_heading() == Some(heading));
        page.extend(group.map(|arg| row(arg, &key(arg), value(&values, arg))));
        if heading == "Switches" {
            page += "\nSettings of a `[[switch]]`:\n\n";
            page += SETTINGS_HEAD;
            // The last one in the example has every setting.
            let example = values["switch"].as_array().and_then(|switches| switches.last()).unwrap();
            let switch = SwitchSettings::augment_args(Command::new("switch"));
            page.extend(switch.get_arguments().map(|arg| row(arg, &key(arg), &example[&key(arg)])));
        }
    }
    page += FLAGS;
    for arg in settings.get_arguments() {
        let section = arg.get_help_heading();
        assert!(SECTIONS.iter().any(|(heading, ..)| Some(*heading) == section), "{}", key(arg));
        let variable = arg.get_env().unwrap().to_str().unwrap();
        writeln!(page, "| `{}` | `--{}` | `{variable}` |", key(arg), arg.get_long().unwrap())
            .unwrap();
    }
    page
}

fn row(arg: &Arg, key: &str, example: &Value) -> String {
    let kind = match example {
        Value::String(_) => "string",
        Value::Integer(_) => "number",
        Value::Array(elements) if elements[0].is_table() => "tables",
        Value::Array(_) => "list",
        _ => panic!("{key} has no type"),
    };
    let (mut meaning, mut default) = described(arg);
    // What is true for flags, or would link to this folder.
    for only_in_help in [", separated by commas", ": see docs/developer/flows.md"] {
        meaning = meaning.replace(only_in_help, "");
    }
    let choices = arg.get_possible_values();
    if !choices.is_empty() {
        let names: Vec<_> =
            choices.iter().map(|choice| format!("`{}`", choice.get_name())).collect();
        meaning = format!("{meaning}: {}", names.join(" or "));
    }
    if is_value(&default) {
        default = format!("`{default}`");
    }
    format!("| `{key}` | {kind} | {default} | {meaning} |\n")
}

/// Whether a default can be written into the file as it is, rather than being a description.
fn is_value(default: &str) -> bool {
    !["none", "required"].contains(&default) && !default.contains([' ', '`'])
}

/// What `--help` says about a setting, and its default.
fn described(arg: &Arg) -> (String, String) {
    let help = arg.get_help().unwrap().to_string();
    let (meaning, default) = help.rsplit_once(" [default: ").unwrap();
    (meaning.to_owned(), default.strip_suffix(']').unwrap().to_owned())
}

/// The setting as a key of the file, with its table.
fn key(arg: &Arg) -> String {
    let (table, key) = place(arg.get_id().as_str());
    table.map_or_else(|| key.to_owned(), |table| format!("{table}.{key}"))
}

fn value<'a>(values: &'a Table, arg: &Arg) -> &'a Value {
    match place(arg.get_id().as_str()) {
        (Some(table), key) => &values[table][key],
        (None, key) => &values[key],
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the page is in the repository")]
fn the_page_describes_every_setting() {
    let page = page();
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(PAGE, &page).unwrap();
    }
    let current = std::fs::read_to_string(PAGE).unwrap_or_default();
    assert!(
        current.replace("\r\n", "\n") == page,
        "docs/operator/configuration.md is out of date. Write it again with:  \
         UPDATE_DOCS=1 cargo test --package fipple --lib config::reference"
    );
}

#[test]
fn the_examples_are_valid() {
    let whole = INTRODUCTION.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    let config = Settings::parse(whole, "the example").unwrap().complete().unwrap();
    assert_eq!((config.switches.len(), config.flows.len()), (2, 1));
    for (heading, _, example) in SECTIONS {
        let mut settings = Settings::parse(example, heading).unwrap();
        // These files do not exist.
        settings.api_tls = Default::default();
        settings.complete().unwrap();
    }
}

#[test]
fn the_defaults_are_the_ones_that_the_page_names() {
    let switch = "[[switch]]\nname = \"fs1\"\naddress = \"192.0.2.9:8021\"\n";
    let load = |text: &str| Settings::parse(text, "f").and_then(Settings::complete).unwrap();
    let expected = load(switch);
    assert_eq!(Config { switches: Vec::new(), ..expected.clone() }, Config::default());
    for arg in Settings::augment_args(Command::new("fipple")).get_arguments() {
        let default = described(arg).1;
        if is_value(&default) {
            let text = format!("{} = {default:?}\n{switch}", key(arg));
            assert_eq!(load(&text), expected, "{text}");
        }
        if arg.get_id() == "fallback_seconds" {
            let range = format!("from {FALLBACK_SECONDS_MIN} to {FALLBACK_SECONDS_MAX}");
            assert!(described(arg).0.contains(&range), "{range}");
        }
    }
}
