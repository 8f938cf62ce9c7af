//! What Cargo does not enforce: `store` and `control` stay apart, within a layer no modules
//! import each other, and only one client talks to the switch's scripts.

#![expect(clippy::disallowed_methods, reason = "it reads the sources, and no node runs")]
#![expect(clippy::unwrap_used, reason = "a test that cannot go on stops")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

type Module = Vec<String>;

/// Reads the path or `use` tree at the start of a text. Returns the rest.
fn read_tree<'a>(mut text: &'a str, mut path: Module, found: &mut Vec<Module>) -> &'a str {
    text = text.trim_start();
    if text.starts_with('{') {
        while !text.starts_with('}') {
            text = read_tree(&text[1..], path.clone(), found);
            text = &text[text.find([',', '}']).unwrap()..];
        }
        return &text[1..];
    }
    let rest = text.trim_start_matches(|c: char| c.is_alphanumeric() || "_*".contains(c));
    match &text[..text.len() - rest.len()] {
        "" if !rest.starts_with('<') => return rest,
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        name => path.push(name.to_owned()),
    }
    if let Some(rest) = rest.strip_prefix("::") {
        return read_tree(rest, path, found);
    }
    found.push(path);
    rest
}

/// The paths that a file's code names through `crate` or `super`, each with the module that does.
fn imports_of(module: &Module, text: &str) -> Vec<(Module, Module)> {
    let (mut imports, mut inside, mut rest) = (Vec::new(), module.clone(), text);
    for line in text.split_inclusive('\n') {
        if let Some((_, name)) = line.strip_suffix(" {\n").and_then(|it| it.split_once("mod ")) {
            inside.push(name.to_owned());
        } else if line == "}\n" {
            inside.clone_from(module);
        }
        for (at, _) in line.match_indices("crate::").chain(line.match_indices("super::")) {
            if !line[..at].ends_with("::") && !line.trim_start().starts_with("//") {
                let mut found = Vec::new();
                read_tree(&rest[at..], inside.clone(), &mut found);
                imports.extend(found.into_iter().map(|path| (inside.clone(), path)));
            }
        }
        rest = &rest[line.len()..];
    }
    imports
}

fn imports_below(folder: &Path, parent: &Module) -> Vec<(Module, Module)> {
    let of_entry = |path: &Path| {
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let module = parent.iter().cloned().chain((name != "mod").then_some(name)).collect();
        if path.is_dir() {
            imports_below(path, &module)
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            imports_of(&module, &fs::read_to_string(path).unwrap())
        } else {
            Vec::new()
        }
    };
    fs::read_dir(folder).unwrap().flat_map(|entry| of_entry(&entry.unwrap().path())).collect()
}

#[test]
fn store_and_control_do_not_know_each_other() {
    for (one, other) in [("store", "fipple-control"), ("control", "fipple-store")] {
        assert!(!fs::read_to_string(format!("layers/{one}/Cargo.toml")).unwrap().contains(other));
    }
}

#[test]
fn an_import_is_seen_however_it_is_written() {
    let module = vec!["journal".to_owned()];
    for code in [
        "use crate::{Store, documents::{Kept, Write},};",
        "mod tests {\n    use super::super::documents;\n}\n",
        "use crate::{\n    Store as Other,\n    documents::Kept,\n};",
        "let kept = crate::documents::Kept::All;",
    ] {
        assert!(imports_of(&module, code).iter().any(|(_, to)| to[0] == "documents"), "{code}");
    }
}

#[test]
fn the_modules_of_a_layer_import_each_other_in_one_direction_only() {
    for layer in ["base", "store", "control", "pbx", "services"] {
        check_for_cycles(&format!("layers/{layer}/src"), |_| 1);
    }
    // The API's folders only sort its files.
    let api = "layers/api/src";
    check_for_cycles(api, |path| 1 + usize::from(Path::new(api).join(&path[0]).is_dir()));
    // The commands are one module: they share their arguments and output.
    let is_apart = |name: &String| ["demo", "sinks", "terminal"].contains(&name.as_str());
    check_for_cycles("src", |path| 1 + usize::from(path.get(1).is_some_and(is_apart)));
}

/// Each folder of `services`, and the other features that it may import. All may import `runtime`.
/// A feature's tests also run when one that it imports changes, so keep this short.
const FEATURES: &[(&str, &[&str])] = &[
    ("backup", &["billing", "managed", "sms"]),
    ("billing", &["reports"]),
    ("delivery", &["https", "sms", "speech"]),
    ("emergency", &["notices"]),
    ("failover", &["billing", "notices", "probes", "reachability", "redundancy"]),
    ("faxes", &[]),
    ("https", &[]),
    ("managed", &["https", "reachability", "speech"]),
    ("notices", &[]),
    ("probes", &[]),
    ("queues", &[]),
    ("reachability", &[]),
    ("redundancy", &["sms"]),
    ("reports", &["queues"]),
    ("retention", &["managed"]),
    ("runtime", &[]),
    ("sms", &["billing"]),
    ("speech", &["streams"]),
    ("streams", &[]),
    ("voicemail", &[]),
];

#[test]
fn a_feature_imports_only_the_runtime_and_the_features_that_it_lists() {
    let mut folders = BTreeSet::new();
    for (from, to) in imports_below(Path::new("layers/services/src"), &Vec::new()) {
        let (Some(feature), Some(other)) = (from.first(), to.first()) else { continue };
        // These two know all features: one starts them, and the other has their former paths.
        if ["start", "compat"].contains(&feature.as_str()) {
            continue;
        }
        let listed = FEATURES.iter().find(|(name, _)| name == feature);
        let (_, allowed) = listed.unwrap_or_else(|| panic!("add {feature} to FEATURES"));
        let is_shared = ["runtime", "vectors", feature].contains(&other.as_str());
        assert!(is_shared || allowed.contains(&other.as_str()), "{from:?} imports {to:?}");
        folders.insert(feature.clone());
    }
    assert_eq!(folders.len(), FEATURES.len());
}

/// `depth` is how many names of a path identify its module.
fn check_for_cycles(folder: &str, depth: impl Fn(&Module) -> usize) {
    let imports = imports_below(Path::new(folder), &Vec::new());
    assert!(imports.len() > 10, "this test sees hardly any imports in {folder}");
    let unit = |path: &Module| path[..path.len().min(depth(path))].join("::");
    let mut graph = BTreeMap::<_, BTreeSet<_>>::new();
    for (from, to) in imports {
        let is_test = from.iter().any(|name| name.ends_with("tests") || name == "testing");
        if !is_test && !to.is_empty() && unit(&from) != unit(&to) {
            graph.entry(unit(&from)).or_default().insert(unit(&to));
        }
    }
    // Removes what cannot be part of a cycle, until only cycles are left.
    while let Some(end) = graph.keys().find(|name| {
        !graph[*name].iter().any(|other| graph.contains_key(other))
            || !graph.values().any(|imported| imported.contains(*name))
    }) {
        graph.remove(&end.clone());
    }
    assert!(graph.is_empty(), "in {folder}, these import each other: {:#?}", graph.keys());
}

/// The files that read the replies of FreeSWITCH's own commands, which look like the scripts'.
const NATIVE_REPLIES: &[&str] = &[
    "src/cli/call.rs",
    "api/src/calls/conferences.rs",
    "base/src/stun.rs",
    "control/src/attached/outcomes.rs",
    "control/src/switch/attachment.rs",
    "control/src/switch/commands.rs",
    "control/src/switch/connection.rs",
    "control/src/switch/originate.rs",
    "control/src/switch/script_errors.rs",
    "control/src/switch/step_check.rs",
    "control/src/switch/stored.rs",
    "keeper/src/changes.rs",
    "keeper/src/freeswitch.rs",
    "pbx/src/directory/guessing/suspects.rs",
    "pbx/src/routing/speaking.rs",
];

/// The code of each file outside the scripts' client, without tests and comments.
fn users_of_scripts() -> Vec<(PathBuf, String)> {
    let (mut left, mut found) = (vec![PathBuf::from("layers"), PathBuf::from("src")], Vec::new());
    while let Some(path) = left.pop() {
        let name = path.file_stem().unwrap().to_string_lossy();
        if name.ends_with("tests") || name == "testing" || path.ends_with("switch/scripts") {
            continue;
        }
        if path.is_dir() {
            left.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let lines = text.lines().take_while(|line| *line != "mod tests {");
            let code = lines.map(str::trim_start).filter(|line| !line.starts_with("//")).collect();
            found.push((path, code));
        }
    }
    found
}

#[test]
fn only_the_client_spells_the_commands_and_replies_of_scripts() {
    let mut found = Vec::new();
    for (path, code) in users_of_scripts() {
        let spells = |start: &str| code.contains(&format!("\"{start}"));
        let is_native = NATIVE_REPLIES.iter().any(|native| path.ends_with(native));
        let reads_replies = ["+OK", "-ERR", "-USAGE"].into_iter().any(spells);
        if spells("lua ") || spells("luarun ") || reads_replies != is_native {
            found.push(path);
        }
    }
    assert!(found.is_empty(), "use `switch::scripts`, or correct NATIVE_REPLIES: {found:#?}");
}

/// Whether a script's header offers a verb, and its code has that word.
fn has_verb(script: &str, verb: &str) -> bool {
    let file = format!("fipple_{}.lua", script.to_lowercase());
    let text = fs::read_to_string(format!("../deploy/freeswitch/scripts/{file}")).unwrap();
    let (header, code) = text.split_once("\n\n").unwrap();
    let usages = header.lines().filter(|line| line.contains("API:"));
    let mut verbs = usages.filter_map(|line| line.split_once(&file)?.1.split_whitespace().next());
    verbs.any(|choice| choice.split('|').any(|it| it == verb))
        && code.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == verb)
}

/// The client's own tests run its verbs on the scripts.
#[test]
fn each_verb_is_one_of_its_script() {
    assert!(!has_verb("PHONES", "put") && !has_verb("FAX", "sen"));
    let mut count = 0;
    for (path, code) in users_of_scripts() {
        for (at, call) in code.match_indices(".verb(") {
            let argument = code[at + call.len()..].split(')').next().unwrap();
            let script = code[..at].rsplit(|c: char| !c.is_alphabetic() && c != '_').next();
            let (script, verb) = (script.unwrap(), argument.trim_matches('"'));
            // A webhook's HTTP verb, and the loop over the scripts that calls depend on.
            if verb.is_empty() || (script, verb) == ("script", "version") {
                continue;
            }
            assert_ne!(verb, argument, "{}: pass a `Command`, not a verb", path.display());
            assert!(has_verb(script, verb), "{}: {script} has no {argument}", path.display());
            count += 1;
        }
    }
    assert!(count > 50, "this test sees only {count} verbs");
}

/// The public paths of earlier releases.
#[expect(unused_imports, reason = "it is enough that they resolve")]
mod public_paths {
    use fipple::accounts::{Accounts, Problems, Rejection, types};
    use fipple::api::{KeyDigest, PublishedApi, TOKEN_HEADER, TlsMaterial, read_admin_key};
    use fipple::calls::Calls;
    use fipple::cli::{Client, Reply};
    #[cfg(feature = "demo")]
    use fipple::demo;
    use fipple::documents::Documents;
    use fipple::planted::{Bugs, Inspector, Planted};
    #[cfg(feature = "server")]
    use fipple::streams::relay;
    use fipple::switch::SwitchConfig;
    use fipple::{Error, Node, RecentLog, cluster, config, limits, metrics, net};
}
