//! Dial strings are written in one place, so that no leg lacks what the others have: who pays, how
//! long it rings, what records it.

#![allow(clippy::disallowed_methods, reason = "it reads the sources")]

use std::fs;
use std::path::{Path, PathBuf};

/// Where a dial string is put together, and why.
const WRITERS: [(&str, &str); 2] = [
    ("callflow/src/dial.rs", "all calls of callflows"),
    ("api/src/crossbar/channels.rs", "one phone without a caller, as for `fipple originate`"),
];

fn sources(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() && path.file_name().unwrap() != "tests" {
            sources(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
}

#[test]
fn dial_strings_are_written_in_one_place() {
    let node = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut files = Vec::new();
    sources(node, &mut files);
    sources(&node.parent().unwrap().join("protocol"), &mut files);
    assert!(files.len() > 100);
    let writes = |path: &PathBuf| {
        let text = fs::read_to_string(path).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests").next().unwrap();
        ["user/{", "gateway/{"].iter().any(|target| code.contains(target))
    };
    let mut writers: Vec<_> = files.iter().filter(|path| writes(path)).collect();
    writers.retain(|path| !WRITERS.iter().any(|(writer, _)| path.ends_with(writer)));
    assert!(writers.is_empty(), "let dial.rs write these: {writers:?}");
}
