//! Every schema in `/openapi.json` follows from a type or from declared fields.

use std::path::PathBuf;

use super::*;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn files_below(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() && !path.ends_with("target") {
            files.extend(files_below(&path, extension));
        } else if path.extension().is_some_and(|own| own == extension) {
            files.push(path);
        }
    }
    files
}

fn read_json(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

/// The names of the files that a source file keeps up to date.
fn generated_by(source: &str) -> Vec<&str> {
    let calls = ["fipple_schemas::generate!(", "fipple_schemas::check("];
    let arguments = calls.into_iter().flat_map(|call| source.split(call).skip(1));
    arguments.filter_map(|arguments| arguments.split('"').nth(1)).collect()
}

#[test]
fn each_generated_file_has_one_test_that_writes_it() {
    let mut tested = Vec::new();
    for folder in ["node", "protocol"] {
        let files = files_below(&Path::new(REPOSITORY).join(folder), "rs");
        for file in files.iter().filter(|file| !file.to_string_lossy().contains("node/schemas/src"))
        {
            let source = fs::read_to_string(file).unwrap();
            tested.extend(generated_by(&source).into_iter().map(|name| format!("{name}.json")));
        }
    }
    let files = files_below(Path::new(FOLDER), "json");
    let names = files.iter().map(|file| file.file_name().unwrap().to_string_lossy().into_owned());
    let mut committed: Vec<_> = names.collect();
    committed.sort();
    tested.sort();
    assert_eq!(committed, tested);
}

#[test]
fn a_name_has_the_same_schema_in_every_file() {
    let mut all = Schemas::new();
    for file in files_below(Path::new(FOLDER), "json") {
        for (name, schema) in read_json(&file).as_object().unwrap() {
            let first = all.entry(name).or_insert_with(|| schema.clone());
            assert!(first == schema, "{} has another {name}: rename one", file.display());
        }
    }
}

#[test]
fn no_schema_is_written_by_hand() {
    fn has_schema(value: &Value) -> bool {
        let keywords = ["schemas", "properties", "allOf", "anyOf", "oneOf"];
        value.as_object().is_some_and(|fields| {
            fields.iter().any(|(name, inner)| keywords.contains(&&**name) || has_schema(inner))
        })
    }
    let files = files_below(&Path::new(REPOSITORY).join("node/layers"), "json");
    assert!(files.iter().any(|file| file.ends_with("openapi.json")));
    for file in files {
        assert!(!has_schema(&read_json(&file)), "{}: use `generate!`", file.display());
    }
}
