//! Each layer of the node imports only those below it, and no modules import each other.

#![expect(clippy::disallowed_methods, reason = "it reads the sources, and no node runs")]
#![expect(clippy::unwrap_used, reason = "a test that cannot go on stops")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

type Module = Vec<String>;

/// The layer of a name at the crate's root, and its height.
fn layer(name: &str) -> (&str, u8) {
    match name {
        // lib.rs re-exports these from `base` and from the cluster's crate.
        "base" | "Error" | "Shared" | "boxed" | "cluster" | "metrics" | "net" | "request_id"
        | "spawn" => ("base", 0),
        "store" | "control" => (name, 1),
        "pbx" => (name, 2),
        "services" => (name, 3),
        "api" => (name, 4),
        // With the public aliases, such as `crate::calls`, which would hide a layer.
        _ => ("cli", 5),
    }
}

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

fn imports() -> Vec<(Module, Module)> {
    let imports = imports_below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &Vec::new());
    assert!(imports.len() > 1_000, "this test sees hardly any imports");
    imports
}

fn is_allowed((from, to): &(Module, Module)) -> bool {
    let (from, to) = (layer(&from[0]), layer(to.first().map_or("", String::as_str)));
    from == to || from.1 > to.1
}

#[test]
fn each_layer_imports_only_those_below() {
    let upward = imports().into_iter().filter(|import| !is_allowed(import));
    let upward: Vec<_> =
        upward.map(|(from, to)| format!("{} imports {}", from.join("::"), to.join("::"))).collect();
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn an_upward_import_is_seen_however_it_is_written() {
    let module = vec!["store".to_owned(), "journal".to_owned()];
    for (code, expected) in [
        ("use crate::{Error, base::{hex, udp},};", true),
        ("mod tests {\n    use super::super::documents;\n}\n", true),
        ("use crate::control::calls;", false),
        ("use crate::{\n    Error as Failure,\n    pbx::Pbx,\n};", false),
        ("let calls = crate::calls::Calls::new();", false),
        ("use super::super::api;", false),
        ("use crate::*;", false),
    ] {
        assert_eq!(imports_of(&module, code).iter().all(is_allowed), expected, "{code}");
    }
}

#[test]
fn the_modules_of_a_layer_import_each_other_in_one_direction_only() {
    let unit = |path: &Module| {
        // The commands are one module: they share their arguments and output.
        let is_apart =
            |name: &String| ["demo", "keeper", "sinks", "terminal"].contains(&name.as_str());
        if layer(&path[0]).0 == "cli" && !path.get(1).is_some_and(is_apart) {
            return path[0].clone();
        }
        // The API's folders only sort its files.
        let is_sorted =
            path[0] == "api" && path.len() > 2 && Path::new("src/api").join(&path[1]).is_dir();
        path[..path.len().min(if is_sorted { 3 } else { 2 })].join("::")
    };
    let mut graph = BTreeMap::<_, BTreeSet<_>>::new();
    for (from, to) in imports() {
        let is_test = from.iter().any(|name| name.ends_with("tests") || name == "testing");
        if !is_test && to.len() > 1 && unit(&from) != unit(&to) {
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
    assert!(graph.is_empty(), "these import each other: {:#?}", graph.keys());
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
