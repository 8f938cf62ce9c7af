//! Reads the scripts, XML and console files that fipple embeds.
//!
//! Build scripts embed them. A debug build also reads them at run time, while it is in Cargo's
//! target directory, so that editing them compiles nothing. A copy of that binary has the files as
//! they were when the crate that embeds them was last edited.

#![expect(clippy::disallowed_methods, reason = "it reads sources, never a node's data")]

mod compact;
pub mod console;

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{env, fs, io};

/// The folder with the switch's scripts.
pub const SCRIPTS: &str = "deploy/freeswitch/scripts";

/// The folder with the generated OpenAPI schemas.
pub const SCHEMAS: &str = "node/schemas/generated";

/// The one text of that folder: an array of its files.
const ALL_SCHEMAS: &str = "schemas.json";

/// The folders with embedded texts, and how the names of those files end.
pub const TEXTS: [(&str, &str); 5] = [
    ("deploy/freeswitch", ".xml"),
    (SCRIPTS, ".lua"),
    (SCHEMAS, ALL_SCHEMAS),
    ("node/layers/api/src", ".html"),
    ("node/layers/api/src", ".json"),
];

/// Those that `control` embeds.
pub const SWITCH_TEXTS: [(&str, &str); 2] = [TEXTS[0], TEXTS[1]];

/// Those that `api` embeds.
pub const API_TEXTS: [(&str, &str); 3] = [TEXTS[2], TEXTS[3], TEXTS[4]];

const BEST_COMPRESSION: u8 = 10;

/// Resolves a path that is relative to the top of the repository.
pub fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(relative)
}

/// Whether this process prefers the files in the repository to its embedded ones.
#[inline]
pub fn is_live() -> bool {
    static IS_IN_TARGET: LazyLock<bool> = LazyLock::new(|| {
        let has_lock = |folder: &Path| folder.join(".cargo-lock").exists();
        // Tests are up to four folders further down, in build/PACKAGE/HASH/out.
        env::current_exe().is_ok_and(|binary| binary.ancestors().skip(1).take(5).any(has_lock))
    });
    cfg!(debug_assertions) && *IS_IN_TARGET
}

/// The folder that a build script has to watch for its `files`: in a debug build, only `code`.
pub fn watched(files: &str, code: &str) -> PathBuf {
    let is_debug = env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_some()
        && env::var_os("PROFILE").is_some_and(|profile| profile == "debug");
    path(if is_debug { code } else { files })
}

/// Has Cargo run this build script again when a folder changes: see [`watched`].
#[expect(clippy::print_stdout, reason = "Cargo reads it")]
pub fn watch(folder: &str) {
    let code = env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
    println!("cargo::rerun-if-changed={}", watched(folder, &code).display());
}

/// Where a build script writes.
///
/// # Errors
/// Outside of a build script.
pub fn out_dir() -> io::Result<PathBuf> {
    Ok(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?.into())
}

/// Compresses some of the [`TEXTS`], in a build script.
///
/// # Errors
/// If one cannot be read or written.
pub fn pack(texts: &[(&str, &str)]) -> io::Result<()> {
    for (folder, ending) in texts {
        watch(folder);
        let is_joined = *ending == ALL_SCHEMAS;
        for name in if is_joined { vec![ALL_SCHEMAS.into()] } else { names(folder, ending)? } {
            fs::write(out_dir()?.join(format!("{name}.deflate")), deflate(&text(&name)?))?;
        }
    }
    Ok(())
}

/// Compresses a text for the crate that is being built.
pub fn deflate(text: &str) -> Vec<u8> {
    // A router's file system compresses the texts better together than deflate does one by one.
    let level = if env::var_os("CARGO_FEATURE_SMALL").is_some() { 0 } else { BEST_COMPRESSION };
    miniz_oxide::deflate::compress_to_vec(text.as_bytes(), level)
}

/// The sorted names of the files in a folder that have this ending.
///
/// # Errors
/// If the folder cannot be read.
pub fn names(folder: &str, ending: &str) -> io::Result<Vec<String>> {
    let name = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into());
    let mut names = fs::read_dir(path(folder))?.map(name).collect::<io::Result<Vec<String>>>()?;
    names.retain(|name| name.ends_with(ending));
    names.sort();
    Ok(names)
}

/// Reads one of the [`TEXTS`].
///
/// # Errors
/// If there is none of this name.
pub fn text(name: &str) -> io::Result<String> {
    if name == ALL_SCHEMAS {
        return all_schemas();
    }
    let home = TEXTS.iter().find(|(_, ending)| name.ends_with(ending));
    fs::read_to_string(path(home.ok_or(io::ErrorKind::NotFound)?.0).join(name))
}

fn all_schemas() -> io::Result<String> {
    let mut files = Vec::new();
    for name in names(SCHEMAS, ".json")? {
        let text = fs::read_to_string(path(SCHEMAS).join(name))?;
        files.push(text.lines().map(str::trim_start).collect::<String>());
    }
    Ok(format!("[{}]", files.join(",")))
}
