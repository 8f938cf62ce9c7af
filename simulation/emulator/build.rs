//! Lists the scripts that an operator installs, so that the emulated switch has each of them.
#![expect(clippy::disallowed_methods, reason = "it runs on the machine that compiles")]

use std::path::PathBuf;
use std::{env, fs, io};

use fipple_checkout::{SCRIPTS, names, text, watched};

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed={}", watched(SCRIPTS, "simulation/emulator/src").display());
    let line = |name: &String| Ok(format!("    ({name:?}, {:?}),\n", text(name)?));
    let lines = names(SCRIPTS, ".lua")?.iter().map(line).collect::<io::Result<String>>()?;
    let folder = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(folder.join("scripts.rs"), format!("&[\n{lines}]\n"))
}
